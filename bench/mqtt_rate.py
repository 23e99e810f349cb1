"""Compares MQTT rates and session memory with Mosquitto and nats-server. Only Rubus fsyncs before
a PUBACK. A lost, repeated or reordered message fails the run."""

import argparse
import os
import resource
import socket
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

from kit import TOOLS, Table, alternate, cpu_seconds, peak_mib, use_suite

use_suite("mqtt", "soak")
import packets as p
from brokers import Broker, Mosquitto, Node, Rubus
from cgroups import Cgroup, find_parents
from harness import Unsupported
from raw_client import RawClient, equal

PAYLOAD_BYTES = 128
QUICK = ["--seconds=0.02", "--sessions=100", "--parts", "rates", "sessions"]
PARTS = ("rates", "sessions", "pods")
# Title: QoS, messages in flight, whether the subscriber's session is persistent.
MODES = {"QoS 0, batches of 500": (0, 500, False),
         "QoS 1, 20 in flight, clean session": (1, 20, False),
         "QoS 1, 20 in flight, persistent session": (1, 20, True)}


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


def rate(broker: Broker, mode: str, seconds: float) -> float:
    """Deliveries per server CPU-second. A batch arrives before the next leaves."""
    qos, count, is_persistent = MODES[mode]
    name, servers = os.urandom(4).hex(), [node.server for node in broker.nodes]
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
            start, cpu, delivered = time.monotonic(), cpu_seconds(*servers), 0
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
        return delivered / (cpu_seconds(*servers) - cpu)


def rate_table(brokers: dict[str, Broker], options: argparse.Namespace) -> Table:
    medians = alternate({name: name for name in brokers}, options.runs, lambda name: {
        mode: rate(brokers[name], mode, options.seconds) for mode in MODES})
    return Table("MQTT messages per server CPU-second", medians)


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


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--mosquitto", default=str(TOOLS / "mqtt/mosquitto"))
    parser.add_argument("--seconds", type=float, default=0.3, help="per sample (%(default)s)")
    parser.add_argument("--sessions", type=int, default=10_000, help="(%(default)s)")
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=PARTS,
                        help="pods: three servers with 200m CPU and 256 MiB each; needs root")
    parser.set_defaults(runs=5)


def tables(options: argparse.Namespace) -> Iterator[Table]:
    if options.sessions > (most := resource.getrlimit(resource.RLIMIT_NOFILE)[0] - 100):
        sys.exit(f"the limit of open files allows at most {most} sessions")
    starters: dict[str, tuple[str, Callable[[ExitStack], Broker]]] = {
        "Rubus": ("rates sessions", lambda stack: Rubus(stack, options.server)),
        "Mosquitto": ("rates sessions", lambda stack: Mosquitto(stack, options.mosquitto, False)),
        "nats-server": ("rates", lambda stack: Rubus(stack, options.peer)),
        "Rubus, 3 nodes": ("rates", lambda stack: Rubus(stack, options.server, 3)),
        "Rubus, 3 pods": ("pods", lambda stack: start_pods(stack, options.server)),
    }
    if "rates" in options.parts:
        with ExitStack() as cleanup:
            yield rate_table({name: start(cleanup) for name, (parts, start) in starters.items()
                              if "rates" in parts}, options)

    def measure(name: str) -> dict[str, float]:
        with ExitStack() as cleanup:
            return sessions(starters[name][1](cleanup), options.sessions)

    chosen = {name: name for name, (parts, _) in starters.items()
              if set(parts.split()) & set(options.parts) - {"rates"}}
    try:
        columns = alternate(chosen, options.runs, measure)
    except (PermissionError, Unsupported) as error:
        sys.exit(f"cannot create the pods' cgroups ({error}); run as root or choose --parts")
    if columns:
        yield Table("Persistent sessions", columns, lambda row: True)
