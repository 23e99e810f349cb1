"""--record on real servers, and recordings of earlier releases."""

import json
import re

from incident_case import HERE, IncidentCase, main

IMPORTED_API = """
shards: 2
accounts {
  OWNER { jetstream: enabled, users: [{user: owner, password: owner}]
          exports: [{service: "$JS.API.>", response_type: stream}] }
  GUEST { users: [{user: guest, password: guest}]
          imports: [{service: {account: OWNER, subject: "$JS.API.>"}, to: "owner.api.>"}] }
}
"""


class Recordings(IncidentCase):
    def record(self, node, *flags):
        return node.start("-c", node.file, "--record", self.path(node.name + ".rec"), *flags)

    def test_all_nodes_shards_and_runs_replay_together(self):
        nodes = [self.node() for _ in range(3)]
        for node in nodes:
            store = f'jetstream {{ store_dir: "{self.path(node.name)}" }}'
            node.configure(routes=[each.url for each in nodes], cluster="jetstream_peers: 3",
                           top=store + IMPORTED_API)
        for stream in ("FIRST", "SECOND"):
            for node in nodes:
                self.record(node)
            self.wait_mesh(nodes)
            owner, guest = nodes[0].connect("owner"), nodes[0].connect("guest")
            self.ask(owner, "STREAM.NAMES", until=lambda answer: "error" not in answer)
            created = self.request(guest, "owner.api.STREAM.CREATE." + stream,
                                   json.dumps({"name": stream, "num_replicas": 3}), wait_s=20)
            self.assertNotIn("error", json.loads(created.payload))
            for number in range(30):
                self.publish(owner, "FIRST", f"payload {number}")
            commit = nodes[0].server.get_json("/varz").get("git_commit", "")
            nodes[0].kill()
            for node in nodes[1:]:
                node.server.stop()
        files = [node.name + suffix for node in nodes for suffix in (".rec", ".rec.1")]
        replayed = self.sim("replay", "--story", *files)
        self.assertEqual(replayed.count("\nequal; final digest"), 12)
        self.assertIn("n3.rec.1.shard1: recorded by build " + commit, replayed)
        is_second_run = [".rec.1" not in name
                         for name in re.findall(r"^(\S+): step ", replayed, re.M)]
        self.assertEqual(is_second_run, sorted(is_second_run))
        story = self.sim("timeline", *files)
        self.assertIn("n1 ended without a shutdown", story)
        self.assertIn("n2 was shut down", story)

    def test_a_reply_with_the_size_of_the_buffers_replays(self):
        node = self.node().configure(cluster=None, top="""shards: 1, system_account: SYS
            accounts { SYS { users: [{user: admin, password: admin}] } }""")
        admin = self.record(node).connect("admin")
        for size in (10, 3_000, 200_000):
            admin.pub("filler", b"x" * size)
            varz = json.loads(self.request(admin, "$SYS.REQ.SERVER.PING.VARZ").payload)
            self.assertGreater(varz["data"]["memory_budget"]["buffers"], 0)
        node.server.stop()
        self.assertIn("equal; final digest", self.sim("replay", "n1.rec"))

    def test_earlier_runs_and_the_size_are_bounded(self):
        node = self.node().configure(cluster=None, top="shards: 1")
        runs = []
        for _ in range(4):
            self.record(node, "--record_keep", "2").server.stop()
            runs.insert(0, self.path("n1.rec").read_bytes())
        self.assertEqual([path.read_bytes() for path in sorted(self.path("").glob("n1.rec*"))],
                         runs[:3])
        client = self.record(node, "--record_max_mb", "1").connect()
        for _ in range(20):
            client.pub("$kept", b"x" * 100_000).sync()
        node.server.wait_for("recording stopped: the file has reached --record_max_mb")
        self.assert_bus_works(client, node.connect())
        self.assertEqual(self.path("n1.rec").stat().st_size, 1 << 20)
        self.assertIn("equal", self.sim("replay", "n1.rec"))

    def test_rotation_overwrites_no_other_file(self):
        node = self.node().configure(cluster=None)
        self.record(node).server.stop()
        self.path("n1.rec.1").write_text("notes")
        refusal = self.command(node.binary, "-c", node.file, "--record", "n1.rec", status=1)
        self.assertIn("n1.rec.1 exists and is not a recording", refusal)
        self.assertEqual(self.path("n1.rec.1").read_text(), "notes")

    def test_older_recordings_are_printed_and_name_their_build(self):
        """Each is shard 0 of two: a client published to `greeting`, and /connz was read."""
        fixtures = {path.stem: path for path in HERE.glob("fixtures/*.rec")}
        self.assertLessEqual({"182c3c7", "7ccc37e", "268c6f2"}, set(fixtures))
        for build, fixture in fixtures.items():
            with self.subTest(build):
                story = self.sim("replay", "--story", fixture)
                for text in ("PUB greeting", "SnapshotTaken", "ShutdownRequested"):
                    self.assertIn(text, story)
                self.assertIn("rubus-sim of build " + build, self.sim("replay", fixture, status=1))


if __name__ == "__main__":
    main()
