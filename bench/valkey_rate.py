"""Appends to a Valkey stream with `appendfsync always`, which also acknowledges after fsync.

Its own valkey-benchmark is the client. That sends a whole window and waits for all its replies.
"""

import argparse
import csv
import statistics
import subprocess

from kit import TOOLS, sp

PROGRAMS = TOOLS / "valkey/bin"
PROBE_WINDOWS = 50


def append(port: int, in_flight: int, count: int) -> float:
    report = subprocess.check_output(
        [PROGRAMS / "valkey-benchmark", "-p", str(port), "-c", "1", "-P", str(in_flight),
         "-n", str(count), "--csv", "XADD", "s", "*", "v", "x" * 128], text=True)
    return float(next(csv.DictReader(report.splitlines()))["rps"])


def measure(in_flight: int, seconds: float) -> float:
    port = sp.free_port()
    with sp.Workspace() as workspace, sp.Server(str(PROGRAMS / "valkey-server"), [
            "--bind", "127.0.0.1", "--port", port, "--dir", workspace.path, "--save", "",
            "--appendonly", "yes", "--appendfsync", "always",
            "--auto-aof-rewrite-percentage", "0"]) as server:
        server.wait_for("Ready to accept connections")
        estimate = append(port, in_flight, PROBE_WINDOWS * in_flight)
        return append(port, in_flight, max(int(estimate * seconds), PROBE_WINDOWS * in_flight))


def per_second(in_flight: int, options: argparse.Namespace) -> float:
    return statistics.median(measure(in_flight, options.seconds) for _ in range(options.runs))
