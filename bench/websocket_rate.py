"""WebSocket fan-out per server CPU-second and idle memory, on Rubus and on nats-server.
One WebSocket publisher sends a batch, and the next when every subscriber has received it.
All subscribers get the same bytes, which Rubus compresses only once: its best case.
"""

import argparse
import contextlib
import time
from collections.abc import Callable, Iterator

from kit import Table, alternate, cpu_seconds, memory_mib, running, sp, use_suite

use_suite("websocket")
import websocket_client as ws

QUICK = ["--seconds=0.01", "--connections=20"]
Connect = Callable[[dict[str, str]], ws.Client]
# Subscribers, payload bytes, messages per batch, compression.
SHAPES = {
    "Fan-out to 8": (8, 128, 2000, False),
    "Fan-out to 8, 4 KiB": (8, 4096, 100, False),
    "Fan-out to 100": (100, 128, 500, False),
    "Fan-out to 100, 16 bytes": (100, 16, 2000, False),
    "Fan-out to 100, one message at a time": (100, 128, 1, False),
    "Fan-out to 100, compressed": (100, 128, 50, True),
}


@contextlib.contextmanager
def listening(binary: str) -> Iterator[tuple[sp.Server, Connect]]:
    config = 'websocket { listen: "127.0.0.1:-1", no_tls: true, compression: true }'
    with running(binary, config) as server, contextlib.ExitStack() as stack:
        port = ws.port_of(server)
        yield server, lambda fields: stack.enter_context(ws.Client(ws.WebSocket(port, fields)))


def subscribe(client: ws.Client) -> ws.Client:
    client.send("SUB a 1\r\n")
    client.flush()
    return client


def receive(client: ws.Client, expected: bytes) -> None:
    received = b""
    while len(received) < len(expected):
        message = client.socket.recv()
        assert message, "the server closed a subscriber"
        received += message
    assert received == expected or received.replace(b"PING\r\n", b"") == expected, "wrong delivery"


def fan_out(binary: str, shape: tuple[int, int, int, bool], seconds: float) -> float:
    count, size, batch, compression = shape
    rounds = []
    for first in (0, batch):  # two, so that no batch repeats the one before it
        tails = [b" %d\r\n%b\r\n" % (size, (b'{"sensor":%d,"value":%d}' % (i, i**3) * size)[:size])
                 for i in range(first, first + batch)]
        rounds.append((ws.frame(b"".join(b"PUB a" + tail for tail in tails)),
                       b"".join(b"MSG a 1" + tail for tail in tails)))
    with listening(binary) as (server, connect):
        subscribers = [subscribe(connect(ws.DEFLATE if compression else {})) for _ in range(count)]
        publisher = connect({})

        def run_rounds() -> int:
            for frame, expected in rounds:
                publisher.socket.raw.sendall(frame)
                for subscriber in subscribers:
                    receive(subscriber, expected)
            return len(rounds) * batch * count

        run_rounds()
        start, end, delivered = cpu_seconds(server), time.monotonic() + seconds, 0
        while not delivered or time.monotonic() < end:
            delivered += run_rounds()
        return delivered / (cpu_seconds(server) - start)


def idle_kib(binary: str, count: int) -> float:
    with listening(binary) as (server, connect):
        sizes = []
        for more in (10, count):
            for _ in range(more):
                subscribe(connect({}))
            sizes.append(memory_mib(server))
        return (sizes[1] - sizes[0]) * 1024 / count


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--seconds", type=float, default=2, help="per run (%(default)s)")
    parser.add_argument("--connections", type=int, default=5000, help="idle ones (%(default)s)")


def tables(options: argparse.Namespace) -> Iterator[Table]:
    yield Table("Million WebSocket deliveries per server CPU-second", alternate(
        options.binaries, options.runs, lambda binary: {
            row: fan_out(binary, shape, options.seconds) / 1e6 for row, shape in SHAPES.items()}))
    yield Table("WebSocket memory", alternate(options.binaries, options.runs, lambda binary: {
        "Idle subscriber, KiB": idle_kib(binary, options.connections)}), lambda row: True)
