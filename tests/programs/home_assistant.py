"""Home Assistant shows the devices' real states after partitions, kills and a power cut.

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
import threading

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "cluster"), str(HERE.parent / "mqtt")]

import packets
from cluster_case import main, sp
from namespaces import inside
from power_test import Powered, cut_power, prepare_mounts
from raw_client import Closed, RawClient

TOOLS = pathlib.Path(os.environ.get("RUBUS_TOOLS", pathlib.Path.home() / ".cache/rubus"))
PORT = 1883
PATIENCE_S = 90  # Home Assistant reconnects every 10 s, and starts slowly


def open_client(node):
    return RawClient(inside(node.namespace, lambda: socket.create_connection(
        ("127.0.0.1", PORT), sp.DEADLINE_S)), packets.V3)


def announce(client, name, qos):
    client.publish(f"homeassistant/sensor/{name}/config", json.dumps({
        "name": name, "state_topic": f"{name}/state", "availability_topic": f"{name}/status"}),
        qos, retain=True)
    client.publish(f"{name}/status", "online", qos, retain=True)


class Firmware(threading.Thread):
    """A relay that reconnects by itself, uses QoS 0 throughout and obeys NAME/set."""

    def __init__(self, name, node, will_qos, **options):
        super().__init__(name=name, daemon=True)
        self.node, self.state, self.ended = node, "0", threading.Event()
        self.options = {"will": packets.Will(f"{name}/status", "offline", will_qos, True),
                        **options}

    def run(self):
        while not self.ended.wait(1):
            with contextlib.suppress(OSError, AssertionError):
                client = open_client(self.node)
                with client.connection:
                    self.serve(client)

    def serve(self, client):
        assert client.send_connect(self.name, **self.options).expect(packets.CONNACK).code == 0
        announce(client, self.name, 0)
        client.subscribe(f"{self.name}/set", 0).publish(f"{self.name}/state", self.state, 0,
                                                        retain=True)
        while not self.ended.wait(0.5):
            while client.ping().unread:
                self.state = client.message().text
                client.publish(f"{self.name}/state", self.state, 0, retain=True)


class Device:
    """A sensor with a clean session and a will. It reports each state only once."""

    def __init__(self, name, node):
        self.name, self.node, self.client, self.state = name, node, None, "unknown"

    def connect(self):
        self.die()
        self.client = open_client(self.node)
        will = packets.Will(f"{self.name}/status", "offline", 1, True)
        assert self.client.send_connect(self.name, will=will).expect(packets.CONNACK).code == 0
        announce(self.client, self.name, 1)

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
        self.relays = [Firmware("esphome", self.nodes[0], 0, clean=False, keep_alive=15),
                       Firmware("tasmota", self.nodes[2], 1, keep_alive=30)]
        for relay in self.relays:
            relay.start()
            self.addCleanup(relay.ended.set)
        self.start_bridge("0")
        self.start_home()

    def start_bridge(self, state):
        program, *words = self.nodes[0].wrap
        self.zigbee, self.bridge = state, sp.Server(program, [
            *words, "env", f"NODE_PATH={TOOLS}/mqtt/node_modules", "node",
            HERE / "zigbee2mqtt_bridge.cjs", PORT, state], name="Zigbee2MQTT")
        self.addCleanup(self.bridge.kill)
        self.bridge.wait_for("subscribed")

    def command(self, state, relays):
        client = open_client(self.nodes[0])
        with client.connection:
            client.send_connect("switch").expect(packets.CONNACK)

            def is_obeyed():
                for name in ("zigbee2mqtt/zigbee", *(relay.name for relay in relays)):
                    client.publish(f"{name}/set", state, 0)
                return all(relay.state == state for relay in relays)

            sp.wait_until(is_obeyed, "the relays obey", PATIENCE_S)
            client.ping()
        self.zigbee = state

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
        real = {device.name: device.state for device in (*self.devices, *self.relays)}
        real["zigbee"] = self.zigbee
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

    def set_clock(self, node, error_s):
        path = pathlib.Path(self.workspace.path, f"{node.name}.clock")
        path.with_suffix(".new").write_text(f"{error_s:+d}\n")
        path.with_suffix(".new").replace(path)
        return path

    def boot(self, node, error_s):
        """With a wrong clock, and so that Zigbee2MQTT can start without a quorum."""
        library, = pathlib.Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1")
        file, plain = pathlib.Path(node.file), node.wrap
        file.write_text(file.read_text().replace("mqtt {", "mqtt { acknowledge_from_memory: true,"))
        node.wrap = [*plain, "env", f"LD_PRELOAD={library}", "FAKETIME_DONT_FAKE_MONOTONIC=1",
                     f"FAKETIME_TIMESTAMP_FILE={self.set_clock(node, error_s)}",
                     "FAKETIME_CACHE_DURATION=1"]
        node.launch().server.wait_for("Listening for MQTT")
        node.wrap = plain

    def power_cut(self, value):
        """The servers return one by one, and one device does not."""
        cut_power(self.nodes)
        for program in (self.home, self.bridge):
            program.kill()
        for device in self.devices:
            device.die()
        for node, error_s in zip(self.nodes, (-3600, -120, -86_400), strict=True):
            self.boot(node, error_s)
            for device in self.devices[:-1]:
                if device.node is node:
                    device.report(value, qos=0)
            if node is self.nodes[0]:
                self.start_bridge("restarted")
                self.command(str(value), self.relays[:1])
                self.start_home()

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
            self.command("50", self.relays)
            self.compare("while the disks hang")
            self.devices[2].die()
            self.compare("after a device died while the disks hang")
        self.devices[0].report(60)
        self.compare("after the disks returned")
        self.home.kill()
        self.start_home()
        self.compare("after its own restart")
        self.power_cut(70)
        self.compare("after a power cut")  # the dead device's will follows all other old wills
        for node in self.nodes:
            self.set_clock(node, 0)
        self.command("80", self.relays)
        self.home.kill()
        self.start_home()
        self.compare("after the clocks were set")


if __name__ == "__main__":
    prepare_mounts()
    main()
