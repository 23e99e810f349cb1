"""An auth callout service that a test drives step by step, and clients that wait for it."""

import base64
import contextlib
import ctypes
import ctypes.util
import os
import ssl
import sys
from pathlib import Path

for folder in ("cluster", "operator", "websocket"):
    sys.path.insert(0, str(Path(__file__).resolve().parent.parent / folder))
import claims
from bus_client import BusClient, sp
from operator_case import Connection

SUBJECT = "$SYS.REQ.USER.AUTH"
_SODIUM = ctypes.CDLL(ctypes.util.find_library("sodium"))
_SODIUM.sodium_init()


def _raw(nkey: str) -> bytes:
    return base64.b32decode(nkey)[1:-2]


class CurveKey:
    def __init__(self) -> None:
        public, self.secret = ctypes.create_string_buffer(32), ctypes.create_string_buffer(32)
        _SODIUM.crypto_box_keypair(public, self.secret)
        self.public = claims.nkey_text(bytes([23 << 3]) + public.raw)

    def seal(self, plain: bytes, peer: str) -> bytes:
        nonce, box = os.urandom(24), ctypes.create_string_buffer(len(plain) + 16)
        assert _SODIUM.crypto_box_easy(box, plain, ctypes.c_uint64(len(plain)), nonce, _raw(peer),
                                       self.secret) == 0
        return b"xkv1" + nonce + box.raw

    def open(self, sealed: bytes, peer: str) -> bytes:
        assert sealed.startswith(b"xkv1")
        nonce, box = sealed[4:28], sealed[28:]
        plain = ctypes.create_string_buffer(len(box) - 16)
        assert _SODIUM.crypto_box_open_easy(plain, box, ctypes.c_uint64(len(box)), nonce,
                                            _raw(peer), self.secret) == 0
        return plain.raw


class Request:
    """The next request that `service` receives, with its signature verified."""

    def __init__(self, service: BusClient, issuer: claims.Key, xkey: CurveKey | None) -> None:
        self.service, self.issuer, self.message = service, issuer, service.message()
        token = self.message.payload
        if xkey:
            sender = self.message.headers.split(b"Nats-Server-Xkey: ")[1].strip()
            token = xkey.open(token, sender.decode())
        self.claims = claims.decode(token.decode())
        self.nats = self.claims["nats"]
        signed, _, signature = token.rpartition(b".")
        assert _SODIUM.crypto_sign_verify_detached(
            base64.urlsafe_b64decode(signature + b"=="), signed, ctypes.c_uint64(len(signed)),
            _raw(self.claims["iss"])) == 0

    def user(self, signer: claims.Key | None = None, top: dict | None = None,
             scoped: bool = False, **nats: object) -> str:
        limits = {} if scoped else claims.USER_LIMITS
        return claims.encode(signer or self.issuer, self.nats["user_nkey"],
                             {"type": "user", **limits, **nats}, **{"aud": "APP", **(top or {})})

    def response(self, signer: claims.Key | None = None, top: dict | None = None,
                 **nats: object) -> str:
        return claims.encode(signer or self.issuer, self.nats["user_nkey"],
                             {"type": "authorization_response", "jwt": self.user(), **nats},
                             **{"aud": self.claims["iss"], **(top or {})})

    def grant(self, signer: claims.Key | None = None, top: dict | None = None,
              **nats: object) -> str:
        return self.response(jwt=self.user(signer, top, **nats))

    def reply(self, payload: str | bytes) -> None:
        self.service.pub(self.message.reply, payload)


class Applicant(Connection):
    """Has sent CONNECT and PING; next() returns the verdict."""

    def __init__(self, port: int, connect: dict, signer: claims.Key | None = None,
                 tls: ssl.SSLContext | None = None) -> None:
        def options(info: dict) -> dict:
            signed = {"sig": claims.b64(signer.sign(info["nonce"].encode()))} if signer else {}
            return signed | connect

        sp.Client.__init__(self, port, options, tls=tls)
        with contextlib.suppress(OSError):  # already refused
            self.send("PING\r\n")

    def identity(self) -> tuple[str, str]:
        data = self.ask("$SYS.REQ.USER.INFO")["data"]
        return data["user"], data["account"]
