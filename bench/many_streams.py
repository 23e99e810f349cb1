"""Idle CPU, memory and time to ready of three servers with many R3 streams and consumers.
A server is ready when /healthz answers 200. Each figure is that of the busiest or largest server.
"""

import argparse
import json
import time
from collections.abc import Iterator

from kit import Figures, Table, alternate, cpu_seconds, memory_mib, sp

import cluster_case
import streams_test

QUICK = ["--streams=4", "--consumers=8", "--seconds=0.1"]
WINDOW = 64  # requests in flight
DEADLINE_S = 1800


def request_all(node: cluster_case.Node, requests: list[tuple[str, dict[str, object]]]) -> None:
    """Repeats the requests that time out or find the cluster unavailable."""
    client = node.connect()
    client.sub("reply.*")
    deadline = time.monotonic() + DEADLINE_S
    for first in range(0, len(requests), WINDOW):
        waiting = set(range(first, min(first + WINDOW, len(requests))))
        while waiting:
            if time.monotonic() > deadline:
                raise TimeoutError(f"only {first} of {len(requests)} requests succeeded")
            for number in waiting:
                subject, body = requests[number]
                client.pub("$JS.API." + subject, json.dumps(body), reply=f"reply.{number}")
            while waiting:
                try:
                    message = client.message(5)
                except AssertionError:
                    break
                answer = json.loads(message.payload or "{}")
                if "config" in answer:
                    waiting.discard(int(message.subject.partition(".")[2]))
                elif answer and answer["error"]["err_code"] != 10008:
                    raise RuntimeError(answer["error"])
    client.close()


def idle(title: str, nodes: list[cluster_case.Node], seconds: float) -> Figures:
    time.sleep(2 * seconds)  # leaders spread after a restart
    before = {node: cpu_seconds(node.server) for node in nodes}
    time.sleep(seconds)
    busiest = max(cpu_seconds(node.server) - before[node] for node in nodes)
    return {f"Idle {title}, % of a core": 100 * busiest / seconds,
            f"Idle {title}, MiB": max(memory_mib(node.server) for node in nodes)}


def is_ready(node: cluster_case.Node) -> bool:
    try:
        return bool(sp.http_get(node.monitor_port, "/healthz")[0] == 200)
    except OSError:
        return False


def restart(title: str, nodes: list[cluster_case.Node]) -> Figures:
    for node in nodes:
        node.server.signal(15)
    for node in nodes:
        node.server.wait_exit(DEADLINE_S)
    began = time.monotonic()
    for node in nodes:
        node.launch()
    sp.wait_until(lambda: all(map(is_ready, nodes)), "ready servers", DEADLINE_S)
    return {f"Ready after a restart of {title}, s": time.monotonic() - began}


def measure(binary: str, options: argparse.Namespace) -> Figures:
    cluster_case.SERVERS = [binary]
    case = streams_test.StreamCase()
    case.setUp()
    try:
        nodes = case.stream_mesh()
        sp.wait_until(lambda: all(node.rollout()[0] == 200 for node in nodes), "a cluster")
        names = [f"S{number}" for number in range(options.streams)]
        request_all(nodes[0], [(f"STREAM.CREATE.{name}", {"name": name, "num_replicas": 3})
                               for name in names])
        request_all(nodes[0], [
            (f"CONSUMER.CREATE.{name}.C{number}",
             {"stream_name": name,
              "config": {"durable_name": f"C{number}", "ack_policy": "explicit"}})
            for name in names for number in range(options.consumers // options.streams)])
        return (idle("after creation", nodes, options.seconds) | restart("one server", nodes[:1])
                | restart("all three", nodes) | idle("after the restarts", nodes, options.seconds))
    finally:
        case.doCleanups()


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--streams", type=int, default=10_000)
    parser.add_argument("--consumers", type=int, default=100_000, help="in all")
    parser.add_argument("--seconds", type=float, default=20, help="of each idle measurement")
    parser.add_argument("--with-peer", action="store_true", help="measure nats-server too")
    parser.set_defaults(runs=1)


def tables(options: argparse.Namespace) -> Iterator[Table]:
    binaries = options.binaries if options.with_peer else {"Rubus": options.server}
    yield Table("Many idle streams and consumers, per server",
                alternate(binaries, options.runs, lambda binary: measure(binary, options)),
                lambda row: True)
