"""Runs a generated network on one implementation, and counts the copies of each probe."""

import base64
import collections
import json
import os
from pathlib import Path

from bus_client import ConnectionEnded
from deployment import START_DEADLINE_S, SYSTEM_USER, Node, ServerSet, sp

from .prediction import ANSWER

# A batch of probes needs a tenth of a second.
CIRCLING_COPIES, CIRCLING_CPU_S = 200, 3


class Circling(Exception):
    """The servers do not come to rest. The argument is the probe's key, if one is known."""


class Run(ServerSet):
    """`copies[key][receiver]` counts; a probe's key is "tenant.round.index", and its payload."""

    def __init__(self, binary, network):
        super().__init__()
        self.network, self.clients, self.subscribed = network, {}, {}
        self.copies = collections.defaultdict(collections.Counter)
        self.read_up_to = collections.Counter()
        self.sites = {site.name: [Node(self, f"{site.name}{index}", binary, wrap=self.WRAP)
                                  for index in range(site.size)] for site in network.sites}
        self.nodes = [node for nodes in self.sites.values() for node in nodes]
        self.leaf_ports = [sp.free_port() for _ in self.sites["hub"]]

    def configure(self, round_number, shards):
        plans = [(tenant, tenant.plans[round_number]) for tenant in self.network.tenants]
        self.links = [link for _, plan in plans for link in plan.links]
        for site in self.network.sites:
            accounts = {"$SYS": {"users": [{"user": SYSTEM_USER, "password": SYSTEM_USER}]}}
            for tenant, plan in plans:
                accounts |= tenant.accounts_at(site.name, plan)
            nodes = self.sites[site.name]
            for index, node in enumerate(nodes):
                top = {"accounts": accounts, "authorization": {"timeout": 60},
                       "leafnodes": self.leaf_block(site, index)}
                if site.has_jetstream:
                    top["jetstream"] = {"store_dir": self.workspace.file(node.name)} | (
                        {"domain": site.domain} if site.domain else {})
                if node.is_rubus:
                    top["shards"] = shards
                text = "".join(f"{key}: {json.dumps(value, indent=1)}\n"
                               for key, value in top.items())
                node.configure(routes=[each.url for each in nodes], top=text,
                               cluster="" if site.size > 1 else None, cluster_name=site.name)

    def leaf_block(self, site, index):
        if site.name == "hub":
            return {"listen": f"127.0.0.1:{self.leaf_ports[index]}"}
        return {"reconnect": 1, "remotes": [
            {"account": account, "first_info_timeout": "60s",
             "urls": [f"nats://{account}:{account}@127.0.0.1:{port}" for port in self.leaf_ports]}
            for leaf, account in self.links if leaf == site.name]}

    def wait_connected(self):
        def links_of(nodes):
            return sum(node.server.get_json("/leafz")["leafnodes"] for node in nodes)

        def is_connected(name, nodes):
            wanted = sum(len(self.sites[leaf]) for leaf, _ in self.links if name in ("hub", leaf))
            return links_of(nodes) == wanted and all(
                len(node.peers()) == len(nodes) - 1 for node in nodes)
        sp.wait_until(lambda: all(is_connected(*each) for each in self.sites.items()),
                      "all routes and leaf connections", START_DEADLINE_S)
        for site in self.network.sites:
            for node in self.sites[site.name] if site.has_jetstream else ():
                sp.wait_until(lambda at=node: at.server.get("/healthz?js-meta-only=true")[0] == 200,
                              f"JetStream on {node.name}", START_DEADLINE_S)

    def client(self, site, server, account):
        if (site, server, account) not in self.clients:
            client = self.sites[site][server].connect(account)
            client.reply_prefix = f"_INBOX.{site}{server}{account}"
            self.clients[site, server, account] = client.sub(client.reply_prefix + ".>", "answers")
        return self.clients[site, server, account]

    def call(self, stream, request, bodies):
        """The API's replies. The client has no other subscription, so nothing else arrives."""
        key = stream.site, "admin", stream.account
        if key not in self.clients:
            self.clients[key] = self.sites[stream.site][0].connect(stream.account)
            self.clients[key].sub(f"_ADMIN.{stream.site}", "admin")
        client = self.clients[key]
        for body in bodies:
            client.pub("$JS.API." + request, json.dumps(body), reply=f"_ADMIN.{stream.site}")
        try:
            return [json.loads(client.message().payload or '{"error": 503}') for _ in bodies]
        except AssertionError as error:
            raise AssertionError(f"{request} for {stream.name}: {error}") from None

    def create_streams(self):
        for stream in (each for tenant in self.network.tenants for each in tenant.streams):
            config = {"name": "S", "subjects": [stream.pattern], "storage": "memory",
                      "num_replicas": stream.replicas, "description": stream.name}
            if stream.republishes:
                config["republish"] = {"src": stream.pattern, "dest": "copy.>"}
            consumer = {"stream_name": "S", "config": {
                "durable_name": "C", "ack_policy": "none",
                "deliver_subject": stream.deliver_subject}}
            for step in ("STREAM.CREATE.S", [config]), ("CONSUMER.CREATE.S.C", [consumer]):
                sp.wait_until(lambda each=(stream, *step): "error" not in self.call(*each)[0],
                              f"{step} for {stream.name}")

    def subscribe(self, round_number):
        wanted = [each for tenant in self.network.tenants
                  for each in tenant.plans[round_number].subscribers]
        for sid, each in list(self.subscribed.items()):
            if each not in wanted:
                self.client(each.site, each.server, each.account).unsub(sid)
                del self.subscribed[sid]
        for index, each in enumerate(wanted):
            if each not in self.subscribed.values():
                self.subscribed[sid := f"{round_number}.{index}"] = each
                self.client(each.site, each.server, each.account).sub(
                    each.pattern, sid, each.name if each.role == "member" else None)
        self.settle()

    def publish(self, probes):
        """Takes {key: probe}, and returns when all copies and answers are counted."""
        for probe in probes.values():
            self.client(probe.site, probe.server, probe.account)
        self.settle()
        for key, probe in probes.items():
            client = self.client(probe.site, probe.server, probe.account)
            client.pub(probe.subject, "" if probe.subject.startswith("$JS.") else "probe " + key,
                       reply=f"{client.reply_prefix}.{key}" if probe.is_request else "")
        self.settle()
        for stream in (each for tenant in self.network.tenants for each in tenant.streams):
            self.read_stream(stream)

    def settle(self):
        """Returns once the servers have been idle twice with no message in between."""
        cpu_limit, quiet_passes = self.cpu_seconds() + CIRCLING_CPU_S, 0
        while quiet_passes < 2:
            try:
                for client in self.clients.values():
                    client.send("PING\r\n")
                received = sum(self.receive(client) for client in self.clients.values())
                sp.wait_until(lambda: self.is_idle() and self.is_idle(), "idle servers", 0.05)
                quiet_passes = 0 if received else quiet_passes + 1
            except AssertionError:
                self.is_idle()  # raises if a server has exited
                quiet_passes = 0
            except (ConnectionEnded, ConnectionError):
                self.is_idle()
                if any("Slow Consumer" in node.server.log() for node in self.nodes):
                    raise Circling(None) from None
                raise AssertionError("a server closed a client") from None
            if self.cpu_seconds() > cpu_limit:
                raise Circling(None)

    def cpu_seconds(self):
        stats = [Path(f"/proc/{node.server.pid}/stat").read_text().rpartition(") ")[2].split()
                 for node in self.nodes]
        return sum(int(each[11]) + int(each[12]) for each in stats) / os.sysconf("SC_CLK_TCK")

    def receive(self, client):
        due, count = client.pongs + 1, 0
        while client.pongs < due:
            client.read_one()
            for message in client.take():
                self.count(client, message)
                count += 1
        return count

    def count(self, client, message):
        text = message.payload.decode()
        if message.sid == "answers":
            key, receiver = message.subject.split(".", 2)[2], self.answerer(text)
        elif text.startswith("probe ") and message.sid in self.subscribed:
            key, subscriber = text.removeprefix("probe "), self.subscribed[message.sid]
            if subscriber.role == "observer" and message.reply.startswith("$JS.ACK."):
                return  # a delivery to a worker, which is counted there
            receiver = subscriber.name
            if subscriber.role in ("responder", "member") and message.reply:
                client.pub(message.reply, ANSWER + receiver)
        else:
            return
        if receiver:
            self.copies[key][receiver] += 1
            if self.copies[key][receiver] > CIRCLING_COPIES:
                raise Circling(key)

    @staticmethod
    def answerer(text):
        """None for "no responders" and for errors, which do not say who sent them."""
        if not text.startswith("{"):
            return text or None
        reply = json.loads(text)
        if "config" in reply:
            return ANSWER + reply["config"]["description"]
        return ANSWER + "a stream" if "seq" in reply and "error" not in reply else None

    def read_stream(self, stream):
        last = self.call(stream, "STREAM.INFO.S", [{}])[0]["state"]["last_seq"]
        delivered = self.call(stream, "CONSUMER.INFO.S.C", [{}])[0]["delivered"]["stream_seq"]
        wanted = [{"seq": each + 1} for each in range(self.read_up_to[stream], last)]
        for reply in self.call(stream, "STREAM.MSG.GET.S", wanted):
            key = base64.b64decode(reply["message"]["data"]).decode().removeprefix("probe ")
            self.copies[key][stream.name] += 1
            if reply["message"]["seq"] <= delivered:
                self.copies[key]["consumer of " + stream.name] += 1
        self.read_up_to[stream] = last
