#!/usr/bin/env python3
"""`rubus repair` on the store of a standalone server.

Usage: repair_test.py [--server PATH] [TEST]...
"""

import base64
import json
import re
import signal
from pathlib import Path

import process_case
from store_test import FOREIGN, IN_USE, StoreCase


class Repair(StoreCase):
    def setUp(self):
        super().setUp()
        self.fill()
        server = self.serve()
        config = {"stream_name": "S", "config": {"durable_name": "C", "ack_policy": "none"}}
        self.ask(server, "$JS.API.CONSUMER.CREATE.S.C", json.dumps(config))
        for _ in range(10):
            self.pull(server)
        self.ask(server, "s", "the last")
        self.stop(server)
        self.stop(self.serve())  # its superblock covers the whole journal
        self.segment = Path(self.data, "shard.0", "segment.1")

    def stop(self, server):
        server.signal(signal.SIGTERM)
        self.assertEqual(server.wait_exit(), 0)

    def pull(self, server):
        client = self.connect(server)
        client.send("SUB next 1\r\nPUB $JS.API.CONSUMER.MSG.NEXT.S.C next 0\r\n\r\n")
        client.line_but_ping()
        return client.line()

    def destroy(self, text):
        """Overwrites a message with its record and frame headers."""
        with self.segment.open("r+b") as file:
            file.seek(file.read().index(text) - 100)
            file.write(b"\xff" * 104)

    def repair(self, *options, code=0):
        actual, text, complaint = self.run_binary("repair", self.place, *options)
        self.assertEqual(actual, code, text + complaint)
        return text + complaint

    def test_sequences_consumers_and_originals_are_kept(self):
        self.destroy(b"text 7")
        self.destroy(b"text 30")
        damaged = self.segment.read_bytes()
        self.assertIn("lost: message 8\n  lost: message 31\n", self.repair("--dry-run", code=1))
        self.assertIn("kept 49 messages and 1 consumer,", self.repair())
        self.assertTrue(Path(self.data, "damaged.1/shard.0/segment.1").read_bytes() == damaged)
        self.assertIn("intact", self.repair())
        server = self.serve()
        message = self.ask(server, "$JS.API.STREAM.MSG.GET.S", '{"seq":32}')["message"]
        self.assertEqual(base64.b64decode(message["data"]), b"text 31")
        self.assertEqual(self.ask(server, "$JS.API.CONSUMER.INFO.S.C")["num_pending"], 40)
        self.assertEqual(self.pull(server), "text 10")
        self.assertEqual(self.ask(server, "s", "new")["seq"], 52)
        self.stop(server)
        self.assertEqual(self.ask(self.serve(), "$JS.API.STREAM.INFO.S")["state"]["messages"], 50)

    def test_a_lost_tail_is_repaired_into_another_directory(self):
        self.segment.write_bytes(self.segment.read_bytes().partition(b"text 40")[0][:-100])
        server = self.launch("-a", "127.0.0.1", "-p", "-1", "-js", "-sd", self.place)
        server.wait_for(r"JetStream stopped: .*rubus repair")
        self.stop(server)
        self.repair("--to", self.place + "2")
        self.assertIn("already holds a store", self.repair("--to", self.place + "2", code=1))
        self.assertFalse(Path(self.data, "damaged.1").exists())
        self.place += "2"
        self.assertEqual(self.ask(self.serve(), "$JS.API.STREAM.INFO.S")["state"]["messages"], 40)

    def serve_as(self, user):
        config = Path(self.place + ".conf")
        config.write_text(f"""no_auth_user: {user}
            accounts {{
                OTHER {{ jetstream: enabled, users: [{{user: other, password: o}}] }}
                OWNER {{ jetstream: enabled, users: [{{user: owner, password: o}}] }}
                THIRD {{ jetstream: enabled, users: [{{user: third, password: o}}] }}
            }}""")
        return self.serve("-c", str(config))

    def test_the_operator_chooses_the_account_of_each_stream_that_lost_it(self):
        self.place += "2"
        for user in ("other", "owner", "third"):
            server = self.serve_as(user)
            self.ask(server, "$JS.API.STREAM.CREATE.S", '{"name":"S","subjects":["s.*"]}')
            self.ask(server, f"s.{user}", "text")
            self.stop(server)
        self.stop(self.serve_as("owner"))
        segment = Path(self.place, "jetstream/shard.0/segment.1")
        segment.write_bytes(re.sub(b"OWNER|THIRD", b"#####", segment.read_bytes()))
        hints = re.findall(r"--account (\w+)=NAME.*\n.* subject 's.(\w+)'", self.repair(code=1))
        lost = {user: stream for stream, user in hints}
        self.assertEqual(set(lost), {"owner", "third"})
        choice = ("--account", lost["owner"] + "=OWNER")
        self.assertIn(f"the account of {lost['third']} is lost", self.repair(*choice, code=1))
        self.assertIn("'S' is not a stream whose", self.repair("--account", "S=OWNER", code=1))
        self.repair(*choice, *choice, code=2)
        self.assertFalse(Path(self.place, "jetstream/damaged.1").exists())
        self.repair(*choice, "--account", "THIRD")
        for user, name in {"other": "S", **lost}.items():
            server = self.serve_as(user)
            self.assertEqual(self.ask(server, "$JS.API.STREAM.NAMES")["streams"], [name])
            message = self.ask(server, "$JS.API.STREAM.MSG.GET." + name, '{"seq":1}')["message"]
            self.assertEqual(message["subject"], f"s.{user}")
            self.stop(server)

    def test_the_server_completes_an_interrupted_repair(self):
        self.segment.parent.rename(Path(self.data, "repair.tmp"))
        self.assertEqual(self.pull(self.serve()), "text 10")

    def test_refusals(self):
        self.repair("--force", code=2)
        self.repair("--account", "A\nB", code=2)
        self.serve()
        self.repair(code=IN_USE)
        self.place += "2"
        self.repair(code=FOREIGN)


if __name__ == "__main__":
    process_case.main()
