#!/usr/bin/env python3
"""Upgrades, frames, logins and their refusals. Rubus and nats-server pass the same tests."""

import contextlib
import os
import re
import signal
import socket
import sys
import zlib

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "operator"))
import claims
import websocket_client as ws
from websocket_case import ANY_PORT, WebSocketCase, is_control, main
from websocket_client import BINARY, CLOSE, COMPRESSED, FINAL, PING, PONG, TEXT, frame


class Upgrade(WebSocketCase):
    def test_accepted(self):
        self.serve('headers { "X-Frame-Options": "deny" }, advertise: "ws.test:443"')
        client = self.client(fields={"Connection": "keep-alive, UPGRADE", "Upgrade": "WebSocket",
                                     **ws.DEFLATE}, start="GET /mqtt/?a=/leafnode")
        self.assertEqual(client.socket.fields.items(), [
            ("Upgrade", "websocket"), ("Connection", "Upgrade"),
            ("Sec-WebSocket-Accept", "s3pPLMBiTxaQ9kYGzzhZRbK+xOo="), ("X-Frame-Options", "deny")])
        self.assert_echoes(client)
        self.assertEqual(self.server.get_json("/connz")["connections"][0]["type"], "websocket")
        self.assertEqual(self.server.get_json("/varz")["websocket"], {
            "host": "127.0.0.1", "port": self.port, "advertise": "ws.test:443", "no_tls": True})

    def test_refused(self):
        self.serve()
        for start, fields, status, error in (
                ("POST /", {}, 405, "request method must be GET"),
                ("GET /a/mqtt?x=1", {}, 404, "mqtt websocket endpoint not enabled"),
                ("GET /", {"Host": " "}, 400, "'Host' missing in request"),
                ("GET /", {"Upgrade": "h2c"}, 400, "invalid value for header 'Upgrade'"),
                ("GET /", {"Connection": ""}, 400, "invalid value for header 'Connection'"),
                ("GET /", {"Sec-WebSocket-Key": ""}, 400, "key missing"),
                ("GET /", {"Sec-WebSocket-Key": "c2hvcnQ="}, 400, "invalid websocket key"),
                ("GET /", {"Sec-WebSocket-Version": "8"}, 400, "invalid version")):
            with self.subTest(error):
                response = self.upgrade(fields, start=start)
                self.assertEqual(response.status, status)
                self.assertEqual(response.fields["Sec-WebSocket-Version"], "13")
                self.server.wait_for("websocket handshake error: " + error)
        self.assertEqual(self.upgrade(start="GET / and more").status, 400)
        self.assertNotIn(b"INFO", self.upgrade(start="GET /leafnode").file.read())

    def test_origins(self):
        for block, allowed, refused in (
                ('allowed_origins: ["https://app.test", "http://app.test:81/"]',
                 ["", "https://APP.test:443", "http://app.test:81"],
                 ["http://app.test", "https://app.test:81", "https://app.test.other.test", "null",
                  "https://app.test@other.test"]),
                ("same_origin: true", ["", "http://localhost:80"],
                 ["https://localhost", "http://localhost:81", "http://app.test", "null"]),
                ('same_origin: true, origin: "http://app.test"', [""],
                 ["http://localhost", "http://app.test"])):
            self.serve(block)
            self.assertEqual(
                {origin: self.upgrade({"Origin": origin}).status for origin in allowed + refused},
                dict.fromkeys(allowed, 101) | dict.fromkeys(refused, 403))
            self.server.wait_for("origin not allowed: not (same origin|in the allowed list)")

    def test_early_data_and_stalled_requests_are_closed(self):
        for block, data in (("", ws.request() + frame(b"PING\r\n")),
                            ('handshake_timeout: "50ms"', b"GET / HTTP/1.1\r\n"),
                            ('handshake_timeout: "50ms"', b"")):
            self.serve(block)
            with (socket.create_connection(("127.0.0.1", self.port), 8) as raw,
                  contextlib.suppress(ConnectionError)):
                raw.sendall(data)
                self.assertEqual(raw.recv(100), b"")

    def test_start_errors(self):
        users = "authorization { users: [{user: a, password: b}] }"
        for block, rest, error in (
                ("no_tls: false", "", "websocket requires TLS configuration"),
                ('origin: "app.test"', "", "unable to parse allowed origin"),
                ("headers { Host: a }", "", 'invalid header "Host" not allowed'),
                ('headers { "Sec-WebSocket-A": a }', "", "prefix not allowed"),
                ("jwt_cookie: a", "", "required for JWT authentication via cookie"),
                ("no_auth_user: c", users, 'no_auth_user: "c" not present'),
                ("authorization { user: a }", users, "username not compatible with presence"),
                ("authorization { token: a }", users, "token not compatible with presence"),
                ("", f"mqtt {{ {ANY_PORT} }}", "mqtt requires JetStream"),
                ("", 'leaf { remotes: [{urls: ["ws://127.0.0.1:{0}", "nats://127.0.0.1:{0}"]}] }'
                 .replace("{0}", str(ws.sp.free_port())), "mix of websocket and non-websocket")):
            with self.subTest(error):
                code, _, text = self.run_binary("-c", self.configure(block, rest))
                self.assertEqual(code, 1)
                self.assertIn(error, text)


class Frames(WebSocketCase):
    def test_every_length_encoding_on_every_transport(self):
        text = "".join(f"{number:9}" for number in range(100_000))
        for block, tls in (("", None), (self.tls_block(), self.tls_context())):
            self.serve(block + "compression: true")
            for fields in ({}, ws.DEFLATE):
                client = self.client(fields=fields, tls=tls)
                self.assertEqual(client.info.get("tls_required", False), bool(tls))
                for size in (*range(85, 112), *range(65_514, 65_518), len(text)):
                    self.assert_echoes(client, text[:size])
                self.assertEqual(client.socket.payload_bytes < len(text), bool(fields))

    def test_a_browser_gets_short_messages(self):
        self.serve()
        client = self.client(fields={"User-Agent": "Mozilla/5.0"})
        client.flush()
        client.send("SUB a 1\r\nPUB a 100000\r\n" + "x" * 100_000 + "\r\n")
        for _ in range(6):
            self.assertIn(len(client.socket.recv()), range(1, 16_385))

    def test_fragments_with_control_frames_between_them(self):
        self.serve("compression: true")
        data = b"PUB a 300\r\n" + b"\xff" * 300 + b"\r\n"
        for first, payload in ((TEXT, data), (COMPRESSED | BINARY, ws.deflate(data)),
                               (COMPRESSED | BINARY, zlib.compress(data, wbits=-15) + b"\0")):
            client = self.client(fields=ws.DEFLATE)
            client.send("SUB a 1\r\n")
            for byte in (frame(payload[:7], first) + frame(b"hi", FINAL | PING) + frame(b"", 0)
                         + frame(b"", FINAL | PONG) + frame(payload[7:], FINAL)):
                client.socket.raw.sendall(bytes([byte]))
            self.assertEqual(client.flush(), ["MSG a 1 300", "\ufffd" * 300])
            self.assertEqual(client.socket.pongs, [b"hi"])

    def test_masking_can_be_turned_off(self):
        self.serve()
        websocket = self.upgrade({"Nats-No-Masking": "true"})
        self.assertEqual(websocket.fields["Nats-No-Masking"], "true")
        websocket.sendall = lambda data: websocket.raw.sendall(frame(data, key=b""))
        self.assert_echoes(ws.Client(websocket))

    def test_close_codes(self):
        self.serve("compression: true", "max_payload: 1000")
        bystander = self.client()
        for data, code, text in (
                (frame(b"\x0f\xa0bye", FINAL | CLOSE), 4000, "bye"),
                (frame(b"", FINAL | CLOSE), 0, ""),
                (frame(b"a", FINAL | CLOSE), 1002, "cannot be 1 byte"),
                (frame(b"\x03\xed", FINAL | CLOSE), 1002, "invalid close status code 1005"),
                (frame(b"\x03\xe8\xff", FINAL | CLOSE), 1007, "invalid utf8"),
                (frame(b"a", key=b""), 1002, "mask bit missing"),
                (frame(b"a", FINAL | 0x20 | BINARY), 1002, "RSV2 and RSV3"),
                (frame(b"a", FINAL | COMPRESSED | BINARY), 1002, "without negotiated"),
                (frame(b"a", FINAL | 3), 1002, "unknown opcode 3"),
                (frame(b"a", FINAL), 1002, "invalid continuation"),
                (frame(b"P", BINARY) * 2, 1002, "new message started"),
                (frame(b"a", PING), 1002, "final bit"),
                (frame(b"a" * 126, FINAL | PING), 1002, "maximum allowed of 125"),
                (frame(b"a", FINAL | COMPRESSED | PING), 1002, "must not be compressed"),
                (b"\x82" + b"\xff" * 13, 1002, "invalid 64-bit"),
                (frame(b"PUB a 1001\r\n"), 1009, "Maximum Message Payload Exceeded")):
            with self.subTest(text):
                client = self.client(fields={} if "negotiated" in text else ws.DEFLATE)
                client.flush()
                client.socket.raw.sendall(data)
                # After an invalid frame, nats-server often closes before its close frame is sent.
                if (closed := client.socket.wait_close()) or not is_control():
                    self.assertRegex(str(closed), rf"\({code}, .*{text}")
        self.assert_echoes(bystander)
        self.server.signal(signal.SIGINT)
        self.assertEqual(bystander.socket.wait_close(), (1001, "Server Shutdown"))

    def test_own_ping_interval(self):
        self.serve('ping_interval: "100ms"')
        self.assertEqual(self.upgrade().wait_close(), (1001, "Stale Connection"))

    def test_max_connections_covers_both_ports(self):
        self.connect(self.serve(rest="max_connections: 1")).flush()
        self.assertEqual(self.upgrade().wait_close(), (1008, "Maximum Connections Exceeded"))


class Login(WebSocketCase):
    def test_connection_types_cookies_and_default_user(self):
        self.serve("user_cookie: u, pass_cookie: p, no_auth_user: web", """authorization { users: [
            {user: web, password: w, allowed_connection_types: [WEBSOCKET]}
            {user: tcp, password: t, allowed_connection_types: [STANDARD, LEAFNODE_WS]}
            {user: any, password: "a=b"}] }""")
        web, tcp = {"user": "web", "pass": "w"}, {"user": "tcp", "pass": "t"}
        cookie = {"Cookie": 'uu=x; u=any; p="a=b"'}
        for login, fields, user in (({}, {}, "web"), ({}, cookie, "any"), (web, cookie, "web")):
            client = self.client(login, fields)
            self.assert_echoes(client)
            report = self.server.get_json(f"/connz?auth=1&cid={client.info['client_id']}")
            self.assertEqual(report["connections"][0]["authorized_user"], user)
        self.assert_echoes(self.connect(self.server, tcp))
        self.assert_refused(self.connect(self.server, web))
        self.assert_refused(self.connect(self.server))
        self.assert_refused(self.client(fields={"Cookie": "u=any; p=wrong"}))
        refused = self.client(tcp, {"X-Forwarded-For": "192.0.2.7"})
        self.assertEqual(refused.socket.wait_close(), (1008, "Authentication Failure"))
        self.server.wait_for(re.escape("192.0.2.7/127.0.0.1") + r":\d+ - wid:.*authentication")

    def test_own_credentials_replace_the_servers(self):
        for rest in ("", "authorization { token: outer }"):
            self.serve("authorization { token: inner }, token_cookie: t", rest)
            client = self.client(fields={"Cookie": "t=inner"})
            self.assertTrue(client.info["auth_required"])
            self.assert_echoes(client)
            self.assert_refused(self.client())
            self.assert_refused(self.client({"auth_token": "outer"}))
            self.assert_echoes(self.connect(self.server, {"auth_token": "outer"}))
            without_connect = self.upgrade()
            without_connect.sendall(b"SUB > 1\r\n")
            self.assertEqual(without_connect.wait_close(), (1008, "Authentication Failure"))

    def test_jwt_cookie(self):
        operator, account, user = map(claims.Key, "OAU")
        self.serve("jwt_cookie: j", f"""operator: "{claims.operator_jwt(operator)}"
            resolver: MEMORY
            resolver_preload {{ {account.public}: "{claims.account_jwt(operator, account)}" }}""")

        def log_in(**nats):
            return self.client(fields={"Cookie": "j=" + claims.user_jwt(account, user, **nats),
                                       "X-Forwarded-For": "192.0.2.7"})

        self.assert_echoes(log_in(bearer_token=True, allowed_connection_types=["WEBSOCKET"]))
        self.assert_refused(log_in(bearer_token=True, allowed_connection_types=["STANDARD"]))
        self.assert_refused(log_in(bearer_token=True, src=["192.0.2.0/24"]))
        self.assert_refused(log_in())

    def test_own_timeout(self):
        self.serve("authorization { user: a, password: b, timeout: 0.05 }",
                   "authorization { timeout: 50 }")
        self.assertEqual(self.upgrade().wait_close(), (1008, "Authentication Timeout"))

    def test_client_certificates(self):
        self.serve(self.tls_block("verify_and_map: true"),
                   'authorization { users: [{user: "client@interop.test"}] }')
        tls = self.tls_context()
        for without in (tls, None):
            with contextlib.suppress(OSError):
                self.assertNotEqual(self.upgrade(tls=without).status, 101)
        self.server.wait_for("TLS handshake error.*certificate")
        tls.load_cert_chain(self.keys.client_cert, self.keys.client_key)
        self.assert_echoes(self.client(tls=tls))

    def test_tls_of_the_client_port_does_not_apply(self):
        self.serve(rest=self.tls_block())
        client = self.client()
        self.assertNotIn("tls_required", client.info)
        self.assertEqual(client.info["port"], self.port)
        self.assert_echoes(client)


if __name__ == "__main__":
    main()
