"""Operator mode in a cluster, and `nats auth` against one server and three."""

import subprocess
from pathlib import Path

from claims import Key, decode, encode, now
from operator_case import STORAGE, TOOLS, OperatorCase, main, sp


class ClusterCase(OperatorCase):
    def setUp(self):
        super().setUp()
        self.ports = {name: sp.free_port() for name in "abc"}

    def cluster(self, name):
        routes = ", ".join(f'"nats://127.0.0.1:{port}"' for port in self.ports.values())
        return (f'cluster {{name: C, listen: "127.0.0.1:{self.ports[name]}", pool_size: -1, '
                f"routes: [{routes}]}}\n")

    def routes(self, server):
        return sorted((each["remote_name"], each["rid"])
                      for each in server.get_json("/routez")["routes"])

    def wait_mesh(self, servers):
        for server in servers:
            sp.wait_until(lambda server=server: len(servers) - 1 == sum(
                "$SYS.REQ.CLAIMS.UPDATE" in route.get("subscriptions_list", [])
                for route in server.get_json("/routez?subs=1")["routes"]), "all routes")

    def wait_healthy(self, servers):
        sp.wait_until(lambda: all(each.get("/healthz")[0] == 200 for each in servers), "JetStream")

    def tell_all(self, verb, token, count):
        for reply in self.login(self.system).gather("$SYS.REQ.CLAIMS." + verb, token, count):
            self.assertIn('"code":200', reply)

    def stored(self, name, account):
        path = Path(self.workspace.file(f"{name}-jwt/{account.public}.jwt"))
        return path.read_text() if path.exists() else None

    def delete(self, account, count):
        self.tell_all("DELETE", encode(self.operator, self.operator.public,
                                       {"accounts": [account.public]}), count)


class Resolvers(ClusterCase):
    def test_accounts_come_and_go_without_closing_routes(self):
        servers = [self.serve(self.cluster(name) + self.jetstream(name), name=name)
                   for name in "abc"]
        self.wait_mesh(servers)
        self.wait_healthy(servers)
        routes = [self.routes(each) for each in servers]
        limits = {"tiered_limits": {"R3": {"disk_storage": 3000, "streams": 1}, "R1": STORAGE}}
        self.tell_all("UPDATE", self.issue(self.account, limits=limits), 3)
        clients = [self.login(self.account, each) for each in servers]
        codes = [clients[0].ask("$JS.API.STREAM.CREATE." + name,
                                {"name": name, "num_replicas": replicas, "max_bytes": 3000}
                                ).get("error", {}).get("err_code")
                 for name, replicas in (("A", 3), ("B", 3), ("B", 2), ("B", 1))]
        self.assertEqual(codes, [None, 10027, 10120, None])
        for client in clients:
            sp.wait_until(lambda client=client: "seq" in client.ask("A", "x" * 469), "the stream")
        sp.wait_until(lambda: clients[1].ask("$JS.API.INFO")["tiers"]["R3"]["storage"] == 4500,
                      "the usage of all replicas")
        self.assertEqual(clients[2].ask("A", "x"), {"stream": "A", "seq": 4})
        self.delete(self.account, 3)
        for client in clients:
            self.assert_closed(client, "Account Authentication Expired")
        self.only_rubus()
        self.tell_all("UPDATE", self.issue(self.account, limits=limits), 3)
        self.assertEqual(self.login(self.account).ask("A", "x")["seq"], 5)
        self.assertEqual([self.routes(each) for each in servers], routes)

    def test_a_server_without_an_account_gives_up_its_leaders_and_is_unhealthy(self):
        self.only_rubus()
        self.preloads[self.account.public] = self.issue(self.account, limits=STORAGE)

        def start(name):
            return self.serve(self.cluster(name) + self.jetstream(name), "MEMORY", name)

        servers = [start(name) for name in "abc"]
        self.wait_healthy(servers)
        client = self.login(self.account, servers[0])
        client.ask("$JS.API.STREAM.CREATE.A", {"name": "A", "num_replicas": 3})
        servers[2].kill()
        del self.preloads[self.account.public]
        lacking = start("c")
        sp.wait_until(lambda: "newly issued JWT" in str(lacking.get("/healthz")), "a reason")
        sp.wait_until(lambda: client.ask("$JS.API.STREAM.LEADER.STEPDOWN.A", {
            "placement": {"preferred": "c"}}).get("success"), "a transfer")
        lacking.wait_for("new stream leader")
        sp.wait_until(lambda: "seq" in client.ask("A", "x"), "another leader")
        self.wait_healthy(servers[:2])

    def test_a_returning_server_catches_up_and_revives_no_deleted_account(self):
        self.only_rubus()
        a, b = (self.serve(self.cluster(name), name=name) for name in "ab")
        self.wait_mesh([a, b])
        deleted, last = sorted([Key("A"), Key("A")], key=lambda key: key.public)
        for account in (self.account, deleted):
            self.tell_all("UPDATE", self.issue(account), 2)
        a.kill()
        revoking = self.push(self.account, revocations={"*": now() + 600})
        self.delete(deleted, 1)
        self.preloads[last.public] = self.issue(last)
        self.serve(self.cluster("a"))
        sp.wait_until(lambda: self.stored("a", self.account) == revoking and self.stored("b", last),
                      "an exchange in both directions")
        self.assertEqual([self.stored("b", self.account), self.stored("b", deleted)],
                         [revoking, None])

    def test_full_resolvers_exchange_accounts_with_nats_server(self):
        theirs, settings = Key("A"), 'type: full, interval: "100ms"'
        self.serve(self.cluster("a"), self.directory("a", settings))
        ours = self.push(self.account)
        token = self.preloads[theirs.public] = self.issue(theirs)
        file = Path(self.configure(self.cluster("b"), self.directory("b", settings), "b"))
        file.write_text(file.read_text().replace("shards:", "#"))
        self.launch("-c", file, binary=TOOLS / "nats-server")
        sp.wait_until(lambda: [self.stored("a", theirs), self.stored("b", self.account)]
                      == [token, ours], "an exchange in both directions")

    def test_a_cache_asks_a_full_resolver(self):
        full, other = self.serve(self.cluster("a")), Key("A")
        self.push(self.account)
        self.push(other)
        listener = self.login(self.account)
        listener.run("SUB a 1")
        cache = self.serve(self.cluster("b"), self.directory("b", "type: cache", "1.5s"), "b")
        self.wait_mesh([full, cache])
        client = self.login(self.account)
        sp.wait_until(lambda: client.may_publish("a") and listener.run(), "a routed message")
        self.tell_all("UPDATE", self.issue(self.account, revocations={"*": now()}), 2)
        self.assert_closed(client, "User Authentication Revoked")
        full.kill()
        self.refuses_user("lookup error", other)

    def test_the_connection_limit_covers_the_cluster(self):
        self.preloads[self.account.public] = self.issue(self.account, limits={"conn": 1})
        a = self.serve(self.cluster("a"))
        b = self.serve(self.cluster("b"), name="b")
        self.wait_mesh([a, b])
        self.login(self.account).close()  # nats-server counts only in accounts that it has loaded
        sp.wait_until(lambda: self.try_user(self.account, a).verdict == "PONG", "the only place")

        def is_admitted():
            sp.wait_until(lambda: b.get_json("/connz")["total"] == 0, "the last attempt's end")
            with self.try_user(self.account) as client:
                return client.verdict == "PONG"
        sp.wait_until(lambda: not is_admitted(), "a refusal on the other server")
        a.stop()
        sp.wait_until(is_admitted, "the free place")


class CommandLine(ClusterCase):
    def nats(self, command, server=None, user="sys", code=0):
        home = self.workspace.path
        login = ["-s", f"127.0.0.1:{server.port}", "--creds", user + ".creds"] if server else []
        done = subprocess.run(
            [TOOLS / "nats", "--no-context", *login, *command.split()], cwd=home, text=True,
            env=dict.fromkeys(["HOME", "XDG_DATA_HOME", "XDG_CONFIG_HOME"], home),
            stdin=subprocess.DEVNULL, check=False,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=sp.DEADLINE_S)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def check_nats_auth(self, names):
        self.nats("auth operator add OP")
        self.nats("auth user add admin SYSTEM --defaults --credential sys.creds")
        self.operator_token, system = (next(Path(self.workspace.path).rglob(name)).read_text()
                                       for name in ("OP.jwt", "SYSTEM.jwt"))
        self.preloads = {decode(system)["sub"]: system}
        servers = [self.serve(self.jetstream(name) + (self.cluster(name) if names[1:] else ""),
                              name=name) for name in names]
        self.wait_mesh(servers)
        self.wait_healthy(servers)
        self.nats("auth account add APP --defaults --jetstream --js-disk 10MB --js-memory 1MB")
        self.nats("auth user add ann APP --defaults --credential ann.creds")
        self.assertIn(f"Success {len(names)} Failed 0",
                      self.nats("auth account push APP", servers[0]))
        self.nats(f"stream add S --subjects s --replicas {len(names)} --defaults",
                  servers[-1], "ann")
        for server in servers:
            self.assertIn("Stored in Stream: S", self.nats("pub -J s hi", server, "ann"))
        self.assertIn("APP", self.nats("account info", servers[0], "ann"))
        self.nats("auth user rm ann APP --revoke --force")
        self.nats("auth account push APP", servers[0])
        self.assertIn("Authorization Violation", self.nats("pub s hi", servers[-1], "ann", code=1))

    def test_one_server(self):
        self.check_nats_auth("a")

    def test_three_servers(self):
        self.check_nats_auth("abc")


if __name__ == "__main__":
    main()
