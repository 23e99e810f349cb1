"""Message tracing and service latency metrics, with Rubus or nats-server in each place."""

import base64
import json
import os
import signal
import subprocess

from trace_case import SAMPLED, TraceCase, header_block, main, next_json
from bus_client import deliveries, sp, wait_interest

DISABLED = b"Nats-Trace-Dest: trace disabled"
SHARING = """accounts {
  A { users: [{user: a, password: a}], exports: [{stream: "news.>"}]
      imports: [{service: {account: B, subject: "b.open"}, to: open}
                {service: {account: B, subject: "b.closed"}, to: closed}] }
  B { users: [{user: b, password: b}]
      exports: [{service: "b.open", allow_trace: true}, {service: "b.closed"}]
      imports: [{stream: {account: A, subject: "news.open"}, prefix: a, allow_trace: true}
                {stream: {account: A, subject: "news.closed"}, prefix: a}] }
}"""
MEASURED = """accounts {
  A { users: [{user: a, password: a}]
      imports: [{service: {account: B, subject: work}, share: true}
                {service: {account: B, subject: slow}}, {service: {account: B, subject: rare}}] }
  B { users: [{user: b, password: b}]
      exports: [{service: work, latency: results}
                {service: slow, latency: results, response_threshold: "100ms"}
                {service: rare, latency: {sampling: headers, subject: results}}] }
}"""


def send_traced(client, subject, only=True, headers=None, reply=""):
    block = {"Nats-Trace-Dest": "reports", **({"Nats-Trace-Only": "true"} if only else {})}
    client.sub("reports", "reports")
    client.pub(subject, "probe", reply=reply, headers=header_block(block | (headers or {})))


def collect(client):
    """Follows the hops as `nats trace` does. Returns each server's events as lines of text."""
    reports, expected = {}, {""}
    while expected != set(reports):
        report = next_json(client, "reports")
        hop, = report["request"]["header"].get("Nats-Trace-Hop", [""])
        hops = [event["hop"] for event in report["events"] if "hop" in event]
        assert hop not in reports and len(set(hops)) == report.get("hops", 0), report
        reports[hop] = report
        expected.update(hops)
    return {report["server"]["name"]: [
        " ".join(str(value) for key, value in event.items() if key not in ("ts", "cid", "hop"))
        for event in report["events"]] for report in reports.values()}


def trace(client, subject, **options):
    send_traced(client, subject, **options)
    return collect(client)


class OneServer(TraceCase):
    def test_one_report_lists_the_mapping_and_every_receiver(self):
        node = self.single('mappings { old: "new.x" }')
        sender = node.connect(name="sender", echo=False).sub("new.x")
        plain = node.connect(name="plain").sub("new.*").unsub("1", 1).sync()
        worker = node.connect(name="worker").sub("new.>", queue="q").sync()
        for only in (True, False):
            self.assertCountEqual(trace(sender, "old", only=only)["n1"], [
                "in 0 sender $G old", "sm new.x", "eg 0 plain new.*", "eg 0 worker new.> q",
                "eg 0 sender new.x Not delivered because of no echo"])
            for receiver in (plain, worker):
                self.assertEqual(len(deliveries(receiver, sender)), 0 if only else 1)

    def test_permissions_apply_to_the_subject_the_destination_and_the_receiver(self):
        node = self.single("""authorization { users: [{user: b, password: b}, {user: a, password: a,
            permissions: {publish: {deny: secret}, subscribe: {deny: "x.hidden"}}}] }""")
        client, spy = node.connect("a").sub("x.*"), node.connect("b").sub("secret").sync()
        self.assertEqual(trace(client, "secret")["n1"],
                         ['in 0 bus $G secret Permissions Violation for Publish to "secret"'])
        self.assertEqual(trace(client, "x.hidden")["n1"][1:],
                         ["eg 0 bus x.* Not delivered because subscription denies this subject"])
        for destination in ("secret", "$NRG.x"):
            send_traced(client, "x.y", False, {"Nats-Trace-Dest": destination})
            self.assertIn(f'Publish to "{destination}"', client.sync().errors[-1])
        send_traced(client, "x.y", True, {"Nats-Trace-Dest": "not.*.literal"})
        self.assertEqual(deliveries(spy, client) + client.take(), [])

    def test_a_stream_reports_what_it_would_do(self):
        node = self.single(f'jetstream {{ store_dir: "{self.workspace.path}" }}')
        admin, client = node.connect().sub("reply"), node.connect()

        def api(subject, **body):
            admin.pub(f"$JS.API.STREAM.{subject}", json.dumps(body), reply="reply")
            return next_json(admin, "reply")

        api("CREATE.S", name="S", subjects=["s"], subject_transform={"src": "s", "dest": "t"})
        api("CREATE.I", name="I", subjects=["i"], retention="interest")
        wait_interest(admin, client)
        self.assertEqual(trace(client, "i")["n1"][1:], ["js I i True"])
        for only, event in ((True, "js S t"), (False, "js S t"), (True, "js S msgid is duplicate")):
            self.assertEqual(trace(client, "s", only=only, headers={"Nats-Msg-Id": "1"})["n1"][1:],
                             [event])
        self.assertEqual(trace(client, "s", headers={"Nats-Expected-Stream": "X"})["n1"][1:],
                         ["js S expected stream does not match"])
        client.pub("$JS.API.STREAM.DELETE.S", reply="nowhere", headers=header_block(
            {"Nats-Trace-Dest": "reports", "Nats-Trace-Only": "1"}))
        collect(client)
        self.assertEqual(api("INFO.S")["state"]["messages"], 1)
        self.assertIn(DISABLED, base64.b64decode(api("MSG.GET.S", seq=1)["message"]["hdrs"]))

    def test_a_trace_enters_another_account_only_with_allow_trace(self):
        node = self.single(SHARING)
        sender, other = node.connect("a"), node.connect("b").sub("b.*").sub("a.>", "2").sync()
        for subject, events in {"open": ["si B open b.open", "eg 0 bus B b.*"],
                                "closed": ["si B closed b.closed"],
                                "news.open": ["se B a.news.open", "eg 0 bus B news.open"],
                                "news.closed": ["se B a.news.closed"]}.items():
            for only in (True, False):
                self.assertEqual(trace(sender, subject, only=only)["n1"][1:], events)
            self.assertNotIn(b"Nats-Trace-Only", other.message().headers)
        node.configure(cluster=None, top=SHARING.replace("true", "false"))
        node.server.signal(signal.SIGHUP)
        sp.wait_until(lambda: len(trace(sender, "open")["n1"]) == 2, "the reload to end the trace")

    def test_a_trace_only_response_does_not_reach_the_requester(self):
        node = self.single(SHARING)
        sender, service = node.connect("a").sub("reply"), node.connect("b").sub("b.*").sync()
        sender.pub("open", reply="reply").pub("open", reply="reply")
        first, second = service.message().reply, service.message().reply
        self.assertEqual(trace(service, first)["n1"][1:], [f"si A {first} reply"])
        service.pub(second, "real")
        self.assertEqual(sender.message().payload, b"real")

    def test_a_report_of_many_receivers_is_complete_or_says_that_it_is_not(self):
        node = self.single("max_payload: 8192")
        sender, receiver = node.connect(), node.connect()
        for sid in range(500):
            receiver.sub("x", sid)
        receiver.sync()
        events = trace(sender, "x", only=False, headers={"Large": "<" * 7000})["n1"]
        self.assertEqual(("incomplete" in events[0], len(events) < 501), (node.is_rubus,) * 2)
        self.assertEqual(len(deliveries(receiver, sender)), 500)


class SeveralServers(TraceCase):
    def test_a_trace_follows_routes_and_leaf_nodes_in_both_directions(self):
        hub = self.hub(cluster="").start()
        far = self.node("far").configure(routes=[hub.url]).start()
        leaf = self.leaf(hub).start()
        self.wait_mesh([hub, far])
        self.wait_linked(hub, leaf)
        self.clients([far, leaf])  # the next clients go to another shard
        at_far, at_leaf = far.connect().sub("up", queue="q"), leaf.connect().sub("down")
        wait_interest(at_far, at_leaf)
        wait_interest(at_leaf, at_far)
        for only in (True, False):
            self.assertEqual(trace(at_far, "down", only=only), {
                "far": ["in 0 bus $G down", "eg 1 hub"], "hub": ["in 1 far $G down", "eg 4 leaf"],
                "leaf": ["in 4 hub $G down", "eg 0 bus down"]})
            self.assertEqual(len(deliveries(at_leaf, at_far)), 0 if only else 1)
        self.assertEqual(trace(at_leaf, "up"), {
            "leaf": ["in 0 bus $G up", "eg 4 hub"], "hub": ["in 4 leaf $G up", "eg 1 far"],
            "far": ["in 1 hub $G up", "eg 0 bus up q"]})
        cli = os.path.join(os.environ.get("RUBUS_TOOLS", os.path.expanduser("~/.cache/rubus")),
                           "bin", "nats")
        shown = subprocess.run(
            [cli, "--no-context", "-s", f"127.0.0.1:{far.client_port}", "--timeout=20s", "trace",
             "down"], capture_output=True, text=True, timeout=60, check=True,
            stdin=subprocess.DEVNULL).stdout
        self.assertRegex(shown, r'(?s)Router "hub".*Leafnode "leaf".*Client "bus".*subject:"down"')

    def test_reports_return_through_a_service_import(self):
        near, far = self.mesh(2, top=SHARING)
        helper, sender = near.connect("b"), near.connect("a")
        service = far.connect("b").sub("b.*").sub("reports", "2")
        wait_interest(service, helper)
        sp.wait_until(lambda: len(trace(sender, "open")) == 2, "interest to reach every shard")
        self.assertEqual(trace(sender, "open"), {
            "n1": ["in 0 bus A open", "si B open b.open", "eg 1 n2"],
            "n2": ["in 1 n1 B b.open", "eg 0 bus b.*"]})
        self.assertEqual(list(trace(sender, "closed", only=False)), ["n1"])
        self.assertIn(DISABLED, service.message().headers)
        self.assertEqual(deliveries(service, helper), [])

    def test_a_leaf_node_cannot_name_a_destination_that_it_may_not_publish_to(self):
        hub = self.hub(top="""authorization { users: [{user: a, password: a},
            {user: l, password: l, permissions: {publish: {deny: reports}}}] }""").start()
        leaf = self.leaf(hub, login="l:l@").start()
        self.wait_linked(hub, leaf)
        receiver, sender = hub.connect("a").sub("x").sub("reports", "2"), leaf.connect()
        wait_interest(receiver, sender)
        send_traced(sender, "x", only=False)
        self.wait_log([hub], r'Publish Violation.*"reports"')
        self.assertEqual(receiver.sync().take(), [])

    def test_an_importing_leaf_node_gets_no_trace_only_message(self):
        hub = self.hub(top=SHARING).start()
        leaf = self.leaf(hub, login="b:b@").start()
        self.wait_linked(hub, leaf)
        sender, receiver = hub.connect("a"), leaf.connect().sub("a.>")
        wait_interest(receiver, hub.connect("b"))
        for subject in ("news.open", "news.closed"):
            send_traced(sender, subject)
            send_traced(sender, subject, only=False)
            message = receiver.message()
            self.assertEqual(message.subject, f"a.{subject}")
            self.assertNotIn(b"Nats-Trace-Only", message.headers)
            if hub.is_rubus:
                self.assertNotIn(b"reports", message.headers)

    def test_the_first_server_samples_messages_with_a_traceparent(self):
        nodes = self.mesh(2, top="""accounts { A { users: [{user: a, password: a}]
            msg_trace: {dest: reports, sampling: "50%"} } }""")
        sender, receiver = self.clients(nodes, "a")
        wait_interest(receiver.sub("x"), sender.sub("reports"))
        sender.pub("unsampled", headers=header_block({"traceparent": SAMPLED[:-1] + "0"}))
        sampled = 0
        for _ in range(60):
            sender.pub("x", headers=header_block({"TraceParent": SAMPLED}))
            if DISABLED not in receiver.message().headers:
                sampled += 1
                self.assertEqual(collect(sender), {"n1": ["in 0 bus A x", "eg 1 n2"],
                                                   "n2": ["in 1 n1 A x", "eg 0 bus x"]})
        self.assertTrue(4 < sampled < 56, sampled)
        self.assertEqual(deliveries(sender, receiver), [])


class Latency(TraceCase):
    def test_a_metric_names_both_clients_on_any_server(self):
        nodes = self.mesh(2, top=MEASURED)
        watcher = nodes[0].connect("b").sub("results").sync()
        requester = nodes[0].connect("a", name="requester").sub("reply")
        for node in nodes:
            service = node.connect("b", name="service").sub("work", queue="q").unsub("1", 1)
            wait_interest(service, watcher)
            requester.sub("reply", node.name).unsub(node.name).sync().pub("work", reply="reply")
            service.pub(service.message().reply, "done")
            self.assertEqual(requester.message().payload, b"done")
            metric = next_json(watcher, "results")
            self.assertEqual(list(metric), ["type", "id", "timestamp", "status", "requestor",
                                            "responder", "start", "service", "system", "total"])
            self.assertEqual(
                (metric["type"], metric["status"], metric["requestor"]["name"],
                 metric["responder"]["name"], metric["responder"]["server"]),
                ("io.nats.server.metric.v1.service_latency", 200, "requester", "service",
                 node.name))
            self.assertGreater(metric["total"], metric["service"])

    def test_each_failure_has_its_status(self):
        node = self.single(MEASURED)
        watcher, service = node.connect("b").sub("results").sync(), node.connect("b")
        requester = node.connect("a").sub("reply")
        service.sub("slow").sync()
        for subject, reply, status in (("rare", "", 400), ("rare", "reply", 503),
                                       ("slow", "reply", 504)):
            requester.pub(subject, reply=reply, headers=header_block({"b3": "1"}))
            metric = next_json(watcher, "results")
            self.assertEqual(metric["status"], status)
            self.assertNotIn("name", metric["requestor"])
        service.sub("work", "2").sync().take()
        requester.pub("work", reply="reply").unsub("1").sync()
        service.pub(service.message().reply)
        self.assertEqual(next_json(watcher, "results")["status"], 408)

    def test_tracing_headers_select_the_samples(self):
        node = self.single(MEASURED)
        watcher, requester = node.connect("b").sub("results").sync(), node.connect("a")
        for denied, sampled in (
                ({"traceparent": SAMPLED[:-1] + "0"}, {"Traceparent": SAMPLED, "Tracestate": "s"}),
                ({"uber-trace-id": "a:b:c:0"}, {"Uber-Trace-Id": "a:b:c:1", "Uberctx-K": "v"}),
                ({"X-B3-Sampled": "0", "X-B3-TraceId": "a"}, {"X-B3-Traceid": "a"}),
                ({"b3": "a-b-0-c"}, {"B3": "a-b"})):
            requester.pub("rare").pub("rare", headers=header_block(denied))
            requester.pub("rare", headers=header_block(
                {name.lower(): value for name, value in sampled.items()} | {"Other": "x"}))
            self.assertEqual(next_json(watcher, "results")["header"],
                             {name: [value] for name, value in sampled.items()})

    def test_an_unusable_results_subject_is_refused(self):
        for export, error in (('latency: "r.*"', "invalid publish subject"),
                              ("latency: s", "invalid publish subject"),
                              ("latency: r, response: stream", "bad service response type")):
            node = self.node().configure(
                cluster=None, top=f"accounts {{ A {{ exports: [{{service: s, {export}}}] }} }}")
            self.assertIn(error, sp.run_to_exit(node.binary, ["-t", "-c", node.file])[2])


if __name__ == "__main__":
    main()
