"""Rolls a three-node cluster from an old binary to a new one under traffic.

A publisher and an acknowledging consumer run throughout. At every stage each server leads the
stream once and a stream is created. While versions are mixed, an old and a new server each lose
their store and catch up from the other version. At the end every replica must hold each
acknowledged message exactly once, and the cluster must refuse the old binary.
"""

import argparse
import json
import os
import random
import shutil
import sys
import threading
import time
import unittest

from upgrade_case import UpgradeCase, bus_client, cluster_case, sp

MESSAGES_PER_STEP = 100


class Traffic(threading.Thread):
    """Repeats step(client) through any running server, reconnecting as client libraries do."""

    def __init__(self, nodes, step):
        super().__init__(daemon=True)
        self.nodes, self.step, self.done = nodes, step, threading.Event()
        self.start()

    def run(self):
        while not self.done.wait(0.05):
            try:
                with random.choice(self.nodes).dial() as client:
                    while not self.done.wait(0.002):
                        self.step(client)
            except (OSError, ValueError, bus_client.ConnectionEnded):
                continue

    def stop(self):
        self.done.set()
        self.join()


class RollingUpgrade(UpgradeCase):
    old = new = None

    def setUp(self):
        super().setUp()
        self.acknowledged, self.consumed, self.times, self.created = [], set(), [], []

    def publish_next(self, client):
        text = str(len(self.acknowledged))
        answer = self.request(client, "s.a", text, wait_s=0.5,
                              headers=f"NATS/1.0\r\nNats-Msg-Id: {text}\r\n\r\n".encode())
        sequence = answer and json.loads(answer.payload or "{}").get("seq")
        if sequence:
            self.acknowledged.append((sequence, text))
            self.times.append(time.monotonic())

    def consume_next(self, client):
        message = self.request(client, "$JS.API.CONSUMER.MSG.NEXT.S.C",
                               '{"batch":1,"expires":300000000}', wait_s=0.5)
        if message is not None and message.reply:
            self.consumed.add(message.payload.decode())
            client.pub(message.reply, "+ACK")

    def exercise(self):
        for node in self.nodes:
            client = self.lead_from(node, "S")
            goal = len(self.acknowledged) + MESSAGES_PER_STEP
            sp.wait_until(lambda goal=goal: len(self.acknowledged) >= goal,
                          f"publishing to continue with {node.name} as the leader", 60)
        name = f"T{len(self.created)}"
        self.must(client, f"STREAM.CREATE.{name}", {"name": name, "num_replicas": 3, "max_msgs": 1})
        self.created.append(name)
        for _ in range(60):  # enough for checkpoints, so that an empty server needs snapshots
            self.publish(client, name, "x" * 100_000)

    def restart(self, node, binary, *, wipe=False, was_refused=False):
        print(f"{node.name}: starting {binary}{' on an empty store' if wipe else ''}", flush=True)
        node.server.stop()
        self.assertEqual(node.server.process.returncode, 0, node.server.log())
        self.assertNotRegex(node.server.log(), "cannot (be )?read|not served")
        if not was_refused:
            self.assertNotIn("JetStream stopped", node.server.log())
        if wipe:
            shutil.rmtree(node.store)
        node.binary = binary
        node.start()

    def replace(self, node, binary, **how):
        self.restart(node, binary, **how)
        sp.wait_until(lambda: node.rollout()[0] == 200 and node.server.get("/healthz")[0] == 200,
                      f"{node.name} to catch up", 90)
        self.exercise()

    def verify(self):
        for node in self.nodes:
            messages = self.summary(self.lead_from(node, "S"), "S")["messages"]
            stored = sorted((int(sequence), text) for sequence, (text, _) in messages.items())
            self.assertEqual(stored[:len(self.acknowledged)], self.acknowledged, node.name)
            self.assertLessEqual(len(stored), len(self.acknowledged) + 1)  # one was in flight
        client = self.nodes[0].connect()
        for name in self.created:
            self.assertEqual(list(self.read_all(client, name).values()), ["x" * 100_000])

    def test_roll(self):
        cluster_case.SERVERS = [self.old]
        first, second, third = nodes = self.start_servers(3, "max_file_store: 64MB")
        self.create(first.connect(), "S")
        self.add_consumer(first.connect(), "S", "C", ack_wait=10**9)
        publisher, consumer = Traffic(nodes, self.publish_next), Traffic(nodes, self.consume_next)
        self.addCleanup(publisher.stop)
        self.addCleanup(consumer.stop)
        self.exercise()
        old_level = self.feature_level(first)
        self.replace(first, self.new)
        self.replace(first, self.new, wipe=True)
        self.replace(second, self.new)
        self.replace(third, self.old, wipe=True)
        self.assertEqual([self.feature_level(node) for node in nodes], [old_level] * 3)
        self.replace(third, self.new)
        self.wait_feature_level(nodes, above=old_level)

        self.restart(third, self.old, wipe=True)
        # A release that knows feature levels may notice first, and stop before it is refused.
        self.wait_log(nodes, f'refuses server "{third.name}"|and this server supports level')
        self.assertEqual(third.server.get("/healthz")[0], 503)
        self.replace(third, self.new, was_refused=True)

        publisher.stop()
        sp.wait_until(lambda: self.consumed >= {text for _, text in self.acknowledged},
                      "the consumer to receive every message", 60)
        self.verify()
        pause = max(self.times[at] - self.times[at - 1] for at in range(1, len(self.times)))
        print(f"{len(self.acknowledged)} messages acknowledged, consumed and on every replica; "
              f"longest publishing pause {pause:.1f} s")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--old", required=True, help="a release with a lower feature level")
    parser.add_argument("--new", required=True, help="the rubus binary to upgrade to")
    arguments = parser.parse_args()
    RollingUpgrade.old = os.path.abspath(arguments.old)
    RollingUpgrade.new = os.path.abspath(arguments.new)
    unittest.main(argv=sys.argv[:1])
