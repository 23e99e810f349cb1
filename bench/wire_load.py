"""Runs rubus-load, the generator for rates that Python cannot reach, and reads its medians."""

import argparse
import shlex
import subprocess

from kit import ROOT

QUICK = ["--seconds=0.05", "--warmup=0.01"]


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--generator", default=str(ROOT / "build/release/rubus-load"))
    parser.add_argument("--seconds", type=float, default=0.8, help="per run (%(default)s)")
    parser.add_argument("--warmup", type=float, default=0.3, help="per run (%(default)s)")


class Load:
    """One comparison. `flags` go to both servers, and `more` to the generator."""

    def __init__(self, options: argparse.Namespace, modes: str, size: int = 128, flags: str = "",
                 more: tuple[str, ...] = ()) -> None:
        a, b = (f"{shlex.quote(binary)} -a 127.0.0.1 -p {{port}} {flags}"
                for binary in options.binaries.values())
        done = subprocess.run(
            [options.generator, "compare", "--a", a, "--b", b, "--modes", modes, "--no-limits",
             "--sizes", str(size), "--rounds", str(options.runs), "--seconds", str(options.seconds),
             "--warmup", str(options.warmup), *more], capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr
        self.sections: dict[str, list[dict[str, str]]] = {}
        for section in done.stdout.split("\n## ")[1:]:
            head, _, *rows = ([cell.strip() for cell in line.split("|")[1:-1]]
                              for line in section.splitlines() if line.startswith("|"))
            self.sections[section.split()[0]] = [dict(zip(head, row, strict=True)) for row in rows]

    def median(self, section: str, column: str, **where: str) -> float:
        row, = (row for row in self.sections[section] if where.items() <= row.items())
        return float(row[column].split()[0])

    def per_second(self, mode: str, side: str) -> float:
        return self.median("Wall", "million/s", mode=mode, server=side) * 1e6

    def latency_us(self, mode: str, side: str) -> tuple[float, ...]:
        return tuple(self.median("Latency", side, mode=mode, figure=f"{name} µs")
                     for name in ("p50", "p99", "p99.9"))

    def cost(self, mode: str, figure: str, side: str) -> float:
        return self.median("Memory,", side, mode=mode, figure=figure)


def sides(options: argparse.Namespace) -> list[tuple[str, str]]:
    """Each column name with the letter that rubus-load gives its server."""
    return list(zip(options.binaries, "AB", strict=True))
