#!/usr/bin/env python3
"""`rubus doctor machine` and `rubus doctor cluster`; the disk is in store_test.py.

Usage: doctor_test.py [--server PATH] [TEST]...
RUBUS_TOOL is the binary with the commands, if the server is another one.
"""

import json
import os

import process_case
import server_process as sp
from client_case import FAILED, MISUSED, ClientCase, clean_environment, tool

ACCOUNTS = ("accounts { SYS { users: [{user: sys, password: sys}] }\n"
            "A { users: [{user: a, password: a}] } }\nsystem_account: SYS\nno_auth_user: a\n")


def by_name(text):
    found = json.loads(text)
    return found["healthy"], {one["what"]: one for one in found["findings"]}


class Machine(ClientCase):
    def test_a_usual_directory_is_a_place_for_streams_and_a_missing_one_is_not(self):
        place = os.path.dirname(self.workspace.file("here/x", ""))
        _, _, complaint = self.run_tool("doctor", "machine", place)
        self.assertEqual(complaint, "")
        _, findings = by_name(self.run_tool("doctor", "machine", place, "--json")[1])
        self.assertEqual(findings["page size"]["level"], "ok")
        self.assertIn("directory", findings)
        self.assertIn("free space", findings)
        code, out, _ = self.run_tool("doctor", "machine", place + "/not", "--json")
        healthy, findings = by_name(out)
        self.assertEqual((code, healthy), (FAILED, False))
        self.assertIn("No such file", findings["directory"]["text"])

    def test_memory_is_no_place_for_streams(self):
        code, out, _ = self.run_tool("doctor", "machine", "/dev/shm")
        self.assertEqual(code, FAILED)
        self.assertRegex(out, r"\nWRONG +directory +in-memory file system")

    def test_it_says_what_it_can_examine(self):
        for arguments in ((), ("moon",), ("machine", "a", "b"), ("machine", "--jsn")):
            code, _, complaint = self.run_tool("doctor", *arguments)
            self.assertEqual(code, MISUSED)
            self.assertIn("rubus doctor machine [DIR]", complaint)


class Cluster(ClientCase):
    def grow(self, names):
        """Servers that know each other through the first."""
        seed = sp.free_port()
        servers = []
        for name in names:
            port = sp.free_port() if servers else seed
            server, _ = self.start_with(
                ACCOUNTS + f'server_name: {name}\ncluster {{ name: c, listen: "127.0.0.1:{port}", '
                f'routes: ["nats://127.0.0.1:{seed}"] }}\n', name=f"{name}.conf")
            servers.append(server)
        return servers

    def examine(self, server, *arguments, login="sys:sys@"):
        return self.run_tool("doctor", "cluster", *arguments, "-s", self.url(server, login))

    def test_three_servers_that_know_each_other_are_well(self):
        servers = self.grow(["one", "two", "three"])
        sp.wait_until(lambda: self.examine(servers[0], "--servers", "3", "--timeout=1s")[0] == 0,
                      "three servers are well")
        code, out, _ = self.examine(servers[1], "--json")
        healthy, findings = by_name(out)
        self.assertEqual((code, healthy), (0, True))
        self.assertEqual(findings["servers"]["text"], "3 responded: one, three, two")
        self.assertEqual(findings["clocks"]["level"], "ok")

    def test_a_missing_server_is_a_fault(self):
        server = self.grow(["one"])[0]
        code, out, _ = self.examine(server, "--servers=2", "--timeout", "100ms")
        self.assertEqual(code, FAILED)
        self.assertIn("1 of 2 responded: one", out)

    def test_a_server_that_omits_or_refuses_an_answer_is_a_fault(self):
        server = self.grow(["one"])[0]
        mock = self.connect(server, {"user": "sys", "pass": "sys"})
        mock.send("SUB $SYS.REQ.SERVER.PING.JSZ 1\r\n")
        mock.flush()
        for answers, reason in (([{}, {}, {}], "a request timed out"),
                                ([{}, {}, {}, {"error": {"description": "busy"}}], "busy")):
            doctor = self.launch("doctor", "cluster", "--servers=2", "--timeout=5s", "-s",
                                 self.url(server, "sys:sys@"), binary=tool(),
                                 env=clean_environment())
            inbox = mock.read_message(mock.line_but_ping()).reply
            for answer in answers:
                mock.pub(inbox, json.dumps({"server": {"id": "2", "name": "two"}, **answer}))
            doctor.wait_for(f"WRONG +report +two: incomplete: {reason}")
            self.assertEqual(doctor.wait_exit(), FAILED)

    def test_an_ordinary_user_is_told_whom_it_takes(self):
        server = self.grow(["one"])[0]
        code, out, complaint = self.examine(server, "--timeout", "100ms", login="")
        self.assertEqual((code, out), (FAILED, ""))
        self.assertIn("system account", complaint)


if __name__ == "__main__":
    process_case.main()
