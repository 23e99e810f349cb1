#!/usr/bin/env python3
"""Where streams are kept: who may use the directory, and what is said of it without a server.

Usage: store_test.py [--server PATH] [TEST]...
"""

import json
import os
import pathlib
import signal

import process_case
import server_process as sp
from process_case import ProcessCase

IN_USE, FOREIGN, NEWER, OTHER = 10, 11, 12, 15


class StoreCase(ProcessCase):
    def setUp(self):
        super().setUp()
        self.place = os.path.join(self.workspace.path, "data")
        self.data = os.path.join(self.place, "jetstream")

    def serve(self, *arguments):
        server = self.start("-js", "-sd", self.place, *arguments)
        server.wait_for(r"JetStream is ready")
        return server

    def refused(self):
        """Exit code and log of a server that does not start there."""
        server = self.launch("-a", "127.0.0.1", "-p", "-1", "-js", "-sd", self.place)
        return server.wait_exit(), server.log()

    def ask(self, server, subject, payload=""):
        return json.loads(self.connect(server).replies(subject, payload)[0].payload)

    def fill(self, count=50, end=signal.SIGTERM):
        """A store with one stream of `count` acknowledged messages; its server has ended."""
        server = self.serve()
        stream = json.dumps({"name": "S", "subjects": ["s"]})
        self.assertNotIn("error", self.ask(server, "$JS.API.STREAM.CREATE.S", stream))
        for number in range(count):
            self.assertEqual(self.ask(server, "s", f"text {number}")["seq"], number + 1)
        server.signal(end)
        self.assertEqual(server.wait_exit(), 0 if end == signal.SIGTERM else -end)


class JournalModes(StoreCase):
    def configuration(self, mode):
        return f'jetstream {{ store_dir: "{self.place}", journal_mode: {mode} }}\n'

    def serve_in(self, mode):
        server, self.file = self.start_with(self.configuration(mode))
        server.wait_for(rf"journal mode: {mode} \(configured")
        server.wait_for(r"JetStream is ready")
        return server

    def is_on_disk(self, text):
        try:
            return any(text in path.read_bytes()
                       for path in pathlib.Path(self.data).glob("shard.0/segment.*"))
        except FileNotFoundError:
            return self.is_on_disk(text)

    def test_the_mode_can_change_at_any_start(self):
        self.fill(count=1)
        for number, mode in enumerate(["append_only", "append_only", "in_place", "append_only"]):
            server = self.serve_in(mode)
            first = self.ask(server, "$JS.API.STREAM.MSG.GET.S", '{"seq":1}')
            self.assertEqual(first["message"]["data"], "dGV4dCAw")
            for count in range(70):
                self.assertEqual(self.ask(server, "s", "x")["seq"], 2 + number * 70 + count)
            server.kill()
            self.assertEqual(self.run_binary("inspect", self.place)[0], 0)
        sizes = [path.stat().st_size for path in pathlib.Path(self.data).glob("shard.0/segment.*")]
        self.assertTrue(any(0 < size < 65536 for size in sizes), sizes)

    def test_append_only_erases_by_removing_the_file(self):
        self.fill(count=3)
        server = self.serve_in("append_only")
        self.ask(server, "s", "a secret")
        self.assertTrue(self.is_on_disk(b"a secret"))
        self.assertTrue(self.ask(server, "$JS.API.STREAM.MSG.DELETE.S", '{"seq":4}')["success"])
        sp.wait_until(lambda: not self.is_on_disk(b"a secret"), "the file to be removed", 60)
        self.assertEqual(self.ask(server, "$JS.API.STREAM.INFO.S")["state"]["messages"], 3)

    def test_a_reload_cannot_change_the_mode_and_an_unknown_mode_is_refused(self):
        server = self.serve_in("append_only")
        self.rewrite(self.file, self.configuration("in_place"))
        server.signal(signal.SIGHUP)
        server.wait_for(r"reload not supported for jetstream journal_mode")
        self.rewrite(self.file, self.configuration("fast"))
        code, _, errors = self.run_binary("-t", "-c", self.file)
        self.assertEqual(code, 1)
        self.assertIn("journal_mode must be auto, in_place or append_only", errors)

    def test_losing_the_page_of_the_next_flush_loses_no_message(self):
        self.fill(end=signal.SIGKILL)
        with open(f"{self.data}/shard.0/segment.1", "r+b") as file:
            file.seek(len(file.read().rstrip(b"\0")) // 4096 * 4096)
            file.write(b"\xff" * 4096)
        self.assertEqual(self.ask(self.serve(), "$JS.API.STREAM.INFO.S")["state"]["messages"], 50)


class Place(StoreCase):
    def test_the_log_says_where_and_how_much(self):
        server = self.serve()
        server.wait_for(r"Starting JetStream$")
        server.wait_for(r"Max Storage:     \d+\.\d\d .B$")
        server.wait_for(rf'Store Directory: "{self.data}"$')

    def test_acknowledged_messages_are_there_after_a_kill(self):
        self.fill(end=signal.SIGKILL)
        for _ in range(3):
            server = self.serve()
            state = self.ask(server, "$JS.API.STREAM.INFO.S")["state"]
            self.assertEqual((state["messages"], state["last_seq"]), (50, 50))
            server.kill()

    def test_a_subject_that_is_written_all_the_time_is_always_found(self):
        server = self.serve()
        stream = {"name": "S", "subjects": ["s"], "max_msgs_per_subject": 1, "allow_direct": True}
        self.assertNotIn("error", self.ask(server, "$JS.API.STREAM.CREATE.S", json.dumps(stream)))
        get = json.dumps({"last_by_subj": "s"})
        client = self.connect(server)
        client.send("SUB a.* 1\r\n" + 200 * (
            "PUB s 1\r\nx\r\n"
            "PUB $JS.API.DIRECT.GET.S.s a.direct 0\r\n\r\n"
            f"PUB $JS.API.STREAM.MSG.GET.S a.get {len(get)}\r\n{get}\r\n"))
        answers = []
        for _ in range(400):
            if client.line_but_ping().startswith("HMSG a.direct "):
                answers.append(client.line())
                while client.line():
                    pass
                client.line()
            else:
                answers.append("message" if "message" in json.loads(client.line()) else "none")
        self.assertEqual({each: answers.count(each) for each in answers},
                         {"NATS/1.0": 200, "message": 200})

    def test_the_bytes_of_a_deleted_message_leave_the_disk(self):
        self.fill()
        server = self.serve()
        segment = os.path.join(self.data, "shard.0", "segment.1")

        def holds(text):
            with open(segment, "rb") as file:
                return text in file.read()
        self.assertTrue(holds(b"text 7"))
        self.assertTrue(self.ask(server, "$JS.API.STREAM.MSG.DELETE.S", '{"seq":8}')["success"])
        sp.wait_until(lambda: not holds(b"text 7"), "the bytes to be overwritten")
        self.assertTrue(holds(b"text 6") and holds(b"text 8"))
        server.signal(signal.SIGTERM)
        self.assertEqual(server.wait_exit(), 0)
        code, text, _ = self.run_binary("inspect", self.place)
        self.assertEqual(code, 0, text)

    def overwrite_text(self, with_bytes, text=b"text 7"):
        segment = os.path.join(self.data, "shard.0", "segment.1")
        with open(segment, "r+b") as file:
            file.seek(file.read().index(text))
            file.write(with_bytes)
        return segment

    def test_damage_is_named_at_the_start(self):
        self.fill()
        self.overwrite_text(b"TEXT")
        server = self.launch("-a", "127.0.0.1", "-p", "-1", "-js", "-sd", self.place)
        server.wait_for(r"JetStream.* segment\.1, bytes \d+ to \d+: corrupt")
        server.wait_for(r"stream '\$G > S' is kept but not served: entry \d+ is corrupt")

    def test_a_stream_that_cannot_be_served_can_be_deleted(self):
        self.fill()
        self.overwrite_text(b"TEXT")
        port = sp.free_port()
        for is_deleted in (False, True):
            server = self.serve("-m", port)
            status, _, health = sp.http_get(port, "/healthz")
            self.assertEqual(status, 200 if is_deleted else 503)
            if not is_deleted:
                self.assertIn("'$G > S' could not be recovered: entry",
                              json.loads(health)["error"])
                again = self.ask(server, "$JS.API.STREAM.CREATE.S", '{"name":"S"}')
                self.assertIn("could not be recovered", again["error"]["description"])
                self.assertEqual(self.ask(server, "$JS.API.STREAM.LIST")["missing"], ["S"])
                self.assertNotIn(
                    "missing", self.ask(server, "$JS.API.STREAM.LIST", '{"offset":1}'))
                self.assertEqual(self.ask(server, "$JS.API.STREAM.NAMES")["streams"], ["S"])
                for request, body, code in (("INFO.S", "", 10194),
                                            ("UPDATE.S", '{"name":"S"}', 10194),
                                            ("CREATE.O", '{"name":"O","subjects":["s"]}', 10065)):
                    answer = self.ask(server, f"$JS.API.STREAM.{request}", body)
                    self.assertEqual(answer["error"]["err_code"], code)
                self.assertTrue(self.ask(server, "$JS.API.STREAM.DELETE.S")["success"])
                self.assertEqual(sp.http_get(port, "/healthz")[0], 200)
                self.assertEqual(
                    self.ask(server, "$JS.API.STREAM.DELETE.S")["error"]["err_code"], 10059)
            server.signal(signal.SIGTERM)
            self.assertEqual(server.wait_exit(), 0)

    def test_backup_and_restore_fail_for_a_stream_that_cannot_be_served(self):
        self.fill()
        backups = os.path.join(self.place, "backups")

        def exit_code(server, *command):
            return self.run_binary(*command, backups, "-s", f"nats://127.0.0.1:{server.port}")[0]
        server = self.serve()
        self.assertEqual(exit_code(server, "backup"), 0)
        server.kill()
        self.overwrite_text(b"TEXT")
        server = self.serve()
        self.assertEqual(exit_code(server, "backup"), 1)
        self.assertEqual(exit_code(server, "restore", "--missing"), 1)
        self.assertTrue(self.ask(server, "$JS.API.STREAM.DELETE.S")["success"])
        self.assertEqual(exit_code(server, "restore", "--missing"), 0)
        self.assertGreater(self.ask(server, "$JS.API.STREAM.INFO.S")["state"]["messages"], 7)

    def test_a_backup_fails_for_a_stream_whose_name_cannot_be_read(self):
        self.fill()
        self.overwrite_text(b"XX", b"$G")
        server = self.serve()
        name, = self.ask(server, "$JS.API.STREAM.LIST")["missing"]
        refusal = self.ask(server, f"$JS.API.STREAM.DELETE.{name}")["error"]
        self.assertIn("rubus repair", refusal["description"])
        backup = ("backup", os.path.join(self.place, "b"), "-s", f"127.0.0.1:{server.port}")
        self.assertEqual(self.run_binary(*backup)[0], 1)

    def test_one_wrong_bit_is_named_and_put_right(self):
        self.fill()
        segment = self.overwrite_text(b"T")
        server = self.serve()
        server.wait_for(r"segment\.1, bytes \d+ to \d+: one flipped bit")
        with open(segment, "rb") as file:
            self.assertIn(b"text 7", file.read())

    def test_a_second_server_is_refused_and_the_first_goes_on(self):
        first = self.serve()
        code, log = self.refused()
        self.assertEqual(code, IN_USE)
        self.assertIn("is in use by another process", log)
        self.assert_alive(first)

    def test_streams_of_another_program_are_left_alone(self):
        os.makedirs(os.path.join(self.data, "$G", "streams"))
        code, log = self.refused()
        self.assertEqual(code, FOREIGN)
        self.assertIn('holds "$G", which Rubus did not write', log)
        self.assertEqual(os.listdir(self.data), ["$G"])

    def test_a_newer_store_is_refused(self):
        self.serve().kill()
        with open(os.path.join(self.data, "rubus.store"), "w", encoding="ascii") as mark:
            mark.write("rubus store 7\n")
        code, log = self.refused()
        self.assertEqual(code, NEWER)
        self.assertIn("written by a newer Rubus", log)

    def test_a_file_in_its_place_is_named(self):
        with open(self.place, "w", encoding="ascii"):
            pass
        code, log = self.refused()
        self.assertEqual(code, OTHER)
        self.assertIn(f'storage directory "{self.data}": Not a directory', log)


class Inspect(StoreCase):
    def inspect(self, *options):
        return self.run_binary("inspect", self.place, *options)

    def test_a_closed_store_is_whole_and_stays_as_it_is(self):
        self.fill()
        segment = os.path.join(self.data, "shard.0", "segment.1")
        with open(segment, "rb") as file:
            before = file.read()
        code, text, _ = self.inspect()
        self.assertEqual(code, 0, text)
        self.assertIn("messages up to 50", text)
        self.assertIn("intact: all checksums match", text)
        self.assertNotIn("torn write", text)
        self.assertTrue(json.loads(self.inspect("--json")[1])[0]["whole"])
        with open(segment, "rb") as file:
            self.assertEqual(file.read(), before)

    def test_a_changed_byte_is_found_and_placed(self):
        self.fill()
        segment = os.path.join(self.data, "shard.0", "segment.1")
        with open(segment, "r+b") as file:
            place = file.read().index(b"text 7")
            file.seek(place)
            file.write(b"T")
        code, text, _ = self.inspect()
        self.assertEqual(code, 1, text)
        self.assertRegex(text, r"DAMAGED: segment\.1, bytes? \d+")

    def test_a_corrupt_message_in_a_sealed_segment_is_found(self):
        server = self.start("-c", self.workspace.file(
            "small.conf", f'jetstream {{ store_dir: "{self.place}", max_file_store: 16MB }}'))
        server.wait_for(r"JetStream is ready")
        self.ask(server, "$JS.API.STREAM.CREATE.S", '{"name": "S", "subjects": ["s"]}')
        for number in range(1, 151):
            self.ask(server, "s", f"text {number} " + "x" * 3000)
        self.ask(server, "$JS.API.STREAM.MSG.DELETE.S", '{"seq": 2}')
        server.signal(signal.SIGTERM)
        self.assertEqual(server.wait_exit(), 0)
        self.assertEqual(self.inspect()[0], 0)
        with open(os.path.join(self.data, "shard.0", "segment.1"), "r+b") as file:
            file.seek(file.read().index(b"text 10 "))
            file.write(bytes(100))
        code, text, _ = self.inspect()
        self.assertEqual(code, 1, text)
        self.assertRegex(text, r"DAMAGED: segment\.1, .*message 10 of log \d+ is corrupt")

    def test_a_store_in_use_is_not_read(self):
        self.serve()
        code, _, complaint = self.inspect()
        self.assertEqual(code, IN_USE)
        self.assertIn("is in use by another process", complaint)

    def test_a_directory_without_a_store_is_told_apart(self):
        os.makedirs(self.place)
        self.assertEqual(self.inspect()[0], FOREIGN)


class Doctor(StoreCase):
    def test_a_disk_is_measured_and_left_as_it_was(self):
        os.makedirs(self.place)
        code, text, complaint = self.run_binary("doctor", "disk", self.place, "--json")
        self.assertEqual((code, complaint), (0, ""))
        found = json.loads(text)
        self.assertEqual([times["bytes"] for times in found["syncs"]], [4096, 65536])
        self.assertGreater(found["messages_per_second"]["one_replica"]["one_by_one"], 0)
        self.assertEqual(os.listdir(self.place), [])

    def test_what_cannot_be_measured_is_said(self):
        code, _, complaint = self.run_binary("doctor", "disk", self.place)
        self.assertEqual(code, 1)
        self.assertIn("No such file or directory", complaint)
        self.assertEqual(self.run_binary("doctor", "disc", self.place)[0], 2)
        self.assertEqual(self.run_binary("doctor", "disk", self.place, "--jsn")[0], 2)


if __name__ == "__main__":
    process_case.main()
