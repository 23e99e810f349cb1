#!/usr/bin/env python3
"""Streams store what imports bring, and consumers serve only their workers, on every server.

Usage: interest_test.py --servers BINARY [--shards N] [TEST]...
"""

import json
import signal
import threading
from itertools import product

from bus_client import deliveries, wait_interest
from cluster_case import main, sp
from streams_test import StreamCase

SECOND = 10**9
CONFIGURATION = """
max_pending: 2MB
accounts {
  SENSORS { users: [{user: sensor, password: sensor}]
            exports: [{stream: "home.>"}, {stream: "shed.>"}, {stream: pump}, {stream: late}] }
  ARCHIVE { users: [{user: archive, password: archive}], jetstream: enabled, imports: [
    {stream: {account: SENSORS, subject: "home.>"}}
    {stream: {account: SENSORS, subject: "shed.>"}, prefix: site}
    {stream: {account: SENSORS, subject: pump}, to: site.pump}
    # LATE
  ], exports: [{service: "$JS.API.>", response_type: stream}] }
  MAPPED { users: [{user: mapped, password: mapped}], mappings: {unrelated: subject}
           imports: [{service: {account: ARCHIVE, subject: "$JS.API.>"}, to: "jobs.>"}]
           exports: [{service: "jobs.>", response_type: stream}] }
  CHAINED { users: [{user: chained, password: chained}]
            imports: [{service: {account: MAPPED, subject: "jobs.>"}}] }
}
no_auth_user: archive
"""


class SharedCluster(StreamCase):
    @classmethod
    def setUpClass(cls):
        shared = StreamCase()
        shared.setUp()
        cls.addClassCleanup(shared.doCleanups)
        cls.servers = shared.stream_mesh(top=CONFIGURATION)

    def setUp(self):
        super().setUp()
        self.nodes = self.servers
        self.owner = self.connect(self.nodes[0])

    def connect(self, node, user=None, **options):
        client = node.dial(user, **options)
        self.addCleanup(client.close)
        return client

    def consumer(self, stream, name, **config):
        answer = self.ask(self.owner, f"CONSUMER.CREATE.{stream}.{name}", json.dumps(
            {"stream_name": stream, "config": {"name": name, "ack_policy": "none", **config}}))
        self.assertNotIn("error", answer)

    def wait_stored(self, stream, count):
        return self.ask(self.owner, f"STREAM.INFO.{stream}",
                        until=lambda info: info.get("state", {}).get("messages", 0) >= count)

    def follower(self, stream):
        leader = self.leader(self.owner, stream)
        return next(node for node in self.nodes if node is not leader)

    def pull(self, worker, stream, name, inbox, **request):
        worker.pub(f"$JS.API.CONSUMER.MSG.NEXT.{stream}.{name}", json.dumps(request), reply=inbox)

    def wait_waiting(self, stream, name, count):
        self.ask(self.owner, f"CONSUMER.INFO.{stream}.{name}",
                 until=lambda info: info.get("num_waiting") == count)


class Interest(SharedCluster):
    """nats-server does the same."""

    def test_a_stream_stores_imported_messages_once(self):
        self.create(self.owner, "IN", subjects=["home.>", "site.>"])
        leader = self.connect(self.leader(self.owner, "IN"), "sensor")
        expected = []
        for node in self.nodes:
            sensor = self.connect(node, "sensor")
            wait_interest(leader, sensor)
            for subject in ("home.hall", "shed.door", "pump"):
                expected.append(f"{node.name} {subject}")
                sensor.pub(subject, expected[-1])
            self.wait_stored("IN", len(expected))
        self.assertEqual(sorted(self.read_all(self.owner, "IN").values()), sorted(expected))

    def test_a_wildcard_takes_nothing_from_a_push_consumer(self):
        self.create(self.owner, "PUSH")
        self.consumer("PUSH", "C", deliver_subject="deliver.jobs", durable_name="C")
        watchers = [self.connect(node).sub("deliver.>") for node in self.nodes]
        for watcher in watchers:
            wait_interest(watcher, self.connect(self.leader(self.owner, "PUSH")))
        self.publish(self.owner, "push.job", "job")
        # A consumer of nats-server can count a message only after the publisher has its ack.
        least = 0 if self.nodes[0].is_rubus else 1
        info = self.ask(self.owner, "CONSUMER.INFO.PUSH.C",
                        until=lambda info: info.get("num_pending", -1) >= least)
        self.assertEqual((info.get("push_bound"), info["num_pending"]), (None, 1))
        worker = self.connect(self.follower("PUSH")).sub("deliver.jobs")
        self.assertEqual(worker.message().payload, b"job")


class Workers(SharedCluster):
    def test_an_import_that_a_reload_adds_reaches_a_stream_through_step_downs(self):
        self.create(self.owner, "LATE", subjects=["late"])
        for node in self.nodes:
            with open(node.file) as file:
                text = file.read()
            with open(node.file, "w") as file:
                file.write(text.replace("# LATE", "{stream: {account: SENSORS, subject: late}}"))
            node.server.process.send_signal(signal.SIGHUP)
            node.server.wait_for("Reloaded server configuration")
        leader = self.connect(self.leader(self.owner, "LATE"), "sensor")
        sensors = [self.connect(node, "sensor") for node in self.nodes]
        for sensor in sensors:
            wait_interest(leader, sensor)
        for number in range(300):
            if number % 100 == 10:
                self.owner.pub("$JS.API.STREAM.LEADER.STEPDOWN.LATE", reply="_INBOX.step")
            sensors[number % 3].pub("late", str(number)).sync()
        state = self.wait_stored("LATE", 300)["state"]
        stored = self.read_messages(self.owner, state, "LATE").values()
        self.assertEqual(sorted(int(text) for text, _ in stored), list(range(300)))

    def test_a_pull_waits_for_its_worker_and_not_for_a_watcher(self):
        self.create(self.owner, "PULL")
        self.consumer("PULL", "C", inactive_threshold=60 * SECOND)
        node = self.follower("PULL")
        watcher = self.connect(node).sub("_INBOX.>")
        worker = self.connect(node).sub("_INBOX.worker.*")
        self.pull(worker, "PULL", "C", "_INBOX.worker.1", batch=5)
        self.wait_waiting("PULL", "C", 1)
        worker.close()
        self.wait_waiting("PULL", "C", 0)
        self.publish(self.owner, "pull.job", "job")
        self.assertNotIn(b"job", [each.payload for each in deliveries(watcher, self.owner)])
        self.assertEqual(self.connect(node).sub("_INBOX.worker.*").message().payload, b"job")

    def test_an_imported_pull_ends_with_its_worker(self):
        self.create(self.owner, "AWAY")
        for number, (node, user) in enumerate(product(self.nodes, ("mapped", "chained"))):
            name = f"C{number}"
            self.consumer("AWAY", name, deliver_policy="new", inactive_threshold=60 * SECOND)
            worker = self.connect(node, user).sub(f"_INBOX.{name}")
            worker.pub(f"jobs.CONSUMER.MSG.NEXT.AWAY.{name}", "5", reply=f"_INBOX.{name}")
            self.publish(self.owner, "away.job", "first")
            self.assertEqual(worker.message().payload, b"first")
            worker.close()
            self.wait_waiting("AWAY", name, 0)

    def test_an_imported_pull_loses_nothing_after_a_missed_heartbeat(self):
        self.create(self.owner, "GAP")
        self.consumer("GAP", "C", inactive_threshold=60 * SECOND)
        node = self.follower("GAP")
        request = json.dumps({"batch": 10, "expires": 60 * SECOND, "idle_heartbeat": SECOND // 5})
        worker = self.connect(node, "mapped").sub("_INBOX.gap")
        worker.pub("jobs.CONSUMER.MSG.NEXT.GAP.C", request, reply="_INBOX.gap")
        self.assertEqual(worker.message().payload, b"")
        worker.close()
        threading.Event().wait(0.6)  # for a heartbeat
        worker = self.connect(node, "mapped").sub("_INBOX.gap")
        worker.pub("jobs.CONSUMER.MSG.NEXT.GAP.C", request, reply="_INBOX.gap")
        self.assertEqual(worker.message().payload, b"")
        jobs = [b"%d" % number for number in range(6)]
        for job in jobs:
            self.publish(self.owner, "gap.job", job)
        received = []
        for _ in range(40):
            if len(received) < len(jobs) and (payload := worker.message().payload):
                received.append(payload)
        self.assertCountEqual(received, jobs)  # the two pulls may pass different shards

    def test_a_large_batch_is_paced_on_every_server(self):
        self.create(self.owner, "BIG")
        for _ in range(200):
            self.publish(self.owner, "big.picture", bytes(100_000))
        for node in (self.leader(self.owner, "BIG"), self.follower("BIG")):
            self.consumer("BIG", node.name, inactive_threshold=60 * SECOND)
            worker = self.connect(node).sub("pictures")
            self.pull(worker, "BIG", node.name, "pictures", batch=200)
            threading.Event().wait(1)  # the worker is busy
            self.assertEqual({len(worker.message().payload) for _ in range(200)}, {100_000})
            worker.close()

    def test_an_observer_sees_publishes_and_is_no_interest(self):
        self.create(self.owner, "SEEN", republish={"src": "seen.>", "dest": "again.>"})
        self.consumer("SEEN", "PUSH", deliver_subject="out.push", durable_name="PUSH")
        observers = [self.connect(node, rubus_observer=True).sub("*.*").sub("out.push", "2").sync()
                     for node in self.nodes]
        leader = self.connect(self.leader(self.owner, "SEEN"))
        for node in self.nodes:
            for client in (leader, self.owner):
                wait_interest(self.connect(node), client)
        self.publish(self.owner, "seen.hall", "21")
        self.assertTrue(self.owner.has_no_responders("nobody.home"))
        info = self.ask(self.owner, "CONSUMER.INFO.SEEN.PUSH", until=lambda info: "name" in info)
        self.assertEqual(info["num_pending"], 1)
        self.assertEqual(self.connect(self.nodes[1]).sub("out.push").message().payload, b"21")
        for client in (leader, self.owner):
            client.pub("the.end").sync()
        for observer in observers:
            seen = sorted(observer.message().subject for _ in range(5))
            self.assertEqual(seen, ["again.hall", "nobody.home", "seen.hall", "the.end", "the.end"])

    def test_an_observer_renews_a_named_subscription_without_a_gap(self):
        sender = self.connect(self.nodes[0])
        renewing, steady = (self.connect(self.nodes[1], rubus_observer=True)
                            .sub("reading", "0", "view").sync() for _ in range(2))
        wait_interest(self.connect(self.nodes[1]), sender)
        payloads = [str(number).encode() for number in range(300)]
        for number, payload in enumerate(payloads):
            sender.pub("reading", payload)
            renewing.sub("reading", str(number + 1), "view").unsub(str(number))
        for observer in (renewing, steady):
            self.assertEqual([observer.message().payload for _ in payloads], payloads)

    def test_streams_that_republish_to_each_other_come_to_an_end(self):
        for name, other in (("PING", "pong"), ("PONG", "ping")):
            self.create(self.owner, name,
                        republish={"src": f"{name.lower()}.>", "dest": f"{other}.>"})
        self.publish(self.owner, "ping.ball", "ball")
        self.wait_log(self.nodes, "republished too often")
        sp.wait_until(lambda: [self.wait_stored(name, 4)["state"]["messages"]
                               for name in ("PING", "PONG")] == [5, 4], "nine copies")


if __name__ == "__main__":
    main()
