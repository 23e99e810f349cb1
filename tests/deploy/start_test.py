#!/usr/bin/env python3
"""Each case of start_cases.yaml renders pods that pass `-t`, start and admit the right clients.

Usage: start_test.py --server PATH [TEST]...
"""

import contextlib
import json
import pathlib
import socket
import subprocess
import sys
import unittest

import chart
import pods

sys.path[:0] = [f"{chart.ROOT}/tests/{name}" for name in ("operator", "websocket")]
import claims
import websocket_client as ws

CASES = chart.read_yaml(pathlib.Path(__file__).with_name("start_cases.yaml"))
USERS = {"users": [{"user": "me", "password": "mine"}]}


def revision(merge, file="ping_max: 5"):
    """The objects of one server with these directives and the file a.conf."""
    return chart.render({"config": {"merge": merge},
                         "configMap": {"merge": {"data": {"a.conf": file}}},
                         "natsBox": {"enabled": False}, "systemUser": {"enabled": False}})


def account_of(server, login):
    """The account in which a client with this login lands, or "refused"."""
    client = pods.inside(server.namespace, lambda: pods.sp.Client(4222, login))
    with contextlib.closing(client):
        client.send("PING\r\n")
        if "Authorization Violation" in client.line():
            return "refused"
        report = json.loads(server.get(8222, f"/connz?auth=1&cid={client.info['client_id']}"))
        return report["connections"][0].get("account", "$G")


class Start(unittest.TestCase):
    def check(self, case):
        with pods.Pods(chart.render(case["values"]), SERVER) as running:
            server = running.servers[0]
            server.process.wait_ready()
            running.wait_ready()
            server.execute("nats-server", "-t", *server.container["args"])
            for account, logins in case["clients"].items():
                for login in logins:
                    self.assertEqual(account_of(server, login), account, login)
            has_context = "sys.json" in running.objects["Secret", "nats-box-contexts"]["stringData"]
            self.assertEqual(has_context, case["sys"])
            if has_context:
                self.assertIn(server.name, running.nats("--context=sys", "server", "list", "1"))
            varz = json.loads(server.get(8222, "/varz"))
            for key, value in case.get("varz", {}).items():
                self.assertEqual(varz[key], value)
            if "info" in case:
                client = pods.inside(server.namespace, lambda: pods.sp.Client(4222, {}))
                with contextlib.closing(client):
                    self.assertLessEqual(case["info"].items(), client.info.items())
            if varz["jetstream"].get("config"):
                running.wait_nats("stream", "add", "S", "--subjects=s", "--defaults")

    def test_cases(self):
        for name, case in CASES.items():
            with self.subTest(name):
                self.check(case)

    def check_old_pod(self, before, after, account, is_reloaded=True):
        """A pod that an upgrade or a rollback has not replaced yet reloads, and then restarts."""
        with pods.Pods(before, SERVER) as running:
            server = running.servers[0]
            server.process.wait_ready()
            server.update_volumes(after)
            server.process.wait_for("Reloaded server" if is_reloaded else "Failed to reload")
            self.assertEqual(account_of(server, {}), "refused")
            server.kill()
            server.start().process.wait_ready()
            self.assertEqual(account_of(server, {}), "refused")
            self.assertEqual(account_of(server, {"user": "me", "pass": "mine"}), account)

    def test_old_pods_follow_the_users_to_another_file(self):
        plain, included = {"authorization": USERS}, {"$include": "a.conf"}
        in_file = revision(included, f"authorization: {json.dumps(USERS)}")
        in_account = included | {"authorization": {"timeout": 3}, "accounts": {"A": USERS}}
        for number, (before, after, account) in enumerate((
                (revision(plain), revision(included | plain), "$G"),
                (revision(plain), in_file, "$G"),
                (in_file, revision(plain), "$G"),
                (in_file, revision(included | plain), "$G"),
                (revision(included | plain), revision(in_account), "A"))):
            with self.subTest(number):
                self.check_old_pod(before, after, account)

    def test_old_pods_keep_their_files_when_the_configuration_becomes_whole(self):
        merge = {"$include": "a.conf", "authorization": USERS}
        whole = revision(merge | {"PINGS": 7, "ping_max": "<< $PINGS >>"})
        self.check_old_pod(revision(merge), whole, "$G")

    def test_old_pods_stay_closed_when_an_operator_replaces_the_users(self):
        after = revision({"operator": claims.operator_jwt(claims.Key("O")), "resolver": "MEMORY"})
        self.check_old_pod(revision({"authorization": USERS}), after, "refused", is_reloaded=False)

    def test_websocket_and_mqtt(self):
        objects = chart.render({"config": {
            "jetstream": {"enabled": True}, "mqtt": {"enabled": True},
            "websocket": {"enabled": True, "ingress": {"enabled": True, "hosts": ["nats.test"]}}}})
        path, = objects["Ingress", "nats-ws"]["spec"]["rules"][0]["http"]["paths"]
        backend = path["backend"]["service"]
        declared = {each["name"]: each["containerPort"]
                    for each in chart.container(objects)["ports"]}
        ports = {each["name"]: declared[each["targetPort"]]
                 for each in objects["Service", backend["name"]]["spec"]["ports"]}

        def connect():
            websocket = ws.WebSocket(ports[backend["port"]["name"]])
            with ws.Client(websocket, {"headers": False, "no_responders": False}) as browser, \
                    socket.create_connection(("127.0.0.1", ports["mqtt"]), 20) as sensor:
                browser.send("SUB a.b 1\r\n")
                browser.flush()
                # CONNECT with leftover credentials, then PUBLISH.
                sensor.sendall(b"\x10\x12\0\4MQTT\4\xc2\0\0\0\0\0\1u\0\1p\x30\7\0\3a/b21")
                return browser.line_but_ping(), browser.line()

        with pods.Pods(objects, SERVER) as running:
            server = running.servers[0]
            running.wait_ready()
            server.execute("nats-server", "-t", *server.container["args"])
            self.assertEqual(pods.inside(server.namespace, connect), ("MSG a.b 1 2", "21"))

    def test_a_pushed_account_outlives_the_pod(self):
        operator, system, account, user = map(claims.Key, "OAAU")
        admin = claims.creds(claims.user_jwt(system, user), user)
        login = {"jwt": claims.user_jwt(account, user, bearer_token=True)}
        objects = chart.render({
            "config": {"jetstream": {"enabled": True}, "resolver": {"enabled": True}, "merge": {
                "operator": claims.operator_jwt(operator), "system_account": system.public,
                "resolver_preload": {system.public: claims.account_jwt(operator, system)}}},
            "natsBox": {"contexts": {"default": {"creds": {"contents": admin}}}}})
        with pods.Pods(objects, SERVER) as running:
            server = running.servers[0]
            running.wait_ready()
            server.execute("nats-server", "-t", *server.container["args"])
            running.nats("request", "$SYS.REQ.CLAIMS.UPDATE", claims.account_jwt(operator, account))
            self.assertTrue(pathlib.Path(server.volume("nats-resolver"),
                                         account.public + ".jwt").exists())
            server.process.kill()
            server.start().process.wait_ready()
            self.assertEqual(account_of(server, login), account.public)
            self.assertEqual(account_of(server, {}), "refused")

    def test_mutual_tls_on_all_ports(self):
        tls = {"enabled": True, "secretName": "tls", "merge": {"verify": True}}
        objects = chart.render({
            "tlsCA": {"enabled": True, "configMapName": "ca"},
            "config": {"nats": {"tls": tls}, "monitor": {"tls": {"enabled": True}},
                       "cluster": {"enabled": True, "tls": tls},
                       "leafnodes": {"enabled": True, "tls": tls}},
            "natsBox": {"contexts": {"default": {"tls": {"secretName": "tls"}}}}})
        self.assertEqual(chart.container(objects)["startupProbe"]["httpGet"]["scheme"], "HTTPS")
        pem = subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-keyout", "-", "-subj",
             "/CN=nats", "-addext", "subjectAltName=DNS:nats,DNS:*.nats-headless"],
            check=True, capture_output=True, text=True).stdout
        objects["Secret", "tls"] = {"kind": "Secret",
                                    "stringData": {"tls.crt": pem, "tls.key": pem}}
        objects["ConfigMap", "ca"] = {"kind": "ConfigMap", "data": {"ca.crt": pem}}
        with pods.Pods(objects, SERVER) as running:
            for server in running.servers:
                server.process.wait_ready()
            running.wait_nats("pub", "a", "b")
            pods.sp.wait_until(lambda: running.wait_nats("--context=sys", "server", "ping", 3)
                               .count("nats-mem-") == 3,
                               f"the mesh:\n{running.servers[0].process.log()}")


if __name__ == "__main__":
    SERVER = pods.server_argument()
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
