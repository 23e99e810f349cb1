"""NKeys and NATS JWTs for tests, including ones that the official tools refuse to make.

Ed25519 comes from the system's OpenSSL, so the tests need no Python package.
"""

import base64
import binascii
import ctypes
import json
import random
import time

_CRYPTO = ctypes.CDLL("libcrypto.so.3")
_CRYPTO.EVP_PKEY_new_raw_private_key.restype = ctypes.c_void_p
_CRYPTO.EVP_MD_CTX_new.restype = ctypes.c_void_p
_ED25519 = 1087
_RANDOM = random.Random(1)
HEADER = {"typ": "JWT", "alg": "ed25519-nkey"}
USER_LIMITS = {"subs": -1, "data": -1, "payload": -1}
ACCOUNT_LIMITS = {**USER_LIMITS, "imports": -1, "exports": -1, "wildcards": True, "conn": -1,
                  "leaf": -1}


def b64(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def nkey_text(raw: bytes) -> str:
    checksum = binascii.crc_hqx(raw, 0).to_bytes(2, "little")
    return base64.b32encode(raw + checksum).decode().rstrip("=")


class Key:
    """A key pair of an operator ("O"), an account ("A") or a user ("U")."""

    def __init__(self, kind: str, secret: bytes | None = None) -> None:
        secret = secret or _RANDOM.randbytes(32)
        self.handle = ctypes.c_void_p(
            _CRYPTO.EVP_PKEY_new_raw_private_key(_ED25519, None, secret, ctypes.c_size_t(32)))
        public = ctypes.create_string_buffer(32)
        _CRYPTO.EVP_PKEY_get_raw_public_key(self.handle, public, ctypes.byref(ctypes.c_size_t(32)))
        prefix = (ord(kind) - ord("A")) << 3
        self.public = nkey_text(bytes([prefix]) + public.raw)
        self.seed = nkey_text(bytes([18 << 3 | prefix >> 5, (prefix & 31) << 3]) + secret)

    def sign(self, message: bytes) -> bytes:
        context = ctypes.c_void_p(_CRYPTO.EVP_MD_CTX_new())
        signature = ctypes.create_string_buffer(64)
        _CRYPTO.EVP_DigestSignInit(context, None, None, None, self.handle)
        status = _CRYPTO.EVP_DigestSign(context, signature, ctypes.byref(ctypes.c_size_t(64)),
                                        message, ctypes.c_size_t(len(message)))
        _CRYPTO.EVP_MD_CTX_free(context)
        assert status == 1
        return signature.raw


def now() -> int:
    return int(time.time())


def encode(signer: Key, subject: str, nats: dict, header: dict | None = None, **top: object) -> str:
    """`top` adds or replaces standard claims. With `type` among them the token is version 1."""
    is_version_1 = "type" in top
    payload = {"iat": now(), "iss": signer.public, "sub": subject, **top,
               "nats": nats if is_version_1 else {"version": 2, **nats}}
    head, body = (b64(json.dumps(part, separators=(",", ":")).encode())
                  for part in (header or HEADER, payload))
    signed = body if is_version_1 else f"{head}.{body}"
    return f"{head}.{body}.{b64(signer.sign(signed.encode()))}"


def decode(token: str) -> dict:
    return json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))


def operator_jwt(operator: Key, **nats: object) -> str:
    return encode(operator, operator.public, {"type": "operator", **nats}, name="test")


def account_jwt(signer: Key, account: Key, top: dict | None = None, limits: dict | None = None,
                **nats: object) -> str:
    claims = {"type": "account", "limits": {**ACCOUNT_LIMITS, **(limits or {})}, **nats}
    return encode(signer, account.public, claims, **(top or {}))


def user_jwt(signer: Key, user: Key, top: dict | None = None, scoped: bool = False,
             **nats: object) -> str:
    claims = {"type": "user", **({} if scoped else USER_LIMITS), **nats}
    return encode(signer, user.public, claims, **(top or {}))


def creds(token: str, user: Key) -> str:
    return (f"-----BEGIN NATS USER JWT-----\n{token}\n------END NATS USER JWT------\n\n"
            f"-----BEGIN USER NKEY SEED-----\n{user.seed}\n------END USER NKEY SEED------\n")
