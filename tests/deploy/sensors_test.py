#!/usr/bin/env python3
"""The sensor example: three nodes' readings come to the page, and none is lost on the way.

Usage: sensors_test.py --server PATH [TEST]...
Its roles run as processes against three servers, and its page in Chromium. Each node's sys and
proc are folders of the test.
"""

import contextlib
import os
import socket
import subprocess
import sys
import unittest

import chart
import pods

sys.path += [os.path.join(chart.ROOT, "tests", name) for name in ("mqtt", "dashboard")]
from brokers import BusClient, Rubus
from browser import Browser

PROGRAM = os.path.join(chart.ROOT, "deploy", "examples", "sensors", "sensors.py")
TEMPERATURES = {"pi1": 41.2, "pi2": 55.0, "pi3": 83.7}


def python():
    tools = os.environ.get("RUBUS_TOOLS") or os.path.expanduser("~/.cache/rubus")
    return os.path.join(tools, "mqtt", "venv", "bin", "python")


class Bramble:
    """The server and the roles of the example."""

    def __init__(self, case):
        self.place = pods.sp.Workspace()
        case.addCleanup(self.place.remove)
        self.case, self.page_port = case, pods.sp.free_port()
        self.broker = Rubus(case.enterContext(contextlib.ExitStack()), SERVER, 3)
        self.server = self.broker.nodes[0].server
        self.browser = Browser(pods.sp.free_port())
        case.addCleanup(self.browser.close)

    def start(self, role, node="none"):
        environment = {"NATS_URL": f"nats://127.0.0.1:{self.server.port}", "NODE": node,
                       "INTERVAL_S": "0.5", "PAGE_PORT": str(self.page_port),
                       "MQTT_HOST": "127.0.0.1", "MQTT_PORT": str(self.broker.nodes[1].mqtt),
                       "MACHINE": os.path.join(self.place.path, node)}
        process = subprocess.Popen([python(), PROGRAM, role], env=environment)
        self.case.addCleanup(process.wait)
        self.case.addCleanup(process.kill)
        return process

    def add_node(self, name, celsius):
        """A machine's files, and its publisher."""
        self.place.file(f"{name}/proc/loadavg", "0.50 0.40 0.30 1/100 999\n")
        self.place.file(f"{name}/sys/class/thermal/thermal_zone0/temp", f"{int(celsius * 1000)}\n")
        self.place.file(f"{name}/sys/devices/platform/soc/soc:firmware/get_throttled",
                        "50005\n" if celsius > 80 else "0\n")
        return self.start("publish", name)

    def stored(self):
        """Readings in the stream, by node."""
        info = self.broker.api("STREAM.INFO.SENSORS", {"subjects_filter": "sensors.*"})
        self.case.assertEqual(info["config"]["num_replicas"], 3)
        return {name: info["state"].get("subjects", {}).get(f"sensors.{name}", 0)
                for name in TEMPERATURES}

    def open_page(self):
        def listens():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", self.page_port)) == 0
        pods.sp.wait_until(listens, "the page")
        self.browser.open(
            f"http://127.0.0.1:{self.page_port}/?port={self.broker.nodes[2].websocket}")
        pods.sp.wait_until(lambda: self.browser.text("#status") == "Live", "the WebSocket")

    def cards(self):
        return self.browser.run("""return [...document.querySelectorAll("article")].map(card => [
            card.querySelector("h2").textContent, parseFloat(card.children[1].textContent),
            parseInt(card.querySelector(".load").textContent),
            card.querySelector(".throttled").textContent != ""])""")

    def shows_every_reading(self):
        return self.cards() == [[name, TEMPERATURES[name], count, name == "pi3"]
                                for name, count in self.stored().items()]


class Sensors(unittest.TestCase):
    def test_readings_of_all_nodes_reach_the_page_and_none_is_lost_with_the_aggregator(self):
        bramble = Bramble(self)
        aggregator = bramble.start("aggregate")
        bramble.start("page")
        pods.sp.wait_until(lambda: "aggregator" in bramble.server.get("/metrics")[2],
                           "the consumer")
        bramble.open_page()
        with BusClient(bramble.server.port) as client:
            client.pub("sensors.other", "not a reading").sync()
        publishers = [bramble.add_node(*node) for node in TEMPERATURES.items()]
        pods.sp.wait_until(lambda: len(bramble.cards()) == 3, "live readings")
        aggregator.kill()
        aggregator.wait()
        before = bramble.stored()["pi1"]
        pods.sp.wait_until(lambda: bramble.stored()["pi1"] > before + 1, "unprocessed readings")
        for process in publishers:
            process.kill()
            process.wait()
        bramble.start("aggregate")
        pods.sp.wait_until(bramble.shows_every_reading, "every reading on the open page", 90)
        bramble.open_page()
        pods.sp.wait_until(bramble.shows_every_reading, "every reading on a new page")


if __name__ == "__main__":
    SERVER = pods.server_argument()
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
