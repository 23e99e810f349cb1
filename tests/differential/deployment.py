"""The servers of one implementation in one topology, with an account for each sequence."""

import contextlib
import dataclasses
import glob
import json
import os
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "cluster"))
from cluster_case import Node, sp

START_DEADLINE_S = 90
SYSTEM_USER = "system"
# All subjects that operations use, so that an importing account can play any sequence.
SERVICES = ["$JS.API.>", "$JS.ACK.>", "$JS.FC.>", "$JS.SNAPSHOT.>", "$KV.>", "s.>", "t.>"]
STREAMS = ["out.>", "$JS.EVENT.>"]


@dataclasses.dataclass(frozen=True)
class Topology:
    name: str
    share: int  # percent of the sequences
    nodes: int = 1
    shards: int = 1
    imports: bool = False
    restarts: bool = True

    @property
    def batch_size(self):
        return 250 if self.nodes == 1 else 50


TOPOLOGIES = {each.name: each for each in (
    Topology("cluster", 8, nodes=3),
    Topology("cluster-import", 2, nodes=3, imports=True),
    Topology("single", 60),
    Topology("shards", 15, shards=2),
    Topology("import", 10, imports=True),
    Topology("shards-import", 5, shards=2, imports=True))}
# What a restart, a step-down, a cluster or an import should not change.
UNDISTURBED = Topology("undisturbed", 0, restarts=False)


def accounts_of(number, limits, imports):
    users = [{"user": f"u{number}", "password": f"u{number}"}]
    name, owner = f"OWNER{number}", {"jetstream": limits or "enabled"}
    if not imports:
        return {name: owner | {"users": users}}
    owner["exports"] = ([{"service": each, "response": "stream", "response_threshold": "1h"}
                         for each in SERVICES] + [{"stream": each} for each in STREAMS])
    imported = [{kind: {"account": name, "subject": each}}
                for kind, subjects in (("service", SERVICES), ("stream", STREAMS))
                for each in subjects]
    return {name: owner, f"GUEST{number}": {"users": users, "imports": imported}}


class ServerSet(contextlib.ExitStack):
    """Servers that start, reload and stop together."""

    WRAP = ["env", "GOMAXPROCS=1", "GOGC=400"]  # nats-server races less and costs less

    def __init__(self):
        super().__init__()
        self.addCleanup = self.callback  # Node expects this and the workspace of a test case
        self.workspace = self.enter_context(sp.Workspace("rubus-differential-"))
        self.nodes = []

    def start(self):
        for node in self.nodes:
            node.launch()
        for node in self.nodes:
            node.server.wait_for("Server is ready", START_DEADLINE_S)

    def stop(self):
        for node in self.nodes:
            node.server.signal(signal.SIGTERM)
        for node in self.nodes:
            code = node.server.wait_exit(START_DEADLINE_S)
            assert code == 0 or not node.is_rubus, f"exit {code}:\n{node.server.log()[-3000:]}"

    def reload(self):
        for node in self.nodes:
            position = node.server.mark()
            node.server.signal(signal.SIGHUP)
            node.server.wait_for("Reloaded server configuration", START_DEADLINE_S, position)

    def is_idle(self):
        """True if every server thread sleeps. One that waits for a core or a disk does not."""
        for node in self.nodes:
            assert node.server.process.poll() is None, (
                f"{node.binary} exited with {node.server.wait_exit()}:\n"
                f"{node.server.log()[-3000:]}")
            for thread in glob.glob(f"/proc/{node.server.pid}/task/*"):
                with contextlib.suppress(OSError), open(thread + "/stat", "rb", 0) as stat:
                    if not stat.read(64).rpartition(b") ")[2].startswith(b"S"):
                        return False
        return True


class Deployment(ServerSet):
    def __init__(self, binary, topology):
        super().__init__()
        self.topology = topology
        self.nodes = [Node(self, f"n{number + 1}", binary, wrap=self.WRAP)
                      for number in range(topology.nodes)]

    def configure(self, limits):
        accounts = {"$SYS": {"users": [{"user": SYSTEM_USER, "password": SYSTEM_USER}]}}
        for number, each in enumerate(limits):
            accounts |= accounts_of(number, each, self.topology.imports)
        for node in self.nodes:
            top = (f'jetstream {{ store_dir: "{self.workspace.file(node.name)}", '
                   f"max_mem: 1GB, max_file: 1GB }}\naccounts: {json.dumps(accounts, indent=1)}\n")
            top += "authorization { timeout: 60 }\n"  # a loaded machine can miss the default
            if node.is_rubus:
                top += f"shards: {self.topology.shards}\n"
            node.configure(routes=[each.url for each in self.nodes], top=top,
                           cluster="" if len(self.nodes) > 1 else None)

    def health_problems(self):
        """Ignores streams: a sequence whose stream is lost reports that itself."""
        problems = []
        for node in self.nodes if len(self.nodes) > 1 else ():
            status, _, body = sp.http_get(node.monitor_port, "/healthz?js-meta-only=true")
            if status != 200 or len(node.peers()) != len(self.nodes) - 1:
                problems.append(f"{node.binary} {node.name}: {body}, routes to {node.peers()}")
        return problems

    def holds(self, server, number, stream):
        """A replica that has moved away counts for its account until its server drops it."""
        node = next(each for each in self.nodes if each.name == server)
        details = node.server.get_json(f"/jsz?acc=OWNER{number}&streams=true")
        return any(each["name"] == stream for account in details.get("account_details") or ()
                   for each in account.get("stream_detail") or ())
