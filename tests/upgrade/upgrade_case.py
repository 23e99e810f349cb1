"""What the upgrade tests share: servers on given stores, and a summary of what a server holds."""

import json
import os
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "cluster"))
import bus_client  # noqa: E402
import cluster_case  # noqa: E402
import streams_test  # noqa: E402

sp, main = bus_client.sp, cluster_case.main
FIXTURES = os.path.join(HERE, "fixtures")
CENTURY_NS = 100 * 365 * 86400 * 10**9


class UpgradeCase(streams_test.StreamCase):
    def start_servers(self, count, store="max_file_store: 8MB", top=""):
        """Servers n1, n2, ... whose stores are the workspace's folders of these names."""
        if count > 1:
            return self.stream_mesh(count, top, store)
        node = self.node()
        node.store = os.path.join(self.workspace.path, node.name)
        node.configure(cluster=None,
                       top=f'jetstream {{ store_dir: "{node.store}", {store} }}\n{top}')
        node.start().server.wait_for("JetStream is ready")
        return [node]

    def must(self, client, request, body=None):
        return self.ask(client, request, "" if body is None else json.dumps(body),
                        until=lambda answer: "error" not in answer)

    def add_consumer(self, client, stream, name, **config):
        self.must(client, f"CONSUMER.CREATE.{stream}.{name}", {"stream_name": stream, "config": {
            "durable_name": name, "ack_policy": "explicit", **config}})

    def fetch(self, client, stream, consumer, *, ack):
        """The payload of the consumer's next message."""
        message = self.request(client, f"$JS.API.CONSUMER.MSG.NEXT.{stream}.{consumer}", "1",
                               wait_s=sp.DEADLINE_S)
        self.assertIsNotNone(message)
        if ack:
            self.assertIsNotNone(self.request(client, message.reply, "+ACK", wait_s=sp.DEADLINE_S))
        return message.payload.decode()

    def summary(self, client, stream):
        """State, messages and consumer positions, as JSON holds them."""
        state = self.must(client, f"STREAM.INFO.{stream}")["state"]
        consumers = self.must(client, f"CONSUMER.LIST.{stream}")["consumers"]
        return json.loads(json.dumps({
            "state": {key: state[key] for key in ("messages", "bytes", "first_seq", "last_seq")},
            "messages": self.read_messages(client, state, stream),
            "consumers": {each["name"]: [each["delivered"]["stream_seq"],
                                         each["ack_floor"]["stream_seq"], each["num_ack_pending"],
                                         each["num_pending"]] for each in consumers}}))

    def force_checkpoints(self, client, replicas):
        self.create(client, "FILLER", replicas, max_msgs=1)
        for _ in range(100):
            self.publish(client, "filler.a", "x" * 30_000)
        self.must(client, "STREAM.DELETE.FILLER")

    def lead_from(self, node, stream):
        """Makes the node the stream's leader, so that answers come from its replica."""
        client = node.connect()

        def leads():
            if self.leader(client, stream) is node:
                return True
            self.request(client, f"$JS.API.STREAM.LEADER.STEPDOWN.{stream}",
                         json.dumps({"placement": {"preferred": node.name}}))
            return False
        sp.wait_until(leads, f"{node.name} to lead {stream}", 60)
        return client
