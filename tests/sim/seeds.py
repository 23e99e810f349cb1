#!/usr/bin/env python3
"""Runs every kind of scenario with the seeds of one batch. Fails if a kind has no row below."""

import argparse
import re
import subprocess
import sys
from pathlib import Path

SEEDS_PER_BATCH = 1_000_000
JEPSEN_RUNS = 64
# Name, percentage of the count according to its cost, and command.
KINDS = [
    ("servers", 2000, "rubus-sim run"),
    ("clusters", 100, "rubus-sim run --clusters"),
    ("streams", 100, "rubus-sim run --streams"),
    ("replication", 100, "rubus-sim run --streams --nodes 3"),
    ("lifetimes", 20, "rubus-sim run --lifetimes"),
    ("replicated-lifetimes", 20, "rubus-sim run --lifetimes --nodes 3"),
    ("copies", 10, "rubus-sim run --copies"),
    ("mqtt", 20, "rubus-sim run --mqtt"),
    ("load", 4, "rubus-sim run --load"),
    ("access", 2, "rubus-sim run --tasks access/"),
    ("aged", 1, "rubus-sim run --quick --survey --tasks aged/"),
    ("copy-tasks", 2, "rubus-sim run --tasks copies/"),
    ("durability", 4, "rubus-sim run --tasks durability/"),
    ("features", 2, "rubus-sim run --tasks features/"),
    ("flushes", 2, "rubus-sim run --tasks flushes/"),
    ("leaders", 4, "rubus-sim run --tasks leaders/"),
    ("memory", 1, "rubus-sim run --quick --survey --tasks memory/"),
    ("networks", 10, "rubus-sim run --tasks networks/"),
    ("operations", 1, "rubus-sim run --tasks operations/"),
    ("outages", 4, "rubus-sim run --tasks outages/"),
    ("reads", 4, "rubus-sim run --tasks reads/"),
    ("restores", 4, "rubus-sim run --tasks restores/"),
    ("settings", 4, "rubus-sim run --tasks settings/"),
    ("space", 1, "rubus-sim run --quick --tasks space/"),
    ("traffic", 1, "rubus-sim run --quick --tasks traffic/"),
    ("trims", 2, "rubus-sim run --tasks trims/"),
    ("jepsen", 2, "rubus-sim jepsen --quick --seconds 60"),
    ("raft", 400, "component_simulation raft"),
    ("store", 400, "component_simulation store"),
    ("recover", 2, "component_simulation recover"),
]
# The commands, and the switches of `run`, that add no kind of scenario.
NOT_KINDS = {"timeline", "reconstruct", "list", "show", "cluster", "digest", "replay", "diverge",
             "speed", "--survey", "--quick", "--all-marks", "--metered"}

Kind = tuple[str, int, str]


def output_of(*command: str | Path) -> str:
    return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          check=False).stdout


def listed(pattern: str, *command: str | Path) -> list[str]:
    if not (found := re.findall(pattern, output_of(*command), re.M)):
        sys.exit(f"seeds: '{' '.join(map(str, command))}' lists no kind of scenario")
    return found


def existing_kinds(build: Path) -> set[str]:
    """As the programs report them: each is a word that some command must contain."""
    simulator = build / "rubus-sim"
    run_help = output_of(simulator, "--help").partition("\nrun  ")[2]
    switches = re.findall(r"^  (--[\w-]+)(?:  |$)", re.split(r"\n\S", run_help)[0], re.M)
    if not switches:
        sys.exit("seeds: 'rubus-sim --help' lists no switch of 'run'")
    return {*switches, *listed(r"^([a-z][\w-]*) (?!codes:)", simulator, "--help"),
            *listed(r"^  ([^/\s]+/?)", simulator, "run", "--tasks", "?"),
            *listed(r"^usage: \S+ (\S+)", build / "component_simulation")[0].split("|")} - NOT_KINDS


def omitted(existing: set[str], kinds: list[Kind]) -> list[str]:
    return sorted(existing - {word for _, _, command in kinds for word in command.split()})


def written_scenarios(build: Path) -> list[Kind]:
    return [(name, 1, f"rubus-sim run {name}")
            for name in listed(r"^(\S+)  ", build / "rubus-sim", "list")]


def with_seeds(command: str, first: int, count: int) -> list[str]:
    if command.startswith("component_simulation"):
        return f"{command} {count} {first}".split()
    if command.startswith("rubus-sim jepsen"):
        return f"{command} --seed {first} --runs 1..{min(count, JEPSEN_RUNS)}".split()
    return f"{command} --seeds {first}..{first + count - 1}".split()


def passes(build: Path, words: list[str], log: Path) -> bool:
    """The simulator writes failing scenarios to its working directory, beside the log."""
    print("seeds:", *words, flush=True)
    with log.open("wb") as file, subprocess.Popen(
            [build / words[0], *words[1:]], cwd=log.parent, stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
        for line in process.stdout or ():
            for target in (file, sys.stdout.buffer):
                target.write(line)
                target.flush()
    return process.returncode == 0


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=lambda text: Path(text).resolve())
    parser.add_argument("output", type=Path)
    parser.add_argument("batch", type=int)
    parser.add_argument("count", type=int)
    options = parser.parse_args()
    if missing := omitted(existing_kinds(options.build), KINDS):
        sys.exit(f"seeds: tests/sim/seeds.py has no row for {' '.join(missing)}")
    options.output.mkdir(parents=True, exist_ok=True)
    failed = []
    for name, percent, command in KINDS + written_scenarios(options.build):
        count = (options.count * percent + 99) // 100
        words = with_seeds(command, options.batch * SEEDS_PER_BATCH, count)
        if not passes(options.build, words, options.output / f"{name}.txt"):
            failed.append(name)
    if failed:
        sys.exit(f"seeds: failed: {' '.join(failed)}; see {options.output}")


if __name__ == "__main__":
    main()
