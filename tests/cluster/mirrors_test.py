"""Mirrors and sources. The tests of Domains also run with nats-server on either side."""

import base64
import json
import shutil

from cluster_case import main, sp
from streams_test import StreamCase

ACCOUNTS = """
accounts {
  A { jetstream: enabled, users: [{user: a, password: a}], exports: [
    {service: "$JS.API.CONSUMER.>"}, {service: "$JS.FC.>"}, {stream: "to.b.>"}] }
  B { jetstream: enabled, users: [{user: b, password: b}], imports: [
    {service: {account: A, subject: "$JS.API.CONSUMER.>"}, to: "A.API.CONSUMER.>"},
    {service: {account: A, subject: "$JS.FC.>"}}, {stream: {account: A, subject: "to.b.>"}}] }
}
no_auth_user: a
"""


class CopyCase(StreamCase):
    def alone(self, store="", top=""):
        node = self.node()
        folder = self.workspace.file(node.name)
        return node.configure(cluster=None,
                              top=f'jetstream {{ store_dir: "{folder}", {store} }}\n{top}').start()

    def copy(self, client, name, replicas=1, **config):
        return self.create(client, name, replicas, subjects=[], **config)["config"]

    def fill(self, client, subject, payloads):
        for payload in payloads:
            self.publish(client, subject, payload, sp.random.getrandbits(64))

    def wait_count(self, client, name, count):
        return self.ask(client, f"STREAM.INFO.{name}",
                        until=lambda info: info.get("state", {}).get("messages") == count)

    def expect(self, client, name, payloads):
        self.wait_count(client, name, len(payloads))
        self.assertEqual(list(self.read_all(client, name).values()), list(payloads))

    def get(self, client, name, sequence):
        return self.ask(client, f"STREAM.MSG.GET.{name}", json.dumps({"seq": sequence}))["message"]

    def update(self, client, config, **changes):
        answer = self.ask(client, f"STREAM.UPDATE.{config['name']}", json.dumps(config | changes))
        self.assertNotIn("error", answer)


class Local(CopyCase):
    def test_a_mirror_does_not_drain_a_recreated_work_queue(self):
        node = self.alone()
        client = node.connect()
        consumer = {"name": "C", "deliver_subject": "to.mirror"}

        def create_origin(payloads):
            self.create(client, "Q", 1, retention="workqueue")
            self.fill(client, "q.a", payloads)
            self.ask(client, "CONSUMER.CREATE.Q.C", json.dumps({"stream_name": "Q", "config": {
                "durable_name": "C", "ack_policy": "flow_control", **consumer}}))
        create_origin("ab")
        self.copy(client, "M", mirror={"name": "Q", "consumer": consumer})
        self.expect(client, "M", "ab")
        self.ask(client, "STREAM.DELETE.Q")
        create_origin("c")
        node.kill()
        client = node.start().connect()
        self.ask(client, "STREAM.INFO.M", until=lambda info: "ahead of its origin" in str(info))
        self.expect(client, "Q", "c")

    def test_a_mirror_skips_no_message_of_a_recreated_origin(self):
        node = self.alone()
        client = node.connect()
        self.create(client, "S", 1)
        self.fill(client, "s.a", "abc")
        self.copy(client, "M", mirror={"name": "S"})
        self.copy(client, "T", sources=[{"name": "S", "opt_start_seq": 3}])
        self.expect(client, "M", "abc")
        self.expect(client, "T", "c")
        self.ask(client, "STREAM.DELETE.S")
        self.create(client, "S", 1)
        self.fill(client, "s.a", "defg")
        for _ in range(2):
            node.kill()
            client = node.start().connect()
            self.ask(client, "STREAM.INFO.M", until=lambda info: "at sequence 1;" in str(info))
            self.expect(client, "M", "abc")
            self.expect(client, "T", "cdefg")
        self.ask(client, "STREAM.PURGE.S", '{"seq":4}')
        node.kill()
        self.expect(node.start().connect(), "M", "abcg")

    def test_filters_transforms_start_points_and_promotion(self):
        client = self.alone().connect()
        self.create(client, "S", 1, first_seq=1001)
        for letter in "abab":
            self.fill(client, "s." + letter, letter)
        config = self.copy(client, "M", mirror={"name": "S", "filter_subject": "s.b"})
        self.copy(client, "SEQ", mirror={"name": "S", "opt_start_seq": 1004})
        self.copy(client, "T", sources=[{
            "name": "S", "opt_start_time": self.get(client, "S", 1002)["time"],
            "subject_transforms": [{"src": "s.*", "dest": "t.{{ wildcard(1) }}"}]}])
        for name, payloads in (("M", "bb"), ("SEQ", "b"), ("T", "bab")):
            self.expect(client, name, payloads)
        self.assertEqual(self.get(client, "M", 1004), self.get(client, "S", 1004))
        self.assertEqual(self.get(client, "T", 1)["subject"], "t.b")
        self.assertIn(b"Nats-Stream-Source: S 1002 s.* t.{{wildcard(1)}} s.b ",
                      base64.b64decode(self.get(client, "T", 1)["hdrs"]))
        self.update(client, config, mirror=None, subjects=["m"])
        self.fill(client, "s.b", "x")
        self.assertEqual(self.publish(client, "m", "own")[0]["seq"], 1005)

    def test_a_full_or_purged_copy_neither_skips_nor_repeats(self):
        node = self.alone()
        client = node.connect()
        self.create(client, "S", 1)
        self.fill(client, "s.a", "abc")
        self.copy(client, "T", sources=[{"name": "S"}], max_msgs=2, discard="new")
        self.assertEqual(self.wait_count(client, "T", 2)["sources"][0]["error"]["err_code"], 10077)
        self.ask(client, "STREAM.PURGE.T")
        node.kill()
        self.expect(node.start().connect(), "T", "c")

    def test_counters_add_up(self):
        client = self.alone().connect()
        for name in "AB":
            self.create(client, name, 1, allow_msg_counter=True)
            for _ in range(2):
                self.request(client, name.lower() + ".n", "", b"NATS/1.0\r\nNats-Incr: 2\r\n\r\n")
        self.copy(client, "T", allow_msg_counter=True, sources=[
            {"name": name, "subject_transforms": [{"src": name.lower() + ".n", "dest": "n"}]}
            for name in "AB"])
        self.expect(client, "T", [f'{{"val":"{total}"}}' for total in (2, 4, 6, 8)])

    def test_across_accounts_and_nodes(self):
        nodes = self.stream_mesh(top=ACCOUNTS)
        own, other = nodes[0].connect(), nodes[1].connect("b")
        self.create(own, allow_direct=True)
        self.fill(own, "s.a", ["x" * 500_000] * 10 + ["last"])  # needs flow control
        self.copy(other, "M", 3,
                  mirror={"name": "S", "external": {"api": "A.API", "deliver": "to.b"}})
        self.copy(own, "M", mirror={"name": "S"})
        for client in (own, other):
            self.wait_count(client, "M", 11)
            self.assertEqual(self.get(client, "M", 11), self.get(own, "S", 11))
        self.assertEqual(len(self.ask(own, "STREAM.INFO.S")["alternates"]), 2)
        self.ask(own, "STREAM.DELETE.S")
        answer = sp.wait_until(lambda: self.request(own, "$JS.API.DIRECT.GET.S.s.a"), "the mirror")
        self.assertEqual(answer.payload, b"last")


class Domains(CopyCase):
    def setUp(self):
        super().setUp()
        port = sp.free_port()
        self.hub = self.alone("domain: hub", f'leafnodes {{ listen: "127.0.0.1:{port}" }}')
        self.leaf = self.alone("domain: leaf",
                               f'leafnodes {{ remotes: [{{url: "nats://127.0.0.1:{port}"}}] }}')
        self.there, self.here = self.hub.connect(), self.leaf.connect()
        sp.wait_until(lambda: self.request(self.here, "$JS.hub.API.INFO"), "the leaf connection")

    def origin(self, name, **more):
        return {"name": name, "external": {"api": "$JS.hub.API"}, **more}

    def test_copies_resume_after_a_restart(self):
        self.create(self.there, "S", 1)
        for name in "QD":
            self.create(self.there, name, 1, retention="workqueue")
        consumer = {"name": "C", "deliver_subject": "to.leaf"}
        self.ask(self.there, "CONSUMER.CREATE.D.C", json.dumps({"stream_name": "D", "config": {
            "durable_name": "C", "ack_policy": "flow_control", **consumer}}))
        self.copy(self.here, "M", mirror=self.origin("S"))
        self.copy(self.here, "TS", sources=[self.origin("S")])
        self.copy(self.here, "TQ", sources=[self.origin("Q")])
        self.copy(self.here, "MD", mirror=self.origin("D", consumer=consumer))
        for payloads in ("ab", "abcd"):
            for subject in ("s.a", "q.a", "d.a"):
                self.fill(self.there, subject, payloads[-2:])
            if payloads == "abcd":
                self.here = self.leaf.start().connect()
            for name in ("M", "TS", "TQ", "MD"):
                self.expect(self.here, name, payloads)
            if payloads == "ab":
                self.leaf.kill()
        self.assertEqual(self.get(self.here, "M", 4), self.get(self.there, "S", 4))
        for name in "QD":
            self.wait_count(self.there, name, 0)
        self.ask(self.here, "STREAM.DELETE.TQ")
        self.ask(self.there, "STREAM.INFO.Q", until=lambda a: a["state"]["consumer_count"] == 0)

    def test_a_recreated_source_is_copied_from_its_start(self):
        if not self.leaf.is_rubus:
            self.skipTest("nats-server needs API level 5 of the origin for this")
        self.create(self.there, "S", 1)
        self.fill(self.there, "s.a", "ab")
        self.copy(self.here, "T", sources=[self.origin("S")])
        self.expect(self.here, "T", "ab")
        self.ask(self.there, "STREAM.DELETE.S")
        self.create(self.there, "S", 1)
        self.fill(self.there, "s.a", "c")
        self.expect(self.here, "T", "abc")

    def test_a_source_continues_an_origin_that_started_once_without_its_store(self):
        if not (self.leaf.is_rubus and self.hub.is_rubus):
            self.skipTest("nats-server copies the returning origin from its start")
        store = self.workspace.file(self.hub.name)
        self.create(self.there, "S", 1)
        self.fill(self.there, "s.a", "ab")
        self.copy(self.here, "T", sources=[self.origin("S")])
        self.expect(self.here, "T", "ab")
        self.hub.kill()
        shutil.move(store, f"{store}.away")
        self.there = self.hub.start().connect()
        self.create(self.there, "S", 1)
        self.fill(self.there, "s.a", "c")
        self.expect(self.here, "T", "abc")
        self.hub.kill()
        shutil.rmtree(store)
        shutil.move(f"{store}.away", store)
        self.fill(self.hub.start().connect(), "s.a", "d")
        self.expect(self.here, "T", "abcd")

    def test_a_source_follows_an_origin_that_lost_its_last_messages(self):
        if not (self.leaf.is_rubus and self.hub.is_rubus):
            self.skipTest("nats-server skips the reused sequences")
        store = self.workspace.file(self.hub.name)

        def publish_and_expect(payloads, copies):
            for name in "SQ":
                self.fill(self.there, f"{name.lower()}.a", payloads)
            for name in "SQ":
                self.expect(self.here, f"T{name}", copies)

        for name, retention in (("S", "limits"), ("Q", "workqueue")):
            self.create(self.there, name, 1, retention=retention)
            self.copy(self.here, f"T{name}", sources=[self.origin(name)])
        publish_and_expect("a", "a")
        shutil.copytree(store, f"{store}.image")
        publish_and_expect("bcd", "abcd")
        self.hub.kill()
        shutil.rmtree(store)
        shutil.move(f"{store}.image", store)
        self.there = self.hub.start().connect()
        self.fill(self.there, "s.a", "ef")
        self.fill(self.there, "q.a", "efghi")  # beyond the source's position
        self.expect(self.here, "TS", "abcdef")
        self.expect(self.here, "TQ", "abcdefghi")

    def test_a_server_asks_only_for_the_acks_of_its_streams(self):
        self.create(self.here, "S", 1)
        self.ask(self.here, "CONSUMER.CREATE.S.C", json.dumps({"stream_name": "S", "config": {
            "durable_name": "C", "ack_policy": "explicit"}}))

        def ack_interest():
            page = json.loads(sp.http_get(self.hub.monitor_port, "/leafz?subs=1")[2])
            return [each for each in page["leafs"][0]["subscriptions_list"]
                    if each.startswith(("$JS.ACK.", "$JS.FC."))]

        sp.wait_until(ack_interest, "the leaf node's interest")
        self.assertEqual([each for each in ack_interest() if ".S." not in each], [])

    def test_added_headers_do_not_break_the_leaf_connection(self):
        if not self.hub.is_rubus:
            self.skipTest("nats-server sends more than max_payload")
        large = "x" * (1 << 20)
        self.create(self.there, "S", 1, republish={"src": "s.>", "dest": "out.>"})
        self.copy(self.there, "T", sources=[{"name": "S"}])
        self.copy(self.here, "M", mirror=self.origin("T"))
        reader = self.leaf.connect().sub("out.>", "out")
        self.request(reader, "$JS.hub.API.INFO")  # the hub has the subscription now
        self.fill(self.there, "s.a", ["small"])
        self.request(self.there, "s.a", large, wait_s=10)
        self.assertEqual([reader.message().payload.decode() for _ in range(2)], ["small", large])
        self.wait_count(self.here, "M", 2)
        self.assertEqual("hdrs" in self.get(self.here, "M", 2), self.leaf.is_rubus)
        answer = json.loads(self.request(self.here, "$JS.hub.API.STREAM.MSG.GET.S", '{"seq":2}',
                                         wait_s=10).payload)
        if self.leaf.is_rubus:
            self.assertEqual(len(answer["message"]["data"]), (len(large) + 2) // 3 * 4)
        else:
            self.assertIn("exceeds the max_payload", answer["error"]["description"])
        self.assertNotIn("Maximum Payload", self.hub.server.log() + self.leaf.server.log())

    def test_a_bucket_is_written_remotely_and_read_locally(self):
        self.create(self.there, "KV_B", 1, subjects=["$KV.B.>"], allow_direct=True)
        self.copy(self.here, "KV_M", mirror=self.origin("KV_B"), mirror_direct=True)
        self.fill(self.here, "$JS.hub.API.$KV.B.k", ["x" * 500_000] * 10 + ["last"])
        self.wait_count(self.here, "KV_M", 11)
        self.hub.kill()
        for prefix in ("$JS.API", "$JS.leaf.API"):
            self.assertEqual(self.request(self.here, f"{prefix}.DIRECT.GET.KV_B.$KV.B.k").payload,
                             b"last")


if __name__ == "__main__":
    main()
