"""JetStream publish, fetch and replay rates, and the latency of acknowledged publishes."""

import argparse
from collections.abc import Iterator

import valkey_rate
from kit import Table, sp
from wire_load import QUICK, Load, add_options, sides

__all__ = ["QUICK", "add_options"]

JETSTREAM = "-js -sd {store}"
# Title: mode, payload bytes.
PUBLISHES = {
    "R1 publish, 256 in flight": ("store:256", 128),
    "R3 publish, 256 in flight": ("store3:256", 128),
    "R1, 1 KiB, 256 in flight": ("store:256", 1024),
    "R3, 1 KiB, 256 in flight": ("store3:256", 1024),
    "R1, 16 KiB, 256 in flight": ("store:256", 16384),
    "R3, 16 KiB, 256 in flight": ("store3:256", 16384),
    "R1 publish, one at a time": ("store:1", 128),
    "R3 publish, one at a time": ("store3:1", 128),
}


def rates(title: str, runs: dict[str, tuple[str, Load]], options: argparse.Namespace) -> Table:
    return Table(title, {name: {row: load.per_second(mode, side)
                                for row, (mode, load) in runs.items()}
                         for name, side in sides(options)})


def durable_rates(synced: str, options: argparse.Namespace) -> Table:
    """One server that acknowledges after fsync."""
    windows = {"256 in flight": 256, "One at a time": 1}
    ours = rates("", {row: (f"store:{count}", Load(options, f"store:{count}", flags=synced))
                      for row, count in windows.items()}, options).columns
    return Table("R1 with fsync, in msg/s", {**ours, "Valkey": {
        row: valkey_rate.per_second(count, options) for row, count in windows.items()}})


def tables(options: argparse.Namespace) -> Iterator[Table]:
    runs = {row: (mode, Load(options, mode, size, JETSTREAM))
            for row, (mode, size) in PUBLISHES.items()}
    yield rates("Messages per second", runs, options)
    yield Table("Publish latency in ms: p50 / p99 / p99.9", {
        name: {row: tuple(each / 1000 for each in load.latency_us(mode, side))
               for row, (mode, load) in runs.items()}
        for name, side in sides(options)}, lambda row: True)
    with sp.Workspace() as workspace:
        synced = f"{JETSTREAM} -c " + workspace.file("conf", "jetstream { sync_interval: always }")
        yield durable_rates(synced, options)
        others = {row: (mode, Load(options, mode, flags=flags)) for row, mode, flags in (
            ("Fetch and ack, batches of 256", "fetch:256", JETSTREAM),
            ("Ordered replay", "replay:2" if options.quick else "replay:1000", JETSTREAM),
            ("R3, 256 in flight, `sync_interval: always`", "store3:256", synced))}
    yield rates("Other modes, in msg/s", others, options)
    yield Table("Messages per server CPU-second", {
        name: {row: load.median("Million", side, mode=mode) * 1e6
               for row, (mode, load) in (runs | others).items()}
        for name, side in sides(options)})
