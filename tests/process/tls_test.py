#!/usr/bin/env python3
"""TLS on the client port: every way to begin it, who is refused, and that nobody else suffers.

Usage: tls_test.py [--server PATH] [TEST]...
"""

import json
import os
import signal
import socket
import ssl

import certificates
import process_case
import server_process as sp
from process_case import ProcessCase

HELLO = b'CONNECT {"verbose":false}\r\nPING\r\n'


class Tls(ProcessCase):
    made = None
    made_in = None

    @classmethod
    def setUpClass(cls):
        cls.made_in = sp.Workspace("rubus-tls-")
        cls.addClassCleanup(cls.made_in.remove)
        cls.made = certificates.make(cls.made_in.path)

    def block(self, more=""):
        return (f'tls {{ cert_file: "{self.made.server_cert}", key_file: '
                f'"{self.made.server_key}" {more} }}\n')

    def verifying(self, more=""):
        return self.block(f', ca_file: "{self.made.ca}", verify: true {more}')

    def context(self, with_certificate=False):
        context = ssl.create_default_context(cafile=self.made.ca)
        if with_certificate:
            context.load_cert_chain(self.made.client_cert, self.made.client_key)
        return context

    def open(self, server):
        client = sp.Client(server.port, handshake=False)
        self.addCleanup(lambda: client.close())
        return client

    def secure(self, client, context=None):
        """Continues the connection inside TLS."""
        client.socket = (context or self.context()).wrap_socket(
            client.socket, server_hostname="localhost")
        return client

    def info(self, client):
        return json.loads(client.line().removeprefix("INFO "))

    def client_hello(self):
        hello = ssl.MemoryBIO()
        with self.assertRaises(ssl.SSLWantReadError):
            self.context().wrap_bio(ssl.MemoryBIO(), hello, False, "localhost").do_handshake()
        return hello.read()

    def assert_serves(self, client):
        client.send(HELLO)
        self.assertEqual(client.line_but_ping(), "PONG")

    def test_info_comes_in_clear_and_the_rest_inside_tls(self):
        server, _ = self.start_with(self.block())
        client = self.open(server)
        info = self.info(client)
        self.assertIs(info["tls_required"], True)
        self.assertNotIn("tls_verify", info)
        self.assert_serves(self.secure(client))

    def test_a_large_message_crosses_tls_whole(self):
        server, _ = self.start_with(self.block())
        client = self.open(server)
        self.info(client)
        self.secure(client)
        payload = bytes(range(256)) * 4096
        client.send(HELLO + b"SUB big 1\r\nPUB big %d\r\n%s\r\nPING\r\n" % (len(payload), payload))
        self.assertEqual(client.line_but_ping(), "PONG")
        self.assertEqual(client.line_but_ping(), f"MSG big 1 {len(payload)}")
        while len(client.buffer) < len(payload) + 2:
            client.buffer += client.socket.recv(65536)
        self.assertEqual(client.buffer[:len(payload) + 2], payload + b"\r\n")

    def test_the_flags_switch_tls_on(self):
        flags = ("--tlscert", self.made.server_cert, "--tlskey", self.made.server_key)
        for extra in (("--tls",), ("--tlsverify", "--tlscacert", self.made.ca)):
            server = self.start(*extra, *flags)
            client = self.open(server)
            info = self.info(client)
            self.assertIs(info["tls_required"], True)
            self.assertEqual(info.get("tls_verify", False), "--tlsverify" in extra)
            self.assert_serves(self.secure(client, self.context(with_certificate=True)))

    def test_plain_text_on_a_tls_port_is_closed_without_an_answer(self):
        server, _ = self.start_with(self.block())
        client = self.open(server)
        self.info(client)
        client.send(HELLO)
        self.assertNotIn(b"PONG", read_to_end(client.socket))
        other = self.open(server)
        self.info(other)
        self.assert_serves(self.secure(other))

    def test_allow_non_tls_serves_both(self):
        server, _ = self.start_with(self.block() + "allow_non_tls: true\n")
        plain, secured = self.open(server), self.open(server)
        for client in (plain, secured):
            info = self.info(client)
            self.assertIs(info["tls_available"], True)
            self.assertNotIn("tls_required", info)
        self.assert_serves(plain)
        self.assert_serves(self.secure(secured))

    def test_handshake_first_sends_nothing_in_clear(self):
        server, _ = self.start_with(self.block(", handshake_first: true"))
        client = self.open(server)
        client.socket.settimeout(0.3)
        with self.assertRaises(TimeoutError):
            client.socket.recv(1)
        client.socket.settimeout(sp.DEADLINE_S)
        self.secure(client)
        self.assertIs(self.info(client)["tls_required"], True)
        self.assert_serves(client)

    def test_handshake_first_with_a_delay_serves_both_kinds_of_client(self):
        server, _ = self.start_with(self.block(', handshake_first: "200ms"'))
        early = self.secure(self.open(server))
        self.info(early)
        self.assert_serves(early)
        late = self.open(server)
        self.assertIs(self.info(late)["tls_required"], True)
        self.assert_serves(self.secure(late))

    def test_a_client_without_certificate_is_refused_when_it_must_have_one(self):
        server, _ = self.start_with(self.verifying())
        client = self.open(server)
        self.assertIs(self.info(client)["tls_verify"], True)
        with self.assertRaises((ssl.SSLError, OSError, AssertionError)):
            self.secure(client)
            self.assert_serves(client)
        server.wait_for("TLS handshake error")
        good = self.open(server)
        self.info(good)
        self.assert_serves(self.secure(good, self.context(with_certificate=True)))

    def test_a_probe_that_has_closed_is_logged_with_its_address(self):
        if "rubus" not in os.path.basename(process_case.BINARY):
            self.skipTest("nats-server may log nothing for it")
        server, _ = self.start_with(self.verifying())
        server.signal(signal.SIGSTOP)
        with socket.create_connection(("127.0.0.1", server.port)) as probe:
            probe.sendall(b"GET / HTTP/1.0\r\n\r\n")
            port = probe.getsockname()[1]
        server.signal(signal.SIGCONT)
        server.wait_for(f"127.0.0.1:{port} .*TLS handshake error")

    def test_a_certificate_is_mapped_to_its_user(self):
        server, _ = self.start_with(
            self.verifying(", verify_and_map: true") + 'authorization { users: [ { user: '
            f'"{certificates.CLIENT_EMAIL}", permissions: {{ publish: ok }} }} ] }}\n')
        client = self.open(server)
        self.info(client)
        self.assert_serves(self.secure(client, self.context(with_certificate=True)))
        client.send("PUB no 1\r\nx\r\n")
        self.assertEqual(client.line_but_ping(),
                         "-ERR 'Permissions Violation for Publish to \"no\"'")

    def test_a_user_is_named_by_a_uri_or_by_the_subject_in_any_order(self):
        for name, is_admitted in ((certificates.CLIENT_URI, True), ("O=Interop, cn=client", True),
                                  ("CN=client", False), ("CN=Client,O=Interop", False),
                                  (r"CN=client\,O=Interop", False)):
            server, _ = self.start_with(self.verifying(", verify_and_map: true")
                                        + f"authorization {{ users: [ {{ user: '{name}' }} ] }}\n")
            client = self.open(server)
            self.info(client)
            self.secure(client, self.context(with_certificate=True))
            client.send(HELLO)
            self.assertEqual(client.line_but_ping(),
                             "PONG" if is_admitted else "-ERR 'Authorization Violation'", name)

    def admits(self, config, files):
        server, _ = self.start_with(config)
        client, context = self.open(server), self.context()
        context.load_cert_chain(*files)
        self.info(client)
        try:
            self.secure(client, context).send(HELLO)
            return client.line_but_ping() == "PONG"
        except (OSError, AssertionError):
            return False

    def test_a_user_is_named_by_the_short_form_of_the_subject(self):
        for subject, names in {
            "/O=x/CN=a/emailAddress=a@b.test": {"CN=a,O=x": True, "CN=a": False},
            "/DC=x/CN=Users/CN=a": {"CN=a,DC=x": True, "CN=a": True, "CN=Users,DC=x": False,
                                    "CN=a,DC=y": False},
            "/O=M\u00fcller/CN=a": {r"CN=a,O=M\C3\BCller": True},
        }.items():
            files = certificates.sign(self.workspace.path, "user", *self.made[:2], "", subject)
            for name, is_admitted in names.items():
                config = (self.verifying(", verify_and_map: true")
                          + f"authorization {{ users: [ {{ user: '{name}' }} ] }}\n")
                self.assertEqual(self.admits(config, files), is_admitted, (subject, name))

    def test_an_intermediate_in_the_ca_file_is_trusted_without_its_root(self):
        root = self.made[:2]
        trusted = certificates.authority(self.workspace.path, "intermediate", root)
        for issuer in (trusted, root):
            files = certificates.sign(self.workspace.path, "user", *issuer, "")
            config = self.block(f', ca_file: "{trusted[0]}", verify: true')
            self.assertEqual(self.admits(config, files), issuer is trusted)

    def test_a_reload_that_requires_tls_closes_plaintext_clients(self):
        if "rubus" not in os.path.basename(process_case.BINARY):
            self.skipTest("nats-server keeps them")
        server, file = self.start_with("")
        client = self.open(server)
        self.info(client)
        self.assert_serves(client)
        self.rewrite(file, self.verifying())
        server.signal(signal.SIGHUP)
        self.assertTrue(client.is_closed())

    def test_a_certificate_of_nobody_is_refused(self):
        server, _ = self.start_with(
            self.verifying(", verify_and_map: true")
            + 'authorization { users: [ { user: "someone@else.test" } ] }\n')
        client = self.open(server)
        self.info(client)
        self.secure(client, self.context(with_certificate=True))
        client.send(HELLO)
        self.assertEqual(client.line_but_ping(), "-ERR 'Authorization Violation'")

    def test_a_handshake_that_never_comes_is_closed_in_time_and_holds_nobody_up(self):
        server, _ = self.start_with(self.block(", timeout: 0.5"))
        silent = self.open(server)
        self.info(silent)
        busy = self.open(server)
        self.info(busy)
        self.assert_serves(self.secure(busy))
        self.assertTrue(silent.is_closed())
        self.assert_serves(busy)

    def test_of_many_waiting_handshakes_only_the_abandoned_ones_get_no_answer(self):
        if "rubus" not in os.path.basename(process_case.BINARY):
            self.skipTest("nats-server answers them too")
        server, _ = self.start_with(self.block(", timeout: 60"))
        hello = self.client_hello()
        clients = [self.open(server) for _ in range(40)]
        for client in clients:
            self.info(client)
        server.signal(signal.SIGSTOP)
        for client in clients:
            client.send(hello)
        for client in clients[::2]:
            client.socket.shutdown(socket.SHUT_WR)
        server.signal(signal.SIGCONT)
        for client in clients[::2]:
            self.assertEqual(read_to_end(client.socket), b"")
        for client in clients[1::2]:
            self.assertEqual(client.socket.recv(1), hello[:1])

    def test_a_waiting_handshake_gets_no_info_in_clear(self):
        server, _ = self.start_with(self.block(", timeout: 60, handshake_first: auto"))
        hello = self.client_hello()
        server.signal(signal.SIGSTOP)
        clients = [self.open(server) for _ in range(100)]
        for client in clients:
            client.send(hello)
        server.signal(signal.SIGCONT)
        self.assertEqual({client.socket.recv(1) for client in clients}, {hello[:1]})

    def test_garbage_instead_of_a_handshake_harms_nobody(self):
        server, _ = self.start_with(self.block())
        good = self.open(server)
        self.info(good)
        self.assert_serves(self.secure(good))
        for garbage in (b"\x16\x03\x01\xff\xff" + b"\x00" * 300, b"\x15\x03\x01\x00\x02\x02\x00",
                        b"\x80" * 1000, b"\x16"):
            client = self.open(server)
            self.info(client)
            client.send_all_and_finish(garbage)
            self.assertTrue(client.is_closed(), garbage[:8])
            self.assert_serves(good)

    def test_only_versions_from_1_2_on_are_spoken(self):
        server, _ = self.start_with(self.block())
        for version, word in ((ssl.TLSVersion.TLSv1_2, "TLSv1.2"),
                              (ssl.TLSVersion.TLSv1_3, "TLSv1.3")):
            context = self.context()
            context.minimum_version = context.maximum_version = version
            client = self.open(server)
            self.info(client)
            self.assert_serves(self.secure(client, context))
            self.assertEqual(client.socket.version(), word)

    def test_min_version_refuses_what_is_older(self):
        server, _ = self.start_with(self.block(', min_version: "1.3"'))
        context = self.context()
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        client = self.open(server)
        self.info(client)
        with self.assertRaises((ssl.SSLError, OSError)):
            self.secure(client, context)
        newer = self.open(server)
        self.info(newer)
        self.assert_serves(self.secure(newer))

    def test_a_reload_gives_new_connections_the_new_certificate_and_keeps_the_old_ones(self):
        server, file = self.start_with(self.block())
        old = self.open(server)
        self.info(old)
        self.assert_serves(self.secure(old))
        fresh = sp.Workspace("rubus-tls-")
        self.addCleanup(fresh.remove)
        made = certificates.make(fresh.path)
        self.rewrite(file, self.block().replace(self.made.server_cert, made.server_cert)
                     .replace(self.made.server_key, made.server_key))
        server.signal(signal.SIGHUP)
        server.wait_for("Reloaded server configuration")
        new = self.open(server)
        self.info(new)
        self.assert_serves(self.secure(new, ssl.create_default_context(cafile=made.ca)))
        old.send("PING\r\n")
        self.assertEqual(old.line_but_ping(), "PONG")

    def pins(self, *keys):
        return f", timeout: 20, {certificates.pins(*keys)}"

    def test_a_reload_closes_a_client_whose_key_is_no_longer_pinned(self):
        server, file = self.start_with(self.verifying(self.pins(self.made.client_key)))
        client = self.open(server)
        self.info(client)
        self.assert_serves(self.secure(client, self.context(with_certificate=True)))
        self.rewrite(file, self.verifying(self.pins(self.made.ca_key, self.made.client_key)))
        server.signal(signal.SIGHUP)
        server.wait_for("Reloaded server configuration")
        self.assertEqual(client.flush(), [])
        self.rewrite(file, self.verifying(self.pins(self.made.ca_key)))
        server.signal(signal.SIGHUP)
        self.assertTrue(client.is_closed())

    def test_a_missing_or_unusable_certificate_stops_the_start(self):
        cases = {
            f'tls {{ cert_file: "{self.made.server_cert}" }}': "missing 'key_file'",
            'tls { cert_file: "/none.pem", key_file: "/none.key" }':
                "error parsing X509 certificate/key pair",
            f'tls {{ cert_file: "{self.made.server_cert}", key_file: "{self.made.client_key}" }}':
                "error parsing X509 certificate/key pair",
        }
        for text, message in cases.items():
            file = self.workspace.file("bad.conf", f'listen: "127.0.0.1:{sp.free_port()}"\n{text}')
            code, out, err = self.run_binary("-c", file)
            self.assertEqual(code, 1, text)
            self.assertIn(message, out + err)
            self.assertIn(f"{file}:2:", out + err)


def read_to_end(connection):
    data = b""
    try:
        while chunk := connection.recv(65536):
            data += chunk
    except ConnectionResetError:
        pass
    return data


if __name__ == "__main__":
    process_case.main()
