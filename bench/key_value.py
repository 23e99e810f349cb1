#!/usr/bin/env python3
"""Server CPU time per key-value operation in a large bucket with many watchers.

    key_value.py [--keys N] [--watchers N] SERVER [SERVER ...]

Each server binary runs alone with a fresh store. The result is a table of CPU microseconds.
"""

import argparse
import contextlib
import itertools
import json
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterable, Iterator
from pathlib import Path

Request = tuple[str, bytes]
VALUE = b"v" * 128
IN_FLIGHT = 256
OPERATIONS = 50_000
STRIDE = 7919  # a prime, to visit keys out of order
BUCKET = {"name": "KV_B", "subjects": ["$KV.B.>"], "max_msgs_per_subject": 2, "discard": "new",
          "allow_direct": True, "allow_rollup_hdrs": True, "deny_delete": True}


class Client:
    """Sends requests in batches, counts watcher updates, and exits on an error."""

    def __init__(self, connection: socket.socket) -> None:
        self.socket, self.lines, self.updates = connection, connection.makefile("rb"), 0
        connection.sendall(b'CONNECT {"verbose":false,"headers":true}\r\nSUB reply 0\r\n')

    def read(self) -> bool:
        """Reads one protocol message. True if it is a response."""
        words = self.lines.readline().split()
        if words[0] == b"PING":
            self.socket.sendall(b"PONG\r\n")
        if not words[0].endswith(b"MSG"):
            return False
        body = self.lines.read(int(words[-1]) + 2)
        if b'"error"' in body or body.startswith(b"NATS/1.0 "):
            sys.exit(f"the server answered {body!r}")
        self.updates += words[2] != b"0"
        return words[2] == b"0"

    def send(self, requests: Iterable[Request], updates: int = 0) -> int:
        """Waits for all responses and that many watcher updates. Returns the request count."""
        unsent, count, self.updates = iter(requests), 0, 0
        while batch := list(itertools.islice(unsent, IN_FLIGHT)):
            self.socket.sendall(b"".join(b"PUB %s reply %d\r\n%s\r\n"
                                         % (subject.encode(), len(body), body)
                                         for subject, body in batch))
            count += len(batch)
            for _ in batch:
                while not self.read():
                    pass
        while self.updates < updates:
            self.read()
        return count

    def watch(self, name: str, pattern: str) -> Request:
        self.socket.sendall(f"SUB to.{name} {name}\r\n".encode())
        config = {"name": name, "deliver_subject": f"to.{name}", "filter_subject": pattern,
                  "deliver_policy": "last_per_subject", "ack_policy": "none", "mem_storage": True}
        return (f"$JS.API.CONSUMER.CREATE.KV_B.{name}",
                json.dumps({"stream_name": "KV_B", "config": config}).encode())


@contextlib.contextmanager
def running(binary: str) -> Iterator[tuple[int, Client]]:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    with tempfile.TemporaryDirectory() as store, subprocess.Popen(
            [binary, "-a", "127.0.0.1", "-p", str(port), "-js", "-sd", store],
            stderr=subprocess.DEVNULL) as server:
        try:
            time.sleep(2)
            with socket.create_connection(("127.0.0.1", port), 600) as connection:
                yield server.pid, Client(connection)
        finally:
            server.kill()


def cpu_microseconds(pid: int) -> float:
    return sum(int(path.read_text().split()[0])
               for path in Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1000


def key(number: int, field: str = "value") -> str:
    return f"$KV.B.device{number}.{field}"


def measure(binary: str, keys: int, watchers: int) -> dict[str, float]:
    watched = [number * (keys // watchers) for number in range(watchers)]
    sample = [number * STRIDE % keys for number in range(OPERATIONS)]
    costs = {}
    with running(binary) as (pid, client):
        def step(title: str, requests: Iterable[Request], updates: int = 0) -> None:
            before = cpu_microseconds(pid)
            count = client.send(requests, updates)
            costs[title] = (cpu_microseconds(pid) - before) / count

        config = json.dumps(BUCKET | {"max_consumers": watchers}).encode()
        client.send([("$JS.API.STREAM.CREATE.KV_B", config)])
        step("Put a new key", ((key(number), VALUE) for number in range(keys)))
        step("Update a key", ((key(number), VALUE) for number in sample * 2))
        step("Get a key", ((f"$JS.API.DIRECT.GET.KV_B.{key(number)}", b"") for number in sample))
        for title, field, numbers in (("Watch a key", "value", watched[::2]),
                                      ("Watch a wildcard", "*", watched[1::2])):
            step(title, (client.watch(f"w{number}", key(number, field)) for number in numbers),
                 len(numbers))
        step("Update a watched key", ((key(number), VALUE) for number in watched), watchers)
        step("Update another key", ((key(number + 1), VALUE) for number in watched))
        step("Stop a watcher",
             ((f"$JS.API.CONSUMER.DELETE.KV_B.w{number}", b"") for number in watched))
    return costs


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--keys", type=int, default=300_000)
    parser.add_argument("--watchers", type=int, default=1000)
    parser.add_argument("servers", nargs="+")
    arguments = parser.parse_args()
    if not 2 <= arguments.watchers <= arguments.keys // 2:
        parser.error("--watchers must be between 2 and half of --keys")
    results = [measure(each, arguments.keys, arguments.watchers) for each in arguments.servers]
    print("| CPU µs |", " | ".join(Path(each).name for each in arguments.servers), "|")
    for title in results[0]:
        print(f"| {title} |", " | ".join(f"{costs[title]:,.1f}" for costs in results), "|")


if __name__ == "__main__":
    main()
