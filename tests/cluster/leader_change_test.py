"""A leader change is a delay, not an error. The clients here never repeat a request."""

import itertools
import json
import re
import signal

from bus_client import deliveries, wait_interest
from cluster_case import main, sp
from streams_test import StreamCase

ACCOUNTS = """accounts {
  A { jetstream: enabled
      users: [{user: a, password: a}
              {user: guest, password: guest
               permissions: {publish: ["s.>", "$JS.API.CONSUMER.MSG.NEXT.S.C"]}}]
      exports: [{service: "$JS.API.>", response: stream}, {service: "$JS.ACK.>"},
                {service: "s.>"}] }
  B { users: [{user: b, password: b}]
      imports: [{service: {account: A, subject: "$JS.API.>"}}
                {service: {account: A, subject: "$JS.ACK.>"}}
                {service: {account: A, subject: "s.>"}}] }
}
no_auth_user: a
"""
STEP_DOWN = "$JS.API.STREAM.LEADER.STEPDOWN.S"


class LeaderChange(StreamCase):
    def start(self, **settings):
        """Stream S with consumer C. Returns its leader and the two other nodes."""
        nodes = self.stream_mesh(top=ACCOUNTS)
        self.admin = nodes[0].connect()
        self.create(self.admin, allow_direct=True, **settings)
        self.add_consumer("C")
        self.wait_whole(self.admin)
        leader = self.leader(self.admin)
        others = [node for node in nodes if node is not leader]
        self.admin = others[0].connect()
        self.numbers = itertools.count()
        return leader, *others

    def add_consumer(self, name, stream="S", **settings):
        config = {"durable_name": name, "ack_policy": "explicit", **settings}
        self.assertNotIn("error", self.ask(self.admin, f"CONSUMER.CREATE.{stream}.{name}",
                                           json.dumps({"stream_name": stream, "config": config})))

    def wait_for_pulls(self, count, name="S.C"):
        self.ask(self.admin, f"CONSUMER.INFO.{name}", until=lambda a: a.get("num_waiting") == count)

    def waiting_pull(self, client, name="S.C", **request):
        client.sub("pull").pub(f"$JS.API.CONSUMER.MSG.NEXT.{name}", json.dumps(request),
                               reply="pull").sync()
        self.wait_for_pulls(1, name)
        return client

    def all_answered(self, client, requests):
        """Sends the requests at once. Each must get one answer that is no error."""
        replies = [f"answer.{next(self.numbers)}" for _ in requests]
        for (subject, payload), reply in zip(requests, replies, strict=True):
            client.pub(subject, payload, reply=reply)
        answers = {each.subject: each for each in (client.message() for _ in requests)}
        self.assertEqual(set(answers), set(replies))
        for answer in answers.values():
            self.assertNotRegex(answer.headers + answer.payload, rb'NATS/1.0 \d|"error"')
        return [answers[reply].payload for reply in replies]

    def step_down(self):
        before = self.leader(self.admin)
        self.admin.pub(STEP_DOWN)
        sp.wait_until(lambda: self.leader(self.admin) is not before, "another leader")

    def crash(self, leader, home):
        """Returns once `home` has noticed, and sends the dead leader nothing more."""
        mark = home.server.mark()
        leader.kill()
        home.server.wait_for("Router connection closed", after=mark)

    def test_step_downs_fail_no_request_of_another_account(self):
        leader, home, _ = self.start()
        self.add_consumer("D")
        reader = self.waiting_pull(home.connect("b"), batch=300)
        client = home.connect("b").sub("answer.*")
        for first in range(0, 300, 100):
            publishes = [("s.x", str(first + at)) for at in range(100)]
            answers = self.all_answered(client, [
                *publishes[:50], (STEP_DOWN, ""), *publishes[50:], ("$JS.API.STREAM.INFO.S", ""),
                ("$JS.API.CONSUMER.INFO.S.D", ""), ("$JS.API.DIRECT.GET.S.s.x", "")])
            self.assertEqual([json.loads(each)["seq"] for each in answers[:50] + answers[51:101]],
                             list(range(first + 1, first + 101)))
            sp.wait_until(lambda before=leader: self.leader(self.admin) is not before, "a change")
            leader = self.leader(self.admin)
        self.assertEqual([reader.message().payload for _ in range(300)],
                         [str(number).encode() for number in range(300)])

    def test_balancing_after_a_restart_ends_no_pull_and_loses_no_request(self):
        _, home, restarted = self.start()
        names = ["S", *(f"X{number}" for number in range(5))]
        readers = {}
        for name in names:
            if name != "S":
                self.create(self.admin, name)
                self.add_consumer("C", name)
            readers[name] = home.connect().sub(f"pull.{name}")
            readers[name].pub(f"$JS.API.CONSUMER.MSG.NEXT.{name}.C", '{"batch":100000}',
                              reply=f"pull.{name}")
        restarted.server.stop()
        restarted.start()
        client, rounds = home.connect().sub("answer.*"), []

        def leads_again():
            answers = self.all_answered(client, [
                request for name in names for request in (
                    (f"$JS.API.STREAM.INFO.{name}", ""), (f"{name.lower()}.x", str(len(rounds))),
                    (f"$JS.API.STREAM.MSG.GET.{name}", '{"seq":1}'))])
            rounds.append(str(len(rounds)).encode())
            return any(json.loads(info)["cluster"]["leader"] == restarted.name
                       for info in answers[::3])
        sp.wait_until(leads_again, "leaders to spread", 40)
        leads_again()
        for reader in readers.values():
            self.assertEqual([reader.message().payload for _ in rounds], rounds)

    def test_only_a_consumers_own_step_down_ends_its_pulls(self):
        leader, home, _ = self.start()
        self.add_consumer("D")
        ended = self.waiting_pull(home.connect(), batch=1)
        other = home.connect().sub("other").pub("$JS.API.CONSUMER.MSG.NEXT.S.D", reply="other")
        self.wait_for_pulls(1, "S.D")
        self.assertTrue(self.ask(self.admin, "CONSUMER.LEADER.STEPDOWN.S.C")["success"])
        self.assertIn(b"409 Leadership Change", ended.message().headers)
        sp.wait_until(lambda: self.leader(self.admin) is not leader, "another leader")
        self.publish(self.admin, "s.x", "next")
        self.assertEqual(other.message().payload, b"next")
        self.wait_for_pulls(0)

    def test_a_pull_keeps_its_expiry_and_its_remainder(self):
        _, home, _ = self.start()
        reader = self.waiting_pull(home.connect(), batch=5, expires=2 * 10**9)
        self.publish(self.admin, "s.x", "one")
        self.admin.pub(STEP_DOWN)
        self.assertEqual(reader.message().payload, b"one")
        self.assertRegex(reader.message().headers, rb"408 [^$]*Nats-Pending-Messages: 4\r")

    def test_a_pinned_worker_keeps_its_pin_and_its_pull(self):
        _, home, other = self.start()
        self.add_consumer("P", priority_policy="pinned_client", priority_groups=["A"])
        worker = self.waiting_pull(home.connect(), "S.P", batch=3, group="A")
        self.publish(self.admin, "s.x", "m")
        pin = re.search(rb"Nats-Pin-Id: \S+", worker.message().headers)[0]
        standby = other.connect().sub("standby")
        standby.pub("$JS.API.CONSUMER.MSG.NEXT.S.P", '{"group":"A"}', reply="standby")
        for _ in range(2):
            self.wait_for_pulls(2, "S.P")
            self.step_down()
            self.publish(self.admin, "s.x", "m")
            self.assertIn(pin, worker.message().headers)
        self.wait_for_pulls(1, "S.P")

    def test_a_rate_limit_gets_no_second_burst(self):
        _, home, _ = self.start(max_msg_size=1000)
        for _ in range(3):
            self.publish(self.admin, "s.x", "m" * 900)
        reader = home.connect().sub("paced").sync()
        self.add_consumer("P", deliver_subject="paced", rate_limit_bps=8, ack_wait=3600 * 10**9)
        reader.message()
        self.step_down()
        self.publish(self.admin, "s.x", "m")
        info = self.ask(self.admin, "CONSUMER.INFO.S.P", until=lambda a: a.get("push_bound"))
        self.assertEqual((info["delivered"]["consumer_seq"], info["num_pending"]), (1, 3))

    def test_republished_messages_keep_their_order(self):
        _, home, other = self.start(republish={"src": "s.>", "dest": "copy.>"})
        reader, writer = other.connect().sub("copy.>"), home.connect()
        wait_interest(reader, writer)
        before = self.leader(self.admin)
        for number in range(300):
            writer.pub("s.x", str(number))
            if number == 150:
                writer.pub(STEP_DOWN)
        self.assertEqual([int(reader.message().payload) for _ in range(300)], list(range(300)))
        sp.wait_until(lambda: self.leader(self.admin) is not before, "another leader")

    def test_a_step_down_in_a_leaf_cluster_waits_for_an_open_batch(self):
        port = sp.free_port()
        hub = self.node("hub").configure(cluster=None, top=f"leafnodes {{ port: {port} }}").start()
        self.nodes.remove(hub)
        remote = f'{{url: "nats://127.0.0.1:{port}"}}'
        nodes = self.stream_mesh(top=f"leafnodes {{ remotes: [{remote}] }}")
        sp.wait_until(lambda: len(json.loads(sp.http_get(hub.monitor_port, "/leafz")[2])["leafs"]
                                  or []) == 3, "the leaf connections")
        self.create(nodes[0].connect(), allow_atomic=True)
        self.wait_whole(nodes[0].connect())
        leader = self.leader(nodes[0].connect())
        client = next(node for node in nodes if node is not leader).connect()
        self.publish(client, "s.x", "plain")
        batch = b"NATS/1.0\r\nNats-Batch-Id: b\r\nNats-Batch-Sequence: %b\r\n\r\n"
        self.request(client, "s.x", "first", batch % b"1")
        self.request(client, STEP_DOWN)
        sp.wait_until(lambda: self.request(client, "s.x", "plain", wait_s=0.1) is None, "the pause")
        answer = self.request(client, "s.x", "last", batch % b"2\r\nNats-Batch-Commit: 1", 10)
        self.assertEqual(json.loads(answer.payload).get("count"), 2)
        sp.wait_until(lambda: self.leader(client) is not leader, "another leader")

    def test_a_step_down_that_fails_is_only_a_delay(self):
        leader, home, frozen = self.start()
        reader = self.waiting_pull(home.connect(), batch=2)
        client = home.connect().sub("answer.*").sync()
        frozen.server.signal(signal.SIGSTOP)
        self.addCleanup(frozen.server.signal, signal.SIGCONT)
        self.request(self.admin, STEP_DOWN, json.dumps({"placement": {"preferred": frozen.name}}))
        self.all_answered(client, [("s.x", "one"), ("s.x", "two"), ("$JS.API.STREAM.INFO.S", "")])
        self.assertEqual([reader.message().payload for _ in range(2)], [b"one", b"two"])
        self.assertIs(self.leader(self.admin), leader)

    def test_a_step_down_waits_for_an_open_fast_batch(self):
        leader, home, _ = self.start(allow_batched=True)
        client = home.connect().sub("fast.>").pub("s.x", "1", reply="fast.b.10.fail.1.0.$FI")
        self.assertEqual(json.loads(client.message().payload)["type"], "ack")
        self.request(client, STEP_DOWN)
        self.request(client, "$JS.API.STREAM.NAMES")  # by now its server holds other messages
        client.pub("s.x", "2", reply="fast.b.10.fail.2.2.$FI")
        self.assertEqual(json.loads(client.message().payload).get("count"), 2)
        self.assertIsNot(self.leader(self.admin), leader)

    def test_a_fast_batch_outlasts_a_failed_step_down_and_the_stop_of_its_leader(self):
        leader, home, frozen = self.start(allow_batched=True)
        client = home.connect().sub("fast.>").pub("s.x", reply="fast.b.1.fail.1.0.$FI")
        self.assertEqual([json.loads(client.message().payload)["seq"] for _ in range(2)], [0, 1])
        sequences = itertools.count(2)

        def append():
            sequence = next(sequences)
            client.pub("s.x", reply=f"fast.b.1.fail.{sequence}.1.$FI")
            self.assertEqual(json.loads(client.message().payload),
                             {"type": "ack", "seq": sequence, "msgs": 1})

        frozen.server.signal(signal.SIGSTOP)
        self.addCleanup(frozen.server.signal, signal.SIGCONT)
        self.request(self.admin, STEP_DOWN, json.dumps({"placement": {"preferred": frozen.name}}))
        self.admin.sub("pause").pub("s.x", reply="pause")  # held until the transfer has failed
        self.assertEqual(json.loads(self.admin.message().payload)["seq"], 2)
        append()
        frozen.server.signal(signal.SIGCONT)
        self.wait_whole(self.admin)
        leader.server.signal(signal.SIGTERM)
        sp.wait_until(lambda: append() or leader.server.process.poll() is not None, "the stop")
        count = next(sequences)
        client.pub("s.x", reply=f"fast.b.1.fail.{count}.2.$FI")
        self.assertEqual(json.loads(client.message().payload),
                         {"stream": "S", "seq": count + 1, "batch": "b", "count": count})

    def test_what_arrives_during_an_election_waits(self):
        leader, home, _ = self.start()
        self.publish(self.admin, "s.key", "v")
        reader = self.waiting_pull(home.connect("b"), batch=3)
        self.request(self.admin, reader.message().reply, "+ACK")
        client = home.connect().sub("answer.*").sync()
        self.crash(leader, home)
        client.pub("s.x", "without a reply")
        answers = self.all_answered(client, [("$JS.API.DIRECT.GET.S.s.key", ""), ("s.x", "with"),
                                             ("s.x", "surplus"), ("$JS.API.STREAM.NAMES", "")])
        self.assertEqual((answers[0], json.loads(answers[1])["seq"]), (b"v", 3))
        self.assertEqual([reader.message().payload for _ in range(2)],
                         [b"without a reply", b"with"])
        self.assertEqual(self.ask(self.admin, "CONSUMER.INFO.S.C")["num_pending"], 1)

    def test_a_leader_that_is_replaced_during_a_pause_answers_every_publish(self):
        leader, home, _ = self.start()
        self.publish(self.admin, "s.x", "first")
        client = home.connect(no_responders=True, headers=True).sub("answer.*").sync()
        leader.server.signal(signal.SIGSTOP)
        self.addCleanup(leader.server.signal, signal.SIGCONT)
        for number in range(100):
            client.pub("s.x", str(number), reply=f"answer.{number}")
        client.sync()
        sp.wait_until(lambda: self.leader(self.admin) is not leader, "another leader")
        leader.server.signal(signal.SIGCONT)
        answers = [client.message() for _ in range(100)]
        self.assertEqual(len({each.subject for each in answers}), 100)
        acknowledged = {json.loads(each.payload)["seq"]: each.subject.removeprefix("answer.")
                        for each in answers if b"NATS/1.0 503" not in each.headers}
        self.assertEqual(self.read_all(self.admin), {1: "first", **acknowledged})

    def test_a_request_that_is_rerouted_to_a_leader_gets_no_refusal(self):
        leader, home, third = self.start()
        staying = leader.connect().sub("job", "1", "crew").sync()
        leaving = third.connect().sub("job", "1", "crew").sync()
        client = home.connect(no_responders=True, headers=True).sub("answer").sync()
        for member in (staying, leaving):
            wait_interest(member, client)
        wait_interest(staying, leaving)
        leaving.send("UNSUB 1 1\r\n")  # it leaves after the first request
        leaving.sync()
        self.publish(third.connect(), "s.x", "the last message on the route to the leader")
        client.send("PUB job answer 0\r\n\r\n" * 200)
        served = deliveries(leaving, client) + deliveries(staying, client, leaving)
        self.assertEqual(len(served), 200)
        self.assertEqual(deliveries(client, staying), [])

    def test_pulls_on_one_inbox_keep_the_sum_of_their_remainders_through_a_crash(self):
        leader, home, _ = self.start()
        reader = self.waiting_pull(home.connect(), batch=4, max_bytes=10**6, expires=10**9)
        reader.pub("$JS.API.CONSUMER.MSG.NEXT.S.C", '{"batch":4,"max_bytes":1000000}', reply="pull")
        for _ in range(4):
            reader.pub("s.x", "m")
        for _ in range(4):
            self.request(self.admin, reader.message().reply, "+ACK")
        self.assertRegex(reader.message().headers, rb"408 [^$]*Nats-Pending-Messages: 2\r")
        self.crash(leader, home)
        for _ in range(4):
            reader.pub("s.x", "n")
        self.assertEqual([reader.message().payload for _ in range(2)], [b"n", b"n"])
        self.assertIn(b"409 Batch Completed", reader.message().headers)

    def test_a_held_or_repeated_request_keeps_its_restricted_reply(self):
        leader, home, third = self.start()
        self.create(self.admin, "V")
        self.wait_whole(self.admin, "V")
        guest = home.connect("guest").sub("v.*")
        wait_interest(home.connect(), third.connect())
        guest.pub("$JS.API.CONSUMER.MSG.NEXT.S.C", '{"batch":2}', reply="v.pull")
        self.wait_for_pulls(1)
        self.admin.pub(STEP_DOWN, json.dumps({"placement": {"preferred": third.name}}))
        sp.wait_until(lambda: self.leader(self.admin) is third, "the step-down")
        self.wait_for_pulls(1)
        self.crash(third, home)
        guest.pub("s.x", "m", reply="v.ack")
        self.assertEqual({guest.message().subject for _ in range(2)}, {"v.ack", "s.x"})
        self.assertEqual(self.publish(leader.connect(), "v.x", "first")[0]["seq"], 1)

    def test_a_batch_that_outlasts_the_stop_of_its_server_ends_with_a_status(self):
        leader, home, _ = self.start()
        count = 200
        for _ in range(count):
            self.publish(self.admin, "s.x", "x" * 200_000)
        reader = home.connect().sub("batch")
        reader.pub("$JS.API.DIRECT.GET.S", json.dumps({"seq": 1, "batch": count}), reply="batch")
        reader.message()
        leader.server.signal(signal.SIGTERM)
        self.assertEqual(leader.server.wait_exit(), 0)
        while (message := reader.message()).payload:
            pass
        self.assertIn(b"NATS/1.0 503", message.headers)

    def change_leader(self, name="S"):
        former = self.leader(self.admin, name)
        self.ask(self.admin, f"STREAM.LEADER.STEPDOWN.{name}", until=lambda a: a.get("success"))
        sp.wait_until(lambda: self.leader(self.admin, name) is not former, "another leader")

    def test_a_schedule_that_maps_to_its_own_subject_waits_under_every_leader(self):
        leader, *_ = self.start(allow_msg_schedules=True,
                                subject_transform={"src": "s.run", "dest": "s.plan"})
        self.request(self.admin, "s.plan", "x", b"NATS/1.0\r\nNats-Schedule-Target: s.run\r\n"
                     b"Nats-Schedule: @at 2020-01-01T00:00:00Z\r\n\r\n")
        self.wait_log([leader], "maps to its own subject")
        config = self.ask(self.admin, "STREAM.INFO.S")["config"] | {"subject_transform": None}
        self.ask(self.admin, "STREAM.UPDATE.S", json.dumps(config), lambda a: "error" not in a)
        self.ask(self.admin, "STREAM.MSG.GET.S", '{"last_by_subj": "s.run"}',
                 until=lambda a: "message" in a)

    def test_blocked_keys_are_reported_without_a_pull(self):
        self.start()
        self.add_consumer("K", ack_wait=10**12, metadata={"rubus.order_by": "subject"})
        for subject in ("s.a", "s.a", "s.b"):
            self.publish(self.admin, subject, "x")
        for _ in range(2):
            self.request(self.admin, "$JS.API.CONSUMER.MSG.NEXT.S.K", "1", wait_s=sp.DEADLINE_S)
        before = self.ask(self.admin, "CONSUMER.INFO.S.K")["rubus"]
        self.assertEqual([each["key"] for each in before["blocked_keys"]], ["s.a"])
        self.change_leader()
        self.ask(self.admin, "CONSUMER.INFO.S.K",
                 until=lambda a: a.get("rubus", {}).get("num_blocked_keys") == 1)

    def test_a_new_leader_refuses_an_object_whose_chunk_was_refused(self):
        self.start()
        self.create(self.admin, "OBJ_B", subjects=["$O.B.>"], max_bytes=2000, discard="new")

        def put(subject, payload):
            reply = self.request(self.admin, f"$O.B.{subject}", payload, wait_s=sp.DEADLINE_S)
            return json.loads(reply.payload).get("error", {}).get("description")
        self.assertEqual([put("C.n", "x" * 1200) for _ in range(2)],
                         [None, "maximum bytes exceeded"])
        self.change_leader("OBJ_B")
        self.assertEqual(put("M.a", '{"nuid": "n", "chunks": 2}'), "object is missing chunks")
        self.assertIsNone(put("M.b", '{"nuid": "n", "chunks": 1}'))

    def test_without_a_quorum_nothing_waits(self):
        leader, home, third = self.start()
        client = home.connect(no_responders=True, headers=True).sub("answer").sync()
        self.crash(third, home)
        self.crash(leader, home)
        client.pub("s.x", "m", reply="answer")
        self.assertIn(b"NATS/1.0 503", client.message(3).headers)


if __name__ == "__main__":
    main()
