#!/usr/bin/env python3
"""Times `nats stream backup` and `restore` on Rubus and on nats-server, each standalone.
nats-server runs with its defaults, so it confirms a restore before fsync.
"""

import argparse
import contextlib
import json
import os
import random
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests/cluster"))
from bus_client import BusClient, sp  # noqa: E402

TOOLS = Path(os.environ.get("RUBUS_TOOLS", Path.home() / ".cache/rubus"))
MIB = 1 << 20


def payloads(kind: str, size: int) -> Iterator[bytes]:
    """Repeats only after 8 MiB, which is more than an S2 block."""
    generator = random.Random(1)
    data = generator.randbytes(8 * MIB) if kind == "random" else "".join(
        json.dumps({"sensor": f"room-{generator.randrange(50)}", "time": 1_790_000_000 + number,
                    "celsius": generator.randrange(4000) / 100, "status": "ok"})
        for number in range(120_000)).encode()
    while True:
        yield from (data[at:at + size] for at in range(0, len(data) - size, size))


def request(client: BusClient, subject: str, body: bytes = b"") -> dict[str, object]:
    message = client.pub(subject, body, reply="reply").message(120)
    reply: dict[str, object] = json.loads(message.payload)
    assert "error" not in reply, reply
    return reply


def fill(client: BusClient, options: argparse.Namespace) -> None:
    request(client, "$JS.API.STREAM.CREATE.S", b'{"name": "S"}')
    source = payloads(options.payload, options.size)
    for _ in range(options.mib):
        client.send(b"".join(b"PUB S %d\r\n%s\r\n" % (options.size, next(source))
                             for _ in range(MIB // options.size - 1)))
        request(client, "S", next(source))


def cpu_seconds(pid: int) -> float:
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def run_cli(server: sp.Server, client: BusClient, mib: int, *words: str) -> dict[str, float]:
    """Meanwhile another client publishes to a second stream ten times a second."""
    start, cpu, longest_wait = time.monotonic(), cpu_seconds(server.pid), 0.0
    command = [str(TOOLS / "bin/nats"), "--no-context", f"--server=127.0.0.1:{server.port}",
               "stream", *words, "--no-progress"]
    with sp.Server(command[0], command[1:]) as tool:
        cli = tool.process
        while cli.returncode is None:
            try:
                cli.wait(0.1)
            except subprocess.TimeoutExpired:
                asked = time.monotonic()
                request(client, "OTHER")
                longest_wait = max(longest_wait, time.monotonic() - asked)
    assert cli.returncode == 0, tool.log()
    return {f"{words[0]}, MiB/s": mib / (time.monotonic() - start),
            f"{words[0]}, MiB per server CPU-second": mib / max(cpu_seconds(server.pid) - cpu, .01),
            f"{words[0]}, longest wait of another client, ms": longest_wait * 1000}


def peak_mib(server: sp.Server) -> float:
    return int(Path(f"/proc/{server.pid}/status").read_text().split("VmHWM:")[1].split()[0]) / 1024


@contextlib.contextmanager
def filled_server(binary: str, options: argparse.Namespace
                  ) -> Iterator[tuple[sp.Workspace, sp.Server, BusClient]]:
    with (sp.Workspace() as workspace,
          sp.Server(binary, ["-js", "-sd", workspace.file("store"), "-a", "127.0.0.1",
                             "-p", sp.free_port()]) as server,
          BusClient(server.wait_ready().port).sub("reply") as client):
        request(client, "$JS.API.STREAM.CREATE.OTHER", b'{"name": "OTHER"}')
        fill(client, options)
        yield workspace, server, client


def measure(binary: str, options: argparse.Namespace) -> dict[str, float]:
    with filled_server(binary, options) as (workspace, server, client):
        state, saved = request(client, "$JS.API.STREAM.INFO.S")["state"], workspace.file("saved")
        os.sync()
        figures = run_cli(server, client, options.mib, "backup", "S", saved)
        request(client, "$JS.API.STREAM.DELETE.S")
        os.sync()
        figures |= run_cli(server, client, options.mib, "restore", saved)
        assert request(client, "$JS.API.STREAM.INFO.S")["state"] == state, "the stream has changed"
        return figures | {"archive, MiB": next(Path(saved).glob("*.s2")).stat().st_size / MIB,
                          "peak memory with publishing, MiB": peak_mib(server)}


def compare(command: str, description: str,
            run: Callable[[str, argparse.Namespace], dict[str, float]]) -> None:
    parser = argparse.ArgumentParser(prog=f"./dev bench {command}", description=description)
    parser.add_argument("--server", default=str(ROOT / "build/release/rubus"))
    parser.add_argument("--peer", default=str(TOOLS / "bin/nats-server"))
    parser.add_argument("--mib", type=int, default=2048, help="payload in total (%(default)s)")
    parser.add_argument("--size", type=int, default=1024, help="bytes per message (%(default)s)")
    parser.add_argument("--payload", choices=("json", "random"), default="json")
    options = parser.parse_args()
    if options.mib < 1 or not 1 <= options.size <= MIB:
        parser.error("--mib must be positive, and --size between 1 and 1048576")
    own, peer = run(options.server, options), run(options.peer, options)
    print(f"{options.mib} MiB of {options.size}-byte {options.payload} messages\n")
    print("| Figure | Rubus | nats-server |\n|---|--:|--:|")
    for name, value in own.items():
        print(f"| {name} | {value:,.1f} | {peer[name]:,.1f} |")


if __name__ == "__main__":
    compare("backup", __doc__, measure)
