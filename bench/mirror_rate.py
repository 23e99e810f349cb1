#!/usr/bin/env python3
"""Times the catch-up of a new mirror on Rubus and on nats-server, each standalone.
nats-server runs with its defaults, so it does not fsync the copy.
"""

import argparse
import contextlib
import os
import subprocess
import time

from backup_rate import compare, cpu_seconds, filled_server, peak_mib, request


def measure(binary: str, options: argparse.Namespace) -> dict[str, float]:
    with filled_server(binary, options) as (_, server, client):
        state = request(client, "$JS.API.STREAM.INFO.S")["state"]
        os.sync()
        start, cpu, longest_wait = time.monotonic(), cpu_seconds(server.pid), 0.0
        request(client, "$JS.API.STREAM.CREATE.M", b'{"name": "M", "mirror": {"name": "S"}}')
        while request(client, "$JS.API.STREAM.INFO.M")["state"] != state:
            asked = time.monotonic()
            assert asked - start < 60 + options.mib, "the mirror does not catch up"
            request(client, "OTHER")
            longest_wait = max(longest_wait, time.monotonic() - asked)
            with contextlib.suppress(subprocess.TimeoutExpired):
                server.process.wait(0.05)
        return {"catch-up, MiB/s": options.mib / (time.monotonic() - start),
                "MiB per server CPU-second": options.mib / max(cpu_seconds(server.pid) - cpu, .01),
                "longest wait of another client, ms": longest_wait * 1000,
                "peak memory with publishing, MiB": peak_mib(server)}


if __name__ == "__main__":
    compare("mirror", __doc__, measure)
