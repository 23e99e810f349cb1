#!/usr/bin/env python3
"""`rubus stream` and `rubus bench`, clients of any NATS server with streams.

Usage: client_streams_test.py [--server PATH] [TEST]...
RUBUS_TOOL is the binary with the commands, if the server is another one; RUBUS_COPY_FROM that of
the server from which streams are copied.
"""

import csv
import json
import os
import signal
import socket
import subprocess

import process_case
import server_process as sp
from client_case import FAILED, MISUSED, NOTHING, ClientCase, clean_environment, tool


class StreamCase(ClientCase):
    def serve(self, name="data", *arguments, **options):
        place = os.path.join(self.workspace.path, name)
        server = self.start("-js", "-sd", place, *arguments, **options)
        sp.wait_until(lambda: self.run_tool("stream", "ls", "-s", self.url(server))[0] == 0,
                      "streams are there")
        return server

    def streams(self, server):
        return json.loads(self.ask(server, "stream", "ls", "--json"))


class Streams(StreamCase):
    def test_a_stream_is_made_shown_and_removed(self):
        server = self.serve()
        self.assertEqual(self.ask(server, "stream", "ls"), "No streams.\n")
        for _ in range(2):  # the same again changes nothing
            self.ask(server, "stream", "add", "ORDERS", "--subjects", "orders.>,o", "--max-age",
                     "1h", "--max-bytes=1M")
        self.ask(server, "pub", "orders.1", "tea")
        config = json.loads(self.ask(server, "stream", "info", "ORDERS", "--json"))["config"]
        self.assertEqual((config["subjects"], config["max_age"], config["max_bytes"]),
                         (["orders.>", "o"], 3600 * 10**9, 1 << 20))
        text = self.ask(server, "stream", "info", "ORDERS")
        self.assertRegex(text, r"Subjects: +orders\.>, o\n")
        self.assertRegex(text, r"Messages: +1, ")
        self.assertRegex(self.ask(server, "stream", "ls"), r"\nORDERS +1 .* 1  orders\.>, o\n")
        code, complaint = self.refused(server, "stream", "rm", "ORDERS")
        self.assertEqual(code, FAILED)
        self.assertIn("holds 1 messages; --force removes them", complaint)
        self.assertEqual(len(self.streams(server)), 1)
        self.ask(server, "stream", "rm", "ORDERS", "--force")
        self.assertEqual(self.streams(server), [])

    def test_all_streams_are_listed_however_many_pages_they_fill(self):
        server = self.serve()
        client = self.connect(server)
        names = [f"S{number:03}" for number in range(300)]
        for name in names:
            body = json.dumps({"name": name, "storage": "memory"})
            client.send(f"PUB $JS.API.STREAM.CREATE.{name} answer {len(body)}\r\n{body}\r\n")
        client.flush()
        sp.wait_until(lambda: [one["config"]["name"] for one in self.streams(server)] == names,
                      "300 streams are listed")

    def test_messages_are_read_again_by_number_or_subject(self):
        server = self.serve()
        self.ask(server, "stream", "add", "S", "--subjects", "s.*", "--storage", "memory")
        for subject, body in (("s.a", "one"), ("s.b", "two"), ("s.a", "three")):
            answer = json.loads(self.ask(server, "request", subject, body, "--raw", "-H", "A: b"))
            self.assertEqual(answer["stream"], "S")
        get = ("stream", "get", "S", "--raw")
        self.assertEqual(self.ask(server, *get), "three\n")
        self.assertEqual(self.ask(server, *get, "1"), "one\n")
        self.assertEqual(self.ask(server, *get, "--subject", "s.b"), "two\n")
        self.assertRegex(self.ask(server, "stream", "get", "S", "2"),
                         r'^\[#2\] \S+ on "s\.b"\nA: b\n\ntwo\n$')
        for missing in (("9",), ("--subject", "s.c")):
            self.assertEqual(self.refused(server, *get, *missing)[0], NOTHING)

    def test_a_consumer_gets_each_message_once(self):
        server = self.serve()
        self.ask(server, "stream", "add", "S")
        for body in ("one", "two", "three"):
            self.ask(server, "request", "S", body)
        take = ("stream", "next", "S", "me", "--raw")
        code, complaint = self.refused(server, *take)
        self.assertEqual(code, NOTHING)
        self.assertIn("use --create", complaint)
        self.assertEqual(self.ask(server, *take, "--create"), "one\n")
        self.assertEqual(self.ask(server, *take, "--create", "--count", "2"), "two\nthree\n")
        code, complaint = self.refused(server, *take)
        self.assertEqual(code, NOTHING)
        self.assertIn("No Messages", complaint)
        self.assertRegex(self.ask(server, "stream", "info", "S"), r"\nme +0 +0 +0\n")

    def test_what_is_not_there_and_what_cannot_be_is_said(self):
        server = self.serve()
        for arguments, wanted, named in (
                (("info", "S"), NOTHING, "stream not found"),
                (("rm", "S", "-f"), NOTHING, "stream not found"),
                (("add", "S", "--replicas", "3"), FAILED, "replicas > 1"),
                (("add", "S", "--storage", "paper"), MISUSED, "file or memory"),
                (("add", "S", "--subjects", "a,,b"), MISUSED, "comma-separated"),
                (("add", "a.b"), MISUSED, '"a.b" is not a valid name'),
                (("get", "S", "first"), MISUSED, '"first" is not a sequence number'),
                (("remove", "S"), MISUSED, 'unknown command "remove"'),
                ((), MISUSED, "missing command")):
            code, complaint = self.refused(server, "stream", *arguments) if arguments else (
                self.run_tool("stream")[::2])
            self.assertEqual(code, wanted, complaint)
            self.assertIn(named, complaint)

    def test_a_request_that_ends_with_a_status_shows_it(self):
        server = self.serve()
        self.ask(server, "stream", "add", "S", "--subjects", "s")
        self.ask(server, "request", "$JS.API.CONSUMER.DURABLE.CREATE.S.C", json.dumps(
            {"stream_name": "S", "config": {"durable_name": "C", "ack_policy": "explicit"}}))
        remarks = self.run_tool("request", "$JS.API.CONSUMER.MSG.NEXT.S.C", '{"no_wait": true}',
                                "-s", self.url(server))[2]
        self.assertIn("status 404 No Messages", remarks)

    def test_a_server_without_streams_is_told_apart(self):
        code, complaint = self.refused(self.start(), "stream", "ls")
        self.assertEqual(code, NOTHING)
        self.assertIn("JetStream is not enabled", complaint)


class Export(StreamCase):
    def test_add_takes_days_and_topic_filters_and_repeats_an_older_stream(self):
        server = self.serve()
        for name, age, hours in (("A", "30d", 720), ("B", "720h", 720), ("C", "1d12h", 36)):
            self.ask(server, "stream", "add", name, "--max-age", age, "--subjects", f"{name}/+/#")
            config = json.loads(self.ask(server, "stream", "info", name, "--json"))["config"]
            self.assertEqual((config["max_age"], config["subjects"], config["allow_direct"]),
                             (hours * 3600 * 10**9, [f"{name}.*.>"], True))
        for age in ("0d", "d", "1d-1h", "99999999999d", "1.5d", ""):
            self.assertEqual(self.refused(server, "stream", "add", "D", "--max-age", age)[0],
                             MISUSED)
        self.ask(server, "request", "$JS.API.STREAM.CREATE.OLD", '{"name":"OLD"}')
        self.ask(server, "stream", "add", "OLD")

    def test_export_selects_by_subject_and_time_and_takes_nothing(self):
        server = self.serve()
        for name, is_direct in (("SLOW", False), ("FAST", True)):
            self.ask(server, "request", f"$JS.API.STREAM.CREATE.{name}", json.dumps({
                "name": name, "subjects": [f"{name}.>"], "retention": "workqueue",
                "allow_direct": is_direct}))
            self.assertEqual(self.ask(server, "stream", "export", name).count("\n"), 1)
            client = self.connect(server)
            # Sparse, then absent, then dense: the reader must adapt in both directions.
            wanted = [*range(1, 2000, 40), *range(4000, 9000)]
            for number, is_wanted in sorted((dict.fromkeys(range(1, 9000), False) |
                                             dict.fromkeys(wanted, True)).items()):
                client.pub(f"{name}.{'a' if is_wanted else 'b'}", f'{{"n":{number},"m":"=1"}}')
            client.flush()
            self.ask(server, "request", f"{name}.b", "the last")
            export = ("stream", "export", name, "--subject", f"{name}.a")
            rows = list(csv.DictReader(self.ask(server, *export).splitlines()))
            self.assertEqual([(int(each["sequence"]), int(each["n"]), each["m"]) for each in rows],
                             [(each, each, "'=1") for each in wanted])
            lines = self.ask(server, *export, "--format=jsonl", "--until", rows[-1]["time"],
                             "--since", rows[20]["time"]).splitlines()
            # datetime would drop the nanoseconds.
            parts = [each["time"].removesuffix("Z").partition(".") for each in rows]
            times = [(seconds, fraction.ljust(9, "0")) for seconds, _, fraction in parts]
            found = [json.loads(each)["sequence"] for each in lines]
            self.assertEqual(found, [each for each, time in zip(wanted, times)
                                     if times[20] <= time < times[-1]])
            self.assertRegex(self.ask(server, *export, "--fields=m", "--until=1d"),
                             r'^"sequence",.*"topic","m"\s+$')
        self.assertEqual([each["state"]["messages"] for each in self.streams(server)], [9000] * 2)
        self.assertEqual(self.refused(server, "stream", "export", "NONE")[0], NOTHING)
        self.assertEqual(self.refused(server, "stream", "export", "FAST", "--since=soon")[0],
                         MISUSED)

    def test_export_reads_malformed_headers_and_does_not_take_a_mirror_for_its_origin(self):
        server = self.serve()
        self.ask(server, "stream", "add", "S", "--subjects", "s")
        client = self.connect(server)
        client.send(b"HPUB s 14 17\r\nNATS/1.0\r\nA: bodd\r\n")
        for _ in range(40):
            client.pub("s", "x" * 100_000)
        client.flush()
        self.ask(server, "request", "s", "the last")
        export = ("stream", "export", "S", "--format=jsonl")
        first, *others = map(json.loads, self.ask(server, *export).splitlines())
        self.assertEqual((first["headers"], first["payload"], len(others)), ("A: b", "odd", 41))
        self.ask(server, "request", "$JS.API.STREAM.MSG.DELETE.S", '{"seq":1}')
        self.ask(server, "request", "$JS.API.STREAM.CREATE.SHORT", json.dumps({
            "name": "SHORT", "mirror": {"name": "S"}, "max_msgs": 1}))
        sp.wait_until(lambda: self.streams(server)[1]["state"]["last_seq"] == 42, "the mirror")
        with subprocess.Popen([tool(), *export, "-s", self.url(server)], env=clean_environment(),
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as running:
            running.stdout.read(1)  # its first batch does not fit into the pipe
            self.ask(server, "stream", "rm", "S", "--force")
            sp.wait_until(lambda: "the last" in self.run_tool(
                "request", "$JS.API.DIRECT.GET.S", '{"seq":42}', "-s", self.url(server))[1],
                "the mirror's response")
            self.assertIn(b"stream not found", running.communicate()[1])
        self.assertEqual(running.returncode, FAILED)

    def test_export_reports_a_key_that_is_replaced_meanwhile(self):
        server = self.serve()
        self.ask(server, "request", "$JS.API.STREAM.CREATE.S", json.dumps({
            "name": "S", "subjects": ["s.*"], "max_msgs_per_subject": 1}))
        client = self.connect(server)
        for key in range(2000):
            client.pub(f"s.{key}", "x" * 1000)
        client.replies("s.last", b"first value")
        with subprocess.Popen([tool(), "stream", "export", "S", "--format=jsonl", "-s",
                               self.url(server)], env=clean_environment(),
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as running:
            running.stdout.read(1)  # the rest does not fit into the pipe
            client.replies("s.last", b"second value")
            self.assertIn(b"1 of 2001 messages were removed or replaced", running.communicate()[1])

    def test_under_its_own_name_the_program_says_more_than_nats_server(self):
        code, out, more = self.run_tool("version")
        self.assertEqual(code, 0)
        self.assertRegex(out + "|" + more, r"^nats-server: v[\d.]+\n\|rubus: v\d+\.\d+\.\d+\S*\n$")
        self.assertEqual(self.run_tool("--jetstraem"), (MISUSED, "", (
            "flag provided but not defined: -jetstraem\nRun 'rubus --help' for the flags.\n")))
        self.assertIn("use the nats CLI", self.run_tool("kv", "ls")[2])

    def test_a_flag_turns_mqtt_on_at_the_address_for_clients(self):
        port = sp.free_port()
        server = self.start("-js", "-sd", self.workspace.file("data"), "--mqtt", port,
                            binary=tool())
        server.wait_for(rf"MQTT.*127\.0\.0\.1:{port}")
        with socket.create_connection(("127.0.0.1", port), sp.DEADLINE_S) as device:
            device.sendall(b"\x10\x0d\0\4MQTT\4\2\0\0\0\1a")
            self.assertEqual(device.recv(4, socket.MSG_WAITALL), b"\x20\2\0\0")


class Copy(StreamCase):
    def serve_both(self):
        origin = os.environ.get("RUBUS_COPY_FROM")
        return self.serve("origin", **({"binary": origin} if origin else {})), self.serve()

    def copy(self, origin, server, *arguments):
        return self.ask(server, "stream", "copy", *arguments, "--from", self.url(origin))

    def test_what_is_left_of_a_stream_comes_in_its_order_with_its_headers(self):
        origin, server = self.serve_both()
        self.ask(origin, "stream", "add", "S", "--subjects", "s.*", "--max-age", "2h")
        for number in range(1, 301):
            headers = ("-H", "Nats-Msg-Id: 7", "-H", "Nats-Expected-Stream: S", "-H", "A: b")
            self.ask(origin, "request", f"s.{number % 3}", str(number),
                     *(headers if number == 20 else ()))
        for number in (1, 2, 21, *range(100, 290)):
            body = json.dumps({"seq": number})
            self.ask(origin, "request", "$JS.API.STREAM.MSG.DELETE.S", body)
        for _ in range(2):
            self.ask(origin, "stream", "next", "S", "me", "--create")
        text = self.copy(origin, server, "S")
        self.assertIn("Copied 107 messages of S\n", text)
        self.assertIn("    me: message 3\n", text)
        left = [number for number in range(3, 301) if number != 21 and not 100 <= number < 290]
        found = self.ask(server, "stream", "next", "S", "you", "--create", "--raw", "-n", "107")
        self.assertEqual([int(line) for line in found.split()], left)
        self.assertRegex(self.ask(server, "stream", "get", "S", "18"),
                         r'^\[#18\] \S+ on "s\.2"\nNats-Msg-Id: 7\nA: b\n\n20\n$')
        config = json.loads(self.ask(server, "stream", "info", "S", "--json"))["config"]
        self.assertEqual((config["subjects"], config["max_age"]), (["s.*"], 7200 * 10**9))

    def test_a_sealed_stream_is_copied_although_it_has_rollups(self):
        origin, server = self.serve_both()
        config = {"name": "S", "subjects": ["s"], "allow_rollup_hdrs": True}
        self.ask(origin, "request", "$JS.API.STREAM.CREATE.S", json.dumps(config))
        self.ask(origin, "request", "s", "tea", "-H", "Nats-Rollup: sub")
        config["sealed"] = True
        self.ask(origin, "request", "$JS.API.STREAM.UPDATE.S", json.dumps(config))
        self.assertIn("Copied 1 messages", self.copy(origin, server, "S"))
        self.assertEqual(self.streams(server)[0]["state"]["messages"], 1)

    def test_messages_that_had_the_same_identifier_at_other_times_all_come(self):
        origin, server = self.serve_both()
        body = json.dumps({"name": "S", "subjects": ["s"], "duplicate_window": 100_000_000})
        self.ask(origin, "request", "$JS.API.STREAM.CREATE.S", body)
        for count in (1, 2):
            sp.wait_until(lambda: "duplicate" not in self.ask(
                origin, "request", "s", "tea", "--raw", "-H", "Nats-Msg-Id: 7"), "it is forgotten")
            self.assertEqual(self.streams(origin)[0]["state"]["messages"], count)
        self.assertIn("Copied 2 messages", self.copy(origin, server, "S"))
        self.assertEqual(self.streams(server)[0]["state"]["messages"], 2)

    def test_a_stored_subject_with_a_wildcard_token_is_copied(self):
        origin, server = self.serve_both()
        self.ask(origin, "stream", "add", "S", "--subjects", "s.>")
        with socket.create_connection(("127.0.0.1", origin.port), sp.DEADLINE_S) as client:
            client.sendall(b'CONNECT {"pedantic":false}\r\nPUB s.* 1\r\na\r\nPUB s.>.b 1\r\nb\r\n')
            sp.wait_until(lambda: self.streams(origin)[0]["state"]["messages"] == 2, "the messages")
        self.assertIn("Copied 2 messages", self.copy(origin, server, "S"))
        self.assertIn('on "s.*"', self.ask(server, "stream", "get", "S", "1"))

    def test_messages_behind_wide_gaps_are_downloaded_about_once(self):
        origin, server = self.serve("origin", "-m", sp.free_port()), self.serve()
        self.ask(origin, "stream", "add", "S", "--subjects", "s.*")
        client = self.connect(origin)
        for _ in range(20):
            for _ in range(100):
                client.pub("s.gap")
            client.replies("s.kept", b"x" * 20_000)
        self.ask(origin, "request", "$JS.API.STREAM.PURGE.S", json.dumps({"filter": "s.gap"}))
        self.assertIn("Copied 20 messages", self.copy(origin, server, "S"))
        # Only the first message comes once for each of 64 questions, in base64.
        self.assertLess(origin.get_json("/varz")["out_bytes"], (64 + 2 * 20) * 27_000)

    def test_the_history_is_not_republished(self):
        origin, server = self.serve_both()
        body = json.dumps({"name": "S", "subjects": ["s"], "republish": {"src": "s", "dest": "l"}})
        self.ask(origin, "request", "$JS.API.STREAM.CREATE.S", body)
        self.ask(origin, "request", "s", "old")
        self.ask(server, "stream", "add", "L", "--subjects", "l")
        self.copy(origin, server, "S")
        self.ask(server, "request", "s", "new")
        sp.wait_until(lambda: self.streams(server)[0]["state"]["messages"], "a republished message")
        self.assertIn("\nnew\n", self.ask(server, "stream", "get", "L", "1"))

    def test_a_message_from_a_schedule_is_copied(self):
        origin, server = self.serve_both()
        body = json.dumps({"name": "S", "subjects": ["s.*"], "allow_msg_schedules": True})
        self.ask(origin, "request", "$JS.API.STREAM.CREATE.S", body)
        self.ask(origin, "request", "s.timer", "tick", "-H", "Nats-Schedule: @every 1s",
                 "-H", "Nats-Schedule-Target: s.out")
        sp.wait_until(lambda: self.streams(origin)[0]["state"]["messages"] > 1, "the schedule")
        self.copy(origin, server, "S")
        self.assertIn('on "s.out"', self.ask(server, "stream", "get", "S", "2"))

    def create(self, server, **config):
        body = json.dumps({"name": "S", "subjects": ["s.>"], **config})
        self.ask(server, "request", "$JS.API.STREAM.CREATE.S", body)

    def test_a_stopped_schedule_stays_stopped(self):
        origin, server = self.serve_both()
        self.create(origin, allow_msg_schedules=True)
        for subject in ("s.stopped", "s.active"):
            self.ask(origin, "request", subject, "tick", "-H", "Nats-Schedule: @every 1h",
                     "-H", "Nats-Schedule-Target: s.out")
        self.ask(origin, "request", "s.stopped", "stop")
        self.copy(origin, server, "S")
        self.assertNotIn("Nats-Schedule", self.ask(server, "stream", "get", "S", "1"))
        self.assertIn("@every 1h", self.ask(server, "stream", "get", "S", "2"))

    def test_a_marker_on_a_wildcard_subject_purges_nothing(self):
        origin = self.serve("origin", binary=tool())  # nats-server itself would purge the key
        server = self.serve()
        self.create(origin, subject_delete_marker_ttl=60 * 10**9, max_msgs_per_subject=1)
        self.ask(origin, "request", "s.a", "value")
        with socket.create_connection(("127.0.0.1", origin.port), sp.DEADLINE_S) as client:
            client.sendall(b'CONNECT {"pedantic":false,"headers":true}\r\n'
                           b"HPUB s.* 25 25\r\nNATS/1.0\r\nNats-TTL: 1\r\n\r\n\r\n")
            sp.wait_until(lambda: self.streams(origin)[0]["state"]["last_seq"] == 3, "the marker")
        self.copy(origin, server, "S")
        self.assertEqual(self.streams(server)[0]["state"]["messages"], 2)

    def test_a_target_that_drops_messages_fails_the_copy(self):
        origin, server = self.serve_both()
        self.create(origin)
        self.create(server, max_msgs=1)
        for payload in ("first", "second"):
            self.ask(origin, "request", "s.a", payload)
        code, _, complaint = self.run_tool("stream", "copy", "S", "--from", self.url(origin),
                                           "-s", self.url(server))
        self.assertEqual(code, FAILED)
        self.assertIn("holds only 1 of them", complaint)

    def test_a_copy_that_would_mix_or_miss_messages_is_refused(self):
        origin, server = self.serve_both()
        for each in (origin, server):
            self.ask(each, "stream", "add", "S", "--subjects", "s")
            self.ask(each, "request", "s", "tea")
        self.ask(origin, "stream", "add", "T", "--subjects", "t")
        self.ask(server, "stream", "add", "U", "--subjects", "t")
        body = json.dumps({"name": "I", "subjects": ["i"], "retention": "interest"})
        self.ask(origin, "request", "$JS.API.STREAM.CREATE.I", body)
        source = ("--from", self.url(origin))
        for arguments, wanted, named in (
                (("S", *source), FAILED, "holds 1 messages already"),
                (("T", *source), FAILED, "subjects overlap"),
                (("X", *source), NOTHING, "stream not found"),
                (("S", "--from", self.url(server)), FAILED, "would store its own copies"),
                (("I", *source), FAILED, "has interest retention"),
                (("S",), MISUSED, "give either --from or --from-store"),
                (("a.b", *source), MISUSED, '"a.b" is not a valid name')):
            code, complaint = self.refused(server, "stream", "copy", *arguments)
            self.assertEqual(code, wanted, complaint)
            self.assertIn(named, complaint)

    def test_a_copy_never_reaches_another_stream(self):
        origin, server = self.serve_both()
        for each in (origin, server):
            self.ask(each, "stream", "add", "ORDERS", "--subjects", "orders")
        for name, config in (("ALL", {"sources": [{"name": "ORDERS"}]}),
                             ("T", {"subjects": ["t"],
                                    "subject_transform": {"src": "t", "dest": "orders"}}),
                             ("C", {"subjects": ["c"], "allow_msg_counter": True})):
            self.ask(origin, "request", f"$JS.API.STREAM.CREATE.{name}",
                     json.dumps({"name": name, **config}))
        self.ask(origin, "request", "t", "tea")

        def complaint(name):
            return self.refused(server, "stream", "copy", name, "--from", self.url(origin))[1]
        self.assertIn("cannot be filled with 'sources' set", complaint("ALL"))
        self.assertIn("cannot be filled with 'subject_transform' set", complaint("T"))
        self.assertIn("it holds counters", complaint("C"))
        self.ask(server, "stream", "add", "T", "--subjects", "t")
        self.assertIn('does not cover the subject "orders"', complaint("T"))
        self.assertEqual({each["config"]["name"]: each["state"]["messages"]
                          for each in self.streams(server)}, {"ORDERS": 0, "T": 0})


class Rescue(StreamCase):
    def copy(self, server, name):
        place = os.path.join(self.workspace.path, "origin")
        return self.run_tool("stream", "copy", name, "--from-store", place, "-s", self.url(server))

    def test_what_can_be_read_comes_from_the_files_of_a_server_that_refuses_them(self):
        origin, server = self.serve("origin", binary=tool()), self.serve()
        self.ask(origin, "stream", "add", "S", "--subjects", "s.*", "--max-age", "2h")
        self.ask(origin, "stream", "add", "T", "--subjects", "t")
        for number in range(1, 21):
            self.ask(origin, "request", "s.x", f"text {number}", "-H", "A: b")
        self.ask(origin, "request", "t", "tea")
        self.ask(origin, "stream", "add", "U", "--subjects", "u")
        self.ask(origin, "request", "u", "milk")
        code, text, complaint = self.copy(server, "U")
        self.assertEqual((code, text), (0, "Copied 1 messages of U\n"))
        self.assertIn("a server uses ", complaint)
        origin.kill()
        segment = self.workspace.path + "/origin/jetstream/shard.0/segment.1"
        with open(segment, "r+b") as file:
            file.seek(file.read().index(b"text 7") - 90)
            file.write(b"!" * 90)  # the head of its record, too
        refusing = self.start("-js", "-sd", os.path.join(self.workspace.path, "origin"),
                              binary=tool())
        refusing.wait_for(r"rubus repair DIR")
        refusing.kill()
        code, text, complaint = self.copy(server, "S")
        self.assertEqual((code, text), (FAILED, "Copied 19 messages of S\n"))
        self.assertIn("1 of 20 messages were not copied: they cannot be read", complaint)
        found = self.ask(server, "stream", "next", "S", "you", "--create", "--raw", "-n", "19")
        self.assertEqual(found.split("\n")[5:7], ["text 6", "text 8"])
        self.assertIn("\nA: b\n", self.ask(server, "stream", "get", "S", "1"))
        self.assertEqual(self.copy(server, "T")[:2], (0, "Copied 1 messages of T\n"))
        self.assertIn("there is no stream X", self.copy(server, "X")[2])


    def test_a_damaged_message_in_the_last_flush_takes_no_other_with_it(self):
        origin, server = self.serve("origin", binary=tool()), self.serve()
        self.ask(origin, "stream", "add", "S", "--subjects", "s")
        client = self.connect(origin)
        client.send("".join(f"PUB s 10\r\ntext {number:05}\r\n" for number in range(1, 2001)))
        client.flush()
        sp.wait_until(lambda: self.streams(origin)[0]["state"]["messages"] == 2000, "all are there")
        origin.signal(signal.SIGTERM)
        self.assertEqual(origin.wait_exit(), 0)
        segment = self.workspace.path + "/origin/jetstream/shard.0/segment.1"
        with open(segment, "r+b") as file:
            file.seek(file.read().index(b"text 01990"))
            file.write(b"TEXT")
        code, text, complaint = self.copy(server, "S")
        self.assertEqual((code, text), (FAILED, "Copied 1999 messages of S\n"), complaint)
        self.assertIn("1 of 2000 messages were not copied", complaint)


class Bench(StreamCase):
    def test_numbers_come_with_what_they_mean_and_nothing_stays_behind(self):
        server = self.serve()
        place = self.workspace.file("disk/x", "")
        text = self.ask(server, "bench", "--time", "50ms", "--disk", os.path.dirname(place))
        self.assertRegex(text, r"\nRound trip: +\d+\.\d\d ms, ")
        self.assertRegex(text, r"\nDisk: +a write of 4 KiB ")
        self.assertRegex(text, r"\npublish, 4 clients +[\d,]+\n    The ")
        self.assertRegex(text, r"\nstream, 1 replica, .* [\d,]+\n    Ack latency.*\n    Expected")
        self.assertRegex(text, r"\nstream, 3 replicas, synchronous +not measured: replicas > 1")
        self.assertEqual(self.streams(server), [])
        self.assertEqual(os.listdir(os.path.dirname(place)), ["x"])

    def test_every_message_of_a_stream_is_acknowledged(self):
        server = self.serve()
        found = json.loads(self.ask(server, "bench", "async1", "--time=100ms", "--json"))
        figures = found["scenarios"][0]
        self.assertEqual(figures["scenario"], "async1")
        self.assertGreaterEqual(figures["messages"], 256)

    def test_the_story_has_four_rows_of_four_clients_and_the_fsync_time(self):
        server = self.serve()
        place = os.path.dirname(self.workspace.file("disk/x", ""))
        found = json.loads(self.ask(server, "bench", "--story", place, "--time=50ms", "--json"))
        core, one, three, synchronous = found["scenarios"]
        self.assertGreater(core["messages"], 0)
        self.assertGreaterEqual(one["messages"], 4 * 500)
        for row in (three, synchronous):
            self.assertIn("replicas > 1", row["problem"])
        self.assertIn("disk_write_p50_us", found)
        self.assertEqual(self.streams(server), [])
        self.assertIn("takes no scenario", self.refused(server, "bench", "--story", "a", "b")[1])

    def test_who_asks_for_what_cannot_be_measured_is_told_by_the_exit_code(self):
        server = self.serve()
        code, out, _ = self.run_tool("bench", "sync3", "-s", self.url(server))
        self.assertEqual(code, FAILED)
        self.assertIn("not measured", out)
        code, complaint = self.refused(server, "bench", "sync4")
        self.assertEqual(code, MISUSED)
        self.assertIn('unknown scenario "sync4"', complaint)

    def test_an_interrupted_run_removes_its_stream(self):
        server = self.serve()
        bench = self.launch("bench", "async1", "sync3", "--time", "1h", "-s", self.url(server),
                            binary=tool(), env=clean_environment())
        sp.wait_until(lambda: self.streams(server), "the stream is there")
        bench.signal(signal.SIGINT)
        self.assertEqual(bench.wait_exit(), FAILED)
        self.assertEqual(bench.log().count("not measured"), 1)
        self.assertEqual(self.streams(server), [])


if __name__ == "__main__":
    process_case.main()
