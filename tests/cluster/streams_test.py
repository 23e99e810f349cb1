"""Streams that three servers keep together, with real processes and real disks.

The same is asked of nats-server as the control, but for what it does not promise: there an
acknowledged message may be lost when every server goes at once.
"""

import base64
import json
import os
import shutil
import time
from pathlib import Path

from cluster_case import ClusterCase, main, sp

ACKED_S = 20  # a publisher tries again until then


class StreamCase(ClusterCase):
    """Three nodes with a store each; what is asked is asked again until somebody answers."""

    def stream_mesh(self, count=3, top="", store=""):
        """In `top`, what all are told, NUMBER stands for 0 with the first, 1 with the second…
        `store` is told in the block jetstream."""
        nodes = [self.node() for _ in range(count)]
        routes = [node.url for node in nodes]
        for number, node in enumerate(nodes):
            node.store = os.path.join(self.workspace.path, node.name)
            own = f"jetstream_peers: {count}" if node.is_rubus else ""
            node.configure(routes=routes, cluster=own,
                           top=f'jetstream {{ store_dir: "{node.store}", {store} }}\n'
                               + top.replace("NUMBER", str(number))).launch()
        for node in nodes:
            node.server.wait_ready()
        self.wait_mesh(nodes)
        self.ask(nodes[0].connect(), "INFO", until=lambda answer: "error" not in answer)
        return nodes

    def feature_level(self, node):
        return node.server.get_json("/jsz").get("meta_cluster", {}).get("feature_level", 0)

    def wait_feature_level(self, nodes, above=0):
        sp.wait_until(lambda: all(self.feature_level(node) > above for node in nodes),
                      "every server to commit the feature level", 60)

    def request(self, client, subject, payload="", headers=None, wait_s=2.0):
        """The payload of the answer, or None: nobody answered in time, or nobody listens."""
        inbox = f"_INBOX.{sp.random.getrandbits(48):x}"
        client.sub(inbox, inbox).pub(subject, payload, reply=inbox, headers=headers)
        try:
            end = time.monotonic() + wait_s
            while True:
                message = client.message(max(0.01, end - time.monotonic()))
                if message.sid == inbox:
                    return None if message.headers.startswith(b"NATS/1.0 503") else message
        except AssertionError:
            return None
        finally:
            client.unsub(inbox)

    def ask(self, client, request, body="", until=lambda answer: True):
        """The answer to $JS.API.<request> that satisfies `until`."""
        last = []

        def answered():
            message = self.request(client, "$JS.API." + request, body)
            if message is None:
                return None
            last[:] = [json.loads(message.payload)]
            return last[0] if until(last[0]) else None
        try:
            return sp.wait_until(answered, f"an answer to {request}", 30)
        except AssertionError as error:
            raise AssertionError(f"{error}; the last was {last}") from error

    def create(self, client, name="S", replicas=3, **more):
        config = {"name": name, "subjects": [f"{name.lower()}.>"], "num_replicas": replicas, **more}
        answer = self.ask(client, f"STREAM.CREATE.{name}", json.dumps(config))
        self.assertNotIn("error", answer)
        return answer

    def publish(self, client, subject, payload, identity=None):
        """Until it is acknowledged; returns the acknowledgement and how long that took."""
        headers = None if identity is None else \
            f"NATS/1.0\r\nNats-Msg-Id: {identity}\r\n\r\n".encode()
        begin = time.monotonic()

        def acknowledged():
            message = self.request(client, subject, payload, headers)
            answer = None if message is None else json.loads(message.payload)
            return answer if answer and "error" not in answer else None
        return sp.wait_until(acknowledged, f"{subject} {payload} to be acknowledged", ACKED_S), \
            time.monotonic() - begin

    def leader(self, client, name="S"):
        info = self.ask(client, f"STREAM.INFO.{name}",
                        until=lambda answer: answer.get("cluster", {}).get("leader"))
        return next(node for node in self.nodes if node.name == info["cluster"]["leader"])

    def read_all(self, client, name="S"):
        """Every message by its sequence, from whoever leads."""
        state = self.ask(client, f"STREAM.INFO.{name}", until=lambda a: "state" in a)["state"]
        found = {}
        for sequence in range(state["first_seq"], state["last_seq"] + 1):
            answer = self.ask(client, f"STREAM.MSG.GET.{name}", json.dumps({"seq": sequence}),
                              until=lambda a: "message" in a or a["error"]["code"] == 404)
            if "message" in answer:
                found[sequence] = base64.b64decode(answer["message"].get("data", "")).decode()
        return found

    def read_messages(self, client, state, name="S"):
        """Everything in the stream: (text, time) by sequence."""
        inbox = f"_INBOX.all.{sp.random.getrandbits(40):x}"
        client.sub(inbox + ".*", "all")
        found, at, last = {}, state["first_seq"], state["last_seq"]
        while at <= last:
            end = min(at + 200, last + 1)
            open_ones = set(range(at, end))
            for _ in range(10):  # whoever is asked while the leader changes may not answer
                for sequence in sorted(open_ones):
                    client.pub(f"$JS.API.STREAM.MSG.GET.{name}", json.dumps({"seq": sequence}),
                               reply=f"{inbox}.{sequence}")
                try:
                    while open_ones:
                        message = client.message(3)
                        answer = json.loads(message.payload or "{}")
                        if "message" in answer:
                            entry = answer["message"]
                            found[entry["seq"]] = (
                                base64.b64decode(entry.get("data", "")).decode(), entry["time"])
                        if "message" in answer or answer.get("error", {}).get("code") == 404:
                            open_ones.discard(int(message.subject.rpartition(".")[2]))
                except AssertionError:
                    print(f"{name}: {len(open_ones)} requests unanswered", flush=True)
            self.assertEqual(open_ones, set())
            at = end
        client.unsub("all")
        return found

    def wait_whole(self, client, name="S", replicas=3):
        """Every replica has everything."""
        def is_whole(answer):
            others = answer.get("cluster", {}).get("replicas", [])
            return len(others) == replicas - 1 and all(
                other["current"] and not other.get("offline") for other in others)
        return self.ask(client, f"STREAM.INFO.{name}", until=is_whole)


class Streams(StreamCase):
    def test_each_message_has_a_timestamp_of_its_own(self):
        nodes = self.stream_mesh()
        if not all(node.is_rubus for node in nodes):
            self.skipTest("nats-server reads its clock, which may repeat")
        client = nodes[0].connect()
        self.create(client, allow_atomic=True)
        for _ in range(50):
            client.pub("s.x", "m")
        for place in range(1, 6):
            headers = f"NATS/1.0\r\nNats-Batch-Id: b\r\nNats-Batch-Sequence: {place}\r\n"
            headers += "Nats-Batch-Commit: 1\r\n\r\n" if place == 5 else "\r\n"
            client.pub("s.x", "m", headers=headers.encode())
        info = self.ask(client, "STREAM.INFO.S",
                        until=lambda answer: answer.get("state", {}).get("messages") == 55)
        times = [at for _, at in self.read_messages(client, info["state"]).values()]
        self.assertEqual(len(set(times)), 55)

    def test_an_empty_message_does_not_end_a_pull_through_an_import(self):
        nodes = self.stream_mesh(top="""no_auth_user: a, accounts {
          A {jetstream: on, users: [{user: a, password: a}]
             exports: [{service: "$JS.API.>", response_type: stream}]}
          B {users: [{user: b, password: b}]
             imports: [{service: {account: A, subject: "$JS.API.>"}}]}}
        """)
        if not all(node.is_rubus for node in nodes):
            self.skipTest("nats-server ends the pull")
        client = nodes[0].connect()
        self.create(client)
        for payload in ("1", "", "3"):
            self.publish(client, "s.x", payload)
        for node in nodes:
            self.ask(client, f"CONSUMER.CREATE.S.{node.name}", json.dumps(
                {"stream_name": "S", "config": {"name": node.name, "ack_policy": "explicit"}}))
            worker = node.connect("b")
            worker.sub(node.name)
            worker.pub(f"$JS.API.CONSUMER.MSG.NEXT.S.{node.name}", "3", reply=node.name)
            self.assertEqual([worker.message().payload for _ in range(3)], [b"1", b"", b"3"])

    def test_followers_stay_healthy_while_a_push_consumer_has_a_backlog(self):
        nodes = self.stream_mesh()
        client = nodes[0].connect()
        self.create(client)
        for _ in range(4):
            self.publish(client, "s.x", "x" * 500_000)
        nodes[0].connect().sub("out").sync()
        self.assertNotIn("error", self.ask(client, "CONSUMER.CREATE.S.C", json.dumps({
            "stream_name": "S",
            "config": {"durable_name": "C", "deliver_subject": "out", "rate_limit_bps": 8000}})))
        self.wait_whole(client)
        end = time.monotonic() + 12  # a consumer counts as stalled after 10 s

        def has_stayed_healthy():
            for node in nodes:
                self.assertNotIn("delivered nothing", sp.http_get(node.monitor_port, "/healthz")[2])
            return time.monotonic() > end
        sp.wait_until(has_stayed_healthy, "12 s of health checks", 30)

    def test_a_retried_conditional_publish_is_a_duplicate_only_with_replicas(self):
        client = self.stream_mesh()[0].connect()
        for name, replicas, expected in (("S", 3, (True, None)), ("T", 1, (None, 10071))):
            self.create(client, name, replicas)
            for last, condition in enumerate(("Last-Subject-Sequence", "Last-Sequence")):
                headers = (f"NATS/1.0\r\nNats-Msg-Id: {last}\r\n"
                           f"Nats-Expected-{condition}: {last}\r\n\r\n").encode()
                first, retry = (json.loads(self.request(
                    client, f"{name.lower()}.a", "x", headers, ACKED_S).payload) for _ in range(2))
                self.assertEqual(first["seq"], last + 1)
                self.assertEqual((retry.get("duplicate"), retry.get("error", {}).get("err_code")),
                                 expected)

    def test_a_stream_is_kept_three_times_and_served_through_any_node(self):
        nodes = self.stream_mesh()
        clients = self.clients(nodes)
        created = self.create(clients[0])
        self.assertEqual(created["config"]["num_replicas"], 3)
        self.assertTrue(created["did_create"])
        for number, client in enumerate(clients):
            answer, _ = self.publish(client, "s.x", f"m{number}")
            self.assertEqual(answer["seq"], number + 1)
        info = self.wait_whole(clients[1])
        self.assertEqual(info["state"]["messages"], 3)
        self.assertEqual(len(info["cluster"]["replicas"]), 2)
        self.assertEqual(self.read_all(clients[2]), {1: "m0", 2: "m1", 3: "m2"})

    def test_publishers_go_on_when_the_leader_dies_and_nothing_is_lost_or_doubled(self):
        nodes = self.stream_mesh()
        self.create(nodes[0].connect())
        leader = self.leader(nodes[0].connect())
        client = next(node for node in nodes if node is not leader).connect()
        wanted, longest = [], 0.0
        for number in range(60):
            if number == 20:
                leader.kill()
            _, took = self.publish(client, "s.x", f"m{number}", identity=f"id{number}")
            longest = max(longest, took)
            wanted.append(f"m{number}")
        self.assertEqual(list(self.read_all(client).values()), wanted)
        print(f"longest wait for an acknowledgement around the death of a leader: {longest:.2f} s")
        leader.start()
        self.wait_whole(client)

    def test_a_rolling_restart_loses_nothing_and_keeps_no_publisher_waiting(self):
        nodes = self.stream_mesh()
        client = nodes[0].connect()
        self.create(client)
        wanted, waits, number = [], [], 0
        for node in nodes[1:] + nodes[:1]:
            client = next(other for other in nodes if other is not node).connect()
            self.publish(client, "s.x", f"m{number}", identity=f"id{number}")
            wanted.append(f"m{number}")
            number += 1
            node.server.signal(sp.signal.SIGTERM)
            while node.server.process.poll() is None or len(wanted) % 20:
                _, took = self.publish(client, "s.x", f"m{number}", identity=f"id{number}")
                wanted.append(f"m{number}")
                waits.append(took)
                number += 1
            self.assertEqual(node.server.wait_exit(), 0)
            node.start()
            self.wait_whole(client)
        self.assertEqual(list(self.read_all(client).values()), wanted)
        print(f"{number} messages, longest wait in a rolling restart: {max(waits):.2f} s")

    def test_everything_acknowledged_is_there_after_all_servers_were_killed_at_once(self):
        nodes = self.stream_mesh()
        client = nodes[0].connect()
        self.create(client)
        wanted = {}
        for number in range(30):
            answer, _ = self.publish(client, "s.x", f"m{number}")
            wanted[answer["seq"]] = f"m{number}"
        for node in nodes:
            node.kill()
        for node in nodes:
            node.launch()
        for node in nodes:
            node.server.wait_ready()
        client = nodes[2].connect()
        self.assertEqual(self.read_all(client), wanted)
        answer, _ = self.publish(client, "s.x", "after")
        self.assertEqual(answer["seq"], 31)

    def test_a_consumer_goes_on_where_it_was_when_another_node_leads(self):
        nodes = self.stream_mesh()
        client = nodes[0].connect()
        self.create(client)
        for number in range(10):
            self.publish(client, "s.x", f"m{number}")
        self.ask(client, "CONSUMER.CREATE.S.C", json.dumps(
            {"stream_name": "S", "config": {"durable_name": "C", "ack_policy": "explicit"}}))
        for number in range(5):
            message = self.next_message(client)
            self.assertEqual(message.payload.decode(), f"m{number}")
            self.request(client, message.reply, "+ACK")
        before = self.leader(client)
        answer = self.ask(client, "STREAM.LEADER.STEPDOWN.S")
        self.assertTrue(answer.get("success"), answer)
        self.ask(client, "STREAM.INFO.S",
                 until=lambda a: a.get("cluster", {}).get("leader") not in (None, before.name))
        self.assertEqual(self.next_message(client).payload.decode(), "m5")

    def next_message(self, client):
        def found():
            message = self.request(client, "$JS.API.CONSUMER.MSG.NEXT.S.C",
                                   '{"batch":1,"expires":1000000000}')
            return message if message is not None and message.reply else None
        return sp.wait_until(found, "the next message of the consumer", 20)

    def test_a_stream_grows_from_one_replica_to_three_and_back(self):
        nodes = self.stream_mesh()
        client = nodes[0].connect()
        self.create(client, replicas=1)
        for number in range(20):
            self.publish(client, "s.x", f"m{number}")
        config = {"name": "S", "subjects": ["s.>"], "num_replicas": 3}
        answer = self.ask(client, "STREAM.UPDATE.S", json.dumps(config))
        self.assertNotIn("error", answer)
        self.wait_whole(client)
        self.leader(client).kill()
        alive = next(node for node in nodes if node.server.process.poll() is None).connect()
        self.assertEqual(len(self.read_all(alive)), 20)

    def scale(self, client, replicas):
        config = {"name": "S", "subjects": ["s.>"], "num_replicas": replicas}
        # A server that has just come back may not have been met yet.
        self.ask(client, "STREAM.UPDATE.S", json.dumps(config), until=lambda a: "error" not in a)
        self.wait_whole(client, replicas=replicas)

    def test_a_stream_that_shrinks_while_a_member_is_away_and_grows_again_keeps_everything(self):
        nodes = self.stream_mesh()
        client = nodes[0].connect()
        self.create(client)
        wanted = [f"m{number}" for number in range(60)]
        for payload in wanted[:20]:
            self.publish(client, "s.x", payload)
        self.wait_whole(client)  # a replica that has not caught up yet cannot vote
        away = nodes[2]
        marks = [(node, node.server.mark()) for node in nodes[:2]]
        away.kill()
        for node, mark in marks:  # or the meta leader may choose it, and the scaling waits for it
            if node.is_rubus:
                node.server.wait_for("Replication connection closed", after=mark)
        self.scale(client, 1)
        for payload in wanted[20:40]:
            self.publish(client, "s.x", payload)
        away.start()
        self.scale(client, 3)
        for payload in wanted[40:]:
            self.publish(client, "s.x", payload)
        for node in nodes:
            node.kill()
        for node in nodes:
            node.start()
        client = nodes[0].connect()
        self.wait_whole(client)
        for node in nodes:  # each of them has everything
            self.assertEqual(list(self.read_all(client).values()), wanted)
            self.request(client, "$JS.API.STREAM.LEADER.STEPDOWN.S")

    def test_a_deleted_stream_is_gone_everywhere_and_its_name_is_free(self):
        nodes = self.stream_mesh()
        clients = self.clients(nodes)
        self.create(clients[0])
        self.publish(clients[0], "s.x", "old")
        self.assertTrue(self.ask(clients[1], "STREAM.DELETE.S").get("success"))
        for client in clients:
            answer = self.ask(client, "STREAM.INFO.S", until=lambda a: "error" in a)
            self.assertEqual(answer["error"]["err_code"], 10059)
        self.create(clients[2])
        self.publish(clients[2], "s.x", "new")
        self.assertEqual(self.read_all(clients[0]), {1: "new"})

    def test_a_node_that_lost_its_disk_gets_everything_back(self):
        nodes = self.stream_mesh()
        client = nodes[0].connect()
        self.create(client)
        for number in range(30):
            self.publish(client, "s.x", f"m{number}")
        lost = next(node for node in nodes[1:] if node is not self.leader(client))
        lost.kill()
        shutil.rmtree(lost.store)
        lost.start()
        self.wait_whole(client)
        other = next(node for node in nodes[1:] if node is not lost)
        other.kill()
        self.assertEqual(len(self.read_all(client)), 30)


class Refusals(StreamCase):
    def test_a_node_with_a_damaged_entry_gets_it_back_and_says_so(self):
        nodes = self.stream_mesh()
        self.wait_feature_level(nodes)  # its checkpoint must not cover the stream's creation
        client = nodes[0].connect()
        self.create(client)
        leader = self.leader(client)
        hurt = next(node for node in nodes if node is not leader)
        path = Path(hurt.store, "jetstream/shard.0/segment.1")
        # Recovery takes damage in the last flush for a torn write, and a follower may flush many
        # messages at once. Two more flushes therefore follow the one of message 7.
        for number in range(20):
            text = f"message {number}."
            self.publish(client, "s.x", text)
            if number >= 17:
                sp.wait_until(lambda text=text: text.encode() in path.read_bytes(), text)
        self.wait_whole(client)
        client = leader.connect()
        # One of the stream, then one of the catalogue of streams.
        for text in (b"message 7.", b'"retention"'):
            hurt.kill()
            with path.open("r+b") as segment:
                segment.seek(segment.read().index(text) + 1)
                segment.write(b"?")
            hurt.start()
            hurt.server.wait_for(r"corrupt data in its store: segment\.1, bytes .*"
                                 r"restored from another replica")
            self.wait_whole(client)

        def leads():  # once it is trusted again
            self.request(client, "$JS.API.STREAM.LEADER.STEPDOWN.S",
                         json.dumps({"placement": {"preferred": hurt.name}}), wait_s=0.5)
            return self.leader(client) is hurt
        sp.wait_until(leads, f"{hurt.name} to lead", 30)
        self.assertEqual(list(self.read_all(client).values()),
                         [f"message {number}." for number in range(20)])

    def test_more_replicas_than_servers_are_refused(self):
        client = self.stream_mesh()[0].connect()
        answer = self.ask(client, "STREAM.CREATE.S",
                          json.dumps({"name": "S", "subjects": ["s"], "num_replicas": 5}))
        self.assertEqual(answer["error"]["err_code"], 10005)

    def test_without_a_majority_nothing_is_promised(self):
        nodes = self.stream_mesh()
        client = nodes[0].connect()
        self.create(client)
        self.publish(client, "s.x", "kept")
        for node in nodes[1:]:
            node.kill()
        message = self.request(client, "s.x", "lost", wait_s=3)
        self.assertIsNone(message)
        answer = self.ask(client, "STREAM.CREATE.T", '{"name":"T"}', until=lambda a: "error" in a)
        self.assertEqual(answer["error"]["err_code"], 10008)


if __name__ == "__main__":
    main()
