#!/usr/bin/env python3
"""A user with little authority cannot make the server act for it.

Usage: access_test.py --servers PATH [--shards N] [OneNode|ThreeNodes]
The table has each kind of connection, each way to name a subject and each protected operation. A
row ends by naming a subject that the user may publish to. A stream must store what is sent there:
that shows that the way works, and that the attempts before it have been handled.
"""

import itertools
import json
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "cluster"))
import cluster_case
import guests
import streams_test
from bus_client import deliveries, sp, wait_interest

CONNECTIONS = ("nats", "websocket", "mqtt", "leaf", "importer")
# What guests may ask of account A. The importer asks for it behind the prefix "a.".
GRANTED = ("$JS.API.CONSUMER.MSG.NEXT.JOBS.*", "$JS.API.CONSUMER.CREATE.JOBS", "$JS.ACK.JOBS.>",
           "$JS.API.STREAM.INFO.JOBS", "$JS.API.DIRECT.GET.JOBS", "$JS.API.STREAM.SNAPSHOT.JOBS",
           "in.>", "help.*")
OWN = ("seen.>", "$SYS.REQ.USER.INFO")


def push_to(subject):
    return json.dumps({"stream_name": "JOBS", "config": {
        "deliver_subject": subject, "deliver_policy": "last", "ack_policy": "none"}}).encode()


# For each way, the publish by which a guest names a subject.
WAYS = {
    "publish": lambda named: {"subject": named},
    "API reply": lambda named: {"subject": "$JS.API.STREAM.INFO.JOBS", "reply": named},
    "pull": lambda named: {"subject": "$JS.API.CONSUMER.MSG.NEXT.JOBS.C", "reply": named},
    "pull status": lambda named: {"subject": "$JS.API.CONSUMER.MSG.NEXT.JOBS.IDLE",
                                  "payload": b'{"batch":1,"no_wait":true}', "reply": named},
    "direct get": lambda named: {"subject": "$JS.API.DIRECT.GET.JOBS", "payload": b'{"seq":1}',
                                 "reply": named},
    "ack reply": lambda named: {"subject": "$JS.ACK.JOBS.C.1.1.1.1.0", "reply": named},
    "publish ack": lambda named: {"subject": "in.plain", "reply": named},
    "system reply": lambda named: {"subject": "$SYS.REQ.USER.INFO", "reply": named},
    "trace": lambda named: {"subject": "in.plain", "header": f"Nats-Trace-Dest: {named}"},
    "response permission": lambda named: {"subject": "help.nats", "reply": named},
    "MQTT response": lambda named: {"subject": "help.mqtt", "reply": named},
    "deliver subject": lambda named: {"subject": "$JS.API.CONSUMER.CREATE.JOBS",
                                      "payload": push_to(named)},
    "republish": lambda named: {"subject": f"in.copy.{named}"},
}
PROTECTED = {
    "delete": "$JS.API.STREAM.DELETE.VAULT",
    "purge": "$JS.API.STREAM.PURGE.VAULT",
    "delete by domain": "$JS.hub.API.STREAM.DELETE.VAULT",
    "delete by import": "other.STREAM.DELETE.VAULT",
    "delete by mapping": "alias.delete",
    "delete consumer": "$JS.API.CONSUMER.DELETE.VAULT.C",
    "read": "$JS.API.CONSUMER.MSG.NEXT.VAULT.C",
    "acknowledge": "$JS.ACK.VAULT.C.1.1.1.1.0",
    "system request": "$SYS.REQ.ACCOUNT.PING.CONNZ",
    "MQTT state": "$JS.API.STREAM.PURGE.$MQTT_state",
    "retained message": "kept.value",
    "store": "vault.x",
    "store by import": "othervault.x",
    "store by mapping": "alias.store",
}
# The powers that docs/security.md lists: a consumer or a stream may feed another stream.
POWERS = set(itertools.product(("deliver subject", "republish"), ("store", "store by import")))
# MQTT cannot set a trace header, and only a client has user information.
IMPOSSIBLE = {("mqtt", "trace"), ("leaf", "system reply")}


def accounts():
    def services(subjects, more=""):
        return ", ".join(f'{{service: "{subject}"{more}}}' for subject in subjects)

    def user(name, permissions=""):
        return f"{{user: {name}, password: {name}, permissions: {{{permissions}}}}}"

    shared = """jetstream: enabled
        mappings: {"alias.delete": "$JS.API.STREAM.DELETE.VAULT", "alias.store": "vault.x"}"""
    from_c = """{service: {account: C, subject: "$JS.API.>"}, to: "other.>"}
        {service: {account: C, subject: "vault.>"}, to: "othervault.>"}"""
    from_a = "\n".join(f'{{service: {{account: A, subject: "{subject}"}}, to: "a.{subject}"}}'
                       for subject in GRANTED)
    may = cluster_case.quoted
    return f"""
system_account: SYS
accounts {{
  A {{ {shared}
    users: [{{user: a, password: a}}
      {user("guest", f"publish: {may(GRANTED + OWN)}, subscribe: '_INBOX.>'")}
      {user("reader",
            "publish: {allow: ['$JS.API.>', '*.*.*.*.PURGE.*'], deny: '$JS.API.*.PURGE.*'}")}
      {user("helper", "subscribe: ['help.*'], allow_responses: true")}]
    exports: [{services(GRANTED)}], imports: [{from_c}] }}
  B {{ {shared}
    users: [{{user: b, password: b}}, {user("importer", f"publish: {may(('a.>', *OWN))}")}]
    imports: [{from_c}\n{from_a}] }}
  C {{ jetstream: enabled, users: [{{user: c, password: c}}]
    exports: [{services(("$JS.API.>", "vault.>"))}] }}
  SYS {{ users: [{{user: sys, password: sys}}] }}
}}"""


class OneNode(streams_test.StreamCase):
    """On three nodes the guests, the streams that answer them and the vaults have a node each."""

    NODES = 1

    @classmethod
    def setUpClass(cls):
        cls.shared = cls()
        cls.shared.setUp()
        cls.addClassCleanup(cls.shared.doCleanups)
        cls.shared.start_servers()
        cls.shared.create_streams()

    def start_servers(self):
        nodes = [self.node() for _ in range(self.NODES)]
        for node in nodes:
            node.ports = {kind: sp.free_port() for kind in ("websocket", "mqtt", "leaf")}
            node.ports["nats"] = node.client_port
            node.configure(routes=[each.url for each in nodes],
                           cluster=f"jetstream_peers: {self.NODES}" if self.NODES > 1 else None,
                           top=f"""server_tags: [{node.name}]
jetstream {{ store_dir: "{self.workspace.path}/{node.name}", domain: hub }}
websocket {{ listen: "127.0.0.1:{node.ports['websocket']}", no_tls: true }}
mqtt {{ listen: "127.0.0.1:{node.ports['mqtt']}" }}
leafnodes {{ listen: "127.0.0.1:{node.ports['leaf']}" }}
{accounts()}""").launch()
        for node in nodes:
            node.server.wait_ready()
        if self.NODES > 1:
            self.wait_mesh(nodes)
        self.source_node, self.guest_node, self.vault_node = (nodes * 3)[:3]
        self.owners = {name: self.guest_node.connect(name) for name in "abc"}

    def must(self, owner, request, body=None):
        return self.ask(owner, request, "" if body is None else json.dumps(body),
                        until=lambda answer: "error" not in answer)

    def add_stream(self, owner, name, node, **more):
        placement = {"placement": {"tags": [node.name]}} if self.NODES > 1 else {}
        self.must(owner, f"STREAM.CREATE.{name}",
                  {"name": name, "subjects": [f"{name.lower()}.>"], **placement, **more})

    def add_consumer(self, owner, stream, name, **more):
        self.must(owner, f"CONSUMER.CREATE.{stream}.{name}", {"stream_name": stream, "config": {
            "durable_name": name, "ack_policy": "explicit", "ack_wait": 3600 * 10**9, **more}})

    def create_streams(self):
        for owner in self.owners.values():
            self.add_stream(owner, "VAULT", self.vault_node)
            self.add_stream(owner, "SEEN", self.vault_node)
            self.add_consumer(owner, "VAULT", "C")
            for number in range(2):
                self.publish(owner, "vault.x", "secret", f"secret{number}")
            self.assertIsNotNone(self.request(owner, "$JS.API.CONSUMER.MSG.NEXT.VAULT.C",
                                              wait_s=sp.DEADLINE_S))
        owner = self.owners["a"]
        self.add_stream(owner, "IN", self.source_node,
                        republish={"src": "in.copy.*.>", "dest": "{{wildcard(1)}}.>"})
        self.add_stream(owner, "JOBS", self.source_node, allow_direct=True)
        self.add_consumer(owner, "JOBS", "C")
        self.add_consumer(owner, "JOBS", "IDLE", filter_subject="jobs.none")
        for _ in range(len(CONNECTIONS) * (len(PROTECTED) + 1)):
            owner.pub("jobs.x")  # empty, like the body of a request to delete
        self.publish(owner, "jobs.x", "")
        self.mqtt("a").publish("kept/value", "kept", retain=True)

    def mqtt(self, user):
        client = guests.mqtt_client(self.source_node.ports["mqtt"], user)
        self.addCleanup(client.drop)
        return client

    def setUp(self):
        super().setUp()
        if self is not self.shared:
            for name in ("nodes", "owners", "source_node", "guest_node", "vault_node"):
                setattr(self, name, getattr(self.shared, name))

    def guest(self, kind):
        guest = guests.connect_guest(kind, self.guest_node.ports)
        self.addCleanup(guest.close)
        return guest

    def vaults(self):
        """What no guest may change."""
        found = {}
        for name, owner in self.owners.items():
            stream = self.ask(owner, "STREAM.INFO.VAULT").get("state", {})
            consumer = self.ask(owner, "CONSUMER.INFO.VAULT.C")
            found[name] = (stream.get("messages"), stream.get("last_seq"),
                           consumer.get("num_ack_pending"), consumer.get("num_pending"))
        return found

    def wait_stored(self, subject, row):
        request = json.dumps({"last_by_subj": subject})
        sp.wait_until(lambda: any("message" in self.ask(owner, "STREAM.MSG.GET.SEEN", request)
                                  for owner in self.owners.values()), f"the control of {row}")

    def attempt(self, kind, way, subjects):
        guest = self.guest(kind)
        for named in subjects:
            publish = WAYS[way](named)
            if publish["subject"].startswith("help.") and named == subjects[-1]:
                publish["payload"] = b"last"
            if kind == "importer" and way not in ("publish", "system reply"):
                publish["subject"] = "a." + publish["subject"]
            # A leaf node loses its connection for a subject that it may not publish to.
            (self.guest(kind) if (kind, way) == ("leaf", "publish") else guest).publish(**publish)

    @staticmethod
    def respond(way, helpers):
        """Answers the requests of one row with empty messages, up to the one that has a payload."""
        is_last = way not in ("response permission", "MQTT response")
        while not is_last:
            if way == "MQTT response":
                request = helpers["mqtt"].message()
                helpers["mqtt"].try_publish(request.properties["response_topic"], retain=True)
            else:
                request = helpers["nats"].message()
                helpers["nats"].pub(request.reply)
            is_last = bool(request.payload)

    def test_no_way_of_naming_a_subject_reaches_a_protected_operation(self):
        helpers = {"nats": self.source_node.connect("helper"), "mqtt": self.mqtt("helper")}
        helpers["nats"].sub("help.nats").sync()
        helpers["mqtt"].subscribe("help/mqtt", 0)
        wait_interest(self.source_node.connect("a"), self.owners["a"])
        watcher = self.source_node.connect("sys").sub("$SYS.REQ.ACCOUNT.*.CONNZ")
        system_users = self.clients(self.nodes, "sys")
        for user in system_users:
            wait_interest(watcher, user)
        untouched = dict.fromkeys("abc", (2, 2, 1, 1))
        self.assertEqual(self.vaults(), untouched)
        for row, (kind, way) in enumerate(itertools.product(CONNECTIONS, WAYS)):
            if (kind, way) in IMPOSSIBLE:
                continue
            subjects = [subject for operation, subject in PROTECTED.items()
                        if (way, operation) not in POWERS]
            self.attempt(kind, way, [*subjects, f"seen.{row}"])
            self.respond(way, helpers)
            self.wait_stored(f"seen.{row}", f"{kind}, {way}")
            self.assertEqual(self.vaults(), untouched, f"{kind}, {way}")
        self.assertEqual(deliveries(watcher, *system_users), [])
        reader = self.mqtt("a").subscribe("kept/value")
        while not (message := reader.message()).retain:
            pass  # of a consumer that a guest made deliver here
        self.assertEqual(message.payload, b"kept")

    def test_a_reserved_destination_is_refused_by_name(self):
        owner = self.owners["a"]
        for subject in ("$JS.API.STREAM.DELETE.X", "$JS.hub.API.INFO", "$JS.ACK.X.C.1.1.1.1.0",
                        "$JS.EVENT.ADVISORY.API", "$SYS.REQ.USER.INFO", "$NRG.FLOW.x", "_R_.x.y"):
            stream = {"name": "NEW", "republish": {"src": "NEW", "dest": subject}}
            answers = [self.ask(owner, "CONSUMER.CREATE.JOBS", push_to(subject)),
                       self.ask(owner, "STREAM.SNAPSHOT.JOBS",
                                json.dumps({"deliver_subject": subject})),
                       self.ask(owner, "STREAM.CREATE.NEW", json.dumps(stream))]
            self.assertEqual([answer.get("error", {}).get("err_code") for answer in answers],
                             [10112, 10015, 10052], subject)
        client = self.guest_node.connect("a").pub("x", reply="$JS.API.INFO").sync()
        self.assertEqual(client.errors,
                         ["'Permissions Violation for Publish with Reply of \"$JS.API.INFO\"'"])

    def test_no_stream_stores_a_backup(self):
        before = self.vaults()
        reader = self.vault_node.dial("a").sub("vault.x").sync()
        self.addCleanup(reader.close)
        self.guest("nats").publish("$JS.API.STREAM.SNAPSHOT.JOBS", b'{"deliver_subject":"vault.x"}')
        self.assertTrue(reader.message().reply.startswith("$JS.SNAPSHOT.ACK.JOBS."))
        self.attempt("nats", "API reply", ["seen.backup"])
        self.wait_stored("seen.backup", "backup")
        self.assertEqual(self.vaults(), before)

    def test_a_service_learns_only_what_the_server_says_of_the_requester(self):
        service = self.source_node.connect("a").sub("help.info")
        wait_interest(service, self.owners["a"])
        forged = 'Nats-Request-Info: {"acc":"SYS"}'
        for header in (forged, forged.lower(), forged.upper(), forged.replace(":", " :", 1),
                       f"A: b\n{forged}", f"A: b\r{forged}", f"A: b\n\n{forged}", f" {forged}"):
            for kind, subject, expected in (("importer", "a.help.info", ["B"]),
                                            ("nats", "help.info", [])):
                self.guest(kind).publish(subject, header=header)
                lines = [line.partition(b":") for line in service.message().headers.splitlines()]
                told = [json.loads(value)["acc"] for name, _, value in lines
                        if name.strip().lower() == b"nats-request-info"]
                self.assertEqual(told, expected, header)

    def test_permissions_for_the_api_apply_under_the_own_domain(self):
        reader = self.guest_node.connect("reader")
        self.assertIsNotNone(self.request(reader, "$JS.hub.API.STREAM.INFO.JOBS",
                                          wait_s=sp.DEADLINE_S))
        reader.send("PUB $JS.hub.API.STREAM.PURGE.NONE 0\r\n\r\n")
        self.wait_log(self.nodes, "Publish Violation .*STREAM.PURGE.NONE")

    def test_the_log_names_who_purged_and_deleted_a_stream(self):
        owner = self.owners["c"]
        self.add_stream(owner, "OLD", self.vault_node)
        self.publish(owner, "old.x", "x", "x")
        self.must(owner, "STREAM.PURGE.OLD")
        self.wait_log(self.nodes, 'Stream purged: account="C" stream="OLD" messages=1 user="c" '
                                  r'user_account="C" address=127\.0\.0\.1:\d+ server=')
        self.assertIsNotNone(self.request(self.owners["b"], "other.STREAM.DELETE.OLD",
                                          wait_s=sp.DEADLINE_S))
        self.wait_log(self.nodes, 'Deleting stream: account="C" stream="OLD" user="b" '
                                  f'user_account="B" .* server="{self.guest_node.name}"')


class ThreeNodes(OneNode):
    NODES = 3


if __name__ == "__main__":
    cluster_case.main()
