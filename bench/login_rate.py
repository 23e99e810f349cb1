"""Measures how long a burst of JWT logins delays an established client.

All clients connect and sign their nonce, then send CONNECT at once. Meanwhile another process
sends a message to itself every millisecond.
"""

import argparse
import contextlib
import json
import multiprocessing
import time
from collections.abc import Callable, Iterator

from kit import Figures, Table, alternate, cpu_seconds, memory_mib, running, sp, use_suite

use_suite("operator")
from claims import Key, account_jwt, b64, operator_jwt, user_jwt
from operator_case import Connection

QUICK = ["--logins=10"]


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


def measure(binary: str, config: str, users: list[tuple[str, Key]]) -> Figures:
    with contextlib.ExitStack() as stack:
        server = stack.enter_context(running(binary, config))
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
        cpu, begin = cpu_seconds(server), time.monotonic()
        delay = worst_round_trip_ms(established, burst)
        return {"All logins, ms": (time.monotonic() - begin) * 1000,
                "Server CPU, ms": (cpu_seconds(server) - cpu) * 1000,
                "Longest delay of an established client meanwhile, ms": delay,
                "Its longest delay without logins, ms": idle,
                "Memory, MiB": memory_mib(server)}


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--logins", type=int, default=1000)
    parser.add_argument("--accounts", type=int, default=10)


def tables(options: argparse.Namespace) -> Iterator[Table]:
    operator, accounts = Key("O"), [Key("A") for _ in range(options.accounts)]
    users = [(user_jwt(accounts[at % len(accounts)], key), key)
             for at, key in enumerate(Key("U") for _ in range(options.logins))]
    preloads = {each.public: account_jwt(operator, each) for each in accounts}
    config = (f'operator: "{operator_jwt(operator)}"\nresolver: MEMORY\n'
              f"authorization {{timeout: 30}}\nresolver_preload: {json.dumps(preloads)}")
    yield Table("JWT logins at once", alternate(
        options.binaries, options.runs, lambda binary: measure(binary, config, users)),
        lambda row: True)
