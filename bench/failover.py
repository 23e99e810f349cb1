"""The longest time without an acknowledgement while the leader of an R3 stream changes.
A client of a follower publishes 128 bytes every 2 ms without waiting for replies, so its own
timeouts do not count. Each fault gets three new servers.
"""

import argparse
import json
import select
import signal
import time
from collections.abc import Callable, Iterator

from kit import BusClient, Figures, Table, alternate

import cluster_case
import streams_test

QUICK = ["--seconds=0.3"]
INTERVAL_S = 0.002
OUTAGE_LIMIT_S = 60

Fault = Callable[[cluster_case.Node, BusClient], object]
FAULTS: dict[str, Fault] = {
    "Planned step-down": lambda _, client: client.pub(
        "$JS.API.STREAM.LEADER.STEPDOWN.S", reply="unread"),
    "SIGKILL of the leader": lambda leader, _: leader.server.signal(signal.SIGKILL),
    "SIGSTOP of the leader": lambda leader, _: leader.server.signal(signal.SIGSTOP),
}


def longest_gap(client: BusClient, seconds: float, inject: Callable[[], object]) -> float:
    """Injects the fault after `seconds`, and ends when a publish `seconds` after it is stored."""
    client.sub("ack.*", "acks").sync()
    start = next_publish = last_ack = time.monotonic()
    longest, is_injected = 0.0, False
    while True:
        now = time.monotonic()
        assert now - last_ack < OUTAGE_LIMIT_S, "the stream did not recover"
        if not is_injected and now >= start + seconds:
            inject()
            longest, is_injected = 0.0, True
        if now >= next_publish:
            client.pub("s.x", bytes(128), reply=f"ack.{int(now >= start + 2 * seconds)}")
            next_publish = now + INTERVAL_S
        if client.buffer or select.select([client.socket], [], [], next_publish - now)[0]:
            client.read_one()
        for reply in client.take():
            if reply.payload and "error" not in json.loads(reply.payload):
                now = time.monotonic()
                longest, last_ack = max(longest, now - last_ack), now
                if reply.subject == "ack.1":
                    return longest


def measure(binary: str, fault: Fault, seconds: float) -> float:
    cluster_case.SERVERS = [binary]
    case = streams_test.StreamCase()
    case.setUp()
    try:
        nodes = case.stream_mesh()
        admin = nodes[0].connect()
        case.ask(admin, "STREAM.CREATE.S",
                 json.dumps({"name": "S", "subjects": ["s.x"], "num_replicas": 3}),
                 until=lambda answer: "error" not in answer)
        case.publish(admin, "s.x", "first")
        leader = case.leader(admin)
        follower = next(node for node in nodes if node is not leader)
        client = follower.connect()
        gap = longest_gap(client, seconds, lambda: fault(leader, client))
        assert case.leader(follower.connect()) is not leader, "the leader did not change"
        return gap * 1000
    finally:
        case.doCleanups()


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--seconds", type=float, default=2, help="before and after the fault")


def tables(options: argparse.Namespace) -> Iterator[Table]:
    def gaps(binary: str) -> Figures:
        return {name: measure(binary, fault, options.seconds) for name, fault in FAULTS.items()}

    yield Table("Longest time without an acknowledgement, in ms",
                alternate(options.binaries, options.runs, gaps), lambda row: True)
