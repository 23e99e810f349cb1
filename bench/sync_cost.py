"""What fsync costs in the workloads that wait for it. Rubus runs as usual, and under eatmydata,
which makes every sync return at once. Its peers do not sync before they acknowledge."""

import argparse
import os
import shlex
from collections.abc import Iterator
from contextlib import ExitStack

import mqtt_rate
import wire_load
from kit import TOOLS, Figures, Table, alternate, sp
from stream_rate import JETSTREAM, PUBLISHES
from wire_load import QUICK, Load

from brokers import Mosquitto, Rubus

__all__ = ["QUICK"]

WORKLOADS = ("R3 publish, 256 in flight", "R3, 1 KiB, 256 in flight", "R1 publish, one at a time")
MQTT_MODE = "QoS 1, 20 in flight, persistent session"


def add_options(parser: argparse.ArgumentParser) -> None:
    wire_load.add_options(parser)
    parser.add_argument("--mosquitto", default=str(TOOLS / "mqtt/mosquitto"))


def stream_ratios(server: str, options: argparse.Namespace) -> Figures:
    options = argparse.Namespace(**vars(options) | {
        "binaries": {"Rubus": server, "nats-server": options.peer}})
    ratios = {}
    for row in WORKLOADS:
        mode, size = PUBLISHES[row]
        load = Load(options, mode, size, JETSTREAM)
        ratios[f"{row}, per second"] = load.per_second(mode, "A") / load.per_second(mode, "B")
        ratios[f"{row}, per CPU-second"] = load.median("Million", "A/B", mode=mode)
    return ratios


def mqtt_ratio(server: str, options: argparse.Namespace) -> Figures:
    """Every run has a new cluster, because the cost depends on which server leads."""
    def measure(binary: str) -> Figures:
        with ExitStack() as cleanup:
            broker = (Rubus(cleanup, binary, 3) if binary == server
                      else Mosquitto(cleanup, binary, False))
            return {"rate": mqtt_rate.rate(broker, MQTT_MODE, options.seconds)}

    ours, theirs = alternate({"Rubus": server, "Mosquitto": options.mosquitto}, options.runs,
                             measure).values()
    return {"Persistent MQTT, 3 nodes, per CPU-second": ours["rate"] / theirs["rate"]}


def tables(options: argparse.Namespace) -> Iterator[Table]:
    with sp.Workspace() as workspace:
        command = shlex.join(["eatmydata", os.path.abspath(options.server)])
        unsynced = workspace.file("rubus", f'#!/bin/sh\nexec {command} "$@"\n')
        os.chmod(unsynced, 0o700)
        yield Table("Messages, as a multiple of the peer's", {
            name: stream_ratios(server, options) | mqtt_ratio(server, options)
            for name, server in (("Rubus", options.server), ("Rubus, syncs skipped", unsynced))})
