"""Faults on three real servers, from the event history to the timeline and the scenario.

With RUBUS_KEEP=FOLDER, the incident, its page, a picture of it and its scenario are copied there.
"""

import contextlib
import ctypes
import json
import os
import re
import shutil
import socket
import threading
import time

from incident_case import IncidentCase, TcpLink, main, sp

ACCOUNTS = """
shards: 1
accounts { SYS { users: [{user: admin, password: secret-password}] } }
system_account: SYS
"""


@contextlib.contextmanager
def stalled_disk(server):
    """Suspends the server's disk threads, as a disk that hangs would. Its event loop runs on."""
    seize, interrupt, detach, any_thread = 0x4206, 0x4207, 17, 0x40000000
    libc = ctypes.CDLL(None, use_errno=True)

    def ptrace(request, thread):
        if libc.ptrace(request, thread, None, None) != 0:
            raise OSError(ctypes.get_errno(), "ptrace")

    with contextlib.ExitStack() as stack:
        for thread in {int(name) for name in os.listdir(f"/proc/{server.pid}/task")} - {server.pid}:
            ptrace(seize, thread)
            ptrace(interrupt, thread)
            os.waitpid(thread, any_thread)
            stack.callback(ptrace, detach, thread)
        yield


class Incidents(IncidentCase):
    def start_cluster(self):
        """Each route passes through its own link. Gossip names a port that refuses connections."""
        nodes = [self.node(f"pi{number}") for number in (1, 2, 3)]
        closed = socket.socket()
        closed.bind(("127.0.0.1", 0))
        self.addCleanup(closed.close)
        self.links = {(a, b): TcpLink(sp.free_port(), b.cluster_port)
                      for a in nodes for b in nodes if a is not b}
        for link in self.links.values():
            self.addCleanup(link.close)
        for node in nodes:
            node.store = self.path(node.name)
            node.configure(
                routes=[f"nats-route://127.0.0.1:{link.port}"
                        for (dialer, _), link in self.links.items() if dialer is node],
                cluster=f'jetstream_peers: 3, advertise: "127.0.0.1:{closed.getsockname()[1]}"',
                top=f'jetstream {{ store_dir: "{node.store}" }}' + ACCOUNTS).start()
        client = nodes[0].connect()
        self.ask(client, "INFO", until=lambda answer: "error" not in answer)
        self.create(client, "EVENTS")

    def roles(self, among=None):
        """The leader of EVENTS, then its followers, once they agree and are current."""
        nodes = among or self.nodes

        def settled():
            views = [next(iter(node.server.get_json("/raftz?acc=$G").get("$G", {}).values()), {})
                     for node in nodes]
            states = {node: view.get("state") for node, view in zip(nodes, views, strict=True)}
            agree = len({(view.get("leader"), view.get("committed")) for view in views}) == 1
            return agree and "LEADER" in states.values() and \
                sorted(nodes, key=lambda node: states[node] != "LEADER")
        return sp.wait_until(settled, "a leader of EVENTS")

    def traffic(self, node, seconds):
        """About 50 messages a second, whether or not they are acknowledged."""
        client, end = node.connect(), time.monotonic() + seconds
        while time.monotonic() < end:
            client.pub("events.secret-subject", "secret-payload" * 8, reply="ack")
            threading.Event().wait(0.02)

    def save(self, *arguments, status=0):
        return self.command(self.nodes[0].binary, "incident", "save", *arguments, status=status)

    def inject_faults(self):
        """Returns the names of the partitioned, the killed and the stalled node."""
        isolated, witness, _ = self.roles()
        self.traffic(witness, 2.5)
        cut = [link for ends, link in self.links.items() if isolated in ends]
        for link in cut:
            link.silence()  # after a closed connection alone, the election is too quick for a stall
        self.traffic(witness, 0.3)
        for link in cut:
            link.cut()
        self.traffic(witness, 3)
        for link in cut:
            link.mend()
        self.traffic(witness, 2.5)
        killed, *others = self.roles()
        killed.kill()
        self.traffic(others[0], 3)
        # With one node down, every commit needs this follower's disk.
        leader, stalled = self.roles(others)
        with stalled_disk(stalled.server):
            self.traffic(leader, 2)
            sp.wait_until(lambda: re.search(r"disk_waiting_seconds\S+ [1-9]",
                                            stalled.server.get("/metrics")[2]), "a stalled disk")
        self.traffic(leader, 1)
        killed.start()
        self.traffic(leader, 2.5)
        return isolated.name, killed.name, stalled.name

    def check_story(self, story, isolated, killed, stalled):
        for pattern in (f"fault +{isolated} was cut off from its peers",
                        f"stall +EVENTS.*: no leader .* {isolated} partition",
                        rf"leader +EVENTS.* took over from {isolated} \(election timeout\)",
                        f"fault +{killed} ended without a shutdown",
                        rf"leader +EVENTS.* took over from {killed} \(election timeout\)",
                        f"fault +{stalled} had a slow disk",
                        f"stall +EVENTS: no commits .* {stalled} slow disk"):
            self.assertTrue(re.search(pattern, story), f"/{pattern}/ is missing in\n{story}")

    def check_monitoring(self, browser):
        leader, follower, _ = self.roles()
        groups = leader.server.get_json("/raftz?acc=*")
        (group,) = groups["$G"].values()
        self.assertEqual(list(leader.server.get_json("/raftz")["SYS"]), ["_meta_"])
        self.assertEqual((group["stream"], group["leader_name"], group["size"]),
                         ("EVENTS", leader.name, 3))
        self.assertGreater(group["fsync"]["max_ns"], 0)
        self.assertRegex(follower.server.get("/metrics")[2],
                         rf'rubus_raft_term{{.*stream_name="EVENTS"}} {group["term"]}\n')
        leader.server.wait_for(rf"Raft election won: account=\$G stream=EVENTS "
                               rf"term={group['term']} .*reason=election timeout")
        browser.open(f"http://127.0.0.1:{follower.monitor_port}/dashboard")
        row = f"EVENTS$G{leader.name}{group['term']}"
        sp.wait_until(lambda: row in (browser.text("#raft-groups") or ""), "the Raft table")
        self.assertIn("fsync: last", browser.text("#raft-sum"))

    def test_the_timeline_shows_each_fault_and_its_scenario_repeats_them(self):
        self.start_cluster()
        victims = self.inject_faults()
        self.roles()
        address = f"127.0.0.1:{self.nodes[0].client_port}"
        self.assertIn("system account", self.save("x.json", "-s", address, status=3))
        self.save("incident.json", "-s", "admin:secret-password@" + address)
        self.assertNotIn("secret", self.path("incident.json").read_text())
        story = self.sim("timeline", "incident.json")
        self.assertIn("not an exact replay",
                      self.sim("reconstruct", "incident.json", "--out", "incident.scn"))
        browser = self.browser()
        self.check_monitoring(browser)
        for node in self.nodes:
            node.kill()
        browser.open(self.path("timeline.html").as_uri())
        if folder := os.environ.get("RUBUS_KEEP"):
            browser.picture(os.path.join(folder, "timeline.png"))
            for name in ("incident.json", "incident.scn", "timeline.html"):
                shutil.copy(self.path(name), folder)
        self.check_story(story, *victims)
        self.assertGreaterEqual(browser.run("return chart.querySelectorAll('.cause').length"), 3)

        self.save("disks.json", *(f"--store={node.store}" for node in self.nodes))
        self.check_story(self.sim("timeline", "disks.json"), *victims)

        rerun = self.sim("run", "incident.scn")
        self.check_story(rerun, *("(" + "|".join(re.findall(rf"inject +{fault} (\w+)", rerun)) + ")"
                                  for fault in ("partition", "crash", "(?:stall|slow)_disk")))

    def test_the_history_survives_a_kill_and_corruption_and_stays_bounded(self):
        node, folder = self.node("pi1"), self.path("store/jetstream/history")
        node.configure(cluster=None,
                       top=f'jetstream {{ store_dir: "{self.path("store")}" }}' + ACCOUNTS)
        log = folder / "server.log"

        def run_once():
            node.start()
            sp.wait_until(lambda: log.exists() and log.read_bytes().endswith(b"in_place"),
                          "the store_ready event on disk")

        run_once()
        node.kill()
        log.write_bytes((b"\xe7torn" + log.read_bytes()).ljust(128 * 1024, b"\xe7"))
        run_once()
        self.assertLess(log.stat().st_size, 1024)
        self.assertEqual((folder / "server.old").stat().st_size, 128 * 1024)
        self.save("live.json", "-s", f"admin:secret-password@127.0.0.1:{node.client_port}")
        node.server.stop()
        self.save("disk.json", "--store", "store")
        for name, last in (("live.json", []), ("disk.json", ["stopped"])):
            (history,) = json.loads(self.path(name).read_text())["nodes"]
            kinds = [event["kind"] for event in history["events"]]
            self.assertEqual([kind for kind in kinds if kind in ("started", "stopped")],
                             ["started", "started", *last])
        self.assertIn("no event history", self.save("x.json", "--store", "absent", status=3))


if __name__ == "__main__":
    main()
