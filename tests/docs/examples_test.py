"""Runs the examples of the manual. Only hosts, ports, paths and counts are replaced."""

import re
import shutil
from pathlib import Path

from example_case import TOOLS, ExampleCase, process_case, runs, sp

import certificates  # isort: skip

ORDERS = "rubus stream add ORDERS --subjects 'orders.>' && rubus request orders.new tea"


class Standalone(ExampleCase):
    def with_orders(self, store="rubus", settings="", port=None, **options):
        server = self.serve(f'jetstream {{ store_dir: "/var/lib/{store}"\n{settings} }}',
                            port=port, **options)
        self.shell(f"export NATS_URL={self.url(port)}; {ORDERS}")
        return server

    def assert_has_orders(self, stream="ORDERS"):
        self.eventually(f"rubus stream get {stream} 1 | grep tea")

    @runs("backup.md", "nats backup stream", "nats backup restore stream")
    def test_backup_and_restore(self, back_up, restore):
        self.with_orders()
        self.shell(back_up)
        for command in restore.splitlines():
            self.shell(f"rubus stream rm ORDERS -f\n{command}")
            self.assert_has_orders()

    @runs("scheduled-backups.md", "rubus backup ./backups", "rubus restore ./backups --list")
    def test_generations(self, back_up, restore):
        self.with_orders()
        self.shell(back_up)
        self.shell(f"rubus stream rm ORDERS -f\n{restore}")
        self.assert_has_orders()

    @runs("backup.md", "rubus import /var/lib/nats")
    def test_import(self, command):
        self.with_orders("nats", binary=str(TOOLS / "nats-server")).stop()
        self.serve("jetstream { store_dir: data }")
        self.shell(command, {"nats://localhost:4222": self.url()})
        self.assert_has_orders()

    @runs("recovery.md", "rubus inspect", "rubus repair", "damaged.1/keep")
    def test_offline_commands(self, archive, repair, copy_back):
        self.with_orders().stop()
        self.shell(archive)
        self.assertIn("jetstream/shard.0", self.shell("tar -tzf backup.tgz"))
        self.shell(repair)
        store = self.workspace.file("rubus/jetstream")
        shutil.move(shutil.copytree(store, self.workspace.file("copy")), f"{store}/damaged.1")
        self.serve('jetstream { store_dir: "/var/lib/rubus" }')
        self.shell(copy_back)
        self.assert_has_orders()

    @runs("mirrors.md", "--mirror ORDERS")
    def test_mirrors(self, commands):
        self.with_orders(settings="domain: hub")
        self.shell("rubus stream add RETURNS && nats kv add CONFIG && nats kv put CONFIG key tea")
        self.shell(commands)
        for stream in ("ARCHIVE", "ALL", "KV_COPY"):
            self.assert_has_orders(stream)

    @runs("callout.md", "nkey gen")
    def test_callout_key(self, commands):
        self.assertRegex(self.shell(commands), r"\bA[A-Z2-7]{55}\b")


class Mqtt(ExampleCase):
    def setUp(self):
        super().setUp()
        self.mqtt = sp.free_port()
        self.listen = f'listen: "127.0.0.1:{self.mqtt}"'
        self.address = f"-h 127.0.0.1 -p {self.mqtt} "

    @runs("mqtt.md", "port: 1883", "home/living room/celsius")
    def test_quick_start(self, configuration, commands):
        self.serve(configuration, replacements={"port: 1883": self.listen})
        self.assertEqual(self.shell(commands, {"-t ": self.address + "-t "}),
                         commands.partition("# ")[2].strip())

    @runs("mqtt.md", "port: 8883", "--cafile")
    @runs("security.md", "ca_file")
    def test_tls(self, configuration, command, client_port):
        keys = certificates.make(self.workspace.path)
        shutil.copy(keys.server_key, self.workspace.file("server-key.pem"))
        self.serve(configuration + client_port, "-js", "-sd", "data",
                   replacements={"port: 8883": self.listen})
        self.shell(command, {"-h rubus.example -p 8883 ": self.address})
        self.shell(f"nats pub a b --tlsca ca.pem --tlscert client.pem --tlskey {keys.client_key}")

    @runs("operator.md", "operator add", "resolver_preload", "account add")
    @runs("mqtt.md", "--bearer")
    def test_operator_mode(self, create, configuration, add_account, add_device):
        self.shell(create)
        store = Path(self.workspace.file(".local/share/nats/nsc/stores/OP"))
        shutil.copy(store / "OP.jwt", self.workspace.path)
        key = re.search(r"\bA[A-Z2-7]{55}\b", self.shell("nats auth account info SYSTEM"))[0]
        self.serve(configuration + f"mqtt {{ {self.listen} }}", replacements={
            "SYSTEM_ACCOUNT_KEY": key,
            "CONTENTS_OF_SYSTEM.jwt": (store / "accounts/SYSTEM/SYSTEM.jwt").read_text()})
        self.shell(add_account)
        self.shell(add_device, {"-t home": self.address + "-t home"})


class Cluster(ExampleCase):
    def setUp(self):
        super().setUp()
        self.ports = {f"pi{number}": [sp.free_port() for _ in range(3)] for number in range(1, 5)}
        self.port, self.monitor, _ = self.ports["pi1"]
        self.replacements |= {f"{name}.local:6222": f"127.0.0.1:{ports[2]}"
                              for name, ports in self.ports.items()}
        self.replacements["127.0.0.1:8222"] = f"127.0.0.1:{self.monitor}"
        self.log_in("me:change-me")

    def log_in(self, login):
        self.environment["NATS_URL"] = self.url(login=login)

    def member(self, configuration, name, *arguments):
        client, monitor, route = self.ports[name]
        return self.serve(configuration, *arguments, port=client, replacements={
            "server_name: pi1": f"server_name: {name}", "/var/lib/rubus": f"/var/lib/{name}",
            "0.0.0.0:8222": f"127.0.0.1:{monitor}", "0.0.0.0:6222": f"127.0.0.1:{route}"})

    def wait_healthy(self, servers):
        sp.wait_until(lambda: all(each.get("/healthz?js-caught-up-only=true")[0] == 200
                                  for each in servers), "a healthy cluster", 3 * sp.DEADLINE_S)

    def cluster(self, configuration, records=False):
        servers = [self.member(configuration, name, *(["--record", f"{name}.rec"] * records))
                   for name in ("pi1", "pi2", "pi3")]
        self.wait_healthy(servers)
        return servers

    @runs("clustering.md", "server_name: pi1", "stream add EVENTS", "stream edit", "peer-remove")
    def test_growing_and_shrinking(self, configuration, add, edit, remove):
        servers = self.cluster(configuration)
        self.shell(add, {"pi1.local": f"127.0.0.1:{self.port}"})
        self.shell(edit)
        fourth = self.member(configuration, "pi4")
        self.wait_healthy([*servers, fourth])
        sp.wait_until(lambda: servers[0].get_json("/jsz")["meta_cluster"]["cluster_size"] == 4,
                      "a fourth member")
        fourth.stop()
        self.log_in("sys:change-me-too")
        self.shell(remove, {"pi4": "pi4 -f"})  # the CLI would ask for a confirmation
        sp.wait_until(lambda: servers[0].get_json("/jsz")["meta_cluster"]["cluster_size"] == 3,
                      "three members")

    @runs("clustering.md", "server_name: pi1")
    @runs("troubleshooting.md", "doctor cluster")
    @runs("mqtt.md", "nats sub")
    @runs("incidents.md", "incident save", "reconstruct")
    def test_diagnosis(self, configuration, doctor, watch, save, reconstruct):
        self.cluster(configuration)
        self.log_in("")
        # The verdicts on the machine and its disk depend on where the test runs.
        self.shell(doctor, {"/var/lib/rubus": "pi1 || [ $? = 1 ]"})
        watcher = self.begin(watch, {"nats sub": "exec nats sub"})
        watcher.wait_for("Subscribing")
        self.eventually(f"nats pub a b -s {self.url(login='me:change-me')}")
        watcher.wait_for("client_(dis)?connect")
        self.assertIn("pi1", self.shell(save))
        self.shell(reconstruct)

    @runs("clustering.md", "server_name: pi1")
    @runs("incidents.md", "rubus-sim replay")
    def test_recordings(self, configuration, replay):
        self.member(configuration, "pi1", "--record", "pi1.rec").stop()
        servers = self.cluster(configuration, records=True)
        self.shell(ORDERS)
        for server in servers:
            server.stop()
        self.assertEqual(self.shell(replay).count("\nequal"), 3)

    @runs("clustering.md", "server_name: pi1")
    @runs("recovery.md", "--from nats://old", "rubus recover")
    @runs("backup.md", "--peers 3")
    def test_import_copy_and_recovery(self, configuration, copy, recover, import_three):
        old = sp.free_port()
        with self.serve("jetstream { store_dir: nats }", port=old,
                        binary=str(TOOLS / "nats-server")) as nats_server:
            self.shell(f"export NATS_URL={self.url(old)}; {ORDERS}")
            nats_server.stop()
        self.serve("jetstream { store_dir: old }", port=old)
        self.shell(f"export NATS_URL={self.url(old)}; {ORDERS}")
        servers = self.cluster(configuration)
        for shell in [self.begin(import_three, {"/mnt/old-0": "nats", "old-0": f"old-{number}",
                                                "nats://rubus:4222": self.environment["NATS_URL"]})
                      for number in range(3)]:
            self.finish(shell)
        self.replacements |= {"nats://old:4222": self.url(old), "/mnt/old": "old",
                              "nats://new:4222": self.environment["NATS_URL"]}
        from_server, from_store = copy.splitlines()
        for command in (from_store, from_server):
            self.shell(f"rubus stream get ORDERS 1\nrubus stream rm ORDERS -f\n{command}")
        self.wait_healthy(servers)
        for server in servers:
            server.stop()
        self.replacements = {"/var/lib/rubus": "pi1"} | self.replacements
        list_losses, force = recover.splitlines()
        self.assertIn("Nothing was written", self.finish(self.begin(list_losses), status=1))
        self.shell(force)
        self.member(configuration, "pi1")
        self.eventually("rubus stream get ORDERS 1 | grep tea")


class Simulator(ExampleCase):
    @runs("scenarios.md", "rubus-sim list")
    def test_scenarios(self, commands):
        self.shell(commands, {"1..50": "1..2"})
        self.assertTrue(Path(self.workspace.file("timeline.html")).exists())

    @runs("simulator.md", "./dev sim run")
    def test_seeds(self, commands):
        self.shell(commands, {"./dev sim": "rubus-sim", "1..100": "1..1"})


if __name__ == "__main__":
    process_case.main()
