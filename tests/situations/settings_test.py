"""Streams where a setting meets another feature. nats-server passes the same tests."""

import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "cluster"))
from cluster_case import main, sp
from streams_test import StreamCase


class Situation(StreamCase):
    def server(self, settings=""):
        store = self.workspace.file("store")
        top = f'jetstream {{ store_dir: "{store}"\n{settings} }}'
        return self.node().configure(cluster=None, top=top).start().connect()

    def refusal(self, client, request, **config):
        return self.ask(client, request, json.dumps(config)).get("error", {}).get("err_code")

    def placed(self, client, name, **config):
        """The servers of a new stream. nats-server refuses until its peers have reported."""
        body = json.dumps({"name": name, **config})
        group = self.ask(client, f"STREAM.CREATE.{name}", body, lambda a: "cluster" in a)["cluster"]
        return {group["leader"], *(each["name"] for each in group.get("replicas", []))}


class OneServer(Situation):
    def test_a_storage_limit_of_zero_refuses_a_stream_without_a_size(self):
        client = self.server("max_memory_store: 0, max_file_store: 0")
        for storage, code in ("file", 10047), ("memory", 10028):
            self.assertEqual(self.refusal(client, "STREAM.CREATE.S", name="S", storage=storage),
                             code)

    def test_a_scheduled_message_stops_the_schedule_on_its_target(self):
        client = self.server()
        self.create(client, replicas=1, allow_msg_schedules=True)

        def schedule(subject, pattern, target):
            headers = f"NATS/1.0\r\nNats-Schedule: {pattern}\r\nNats-Schedule-Target: {target}"
            client.pub(subject, headers=headers.encode() + b"\r\n\r\n")

        def count(subject):
            info = self.ask(client, "STREAM.INFO.S", '{"subjects_filter": ">"}')
            return info["state"].get("subjects", {}).get(subject, 0)
        schedule("s.replaced", "@every 3s", "s.never")
        schedule("s.first", "@at 2001-01-01T00:00:00Z", "s.replaced")
        schedule("s.clock", "@every 4s", "s.later")
        sp.wait_until(lambda: count("s.later"), "the last schedule to run")
        self.assertEqual((count("s.replaced"), count("s.never")), (2, 0))


class ThreeServers(Situation):
    def test_placement_avoids_excluded_tags_and_servers_without_that_storage(self):
        nodes = [self.node() for _ in range(3)]
        for node in nodes:
            memory = "0" if node is nodes[0] else "8MB"
            node.configure(routes=[each.url for each in nodes], top=(
                f'server_tags: ["{node.name}"]\njetstream {{ max_memory_store: {memory}, '
                f'store_dir: "{self.workspace.file(node.name)}" }}')).launch()
        nodes[0].server.wait_ready()
        client = nodes[0].connect()
        self.assertEqual(len(self.placed(client, "ALL", num_replicas=3)), 3)
        self.assertEqual(self.placed(client, "A", placement={"tags": ["!n1", "!n2"]}), {"n3"})
        self.assertEqual(self.placed(client, "B", num_replicas=2, placement={"tags": ["!n3"]}),
                         {"n1", "n2"})
        self.assertEqual(self.refusal(client, "STREAM.UPDATE.ALL", name="ALL", num_replicas=3,
                                      placement={"tags": ["!n1"]}), 10005)
        for name in "MN" if nodes[0].is_rubus else "":  # nats-server takes 0 for "unknown" here
            self.assertEqual(self.placed(client, name, num_replicas=2, storage="memory"),
                             {"n2", "n3"})

    def test_a_stream_whose_only_server_is_down_is_reported_offline(self):
        nodes = self.stream_mesh()
        (name,) = self.placed(nodes[0].connect(), "S")
        next(each for each in nodes if each.name == name).server.stop()
        client = next(each for each in nodes if each.name != name).connect()
        for request, body in ("INFO", ""), ("UPDATE", '{"name": "S", "num_replicas": 3}'):
            self.ask(client, f"STREAM.{request}.S", body,
                     lambda answer: answer.get("error", {}).get("err_code") == 10118)


if __name__ == "__main__":
    main()
