"""Times `nats stream backup`, `nats stream restore` and `rubus backup` on Rubus and on nats-server,
each standalone. nats-server runs with its defaults, so it confirms a restore before fsync.
Of the two backup commands, only `rubus backup` fsyncs its files and reads them back.
"""

import argparse
import contextlib
import json
import os
import random
import re
import shutil
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

from kit import (
    TOOLS,
    BusClient,
    Figures,
    Table,
    alternate,
    cpu_seconds,
    peak_mib,
    request,
    running,
    sp,
)

QUICK = ["--mib=2"]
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


def fill(client: BusClient, options: argparse.Namespace) -> None:
    request(client, "$JS.API.STREAM.CREATE.S", b'{"name": "S"}')
    source = payloads(options.payload, options.size)
    for _ in range(options.mib):
        client.send(b"".join(b"PUB S %d\r\n%s\r\n" % (options.size, next(source))
                             for _ in range(MIB // options.size - 1)))
        request(client, "S", next(source))


def run_cli(server: sp.Server, client: BusClient, mib: int, *words: str) -> Figures:
    """Meanwhile another client publishes to a second stream ten times a second."""
    start, cpu, longest_wait = time.monotonic(), cpu_seconds(server), 0.0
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
    step = words[0].capitalize()
    return {f"{step}, MiB/s": mib / (time.monotonic() - start),
            f"{step}, MiB per server CPU-second": mib / (cpu_seconds(server) - cpu),
            f"Longest wait of another client during the {words[0]}, ms": longest_wait * 1000}


def run_rubus_backup(rubus: str, server: sp.Server, mib: int, folder: str) -> Figures:
    """Linux counts a parent's memory in the rusage of its child, so this samples VmHWM."""
    start, peak = time.monotonic(), 0.0
    with sp.Server(rubus, ["backup", folder, f"--server=127.0.0.1:{server.port}"]) as tool:
        while tool.process.returncode is None:
            status = Path(f"/proc/{tool.pid}/status").read_text(encoding="utf-8")
            if found := re.search(r"VmHWM:\s*(\d+)", status):
                peak = int(found[1]) / 1024
            with contextlib.suppress(subprocess.TimeoutExpired):
                tool.process.wait(0.02)
        seconds = time.monotonic() - start
    assert tool.process.returncode == 0, tool.log()
    shutil.rmtree(folder)
    return {"`rubus backup`, MiB/s": mib / seconds, "Peak memory of `rubus backup`, MiB": peak}


@contextlib.contextmanager
def filled_server(binary: str, options: argparse.Namespace
                  ) -> Iterator[tuple[sp.Server, BusClient]]:
    assert options.size <= MIB, "--size is at most 1048576"
    with running(binary, jetstream=True) as server, BusClient(server.port).sub("reply") as client:
        request(client, "$JS.API.STREAM.CREATE.OTHER", b'{"name": "OTHER"}')
        fill(client, options)
        yield server, client


def measure(binary: str, options: argparse.Namespace) -> Figures:
    with sp.Workspace() as workspace, filled_server(binary, options) as (server, client):
        state, saved = request(client, "$JS.API.STREAM.INFO.S")["state"], workspace.file("saved")
        os.sync()
        figures = run_cli(server, client, options.mib, "backup", "S", saved)
        os.sync()
        rubus = next(path for name, path in options.binaries.items() if name.startswith("Rubus"))
        figures |= run_rubus_backup(rubus, server, options.mib, workspace.file("generations"))
        request(client, "$JS.API.STREAM.DELETE.S")
        os.sync()
        figures |= run_cli(server, client, options.mib, "restore", saved)
        assert request(client, "$JS.API.STREAM.INFO.S")["state"] == state, "the stream has changed"
        return figures | {"Archive, MiB": next(Path(saved).glob("*.s2")).stat().st_size / MIB,
                          "Peak memory with publishing, MiB": peak_mib(server)}


def is_cost(row: str) -> bool:
    return row.endswith(("ms", "MiB"))


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--mib", type=int, default=2048, help="payload in total (%(default)s)")
    parser.add_argument("--size", type=int, default=1024, help="bytes per message (%(default)s)")
    parser.add_argument("--payload", choices=("json", "random"), default="json")
    parser.set_defaults(runs=1)


def tables(options: argparse.Namespace) -> Iterator[Table]:
    yield Table("Backup and restore", alternate(
        options.binaries, options.runs, lambda binary: measure(binary, options)), is_cost)
