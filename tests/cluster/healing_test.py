"""A cluster node whose files are damaged heals from its peers without an operator."""

import json
import re
import subprocess
from pathlib import Path

from cluster_case import main, sp
from streams_test import StreamCase


def flip(path):
    data = bytearray(path.read_bytes())
    for at in (3, 20, len(data.rstrip(b"\0")) // 2):
        data[at % len(data)] ^= 0x11
    path.write_bytes(data)


def truncate(path):
    data = path.read_bytes().rstrip(b"\0")
    path.write_bytes(data[:len(data) // 2])


def segments(node):
    used = [path for path in Path(node.store).glob("jetstream/shard.0/segment.*")
            if any(path.read_bytes())]
    return sorted(used, key=lambda path: int(path.suffix[1:]))


class Healing(StreamCase):
    def setUp(self):
        super().setUp()
        self.stream_mesh(store="max_file_store: 16MB")  # small segments
        self.client = self.nodes[0].connect()
        self.create(self.client)
        self.sent = {}
        self.send(30)

    def send(self, count):
        for _ in range(count):
            text = f"{len(self.sent)} " + "x" * 8000
            self.sent[self.publish(self.client, "s.x", text, len(self.sent))[0]["seq"]] = text
        self.wait_whole(self.client)

    def wait_healed(self, node):
        def is_healed():
            held = json.loads(sp.http_get(node.monitor_port, "/jsz")[2]).get("messages")
            return (held == len(self.sent) and node.rollout()[0] == 200
                    and sp.http_get(node.monitor_port, "/healthz")[0] == 200)
        sp.wait_until(is_healed, f"{node.name} to heal", 40)

    def test_any_file_may_be_flipped_truncated_or_missing(self):
        node = self.nodes[2]
        for choose in (lambda: [*Path(node.store).glob("jetstream/shard.0/superblock.*"),
                                Path(node.store, "jetstream/rubus.store")],
                       lambda: segments(node)[:1], lambda: segments(node)[-1:]):
            for damage in (flip, truncate, Path.unlink):
                node.kill()
                for path in choose():
                    damage(path)
                node.launch().server.wait_ready()
                self.wait_healed(node)
                self.send(1)
        while self.leader(self.client) is not node:
            self.ask(self.client, "STREAM.LEADER.STEPDOWN.S",
                     json.dumps({"placement": {"preferred": node.name}}))
        self.assertTrue(self.read_all(self.client) == self.sent)
        self.assertTrue(any(Path(node.store).glob("jetstream/damaged.1/shard.0/segment.*")))

    def test_an_idle_stream_reaches_a_replacement_that_lost_its_log_without_a_trace(self):
        node = self.nodes[2]
        node.kill()
        segments(node)[0].unlink()
        node.launch().server.wait_ready()
        self.wait_healed(node)
        node.kill()
        first = segments(node)[0]
        header = first.read_bytes()[:48]  # holds the member id
        for path in first.parent.iterdir():
            path.unlink()
        first.write_bytes(header)
        node.launch().server.wait_ready()
        self.wait_healed(node)

    def lose_replica(self, name, replicas):
        """The loss is reported, and does not hold up the start of any server."""
        self.create(self.client, name, replicas=replicas)
        node = self.leader(self.client, name)
        node.kill()
        segments(node)[0].unlink()
        node.launch().server.wait_ready()
        sp.wait_until(lambda: re.search(r"rubus_jetstream_lost_streams\S* 1",
                                        str(sp.http_get(node.monitor_port, "/metrics")[2])),
                      "the metric to count the stream", 40)
        sp.wait_until(lambda: all(each.rollout()[0] == 200 for each in self.nodes),
                      "the startup probes to pass", 40)
        return node

    def test_a_stream_that_lost_one_of_two_replicas_survives_the_other_after_a_probe(self):
        self.create(self.client, "PAIR", replicas=2)
        self.publish(self.client, "pair.x", "kept")
        client = self.client
        for sequence in (2, 3):
            node = self.leader(client, "PAIR")
            node.kill()
            segments(node)[0].unlink()
            node.launch().server.wait_ready()
            sp.wait_until(lambda node=node: node.rollout()[0] == 200, "the startup probe", 40)
            client = node.connect()
            self.leader(client, "PAIR")
            self.publish(client, "pair.x", "more")
            self.assertEqual(self.ask(client, "STREAM.INFO.PAIR")["state"]["messages"], sequence)

    def test_a_stream_whose_only_replica_is_quarantined_is_reported(self):
        node = self.lose_replica("ONLY", 1)
        self.leader(node.connect())
        listed = subprocess.run([node.binary, "stream", "ls", "--server",
                                 f"127.0.0.1:{node.client_port}"],
                                capture_output=True, text=True, check=True).stdout
        self.assertEqual(listed.count('Offline: "ONLY"'), 1, listed)
        self.assertEqual(len(listed.splitlines()), 3, listed)
        self.assertIn('"ONLY" is offline', subprocess.run(
            [node.binary, "stream", "ls", "--json", "--server", f"127.0.0.1:{node.client_port}"],
            capture_output=True, text=True, check=True).stderr)

    def test_a_damaged_majority_keeps_its_files_until_a_majority_is_intact(self):
        saved = {}
        for node in self.nodes[1:]:
            node.kill()
            path = segments(node)[0]
            saved[node] = path, path.read_bytes()
            path.unlink()
        refused = subprocess.run([node.binary, "repair", node.store], capture_output=True,
                                 text=True, check=False)
        self.assertIn("belongs to a cluster node", refused.stderr)
        for node in saved:
            node.launch().server.wait_ready()
            node.server.wait_for("majority of intact servers .* 1 of 3")
        self.wait_mesh(self.nodes)
        self.assertEqual(list(Path(self.workspace.path).glob("*/jetstream/damaged.*")), [])
        node.kill()
        Path.write_bytes(*saved[node])
        node.launch().server.wait_ready()
        self.wait_healed(self.nodes[1])


if __name__ == "__main__":
    main()
