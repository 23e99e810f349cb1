#!/usr/bin/env python3
"""Compares MQTT rates and session memory with Mosquitto and nats-server. Only Rubus fsyncs before
a PUBACK. A lost, repeated or reordered message fails the run."""

import argparse
import os
import resource
import socket
import statistics
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

from backup_rate import ROOT, TOOLS, peak_mib

sys.path += [str(ROOT / "tests/mqtt"), str(ROOT / "tests/soak")]
import packets as p
from brokers import Broker, Mosquitto, Node, Rubus
from cgroups import Cgroup, find_parents
from harness import Unsupported
from raw_client import RawClient, equal

PAYLOAD_BYTES = 128
ROUNDS = 5
PARTS = ("rates", "sessions", "pods")
# Title: QoS, messages in flight, whether the subscriber's session is persistent.
MODES = {"QoS 0, batches of 500": (0, 500, False),
         "QoS 1, 20 in flight, clean session": (1, 20, False),
         "QoS 1, 20 in flight, persistent session": (1, 20, True)}


def cpu_seconds(broker: Broker) -> float:
    # The clock id that clock_getcpuclockid() returns for a process.
    return sum(time.clock_gettime(~node.server.pid << 3 | 2) for node in broker.nodes)


def connect(cleanup: ExitStack, node: Node, names: list[str], clean: bool) -> list[RawClient]:
    clients = []
    for name in names:
        connection = cleanup.enter_context(socket.create_connection(("127.0.0.1", node.mqtt), 60))
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        clients.append(RawClient(connection, p.V3).send_connect(name, clean=clean))
    for client in clients:
        equal(client.expect(p.CONNACK).code, 0)
    return clients


def receive(client: RawClient, size: int) -> bytes:
    data = b""
    while len(data) < size:
        assert (chunk := client.connection.recv(size - len(data))), "the server disconnected"
        data += chunk
    return data


def rate(broker: Broker, mode: str, seconds: float) -> tuple[float, float]:
    """Deliveries per server CPU-second and per second. A batch arrives before the next leaves."""
    qos, count, is_persistent = MODES[mode]
    name = os.urandom(4).hex()
    with ExitStack() as cleanup:
        publisher, = connect(cleanup, broker.nodes[0], [f"pub{name}"], True)
        subscriber, = connect(cleanup, broker.nodes[-1], [name], not is_persistent)
        subscriber.subscribe(topic := f"bench/{name}", qos)
        broker.propagate(broker.nodes[-1])
        payloads = [os.urandom(PAYLOAD_BYTES) for _ in range(count)]
        batch = b"".join(publisher.encode.publish(topic, payload, qos, number)
                         for number, payload in enumerate(payloads, 1))
        acks = b"".join(p.frame(p.PUBACK, p.u16(number + 1)) for number in range(count))
        size = len(batch) // count
        starts = range(size - PAYLOAD_BYTES, len(batch), size)
        for duration in (seconds / 5, seconds):  # the first is a warm-up
            start, cpu, delivered = time.monotonic(), cpu_seconds(broker), 0
            while not delivered or time.monotonic() < start + duration:
                publisher.send(batch)
                data = receive(subscriber, len(batch))
                if qos:
                    equal([data[at:at + PAYLOAD_BYTES] for at in starts], payloads)
                    subscriber.send(*(b"\x40\2" + data[at - 2:at] for at in starts))
                    equal(receive(publisher, len(acks)), acks)
                else:
                    equal(data, batch)
                delivered += count
        return delivered / (cpu_seconds(broker) - cpu), delivered / (time.monotonic() - start)


def print_table(title: str, columns: dict[str, dict[str, float]], digits: int) -> None:
    print(f"| {title} | {' | '.join(columns)} |\n|---|{'--:|' * len(columns)}")
    for row in next(iter(columns.values())):
        cells = " | ".join(f"{column[row]:,.{digits}f}" for column in columns.values())
        print(f"| {row} | {cells} |")
    print(flush=True)


def compare_rates(brokers: dict[str, Broker], seconds: float) -> None:
    rounds = [{(name, mode): rate(broker, mode, seconds)
               for mode in MODES for name, broker in brokers.items()} for _ in range(ROUNDS)]
    for index, unit in enumerate(("server CPU-second", "second")):
        print_table(f"Messages per {unit}", {
            name: {mode: statistics.median(each[name, mode][index] for each in rounds)
                   for mode in MODES} for name in brokers}, 0)


def sessions(broker: Broker, count: int) -> dict[str, float]:
    """Each session subscribes, leaves, and finds a message when all return to a single server."""
    names, start = [f"sensor-{number}" for number in range(count)], time.monotonic()
    batches = [names[first:first + 100] for first in range(0, count, 100)]
    with ExitStack() as cleanup:
        for batch in batches:
            clients = connect(cleanup, broker.nodes[0], batch, False)
            for name, client in zip(batch, clients, strict=True):
                client.send(client.encode.subscribe([(f"home/{name}/set", 1)]))
            for client in clients:
                equal(client.expect(p.SUBACK).code, 1)
                client.send(client.encode.disconnect())
            for client in clients:
                client.closed()
        publisher, = connect(cleanup, broker.nodes[0], ["publisher"], True)
        publisher.publish_all((f"home/{name}/set", name.ljust(PAYLOAD_BYTES)) for name in names)
        offline, returning = max(peak_mib(node.server) for node in broker.nodes), time.monotonic()
        connected = [client for batch in batches
                     for client in connect(cleanup, broker.nodes[-1], batch, False)]
        for name, client in zip(names, connected, strict=True):
            client.message(text=name.ljust(PAYLOAD_BYTES))
            client.send(p.frame(p.PINGREQ))
        for client in connected:
            client.expect(p.PINGRESP)
        equal(broker.crashed(), [])
        return {"Peak RSS, offline with one message each, MiB": offline,
                "Peak RSS, all connected, MiB": max(peak_mib(node.server) for node in broker.nodes),
                "Create and queue, s": returning - start,
                "Resume and deliver, s": time.monotonic() - returning}


def start_pods(cleanup: ExitStack, server: str) -> Broker:
    def confine(node: Node) -> Cgroup:
        parents = find_parents(Path("/sys/fs/cgroup"), Path("/proc/self/cgroup").read_text())
        group = Cgroup(parents, f"rubus-mqtt-{os.getpid()}-{node.name}", 200, 256)
        groups.callback(group.remove)
        return group
    groups = cleanup.enter_context(ExitStack())  # removed after the servers have ended
    return Rubus(cleanup, server, 3, confine=confine)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev bench mqtt", description=__doc__)
    parser.add_argument("--server", default=str(ROOT / "build/release/rubus"))
    parser.add_argument("--peer", default=str(TOOLS / "bin/nats-server"))
    parser.add_argument("--mosquitto", default=str(TOOLS / "mqtt/mosquitto"))
    parser.add_argument("--seconds", type=float, default=0.3, help="per sample (%(default)s)")
    parser.add_argument("--sessions", type=int, default=10_000, help="(%(default)s)")
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=PARTS,
                        help="pods: three servers with 200m CPU and 256 MiB each; needs root")
    options = parser.parse_args()
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if not (options.seconds > 0 and 0 < options.sessions <= files - 100):
        parser.error(f"--seconds must be positive, and --sessions between 1 and {files - 100}")
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(files, options.sessions + 1024), files))
    return options


def main() -> None:
    options = parse_options()
    starters: dict[str, tuple[str, Callable[[ExitStack], Broker]]] = {
        "Rubus": ("rates sessions", lambda stack: Rubus(stack, options.server)),
        "Mosquitto": ("rates sessions", lambda stack: Mosquitto(stack, options.mosquitto, False)),
        "nats-server": ("rates", lambda stack: Rubus(stack, options.peer)),
        "Rubus, 3 nodes": ("rates", lambda stack: Rubus(stack, options.server, 3)),
        "Rubus, 3 pods": ("pods", lambda stack: start_pods(stack, options.server)),
    }
    if "rates" in options.parts:
        with ExitStack() as cleanup:
            compare_rates({name: start(cleanup) for name, (parts, start) in starters.items()
                           if "rates" in parts}, options.seconds)
    columns = {}
    try:
        for name, (parts, start) in starters.items():
            if set(parts.split()) & set(options.parts) - {"rates"}:
                with ExitStack() as cleanup:
                    columns[name] = sessions(start(cleanup), options.sessions)
    except (PermissionError, Unsupported) as error:
        sys.exit(f"cannot create the pods' cgroups ({error}); run as root or choose --parts")
    finally:
        if columns:
            print_table(f"{options.sessions:,} persistent sessions", columns, 1)


if __name__ == "__main__":
    main()
