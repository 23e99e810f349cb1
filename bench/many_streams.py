"""Idle CPU and time to ready of three servers with many replicated streams and consumers.

    many_streams.py SERVER [SERVER...] [--streams 10000] [--consumers 100000]

A server is ready when /healthz answers 200. Idle CPU is the share of one core, per server.
"""

import argparse
import json
import os
import sys
import time
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "..", "tests", "cluster"))
import cluster_case
import streams_test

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


def cpu_seconds(node: cluster_case.Node) -> float:
    tasks = Path(f"/proc/{node.server.pid}/task").glob("*/schedstat")
    return sum(int(task.read_text().split()[0]) for task in tasks) / 1e9


def resident_mib(node: cluster_case.Node) -> float:
    pages = int(Path(f"/proc/{node.server.pid}/statm").read_text().split()[1])
    return pages * os.sysconf("SC_PAGE_SIZE") / 2**20


def report_idle(title: str, nodes: list[cluster_case.Node], seconds: float) -> None:
    time.sleep(2 * seconds)  # leaders spread after a restart
    before = {node: cpu_seconds(node) for node in nodes}
    time.sleep(seconds)
    print(f"  idle {title}: " + ", ".join(
        f"{100 * (cpu_seconds(node) - before[node]) / seconds:.2f} % {resident_mib(node):.0f} MiB"
        for node in nodes), flush=True)


def is_ready(node: cluster_case.Node) -> bool:
    try:
        return bool(cluster_case.sp.http_get(node.monitor_port, "/healthz")[0] == 200)
    except OSError:
        return False


def report_restart(title: str, nodes: list[cluster_case.Node]) -> None:
    for node in nodes:
        node.server.signal(15)
    for node in nodes:
        node.server.wait_exit(DEADLINE_S)
    began = time.monotonic()
    for node in nodes:
        node.launch()
    while not all(is_ready(node) for node in nodes):
        if time.monotonic() - began > DEADLINE_S:
            raise TimeoutError("the servers did not become ready")
        time.sleep(0.1)
    print(f"  ready after a restart of {title}: {time.monotonic() - began:.1f} s, "
          f"{max(map(cpu_seconds, nodes)):.1f} CPU-seconds on the busiest", flush=True)


def measure(case: streams_test.StreamCase, options: argparse.Namespace) -> None:
    nodes = case.stream_mesh()
    cluster_case.sp.wait_until(lambda: all(node.rollout()[0] == 200 for node in nodes), "a cluster")
    names = [f"S{number}" for number in range(options.streams)]
    began = time.monotonic()
    request_all(nodes[0], [(f"STREAM.CREATE.{name}", {"name": name, "num_replicas": 3})
                           for name in names])
    request_all(nodes[0], [
        (f"CONSUMER.CREATE.{name}.C{number}",
         {"stream_name": name, "config": {"durable_name": f"C{number}", "ack_policy": "explicit"}})
        for name in names for number in range(options.consumers // options.streams)])
    print(f"  created in {time.monotonic() - began:.1f} s", flush=True)
    report_idle("after creation", nodes, options.seconds)
    report_restart("one server", nodes[:1])
    report_restart("all servers", nodes)
    report_idle("after the restarts", nodes, options.seconds)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("servers", nargs="+")
    parser.add_argument("--streams", type=int, default=10_000)
    parser.add_argument("--consumers", type=int, default=100_000, help="in all")
    parser.add_argument("--seconds", type=float, default=20, help="of each idle measurement")
    options = parser.parse_args()
    for server in options.servers:
        print(f"{server}: {options.streams} streams, {options.consumers} consumers", flush=True)
        cluster_case.SERVERS = [server]
        case = streams_test.StreamCase()
        case.setUp()
        try:
            measure(case, options)
        finally:
            case.doCleanups()


if __name__ == "__main__":
    main()
