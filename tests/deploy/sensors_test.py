#!/usr/bin/env python3
"""The sensor example: three nodes' readings are summarized, and none is lost on the way.

Usage: sensors_test.py --server PATH [TEST]...
Its roles run as processes against three servers. Each node's sys and proc are folders of the test.
"""

import base64
import contextlib
import json
import os
import subprocess
import sys
import unittest

import chart
import pods

sys.path.append(os.path.join(chart.ROOT, "tests", "mqtt"))
from brokers import BusClient, Rubus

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
        self.case = case
        self.broker = Rubus(case.enterContext(contextlib.ExitStack()), SERVER, 3)
        self.server = self.broker.nodes[0].server

    def start(self, role, node="none"):
        environment = {"NATS_URL": f"nats://127.0.0.1:{self.server.port}", "NODE": node,
                       "INTERVAL_S": "0.5",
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

    def summaries(self):
        info = self.broker.api("STREAM.INFO.KV_bramble", {"subjects_filter": ">"})
        found = (json.loads(base64.b64decode(self.broker.api(
            "STREAM.MSG.GET.KV_bramble", {"last_by_subj": subject})["message"]["data"]))
            for subject in sorted(info["state"].get("subjects", {})))
        return [[each[key] for key in ("node", "celsius", "readings", "throttled")]
                for each in found]

    def has_every_reading(self):
        return self.summaries() == [[name, TEMPERATURES[name], count, name == "pi3"]
                                    for name, count in self.stored().items()]


class Sensors(unittest.TestCase):
    def test_readings_of_all_nodes_are_summarized_and_none_is_lost_with_the_aggregator(self):
        bramble = Bramble(self)
        aggregator = bramble.start("aggregate")
        pods.sp.wait_until(lambda: "aggregator" in bramble.server.get("/metrics")[2],
                           "the consumer")
        with BusClient(bramble.server.port) as client:
            client.pub("sensors.other", "not a reading").sync()
        publishers = [bramble.add_node(*node) for node in TEMPERATURES.items()]
        pods.sp.wait_until(lambda: len(bramble.summaries()) == 3, "live readings")
        aggregator.kill()
        aggregator.wait()
        before = bramble.stored()["pi1"]
        pods.sp.wait_until(lambda: bramble.stored()["pi1"] > before + 1, "unprocessed readings")
        for process in publishers:
            process.kill()
            process.wait()
        bramble.start("aggregate")
        pods.sp.wait_until(bramble.has_every_reading, "every reading in a summary", 90)


if __name__ == "__main__":
    SERVER = pods.server_argument()
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
