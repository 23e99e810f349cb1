"""Imports, failed leadership transfers and advisories on three servers."""

import json
import signal

import deployment
from cluster_case import main, sp
from streams_test import StreamCase

ACCOUNTS = deployment.accounts_of(0, None, imports=True) | {
    "SYS": {"users": [{"user": "sys", "password": "sys"}]}}
NEXT = "$JS.API.CONSUMER.MSG.NEXT.S.C"


class Cluster(StreamCase):
    def setUp(self):
        super().setUp()
        self.stream_mesh(top=f"accounts: {json.dumps(ACCOUNTS, indent=1)}\n"
                             "system_account: SYS\nno_auth_user: u0")
        sp.wait_until(lambda: all(node.rollout()[0] == 200 for node in self.nodes), "a cluster")
        client = self.nodes[0].connect()
        self.create(client, allow_batched=True)
        self.wait_whole(client)
        self.first = self.leader(client)
        self.followers = [node for node in self.nodes if node is not self.first]
        self.client = self.followers[0].connect()

    def add_consumer(self, **fields):
        config = {"durable_name": "C", "ack_policy": "explicit"} | fields
        self.ask(self.client, "CONSUMER.CREATE.S.C",
                 json.dumps({"stream_name": "S", "config": config}))

    def wait_pulls(self, count):
        self.ask(self.client, "CONSUMER.INFO.S.C", until=lambda a: a.get("num_waiting") == count)

    def test_a_cancelled_pull_takes_no_message(self):
        self.add_consumer()
        subject, body = NEXT, "1"
        for sequence, worker in enumerate(self.clients([*self.followers, self.first]), 1):
            worker.sub("pull").pub(subject, body, reply="pull")
            self.wait_pulls(1)
            worker.unsub("1")
            self.wait_pulls(0)
            self.publish(self.client, "s.a", "x")
            subject, body = self.request(worker, NEXT, wait_s=sp.DEADLINE_S).reply, "+NXT"
            self.assertIn(f".C.1.{sequence}.{sequence}.", subject)

    def test_a_cancelled_pull_does_not_reach_the_next_leader(self):
        self.add_consumer()
        workers = self.clients(self.followers)
        for number, worker in enumerate(workers):
            worker.sub(f"pull{number}").pub(NEXT, "1", reply=f"pull{number}")
        self.wait_pulls(2)
        for worker in workers:
            worker.unsub("1").sync()
        self.first.kill()
        for worker in workers:
            self.publish(worker, "s.a", "x")
        info = self.ask(self.client, "CONSUMER.INFO.S.C")
        self.assertEqual((info["num_waiting"], info["delivered"]["consumer_seq"]), (0, 0))

    def test_a_fast_batch_crosses_the_import(self):
        for last, client in zip((2, 4, 6), self.clients(self.nodes), strict=True):
            client.sub(f"in{last}.>").pub("s.a", "x", reply=f"in{last}.b{last}.10.fail.1.0.$FI")
            self.assertEqual(json.loads(client.message().payload)["type"], "ack")
            client.pub("s.a", "y", reply=f"in{last}.b{last}.10.fail.2.2.$FI")
            self.assertEqual(json.loads(client.message().payload),
                             {"stream": "S", "seq": last, "batch": f"b{last}", "count": 2})
            stored = self.ask(client, "STREAM.MSG.GET.S", json.dumps({"seq": last}))["message"]
            self.assertNotIn("hdrs", stored)

    def test_a_new_leader_does_not_answer_a_finished_restore(self):
        client = self.client
        reader = self.first.connect().sub("out.archive").sync()
        saved = self.ask(client, "STREAM.SNAPSHOT.S", '{"deliver_subject":"out.archive"}')
        archive = b"".join(iter(lambda: reader.message().payload, b""))
        self.ask(client, "STREAM.DELETE.S")
        body = json.dumps({key: saved[key] for key in ("config", "state")})
        watcher = self.first.connect().sub("restore")
        watcher.pub("$JS.API.STREAM.RESTORE.S", body, reply="restore")
        upload = json.loads(watcher.message().payload)["deliver_subject"]
        for chunk in (archive, b""):
            self.request(client, upload, chunk, wait_s=sp.DEADLINE_S)
        self.wait_whole(client)
        before = self.leader(client)
        self.ask(client, "STREAM.LEADER.STEPDOWN.S")
        sp.wait_until(lambda: self.leader(client) is not before, "another leader")
        watcher.pub("s.a", "x", reply="restore")
        self.assertEqual(json.loads(watcher.message().payload), {"stream": "S", "seq": 1})

    def test_timers_run_after_a_failed_leadership_transfer(self):
        self.add_consumer(deliver_subject="out.c", ack_wait=100_000_000)
        self.publish(self.client, "s.a", "x")
        worker = self.first.connect().sub("out.c")
        worker.message()
        frozen = self.followers[1]
        frozen.server.signal(signal.SIGSTOP)
        self.ask(self.client, "STREAM.LEADER.STEPDOWN.S",
                 json.dumps({"placement": {"preferred": frozen.name}}))
        for _ in range(8):  # longer than the transfer; only the timer causes these
            self.assertEqual(worker.message().payload, b"x")

    def test_a_restart_does_not_announce_a_memory_stream_again(self):
        self.ask(self.client, "STREAM.CREATE.M",
                 json.dumps({"name": "M", "storage": "memory", "num_replicas": 3}))
        for node in self.nodes:
            node.kill()
        watcher = self.nodes[0].start().connect().sub("$JS.EVENT.ADVISORY.STREAM.*.M").sync()
        for node in self.nodes[1:]:
            node.start()
        sp.wait_until(lambda: all(node.rollout()[0] == 200 for node in self.nodes), "the restart")
        self.ask(self.nodes[0].connect(), "STREAM.DELETE.M")
        while (event := watcher.message().subject.split(".")[4]) != "DELETED":
            self.assertNotEqual(event, "CREATED")

    def test_the_system_account_hears_of_elections_with_their_account(self):
        self.add_consumer()
        system = self.followers[0].connect("sys").sub("$JS.EVENT.ADVISORY.*.LEADER_ELECTED.>")
        for node in (self.first, self.followers[1]):
            self.assert_bus_works(node.connect("sys"), system)
        self.ask(self.client, "STREAM.LEADER.STEPDOWN.S")
        events = [json.loads(system.message().payload) for _ in range(2)]
        self.assertCountEqual([(each["account"], each.get("consumer")) for each in events],
                              [("OWNER0", None), ("OWNER0", "C")])

    def test_elections_and_a_lost_quorum_are_announced(self):
        self.add_consumer()
        system = self.first.connect("sys").sub("$JS.EVENT.ADVISORY.DOMAIN.LEADER_ELECTED", "event")
        for node in self.followers:
            self.assert_bus_works(node.connect("sys"), system)
        self.ask(self.first.connect("sys"), "META.LEADER.STEPDOWN")
        event = json.loads(system.message().payload)
        self.assertEqual((event["type"], event["cluster"]),
                         ("io.nats.jetstream.advisory.v1.domain_leader_elected", "CL"))

        # The survivor announces only the consumers whose creation it has applied.
        sp.wait_until(lambda: self.followers[0].server.get_json("/jsz")["consumers"] == 1,
                      "the consumer on the survivor")
        self.client.sub("$JS.EVENT.ADVISORY.*.QUORUM_LOST.>").sync()
        system = self.followers[0].connect("sys").sub("$JS.EVENT.ADVISORY.*.QUORUM_LOST.>").sync()
        self.first.kill()
        self.followers[1].kill()
        self.assertEqual(json.loads(system.message(30).payload)["account"], "OWNER0")
        events = [json.loads(self.client.message(30).payload) for _ in range(2)]
        self.assertCountEqual(
            [(each["type"].rpartition(".")[2], each["stream"], each.get("consumer"))
             for each in events],
            [("stream_quorum_lost", "S", None), ("consumer_quorum_lost", "S", "C")])


if __name__ == "__main__":
    main()
