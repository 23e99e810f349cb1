#!/usr/bin/env python3
"""Measures how long a burst of JWT logins delays an established client.

All clients connect and sign their nonce, then send CONNECT at once. Meanwhile another process
sends a message to itself every millisecond. "idle" is its worst round trip without logins.
"""

import argparse
import contextlib
import json
import multiprocessing
import resource
import statistics
import sys
import time
from collections.abc import Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "tests/operator"))
from claims import Key, account_jwt, b64, operator_jwt, user_jwt
from operator_case import TOOLS, Connection, sp


def worst_round_trip_ms(client: Connection, during: Callable[[], None]) -> float:
    context = multiprocessing.get_context("fork")
    started, stop, worst = context.Event(), context.Event(), context.Value("d", 0.0)

    def probe() -> None:
        while not stop.wait(0.001):
            begin = time.monotonic()
            assert client.run("PUB probe 1", "x") == ["MSG probe 1 1", "x"]
            worst.value = max(worst.value, time.monotonic() - begin)
            started.set()

    process = context.Process(target=probe, daemon=True)
    process.start()
    assert started.wait(sp.DEADLINE_S)
    during()
    stop.set()
    process.join()
    assert process.exitcode == 0
    return float(worst.value) * 1000


def cpu_ms(pid: int) -> float:
    return sum(int(each.read_text().split()[0])
               for each in Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e6


def measure(binary: str, config: str, users: list[tuple[str, Key]]) -> list[float]:
    with contextlib.ExitStack() as stack:
        server = stack.enter_context(sp.Server(binary, ["-c", config])).wait_ready()
        port = server.port
        established = stack.enter_context(Connection(port, *users[0]))
        established.run("SUB probe 1")

        def burst() -> None:
            clients = [stack.enter_context(sp.Client(port, handshake=False)) for _ in users]
            lines = []
            for client, (token, key) in zip(clients, users, strict=True):
                signature = b64(key.sign(json.loads(client.line()[5:])["nonce"].encode()))
                lines.append(json.dumps({"verbose": False, "jwt": token, "sig": signature}))
            for client, line in zip(clients, lines, strict=True):
                client.send(f"CONNECT {line}\r\nPING\r\n")
            for client in clients:
                assert client.line_but_ping() == "PONG", server.log()[-500:]

        idle = worst_round_trip_ms(established, lambda: time.sleep(0.3))
        cpu, begin = cpu_ms(server.pid), time.monotonic()
        delay = worst_round_trip_ms(established, burst)
        pages = int(Path(f"/proc/{server.pid}/statm").read_text().split()[1])
        return [idle, delay, (time.monotonic() - begin) * 1000, cpu_ms(server.pid) - cpu,
                pages * resource.getpagesize() / 2**20]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("servers", nargs="*",
                        default=["build/release/rubus", str(TOOLS / "nats-server")])
    parser.add_argument("--logins", type=int, default=1000)
    parser.add_argument("--accounts", type=int, default=10)
    parser.add_argument("--runs", type=int, default=5)
    arguments = parser.parse_args()
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    operator, accounts = Key("O"), [Key("A") for _ in range(arguments.accounts)]
    users = [(user_jwt(accounts[at % len(accounts)], key), key)
             for at, key in enumerate(Key("U") for _ in range(arguments.logins))]
    preloads = {each.public: account_jwt(operator, each) for each in accounts}
    with sp.Workspace() as workspace:
        config = workspace.file("server.conf", (
            f'listen: "127.0.0.1:-1"\noperator: "{operator_jwt(operator)}"\nresolver: MEMORY\n'
            f"authorization {{timeout: 30}}\nresolver_preload: {json.dumps(preloads)}\n"))
        runs = [[measure(binary, config, users) for binary in arguments.servers]
                for _ in range(arguments.runs)]
    print("Median (maximum) | idle, ms | delay, ms | all logins, ms | server CPU, ms | RSS, MiB")
    for at, binary in enumerate(arguments.servers):
        columns = zip(*(run[at] for run in runs), strict=True)
        print(Path(binary).name, *(f"{statistics.median(each):.1f} ({max(each):.1f})"
                                   for each in columns), sep=" | ")


if __name__ == "__main__":
    main()
