"""Admission, reloaded limits, trace-only messages and JetStream across accounts and shards."""

import json
import os
import shutil
import signal

from bus_client import ConnectionEnded, deliveries, wait_interest
from cluster_case import main, need_root, sp
from streams_test import StreamCase

SYSTEM_ONLY = "accounts { $SYS { users: [{user: sys, password: sys}] } }\n"
IMPORTS = """accounts {
  A { jetstream: enabled, users: [{user: a, password: a}]
      exports: [{stream: "d.>"}, {service: "$JS.API.>", response: stream},
                {service: "$JS.ACK.>"}, {service: "s.>"}] }
  B { users: [{user: b, password: b}]
      imports: [{stream: {account: A, subject: "d.>"}, prefix: from}
                {service: {account: A, subject: "$JS.API.>"}}
                {service: {account: A, subject: "$JS.ACK.>"}}
                {service: {account: A, subject: "s.>"}}] }
}
no_auth_user: a
"""
# A put matches both imports. B may not publish to its own inboxes, so its replies are restricted.
BUCKETS = """accounts {
  A { jetstream: enabled, users: [{user: a, password: a}]
      exports: [{service: "$JS.API.>"}, {service: "$KV.>"}, {service: orders}] }
  B { users: [{user: b, password: b, permissions: {publish: "far.>"}}]
      imports: [{service: {account: A, subject: "$JS.API.>"}, to: "far.>"}
                {service: {account: A, subject: "$KV.>"}, to: "far.$KV.>"}
                {service: {account: A, subject: orders}, to: far.orders}] }
}
no_auth_user: a
"""


def is_open(client):
    try:
        client.sync()
    except (ConnectionEnded, OSError):
        return False
    return True


class ServerCase(StreamCase):
    def store(self, node):
        return f'jetstream {{ store_dir: "{os.path.join(self.workspace.path, node.name)}" }}\n'

    def single(self, top):
        node = self.node()
        return node.configure(cluster=None, top=self.store(node) + top).start()

    def reload(self, node, top):
        mark = node.server.mark()
        node.configure(cluster=None, top=self.store(node) + top).server.signal(signal.SIGHUP)
        node.server.wait_for("Reloaded server configuration", after=mark)

    def leaf_of(self, port, login=""):
        top = f'leafnodes {{ remotes: [{{url: "nats://{login}127.0.0.1:{port}"}}] }}'
        return self.node().configure(cluster=None, top=top).start()

    def wait_leaf_count(self, hub, count):
        sp.wait_until(lambda: hub.server.get_json("/leafz")["leafnodes"] == count,
                      f"{count} leaf nodes")


class Admission(ServerCase):
    def account(self, node, user=None, **options):
        try:
            return node.connect(user, **options).sync().info["remote_account"]
        except (ConnectionEnded, OSError):
            return None

    def test_only_a_system_account_admits_anonymous_clients(self):
        node = self.single(SYSTEM_ONLY)
        self.assertEqual([self.account(node), self.account(node, "sys"), self.account(node, "old"),
                          self.account(node, auth_token="old")], ["$G", "$SYS", None, None])
        client = node.connect()
        self.assertEqual(client.info["api_lvl"], self.ask(client, "INFO")["api"]["level"])
        self.create(client, replicas=1)
        self.reload(node, SYSTEM_ONLY + "max_payload: 1000")
        self.assertTrue(is_open(client))
        if node.is_rubus:
            node.server.wait_for("anonymous clients are admitted")
            self.reload(node, SYSTEM_ONLY + "authorization {}")
            sp.wait_until(lambda: not is_open(client), "the anonymous client to be closed")

    def test_a_no_break_space_before_a_value_is_reported(self):
        node = self.single("server_tags:\u00a0ssd")
        node.server.wait_for('"server_tags" has a no-break space')

    def test_any_other_authentication_refuses_them(self):
        for top in (SYSTEM_ONLY + "authorization {}", SYSTEM_ONLY.replace("$SYS", "A {}, $SYS"),
                    SYSTEM_ONLY.replace("$SYS", "SYS")):
            self.assertIsNone(self.account(self.single(top)), top)

    def test_leftover_credentials_lead_to_the_global_account_only(self):
        node = self.single(SYSTEM_ONLY + "ignore_unknown_credentials: true")
        self.assertEqual([self.account(node, "old"), self.account(node, auth_token="sys"),
                          self.account(node, "sys", password="wrong"), self.account(node, "sys")],
                         ["$G", "$G", None, "$SYS"])
        for more in ("no_auth_user: sys", "authorization {}"):
            file = self.workspace.file(
                "refused.conf", f"{SYSTEM_ONLY}ignore_unknown_credentials: true\n{more}\n")
            code, _, errors = sp.run_to_exit(node.binary, ["-t", "-c", file])
            self.assertEqual(code, 1)
            self.assertIn("ignore_unknown_credentials requires", errors)


class ReloadedLimits(ServerCase):
    ACCOUNT = "accounts { A { users: [{user: a, password: a}], limits { %s } } }\n"

    def test_connections_above_a_lowered_limit_are_closed(self):
        for top in ("%s", self.ACCOUNT):
            node = self.single(top % "max_connections: 10")
            clients = [node.connect("a").sub("x").sync() for _ in range(6)]
            self.reload(node, top % "max_connections: 3")
            sp.wait_until(lambda clients=clients: sum(map(is_open, clients)) == 3, "three clients")

    def test_subscription_and_payload_limits_apply_to_open_connections(self):
        node = self.single(self.ACCOUNT % "")
        few, many = node.connect("a").sub("x").sync(), node.connect("a")
        many.sub("x", "1").sub("x", "2").sub("x", "3").sync()
        self.reload(node, self.ACCOUNT % "max_subscriptions: 2, max_payload: 10")
        with self.assertRaisesRegex(ConnectionEnded, "maximum subscriptions exceeded"):
            many.message()
        self.assertTrue(is_open(few))
        sp.wait_until(lambda: not is_open(few.pub("y", "x" * 11)), "the payload limit")

    def test_leaf_nodes_above_a_lowered_limit_are_closed(self):
        port = sp.free_port()
        top = f'leafnodes {{ listen: "127.0.0.1:{port}" }}\n' + self.ACCOUNT
        hub = self.single(top % "")
        for _ in range(2):
            self.leaf_of(port, "a:a@")
        self.wait_leaf_count(hub, 2)
        self.reload(hub, top % "max_leafnodes: 1")
        self.wait_leaf_count(hub, 1)


class Messages(ServerCase):
    def test_a_subscription_confirmed_by_pong_misses_nothing(self):
        node = self.single("")
        reader, writer = node.connect().sub("end", "end").sync(), node.connect()
        for number in range(300):
            reader.sub(f"x.{number}", str(number)).sync()
            writer.send(f"PUB x.{number} 0\r\n\r\nPUB end 0\r\n\r\n")
            self.assertEqual(reader.message().subject, f"x.{number}")
            reader.message()

    def consume(self, reader, name, **config):
        """Reads and acknowledges the stream's only message."""
        body = {"stream_name": "S",
                "config": {"durable_name": name, "ack_policy": "explicit", **config}}
        reader.sub(f"created.{name}", f"c{name}").pub(
            f"$JS.API.CONSUMER.CREATE.S.{name}", json.dumps(body), reply=f"created.{name}")
        got = {m.sid: m for m in (reader.message() for _ in range(2 if config else 1))}
        self.assertNotIn("error", json.loads(got.pop(f"c{name}").payload))
        message = got["push"] if config else sp.wait_until(
            lambda: self.request(reader, f"$JS.API.CONSUMER.MSG.NEXT.S.{name}", "1"), "a message")
        self.assertEqual((message.subject, message.headers, message.payload), ("s.x", b"", b"one"))
        self.assertRegex(message.reply, rf"^\$JS\.ACK\.S\.{name}(\.\d+){{5}}$")
        self.assertIsNotNone(self.request(reader, message.reply))
        self.assertEqual(self.ask(reader, f"CONSUMER.INFO.S.{name}")["ack_floor"]["stream_seq"], 1)

    def check_imports(self, readers, replicas):
        self.create(readers[0], replicas=replicas)
        self.publish(readers[0], "s.x", "one")
        for number, reader in enumerate(readers):
            reader.sub(f"none{number}", "none").pub(
                "$JS.API.CONSUMER.MSG.NEXT.S.missing", "1", reply=f"none{number}")
            self.assertRegex(reader.message().headers, b"^NATS/1.0 503")
            reader.sub(f"from.d.{number}", "push").sync()
            self.consume(reader, f"push{number}", deliver_subject=f"d.{number}")
            self.consume(reader, f"pull@{number}")

    def test_another_account_consumes_on_one_server(self):
        self.check_imports(self.clients([self.single(IMPORTS)] * 2, "b"), 1)

    def test_another_account_consumes_through_every_server(self):
        self.check_imports(self.clients(self.stream_mesh(top=IMPORTS), "b"), 3)

    def test_the_audit_shows_only_the_account_of_an_import_that_shares_nothing(self):
        nodes = self.stream_mesh(top=IMPORTS)
        self.create(nodes[0].connect())
        self.wait_whole(nodes[0].connect())
        watcher = nodes[0].connect().sub("$JS.EVENT.ADVISORY.API")
        for node in nodes:
            self.assert_bus_works(node.connect(), watcher)
        for guest in self.clients(nodes, "b"):
            self.ask(guest, "STREAM.PURGE.S")
            client = json.loads(watcher.message().payload)["client"]
            self.assertEqual((client["acc"], client["svc"]), ("B", "A"))
            self.assertFalse({"user", "host", "name", "id"} & set(client), client)

    def put_across_accounts(self, nodes):
        self.create(nodes[0].connect(), "KV_B", len(nodes), subjects=["$KV.B.>", "orders"])
        sequence = 0
        for guest in self.clients(nodes * 2, "b"):
            sp.wait_until(lambda c=guest: self.request(c, "far.STREAM.INFO.KV_B"), "the import")
            for subject in ("far.$KV.B.k", "far.orders"):
                sequence += 1
                reply = sp.wait_until(lambda c=guest, s=subject: self.request(c, s, "v"), "a reply")
                self.assertEqual(json.loads(reply.payload), {"stream": "KV_B", "seq": sequence})
            self.assertIn(b"is not supported", self.request(guest, "far.STREAM.UNKNOWN").payload)

    def test_another_account_puts_on_one_server(self):
        self.put_across_accounts([self.single(BUCKETS)])

    def test_another_account_puts_through_every_server(self):
        self.put_across_accounts(self.stream_mesh(top=BUCKETS))

    def test_an_abandoned_pull_of_another_account_takes_no_message(self):
        reader = self.clients([self.single(IMPORTS)] * 2, "b")[1]  # on the second shard, if any
        self.create(reader, replicas=1)
        self.ask(reader, "CONSUMER.CREATE.S.C", json.dumps(
            {"stream_name": "S", "config": {"durable_name": "C", "ack_policy": "explicit"}}))
        reader.sub("gone", "gone").pub("$JS.API.CONSUMER.MSG.NEXT.S.C", "1", reply="gone")
        self.ask(reader, "CONSUMER.INFO.S.C", until=lambda info: info["num_waiting"] == 1)
        self.publish(reader.unsub("gone"), "s.x", "one")
        message = self.request(reader, "$JS.API.CONSUMER.MSG.NEXT.S.C", "1", wait_s=10)
        self.assertRegex(message.reply, r"^\$JS\.ACK\.S\.C\.1\.1\.1\.")

    def test_a_trace_only_message_is_neither_delivered_nor_stored(self):
        node = self.single(IMPORTS)
        owner, reader = node.connect("a"), node.connect("a").sub("s.>").sync()
        self.create(owner, replicas=1)
        for client in (owner, node.connect("b")):
            client.sub("events").pub("s.x", "probe", headers=(
                b"NATS/1.0\r\nNats-Trace-Dest: events\r\nNats-Trace-Only: True\r\n\r\n"))
            self.assertEqual(json.loads(client.message().payload)["events"][0]["subj"], "s.x")
        self.assertEqual(self.publish(owner, "s.x", "real")[0]["seq"], 1)
        wait_interest(reader, owner)
        self.assertEqual([message.payload for message in deliveries(reader, owner)], [b"real"])

    def test_text_that_is_not_utf8_reaches_no_document(self):
        node = self.single('server_tags: ["k\\xfcche"]\n')
        client = node.connect()
        self.create(client, replicas=1)
        body = b'{"stream_name":"S","config":{}}'
        client.sub("reply").send(b"SUB k\xfcche 9\r\nPUB $JS.API.CONSUMER.CREATE.S.k\xfcche reply "
                                 b"%d\r\n%s\r\n" % (len(body), body))
        self.assertIn("error", json.loads(client.message().payload))
        for path in ("/metrics", "/varz", "/connz?subs=1", "/subsz?subs=1", "/jsz?consumers=1"):
            status, _, text = node.server.get(path)  # decodes strictly
            self.assertEqual(status, 200, text)


class Bootstrap(ServerCase):
    def start(self, *routes):
        nodes = [self.node() for _ in routes]
        for node, named in zip(nodes, routes, strict=True):
            node.configure(routes=[nodes[at].url for at in named], top=self.store(node)).launch()
        for node in nodes:
            node.server.wait_ready()
        return nodes

    def test_one_seed_route_is_enough(self):
        client = self.start([1], [0], [0])[2].connect()
        answer = self.ask(client, "STREAM.CREATE.S", '{"name":"S","num_replicas":3}',
                          until=lambda answer: "error" not in answer)
        self.assertEqual(len(answer["cluster"]["replicas"]), 2)

    def test_an_intact_server_refuses_a_second_cluster_and_keeps_its_streams(self):
        nodes = self.start([1], [0], [0])
        client = nodes[2].connect()
        self.ask(client, "STREAM.CREATE.S", '{"name":"S","subjects":["s"],"num_replicas":3}',
                 until=lambda answer: "error" not in answer)
        self.publish(client, "s", "kept", 1)
        for node in nodes:
            sp.wait_until(lambda node=node: node.server.get_json("/jsz")["messages"] == 1, "a copy")
        self.publish(client, "s", "kept too", 2)
        stores = [os.path.join(self.workspace.path, node.name) for node in nodes[:2]]
        for node in nodes:
            node.kill()
        for node, store in zip(nodes, stores, strict=False):
            shutil.move(store, f"{store}.away")
            node.start()
        self.ask(nodes[0].connect(), "STREAM.CREATE.N", '{"name":"N","num_replicas":2}',
                 until=lambda answer: "error" not in answer)
        nodes[2].start()
        self.wait_log(nodes, "refuses server .*bootstrapped separately")
        for node in nodes[:2]:
            node.kill()
        shutil.rmtree(stores[0])
        shutil.move(f"{stores[0]}.away", stores[0])
        nodes[0].start()  # its quorum needs the server that met the second cluster
        self.assertEqual(list(self.read_all(nodes[2].connect(), "S").values()),
                         ["kept", "kept too"])

    def test_a_route_to_a_server_without_jetstream_is_no_obstacle(self):
        nodes = [self.node() for _ in range(4)]
        for node in nodes:
            node.configure(routes=[each.url for each in nodes],
                           top="" if node is nodes[0] else self.store(node)).start()
        client = nodes[1].connect()
        self.ask(client, "STREAM.CREATE.S", '{"name":"S","num_replicas":3}',
                 until=lambda answer: "error" not in answer)

    def test_a_name_may_also_have_an_ipv6_address(self):
        need_root("a hosts file of its own for each server")
        hosts = self.workspace.file("hosts", "127.0.0.1 both.test\n::1 both.test\n")
        wrap = ["unshare", "-m", "sh", "-c", f'mount --bind {hosts} /etc/hosts && exec "$@"', "sh"]
        nodes = [self.node(wrap=wrap) for _ in range(3)]
        routes = [node.url.replace("127.0.0.1", "both.test") for node in nodes]
        for node in nodes:
            node.configure(routes=routes, top=self.store(node)).start()
        self.ask(nodes[0].connect(), "STREAM.CREATE.S", '{"name":"S","num_replicas":3}',
                 until=lambda answer: "error" not in answer)

    def test_every_server_names_the_setting_if_the_routes_are_ambiguous(self):
        for node in self.start([], [], [0, 1]):
            node.server.wait_for("cannot bootstrap: .*'jetstream_peers'")
            self.assertIn("'jetstream_peers'", node.server.get("/healthz")[2])


if __name__ == "__main__":
    main()
