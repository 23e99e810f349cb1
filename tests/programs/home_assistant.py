"""Home Assistant shows the devices' real states after a partition, a leader kill and hung disks.

`./dev home-assistant` installs it. Each server has a network namespace and a disk of its own, as in
power_test.py, and each client runs in its server's namespace. Needs root.
"""

import contextlib
import json
import os
import pathlib
import socket
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "cluster"), str(HERE.parent / "mqtt")]

import packets
from cluster_case import main, sp
from namespaces import inside
from power_test import Powered, prepare_mounts
from raw_client import Closed, RawClient

TOOLS = pathlib.Path(os.environ.get("RUBUS_TOOLS", pathlib.Path.home() / ".cache/rubus"))
PORT = 1883
PATIENCE_S = 90  # Home Assistant reconnects every 10 s, and starts slowly


class Device:
    """A sensor as Zigbee2MQTT presents it: a clean session, retained state and a will."""

    def __init__(self, name, node):
        self.name, self.node, self.client, self.state = name, node, None, "unknown"

    def connect(self):
        self.die()
        connection = inside(self.node.namespace, lambda: socket.create_connection(
            ("127.0.0.1", PORT), sp.DEADLINE_S))
        self.client = RawClient(connection, packets.V3)
        will = packets.Will(f"{self.name}/status", "offline", 1, True)
        assert self.client.send_connect(self.name, will=will).expect(packets.CONNACK).code == 0
        self.client.publish(f"homeassistant/sensor/{self.name}/config", json.dumps({
            "name": self.name, "state_topic": f"{self.name}/state",
            "availability_topic": f"{self.name}/status"}), retain=True)
        self.client.publish(f"{self.name}/status", "online", retain=True)

    def report(self, value, qos=1):
        try:
            is_connected = self.client and self.client.ping()
        except Closed:
            is_connected = False
        if not is_connected:
            self.connect()
        self.state = str(value)
        self.client.publish(f"{self.name}/state", self.state, qos, retain=True)

    def die(self):
        if self.client:
            self.client.drop()
        self.client, self.state = None, "unavailable"


class HomeAssistant(Powered):
    SERVERS = 3

    def setUp(self):
        super().setUp()
        self.start_cluster(f'mqtt {{ listen: "127.0.0.1:{PORT}" }}')
        self.devices = [Device(f"device_{number}", self.nodes[number % 3]) for number in range(6)]
        self.report(0)
        for device in self.devices:
            self.addCleanup(device.die)
        self.start_home()

    def start_home(self):
        program, *words = self.nodes[0].wrap
        self.home = sp.Server(program, [
            *words, TOOLS / "home-assistant/bin/python", HERE / "home_assistant_app.py",
            tempfile.mkdtemp(dir=self.workspace.path), PORT], name="Home Assistant")
        self.addCleanup(self.home.kill)

    def report(self, value, without=None, qos=1):
        for device in self.devices:
            if device.node is not without:
                device.report(value, qos)

    def shown(self):
        assert self.home.process.poll() is None, self.home.log()
        lines = [line for line in self.home.log().splitlines() if line.startswith("states ")]
        return json.loads(lines[-1].removeprefix("states ")) if lines else {}

    def compare(self, when):
        real = {device.name: device.state for device in self.devices}
        with contextlib.suppress(AssertionError):
            sp.wait_until(lambda: self.shown() == real, when, PATIENCE_S)
        self.assertEqual(self.shown(), real, f"{when}\n{self.home.log()[-3000:]}")
        print(f"Home Assistant agrees {when}", flush=True)

    def state_leader(self):
        client = self.nodes[1].connect()
        self.ask(client, "STREAM.INFO.$MQTT_state", until=lambda answer: 2 == sum(
            each["current"] for each in answer.get("cluster", {}).get("replicas", [])))
        return self.leader(client, "$MQTT_state")

    def partition(self, value):
        """Its server misses new values and the death of a device."""
        self.state_leader()
        self.machines.cut(1)
        self.report(value, without=self.nodes[0])
        self.devices[1].die()
        self.nodes[0].server.wait_for("Stale Connection")
        self.machines.mend(1)

    def kill_leader(self, value):
        leader = self.state_leader()
        leader.kill()
        self.report(value, without=leader)
        leader.start()
        self.report(value + 1)

    @contextlib.contextmanager
    def hung_disks(self):
        with contextlib.ExitStack() as thaw:
            for node in self.nodes:
                subprocess.run(["fsfreeze", "-f", node.disk.place], check=True)
                thaw.callback(subprocess.run, ["fsfreeze", "-u", node.disk.place], check=True)
            yield

    def test_its_states_are_those_of_the_devices(self):
        self.compare("at the start")
        self.partition(10)
        self.compare("after a partition")
        self.report(20)
        for value in (30, 40):
            self.kill_leader(value)
            self.compare("after the leader was killed")
        with self.hung_disks():
            self.report(50, qos=0)
            self.compare("while the disks hang")
            self.devices[2].die()
            self.compare("after a device died while the disks hang")
        self.devices[0].report(60)
        self.compare("after the disks returned")
        self.home.kill()
        self.start_home()
        self.compare("after its own restart")


if __name__ == "__main__":
    prepare_mounts()
    main()
