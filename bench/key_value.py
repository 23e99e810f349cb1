"""Server CPU time per key-value operation in a large bucket with many watchers.
Each server runs alone with a fresh store.
"""

import argparse
import itertools
import json
from collections.abc import Iterable, Iterator

from kit import BusClient, Figures, Table, alternate, cpu_seconds, running

QUICK = ["--keys=200", "--watchers=10", "--operations=200"]
Request = tuple[str, bytes]
VALUE = b"v" * 128
IN_FLIGHT = 256
STRIDE = 7919  # a prime, to visit keys out of order
BUCKET = {"name": "KV_B", "subjects": ["$KV.B.>"], "max_msgs_per_subject": 2, "discard": "new",
          "allow_direct": True, "allow_rollup_hdrs": True, "deny_delete": True}


def send(client: BusClient, requests: Iterable[Request], updates: int = 0) -> int:
    """Waits for all responses and that many watcher updates. Returns the request count."""
    unsent, count = iter(requests), 0
    while (batch := list(itertools.islice(unsent, IN_FLIGHT))) or updates > 0:
        client.send(b"".join(b"PUB %s reply %d\r\n%s\r\n" % (subject.encode(), len(body), body)
                             for subject, body in batch))
        count, due = count + len(batch), len(batch)
        while due or (not batch and updates > 0):
            message = client.message(600)
            assert b'"error"' not in message.payload, message
            assert not message.headers.startswith(b"NATS/1.0 "), message
            due -= message.sid == "reply"
            updates -= message.sid != "reply"
    return count


def watch(client: BusClient, name: str, pattern: str) -> Request:
    client.sub(f"to.{name}", name)
    config = {"name": name, "deliver_subject": f"to.{name}", "filter_subject": pattern,
              "deliver_policy": "last_per_subject", "ack_policy": "none", "mem_storage": True}
    return (f"$JS.API.CONSUMER.CREATE.KV_B.{name}",
            json.dumps({"stream_name": "KV_B", "config": config}).encode())


def key(number: int, field: str = "value") -> str:
    return f"$KV.B.device{number}.{field}"


def measure(binary: str, keys: int, watchers: int, operations: int) -> Figures:
    watched = [number * (keys // watchers) for number in range(watchers)]
    sample = [number * STRIDE % keys for number in range(operations)]
    costs = {}
    with (running(binary, jetstream=True) as server,
          BusClient(server.port).sub("reply", "reply") as client):
        def step(title: str, requests: Iterable[Request], updates: int = 0) -> None:
            before = cpu_seconds(server)
            count = send(client, requests, updates)
            costs[title] = (cpu_seconds(server) - before) * 1e6 / count

        config = json.dumps(BUCKET | {"max_consumers": watchers}).encode()
        send(client, [("$JS.API.STREAM.CREATE.KV_B", config)])
        step("Put a new key", ((key(number), VALUE) for number in range(keys)))
        step("Update a key", ((key(number), VALUE) for number in sample * 2))
        step("Get a key", ((f"$JS.API.DIRECT.GET.KV_B.{key(number)}", b"") for number in sample))
        for title, field, numbers in (("Start watching a key", "value", watched[::2]),
                                      ("Start watching a wildcard", "*", watched[1::2])):
            step(title, (watch(client, f"w{number}", key(number, field)) for number in numbers),
                 len(numbers))
        step("Update a watched key", ((key(number), VALUE) for number in watched), watchers)
        step("Update another key", ((key(number + 1), VALUE) for number in watched))
        step("Stop a watcher",
             ((f"$JS.API.CONSUMER.DELETE.KV_B.w{number}", b"") for number in watched))
    return costs


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--keys", type=int, default=300_000)
    parser.add_argument("--watchers", type=int, default=1000)
    parser.add_argument("--operations", type=int, default=50_000, help="random gets")


def tables(options: argparse.Namespace) -> Iterator[Table]:
    if not 2 <= options.watchers <= options.keys // 2:
        raise SystemExit("--watchers must be between 2 and half of --keys")
    yield Table("Server CPU per operation, in µs", alternate(
        options.binaries, options.runs,
        lambda binary: measure(binary, options.keys, options.watchers, options.operations)),
        lambda row: True)
