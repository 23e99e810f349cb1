#!/usr/bin/env python3
"""Measures one build and writes the tables and charts of performance.md and testing.md.

A page changes only if all of its measurements succeed. Its paragraph "**Build:**" then names the
build. A table is found by its first heading cell. With --resume, the benchmarks that an earlier run
completed with the same server and options are not repeated.
"""

import argparse
import hashlib
import os
import re
import shlex
import shutil
import subprocess
import sys
import time
from collections import defaultdict
from pathlib import Path

from kit import ROOT, TOOLS, running
from run import BENCHMARKS

TABLE = re.compile(r"^\| (.+?) \|.*\n(?:\|.*\n)+", re.M)
BUILD = re.compile(r"^\*\*Build:\*\* (?:.+\n)+", re.M)
FAULTS = {
    "none": "None", "kill": "Kill", "pause": "Pause", "partition": "Partition",
    "packet": "Packet faults", "clock": "Clock changes", "part-kill": "Partition and kill",
    "pause-kill": "Pause and kill", "flip": "Flipped bits", "rewind": "Stale file contents",
    "truncate": "Truncated files", "chaos": "Mixed faults",
}


def output_of(*command: str | Path) -> str:
    print("report:", shlex.join(map(str, command)), file=sys.stderr, flush=True)
    return subprocess.check_output(command, text=True, cwd=ROOT)


def describe_build(server: Path) -> str:
    """As the binary reports itself."""
    with running(str(server)) as process:
        version = process.wait_for(r"Rubus: +(\S+)")[1]
        commit = process.wait_for(r"Git: +\[(.*)\]")[1]
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    gib = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    return (f"Rubus {version} ({commit}) on {os.cpu_count()} cores "
            f"({model[1] if model else os.uname().machine}) with {gib:.0f} GiB of memory")


def benchmark(name: str, options: argparse.Namespace) -> str:
    uses_generator = name in ("streams", "core", "fsync")
    generator = ["--generator", options.build / "rubus-load"] * uses_generator
    command = [sys.executable, ROOT / "bench/run.py", name, *generator, "--server", options.server,
               "--quick" if options.quick else f"--runs={options.runs}"]
    digest = hashlib.sha256(options.server.read_bytes() + str(command[2:]).encode()).hexdigest()
    saved: Path = options.build / "report-tables" / f"{name}-{digest[:16]}.md"
    if not (options.resume and saved.exists()):
        saved.parent.mkdir(exist_ok=True)
        saved.write_text(output_of(*command))
    return saved.read_text()


def performance(_: str, options: argparse.Namespace) -> tuple[str, str]:
    """The new tables, and what the paragraph about the build adds."""
    tables = [benchmark(name, options) for name in BENCHMARKS]
    peer = output_of(TOOLS / "bin/nats-server", "-v").split()[-1].removeprefix("v")
    disk = output_of("findmnt", "-no", "FSTYPE", "-T", os.environ.get("TMPDIR", "/tmp")).split()[-1]
    return "\n".join(tables), (f" and {disk}, beside nats-server {peer}. "
                               f"Runs for each value: {1 if options.quick else options.runs}")


def availability_table(output: str) -> str:
    sums: dict[tuple[str, bool], list[int]] = defaultdict(lambda: [0, 0])
    for lost, fault, published, acknowledged in re.findall(
            r"^\| \d+ \| (power loss, )?([\w-]+).*? \| (\d+) \| (\d+) \|", output, re.M):
        sums[fault, bool(lost)][0] += int(acknowledged)
        sums[fault, bool(lost)][1] += int(published)
    lines = ["| Fault | Unsynced writes kept | Unsynced writes lost |", "|---|---:|---:|"]
    for fault, title in FAULTS.items():
        shares = (f"{sums[fault, lost][0] / sums[fault, lost][1]:.0%}" for lost in (False, True))
        lines.append(f"| {title} | {' | '.join(shares)} |")
    return "\n".join(lines) + "\n"


def run_check(command: str, options: argparse.Namespace) -> tuple[str, str]:
    """The result and the output. Both are empty for a command of ./dev in a quick run."""
    program, *words = shlex.split(command)
    if program == "./dev":
        if options.quick:
            return "", ""
        started = time.monotonic()
        output = output_of(program, *words)
        return f"Passed in {(time.monotonic() - started) / 60:.0f} min", output
    if options.quick:
        words = [re.sub(r"^(\d+)\.\.\d+$", r"\1..\1", word) for word in words]
        words += ["--seconds", "20", "--rate", "2"] * (words[0] == "jepsen")
    output = output_of(options.build / program, *words)
    return "No failure in " + re.findall(r"^\d+ scenarios: .*", output, re.M)[-1], output


def listed_checks(page: str) -> list[str]:
    """Every command in the first column of the table "Check"."""
    table = next(found[0] for found in TABLE.finditer(page) if found[1] == "Check")
    return re.findall(r"`(.+?)`", " ".join(re.findall(r"^\| (.+?) \|", table, re.M)))


def testing(page: str, options: argparse.Namespace) -> tuple[str, str]:
    """Runs the listed commands, and gives each a row."""
    results, availability = "| Check | Result |\n|---|---|\n", ""
    for command in listed_checks(page):
        result, output = run_check(command, options)
        if result:
            results += f"| `{command}` | {result} |\n"
        if command.split()[1] == "jepsen":
            availability = availability_table(output)
    return f"{results}\n{availability}", ""


def rewritten(page: str, tables: str, build: str) -> str:
    new = {found[1]: found[0] for found in TABLE.finditer(tables)}
    if missing := sorted(new.keys() - {found[1] for found in TABLE.finditer(page)}):
        sys.exit(f"report: the page has no table with the heading {missing}")
    page = TABLE.sub(lambda found: new.get(found[1], found[0]), page)
    page, count = BUILD.subn(lambda _: f"**Build:** {build}.\n", page)
    assert count == 1, "the page must name its build once"
    return page


def main() -> None:
    measurers = {"performance": performance, "testing": testing}
    parser = argparse.ArgumentParser(prog="./dev report", description=__doc__)
    parser.add_argument("page", nargs="?", choices=measurers, help="only this one")
    parser.add_argument("--build", type=Path, default=ROOT / "build/release")
    parser.add_argument("--server", type=Path, help="for the benchmarks (that of ./dev shipped)")
    parser.add_argument("--runs", type=int, default=5, help="for each median (%(default)s)")
    parser.add_argument("--quick", action="store_true",
                        help="tiny sizes, to try the command; writes to build/report, not to docs")
    parser.add_argument("--resume", action="store_true", help="after a failure or interruption")
    options = parser.parse_args()
    options.build, docs = options.build.resolve(), ROOT / "docs"
    options.server = (options.server or options.build / "rubus").resolve()
    if options.quick:
        docs = Path(shutil.copytree(docs, ROOT / "build/report", dirs_exist_ok=True))
    elif output_of("git", "status", "--porcelain", "--untracked-files=no", "--", ":!docs"):
        parser.error("commit your changes first, so that the pages can name the build")
    build = describe_build(options.server)
    for name in [options.page] if options.page else measurers:
        path = docs / f"{name}.md"
        tables, addition = measurers[name](path.read_text(), options)
        path.write_text(rewritten(path.read_text(), tables, build + addition))
        output_of(sys.executable, docs / "charts/draw.py")
        print(path)


if __name__ == "__main__":
    main()
