"""`rubus backup` and `rubus restore`, with the nats CLI and nats-server, and under faults."""

import contextlib
import json
import os
import random
import resource
import signal
import socket
import subprocess
import sys
import threading
from pathlib import Path

from backup_case import PEER, BackupCase, main, peer_needs_tar, rubus, sp

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "mqtt"))
import packets
from raw_client import RawClient

TOOL = os.environ.get("RUBUS_TOOL")  # runs the commands, if it is not the server under test


def stall_once(listener, node):
    """A proxy that forwards nothing more on the first connection that carries 300 kB."""
    has_stalled = threading.Event()

    def forward(source, target):
        total = 0
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                total += len(data)
                if total > 300_000 and not has_stalled.is_set():
                    has_stalled.set()
                    return
                target.sendall(data)
            target.shutdown(socket.SHUT_RDWR)

    with contextlib.suppress(OSError), contextlib.ExitStack() as sockets:
        while True:
            pair = [sockets.enter_context(each) for each in (
                listener.accept()[0], socket.create_connection(("127.0.0.1", node.client_port)))]
            for ends in (pair, pair[::-1]):
                threading.Thread(target=forward, args=ends, daemon=True).start()


class GenerationsCase(BackupCase):
    def setUp(self):
        super().setUp()
        self.folder = Path(self.workspace.path, "backups")

    def run_tool(self, command, node, *flags, status=0, **options):
        words = [command, self.folder, "-s", f"127.0.0.1:{node.client_port}", *flags]
        done = subprocess.run([TOOL or rubus(), *words], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=200,
                              check=False, **options)
        self.assertEqual(done.returncode, status, done.stdout + node.server.log()[-2000:])
        return done.stdout

    def manifests(self):
        return {int(path.name[:6]): json.loads(path.read_text())
                for path in sorted(self.folder.glob("generations/*.json"))}

    def saved(self, name, number=None):
        manifests = self.manifests()
        streams = manifests[number or max(manifests)]["streams"]
        return self.folder / "streams" / next(s["folder"] for s in streams if s["name"] == name)

    def damage(self, name):
        archive, = self.saved(name).glob("*.s2")
        content = bytearray(archive.read_bytes())
        content[len(content) // 2] ^= 1
        archive.write_bytes(content)

    def with_events(self, **options):
        node, = self.servers(rubus(), **options)
        client = node.connect()
        self.add_events(client)
        return node, client

    def add_large(self, client):
        self.add_stream(client, "LARGE")
        for number in range(8):
            self.put(client, "LARGE.a", random.Random(number).randbytes(100_000))


class RoundTrips(GenerationsCase):
    def move(self, source, target, count):
        nodes = self.servers(source, count)
        client = nodes[-1].connect()
        if count == 1:
            self.add_samples(client)
        else:  # a nats-server cluster saves a consumer with pending acks at its ack floor
            self.add_stream(client, "JOBS", count)
            self.add_consumer(client, "JOBS", "worker")
            self.put(client, "JOBS.a")
            self.put(client, "JOBS.b")
            self.fetch(client, "JOBS", "worker", ack=True)
        expected = self.describe_all(client)
        self.run_tool("backup", nodes[-1])
        self.assertNotIn("saved", self.run_tool("backup", nodes[0]))
        for node in nodes:
            node.kill()
        nodes = self.servers(target, count)
        self.run_tool("restore", nodes[-1])
        self.assert_holds(nodes[0].connect(), expected)

    def test_one_replica_replaces_replicated_durability_with_fsync(self):
        nodes = self.servers(rubus(), 3)
        client = nodes[0].connect()
        self.add_stream(client, "S", 3, metadata={"rubus.durability": "replicated", "own": "kept"})
        self.put(client, "S.a")
        self.run_tool("backup", nodes[0])
        single, = self.servers(rubus())
        self.run_tool("restore", single, "--replicas", "1")
        info = self.must(single.connect(), "STREAM.INFO.S")
        metadata = info["config"]["metadata"]
        self.assertEqual((info["state"]["messages"], metadata["rubus.durability"], metadata["own"]),
                         (1, "fsync", "kept"))

    def test_from_nats_server_to_rubus(self):
        self.move(PEER, rubus(), 1)

    def test_from_rubus_to_nats_server(self):
        self.move(rubus(), PEER, 1)

    def test_from_a_nats_server_cluster_to_a_rubus_cluster(self):
        self.move(PEER, rubus(), 3)

    def test_the_cli_restores_streams_whose_names_are_not_file_names(self):
        node, client = self.with_events()
        names = ["EVENTS", "events", "a:b", "a?b", "-rf", "é" * 100, "x" * 200, "\x1b[2J"]
        for number, name in enumerate(names[1:]):
            self.add_stream(client, name, subjects=[f"odd.{number}"])
            self.put(client, f"odd.{number}", name)
        expected = self.describe_all(client)
        self.assertNotIn("\x1b", self.run_tool("backup", node))
        for name in names:
            self.assertRegex(str(self.saved(name).relative_to(self.folder)),
                             r"^streams/[-\w]{1,100}/000001-[-\w]+$")
            self.must(client, f"STREAM.DELETE.{name}")
            self.nats(node, "stream", "restore", self.saved(name))
        self.assert_holds(client, expected)

    def test_a_source_restored_with_its_origin_repeats_nothing(self):
        node, client = self.with_events()
        self.add_stream(client, "SUM", sources=[{"name": "EVENTS"}])
        self.ask(client, "STREAM.INFO.SUM", until=lambda info: info["state"]["messages"] == 15)
        self.run_tool("backup", node)
        target, = self.servers(rubus())
        self.run_tool("restore", target)
        client = target.connect()
        self.put(client, "EVENTS.new")
        last = self.ask(client, "STREAM.MSG.GET.SUM", '{"last_by_subj": "EVENTS.new"}',
                        until=lambda answer: "message" in answer)
        self.assertEqual(last["message"]["seq"], 16)


class Generations(GenerationsCase):
    def test_every_kind_of_change_is_copied_and_nothing_else(self):
        node, client = self.with_events()
        self.add_stream(client, "IDLE")
        config = self.must(client, "STREAM.INFO.EVENTS")["config"]
        pending = self.request(client, "$JS.API.CONSUMER.MSG.NEXT.EVENTS.reader", "1")
        self.run_tool("backup", node)
        for change in (
                lambda: self.put(client, "EVENTS.a"),
                lambda: self.must(client, "STREAM.MSG.DELETE.EVENTS", {"seq": 15}),
                lambda: self.must(client, "STREAM.UPDATE.EVENTS", config | {"description": "x"}),
                lambda: self.request(client, pending.reply, "+ACK"),
                lambda: self.fetch(client, "EVENTS", "reader", ack=False),
                lambda: self.add_consumer(client, "EVENTS", "second"),
                lambda: self.must(client, "CONSUMER.DELETE.EVENTS.second"),
                lambda: self.damage("EVENTS")):
            change()
            self.assertRegex(self.run_tool("backup", node), "EVENTS: saved.*\nIDLE: unchanged")
        self.assertEqual(list(self.manifests())[-3:], [7, 8, 9])
        self.assertNotIn(5, self.manifests())
        self.assertEqual(len(list(self.folder.glob("streams/EVENTS/*"))), len(self.manifests()))
        self.assertEqual(len(list(self.folder.glob("streams/IDLE/*"))), 1)

    def test_days_and_weeks_with_a_complete_backup_are_kept(self):
        node, _ = self.with_events()
        self.run_tool("backup", node)
        first = self.manifests()[1]
        next(self.folder.glob("generations/*.json")).unlink()
        # March 2, 9 and 16 of 2020 are Mondays.
        for number, day in enumerate((1, 7, 8, 9, 15, 16, 17, 17, 18, 19), 1):
            (self.folder / f"generations/{number:06}-202003{day:02}T000000Z.json").write_text(
                json.dumps(first | {"number": number, "started": f"2020-03-{day:02}T00:00:00Z",
                                    "failed": ["OTHER"] if day == 18 else []}))
        self.run_tool("backup", node, "--keep-last=1", "--keep-daily=3", "--keep-weekly=4")
        self.assertEqual(list(self.manifests()), [1, 3, 5, 6, 8, 10, 11])  # today takes no slot
        self.run_tool("restore", node, "--verify", "--generation=3")

    def test_a_crash_or_a_full_disk_leaves_the_good_generation(self):
        node, client = self.with_events()
        self.run_tool("backup", node)
        self.add_large(client)

        def limit_files(on_excess):
            resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
            resource.setrlimit(resource.RLIMIT_FSIZE, (300_000, 300_000))
            signal.signal(signal.SIGXFSZ, on_excess)
        self.run_tool("backup", node, "--keep-last=1", status=-signal.SIGXFSZ,
                      preexec_fn=lambda: limit_files(signal.SIG_DFL))
        self.assertEqual(list(self.manifests()), [1])
        output = self.run_tool("backup", node, "--keep-last=1", "--report", status=1,
                               preexec_fn=lambda: limit_files(signal.SIG_IGN))
        self.assertIn("LARGE: cannot write", output)
        self.assertEqual(list(self.folder.glob("streams/LARGE/*")), [])
        self.assertNotIn("RUBUS_BACKUP", self.names(client))
        self.assertRegex(self.run_tool("restore", node, "--list"),
                         r"^000002\S+  incomplete.*\n000001\S+  complete")
        self.assertIn("Generation 000001", self.run_tool("restore", node, "--verify"))

    def test_a_stalled_transfer_starts_again(self):
        node, client = self.with_events()
        self.add_large(client)
        with socket.create_server(("127.0.0.1", 0)) as listener:
            threading.Thread(target=stall_once, args=(listener, node), daemon=True).start()
            output = self.run_tool("backup", node, "-s", f"127.0.0.1:{listener.getsockname()[1]}",
                                   "--wait=2s", "--timeout=2s")
        self.assertIn("retrying: no progress for 2s", output)
        self.run_tool("restore", node, "--verify", "--stream=LARGE")

    def test_an_empty_or_another_account_displaces_nothing(self):
        node, = self.servers(rubus(), top="no_auth_user: a, accounts {" + "".join(
            f"{name} {{ jetstream: on, users: [{{user: {name}, password: p}}] }}\n"
            for name in "ab") + "}")
        client = node.connect()
        self.add_stream(client, "S")
        self.run_tool("backup", node)
        self.assertIn("account a, not b",
                      self.run_tool("backup", node, "--user=b", "--password=p", status=1))
        self.must(client, "STREAM.DELETE.S")
        self.assertIn("--allow-empty", self.run_tool("backup", node, status=1))
        self.assertEqual(list(self.manifests()), [1])

    def test_a_damaged_manifest_costs_no_archive_and_is_not_passed_over(self):
        node, client = self.with_events()
        self.run_tool("backup", node)
        self.put(client, "EVENTS.a")
        self.run_tool("backup", node)
        archive, newest = self.saved("EVENTS"), max(self.folder.glob("generations/*.json"))
        newest.write_text(newest.read_text().replace('"EVENTS/', '"../'))
        self.assertIn("--generation", self.run_tool("restore", node, "--verify", status=1))
        self.assertIn("Generation 000003", self.run_tool("backup", node, "--keep-last=1"))
        self.assertTrue(archive.exists())


class Restores(GenerationsCase):
    def test_existing_streams_are_replaced_only_on_request(self):
        node, client = self.with_events()
        self.add_stream(client, "GONE")
        expected = self.describe_all(client)
        self.run_tool("backup", node)
        self.must(client, "STREAM.DELETE.GONE")
        self.put(client, "EVENTS.a")
        newer = {"EVENTS": self.describe(client, "EVENTS")}
        self.assertIn("exist: EVENTS", self.run_tool("restore", node, status=1))
        self.run_tool("restore", node, "--stream=TYPO", status=3)
        self.assert_holds(client, newer)
        self.run_tool("restore", node, "--missing")
        self.assert_holds(client, expected | newer)
        self.run_tool("restore", node, "--stream=EVENTS", "--overwrite")
        self.assert_holds(client, expected)
        self.assertEqual(list(self.folder.glob("replaced-*")), [])

    def test_a_replacement_that_is_damaged_or_refused_destroys_nothing(self):
        node, client = self.with_events()
        self.run_tool("backup", node)
        self.put(client, "EVENTS.a")
        expected = self.describe_all(client)
        self.assertIn("has the previous stream",
                      self.run_tool("restore", node, "--overwrite", "--replicas=3", status=1))
        self.assert_holds(client, expected)
        self.damage("EVENTS")
        mark = node.server.mark()
        self.assertIn("corrupt", self.run_tool("restore", node, "--overwrite", status=1))
        self.assertNotIn("Deleting stream", "".join(node.server.lines[mark:]))
        self.assert_holds(client, expected)


class Mqtt(GenerationsCase):
    def broker(self, top=""):
        port = sp.free_port()
        return self.servers(rubus(), top=f'{top}\nmqtt {{ listen: "127.0.0.1:{port}" }}')[0], port

    def connect(self, port, name, **options):
        connection = socket.create_connection(("127.0.0.1", port), sp.DEADLINE_S)
        self.addCleanup(connection.close)
        client = RawClient(connection, packets.V5).send_connect(name, **options)
        self.assertEqual(client.expect(packets.CONNACK).code, 0)
        return client

    def test_sessions_keep_subscriptions_and_queues(self):
        persistent = {"clean": False, "session_expiry": 3600}
        node, port = self.broker()
        lamp = self.connect(port, "lamp", will=packets.Will("home/will"), **persistent)
        lamp.subscribe("home/#", 2)
        sender = self.connect(port, "sender").publish("state/door", "open", retain=True)
        sender.publish("home/a", "finished", 2)
        lamp.receives("finished")
        sender.publish("home/a", "confirmed", 2).publish("home/a", "in flight", 2)
        confirmed, in_flight = lamp.held(), lamp.held()
        lamp.ack(packets.PUBREC, confirmed.number).expect(packets.PUBREL)
        sender.publish("home/a", "last", 2)
        self.run_tool("backup", node)
        if not peer_needs_tar():  # other readers skip the sessions
            self.nats(node, "backup", "validate", self.saved("$MQTT_state"))
            self.run_tool("restore", self.servers(PEER)[0])

        node, port = self.broker()
        early = self.connect(port, "early")
        self.run_tool("restore", node, "--overwrite")
        early.connection.close()
        node.kill()
        node.start()
        lamp = self.connect(port, "lamp", **persistent)
        # The client still holds both packet ids, and would drop another message with either.
        lamp.expect(packets.PUBREL, confirmed.number)
        lamp.ack(packets.PUBCOMP, confirmed.number)
        lamp.message(payload=b"in flight", number=in_flight.number, dup=True)
        lamp.receives("last")
        sender = self.connect(port, "sender").subscribe("state/#").receives("open")
        sender.publish("home/b", "new")
        lamp.receives("new")

    def test_sessions_without_messages_are_not_an_unused_stream(self):
        node, port = self.broker()
        self.connect(port, "lamp", clean=False, session_expiry=3600)
        self.run_tool("backup", node)
        self.assertIn("use --missing or --overwrite", self.run_tool("restore", node, status=1))

        node, port = self.broker()
        self.connect(port, "early").connection.close()
        self.assertIn("replaced", self.run_tool("restore", node, "--missing"))
        listed = self.must(node.connect(), "MQTT.LIST.$MQTT_state")["sessions"]
        self.assertEqual([each["client_id"] for each in listed], ["lamp"])

    def test_an_empty_archive_leaves_the_state_and_its_clients(self):
        node, port = self.broker()
        sensor = self.connect(port, "sensor").subscribe("home/#")
        self.run_tool("backup", node)
        self.assertNotIn("replaced", self.run_tool("restore", node, "--missing"))
        sensor.publish("home/a", "still here").receives("still here")

    def test_a_state_whose_sessions_cannot_be_listed_counts_as_used(self):
        node, port = self.broker("""no_auth_user: u
            authorization { users: [{user: u, password: p,
                                     permissions: {publish: {deny: "$JS.API.MQTT.>"}}}] }""")
        self.connect(port, "lamp", clean=False, session_expiry=3600)
        self.run_tool("backup", node)
        self.assertIn("counts as used", self.run_tool("restore", node, "--missing"))


class Cluster(GenerationsCase):
    def test_a_backup_outlives_the_leader_and_every_replica_reports_its_age(self):
        nodes = self.servers(rubus(), 3)
        client = nodes[0].connect()
        self.add_events(client, 3)
        expected = self.describe_all(client)
        self.run_tool("backup", nodes[1], "--report")
        for node in nodes:
            sp.wait_until(lambda node=node: 'rubus_backup_age_seconds{account="$G"' in sp.http_get(
                node.monitor_port, "/metrics")[2], "the metric")
        self.put(client, "EVENTS.a")
        leader = self.must(client, "STREAM.INFO.EVENTS")["cluster"]["leader"]
        next(node for node in nodes if node.name == leader).kill()
        survivor = next(node for node in nodes if node.name != leader)
        self.assertIn("EVENTS: saved", self.run_tool("backup", survivor, "--report"))
        self.assertEqual([each["name"] for each in self.manifests()[2]["streams"]], ["EVENTS"])
        self.run_tool("restore", survivor, "--generation=1", "--overwrite", "--replicas=1")
        self.assertEqual(self.describe(survivor.connect(), "EVENTS"), expected["EVENTS"])


if __name__ == "__main__":
    main()
