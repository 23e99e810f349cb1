"""Settings that nats-server lacks: `rubus.*` metadata and server policies."""

import json
import re
import signal

from cluster_case import main, sp
from streams_test import StreamCase

POLICIES = """policies: [
  {stream: SENSORS_RAW, durability: fsync}
  {account: "$G", stream: "SENS*S_*", durability: replicated}
  {account: OTHER, stream: "*", durability: replicated}
]"""
REPLICATED = {"rubus.durability": "replicated"}


class Settings(StreamCase):
    def setUp(self):
        super().setUp()
        self.stream_mesh(store=POLICIES)
        self.client = self.nodes[0].connect()

    def configure(self, verb, name, **config):
        return self.ask(self.client, f"STREAM.{verb}.{name}",
                        json.dumps({"name": name, "num_replicas": 3, **config}))

    def wait_replicated(self, *names):
        def reported(node):
            accounts = node.server.get_json("/jsz?streams=true").get("account_details", [])
            return {stream["name"] for account in accounts
                    for stream in account.get("stream_detail", [])
                    if stream.get("rubus_settings", {}).get("durability") == "replicated"}
        for node in self.nodes:
            sp.wait_until(lambda node=node: reported(node) == set(names), f"{names} on {node.name}")

    def logs(self):
        return "\n".join(node.server.log() for node in self.nodes)

    def test_metadata_wins_over_the_first_matching_policy(self):
        created = self.configure("CREATE", "SENSORS_A")
        self.assertNotIn("durability", str(created))
        self.configure("CREATE", "SENSORS_B", metadata={"rubus.durability": "fsync"})
        self.configure("CREATE", "SENSORS_RAW")
        self.configure("CREATE", "SENSORS_ONE", num_replicas=1)
        self.configure("CREATE", "ORDERS")
        self.configure("CREATE", "FAST", metadata=REPLICATED)
        self.wait_replicated("SENSORS_A", "FAST")
        self.assertNotIn("error", self.configure("CREATE", "SENSORS_A"))
        self.configure("UPDATE", "SENSORS_B")
        self.configure("UPDATE", "FAST")
        self.wait_replicated("SENSORS_A", "SENSORS_B")
        sp.wait_until(lambda: '> FAST" gets fsync durability' in self.logs(), "the removal")

    def test_a_wrong_value_is_refused_and_an_unknown_key_is_logged(self):
        for words, config in (('"fsync" or "replicated"', {"metadata": {"rubus.durability": "x"}}),
                              ("3 or 5 replicas", {"metadata": REPLICATED, "num_replicas": 1}),
                              ("file storage", {"metadata": REPLICATED, "storage": "memory"}),
                              ("mirrors", {"metadata": REPLICATED, "mirror": {"name": "O"}})):
            self.assertIn(words, self.configure("CREATE", "S", **config)["error"]["description"])
        created = self.configure("CREATE", "S", metadata={"rubus.durabilty": "replicated"})
        self.assertEqual(created["config"]["metadata"]["rubus.durabilty"], "replicated")
        sp.wait_until(lambda: 'unknown setting "rubus.durabilty"' in self.logs(), "the warning")
        self.wait_replicated()

    def commit_batch(self, size):
        for number in range(1, size + 1):
            headers = f"NATS/1.0\r\nNats-Batch-Id: b\r\nNats-Batch-Sequence: {number}\r\n"
            headers += "Nats-Batch-Commit: 1\r\n" * (number == size) + "\r\n"
            answer = self.request(self.client, "s.batch", "part", headers.encode())
        return json.loads(answer.payload)["seq"]

    def test_a_kill_of_all_servers_is_declared_and_reuses_no_sequence(self):
        self.configure("CREATE", "S", subjects=["s.>"], metadata=REPLICATED, allow_atomic=True)
        self.wait_replicated("S")
        self.wait_whole(self.client)
        for number in range(1, 101):
            self.assertEqual(self.publish(self.client, "s.x", "old", number)[0]["seq"], number)
        self.assertEqual(self.commit_batch(5), 105)
        for node in self.nodes:
            node.server.signal(signal.SIGSTOP)
        for node in self.nodes:
            node.kill()
        for node in self.nodes[:2]:
            node.start()
        self.wait_log(self.nodes[:2], "waits for server 'n3'")
        watcher = self.nodes[0].connect().sub("$JS.EVENT.ADVISORY.STREAM.POSSIBLE_LOSS.S").sync()
        self.nodes[2].start()
        warning = self.wait_log(self.nodes, "may have lost acknowledged messages")
        kept = int(re.search(r"after sequence (\d+)", warning)[1])
        self.assertIn(kept, [*range(101), 105], "a batch is kept whole or not at all")
        advisory = json.loads(watcher.message().payload)
        self.assertEqual((advisory["last_kept_seq"], advisory["next_seq"]), (kept, kept + 65537))
        client = self.nodes[0].connect()
        again = [self.publish(client, "s.x", "again", number)[0] for number in range(1, 102)]
        first_lost = min(kept, 100)
        self.assertEqual([(each["seq"], each.get("duplicate", False)) for each in again],
                         [(number, True) for number in range(1, first_lost + 1)] +
                         [(kept + 65537 + number, False) for number in range(101 - first_lost)])
        self.assertEqual(self.ask(client, "STREAM.INFO.S")["state"]["messages"],
                         kept + 101 - first_lost)


if __name__ == "__main__":
    main()
