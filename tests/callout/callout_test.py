"""Auth callout with and without an operator. --server may be nats-server."""

import json
import os
import signal
import socket
import ssl
from pathlib import Path

from callout_service import SUBJECT, Applicant, CurveKey, Request
import certificates
import websocket_client
from bus_client import BusClient, sp, wait_interest
from claims import Key, now, user_jwt
from operator_case import VIOLATION, OperatorCase, is_rubus, main

ALICE = {"user": "alice", "pass": "secret"}


class CalloutCase(OperatorCase):
    """`self.account` signs the responses."""

    xkey = None

    def bus(self, user=None, **options):
        client = BusClient(self.server.port, user, **options)
        self.addCleanup(client.close)
        return client

    def apply(self, connect=None, server=None, **options):
        client = Applicant((server or self.server).port, ALICE if connect is None else connect,
                           **options)
        self.addCleanup(client.close)
        return client

    def request(self):
        self.last = Request(self.service, self.account, self.xkey)
        return self.last

    def answer(self, make=Request.grant):
        request = self.request()
        request.reply(make(request))
        return request.nats

    def admit(self, make=Request.grant, connect=None, **options):
        client = self.apply(connect, **options)
        self.answer(make)
        self.assertEqual(client.next(), "PONG", self.server.log())
        return client

    def assert_refusals(self, cases, connect=None):
        for number, (reason, make) in enumerate(cases):
            with self.subTest(reason, number=number):
                mark, client = self.server.mark(), self.apply(connect)
                self.answer(make)
                self.assertEqual(client.next(), VIOLATION)
                self.assertTrue(client.is_closed())
                if is_rubus():
                    self.server.wait_for("authentication error.*" + reason, after=mark)


class Configured(CalloutCase):
    def text(self, callout="", top="", timeout=15):
        shards = f"shards: {os.environ.get('RUBUS_TEST_SHARDS', 1)}" if is_rubus() else ""
        return f"""{shards}
            accounts {{ AUTH {{ users: [{{user: auth, password: auth}}] }}
              APP {{ jetstream: enabled, users: [{{user: app, password: app}}] }}
              LOCAL {{ users: [{{user: local, password: local}}]
                       default_permissions: {{publish: {{deny: secret}}}} }} }}
            authorization {{ timeout: {timeout}
              auth_callout {{ issuer: {self.account.public}, account: AUTH, auth_users: [auth]
                {callout} }} }}
            {top}
            """

    def begin(self, **settings):
        self.server, self.file = self.start_with(self.text(**settings))
        self.service = self.bus("auth").sub(SUBJECT, queue="q").sync()

    def reload(self, text):
        mark = self.server.mark()
        self.rewrite(self.file, text)
        self.server.signal(signal.SIGHUP)
        self.server.wait_for("Reloaded server configuration", after=mark)

    def test_the_request_describes_the_client_and_the_response_sets_its_rights(self):
        self.begin(top="server_name: one, server_tags: [t]")
        connect = {**ALICE, "auth_token": "t", "jwt": "j", "name": 'a "b"', "lang": "l",
                   "version": "1", "protocol": 1}
        client = self.admit(lambda r: r.grant(top={"name": "Alice"}, pub={"deny": ["x"]}), connect)
        info, claims = client.info, self.last.claims
        self.assertEqual((claims["aud"], claims["iss"], claims["sub"]),
                         ("nats-authorization-request", info["server_id"], self.account.public))
        self.assertIn(claims["exp"] - claims["iat"], (14, 15))
        self.last.nats["connect_opts"].setdefault("jwt", "j")  # nats-server leaves it out
        self.assertEqual(self.last.nats, {
            "server_id": {"name": "one", "host": "127.0.0.1", "id": info["server_id"],
                          "version": info["version"], "tags": ["t"]},
            "client_info": {"host": "127.0.0.1", "id": info["client_id"], "user": "alice",
                            "name": 'a "b"', "kind": "Client", "type": "nats"},
            "connect_opts": connect, "user_nkey": self.last.nats["user_nkey"],
            "type": "authorization_request", "version": 2})
        self.assertEqual(client.identity(), ("Alice", "APP"))
        self.assertEqual([client.may_publish(subject) for subject in "xy"], [False, True])
        self.assertTrue(self.admit(lambda r: r.grant(top={"aud": "LOCAL"})).may_publish("secret"))
        self.assertFalse(self.admit(lambda r: r.grant(top={"aud": "AUTH"})).may_publish(SUBJECT))
        self.assertIn("Permissions Violation", self.service.pub(SUBJECT).sync().errors[0])

    def test_every_bad_response_refuses_the_client(self):
        self.begin()
        self.admit()
        earlier, other = self.last, Key("A")
        forged = {"iss": self.account.public}
        events = self.bus("auth").sub("$SYS.ACCOUNT.CLIENT.AUTH.ERR").sync()
        self.assert_refusals([
            ("wrong password", lambda r: r.response(jwt="", error="wrong password")),
            ("without a reason", lambda r: ""),
            ("malformed", lambda r: "nonsense"),
            ("256 KiB", lambda r: "x" * 300_000),
            ("not an authorization response", lambda r: r.user()),
            ("either", lambda r: r.response(jwt="")),
            ("either", lambda r: r.response(error="both")),
            ("malformed", lambda r: r.response(jwt="a.b.c")),
            ("user", lambda r: r.response(jwt=r.response())),
            ("invalid signature", lambda r: r.response(other, forged)),
            ("invalid signature", lambda r: r.grant(other, forged)),
            ("unknown key", lambda r: r.response(other)),
            ("not an account key", lambda r: r.response(Key("O"))),
            ("configured issuer", lambda r: r.grant(other)),
            ("requires operator", lambda r: r.grant(other, issuer_account=self.account.public)),
            ("another request", lambda r: earlier.grant()),
            ("another request", lambda r: r.response(jwt=earlier.user())),
            ("or server", lambda r: r.response(top={"aud": Key("N").public})),
            ("expired", lambda r: r.response(top={"exp": now() - 5})),
            ("expired", lambda r: r.grant(top={"exp": now() - 5})),
            ("not yet valid", lambda r: r.grant(top={"nbf": now() + 500})),
            ("does not exist", lambda r: r.grant(top={"aud": "NONE"})),
            ("does not exist", lambda r: r.grant(top={"aud": ""})),
            ("type not allowed", lambda r: r.grant(allowed_connection_types=["MQTT"])),
            ("connect times", lambda r: r.grant(times_location="UTC", times=[{
                "start": f"{(now() // 3600 + 5) % 24:02}:00:00",
                "end": f"{(now() // 3600 + 5) % 24:02}:01:00"}])),
            ("proxy", lambda r: r.grant(proxy_required=True)),
            ("callout", lambda r: r.grant(pub={"allow": ["a b c"]}))])
        event = json.loads(events.message().payload)
        self.assertEqual((event["client"]["user"], event["client"]["acc"]), ("alice", "AUTH"))
        self.assertIn("wrong password", event["reason"])
        self.admit()

    def test_a_silent_or_missing_service_admits_no_client(self):
        self.begin(timeout=1)
        unanswered = self.apply()
        late = self.request()
        self.service.unsub("1").sync()
        for client in (unanswered, self.apply(), self.apply({"user": "app", "pass": "app"})):
            self.assertEqual(client.next(), VIOLATION)
        late.reply(late.grant())
        self.service.sync()

    def test_only_auth_users_and_accounts_outside_allowed_accounts_skip_the_service(self):
        self.begin(callout="allowed_accounts: [APP]", top="no_auth_user: app")
        self.assertEqual(self.apply({"user": "local", "pass": "local"}).next(), "PONG")
        self.assertEqual(self.apply({"user": "auth", "pass": "wrong"}).next(), VIOLATION)
        for connect in ({"user": "app", "pass": "app"}, {"user": "local", "pass": "wrong"}, {}):
            self.assert_refusals([("without a reason", lambda r: "")], connect)
        with sp.Client(self.server.port, handshake=False) as without_connect:
            without_connect.line()
            without_connect.send("PING\r\n")
            if not is_rubus():
                self.answer(lambda r: "")
            self.assertEqual(without_connect.line(), VIOLATION)

    def test_only_the_connect_may_be_as_long_as_a_large_token(self):
        self.begin()
        client = self.admit(connect={"auth_token": "t" * 60_000})
        client.send(f"SUB {'s' * 5000} 1\r\n")
        for refused in (client, self.apply({"auth_token": "t" * 66_000})):
            self.assertEqual(refused.next(), "-ERR 'maximum control line exceeded'")

    def test_the_name_of_an_auth_user_is_worth_nothing_beside_a_token(self):
        self.server, _ = self.start_with(f"""authorization {{ token: t, timeout: 0.2
            auth_callout {{ issuer: {self.account.public}, auth_users: [auth] }} }}""")
        self.assertRegex(self.apply({"user": "auth", "auth_token": "t"}).next(), "^-ERR 'Auth")

    def test_an_xkey_encrypts_requests_and_responses(self):
        self.xkey = CurveKey()
        self.begin(callout=f"xkey: {self.xkey.public}")

        def seal(request, token, key=self.xkey):
            return key.seal(token.encode(), request.nats["server_id"]["xkey"])

        self.admit(lambda r: seal(r, r.grant()))
        self.admit()
        self.assert_refusals([("decrypted", lambda r: seal(r, r.grant(), CurveKey())),
                              ("decrypted", lambda r: seal(r, r.grant())[:-1]),
                              ("decrypted", lambda r: "xkv1"),
                              ("malformed", lambda r: seal(r, "")),
                              ("configured issuer", lambda r: seal(r, r.grant(Key("A")))),
                              ("unknown key", lambda r: r.response(Key("A")))])

    def test_a_user_is_disconnected_when_its_jwt_expires(self):
        self.begin()
        client = self.admit(lambda r: r.grant(top={"exp": now() + 2}))
        self.assert_closed(client, "User Authentication Expired")

    def test_the_service_sees_the_verified_certificates(self):
        made = certificates.make(self.workspace.path)
        self.begin(top=f"""allow_non_tls: true, tls {{ cert_file: "{made.server_cert}", timeout: 15
            key_file: "{made.server_key}", ca_file: "{made.ca}", verify: true }}""")
        context = ssl.create_default_context(cafile=made.ca)
        context.load_cert_chain(made.client_cert, made.client_key)
        self.admit(tls=context)
        self.assertEqual(self.last.nats["client_tls"]["verified_chains"],
                         [[Path(file).read_text("ascii") for file in (made.client_cert, made.ca)]])

    def test_websocket_and_mqtt_clients(self):
        web, mqtt = sp.free_port(), sp.free_port()
        self.begin(top=f"""server_name: one, mqtt {{ listen: "127.0.0.1:{mqtt}" }}
            websocket {{ listen: "127.0.0.1:{web}", no_tls: true, token_cookie: t }}
            {self.jetstream()}""")
        for allowed in ("WEBSOCKET", "MQTT"):
            def grant(request, kind=allowed):
                return request.grant(allowed_connection_types=[kind])

            browser = websocket_client.WebSocket(web, {"Cookie": "t=cookie"})
            with browser.raw, browser.file:
                browser.recv()
                browser.sendall(b'CONNECT {"verbose":false}\r\nPING\r\n')
                seen = self.answer(grant)
                self.assertEqual((seen["client_info"]["type"], seen["connect_opts"]["auth_token"]),
                                 ("websocket", "cookie"))
                self.assertIn("PONG" if allowed == "WEBSOCKET" else VIOLATION,
                              browser.recv().decode())
            with socket.create_connection(("127.0.0.1", mqtt), sp.DEADLINE_S) as device:
                device.sendall(b"\x10\x14\0\4MQTT\4\xc2\0\0\0\2id\0\1u\0\1p")
                seen = self.answer(grant)
                self.assertEqual((seen["client_info"]["type"], seen["client_info"]["mqtt_id"],
                                  seen["connect_opts"]["pass"]), ("mqtt", "id", "p"))
                self.assertEqual(seen["connect_opts"]["auth_token"], "p")
                self.assertEqual(device.recv(4), bytes([32, 2, 0, 0 if allowed == "MQTT" else 5]))

    def test_a_leaf_node(self):
        port = sp.free_port()
        self.begin(top=f'leafnodes {{ listen: "127.0.0.1:{port}", authorization {{timeout: 15}} }}')
        receiver = self.admit()
        receiver.run("SUB x 1")
        leaf, _ = self.start_with(f"""leafnodes {{ reconnect: "50ms"
            remotes: [{{url: "nats://l:p@127.0.0.1:{port}"}}] }}""", name="leaf.conf")
        seen = self.answer(lambda r: "")
        self.assertEqual((seen["client_info"]["kind"], seen["connect_opts"]["pass"]),
                         ("Leafnode", "p"))
        leaf.wait_for("Authorization Violation")
        self.answer()
        with BusClient(leaf.port) as sender:
            sp.wait_until(lambda: sender.pub("x") and receiver.run(), "a message from the leaf")

    def test_the_service_answers_for_every_server_of_a_cluster(self):
        ports = [sp.free_port() for _ in range(3)]
        blocks = [f"""cluster {{ name: c, listen: "127.0.0.1:{port}"
                      routes: ["nats://127.0.0.1:{ports[0]}"] }}""" for port in ports]
        self.begin(top=blocks[0])
        for number in (1, 2):
            server, _ = self.start_with(self.text(top=blocks[number]), name=f"{number}.conf")
            with BusClient(server.port, "auth") as probe:
                wait_interest(self.service, probe)
            self.admit(server=server)

    def test_an_incomplete_block_is_refused(self):
        for old, new, error in (
                (f"issuer: {self.account.public},", "", "require an issuer"),
                (self.account.public, self.user.public, "valid public account nkey"),
                ("[auth]", "[]", "require authorized users"),
                ("[auth]", "[auth], xkey: x", "valid public xkey"),
                ("[auth]", "[auth], allowed_accounts: [X]", '"X" not found')):
            file = self.workspace.file("bad.conf", self.text().replace(old, new))
            self.assertIn(error, self.run_binary("-t", "-c", file)[2])

    def test_a_client_waits_for_a_service_that_is_still_connecting(self):
        self.only_rubus()
        self.begin()
        self.service.unsub("1").sync()
        client = self.apply()
        self.service = self.bus("auth").sub(SUBJECT)
        self.answer()
        self.assertEqual(client.next(), "PONG")

    def test_a_waiting_client_is_not_stale(self):
        self.only_rubus()
        self.begin(top='ping_interval: "1s", ping_max: 1, http: "127.0.0.1:-1"')
        client, request = self.apply(), self.request()
        self.bus("auth")  # answers no PING, like the service, and is younger than the client
        sp.wait_until(lambda: self.server.get_json("/varz")["stale_connections"] >= 2, "the pings")
        request.service = self.bus("auth")
        request.reply(request.grant())
        self.assertEqual(client.next(), "PONG")

    def test_a_reload_closes_only_the_clients_that_it_no_longer_admits(self):
        self.only_rubus()
        self.begin(callout="allowed_accounts: [APP]")
        granted, local = self.admit(), self.apply({"user": "local", "pass": "local"})
        self.assertEqual(local.next(), "PONG")
        self.reload(self.text())
        self.assertEqual(local.next(), VIOLATION)
        self.assertEqual(granted.identity(), ("alice", "APP"))
        self.assertIn("Permissions Violation", self.service.pub(SUBJECT).sync().errors[0])
        pending, request = self.apply(), self.request()
        self.reload(self.text().replace(self.account.public, Key("A").public))
        self.assertEqual(granted.next(), VIOLATION)
        request.reply(request.grant())
        self.assertEqual(pending.next(), VIOLATION)

    def test_the_server_stops_cleanly_while_a_request_is_pending(self):
        self.begin(timeout=15 if is_rubus() else 1)
        self.apply()
        self.request()
        self.server.signal(signal.SIGINT)
        self.assertEqual(self.server.wait_exit(), 0)

    def test_pending_requests_are_bounded(self):
        self.only_rubus()
        self.begin(top="memory_budget: 32MB, max_control_line: 64KB")
        established = self.admit()
        self.service.unsub("1").sync()
        clients = [self.apply({"auth_token": "t" * 50_000}) for _ in range(40)]
        self.server.wait_for("too many concurrent authentication attempts")
        self.assertTrue(established.may_publish("x"))
        for client in clients:
            client.close()
        self.service = self.bus("auth").sub(SUBJECT)
        client = self.apply()
        while self.answer()["client_info"]["id"] != client.info["client_id"]:
            pass
        self.assertEqual(client.next(), "PONG")


class WithOperator(CalloutCase):
    def begin(self, timeout=15):
        self.target, self.foreign, self.signer, self.scoped, self.delegate = map(Key, "AAAAA")
        self.xkey, service = CurveKey(), Key("U")
        self.sentinel = user_jwt(self.account, self.user, bearer_token=True)
        self.signing_keys = [self.signer.public, {
            "kind": "user_scope", "key": self.scoped.public,
            "template": {"pub": {"allow": ["own.{{name()}}"]}, "subs": -1, "payload": -1}}]
        self.preloads[self.account.public] = self.issue(
            self.account, signing_keys=[self.delegate.public], authorization={
                "auth_users": [service.public], "allowed_accounts": [self.target.public],
                "xkey": self.xkey.public})
        self.serve(f'authorization {{timeout: {timeout}}}\ndefault_sentinel: "{self.sentinel}"')
        self.push(self.target, signing_keys=self.signing_keys)
        self.push(self.foreign)
        self.service = self.bus(jwt=user_jwt(self.account, service, bearer_token=True))
        self.service.sub(SUBJECT).sync()

    def test_the_service_places_a_user_in_an_allowed_account(self):
        self.begin()
        target, token = self.target.public, user_jwt(self.account, self.user)
        client = self.admit(lambda r: r.grant(self.target), {**ALICE, "jwt": token},
                            signer=self.user)
        self.assertEqual(client.identity(), ("alice", target))
        self.assertEqual((self.last.claims["sub"], self.last.nats["connect_opts"]["jwt"],
                          self.last.nats["client_info"]["nonce"]),
                         (self.account.public, token, client.info["nonce"]))
        self.admit(lambda r: r.response(self.delegate, issuer_account=self.account.public,
                                        jwt=r.user(self.signer, issuer_account=target)))
        scoped = self.admit(lambda r: r.grant(self.scoped, {"name": "bob"}, scoped=True,
                                              issuer_account=target))
        self.assertEqual([scoped.may_publish(s) for s in ("own.bob", "own.eve")], [True, False])
        self.assertFalse(self.admit().may_publish(SUBJECT))
        self.login(self.target)
        self.push(self.target, signing_keys=self.signing_keys, revocations={"*": now() + 5})
        self.assert_closed(client, "User Authentication Revoked")

    def test_a_limit_of_zero_is_no_limit(self):
        self.only_rubus()
        self.begin()
        client = self.admit(lambda r: r.grant(subs=0, payload=0))
        self.assertEqual(client.run("SUB a 1", "PUB b 1", "x"), [])

    def test_a_user_in_the_account_of_the_service_cannot_read_or_answer_requests(self):
        self.begin()
        client = self.admit()
        self.assertEqual(client.run("SUB > 1"), [])
        self.admit()
        self.assertEqual(client.run(), [])
        self.assertFalse(client.may_publish("$SYS._INBOX.a.b"))

    def test_every_untrusted_key_refuses_the_client(self):
        self.begin()
        target = self.target.public
        self.assert_refusals([
            ("allowed_accounts", lambda r: r.grant(self.foreign)),
            ("allowed_accounts", lambda r: r.grant(self.system)),
            ("issuer is not known", lambda r: r.grant(issuer_account=target)),
            ("scoped", lambda r: r.grant(self.scoped, issuer_account=target, pub={"allow": [">"]})),
            ("unknown key", lambda r: r.response(self.target)),
            ("unknown key", lambda r: r.response(self.delegate, issuer_account=target))])

    def test_a_sentinel_without_a_valid_signature_does_not_reach_the_service(self):
        self.begin(timeout=15 if is_rubus() else 1)  # nats-server waits for it
        client = self.apply({"jwt": user_jwt(self.account, self.user)}, signer=Key("U"))
        self.assertEqual(client.next(), VIOLATION)
        self.assertEqual(self.service.sync().take(), [])


if __name__ == "__main__":
    main()
