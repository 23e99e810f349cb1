"""MQTT clients and sources keep working while a cluster rolls from RUBUS_OLD, a 268c6f26."""

import os

from feature_fixture import MQTT_LISTENER, FeatureFixture
from upgrade_case import cluster_case, main, sp


class RollingFeatures(FeatureFixture):
    def setUp(self):
        super().setUp()
        self.new, cluster_case.SERVERS[0] = cluster_case.SERVERS[0], os.environ["RUBUS_OLD"]
        self.addCleanup(cluster_case.SERVERS.__setitem__, 0, self.new)
        self.start_servers(3, top=MQTT_LISTENER)
        self.create(self.nodes[0].connect(), "FIRST")
        self.wait_feature_level(self.nodes)
        self.old_level = self.feature_level(self.nodes[0])

    def roll(self, between=lambda: None):
        for node in self.nodes:
            self.wait_whole(node.connect(), "FIRST")
            node.server.stop()
            node.binary = self.new
            node.start()
            sp.wait_until(lambda node=node: node.rollout()[0] == 200, f"{node.name} ready", 60)
            between()
        self.wait_feature_level(self.nodes, above=self.old_level)
        between()

    def test_mqtt_messages_reach_every_kind_of_subscriber_on_every_server(self):
        sent = []

        def exchange():
            watchers = [self.mqtt(f"watcher-{node.name}", clean=True, node=node)
                        .subscribe("home/lamp") for node in self.nodes]
            for watcher in watchers if sent else ():
                watcher.message(payload=sent[-1], retain=True)
            for node in self.nodes:  # the earlier release's SUBACK does not wait for other servers
                for other in self.nodes:
                    self.assert_bus_works(node.connect(), other.connect())
            for node in self.nodes:
                sent.append(b"%d" % len(sent))
                self.mqtt("device", clean=True, node=node).publish(
                    "home/lamp", sent[-1], retain=True).disconnect()
                for watcher in watchers:
                    watcher.message(payload=sent[-1])
            for watcher in watchers:
                watcher.quiet().disconnect()
        self.mqtt("offline").subscribe("home/lamp").disconnect()
        exchange()
        self.roll(exchange)
        self.mqtt("offline").receives(*sent)

    def test_the_consumer_at_an_interest_origin_is_adopted(self):
        client = self.nodes[0].connect()
        for name in ("ORIGIN", "OTHER"):
            self.create(client, name, retention="interest")
        config = self.create(client, "ALL", subjects=[], sources=[{"name": "ORIGIN"}], max_msgs=1,
                             discard="new")["config"]
        before = self.ask(client, "CONSUMER.NAMES.ORIGIN",
                          until=lambda answer: answer.get("consumers"))["consumers"]
        for number in range(20):
            self.publish(client, "origin.a", str(number))
        self.wait_last_sequence(client, "ALL", 1)
        self.roll()
        client = self.nodes[0].connect()
        self.must(client, "STREAM.UPDATE.ALL", {
            **config, "max_msgs": -1, "sources": [{"name": "OTHER"}, {"name": "ORIGIN"}]})
        self.wait_last_sequence(client, "ALL", 20)
        self.assertEqual(list(self.read_all(client, "ALL").values()), [str(n) for n in range(20)])
        self.assertEqual(self.must(client, "CONSUMER.NAMES.ORIGIN")["consumers"], before)
        self.ask(client, "STREAM.INFO.ORIGIN",
                 until=lambda info: info.get("state", {}).get("messages") == 0)


if __name__ == "__main__":
    main()
