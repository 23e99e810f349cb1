"""What all benchmarks of whole servers share: servers, probes, alternating rounds and tables."""

import contextlib
import json
import math
import os
import statistics
import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent
TOOLS = Path(os.environ.get("RUBUS_TOOLS") or Path.home() / ".cache/rubus")
sys.path += [str(ROOT / "tests" / name) for name in ("process", "cluster")]
import server_process as sp
from bus_client import BusClient

__all__ = ["BusClient", "sp"]

Figures = dict[str, float]
Cell = float | tuple[float, ...]


def use_suite(*names: str) -> None:
    """Makes the harness of these folders in tests/ importable."""
    sys.path += [str(ROOT / "tests" / name) for name in names]


@contextlib.contextmanager
def running(binary: str, config: str = "", jetstream: bool = False) -> Iterator[sp.Server]:
    """A ready server on loopback, with a new store if it has JetStream."""
    with sp.Workspace() as workspace:
        file = workspace.file("server.conf", f'listen: "127.0.0.1:{sp.free_port()}"\n{config}\n')
        store = ["-js", "-sd", workspace.file("store")] if jetstream else []
        with sp.Server(binary, ["-c", file, *store]) as server:
            yield server.wait_ready()


def request(client: BusClient, subject: str, body: bytes = b"") -> dict[str, Any]:
    """The client must have subscribed to "reply"."""
    message = client.pub(subject, body, reply="reply").message(120)
    reply: dict[str, Any] = json.loads(message.payload)
    assert "error" not in reply, reply
    return reply


def cpu_seconds(*servers: sp.Server) -> float:
    # The clock ID that clock_getcpuclockid() returns for a process.
    return sum(time.clock_gettime(~server.pid << 3 | 2) for server in servers)


def memory_mib(server: sp.Server, field: str = "VmRSS") -> float:
    status = Path(f"/proc/{server.pid}/status").read_text()
    return int(status.partition(f"{field}:")[2].split()[0]) / 1024


def peak_mib(server: sp.Server) -> float:
    return memory_mib(server, "VmHWM")


def alternate(binaries: Mapping[str, str], rounds: int,
              measure: Callable[[str], Figures]) -> dict[str, Figures]:
    """The median of each figure. Servers take turns, so that a slow minute affects them all."""
    runs = [{name: measure(binary) for name, binary in binaries.items()} for _ in range(rounds)]
    return {name: {row: statistics.median(run[name][row] for run in runs) for row in runs[0][name]}
            for name in binaries}


def number_text(value: float) -> str:
    """Three significant digits."""
    places = 2 - math.floor(math.log10(abs(value))) if value else 0
    return f"{round(value, places):,.{max(places, 0)}f}"


@dataclass
class Table:
    """In a column whose name starts with "Rubus", bold marks a figure that another server beats."""

    title: str
    columns: Mapping[str, Mapping[str, Cell]]
    less_is_better: Callable[[str], bool] = lambda row: False

    def cell(self, row: str, column: str) -> str:
        def values(name: str) -> Sequence[float]:
            given = self.columns[name][row]
            return given if isinstance(given, tuple) else (given,)

        rivals = [values(name) for name in self.columns
                  if column.startswith("Rubus") and not name.startswith("Rubus")]
        sign = -1 if self.less_is_better(row) else 1
        return " / ".join(
            f"**{number_text(value)}**" if any(sign * (rival[at] - value) > 0 for rival in rivals)
            else number_text(value) for at, value in enumerate(values(column)))

    def __str__(self) -> str:
        lines = [f"| {self.title} | {' | '.join(self.columns)} |",
                 "|---|" + "---:|" * len(self.columns)]
        lines += [f"| {row} | {' | '.join(self.cell(row, name) for name in self.columns)} |"
                  for row in next(iter(self.columns.values()))]
        return "\n".join(lines) + "\n"
