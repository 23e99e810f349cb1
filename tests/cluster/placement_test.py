"""Moving replicas and leaders, removing servers, and answers that cover the whole cluster."""

import collections
import json
import pathlib
import re
import shutil
import signal

from cluster_case import main, sp
from streams_test import StreamCase

ACCOUNTS = '''
accounts {
  SYS { users: [ { user: sys, password: sys } ] }
  APP { jetstream { max_file: 1000000 }, users: [ { user: app, password: app } ] }
}
system_account: SYS
no_auth_user: app
server_tags: ["n:NUMBER", "zone:same"]
'''


class Placement(StreamCase):
    def start(self, store="", top=ACCOUNTS):
        nodes = self.stream_mesh(top=top, store=store)
        self.client, self.system = nodes[0].connect(), nodes[0].connect("sys")
        sp.wait_until(lambda: all(node.rollout()[0] == 200 for node in nodes), "all to be members")
        return nodes

    def call(self, client, request, **body):
        """The error code, or 0."""
        answer = self.ask(client, request, json.dumps(body) if body else "")
        return answer.get("error", {}).get("err_code", 0)

    def reload(self, node, old, new):
        file, position = pathlib.Path(node.file), node.server.mark()
        file.write_text(file.read_text().replace(old, new))
        node.server.signal(signal.SIGHUP)
        node.server.wait_for("Reloaded server configuration", after=position)

    def stream_on_each_node(self, **config):
        homes = {self.create(self.client, name, 1, **config)["cluster"]["leader"]: name
                 for name in "ABC"}
        for name in "abc":
            self.publish(self.client, name + ".x", "kept")
        return [homes[node.name] for node in self.nodes]

    def wait_streams(self, node, count):
        sp.wait_until(lambda: node.server.get_json("/jsz")["streams"] == count,
                      f"{node.name} to hold {count} streams")

    def watch(self, subject, user=None):
        watcher = self.nodes[0].connect(user)
        watcher.sub("$JS.EVENT.ADVISORY." + subject, "events")
        for node in self.nodes[1:]:
            self.assert_bus_works(node.connect(user), watcher)
        return lambda: json.loads(watcher.message().payload)

    def test_every_node_gives_the_answer_of_the_cluster(self):
        nodes = self.start()
        names = self.stream_on_each_node()
        for name in "CD":
            self.call(self.client, f"CONSUMER.CREATE.{names[1]}.{name}", stream_name=names[1],
                      config={"durable_name": name})
        for name in "abc":
            self.publish(self.client, name + ".x", "x" * 300_000)
        for client in self.clients(nodes):
            info = self.ask(client, "INFO")
            self.assertEqual([info["streams"], info["consumers"], info["storage"] // 1000],
                             [3, 2, 900])
            self.assertEqual(self.call(client, "STREAM.UNKNOWN"), 10003)
            self.assertEqual(self.call(client, "SERVER.EVACUATE", peer="n1"), 10003)
            client.sub("status", "status")
            for request in ("CONSUMER.MSG.NEXT.A.NONE", "DIRECT.GET.A"):
                client.pub("$JS.API." + request, '{"seq":1}', reply="status")
                self.assertIn(b"NATS/1.0 503", client.message().headers)
        meta_leader = nodes[0].server.get_json("/jsz")["meta_cluster"]["leader"]
        informed = names[[node.name for node in nodes].index(meta_leader)]
        refusal = self.request(self.client, informed.lower() + ".x", "x" * 300_000)
        self.assertEqual(json.loads(refusal.payload)["error"]["err_code"], 10002)
        self.assertEqual(
            self.call(self.client, "STREAM.CREATE.R", name="R", num_replicas=3, max_bytes=400_000),
            10047)

        detail = nodes[1].server.get_json("/jsz?consumers=1&raft=1&acc=APP")["account_details"][0]
        groups = detail["stream_detail"][0]["consumer_raft_groups"]
        self.assertEqual(len({each["raft_group"] for each in groups}), 2)

        def remote_messages():
            streams = nodes[0].server.get_json("/jsz?remote-streams=1")["remote_streams"]
            return {each["name"]: each.get("state", {}).get("messages") for each in streams}
        sp.wait_until(lambda: remote_messages() == dict.fromkeys(names[1:], 2), "remote streams")

        audited, deleted = self.watch("API"), self.watch("STREAM.DELETED.*")
        for request, body in (("STREAM.CREATE.N", {"name": "N"}), ("STREAM.LIST", {}), ("INFO", {}),
                              ("STREAM.UPDATE.N", {"name": "N"}), ("STREAM.DELETE.N", {})):
            self.assertEqual(self.call(self.client, request, **body), 0)
            self.assertEqual(audited()["subject"], "$JS.API." + request)
        self.assertTrue(self.ask(self.system, "ACCOUNT.PURGE.APP")["initiated"])
        self.assertEqual([deleted()["stream"] for _ in range(4)], list("NABC"))
        for node in nodes:
            self.wait_streams(node, 0)

    def test_move_cancel_evacuate_and_remove(self):
        first, second, third = self.start()
        name = self.stream_on_each_node()[0]
        self.assertEqual(self.call(self.client, f"STREAM.CANCEL_MOVE.{name}"), 10129)
        self.assertEqual(
            self.call(self.system, f"ACCOUNT.STREAM.MOVE.APP.{name}", server=third.name), 10040)
        # In one write, so that the move cannot finish first.
        self.system.sub("cancelled", "cancelled").send(
            f'PUB $JS.API.ACCOUNT.STREAM.MOVE.APP.{name} 16\r\n{{"tags":["n:2"]}}\r\n'
            f"PUB $JS.API.ACCOUNT.STREAM.CANCEL_MOVE.APP.{name} cancelled 0\r\n\r\n")
        self.assertIn("config", json.loads(self.system.message().payload))
        self.ask(self.client, f"STREAM.INFO.{name}",
                 until=lambda a: a.get("cluster") == {"name": "CL", "leader": first.name})
        self.wait_streams(third, 1)
        self.assertEqual(self.call(self.system, f"ACCOUNT.STREAM.MOVE.APP.{name}", tags=["n:2"]), 0)
        self.wait_streams(first, 0)

        self.create(self.client)
        answer = self.ask(self.system, "SERVER.EVACUATE", json.dumps({"peer": second.name}))
        self.assertRegex(answer["error"]["description"],
                         "APP > S. cannot leave this server: no suitable peers.*stay: 1, .*now: 1")
        self.wait_streams(second, 1)  # no other server can take its replica of S
        answer = self.ask(self.client, "CONSUMER.PEER.EVACUATE.S.C", json.dumps({"peer": "n1"}))
        self.assertIn("nats stream cluster evacuate S", answer["error"]["description"])
        self.assertNotEqual(self.create(self.client, "NEW", 1)["cluster"]["leader"], second.name)

        removed = self.watch("SERVER.REMOVED", "sys")
        self.assertEqual(self.call(self.system, "SERVER.REMOVE", peer=third.name), 0)
        self.assertEqual(removed()["server"], third.name)
        third.kill()
        third.start()
        sp.wait_until(lambda: "was removed" in third.server.get("/healthz")[2], "it to say so")
        answer = self.ask(self.system, "SERVER.REMOVE", json.dumps({"peer": second.name}))
        self.assertIn("cannot leave this server", answer["error"]["description"])  # S needs it
        for each in "ABC":
            self.assertEqual(self.read_all(self.client, each), {1: "kept"})
        third.kill()
        shutil.rmtree(third.store)
        third.start()
        self.wait_whole(self.client)

    def test_a_refused_removal_moves_nothing(self):
        first = self.start()[0]
        name = self.stream_on_each_node()[0]
        self.assertEqual(self.call(self.client, "STREAM.CREATE.TIED", name="TIED",
                                   placement={"tags": ["n:0"]}), 0)
        answer = self.ask(self.system, "SERVER.REMOVE", json.dumps({"peer": first.name}))
        self.assertRegex(answer["error"]["description"], "TIED. cannot leave this server")
        self.assertEqual(self.call(self.client, f"STREAM.CANCEL_MOVE.{name}"), 10129)
        self.assertEqual(self.ask(self.client, f"STREAM.INFO.{name}")["cluster"],
                         {"name": "CL", "leader": first.name})

    def test_a_pair_on_tagged_servers(self):
        first, second, third = self.start()
        self.create(self.client, "S", 2, placement={"tags": ["!n:2"]})
        self.publish(self.client, "s.x", "kept")
        config = self.create(self.client, "M", 2, placement={"tags": ["!n:2"]})["config"]
        self.assertEqual(self.call(self.client, "STREAM.UPDATE.M", **config | {"placement": {}}), 0)
        self.assertEqual(self.call(self.system, "ACCOUNT.STREAM.MOVE.APP.M", server=second.name,
                                   tags=["n:2"]), 0)
        self.wait_streams(second, 1)
        second.kill()
        self.ask(self.system, "SERVER.REMOVE", json.dumps({"peer": third.name}),
                 until=lambda answer: "cluster would lose its quorum" in str(answer))
        self.assertEqual(self.call(self.system, "SERVER.REMOVE", peer=second.name), 0)
        first.server.wait_for("continues from this server's replica")
        self.assertEqual(self.read_all(self.client), {1: "kept"})

    def test_a_cancelled_scaling_is_checked_and_consumers_follow_a_finished_one(self):
        self.start()
        config = self.create(self.client, max_bytes=300_000)["config"]
        self.assertEqual(self.call(self.client, "CONSUMER.CREATE.S.C", stream_name="S",
                                   config={"durable_name": "C", "num_replicas": 3}), 0)
        for change, code in (
                ({"num_replicas": 1, "max_bytes": 900_000}, 10047),
                ({"num_replicas": 3, "metadata": {"rubus.durability": "replicated"}}, 10052)):
            body = json.dumps(config | change)
            client = self.nodes[0].connect().sub("cancelled", "cancelled")
            client.send(f"PUB $JS.API.STREAM.UPDATE.S {len(body)}\r\n{body}\r\n"
                        "PUB $JS.API.STREAM.CANCEL_MOVE.S cancelled 0\r\n\r\n")
            self.assertEqual(json.loads(client.message().payload)["error"]["err_code"], code)
            count = change["num_replicas"]
            self.ask(self.client, "STREAM.INFO.S", until=lambda answer, count=count: (
                "desired" not in str(answer) and f"'num_replicas': {count}" in str(answer)))
            consumer = self.ask(self.client, "CONSUMER.INFO.S.C")["config"]
            self.assertEqual(consumer["num_replicas"], 1)
            self.assertEqual(self.call(self.client, "CONSUMER.CREATE.S.C", stream_name="S",
                                       config=consumer, action="create"), 0)

    def test_a_server_on_a_copied_store_stops(self):
        _, original, copy = self.start()
        self.create(self.client, "S", 1, placement={"tags": ["n:1"]})
        original.kill()
        copy.kill()
        shutil.rmtree(copy.store)
        shutil.copytree(original.store, copy.store)
        original.start()
        self.publish(self.client, "s.x", "kept")
        copy.start().server.wait_for("JetStream stopped: .* runs on a copy of this store")
        original.kill()
        original.start()
        self.assertEqual(self.read_all(self.client), {1: "kept"})

    def test_placement_respects_unique_tags_and_capacity(self):
        first, _, _ = self.start('unique_tag: "zone:", max_file_store: 500000',
                                 ACCOUNTS.replace("1000000", "-1"))
        answer = self.ask(self.client, "STREAM.CREATE.S", '{"name":"S","num_replicas":2}')
        self.assertIn("server tag not unique", answer["error"]["description"])
        for config in ({"placement": {"tags": ["absent"]}}, {"placement": {"cluster": "absent"}}):
            answer = self.ask(self.client, "STREAM.CREATE.S", json.dumps({"name": "S"} | config))
            self.assertEqual(answer["error"]["err_code"], 10005)
            self.assertNotIn("not unique", answer["error"]["description"])
        name = self.stream_on_each_node(max_bytes=300_000)[0]
        self.assertEqual(
            self.call(self.client, f"STREAM.PEER.EVACUATE.{name}", peer=first.name), 10075)
        for request in ("SERVER.EVACUATE", "SERVER.REMOVE"):
            answer = self.ask(self.system, request, json.dumps({"peer": first.name}))
            self.assertRegex(answer["error"]["description"], f"{name}.*insufficient storage")

    def test_outdated_metadata_does_not_undo_an_update(self):
        nodes = self.start("max_file_store: 8MB")
        config = self.create(self.client, "S", 1, max_msgs=1, placement={"tags": ["n:0"]})["config"]
        for _ in range(3):  # fills segments, so the metadata checkpoint has max_msgs 1
            self.publish(self.client, "s.x", "x" * 100_000)
        self.publish(self.client, "s.x", "small")
        self.assertEqual(self.call(self.client, "STREAM.UPDATE.S", **{**config, "max_msgs": 9}), 0)
        self.publish(self.client, "s.x", "second")
        for node in nodes:
            node.kill()
        self.assertEqual(self.read_all(nodes[0].start().connect()), {4: "small", 5: "second"})

    def test_leaders_spread_after_a_restart_unless_balancing_is_off(self):
        nodes = self.start("balance_leaders: true")
        for number in range(12):
            self.create(self.client, f"S{number}")
        nodes[2].kill()
        file = pathlib.Path(nodes[0].file)
        file.write_text(file.read_text().replace("balance_leaders: true", "balance_leaders: false"))
        nodes[0].server.signal(signal.SIGHUP)
        nodes[0].server.wait_for("Reloaded: JetStream balance_leaders = false")

        def leaders(until):
            def count(answer):
                return collections.Counter(each["cluster"].get("leader")
                                           for each in answer.get("streams", []))
            return count(self.ask(self.client, "STREAM.LIST", until=lambda a: until(count(a))))
        leaders(lambda led: led["n1"] + led["n2"] == 12)
        for number in range(12):  # elections may have ended in any way
            chosen = "n1" if number < 8 else "n2"
            while self.leader(self.client, f"S{number}").name != chosen:
                self.call(self.client, f"STREAM.LEADER.STEPDOWN.S{number}",
                          placement={"preferred": chosen})
        nodes[2].start()
        after = leaders(lambda led: led.total() == 12 and not led[None] and
                        led["n2"] - led["n3"] < 2)
        self.assertEqual(after, {"n1": 8, "n2": 2, "n3": 2})

    def test_a_rollout_stops_at_a_file_without_the_account_of_a_replica(self):
        nodes = self.start()
        self.create(self.client, "S")
        self.publish(self.client, "s.x", "kept")
        nodes[2].kill()
        file = pathlib.Path(nodes[2].file)
        file.write_text(file.read_text().replace("APP {", "OTHER {"))
        nodes[2].start()
        sp.wait_until(lambda: "account is not configured" in str(nodes[2].rollout()[1]), "a reason")
        # After 10 s the check skips streams that have no leader.
        sp.wait_until(lambda: not re.fullmatch(
            r"(\d|10)s", nodes[2].server.get_json("/varz")["uptime"]), "11 s of uptime")
        self.assertEqual(nodes[2].rollout()[0], 503)
        self.reload(nodes[2], "OTHER {", "APP {")  # which does not recover the replica
        self.assertIn("restart it with the account", str(nodes[2].rollout()[1]))
        self.assertEqual(self.call(self.client, "STREAM.DELETE.S"), 0)
        sp.wait_until(lambda: sp.http_get(nodes[2].monitor_port, "/healthz")[0] == 200, "health")

    def test_a_leader_that_loses_the_account_hands_over(self):
        nodes = self.start()
        self.create(self.client, "S")
        leader = self.leader(self.client, "S")
        client = next(node for node in nodes if node is not leader).connect()
        self.reload(leader, "jetstream { max_file: 1000000 },", "")
        for is_first in (True, False):
            if not is_first:
                position = leader.server.mark()
                self.call(client, "STREAM.LEADER.STEPDOWN.S", placement={"preferred": leader.name})
                leader.server.wait_for("new stream leader", after=position)
            sp.wait_until(lambda: leader.name != self.ask(client, "STREAM.INFO.S").get(
                "cluster", {}).get("leader", leader.name), "another leader")
            self.publish(client, "s.x", "stored")

    def test_a_server_in_lame_duck_mode_gets_nothing_new(self):
        nodes = self.start(top=ACCOUNTS + 'lame_duck_grace_period: "100s"\n')
        self.create(self.client, "S")
        duck, last_client = nodes[2], nodes[2].connect().sync()
        duck.server.signal(signal.SIGUSR2)
        duck.server.wait_for("Entering lame duck mode")
        sp.wait_until(lambda: self.leader(self.client, "S") is not duck, "its hand-over")
        self.ask(self.client, "INFO")  # collects a report from every server
        for name in "ABCD":
            self.assertNotEqual(self.create(self.client, name, 1)["cluster"]["leader"], duck.name)
            self.call(self.client, "STREAM.LEADER.STEPDOWN.S")
            self.publish(self.client, "s.x", "stored")
            self.assertIsNot(self.leader(self.client, "S"), duck)
        last_client.sync()

    def test_three_replicas_with_a_server_down(self):
        nodes = self.start()
        self.create(self.client, "ONE", 1, placement={"tags": ["zone:same"]})
        config = self.ask(self.client, "STREAM.INFO.ONE")["config"]
        self.publish(self.client, "one.x", "kept")
        holder = self.leader(self.client, "ONE")
        down = next(node for node in nodes if node is not holder)
        down.kill()
        client = holder.connect()
        self.wait_mesh([node for node in nodes if node is not down])
        self.ask(client, "STREAM.UPDATE.ONE", json.dumps(config | {"num_replicas": 3}),
                 until=lambda answer: answer.get("error", {}).get("err_code") != 10008)
        for name, storage in (("FILE", "file"), ("MEMORY", "memory")):
            self.create(client, name, storage=storage)
            self.publish(client, name.lower() + ".x", "kept")
        # The server that is up gets its copy without waiting for the other.
        self.ask(client, "STREAM.INFO.ONE", until=lambda answer: sorted(
            each["current"] for each in answer["cluster"].get("replicas", [])) == [False, True])
        down.start()
        for name in ("ONE", "FILE", "MEMORY"):
            self.wait_whole(client, name)
        holder.kill()
        for name in ("ONE", "FILE", "MEMORY"):
            self.assertEqual(self.read_all(down.connect(), name), {1: "kept"})

    def test_fewer_replicas_keep_the_leader_and_only_it_reports_pending(self):
        nodes = self.start()
        configs = {name: self.create(self.client, name)["config"] for name in "ABCD"}
        self.call(self.client, "CONSUMER.CREATE.A.C", stream_name="A", config={"durable_name": "C"})
        self.publish(self.client, "a.x", "waits")

        def pending(node):
            streams = node.server.get_json("/jsz?consumers=1&acc=APP")["account_details"][0]
            return next(((each["num_pending"], each.get("replica_pending", 0))
                         for stream in streams["stream_detail"]
                         for each in stream.get("consumer_detail", [])), ())
        sp.wait_until(lambda: sorted(map(pending, nodes)) == [(0, 1), (0, 1), (1, 0)], "one leader")
        metrics = "".join(node.server.get("/metrics")[2] for node in nodes)
        self.assertEqual(sorted(sp.re.findall(r"nats_consumer_num_pending{.*} (\d+)", metrics)),
                         ["0", "0", "1"])
        for name, config in configs.items():
            leader = self.leader(self.client, name)
            self.assertEqual(
                self.call(self.client, f"STREAM.UPDATE.{name}", **config | {"num_replicas": 1}), 0)
            info = self.ask(self.client, f"STREAM.INFO.{name}",
                            until=lambda answer: len(answer["cluster"]) == 2)
            self.assertEqual(info["cluster"]["leader"], leader.name)


if __name__ == "__main__":
    main()
