#!/usr/bin/env python3
"""`rubus pub`, `sub` and `request`, clients of any NATS server.

Usage: client_test.py [--server PATH] [TEST]...
RUBUS_TOOL is the binary with the commands, if the server is another one.
"""

import contextlib
import socket
import threading

import certificates
import process_case
import server_process as sp
from client_case import FAILED, MISUSED, NOTHING, ClientCase


class Liar:
    """A port that says what a test tells it to, to one client."""

    def __init__(self, text):
        self.listener = socket.create_server(("127.0.0.1", sp.free_port()))
        self.listener.settimeout(sp.DEADLINE_S)
        self.port = self.listener.getsockname()[1]
        self.thread = threading.Thread(target=self._say, args=(text,))

    def _say(self, text):
        client, _ = self.listener.accept()
        with client, contextlib.suppress(ConnectionResetError):
            client.sendall(text)
            while client.recv(65536):
                pass

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.thread.join()
        self.listener.close()


class Messages(ClientCase):
    def test_what_is_published_reaches_who_listens(self):
        server = self.start()
        listener = self.listen(server, "a.*", "--count", "2")
        self.assertIn('5 bytes to "a.b"', self.ask(server, "pub", "a.b", "hello"))
        self.ask(server, "pub", "a.c", "", "-H", "Kind: empty", "--header", "X:y", "--reply", "r")
        self.assertEqual(listener.wait_exit(), 0)
        self.assertEqual(listener.lines[1:], [
            '[#1] Received on "a.b"', "hello", "",
            '[#2] Received on "a.c" with reply "r"', "Kind: empty", "X:y", "", "", ""])

    def test_of_a_queue_group_one_gets_each_message(self):
        server = self.start()
        listeners = [self.listen(server, "work", "-q", "workers", "--raw") for _ in range(2)]
        witness = self.listen(server, "work", "--raw", "--count", "20")
        for number in range(20):
            self.ask(server, "pub", "work", f"job {number}")
        self.assertEqual(witness.wait_exit(), 0)
        sp.wait_until(lambda: sum(len(one.lines) - 1 for one in listeners) >= 20, "20 jobs")
        done = [line for one in listeners for line in one.lines[1:]]
        self.assertEqual(sorted(done), sorted(f"job {number}" for number in range(20)))

    def test_a_message_cannot_move_the_cursor_unless_asked_for_as_it_is(self):
        server = self.start()
        for arguments, wanted in (((), "\\x1b[2J\tred"), (("--raw",), "\x1b[2J\tred")):
            listener = self.listen(server, "s", "--count=1", *arguments)
            self.ask(server, "pub", "s", "\x1b[2J\tred")
            self.assertEqual(listener.wait_exit(), 0)
            self.assertIn(wanted, listener.lines)

    def test_who_waits_for_a_time_is_told_by_the_exit_code_what_came(self):
        server = self.start()
        self.assertEqual(self.refused(server, "sub", "s", "--for", "50ms", "-n", "1")[0], NOTHING)
        self.assertEqual(self.ask(server, "sub", "s", "--for", "50ms"), "")

    def test_a_listener_listens_again_when_its_server_is_back(self):
        server = self.start()
        listener = self.listen(server, "s", "--raw", "--count", "2")
        self.ask(server, "pub", "s", "before")
        listener.wait_for("before")
        server.kill()
        listener.wait_for("messages published meanwhile are missed")
        server = self.launch("-a", "127.0.0.1", "-p", server.port).wait_ready()
        listener.wait_for("listening again, on 127.0.0.1:")
        self.ask(server, "pub", "s", "after")
        self.assertEqual(listener.wait_exit(), 0)
        self.assertEqual(listener.lines[-1], "after")

    def test_a_listener_whose_server_does_not_return_leaves_when_its_time_is_over(self):
        server = self.start()
        listener = self.listen(server, "s", "--count", "1", "--for", "1s")
        server.kill()
        self.assertEqual(listener.wait_exit(), NOTHING)

    def test_a_listener_that_is_not_wanted_any_more_ends(self):
        server = self.start()
        listener = self.listen(server, "s")
        server.kill()
        self.launch("-a", "127.0.0.1", "-p", server.port, "--auth", "secret")
        self.assertEqual(listener.wait_exit(), FAILED)
        self.assertIn("Authorization Violation", listener.lines[-1])

    def test_a_request_prints_the_first_answer(self):
        server = self.start()
        service = self.connect(server)
        service.send("SUB ask 1\r\n")
        service.flush()

        def answer():
            reply = service.line_but_ping().split()[3]
            question = service.line()
            service.send(f"PUB {reply} {len(question) + 1}\r\n{question}!\r\n")

        thread = threading.Thread(target=answer)
        thread.start()
        self.assertEqual(self.ask(server, "request", "ask", "who"), "who!\n")
        thread.join()

    def test_no_answer_is_told_apart_from_nobody_there(self):
        server = self.start()
        code, complaint = self.refused(server, "request", "ask", "who")
        self.assertEqual(code, NOTHING)
        self.assertIn('no responders on "ask"', complaint)
        self.listen(server, "ask")
        code, complaint = self.refused(server, "request", "ask", "who", "--timeout", "50ms")
        self.assertEqual(code, NOTHING)
        self.assertIn("no reply within 50ms", complaint)

    def test_what_the_server_would_refuse_is_said_before(self):
        server, _ = self.start_with("max_payload: 10\n")
        code, complaint = self.refused(server, "pub", "s", "12345678901")
        self.assertEqual(code, FAILED)
        self.assertIn("has 11 bytes, the server's max_payload is 10", complaint)


class Arguments(ClientCase):
    def test_mistakes_are_named_without_a_server(self):
        for arguments, named in (
                (("pub", "s"), "missing argument"),
                (("pub", "s", "two", "words"), 'unexpected argument "words"'),
                (("pub", "s", "-5"), 'unknown option "-5"'),
                (("pub", "a b", "x"), "invalid subject"),
                (("pub", "a.*", "x"), "invalid subject"),
                (("pub", "s\r\nPUB t 0\r\n", "x"), "invalid subject"),
                (("pub", "s", "x", "--reply", "a b"), "invalid subject"),
                (("pub", "s", "x", "-H", "no colon"), "not of the form 'Name: value'"),
                (("pub", "s", "x", "-H", "A: b\r\nC: d"), "not of the form 'Name: value'"),
                (("sub", "a..b"), '"a..b" is not a valid subject'),
                (("sub", "s", "--queue", "a b"), "cannot contain spaces"),
                (("sub", "s", "--qeue", "a"), 'unknown option "--qeue"'),
                (("sub", "s", "--count", "0"), '--count "0": not a number'),
                (("sub", "s", "--for", "5"), '--for "5": not a duration'),
                (("sub", "s", "-s", "http://me:secret@x"), "--server: not of the form"),
                (("sub", "s", "--tlscert", "x"), "--tlscert and --tlskey must be given together"),
                (("request", ">", ""), "not a valid request subject")):
            code, out, complaint = self.run_tool(*arguments)
            self.assertEqual((code, out), (MISUSED, ""), arguments)
            self.assertIn(named, complaint)
            self.assertNotIn("secret", complaint)

    def test_help_is_no_mistake(self):
        for command in ("pub", "sub", "request", "bench", "stream", "stream add"):
            code, out, complaint = self.run_tool(*command.split(), "--help")
            self.assertEqual((code, complaint), (0, ""))
            self.assertTrue(out.startswith(f"Usage: rubus {command} "))


class Login(ClientCase):
    def test_flags_go_before_the_url_and_the_url_before_the_environment(self):
        server, _ = self.start_with("authorization { user: me, password: 'p@ss' }\n")
        url, good, bad = self.url(server), self.url(server, "me:p%40ss@"), self.url(server, "a:b@")
        flags = ("--user", "me", "--password", "p@ss")
        told = {"NATS_USER": "me", "NATS_PASSWORD": "p@ss"}
        for arguments, environment, is_in in (
                (("-s", good), {}, True), (("-s", bad), {}, False), (("-s", url), {}, False),
                (("-s", bad, *flags), {}, True), (("-s", url), told, True),
                (("-s", bad), told, False), ((), {"NATS_URL": good}, True),
                (("-s", bad), {"NATS_URL": good}, False)):
            code, _, complaint = self.run_tool("pub", "s", "x", *arguments, **environment)
            self.assertEqual(code, 0 if is_in else FAILED, (arguments, environment, complaint))
            self.assertEqual("Authorization Violation" in complaint, not is_in)

    def test_a_key_opens_what_it_is_for_and_its_seed_stays_here(self):
        public = "UAT6BWCSCWLUKJT6K6MBJJOEOTXZ5AJDOYKNEVRFC7VNO6OA43N4TRNO"
        seed = "SUAMK2FG4MI6UE3ACF3FK3OIQBCEIEZV7NSWFFEW63UXMRLFM2XLAXK4GY"
        server, _ = self.start_with("authorization { users: [ { nkey: %s } ] }\n" % public)
        right = self.workspace.file("right.nk", seed + "\n")
        self.ask(server, "pub", "a", "b", "--nkey", right)
        code, _, _ = self.run_tool("pub", "a", "b", "-s", self.url(server), NATS_NKEY=right)
        self.assertEqual(code, 0)
        self.assertIn("Authorization Violation", self.refused(server, "pub", "a", "b")[1])
        wrong = self.workspace.file("wrong.nk", public)
        code, complaint = self.refused(server, "pub", "a", "b", "--nkey", wrong)
        self.assertEqual(code, MISUSED)
        self.assertIn("neither a user seed", complaint)

    def test_a_token_is_a_name_without_a_password(self):
        server, _ = self.start_with("authorization { token: sesame }\n")
        for arguments, environment in ((("-s", self.url(server, "sesame@")), {}),
                                       (("-s", self.url(server), "--token", "sesame"), {}),
                                       (("-s", self.url(server)), {"NATS_TOKEN": "sesame"})):
            self.assertEqual(self.run_tool("pub", "s", "x", *arguments, **environment)[0], 0)

    def test_what_is_not_permitted_is_no_success(self):
        server, _ = self.start_with(
            "authorization { users: [{user: a, password: b, permissions: {publish: ok, "
            "subscribe: ok}}] }\n")
        for command in (("pub", "no", "x"), ("sub", "no")):
            code, _, complaint = self.run_tool(*command, "-s", self.url(server, "a:b@"))
            self.assertEqual(code, FAILED)
            self.assertIn("Permissions Violation", complaint)

    def test_the_second_server_is_taken_when_the_first_is_away(self):
        server = self.start()
        nobody = f"127.0.0.1:{sp.free_port()}"
        code, _, _ = self.run_tool("pub", "s", "x", "-s", f"{nobody},{self.url(server)}")
        self.assertEqual(code, 0)
        code, _, complaint = self.run_tool("pub", "s", "x", "-s", nobody)
        self.assertEqual(code, FAILED)
        self.assertRegex(complaint, f"{nobody}: [cC]onnection refused")

    def test_tls_is_spoken_where_the_server_wants_it_and_with_whom_it_should_be(self):
        made = certificates.make(self.workspace.path)
        block = (f'tls {{ cert_file: "{made.server_cert}", key_file: "{made.server_key}", '
                 f'ca_file: "{made.ca}", verify: true, handshake_first: ')
        ours = ("--tlscert", made.client_cert, "--tlskey", made.client_key)
        for first, flags in (("false", ()), ("true", ("--tlsfirst",))):
            server, _ = self.start_with(block + first + " }\n")
            command = ("pub", "s", "x" * 100_000, "-s", self.url(server), *flags)
            code, _, complaint = self.run_tool(*command, *ours, "--tlsca", made.ca)
            self.assertEqual(code, 0, complaint)
            code, _, complaint = self.run_tool(*command, *ours, "--tlsca", made.other_ca)
            self.assertEqual(code, FAILED)
            self.assertIn("TLS: ", complaint)


class Lies(ClientCase):
    def test_nothing_is_believed_that_no_server_says(self):
        greeting = b'INFO {"server_name":"x","max_payload":1000}\r\nPONG\r\n'
        for text, named in ((b"HTTP/1.1 400 Bad Request\r\n\r\n", "unknown protocol"),
                            (b"INFO [1]\r\nINFO {\r\nPING\r\n", "no valid INFO"),
                            (greeting + b"MSG s 1 999999999\r\n", "more than 64 MiB"),
                            (greeting + b"MSG s 1 2\r\nhello\r\n", "not match its size"),
                            (greeting + b"-ERR '\x1b[2Jgone'\r\n", "\\x1b[2Jgone")):
            with Liar(text) as liar:
                code, out, complaint = self.run_tool(
                    "sub", "s", "--timeout", "200ms", "-s", f"127.0.0.1:{liar.port}")
            self.assertEqual((code, out), (FAILED, ""))
            self.assertIn(named, complaint)


if __name__ == "__main__":
    process_case.main()
