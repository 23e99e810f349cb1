"""The tutorial's Flux files and the Grafana example: what their quick and long tests share."""

import glob
import json
import os
import shutil
import subprocess
import sys

import yaml

import chart
from pods import install, sp

sys.path.append(os.path.join(chart.ROOT, "tests", "docs"))
from example_case import example

PIPELINE = os.path.join(chart.ROOT, "deploy", "examples", "pipeline")
GRAFANA = os.path.join(chart.ROOT, "deploy", "examples", "grafana")
PASSWORDS = example("docs/tutorial.md", "stringData")
SECRET_VALUES = yaml.safe_load(yaml.safe_load(PASSWORDS)["stringData"]["values.yaml"])
# The images' programs must come before those of this machine.
ENVIRONMENT = {"PATH": "/tools:/usr/bin:/bin"}
# Pods reach no package index, so this copies the pinned version from the tests' own installation.
PIP = """#!/bin/sh -e
test "$1 $2 $3" = "install --no-cache-dir --target"
cp -r /tools/packages/nats "/tools/packages/nats_py-${5#nats-py==}.dist-info" "$4"
"""


def install_programs(folder):
    """Adds the programs of the Python and Telegraf images to the pods' tools."""
    os.makedirs(folder, exist_ok=True)
    install(chart.tool("telegraf"), os.path.join(folder, "telegraf"))
    os.symlink(os.path.realpath(sys.executable), os.path.join(folder, "python"))
    for path in glob.glob(os.path.join(chart.TOOLS, "mqtt/venv/lib/*/site-packages/nats*")):
        shutil.copytree(path, os.path.join(folder, "packages", os.path.basename(path)))
    with open(os.path.join(folder, "pip"), "w", encoding="ascii") as file:
        file.write(PIP)
    os.chmod(file.name, 0o755)


class Sensors:
    """Mosquitto's client, outside the pods. `address()` finds a server."""

    def __init__(self, network, address):
        self.namespace, _ = network.add_pod()
        self.address = address

    def report(self, name, reading, password=None, topic=None):
        """Whether a server acknowledged the reading, a temperature or a whole payload."""
        payload = reading if isinstance(reading, str) else json.dumps({"celsius": reading})
        return subprocess.run(
            ["ip", "netns", "exec", self.namespace, "mosquitto_pub", "-h", self.address(),
             "-q", "1", "-u", name, "-P", password or SECRET_VALUES["sensors"][name],
             "-t", topic or f"sensors/{name}", "-m", payload],
            capture_output=True, check=False, timeout=60).returncode == 0


def check_readings(sensors, nats, worker_logs):
    """The first part's readings reach the workers, and a bad one the dead-letter stream.

    `nats` runs the CLI in nats-box, and `worker_logs()` is what both workers have printed.
    """
    assert not sensors.report("hall", 1, password="wrong")
    assert sensors.report("hall", 2, topic="sensors/freezer")  # acknowledged and dropped
    for name, reading in (("hall", 20.5), ("freezer", -20.5), ("hall", "sensor fault"),
                          ("hall", 22.1)):
        assert sensors.report(name, reading)

    def printed():
        return sorted(line for line in worker_logs().splitlines() if line.startswith("sensors."))
    sp.wait_until(lambda: len(printed()) >= 3, "the workers to print the readings", 60)
    assert printed() == ["sensors.freezer -20.5", "sensors.hall 20.5", "sensors.hall 22.1"]
    assert "sensor fault" in nats("stream", "get", "DEAD", "1")
    stream = json.loads(nats("stream", "info", "SENSORS", "--json"))
    assert (stream["config"]["num_replicas"], stream["state"]["messages"]) == (3, 4), stream
