"""A test as CMake registers it, and one run of it."""

import contextlib
import json
import math
import os
import re
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path

# ctest expands the two fixture properties into DEPENDS.
KNOWN_PROPERTIES = {
    "DEPENDS", "ENVIRONMENT", "FIXTURES_REQUIRED", "FIXTURES_SETUP", "LABELS", "PROCESSORS",
    "RESOURCE_LOCK", "RUN_SERIAL", "SKIP_REGULAR_EXPRESSION", "SKIP_RETURN_CODE", "TIMEOUT",
    "WORKING_DIRECTORY", "DEF_SOURCE_LINE",
}
DEFAULT_TIMEOUT_S = 900.0
# Tests with these labels only compute, so they can run in the time that the others leave.
# The label "realtime" exempts one that has deadlines of its own.
BACKGROUND_LABELS = {"unit", "prop", "sim", "tidy", "fuzz", "libfuzzer"}
# The timeout of a background test limits its CPU time. It may wait this much longer for a core.
BACKGROUND_WAIT_S = 1800
IDLE_PRIORITY = ["chrt", "--idle", "0", "nice", "-n", "19"]


@dataclass
class Test:
    name: str
    command: list[str]
    folder: str = "."
    labels: Sequence[str] = ()
    environment: Sequence[str] = ()
    timeout_s: float = DEFAULT_TIMEOUT_S
    depends: Sequence[str] = ()
    locks: Sequence[str] = ()
    slots: int = 1
    is_serial: bool = False
    is_setup: bool = False
    skip_code: int | None = None
    skip_texts: Sequence[str] = ()
    build: Path | None = None

    def find_command(self) -> None:
        """ctest lists no command while its program is missing, and a fixture may install that."""
        if not self.command and self.build is not None:
            listed = registered_tests(self.build, ["-R", f"^{re.escape(self.name)}$"])
            self.command = next(each.command for each in listed if each.name == self.name)

    @property
    def is_background(self) -> bool:
        return self.is_setup or (
            "realtime" not in self.labels and not BACKGROUND_LABELS.isdisjoint(self.labels))

    @property
    def attempts(self) -> int:
        """Downloads time out and the threads of nats-server race. Neither concerns Rubus."""
        return 3 if self.is_setup or "control" in self.labels else 1


def registered_tests(build: Path, selection: list[str]) -> Iterator[Test]:
    """The tests that ctest would run with these arguments, including their fixtures."""
    listing = subprocess.check_output(
        ["ctest", "--test-dir", build, "--show-only=json-v1", *selection], text=True)
    for entry in json.loads(listing)["tests"]:
        given = {each["name"]: each["value"] for each in entry.get("properties", [])}
        if unknown := sorted(given.keys() - KNOWN_PROPERTIES):
            raise SystemExit(f"{entry['name']}: tests/runner does not support {', '.join(unknown)}")
        yield Test(
            name=entry["name"], command=entry.get("command", []),
            folder=given.get("WORKING_DIRECTORY", str(build)), labels=given.get("LABELS", ()),
            environment=given.get("ENVIRONMENT", ()),
            timeout_s=given.get("TIMEOUT", DEFAULT_TIMEOUT_S), depends=given.get("DEPENDS", ()),
            locks=given.get("RESOURCE_LOCK", ()), slots=given.get("PROCESSORS", 1),
            is_serial=given.get("RUN_SERIAL", False), is_setup="FIXTURES_SETUP" in given,
            skip_code=given.get("SKIP_RETURN_CODE"),
            skip_texts=given.get("SKIP_REGULAR_EXPRESSION", ()), build=build)


@dataclass
class Result:
    test: Test
    verdict: str  # passed, cached, skipped, failed or timeout
    wall_s: float = 0.0
    cpu_s: float = 0.0
    output: str = field(default="", repr=False)

    @property
    def has_failed(self) -> bool:
        return self.verdict in ("failed", "timeout")


class Run:
    """A running test. It has a process group of its own, which ends with it."""

    def __init__(self, test: Test) -> None:
        self.test, self.started, self.is_late = test, time.monotonic(), False
        self.output = tempfile.TemporaryFile()
        # env(1) also turns a missing program into an ordinary failure.
        prefix = ["env", "--default-signal", *test.environment]
        self.limit_s = test.timeout_s
        if test.is_background:
            cpu_s = math.ceil(test.timeout_s)
            prefix = [*IDLE_PRIORITY, "prlimit", f"--cpu={cpu_s}:{cpu_s + 1}", *prefix]
            self.limit_s += BACKGROUND_WAIT_S
        test.find_command()
        command = test.command or ["sh", "-c", "echo 'its program is not built'; exit 1"]
        # Not a new session: Linux would give each session an equal share, whatever its priority.
        # A setup stays in the terminal's foreground group, where sudo can ask for a password.
        self.process = subprocess.Popen(
            [*prefix, *command], cwd=test.folder, stdin=subprocess.DEVNULL, stdout=self.output,
            stderr=subprocess.STDOUT, process_group=None if test.is_setup else 0)

    def progress(self) -> str:
        """Its name and age, and for a setup the last line of its output."""
        text = f"{self.test.name} ({time.monotonic() - self.started:.0f} s)"
        if not self.test.is_setup:
            return text
        size = os.fstat(self.output.fileno()).st_size
        end = os.pread(self.output.fileno(), 1000, max(0, size - 1000)).decode(errors="replace")
        return ": ".join([text, *(line[:100] for line in end.strip().splitlines()[-1:])])

    def signal(self, number: int) -> None:
        with contextlib.suppress(ProcessLookupError, PermissionError):
            if not self.test.is_setup:
                os.killpg(self.process.pid, number)
            elif self.process.returncode is None:
                os.kill(self.process.pid, number)

    def poll(self) -> Result | None:
        wall_s = time.monotonic() - self.started
        pid, status, usage = os.wait4(self.process.pid, os.WNOHANG)
        if pid == 0:
            late_s = wall_s - self.limit_s
            if late_s > 10 or (late_s > 0 and not self.is_late):
                # SIGINT first, so that a Python test prints where it waited.
                self.signal(signal.SIGKILL if self.is_late else signal.SIGINT)
                self.is_late = True
            return None
        self.process.returncode = os.waitstatus_to_exitcode(status)
        self.signal(signal.SIGKILL)
        with self.output:
            self.output.seek(0)
            text = self.output.read().decode(errors="replace")
        if self.process.returncode != 0:
            text += f"\nexit status {self.process.returncode}"
        return Result(self.test, self.verdict(text), wall_s, usage.ru_utime + usage.ru_stime, text)

    def verdict(self, text: str) -> str:
        if self.is_late or self.process.returncode == -signal.SIGXCPU:
            return "timeout"
        if self.process.returncode == self.test.skip_code:
            return "skipped"
        if self.process.returncode != 0:
            return "failed"
        is_skipped = any(re.search(each, text) for each in self.test.skip_texts)
        return "skipped" if is_skipped else "passed"
