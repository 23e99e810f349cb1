"""What went wrong with streams of several nodes once, each as the shortest way to it."""

import base64
import glob
import json
import os
import shutil
import signal
import time

from bus_client import ConnectionEnded
from cluster_case import main, sp
from streams_test import StreamCase
from upheaval_test import pause


class Trouble(StreamCase):
    def spoil(self, node, text):
        """Its disk now holds something else there."""
        for path in glob.glob(os.path.join(node.store, "**", "segment.*"), recursive=True):
            with open(path, "r+b") as file:
                at = file.read().find(text)
                if at >= 0:
                    file.seek(at)
                    file.write(text[:7].upper())

    def push_out_of_memory(self, client):
        """What was published before is read from the disk from now on."""
        for _ in range(150):
            self.publish(client, "s.x", "x" * 200_000)
        self.wait_whole(client)

    def make_consumer(self, client):
        self.ask(client, "CONSUMER.CREATE.S.C", json.dumps(
            {"stream_name": "S", "config": {"durable_name": "C", "ack_policy": "explicit"}}),
            until=lambda answer: "error" not in answer)

    def first_of(self, client):
        def first():
            message = self.request(client, "$JS.API.CONSUMER.MSG.NEXT.S.C",
                                   '{"batch":1,"no_wait":true}')
            self.assertNotIn(b"404", (message and message.headers) or b"", "there is one")
            return message if message and message.payload else None
        return sp.wait_until(first, "a message")

    def wait_mended(self, node):
        sp.wait_until(lambda: "message 1 was repaired from another" in node.server.log(),
                      "a copy from another server", 60)

    def test_a_stream_that_two_clients_create_at_once_is_there_and_both_are_answered(self):
        nodes = self.stream_mesh()
        clients = [nodes[1].connect(), nodes[2].connect()]
        for number in range(8):
            name = f"D{number}"
            config = json.dumps({"name": name, "subjects": [f"{name}.>"], "num_replicas": 3})
            for client in clients:
                client.sub(f"_I.{id(client)}", "i").sync()
            for client in clients:
                client.pub(f"$JS.API.STREAM.CREATE.{name}", config, reply=f"_I.{id(client)}")
            for client in clients:
                self.assertNotIn("error", json.loads(client.message(5).payload))
                client.unsub("i")
            self.publish(clients[0], f"{name}.x", "m")

    def test_a_leader_that_was_paused_doubles_nothing(self):
        nodes = self.stream_mesh()
        self.create(nodes[0].connect())
        leader = self.leader(nodes[0].connect())
        other = next(node for node in nodes if node is not leader)
        client, sent = other.connect(), []
        leader.server.signal(signal.SIGSTOP)
        end = time.monotonic() + 2
        while time.monotonic() < end:
            sent.append(f"m{len(sent):05d}")
            client.pub("s.x", sent[-1], reply="_NOBODY")
            pause(0.005)
        leader.server.signal(signal.SIGCONT)
        self.wait_whole(client)
        self.publish(client, "s.x", "z")
        found = list(self.read_all(client).values())
        self.assertEqual(len(found), len(set(found)), "each was sent once")
        self.assertEqual(found, sorted(found))

    def test_a_subscriber_beside_a_stream_hears_each_message_once_when_the_leader_changes(self):
        nodes = self.stream_mesh()
        self.create(nodes[0].connect())
        for _ in range(4):
            leader = self.leader(nodes[0].connect())
            other = next(node for node in nodes if node is not leader)
            publisher, subscriber = other.connect(), other.connect()
            subscriber.sub("s.>").sync()
            for number in range(3000):
                publisher.pub("s.x", f"{leader.name}.{number}")
                if number == 500:
                    publisher.pub("$JS.API.STREAM.LEADER.STEPDOWN.S")
                if number % 20 == 0:
                    pause(0.002)
            self.publish(publisher, "s.x", "z")
            heard = [m.payload for m in subscriber.sync().take() if m.payload != b"z"]
            self.assertEqual(len(heard), len(set(heard)))

    def test_replicas_agree_on_what_a_consumer_in_memory_left(self):
        nodes = self.stream_mesh()
        client = nodes[0].connect()
        self.create(client, retention="interest")
        for name, more in (("C", {"durable_name": "C"}), ("M", {"mem_storage": True})):
            self.ask(client, f"CONSUMER.CREATE.S.{name}", json.dumps(
                {"stream_name": "S", "config": {"name": name, "ack_policy": "explicit", **more}}),
                until=lambda answer: "error" not in answer)
        for number in range(10):
            self.publish(client, "s.x", f"m{number}")
        for _ in range(10):
            message = self.request(client, "$JS.API.CONSUMER.MSG.NEXT.S.C", '{"batch":1}')
            self.request(client, message.reply, "+ACK")
        counts = {}
        for node in [*nodes, *nodes]:
            counts.setdefault(node.name, []).append(self.count_at(client, node))
        self.assertEqual(len({count for each in counts.values() for count in each}), 1, counts)

    def count_at(self, client, node):
        def leads():
            info = self.ask(client, "STREAM.INFO.S",
                            until=lambda a: a.get("cluster", {}).get("leader"))
            if info["cluster"]["leader"] != node.name:
                self.request(client, "$JS.API.STREAM.LEADER.STEPDOWN.S",
                             json.dumps({"placement": {"preferred": node.name}}), wait_s=0.5)
                return None
            return info
        return sp.wait_until(leads, f"{node.name} to lead")["state"]["messages"]

    def test_a_batch_that_ends_while_the_leader_hands_over_does_not_end_the_server(self):
        nodes = self.stream_mesh()
        self.create(nodes[0].connect(), allow_atomic=True)
        leader = self.leader(nodes[0].connect())
        heir = next(node for node in nodes if node is not leader)
        client = leader.connect()

        def head(sequence, more=""):
            return (f"NATS/1.0\r\nNats-Batch-Id: b\r\nNats-Batch-Sequence: {sequence}\r\n"
                    f"{more}\r\n").encode()
        self.request(client, "s.x", "one", head(1))
        heir.server.signal(signal.SIGSTOP)  # the hand-over takes its longest
        client.pub("$JS.API.STREAM.LEADER.STEPDOWN.S",
                   json.dumps({"placement": {"preferred": heir.name}}))
        for _ in range(10):
            client.pub("s.x", b"x" * 1_000_000)
        client.pub("s.x", "two", headers=head(2, "Nats-Batch-Commit: 1\r\n"))
        try:
            client.sync()
        except (ConnectionEnded, OSError):
            leader.server.process.wait(10)
        heir.server.signal(signal.SIGCONT)
        self.assertIsNone(leader.server.process.poll(), leader.server.log()[-300:])

    def test_a_follower_that_restarts_in_the_middle_of_batches_can_read_its_stream(self):
        nodes = self.stream_mesh()
        self.create(nodes[0].connect(), allow_atomic=True, max_msgs=3000)
        leader = self.leader(nodes[0].connect())
        client, others = leader.connect(), [node for node in nodes if node is not leader]
        size, body = 400, "x" * 8000
        for number in range(60):
            for at in range(1, size + 1):
                is_last = at == size
                head = (f"NATS/1.0\r\nNats-Batch-Id: b{number}\r\nNats-Batch-Sequence: {at}\r\n"
                        + ("Nats-Batch-Commit: 1\r\n" if is_last else "") + "\r\n").encode()
                if is_last:
                    self.request(client, "s.x", body, head, wait_s=20)
                else:
                    client.pub("s.x", body, headers=head)
            client.take()
            if number % 3 == 2:
                for node in others:
                    node.kill()
                    node.launch().server.wait_ready()
                self.publish(client, "s.x", "small")
                self.wait_whole(client)
                for node in others:
                    self.assertNotIn("is kept but not served", node.server.log())

    def test_a_message_that_one_disk_lost_is_delivered_by_another_server(self):
        nodes = self.stream_mesh()
        client = nodes[0].connect()
        self.create(client, retention="workqueue")
        self.publish(client, "s.x", "the one that is damaged")
        self.push_out_of_memory(client)
        leader = self.leader(client)
        self.spoil(leader, b"the one that is damaged")
        self.make_consumer(client)
        self.assertEqual(self.first_of(client).payload, b"the one that is damaged")
        self.wait_mended(leader)

    def test_a_message_that_every_disk_lost_keeps_nobody_waiting(self):
        nodes = self.stream_mesh()
        client = nodes[0].connect()
        self.create(client)
        self.publish(client, "s.x", "the one that is damaged")
        self.publish(client, "s.x", "the next")
        self.push_out_of_memory(client)
        for node in nodes:
            self.spoil(node, b"the one that is damaged")
        self.make_consumer(client)
        self.assertEqual(self.first_of(client).payload, b"the next")
        self.wait_log(nodes, "message 1 is corrupt on every replica")

    def test_damage_that_nobody_asked_for_is_found_and_mended(self):
        nodes = self.stream_mesh()
        client = nodes[0].connect()
        self.create(client)
        self.publish(client, "s.x", "the one that is damaged")
        self.push_out_of_memory(client)
        leader = self.leader(client)
        node = next(node for node in nodes if node is not leader)
        node.kill()
        node.launch().server.wait_ready()  # looked at seconds from now
        self.spoil(node, b"the one that is damaged")
        self.wait_mended(node)
        client = node.connect()
        self.wait_whole(client)
        self.ask(client, "STREAM.LEADER.STEPDOWN.S",
                 json.dumps({"placement": {"preferred": node.name}}))
        sp.wait_until(lambda: self.leader(client) is node, "it leads")
        answer = self.ask(client, "STREAM.MSG.GET.S", '{"seq":1}')
        self.assertEqual(base64.b64decode(answer["message"]["data"]), b"the one that is damaged")
        self.assertIs(self.leader(client), node)

    def test_a_follower_catches_up_though_the_leader_lost_what_it_lacks(self):
        nodes = self.stream_mesh()
        self.create(nodes[0].connect())
        leader = self.leader(nodes[0].connect())
        lagging = next(node for node in nodes if node is not leader)
        lagging.kill()
        client = leader.connect()
        self.publish(client, "s.x", "the one that is damaged")
        for _ in range(50):  # so that it is in memory no more, and before there is a checkpoint
            self.publish(client, "s.x", "x" * 200_000)
        self.spoil(leader, b"the one that is damaged")
        lagging.launch().server.wait_ready()
        self.wait_whole(client)
        leader.server.wait_for("is corrupt on disk")
        self.assertIs(self.leader(client), leader)
        self.ask(client, "STREAM.MSG.GET.S", '{"seq":1}')  # finds that it is damaged
        self.wait_mended(leader)
        answer = self.ask(client, "STREAM.MSG.GET.S", '{"seq":1}')
        self.assertEqual(base64.b64decode(answer["message"]["data"]), b"the one that is damaged")

    def test_a_server_that_came_back_says_when_the_next_may_go(self):
        nodes = self.stream_mesh()
        client = nodes[0].connect()
        self.create(client)
        sp.wait_until(lambda: nodes[2].rollout()[0] == 200, "all are there")
        nodes[2].kill()
        for number in range(100):
            self.publish(client, "s.x", f"m{number}")
        for other in nodes[:2]:
            other.server.signal(signal.SIGSTOP)
        nodes[2].launch().server.wait_ready()
        sp.wait_until(lambda: nodes[2].rollout()[0] == 503, "it looks for the others")
        for other in nodes[:2]:
            other.server.signal(signal.SIGCONT)
        sp.wait_until(lambda: nodes[2].rollout()[0] == 200, "it has caught up")
        self.wait_whole(client)

    def test_who_lost_its_disk_has_caught_up_when_the_next_may_lose_its_own(self):
        nodes = self.stream_mesh()
        client = nodes[2].connect()
        names = [f"S{number}" for number in range(20)]
        for name in names:
            self.create(client, name)
            self.publish(client, f"{name.lower()}.x", "kept")
        for node in nodes[:2]:
            node.kill()
            shutil.rmtree(node.store)
            node.launch().server.wait_ready()
            sp.wait_until(lambda node=node: node.rollout()[0] == 200, "it has caught up")
        for name in names:
            self.wait_whole(client, name)
            self.assertEqual(self.ask(client, f"STREAM.INFO.{name}")["state"]["messages"], 1)

    def test_what_was_brought_to_an_empty_disk_is_there_after_one_more_start(self):
        nodes = self.stream_mesh(store="max_file_store: 16MB")  # so that files are small
        client = nodes[0].connect()
        self.create(client)
        for number in range(600):
            self.publish(client, "s.x", f"{number} " + "x" * 1000)
        nodes[2].kill()
        shutil.rmtree(nodes[2].store)
        for _ in range(2):
            nodes[2].launch().server.wait_ready()
            sp.wait_until(lambda: nodes[2].rollout()[0] == 200, "it has caught up")
            self.wait_whole(client)
            self.assertNotIn("is kept but not served", nodes[2].server.log())
            nodes[2].kill()


if __name__ == "__main__":
    main()
