#!/usr/bin/env python3
"""Measures Rubus and nats-server under a pod's limits and prints the figures side by side.
Each phase gets a new cluster. nats-server runs with its defaults, so it acknowledges before fsync.
"""

import argparse
import contextlib
import os
import statistics
import time
from concurrent.futures import ThreadPoolExecutor

import fault_phases
import load_phases
import settings
from client import AckLog
from cluster import Cluster
from harness import TOOLS, log, pause
from runner import Phase, Runner
from sandbox import Sandbox, run_isolated

SYNCS_PER_FILE = 64


def rolling_files_rate(folder, files=8):
    """Synced appends per second without a server."""
    start = time.monotonic()
    for number in range(files):
        with open(folder / f"rolling-{number}", "ab", buffering=0) as file:
            for _ in range(SYNCS_PER_FILE):
                file.write(os.urandom(256))
                os.fdatasync(file.fileno())
    return files * SYNCS_PER_FILE / (time.monotonic() - start)


def single_publishes(run):
    """Whether a flush gets dearer over time, and how close R3 comes to what the volumes allow."""
    run.sensor.stop_publishing()
    with ThreadPoolExecutor() as pool:
        limit = statistics.median(
            pool.map(rolling_files_rate, [pod.volume for pod in run.cluster.pods]))
    acks, times = AckLog(run.stream(), 128), []
    with run.cluster.client(run.cluster.leader(acks.stream)) as client:
        for _ in range(run.options.sizes.single_publishes):
            start = time.monotonic()
            assert not (errors := acks.publish(client, [os.urandom(acks.size)])), dict(errors)
            times.append(time.monotonic() - start)
    early, late = statistics.mean(times[250:750]), statistics.mean(times[-500:])
    run.figure("around the 500th, ms", early * 1000)
    run.figure(f"last 500 of {len(times):,}, ms", late * 1000)
    run.figure("late / early", late / early)
    run.figure("sync R3, msg/s", round(rate := 1 / statistics.mean(times)))
    run.figure("rolling files on 3 volumes, syncs/s", round(limit))
    run.figure("sync R3 / rolling files", rate / limit)


def wear(run):
    """Flushes that reach a block device under the sensor and its acknowledging consumer."""
    def counters():
        return [len(run.sensor.acks.checksums),
                *(run.cluster.volumes.device_flushes(pod.volume) for pod in run.cluster.pods)]

    seconds = 2 * run.options.sizes.quiet_seconds
    pause(seconds / 4)
    before = counters()
    pause(seconds)
    messages, *flushes = ((new - old) * 3600 // seconds
                          for new, old in zip(counters(), before, strict=True))
    run.figure("messages per hour", messages)
    run.figure("device flushes per hour", max(flushes))


SHARED = ("benchmarks", "flood", "stalled", "large-object", "backup", "kill-leader",
          "volume-outage")
PHASES = [*(phase for phase in load_phases.PHASES + fault_phases.PHASES if phase.name in SHARED),
          Phase("single", single_publishes), Phase("wear", wear, disks=("loop",))]


def measure(phase, options):
    with contextlib.ExitStack() as cleanup:
        try:
            runner = Runner(Cluster(Sandbox(cleanup, options.logs), options), cleanup)
        except AssertionError as error:
            return {}, [f"the cluster did not start: {error}"]
        runner.run(phase)
        return runner.figures, [text for _, text in runner.failures]


def compare(options):
    rows, notes = [], []
    for phase in PHASES:
        if options.phases and phase.name not in options.phases:
            continue
        disk, columns = options.disk if options.disk in phase.disks else phase.disks[0], []
        for name, server in (("Rubus", options.server), ("nats-server", options.peer)):
            log(f"starting {name} on {disk}")
            figures, failures = measure(phase, argparse.Namespace(**vars(options) | {
                "server": server, "is_peer": name != "Rubus", "disk": disk,
                "logs": options.logs / name / phase.name}))
            columns.append(figures)
            notes += [f"- {name}, {phase.name}: {text}" for text in failures]
        label = phase.name if disk == options.disk else f"{phase.name} ({disk})"
        for key in columns[0] | columns[1]:
            if any(column.get(key) for column in columns):
                rows.append([label, key[1], *(f"{column[key]:,}" if key in column else "failed"
                                              for column in columns)])
    print(f"\n{settings.describe(options)}. Rows that are zero for both are left out.\n")
    for row in (["Phase", "Figure", "Rubus", "nats-server"], ["---", "---", "--:", "--:"], *rows):
        print("| {:14} | {:42} | {:>11} | {:>11} |".format(*row))
    if notes:
        print("\nFailed checks:", *notes, sep="\n")
    return 0 if rows else 1


def main():
    parser = settings.parser_for("./dev bench pod", __doc__, PHASES)
    parser.add_argument("--peer", type=settings.program, default=str(TOOLS / "bin/nats-server"),
                        help="the nats-server binary")
    options = settings.parse(parser)
    run_isolated(lambda: compare(options), options.scratch)


if __name__ == "__main__":
    main()
