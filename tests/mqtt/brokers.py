"""Starts Rubus (one node or a cluster) or Mosquitto on loopback, with MQTT and WebSocket."""

import getpass
import json
import os
import sys
import threading
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "cluster"))
from bus_client import BusClient, sp, wait_interest

sp.PORT_FIRST, sp.PORT_LAST = 30000, 32499
TOOLS = Path(os.environ.get("RUBUS_TOOLS") or Path.home() / ".cache/rubus")


class Node:
    """Keeps its ports and its store across restarts."""

    def __init__(self, binary, folder, name):
        self.binary, self.name, self.server, self.earlier_log = binary, name, None, ""
        self.config, self.store = folder / f"{name}.conf", folder / name
        self.port, self.mqtt, self.websocket, self.monitor, self.route = (
            sp.free_port() for _ in range(5))
        self.cgroup = None

    def launch(self):
        command = [self.binary, "-c", self.config]
        program, *arguments = self.cgroup.wrap(command) if self.cgroup else command
        self.server = sp.Server(program, arguments, name=self.name)

    def wait_healthy(self):
        self.server.wait_ready()
        sp.wait_until(lambda: self.server.get("/healthz")[0] == 200, f"{self.name} healthy", 60)

    def kill(self):
        if self.server:
            self.server.kill()
            self.earlier_log, self.server = self.log(), None

    def log(self):
        return self.earlier_log + (self.server.log() + "\n" if self.server else "")


class Broker:
    def __init__(self, cleanup, binary, count):
        self.folder = Path(cleanup.enter_context(sp.Workspace("rubus-mqtt-")).path)
        self.nodes = [Node(binary, self.folder, f"n{index}") for index in range(count)]
        cleanup.callback(self.kill)

    def kill(self):
        for node in self.running():
            node.server.process.kill()
        for node in self.nodes:
            node.kill()

    def running(self):
        return [node for node in self.nodes if node.server]

    def crashed(self):
        return [node.name for node in self.running() if node.server.process.poll() is not None]

    def log_tails(self):
        return "\n".join(f"    {node.name}: {line:.220}" for node in self.nodes
                         for line in node.log().splitlines()[-6:])

    def propagate(self, node):
        """Returns when the other nodes know the subscriptions of this one."""


class Rubus(Broker):
    def __init__(self, cleanup, binary, count=1, confine=lambda node: None, **settings):
        super().__init__(cleanup, binary, count)
        self.lock = threading.Lock()
        for node in self.nodes:
            node.cgroup = confine(node)
        self.configure(**settings)
        self.start()

    def configure(self, top="", mqtt="", websocket="no_tls: true", jetstream=""):
        routes = json.dumps([f"nats://127.0.0.1:{node.route}" for node in self.nodes])
        for node in self.nodes:
            cluster = (f'cluster {{ name: C, listen: "127.0.0.1:{node.route}", routes: {routes}\n'
                       f"jetstream_peers: {len(self.nodes)} }}" if len(self.nodes) > 1 else "")
            node.config.write_text(f"""
                server_name: {node.name}
                listen: "127.0.0.1:{node.port}"
                http: "127.0.0.1:{node.monitor}"
                jetstream {{ store_dir: "{node.store}", {jetstream} }}
                mqtt {{ listen: "127.0.0.1:{node.mqtt}", {mqtt} }}
                websocket {{ listen: "127.0.0.1:{node.websocket}", {websocket} }}
                {cluster}
                {top}
                """)

    def start(self):
        for node in self.nodes:
            if not node.server:
                node.launch()
        for node in self.nodes:
            node.wait_healthy()

    def propagate(self, node):
        for other in self.running():
            if other is not node:
                with self.lock, BusClient(node.port) as here, BusClient(other.port) as there:
                    wait_interest(here, there)

    def api(self, request, body=None):
        def attempt():
            with BusClient(self.running()[0].port) as client:
                inbox = f"_INBOX.{os.urandom(8).hex()}"
                client.sub(inbox).pub(f"$JS.API.{request}", json.dumps(body or {}), reply=inbox)
                reply = json.loads(client.message().payload or "{}")
            return reply.get("error", {}).get("code") != 503 and reply  # 503: during an election
        response = sp.wait_until(attempt, f"a response to {request}")
        assert "error" not in response, response
        return response


class Mosquitto(Broker):
    def __init__(self, cleanup, binary, has_websocket=True):
        super().__init__(cleanup, binary, 1)
        node = self.nodes[0]
        websocket = f"listener {node.websocket} 127.0.0.1\nprotocol websockets\nsocket_domain ipv4"
        node.config.write_text(
            f"user {getpass.getuser()}\nallow_anonymous true\nset_tcp_nodelay true\n"
            f"connection_messages false\npersistence true\npersistence_location {self.folder}/\n"
            f"listener {node.mqtt} 127.0.0.1\n{websocket if has_websocket else ''}\n")
        node.launch()
        node.server.wait_for(r"mosquitto version \S+ running")
