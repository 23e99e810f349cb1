"""Core messaging rates, latency, idle memory and recovery times."""

import argparse
from collections.abc import Iterator

from kit import Cell, Table
from wire_load import QUICK, Load, add_options, sides

__all__ = ["QUICK", "add_options"]

# Title: mode, payload bytes.
DELIVERIES = {
    "One to one": ("pubsub", 128),
    "One to one, 1 KiB": ("pubsub", 1024),
    "One to one, 16 KiB": ("pubsub", 16384),
    "Fan-out to 8": ("fanout:8", 128),
    "Fan-out to 8, 1 KiB": ("fanout:8", 1024),
    "Fan-in from 4": ("fanin:4", 128),
    "Queue group of 4": ("queue:4", 128),
    "Across a cluster": ("cross:1", 128),
}


def tables(options: argparse.Namespace) -> Iterator[Table]:
    runs = {row: (mode, Load(options, mode, size, more=() if mode == "cross:1" else ("--pin",)))
            for row, (mode, size) in DELIVERIES.items()}
    yield Table("Million deliveries per CPU-second", {
        name: {row: load.median("Million", side, mode=mode) for row, (mode, load) in runs.items()}
        for name, side in sides(options)})
    link, start, connections, subs = (
        ("link:1", "startup:1", "connections:50", "subs:2000") if options.quick
        else ("link:3", "startup:11", "connections:5000", "subs:100000"))
    requests = Load(options, "request:1", more=("--pin",))
    load = Load(options, f"cluster-idle,failover,{link},{start},{connections},{subs}")

    def costs(side: str) -> dict[str, Cell]:
        return {
            "Request-reply, µs: p50 / p99 / p99.9": requests.latency_us("request:1", side),
            "Peak memory in the fan-in, MiB":
                runs["Fan-in from 4"][1].median("Wall", "peak RSS MiB", server=side),
            "Idle cluster node without JetStream: MiB / % CPU": (
                load.cost("cluster-idle", "RSS KiB", side) / 1024,
                load.cost("cluster-idle", "% of a core, each node", side)),
            "Idle connection, KiB": load.cost(connections, "RSS bytes each", side) / 1024,
            "Subscription, bytes": load.cost(subs, "RSS bytes each", side),
            "Start to first INFO, ms": load.cost(start, "first INFO ms", side),
            "Delivery gap when a subscriber's server is killed, ms":
                load.cost("failover", "ms without messages", side),
            "Route recovery, ms: median / worst": tuple(
                load.cost(link, f"ms until messages pass, {which}", side)
                for which in ("median", "worst")),
        }
    yield Table("Latency, memory and recovery",
                {name: costs(side) for name, side in sides(options)}, lambda row: True)
