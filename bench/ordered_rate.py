"""Consumers with rubus.order_by: how workers scale, the cost against a plain consumer, and the
memory for many keys. nats-server has no such consumer."""

import argparse
import collections
import json
import select
import time
from collections.abc import Iterator

from kit import BusClient, Figures, Table, alternate, cpu_seconds, peak_mib, request, running

QUICK = ["--messages=2000", "--many-keys=2000", "--seconds=0.2"]
WORK_S = 0.01
NEXT = b"PUB $JS.API.CONSUMER.MSG.NEXT.S.C reply %d\r\n%b\r\n"


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--keys", type=int, default=1000, help="(%(default)s)")
    parser.add_argument("--messages", type=int, default=300_000, help="per run (%(default)s)")
    parser.add_argument("--many-keys", type=int, default=500_000, help="(%(default)s)")
    parser.add_argument("--seconds", type=float, default=2, help="of work (%(default)s)")


def pull(batch: int) -> bytes:
    return NEXT % (len(str(batch)), b"%d" % batch)


def fill(client: BusClient, messages: int, keys: int, is_ordered: bool) -> None:
    request(client, "$JS.API.STREAM.CREATE.S", b'{"name": "S", "subjects": ["s.>"]}')
    for first in range(0, messages, 2000):
        client.send(b"".join(b"PUB s.sensor.%d 100\r\n%b\r\n" % (each % keys, b"r" * 100)
                             for each in range(first, min(first + 2000, messages) - 1)))
        request(client, f"s.sensor.{(min(first + 2000, messages) - 1) % keys}", b"r" * 100)
    request(client, "$JS.API.CONSUMER.CREATE.S.C", json.dumps({"stream_name": "S", "config": {
        "durable_name": "C", "ack_policy": "explicit",
        "metadata": {"rubus.order_by": "subject"} if is_ordered else {}}}).encode())


class Deliveries:
    """Reads only the ack subjects, so that the client keeps up with the server."""

    def __init__(self, client: BusClient) -> None:
        self.socket, self.rest = client.socket, b""

    def acks(self) -> list[bytes]:
        *lines, self.rest = (self.rest + self.socket.recv(1 << 20)).split(b"\r\n")
        if b"PING" in lines:
            self.socket.sendall(b"PONG\r\n")
        return [b"PUB %b 0\r\n\r\n" % line.split()[3] for line in lines if line[:4] == b"MSG "]


def rate_with_work(client: BusClient, workers: int, seconds: float) -> float:
    """Each worker fetches one message, holds it for 10 ms, and acknowledges it."""
    deliveries, done, began = Deliveries(client), 0, time.monotonic()
    working: collections.deque[tuple[float, bytes]] = collections.deque()
    client.send(pull(1) * workers)
    while (now := time.monotonic()) < began + seconds:
        while working and working[0][0] <= now:
            client.send(working.popleft()[1] + pull(1))
            done += 1
        if select.select([client.socket], [], [], working[0][0] - now if working else 0.1)[0]:
            working.extend((time.monotonic() + WORK_S, ack) for ack in deliveries.acks())
    return done / seconds


def rate_without_work(client: BusClient, messages: int) -> float:
    deliveries, left, began = Deliveries(client), messages, time.monotonic()
    client.send(pull(1000))
    while left > 0:
        if acks := deliveries.acks():
            client.send(b"".join(acks) + pull(len(acks)))
            left -= len(acks)
    return messages / (time.monotonic() - began)


def measure(binary: str, options: argparse.Namespace) -> Figures:
    figures = {}
    for workers in (1, 32):
        with running(binary, jetstream=True) as server, BusClient(server.port) as client:
            fill(client.sub("reply"), min(options.messages, 50_000), options.keys, True)
            figures[f"Messages per second, 10 ms of work each, workers: {workers}"] = (
                rate_with_work(client, workers, options.seconds))
    for name, is_ordered in (("plain", False), ("by key", True)):
        with running(binary, jetstream=True) as server, BusClient(server.port) as client:
            fill(client.sub("reply"), options.messages, options.keys, is_ordered)
            before = cpu_seconds(server)
            figures[f"Without work, {name}"] = rate_without_work(client, options.messages)
            figures[f"Per server CPU-second, {name}"] = (
                options.messages / (cpu_seconds(server) - before))
    with (running(binary, "memory_budget: 160MB", True) as server,
          BusClient(server.port) as client):
        fill(client.sub("reply"), 2 * options.many_keys, options.many_keys, True)
        rate_without_work(client, 2 * options.many_keys)
        figures[f"Peak MiB with {options.many_keys:,} keys"] = peak_mib(server)
    return figures


def tables(options: argparse.Namespace) -> Iterator[Table]:
    yield Table(f"Order per key, {options.keys:,} keys", alternate(
        {"Rubus": options.server}, options.runs, lambda binary: measure(binary, options)))
