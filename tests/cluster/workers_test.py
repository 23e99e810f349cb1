"""Workers written for nats-server, in three languages, get order per key and dead letters while
workers and servers are killed."""

import collections
import json
import os
import sys

from cluster_case import main, sp
from streams_test import StreamCase

INTEROP = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "interop")
sys.path.insert(0, INTEROP)
from interop_test import client_command  # noqa: E402

KEYS = 6


class Workers(StreamCase):
    def start_worker(self, language):
        (program, *_), environment = client_command(language)
        script = {"go": "worker", "python": f"{INTEROP}/python/worker_python.py",
                  "javascript": f"{INTEROP}/javascript/worker_javascript.cjs"}[language]
        urls = ",".join(f"nats://127.0.0.1:{node.client_port}" for node in self.nodes)
        worker = sp.Server(program, [script, urls], env=environment, name=language)
        self.addCleanup(worker.kill)
        worker.wait_for("^ready", 3 * sp.DEADLINE_S)
        return worker

    def publish_readings(self, count):
        with self.nodes[0].dial() as client:
            for number in range(len(self.sent), len(self.sent) + count):
                text = f"{({7: 'bad', 16: 'fail'}).get(number % 23, 'ok')}-{number}"
                self.publish(client, f"s.{number % KEYS}", text, number)
                self.sent.append(text)

    def run_workers(self, replicas):
        client, self.sent = self.nodes[0].connect(), []
        self.create(client, "S", replicas, retention="workqueue")
        self.create(client, "D", replicas)
        self.assertNotIn("error", self.ask(client, "CONSUMER.CREATE.S.C", json.dumps({
            "stream_name": "S", "config": {
                "durable_name": "C", "ack_policy": "explicit", "ack_wait": 2 * 10**9,
                "max_deliver": 5,
                "metadata": {"rubus.order_by": "subject", "rubus.dead_letter": "d.s"}}})))
        self.publish_readings(60)
        workers = [self.start_worker(each) for each in ("go", "python", "javascript")]
        self.publish_readings(60)
        workers[0].kill()
        leader = self.leader(client)
        leader.kill()
        leader.start()
        self.publish_readings(60)
        workers.append(self.start_worker("go"))
        self.publish_readings(30)
        client = self.nodes[0].connect()
        self.ask(client, "STREAM.INFO.S", until=lambda it: it.get("state", {}).get("messages") == 0)
        self.assertEqual(sorted(self.read_all(client, "D").values()),
                         sorted(each for each in self.sent if not each.startswith("ok")))
        self.check_order(workers)

    def check_order(self, workers):
        seen = collections.defaultdict(list)
        for worker in workers:
            for stamp, subject, text in sp.re.findall(r"(?m)^(\d+) (s\.\d) (\S+)$", worker.log()):
                seen[subject].append((int(stamp), int(text.partition("-")[2])))
        self.assertTrue(all(" s." in each.log() for each in workers[:3]), "a worker got nothing")
        for subject, deliveries in seen.items():
            latest = 0  # JavaScript rounds its times down to milliseconds
            for stamp, number in sorted(deliveries, key=lambda each: (each[1], each[0])):
                self.assertGreater(stamp + 1000, latest, f"{subject}: {number} is out of order")
                latest = max(latest, stamp)
        self.assertEqual({number for each in seen.values() for _, number in each},
                         set(range(len(self.sent))))

    def test_one_server(self):
        self.node().configure(
            cluster=None, top=f'jetstream {{ store_dir: "{self.workspace.path}" }}').start()
        self.run_workers(1)

    def test_three_servers(self):
        self.stream_mesh()
        self.run_workers(3)


if __name__ == "__main__":
    main()
