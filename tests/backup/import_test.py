"""`rubus import` on stores that a real nats-server wrote."""

import shutil
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from backup_case import PEER, BackupCase, header, main, peer_needs_tar, rubus, sp


def files_of(node):
    return {path: (path.stat().st_mtime_ns, path.is_file() and path.read_bytes())
            for path in Path(node.store).rglob("*")}


def stream_path(node, name):
    return Path(node.store, "jetstream/$G/streams", name)


class Imports(BackupCase):
    def run_import(self, source, target, *arguments, code=0):
        result, output, errors = sp.run_to_exit(
            rubus(), ["import", source.store, "-s", f"127.0.0.1:{target.client_port}", *arguments])
        self.assertEqual(result, code, output + errors)
        return output + errors

    def test_a_store_is_imported_in_two_runs_and_not_changed(self):
        (old,), (new,) = self.servers(PEER), self.servers(rubus())
        self.add_samples(old.connect())
        expected = self.describe_all(old.connect())
        created = self.must(old.connect(), "STREAM.INFO.EVENTS")["created"]
        sp.wait_until(lambda: any(block.read_bytes().startswith(b"cmp")
                                  for block in stream_path(old, "PACKED").glob("msgs/*.blk")),
                      "a compressed block")
        self.add_stream(old.connect(), "$MQTT_rmsgs")
        old.server.stop()
        before = files_of(old)
        self.assertIn("KEYS: skipped", self.run_import(old, new, "--skip", "KEYS"))
        output = self.run_import(old, new)
        self.assertIn("EVENTS: already imported", output)
        self.assertIn("KEYS: imported: messages=4 last_seq=8", output)
        self.assertIn("$MQTT_rmsgs: skipped: MQTT", output)
        self.assertNotIn("warning", output)
        self.assertEqual(files_of(old), before)
        new.kill()
        client = new.start().connect()
        self.assert_holds(client, expected)
        self.assertEqual(self.must(client, "STREAM.INFO.EVENTS")["created"], created)
        self.assert_events_continue(client)

    def test_a_second_run_reports_a_consumer_that_was_left_out(self):
        old, = self.servers(PEER)
        new, = self.servers(rubus(), store="limits {max_ack_pending: 10}")
        self.add_stream(old.connect(), "S")
        self.add_consumer(old.connect(), "S", "wide", max_ack_pending=5000)
        old.server.stop()
        self.run_import(old, new, code=1)
        self.assertIn("--skip S/wide", self.run_import(old, new, code=1))
        self.run_import(old, new, "--skip", "S/wide")

    def test_a_schedule_whose_message_is_gone_does_not_run_again(self):
        if peer_needs_tar():
            self.skipTest("older versions of nats-server may lack repeating schedules")
        (old,), (new,) = self.servers(PEER), self.servers(rubus())
        client = old.connect()
        self.add_stream(client, "S", allow_msg_schedules=True)

        def run(client, subject, pattern, last):
            lines = f"Nats-Schedule: {pattern}\r\nNats-Schedule-Target: S.run"
            self.put(client, subject, "x", header(lines))
            return self.ask(client, "STREAM.INFO.S",
                            until=lambda info: info["state"]["last_seq"] >= last)["state"]

        due = time.gmtime(time.time() + 3)
        run(client, "S.daily", f"{due.tm_sec} {due.tm_min} {due.tm_hour} * * *", 2)
        self.must(client, "STREAM.PURGE.S", {"filter": "S.run"})
        old.server.stop()
        self.run_import(old, new)
        state = run(new.connect(), "S.once", "@at 2020-01-01T00:00:00Z", 4)
        self.assertEqual((state["last_seq"], state["messages"]), (4, 2))

    def test_source_positions_are_imported(self):
        if peer_needs_tar():
            self.skipTest("nats-server saves source positions from 2.15 on")
        (old,), (new,) = self.servers(PEER), self.servers(rubus())
        self.add_finished_jobs(old.connect())
        old.server.stop()
        self.assertNotIn("warning", self.run_import(old, new))
        self.assert_jobs_stay_finished(new.connect())

    def test_corruption_is_refused_and_a_torn_write_is_skipped(self):
        (old,), (new,) = self.servers(PEER), self.servers(rubus())
        client = old.connect()
        self.add_stream(client, "S")
        self.add_consumer(client, "S", "reader")
        for number in range(5):
            self.put(client, "S.a", f"message {number}")
            self.fetch(client, "S", "reader", ack=True)
        old.server.stop()
        stream_path(old, "S/msgs/index.db").unlink()
        block = stream_path(old, "S/msgs/1.blk")
        good = block.read_bytes()
        for bad, cause in ((good.replace(b"message 2", b"message X"), "message checksum mismatch"),
                           (good[:2] + b"\1" + good[3:], "invalid record length")):
            block.write_bytes(bad)
            self.assertIn(f"1.blk: {cause}", self.run_import(old, new, code=1))
        client = new.connect()
        self.assertEqual(self.names(client), [])
        block.write_bytes(good[:-7])
        self.add_stream(client, "S")
        self.assertIn("a different stream with this name", self.run_import(old, new, code=1))
        self.must(client, "STREAM.DELETE.S")
        self.assertIn("incomplete write", self.run_import(old, new))
        # The consumer was past the end of the imported stream, and must not miss the next message.
        self.assertEqual(self.put(client, "S.a", "new")["seq"], 5)
        self.assertEqual(self.fetch(client, "S", "reader", ack=True), "new")

    def test_encrypted_and_ambiguous_stores_are_refused(self):
        accounts = "accounts {" + "".join(
            f"{name} {{ jetstream: on, users: [{{user: {name}, password: {name}}}] }}\n"
            for name in "AB") + "}"
        (old,), (new,) = self.servers(PEER, store="key: abc", top=accounts), self.servers(rubus())
        for name in "AB":
            self.add_stream(old.connect(name), "S")
        old.server.stop()
        self.assertIn("several accounts have streams (A, B)", self.run_import(old, new, code=1))
        self.assertIn("S is encrypted", self.run_import(old, new, "--account", "B", code=1))
        self.assertIn("no nats-server streams", self.run_import(new, new, code=1))

    def test_three_stores_give_the_most_current_stream_and_consumer(self):
        old = self.servers(PEER, 3)
        client = old[0].connect()
        self.add_events(client, 3)
        self.add_stream(client, "SINGLE")
        self.put(client, "SINGLE.a")
        expected = self.describe_all(client)

        def has_applied(node):
            details = node.server.get_json("/jsz?consumers=1")["account_details"][0]
            return any(consumer["delivered"]["consumer_seq"] == 5
                       and stream["state"]["messages"] == 15
                       for stream in details["stream_detail"]
                       for consumer in stream.get("consumer_detail", []))
        sp.wait_until(lambda: all(map(has_applied, old)), "all replicas to be current")
        for node in old:
            node.server.stop()
        # Only the second server keeps the messages, and only the third the consumer's position.
        for node in (old[0], old[2]):
            shutil.rmtree(stream_path(node, "EVENTS/msgs"))
        for node in (old[0], old[1]):
            stream_path(node, "EVENTS/obs/reader/o.dat").unlink()
        new = self.servers(rubus(), 3)

        def run(index, *arguments, code=0):
            return self.run_import(old[index], new[index], "--peers", 3, "--name", old[index].name,
                                   *arguments, code=code)
        self.assertIn("1 of 3 importers", run(0, "--wait", "300ms", code=1))
        with ThreadPoolExecutor(3) as pool:
            self.assertIn("EVENTS: imported by n2", list(pool.map(run, range(3)))[0])
        client = new[0].connect()
        for name, description in expected.items():
            self.assertEqual(self.describe(client, name), description)
        self.wait_whole(client, "EVENTS")
        self.assert_events_continue(client)
        self.must(client, "STREAM.DELETE.EVENTS")
        self.assertIn("EVENTS: already imported", run(1))
        self.assertEqual(self.names(client), ["RUBUS_IMPORT", "SINGLE"])
        stream_path(old[1], "EVENTS/msgs/index.db").unlink()
        self.assertIn("has changed", run(1, code=1))


if __name__ == "__main__":
    main()
