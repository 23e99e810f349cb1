"""What the backup and import tests share: sample streams, and a full description of a server.

RUBUS_PEER names the nats-server binary; the default is the one that ./dev setup installs.
"""

import functools
import json
import os
import random
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "upgrade"))
import upgrade_case  # noqa: E402

sp, main = upgrade_case.sp, upgrade_case.main
TOOLS = Path(os.environ.get("RUBUS_TOOLS", Path.home() / ".cache/rubus"))
PEER = os.environ.get("RUBUS_PEER", str(TOOLS / "bin/nats-server"))
HOUR_NS = 3600 * 10**9
LONG_NAME = "c" * 150  # needs a PAX header


def rubus():
    return upgrade_case.cluster_case.SERVERS[0]


@functools.cache
def peer_needs_tar():
    version = subprocess.check_output([PEER, "--version"], text=True)
    return int(version.split(".")[1]) < 15


def header(line):
    return f"NATS/1.0\r\n{line}\r\n\r\n".encode()


class BackupCase(upgrade_case.UpgradeCase):
    maxDiff = 4000
    binary = None

    def node(self, name=None, **options):
        return super().node(name, binary=self.binary, **options)

    def servers(self, binary, count=1, store="max_file_store: 256MB", top=""):
        self.binary = binary
        if binary != PEER and peer_needs_tar():
            store += ", backup_format: tar"
        if count > 1:
            nodes = self.stream_mesh(count, top=top, store=store)
            self.wait_feature_level([node for node in nodes if node.is_rubus])
            return nodes
        node = self.node()
        node.store = self.workspace.file(node.name)
        jetstream = f'jetstream {{ store_dir: "{node.store}", {store} }}\n'
        return [node.configure(cluster=None, top=jetstream + top).start()]

    def request(self, client, subject, *arguments, **options):
        """A nats-server cluster can confirm a consumer before every node knows its subjects."""
        once = functools.partial(super().request, client, subject, *arguments, **options)
        is_for_consumer = subject.startswith(("$JS.API.CONSUMER.MSG.NEXT.", "$JS.ACK."))
        return sp.wait_until(once, subject) if is_for_consumer else once()

    def nats(self, node, *arguments, succeeds=True):
        done = subprocess.run(
            [TOOLS / "bin/nats", "--no-context", "--timeout=20s", "-s",
             f"127.0.0.1:{node.client_port}", *arguments], cwd=self.workspace.path, text=True,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=90)
        self.assertEqual(done.returncode == 0, succeeds, done.stdout + node.server.log()[-2000:])
        return done.stdout

    def add_stream(self, client, name, replicas=1, **config):
        self.must(client, f"STREAM.CREATE.{name}", {
            "name": name, "subjects": [f"{name}.>"], "num_replicas": replicas, **config})

    def put(self, client, subject, payload="x", headers=None):
        reply = sp.wait_until(lambda: self.request(client, subject, payload, headers, 20), subject)
        self.assertNotIn(b"error", reply.payload)
        return json.loads(reply.payload)

    def add_events(self, client, replicas=1):
        """20 messages less deletions, and a consumer that has acknowledged 3, 4 and 6 of 3 to 7."""
        self.add_stream(client, "EVENTS", replicas, duplicate_window=HOUR_NS)
        for number in range(1, 21):
            self.put(client, f"EVENTS.{number % 3}", f"event {number}",
                     header(f"Nats-Msg-Id: {number}") if number % 2 else None)
        self.must(client, "STREAM.PURGE.EVENTS", {"seq": 3})
        for sequence, no_erase in ((10, True), (12, False), (20, True)):
            self.must(client, "STREAM.MSG.DELETE.EVENTS", {"seq": sequence, "no_erase": no_erase})
        self.add_consumer(client, "EVENTS", "reader", ack_wait=HOUR_NS)
        for ack in (True, True, False, True, False):
            self.fetch(client, "EVENTS", "reader", ack=ack)

    def add_samples(self, client, replicas=1):
        self.add_events(client, replicas)
        self.add_consumer(client, "EVENTS", LONG_NAME, filter_subject="EVENTS.1")
        self.add_consumer(client, "EVENTS", "late", deliver_policy="new")
        self.add_stream(client, "KEYS", replicas, max_msgs_per_subject=1, allow_rollup_hdrs=True)
        for key in "abcbcbd":
            self.put(client, f"KEYS.{key}", key)
        # Without the limit, only nats-server's index says that the old values are deleted.
        config = self.must(client, "STREAM.INFO.KEYS")["config"]
        self.must(client, "STREAM.UPDATE.KEYS", config | {"max_msgs_per_subject": 5})
        self.put(client, "KEYS.d", "", header("Nats-Rollup: sub"))
        for name, retention in (("JOBS", "workqueue"), ("INTEREST", "interest")):
            self.add_stream(client, name, replicas, retention=retention)
            self.add_consumer(client, name, "worker", ack_wait=HOUR_NS)
            for _ in range(4):
                self.put(client, f"{name}.a")
            for ack in (False, True):
                self.fetch(client, name, "worker", ack=ack)
            self.ask(client, f"STREAM.INFO.{name}", until=lambda a: a["state"]["messages"] == 3)
        self.add_stream(client, "EMPTY", replicas)
        self.add_stream(client, "PURGED", replicas, first_seq=1000)
        self.put(client, "PURGED.a")
        self.must(client, "STREAM.PURGE.PURGED")
        # A small max_bytes makes nats-server use small blocks, which it compresses when full.
        self.add_stream(client, "PACKED", replicas, compression="s2", max_bytes=100_000)
        for number in range(16):
            self.put(client, "PACKED.a", b"text " * 1500 + random.Random(number).randbytes(1000))

    def add_finished_jobs(self, client):
        """The work queue DONE has taken two messages from ORIGIN, and holds none of them."""
        self.add_stream(client, "ORIGIN")
        self.add_stream(client, "DONE", retention="workqueue", sources=[{"name": "ORIGIN"}])
        self.add_consumer(client, "DONE", "worker")
        for _ in range(2):
            self.put(client, "ORIGIN.a", "finished")
            self.fetch(client, "DONE", "worker", ack=True)
        self.ask(client, "STREAM.INFO.DONE", until=lambda a: a["state"]["messages"] == 0)

    def assert_jobs_stay_finished(self, client):
        self.put(client, "ORIGIN.a", "new")
        self.ask(client, "STREAM.INFO.DONE", until=lambda a: a["state"]["messages"] > 0)
        self.assertEqual(self.fetch(client, "DONE", "worker", ack=True), "new")

    def names(self, client):
        return self.must(client, "STREAM.NAMES")["streams"] or []

    def describe(self, client, name):
        """Everything that a backup must preserve and that all servers report alike."""
        info = self.must(client, f"STREAM.INFO.{name}")
        state = {key: info["state"][key] for key in ("messages", "bytes", "last_seq")}
        sequences = range(max(1, info["state"]["first_seq"]), state["last_seq"] + 1)
        replies = [self.ask(client, f"STREAM.MSG.GET.{name}", json.dumps({"seq": sequence}))
                   for sequence in sequences]
        return state | {
            "config": [info["config"][key] for key in ("subjects", "retention", "max_bytes")],
            "stored": [reply["message"] for reply in replies if "message" in reply],
            "consumers": {
                each["name"]: [each["delivered"]["consumer_seq"], each["ack_floor"]["consumer_seq"],
                               each["num_ack_pending"], each["num_redelivered"],
                               each["num_pending"]]
                for each in self.must(client, f"CONSUMER.LIST.{name}")["consumers"]}}

    def describe_all(self, client):
        return {name: self.describe(client, name) for name in self.names(client)}

    def assert_holds(self, client, expected):
        self.assertEqual(self.names(client), sorted(expected))
        for name, description in expected.items():
            self.assertEqual(self.describe(client, name), description, name)

    def assert_events_continue(self, client):
        self.assertEqual(self.fetch(client, "EVENTS", "reader", ack=True), "event 8")
        self.assertTrue(self.put(client, "EVENTS.a", "x", header("Nats-Msg-Id: 19"))["duplicate"])
        self.assertEqual(self.put(client, "EVENTS.a")["seq"], 21)
