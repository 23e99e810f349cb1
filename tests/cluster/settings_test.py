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

    def test_a_kill_of_all_servers_is_declared_and_reuses_no_sequence(self):
        self.configure("CREATE", "S", subjects=["s.>"], metadata=REPLICATED)
        self.wait_replicated("S")
        last = [self.publish(self.client, "s.x", f"m{n}")[0]["seq"] for n in range(100)][-1]
        for node in self.nodes:
            node.server.signal(signal.SIGSTOP)
        for node in self.nodes:
            node.kill()
        for node in self.nodes[:2]:
            node.start()
        self.wait_log(self.nodes[:2], "waits for server 'n3'")
        self.nodes[2].start()
        warning = self.wait_log(self.nodes, "may have lost acknowledged messages")
        kept = int(re.search(r"after sequence (\d+)", warning)[1])
        self.assertLessEqual(kept, last)
        client = self.nodes[0].connect()
        self.assertEqual(self.publish(client, "s.x", "new", "new")[0]["seq"], kept + 65537)
        self.assertEqual(self.ask(client, "STREAM.INFO.S")["state"]["messages"], kept + 1)


if __name__ == "__main__":
    main()
