#!/usr/bin/env python3
"""What must not pass in silence: unknown options, unreachable streams, leaf nodes.

Usage: starts_test.py [--server PATH] [TEST]...
"""

import json
import os
import signal
from pathlib import Path

import certificates
import process_case
import server_process as sp
from process_case import ProcessCase

ACCOUNTS = """accounts {
  HOME { jetstream: enabled, users: [{user: home, password: x}] }
  SYS { users: [{user: sys, password: x}] }
}
system_account: SYS
"""
UNREACHABLE = r"stream '\$G > OLD' is kept, but no client can use it"


class StartCase(ProcessCase):
    def ask(self, client, subject, body=""):
        return json.loads(client.replies(subject, body and json.dumps(body))[0].payload)

    def create(self, client, name):
        answer = self.ask(client, f"$JS.API.STREAM.CREATE.{name}", {"name": name})
        self.assertNotIn("error", answer)
        self.assertEqual(self.ask(client, name, "kept")["seq"], 1)

    def doctor(self, *arguments):
        """The exit code, and the findings by their names."""
        code, output, errors = self.run_binary("doctor", *arguments, "--json")
        self.assertTrue(output, errors)
        return code, {each["what"]: each for each in json.loads(output)["findings"]}

    def doctor_cluster(self, server):
        return self.doctor("cluster", "-s", f"nats://sys:x@127.0.0.1:{server.port}")

    def store(self, more=""):
        return f'jetstream {{ store_dir: "{self.workspace.path}/store", {more} }}\n'


class Options(StartCase):
    def test_every_endpoint_refuses_what_it_does_not_know(self):
        server, _ = self.start_with(self.store() + ACCOUNTS, "-m", sp.free_port())
        for path in ("varz", "connz", "routez", "leafz", "subsz", "accountz", "accstatz", "healthz",
                     "gatewayz", "jsz", "raftz", "metrics"):
            status, _, body = server.get(f"/{path}?js-caught-up=true")
            self.assertEqual(status, 400, path)
            self.assertIn('unknown parameter "js-caught-up"', body)
        self.assertEqual(server.get("/healthz?js-server-only=1&account=NOPE")[0], 400)
        sp.wait_until(lambda: server.get("/healthz")[0] == 200, "a healthy server")
        self.assertEqual(server.get("/healthz?js-caught-up-only=1&account=NOPE")[0], 404)

        system = self.connect(server, {"user": "sys", "pass": "x"})
        for options, is_refused in (({"js-caught-up": True}, True), ({"streams": True}, True),
                                    ({"js-caught-up": False}, False),
                                    ({"js-meta-only": True}, False)):
            answer = self.ask(system, "$SYS.REQ.SERVER.PING.HEALTHZ", options)
            status = (answer.get("data") or {}).get("status")
            self.assertEqual(status != "ok", is_refused, answer)


class Stores(StartCase):
    def test_servers_without_a_store_dir_get_a_directory_each(self):
        environment = {**os.environ, "TMPDIR": self.workspace.path}
        for _ in range(2):
            self.create(self.connect(self.start("-js", env=environment)), "S")
        self.assertEqual(sorted(os.listdir(self.workspace.path)), ["rubus", "rubus-2"])

    def test_a_stream_takes_no_messages_while_its_account_has_no_jetstream(self):
        server, file = self.start_with(self.store() + ACCOUNTS)
        home = self.connect(server, {"user": "home", "pass": "x"})
        self.create(home, "S")
        for setting, code, sequence in ("disabled", 10039, 0), ("enabled", None, 2):
            self.rewrite(file, self.store() + ACCOUNTS.replace("enabled", setting))
            position = server.mark()
            server.signal(signal.SIGHUP)
            server.wait_for("Reloaded server configuration", after=position)
            answer = self.ask(home, "S", "more")
            self.assertEqual((answer.get("error", {}).get("err_code"), answer["seq"]),
                             (code, sequence))

    def test_doctor_fails_a_server_whose_jetstream_stopped(self):
        server, _ = self.start_with(self.store() + ACCOUNTS + "server_name: one")
        server.wait_for("JetStream is ready")
        self.assertEqual(self.doctor_cluster(server)[0], 0)
        server.stop()
        for file in Path(self.workspace.path).glob("**/shard.0/*"):
            file.write_bytes(b"damaged" * 10_000)
        server, _ = self.start_with(self.store() + ACCOUNTS + "server_name: one")
        server.wait_for("JetStream stopped")
        code, findings = self.doctor_cluster(server)
        self.assertEqual((code, findings["JetStream"]["level"]), (1, "wrong"))
        self.assertIn("one: still recovering, or stopped", findings["JetStream"]["text"])

    def test_doctor_fails_a_server_without_a_quorum_or_its_new_configuration(self):
        config = self.store() + ACCOUNTS + f"""server_name: one
            cluster {{ name: c, listen: "127.0.0.1:{sp.free_port()}", jetstream_peers: 3 }}"""
        server, file = self.start_with(config)
        self.rewrite(file, config + "\nunknown: 1")
        server.signal(signal.SIGHUP)
        sp.wait_until(lambda: "configuration" in self.doctor_cluster(server)[1], "the refusal")
        code, findings = self.doctor_cluster(server)
        self.assertEqual((code, findings["health"]["level"]), (1, "wrong"))

    def test_doctor_fails_a_file_with_which_the_server_cannot_start(self):
        def problems(text):
            findings = self.doctor("config", self.workspace.file("checked.conf", text))[1]
            return [name for name, each in findings.items() if each["level"] == "wrong"]
        accounts = "accounts { A { jetstream { max_file: 2G } } }"
        self.assertEqual(problems(self.store() + accounts), [])
        self.assertEqual(problems(self.store("max_file: 1G") + accounts), ["account limits"])
        self.assertEqual(problems("port: 4222, http_port: 4222"), ["ports"])
        self.assertEqual(problems('listen: "[::]:4222", http: "[::1]:4222"'), ["ports"])
        self.assertEqual(problems("listen: 127.0.0.1:4222, http: 127.0.0.2:4222"), [])
        file = self.workspace.file("store/jetstream/$G/streams/S/meta.inf", "{}")
        self.assertEqual(problems(self.store()), ["streams"])
        self.assertEqual(problems(f'jetstream {{ store_dir: "{file}" }}'), ["streams"])

    def test_doctor_notes_empty_secrets_and_missing_directories(self):
        acl = self.workspace.file("acl", "user a\npattern readwrite #\n")
        for text, note in (('authorization { token: "" }', "is empty"),
                           ('accounts { A { users: [{user: a, password: ""}] } }', "is empty"),
                           ('leafnodes { authorization { user: a, password: "" } }', "is empty"),
                           (f'mqtt {{ port: 1883, acl_file: "{acl}" }}', "to every user"),
                           ('log_file: "/absent/nats.log"', "missing directory")):
            with self.subTest(text):
                file = self.workspace.file("checked.conf", self.store() + text)
                self.assertIn(note, str(self.doctor("config", file)[1]))

    def test_streams_that_new_accounts_hide_are_named_and_can_be_moved(self):
        server, file = self.start_with(self.store())
        self.create(self.connect(server), "OLD")
        self.assertEqual(self.doctor("config", file)[0], 0)
        self.rewrite(file, self.store() + ACCOUNTS.replace("SYS", '"$SYS"'))
        server.signal(signal.SIGHUP)
        server.wait_for(UNREACHABLE)
        server.stop()

        server, file = self.start_with(self.store() + ACCOUNTS)
        server.wait_for(UNREACHABLE)
        server.wait_for("JetStream is ready")
        for code, findings in (self.doctor("config", file), self.doctor_cluster(server)):
            self.assertEqual(code, 1, findings)
            self.assertIn("$G > OLD", findings["streams"]["text"])

        code, _, errors = self.run_binary(
            "stream", "copy", "OLD", "--from-store", f"{self.workspace.path}/store",
            "--account", "$G", "--server", f"nats://home:x@127.0.0.1:{server.port}")
        self.assertEqual(code, 0, errors)
        home = self.connect(server, {"user": "home", "pass": "x"})
        info = self.ask(home, "$JS.API.STREAM.INFO.OLD")
        self.assertEqual(info["state"]["messages"], 1)
        self.ask(self.connect(server, {"user": "sys", "pass": "x"}), "$JS.API.ACCOUNT.PURGE.$G")
        self.assertEqual(self.doctor_cluster(server)[0], 0)


class SystemAccount(StartCase):
    def test_doctor_sees_the_certificate_of_each_listener(self):
        made = certificates.make(self.workspace.path)
        for block in ("cluster", "leafnodes", "mqtt", "websocket"):
            server, _ = self.start_with(
                self.store(f"enabled: {block == 'mqtt'}") + ACCOUNTS + f"""server_name: one
                {block} {{ listen: "127.0.0.1:{sp.free_port()}"
                  tls {{ cert_file: "{made.server_cert}", key_file: "{made.server_key}" }} }}""")
            self.assertRegex(self.doctor_cluster(server)[1]["certificates"]["text"],
                             "valid|expires", block)
            server.stop()

    def test_connections_of_all_shards_are_sorted_by_their_start(self):
        server, _ = self.start_with(ACCOUNTS + "shards: 2")
        names = [f"c{number}" for number in range(6)]
        for name in names:
            for _ in range(9 if name == "c1" else 0):  # the empty shard's numbers run ahead
                self.assertTrue(self.connect(server, {"user": "nobody"}).is_closed())
            client = self.connect(server, {"user": "sys", "pass": "x", "name": name})
            client.flush()
        page = self.ask(client, "$SYS.REQ.SERVER.PING.CONNZ", {"sort": "start"})["data"]
        self.assertEqual([each["name"] for each in page["connections"]], names)

    def test_events_reach_an_imported_service(self):
        server, _ = self.start_with("""accounts {
              A { users: [{user: a, password: a}], exports: [{service: t}] }
              SYS { imports: [{service: {account: A, subject: t}, to: "$SYS.ACCOUNT.A.CONNECT"}] }
            }
            system_account: SYS""")
        watcher = self.connect(server, {"user": "a", "pass": "a"})
        watcher.flush()
        watcher.send("SUB t 1\r\n")
        watcher.flush()
        self.connect(server, {"user": "a", "pass": "a", "name": "second"})
        event = json.loads(watcher.read_message(watcher.line_but_ping()).payload)
        self.assertEqual(event["client"]["name"], "second")


class LeafNodes(StartCase):
    def test_a_default_domain_that_cannot_apply_is_named_and_hides_no_stream(self):
        domains = 'default_js_domain { HOME: hub, SYS: hub, NOBODY: hub, "$G": "" }'
        server, _ = self.start_with(self.store() + ACCOUNTS + domains)
        for account in ("HOME", "SYS", "NOBODY", "$G"):
            self.assertIn(f'is ignored for "{account}"', server.log())
        self.create(self.connect(server, {"user": "home", "pass": "x"}), "S")

    def test_a_leaf_that_would_extend_its_hub_is_told_that_it_does_not(self):
        hub = sp.free_port()
        self.start_with(ACCOUNTS + f'leafnodes {{ listen: "127.0.0.1:{hub}" }}', name="hub.conf")
        for settings, account, level in (("domain: house", "SYS", "note"), ("", "SYS", "wrong"),
                                         ("domain: house, enabled: false", "SYS", "wrong"),
                                         ("enabled: false", "SYS", None),
                                         ("domain: house", "HOME", None)):
            with self.subTest(settings=settings, account=account):
                server, file = self.start_with(
                    self.store(settings) + ACCOUNTS + "leafnodes { remotes: [{ url: "
                    f'"nats://{account.lower()}:x@127.0.0.1:{hub}", account: {account} }}] }}')
                self.assertEqual("does not extend a hub's JetStream" in server.log(), bool(level))
                for _, findings in (self.doctor("config", file), self.doctor_cluster(server)):
                    self.assertEqual(findings.get("leaf nodes", {}).get("level"), level)
                server.stop()


if __name__ == "__main__":
    process_case.main()
