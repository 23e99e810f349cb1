"""Times the catch-up of a new mirror on Rubus and on nats-server, each standalone.
nats-server runs with its defaults, so it does not fsync the copy.
"""

import argparse
import contextlib
import os
import subprocess
import time
from collections.abc import Iterator

from backup_rate import QUICK, add_options, filled_server, is_cost
from kit import Figures, Table, alternate, cpu_seconds, peak_mib, request

__all__ = ["QUICK", "add_options"]


def measure(binary: str, options: argparse.Namespace) -> Figures:
    with filled_server(binary, options) as (server, client):
        state = request(client, "$JS.API.STREAM.INFO.S")["state"]
        os.sync()
        start, cpu, longest_wait = time.monotonic(), cpu_seconds(server), 0.0
        request(client, "$JS.API.STREAM.CREATE.M", b'{"name": "M", "mirror": {"name": "S"}}')
        while request(client, "$JS.API.STREAM.INFO.M")["state"] != state:
            asked = time.monotonic()
            assert asked - start < 60 + options.mib, "the mirror does not catch up"
            request(client, "OTHER")
            longest_wait = max(longest_wait, time.monotonic() - asked)
            with contextlib.suppress(subprocess.TimeoutExpired):
                server.process.wait(0.05)
        return {"Catch-up, MiB/s": options.mib / (time.monotonic() - start),
                "Catch-up, MiB per server CPU-second": options.mib / (cpu_seconds(server) - cpu),
                "Longest wait of another client, ms": longest_wait * 1000,
                "Peak memory with publishing, MiB": peak_mib(server)}


def tables(options: argparse.Namespace) -> Iterator[Table]:
    yield Table("A new mirror", alternate(
        options.binaries, options.runs, lambda binary: measure(binary, options)), is_cost)
