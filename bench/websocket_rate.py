#!/usr/bin/env python3
"""WebSocket fan-out per server CPU-second and idle memory, on Rubus and on nats-server.
One WebSocket publisher sends a batch, and the next when every subscriber has received it.
All subscribers get the same bytes, which Rubus compresses only once: its best case.
"""

import argparse
import contextlib
import pathlib
import resource
import statistics
import sys
import time
from collections.abc import Callable, Iterator

from backup_rate import ROOT, TOOLS

sys.path.insert(0, str(ROOT / "tests" / "websocket"))
import server_process as sp
import websocket_client as ws

Connect = Callable[[dict[str, str]], ws.Client]
# Subscribers, payload bytes, messages per batch, compression.
SHAPES = ((8, 128, 2000, False), (100, 128, 500, False), (100, 16, 2000, False),
          (8, 4096, 100, False), (100, 128, 1, False), (100, 128, 50, True))


@contextlib.contextmanager
def running(binary: str) -> Iterator[tuple[int, Connect]]:
    with sp.Workspace() as workspace, contextlib.ExitStack() as stack:
        file = workspace.file("server.conf", """listen: "127.0.0.1:-1"
            websocket { listen: "127.0.0.1:-1", no_tls: true, compression: true }""")
        server = stack.enter_context(sp.Server(binary, ["-c", file]))
        port = ws.port_of(server.wait_ready())
        yield server.pid, lambda fields: stack.enter_context(ws.Client(ws.WebSocket(port, fields)))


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
    with running(binary) as (pid, connect):
        subscribers = [subscribe(connect(ws.DEFLATE if compression else {})) for _ in range(count)]
        publisher = connect({})

        def run_rounds() -> int:
            for frame, expected in rounds:
                publisher.socket.raw.sendall(frame)
                for subscriber in subscribers:
                    receive(subscriber, expected)
            return len(rounds) * batch * count

        run_rounds()
        clock = ~pid << 3 | 2  # Linux's ID for the CPU clock of a process
        start, end, delivered = time.clock_gettime(clock), time.monotonic() + seconds, 0
        while time.monotonic() < end:
            delivered += run_rounds()
        return delivered / (time.clock_gettime(clock) - start)


def idle_bytes(binary: str, count: int) -> float:
    with running(binary) as (pid, connect):
        pages = []
        for more in (10, count):
            for _ in range(more):
                subscribe(connect({}))
            pages.append(int(pathlib.Path(f"/proc/{pid}/statm").read_text().split()[1]))
        return (pages[1] - pages[0]) * resource.getpagesize() / count


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench websocket", description=__doc__)
    parser.add_argument("--server", default=str(ROOT / "build/release/rubus"))
    parser.add_argument("--peer", default=str(TOOLS / "bin/nats-server"))
    parser.add_argument("--seconds", type=float, default=2, help="per run (%(default)s)")
    parser.add_argument("--runs", type=int, default=3, help="for each median (%(default)s)")
    parser.add_argument("--connections", type=int, default=5000, help="idle ones (%(default)s)")
    options = parser.parse_args()
    if options.seconds < 0.01 or min(options.runs, options.connections) < 1:
        parser.error("--seconds, --runs and --connections must be positive")
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    binaries = options.server, options.peer

    def report(name: str, runs: list[list[float]]) -> None:
        own, peer = map(statistics.median, zip(*runs, strict=True))
        print(f"| {name} | {own:,.0f} | {peer:,.0f} | {own / max(peer, 1):.2f} |", flush=True)

    print("| Deliveries per server CPU-second | Rubus | nats-server | Ratio |\n|---|--:|--:|--:|")
    for shape in SHAPES:
        count, size, batch, compression = shape
        report(f"1:{count}, {size} B, batches of {batch}{', compressed' if compression else ''}",
               [[fan_out(binary, shape, options.seconds) for binary in binaries]
                for _ in range(options.runs)])
    report("Resident bytes per idle subscriber",
           [[idle_bytes(binary, options.connections) for binary in binaries]])


if __name__ == "__main__":
    main()
