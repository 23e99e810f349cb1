"""Every reason to refuse or disconnect a user, each beside a login that succeeds."""

import select
import signal
import socket
import time

from claims import HEADER, USER_LIMITS, Key, account_jwt, b64, encode, now, operator_jwt, user_jwt
from operator_case import STORAGE, VIOLATION, OperatorCase, is_rubus, main, sp


def window(start, end):
    return [{key: time.strftime("%H:%M:%S", time.gmtime(now() + offset))
             for key, offset in (("start", start), ("end", end))}]


def scope(key, **template):
    return {"kind": "user_scope", "key": key.public, "role": "r", "template": template}


class Logins(OperatorCase):
    def setUp(self):
        super().setUp()
        self.serve()
        self.push(self.account)
        self.signer = Key("A")
        self.scoped = {"scoped": True, "issuer_account": self.account.public}

    def test_malformed_and_forged_tokens(self):
        account, user = self.account, self.user
        good = user_jwt(account, user)
        head, body, signature = good.split(".")
        claims = {"type": "user", **USER_LIMITS}
        for reason, token in [
            ("requires a user JWT", ""),
            ("3 chunks", f"{head}.{body}"),
            ("base64", f"{head}.!.{signature}"),
            ("JSON object", f"{head}.{b64(b'[' * 500)}.{signature}"),
            ("wrong length", f"{head}.{body}."),
            ("not verified", f"{head}.{body}.{b64(account.sign(body.encode()))}"),
            ("not verified", user_jwt(Key("A"), user, {"iss": account.public})),
            ("algorithm", encode(account, user.public, claims, {**HEADER, "alg": "none"})),
            ("token type", encode(account, user.public, claims, {**HEADER, "typ": "x"})),
            ("not user claim", self.issue(account)),
            ("not an account key", user_jwt(self.operator, user, issuer_account=account.public)),
            ("not a public key", user_jwt(user, user, issuer_account=account.public)),
            ("not a user key", encode(account, "U", claims)),
        ]:
            self.refuses(reason, lambda token=token: self.attempt(token, user))
        self.assertEqual(self.attempt(good, user).verdict, "PONG")
        old = encode(account, user.public, {}, {"typ": "jwt", "alg": "ed25519"}, type="user")
        self.assertEqual(self.attempt(old, user).run("SUB a 1"), [])

    def test_commands_before_connect(self):
        with sp.Client(self.server.port, handshake=False) as client:
            self.assertIn('"auth_required":true', client.line())
            client.send("SUB > 1\r\n")
            self.assertEqual(client.line(), VIOLATION)

    def test_the_nonce_must_be_signed_by_the_user(self):
        token = user_jwt(self.account, self.user)
        replayed = self.login(self.account).signature
        self.refuses("Signature missing", lambda: self.attempt(token, None))
        self.refuses("not valid base64", lambda: self.attempt(token, None, sig="!"))
        self.refuses("Signature not verified", lambda: self.attempt(token, Key("U")))
        self.refuses("Signature not verified", lambda: self.attempt(token, None, sig=replayed))

    def test_restrictions_in_the_user_jwt(self):
        for reason, claims in [
            ("no longer valid", {"top": {"exp": now() - 5}}),
            ("no longer valid", {"top": {"nbf": now() + 600}}),
            ("version", {"version": 3}),
            ("expected an integer", {"subs": "many"}),
            ("issuer_account", {"issuer_account": "../x"}),
            ("invalid permission", {"pub": {"deny": ["a b"]}}),
            ("Connection type", {"allowed_connection_types": ["MQTT", "LEAFNODE"]}),
            ("Connection type", {"allowed_connection_types": ["FUTURE"]}),
            ("Bad src", {"src": ["127.0.0.2/31", "::/0"]}),
            ("invalid cidr", {"src": ["127.0.0.1"]}),
            ("connect times", {"times": window(600, 1200), "times_location": "UTC"}),
            ("invalid time", {"times": [{"start": "25:00:00", "end": "01:00:00"}]}),
            ("time zone", {"times_location": "Mars/Olympus"}),
            ("proxy", {"proxy_required": True}),
        ]:
            self.refuses_user(reason, self.account, **claims)
        self.login(self.account, allowed_connection_types=["FUTURE", "standard"],
                   src="::1/128, 127.0.0.0/31", times=window(-600, -1200), times_location="UTC",
                   top={"exp": now() + 600, "nbf": now() - 1, "iat": now() + 600})

    def test_unknown_untrusted_and_expired_accounts(self):
        foreign, expired = Key("A"), Key("A")
        self.claims("UPDATE", account_jwt(Key("O"), foreign))
        self.push(expired, top={"exp": now() - 5})
        self.refuses_user("lookup error", Key("A"))
        self.refuses_user("lookup error", foreign)
        self.refuses_user("Account JWT has expired", expired)
        self.push(expired)
        self.login(expired)

    def test_signing_keys(self):
        named = {"issuer_account": self.account.public}
        self.refuses_user("issuer is not known", self.signer, **named)
        self.push(self.account, signing_keys=[self.signer.public])
        signed, other = self.login(self.signer, **named), self.login(self.account)
        self.push(self.account)
        self.assert_closed(signed, "")
        self.assertEqual(other.run(), [])

    def test_bearer_tokens(self):
        token = user_jwt(self.account, self.user, bearer_token=True)
        bearer = self.attempt(token, None)
        self.assertEqual(bearer.verdict, "PONG")
        self.assertNotIn(token, self.server.get("/connz?auth=1")[2])
        self.push(self.account, limits={"disallow_bearer": True})
        self.assert_closed(bearer, "Authorization Violation")
        self.refuses("bearer", lambda: self.attempt(token, None))

    def test_revocation(self):
        for issued, key in ((100, self.user.public), (200, "*")):
            old, new = (self.login(self.account, top={"iat": at}) for at in (issued, issued + 1))
            self.push(self.account, revocations={key: issued})
            self.assert_closed(old, "User Authentication Revoked")
            self.assertEqual(new.run(), [])
            self.refuses_user("revoked", self.account, top={"iat": issued})

    def test_expiry_closes_connections(self):
        brief, extended, end = Key("A"), Key("A"), {"exp": now() + 3}
        self.push(brief, top=end)
        self.push(extended, top=end)
        of_user, of_account = self.login(self.account, top=end), self.login(brief)
        of_window = self.login(self.account, times=window(-60, 3), times_location="UTC")
        stays = self.login(extended)
        self.push(extended)
        self.assert_closed(of_user, "User Authentication Expired")
        self.assertGreaterEqual(now(), end["exp"])
        self.assert_closed(of_window, "User Authentication Expired")
        self.assert_closed(of_account, "Account Authentication Expired")
        self.assertEqual(stays.run(), [])

    def test_permissions_and_account_defaults(self):
        self.push(self.account, default_permissions={"pub": {"allow": ["a"]}})
        default, own = self.login(self.account), self.login(self.account, pub={"deny": ["a"]})
        self.assertEqual([default.may_publish(each) for each in "ab"], [True, False])
        self.push(self.account, default_permissions={"pub": {"allow": ["c"]}})
        self.assertEqual([default.may_publish(each) for each in "ac"], [False, True])
        self.assertEqual([own.may_publish(each) for each in "ab"], [False, True])

    def test_scoped_templates(self):
        allow = ["{{name()}}.{{account-name()}}", "{{subject()}}.{{ account-subject() }}",
                 "{{tag(t)}}.x{{tag(t)}}.{{account-tag(r)}}", "{{tag(none)}}.>"]
        self.push(self.account, top={"name": "acme"}, tags=["r:eu"], signing_keys=[
            scope(self.signer, pub={"allow": allow}, sub={"allow": ["{{tag(none)}}"]})])
        client = self.login(self.signer, top={"name": "ann"}, tags=["t:1", "t:2"], **self.scoped)
        allowed = ["ann.acme", f"{self.user.public}.{self.account.public}", "1.x1.eu", "2.x2.eu"]
        self.assertEqual(list(filter(client.may_publish, [*allowed, "1.x2.eu", "a.b"])), allowed)
        self.assertIn("Permissions Violation", client.run("SUB a 1")[0])
        self.refuses_user("scoped users", self.signer, subs=-1, **self.scoped)
        self.refuses_user("scoped users", self.signer, bearer_token=True, **self.scoped)
        self.push(self.account, signing_keys=[scope(self.signer)])
        self.assert_closed(client, "")

    def test_a_withdrawn_account_tag_reaches_connected_users(self):
        self.only_rubus()
        keys = [scope(self.signer, pub={"allow": ["{{account-tag(r)}}"]})]
        self.push(self.account, tags=["r:a", "r:b"], signing_keys=keys)
        client = self.login(self.signer, **self.scoped)
        self.assertTrue(client.may_publish("a"))
        self.push(self.account, tags=["r:b"], signing_keys=keys)
        self.assertEqual([client.may_publish(each) for each in "ab"], [False, True])

    def test_templates_that_refuse_the_user(self):
        tags = [f"{key}:{value}" for key in "abc" for value in range(17)]
        for reason, rule in [("invalid subject", {"deny": ["{{tag(none)}}"]}),
                             ("not defined", {"allow": ["{{age()}}"]}),
                             ("4096", {"allow": ["{{tag(a)}}.{{tag(b)}}.{{tag(c)}}"]})]:
            self.push(self.account, signing_keys=[scope(self.signer, pub=rule)])
            self.refuses_user(reason, self.signer, tags=tags, **self.scoped)

    def test_limits_of_the_user_and_the_account(self):
        limits = {"subs": 1, "payload": 3}
        for of_user, of_account in ((limits, {}), ({}, limits)):
            self.push(self.account, limits=of_account)
            client = self.login(self.account, **of_user)
            self.assertEqual(client.run("PUB x 3", "abc", "SUB a 1", "SUB b 2"),
                             ["-ERR 'maximum subscriptions exceeded'"])
            client.send("PUB x 4\r\nabcd\r\n")
            self.assert_closed(client, "Maximum Payload Violation")
        absent = self.try_user(self.account, subs=None)
        self.assertIn("-ERR 'maximum subscriptions exceeded'",
                      [absent.verdict, *iter(absent.next, "")])

    def test_the_connection_limit(self):
        error = "maximum account active connections exceeded"
        clients = {each.socket: each for each in map(self.login, [self.account] * 2)}
        self.push(self.account, limits={"conn": 1})
        closed = sp.wait_until(lambda: [each for each in select.select(clients, [], [], 0)[0]
                                        if b"-ERR" in each.recv(4096, socket.MSG_PEEK)], "a close")
        self.assert_closed(clients.pop(closed[0]), error)
        self.assertEqual(self.try_user(self.account).verdict, f"-ERR '{error}'")
        self.assertEqual([each.run() for each in clients.values()], [[]])

    def test_a_burst_admits_only_the_valid_logins(self):
        valid = user_jwt(self.account, self.user, bearer_token=True)
        self.server.signal(signal.SIGSTOP)
        clients = [self.connect(self.server, handshake=False) for _ in range(60)]
        for client, token in zip(clients, [valid, valid[:-20] + "A" * 20] * 30, strict=True):
            client.send(f'CONNECT {{"verbose":false,"jwt":"{token}"}}\r\nPING\r\n')
        self.server.signal(signal.SIGCONT)
        self.assertEqual([client.line() and client.line_but_ping() for client in clients],
                         ["PONG", VIOLATION] * 30)

    def test_monitoring(self):
        token = self.push(self.account, top={"name": '"<acme>'})
        client = self.login(self.account, top={"name": "ann", "exp": now() + 600}, tags=["t"])
        key = self.account.public
        row, = self.server.get_json(f"/connz?auth=1&acc={key}")["connections"]
        self.assertEqual([row["authorized_user"], row["issuer_key"], row["name_tag"], row["tags"]],
                         [self.user.public, key, '"<acme>', ["t"]])
        detail = self.server.get_json(f"/accountz?acc={key}")["account_detail"]
        self.assertEqual([detail["jwt"], detail["decoded_jwt"]["sub"]], [token, key])
        self.assertEqual(self.server.get_json("/varz")["trusted_operators_claim"][0]["sub"],
                         self.operator.public)
        info = client.ask("$SYS.REQ.USER.INFO")["data"]
        self.assertEqual([info["account_name"], info["user_name"]], ['"<acme>', "ann"])
        self.assertTrue(0 < info["expires"] <= 601e9)


class ServerSettings(OperatorCase):
    def test_a_strict_operator_requires_signing_keys_at_both_levels(self):
        root, self.operator, signer, direct = self.operator, Key("O"), Key("A"), Key("A")
        self.operator_token = operator_jwt(root, signing_keys=[self.operator.public],
                                           strict_signing_key_usage=True)
        self.preloads = {
            self.account.public: self.issue(self.account, signing_keys=[signer.public]),
            direct.public: account_jwt(root, direct, signing_keys=[signer.public])}
        self.serve(resolver="MEMORY")
        self.login(signer, issuer_account=self.account.public)
        self.refuses_user("issuer is not known", self.account)
        self.refuses_user("lookup error", signer, issuer_account=direct.public)

    def test_pinned_accounts(self):
        self.serve(f"resolver_pinned_accounts: [{self.account.public}]")
        other = Key("A")
        self.push(self.account)
        self.push(other)
        self.login(self.account)
        self.refuses_user("pinned", other)

    def test_the_sentinel_replaces_a_missing_jwt_but_not_an_expired_one(self):
        sentinel = user_jwt(self.account, Key("U"), bearer_token=True, pub={"deny": ["a"]})
        self.serve(f'default_sentinel: "{sentinel}"')
        self.push(self.account)
        invalid = ["junk", user_jwt(Key("A"), self.user, {"iss": self.system.public})]
        for token in ["", *(invalid if is_rubus() else ())]:  # nats-server refuses these
            self.assertFalse(self.attempt(token, None).may_publish("a"))
        self.refuses_user("no longer valid", self.account, top={"exp": 1})

    def test_a_bearer_jwt_as_mqtt_password_and_as_websocket_cookie(self):
        mqtt_port, web_port = sp.free_port(), sp.free_port()
        self.serve(self.jetstream() + f'mqtt {{listen: "127.0.0.1:{mqtt_port}"}}\n'
                   f'websocket {{listen: "127.0.0.1:{web_port}", no_tls: true, jwt_cookie: j}}')
        self.push(self.account, limits=STORAGE)

        def admits_mqtt(token):
            body = b"\0\4MQTT\4\xc2\0\0\0\1c\0\1u" + len(token).to_bytes(2) + token.encode()
            with sp.Client(mqtt_port, handshake=False) as client:
                client.send(bytes([0x10, len(body) % 128 + 128, len(body) // 128]) + body)
                return client.socket.recv(4)[3] == 0

        def admits_websocket(token):
            with sp.Client(web_port, handshake=False) as client:
                client.send("GET / HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\n"
                            "Connection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
                            f"Sec-WebSocket-Key: {'A' * 22}==\r\nCookie: j={token}\r\n\r\n")
                self.assertIn("101", list(iter(client.line, ""))[0])
                self.assertIn("INFO", client.line())
                client.send(b"\x82\x8c\0\0\0\0CONNECT {}\r\n")
                return "+OK" in client.line()

        for is_bearer, types, expected in ((True, ["MQTT"], [True, False]),
                                           (True, ["WEBSOCKET"], [False, True]),
                                           (False, [], [False, False])):
            token = user_jwt(self.account, self.user, bearer_token=is_bearer,
                             allowed_connection_types=types)
            self.assertEqual([admits_mqtt(token), admits_websocket(token)], expected)

    def assert_no_start(self, error, extra="", resolver="MEMORY"):
        server = self.launch("-c", self.configure(extra, resolver))
        self.assertEqual(server.wait_exit(), 1)
        self.assertIn(error, server.log())

    def test_an_expired_operator_is_reported(self):
        claims = {"type": "operator", "system_account": self.system.public}
        self.operator_token = encode(self.operator, self.operator.public, claims, exp=now() - 60)
        if is_rubus():
            self.assertIn("does not enforce", self.serve().log())
        else:
            self.assert_no_start("expired")

    def test_configurations_that_do_not_start(self):
        for error, extra in [
            ("Accounts to be configured", "accounts {A {}}"),
            ("users to be configured", "authorization {users: [{user: a, password: b}]}"),
            ("must be identical", f"system_account: {self.account.public}"),
            ("conflicting options", f"trusted_keys: [{self.operator.public}]"),
            ("must be a bearer", f'default_sentinel: "{user_jwt(self.account, self.user)}"'),
            ("sentinel JWT not valid", "default_sentinel: junk"),
            ("pinned account key", "resolver_pinned_accounts: [A]"),
            ("account nkeys in remotes",
             f'leafnodes {{remotes: [{{url: "nats://127.0.0.1:{sp.free_port()}"}}]}}'),
            ("specifying users in leafnode", "leafnodes {authorization {users: [{user: a}]}}"),
        ]:
            self.assert_no_start(error, extra)
        for error, resolver in [
            ("resolver", ""),
            ("should be MEM", "disk"),
            ("dir has no value", "{type: full}"),
            ("FULL does not accept ttl", self.directory(settings='type: full, ttl: "1m"')),
            ("accept allow_delete", self.directory(settings="type: cache, allow_delete: true")),
            ("hard_delete has no", self.directory(settings="type: full, hard_delete: true")),
            ("preloads only", f"URL(http://127.0.0.1:{sp.free_port()}/)"),
        ]:
            self.assert_no_start(error, resolver=resolver)
        self.preloads = {self.system.public: "eyJunk"}
        self.assert_no_start("invalid account JWT")
        self.preloads = {}
        self.assert_no_start("error resolving system account")
        for error, token in [
            ("system account needs to be specified", operator_jwt(self.operator)),
            ("not operator claim", self.issue(self.account)),
            ("signature verification", self.operator_token[:-20] + "A" * 20),
            ("version", operator_jwt(self.operator, system_account=self.system.public,
                                     assert_server_version="9.0.0")),
        ]:
            self.operator_token = token
            self.assert_no_start(error, resolver=None)


if __name__ == "__main__":
    main()
