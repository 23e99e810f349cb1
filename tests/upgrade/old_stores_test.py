"""Stores written by earlier releases (write_fixtures.py) open whole and keep working."""

import json
import os
import shutil

from upgrade_case import FIXTURES, UpgradeCase, main, sp


class OldStores(UpgradeCase):
    def open_fixture(self, name, count):
        """Starts the servers and returns what the release that wrote their stores answered."""
        shutil.unpack_archive(os.path.join(FIXTURES, name + ".tar.xz"), self.workspace.path)
        self.start_servers(count)
        with open(self.workspace.file("expected.json"), encoding="utf-8") as file:
            return json.load(file)

    def assert_holds(self, client, expected):
        self.assertEqual({name: self.summary(client, name) for name in expected}, expected)

    def assert_survives_a_kill(self, client, streams):
        before = {name: self.summary(client, name) for name in streams}
        for node in self.nodes:
            node.kill()
        for node in self.nodes:
            node.start()
        self.assert_holds(self.nodes[0].connect(), before)

    def assert_keeps_working(self, client, expected):
        self.assert_holds(client, expected)
        for identity, sequence in (("0-0", 1), ("1-0", 11)):  # from a checkpoint, from the log
            answer, _ = self.publish(client, "events.0", "again", identity)
            self.assertEqual((answer["seq"], answer.get("duplicate")), (sequence, True))
        self.assertEqual(self.publish(client, "events.0", "new", "new")[0]["seq"], 21)
        self.assertEqual(self.fetch(client, "JOBS", "worker", ack=True), "0-8")
        self.assert_survives_a_kill(client, expected)

    def test_standalone_7ccc37e(self):
        expected = self.open_fixture("7ccc37e-standalone", 1)
        self.assert_keeps_working(self.nodes[0].connect(), expected)

    def test_cluster_7ccc37e(self):
        expected = self.open_fixture("7ccc37e-cluster", 3)
        self.wait_feature_level(self.nodes)
        for node in self.nodes:
            self.assertEqual(self.summary(self.lead_from(node, "EVENTS"), "EVENTS"),
                             expected["EVENTS"])
        self.assert_keeps_working(self.nodes[0].connect(), expected)

    def test_memory_consumers_that_7ccc37e_did_not_log(self):
        expected = self.open_fixture("7ccc37e-memory-consumers", 1)
        client = self.nodes[0].connect()
        sp.wait_until(lambda: self.nodes[0].server.get("/healthz")[0] == 200, "a healthy server")
        self.assertEqual(self.summary(client, "LIMITED")["consumers"],
                         expected["LIMITED"]["consumers"])
        for text in ("a1", "a2"):
            self.assertEqual(self.fetch(client, "LIMITED", "durable", ack=True), text)
        for consumer in ("first", "second"):
            self.assertEqual(self.fetch(client, "SHARED", consumer, ack=True), "a1")
        for _ in range(6):
            self.publish(client, "limited.a", "more")
        self.assert_survives_a_kill(client, expected)

    def test_reserved_destinations_of_268c6f26_load_and_get_nothing(self):
        expected = self.open_fixture("268c6f26-reserved-destinations", 1)
        server, client = self.nodes[0].server, self.nodes[0].connect()
        self.assert_holds(client, expected)
        self.publish(client, "bait.a", "")
        server.wait_for('Consumer delivers nothing .* stream="BAIT" consumer="push"')
        server.wait_for('Stream does not republish .* stream="BAIT"')
        self.assertEqual(self.summary(client, "BAIT")["consumers"], {"push": [0, 0, 0, 1]})
        self.assertEqual(self.summary(client, "VAULT"), expected["VAULT"])
        self.assertEqual(server.get("/healthz")[0], 200)
        config = self.must(client, "STREAM.INFO.BAIT")["config"]
        self.must(client, "STREAM.UPDATE.BAIT", config | {"max_msgs": 5})


if __name__ == "__main__":
    main()
