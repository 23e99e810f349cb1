#!/usr/bin/env python3
"""One server with 10 and with 100 million messages: peak memory, start time, and reads per get of
a random old message. Exits with 1 if the larger store needs more than 1.25 times the memory or
3 times the start time of the smaller one, or a get takes more than three reads.
"""

import argparse
import base64
import contextlib
import dataclasses
import json
import os
import random
import shutil
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests/soak"))
from harness import LOOPBACK, MIB, BusClient, sp  # noqa: E402
from sandbox import Sandbox, run_isolated  # noqa: E402

PORT = 4222  # the run has a network namespace of its own
WINDOW = 10_000
DEADLINE_S = 600


@dataclasses.dataclass
class Figures:
    messages: int
    peak_mib: float = 0
    start_s: float = 0
    reads_per_get: float = 0
    most_reads: int = 0


class Store:
    def __init__(self, options: argparse.Namespace, sandbox: Sandbox) -> None:
        self.options, self.sandbox = options, sandbox
        self.group = sandbox.cgroup("server", options.cpu, options.memory)
        self.folder = sandbox.folder / "store"
        self.config = sandbox.folder / "server.conf"
        self.config.write_text(json.dumps({"listen": f"{LOOPBACK}:{PORT}", "jetstream": {
            "store_dir": str(self.folder), "max_file_store": bytes_needed(options)}}))
        self.stored, self.pid, self.peak_mib = 0, 0, 0.0
        self.body = b"r" * options.size

    def note_peak(self) -> None:
        status = Path(f"/proc/{self.pid}/status").read_text()
        self.peak_mib = max(self.peak_mib, int(status.split("VmHWM:")[1].split()[0]) / 1024)

    @contextlib.contextmanager
    def running(self) -> Iterator[BusClient]:
        """Yields once JetStream answers. Ends with SIGKILL, so that the next start recovers."""
        process = self.sandbox.spawn("server", self.group, [self.options.server, "-c", self.config])
        self.pid = process.pid

        def connect() -> BusClient | None:
            assert process.poll() is None, f"the server exited with status {process.returncode}"
            with contextlib.suppress(OSError):
                return BusClient(PORT).sub("reply")
            return None
        try:
            with sp.wait_until(connect, "the client port", DEADLINE_S) as client:
                sp.wait_until(lambda: b'"limits"' in request(client, "$JS.API.INFO"), "JetStream",
                              DEADLINE_S)
                yield client
            self.note_peak()
        finally:
            process.kill()
            process.wait()

    def subject(self, sequence: int) -> str:
        return f"s.sensor.{sequence % self.options.subjects}"

    def grow(self, client: BusClient, count: int) -> None:
        request(client, "$JS.API.STREAM.CREATE.S", b'{"name": "S", "subjects": ["s.>"]}')
        frames = [b"PUB %s %d\r\n%s\r\n" % (self.subject(each).encode(), len(self.body), self.body)
                  for each in range(self.options.subjects)]
        while self.stored < count:
            last = min(count, self.stored + WINDOW)
            client.socket.settimeout(DEADLINE_S)
            client.send(b"".join(frames[each % len(frames)]
                                 for each in range(self.stored + 1, last)))
            answer = json.loads(request(client, self.subject(last), self.body))
            assert answer.get("seq") == last, f"after {self.stored} messages: {answer}"
            self.stored = last

    def get(self, client: BusClient, sequence: int) -> None:
        answer = json.loads(request(client, "$JS.API.STREAM.MSG.GET.S", b'{"seq":%d}' % sequence))
        assert "message" in answer, f"message {sequence}: {answer}"
        assert answer["message"]["subject"] == self.subject(sequence), answer
        assert base64.b64decode(answer["message"]["data"]) == self.body, answer

    def count_reads(self, client: BusClient, sequences: list[int]) -> list[int]:
        """For each get, the system calls that read a file of the store."""
        trace = self.sandbox.folder / "trace"
        trace.write_text("")
        command = ["strace", "-f", "-y", "-s0", "-e", "trace=read,readv,pread64,preadv,preadv2",
                   "-o", str(trace), "-p", str(self.pid)]
        counts = []
        with subprocess.Popen(command, stderr=subprocess.PIPE) as tracer, trace.open() as lines:
            try:
                assert tracer.stderr and b"attached" in tracer.stderr.readline(), "strace failed"
                for sequence in sequences:
                    lines.read()
                    self.get(client, sequence)
                    counts.append(lines.read().count(f"<{self.folder}/"))
            finally:
                tracer.terminate()
        assert any(counts), "strace saw no read of the store"
        return counts

    def measure(self, count: int) -> Figures:
        self.peak_mib = 0
        with self.running() as client:
            self.grow(client, count)
        starts: list[float] = []
        reads: list[int] = []
        draw = random.Random(count)
        for _ in range(self.options.starts):
            begin = time.monotonic()
            with self.running() as client:
                self.get(client, count)
                starts.append(time.monotonic() - begin)
                reads += self.count_reads(client, [1 + draw.randrange(count * 9 // 10)
                                                   for _ in range(self.options.gets)])
        return Figures(count, self.peak_mib, statistics.median(starts), statistics.mean(reads),
                       max(reads))


def request(client: BusClient, subject: str, body: bytes = b"") -> bytes:
    answer: bytes = client.pub(subject, body, reply="reply").message(DEADLINE_S).payload
    return answer


def bytes_needed(options: argparse.Namespace) -> int:
    return int(max(options.messages) * (options.size + 80) + 64 * MIB)


def compare(options: argparse.Namespace) -> int:
    print("| Messages | Peak memory, MiB | Start, s | Reads per get | At most |")
    print("|---" * 5 + "|")
    rows = []
    with contextlib.ExitStack() as cleanup:
        store = Store(options, Sandbox(cleanup, options.logs))
        for count in sorted(options.messages):
            rows.append(row := store.measure(count))
            print(f"| {row.messages:,} | {row.peak_mib:.1f} | {row.start_s:.2f} | "
                  f"{row.reads_per_get:.2f} | {row.most_reads} |", flush=True)
    checks = (("peak memory, larger to smaller", rows[1].peak_mib / rows[0].peak_mib, 1.25),
              ("start time, larger to smaller", rows[1].start_s / rows[0].start_s, 3),
              ("most reads per get", max(row.most_reads for row in rows), 3))
    for name, value, limit in checks:
        print(f"{name}: {value:.2f} ({'within' if value <= limit else 'ABOVE'} {limit})")
    return int(any(value > limit for _, value, limit in checks))


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be at least 1")
    return int(text)


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench large", description=__doc__)
    add = parser.add_argument
    add("--server", type=os.path.abspath, default=ROOT / "build/release/rubus")
    add("--messages", type=positive, nargs=2, default=[10_000_000, 100_000_000], metavar="N")
    add("--subjects", type=positive, default=1000)
    add("--size", type=positive, default=100, help="bytes of a payload (%(default)s)")
    add("--memory", type=positive, default=256, help="MiB of the cgroup (%(default)s)")
    add("--cpu", type=int, default=0, help="millicores of the cgroup (no limit)")
    add("--starts", type=positive, default=3, help="the median counts (%(default)s)")
    add("--gets", type=positive, default=300, help="after each start (%(default)s)")
    add("--logs", type=lambda text: Path(text).resolve(), default=ROOT / "build/large-stream")
    add("--scratch", type=os.path.abspath, default="/var/tmp", help="folder for the store")
    options = parser.parse_args()
    if shutil.disk_usage(options.scratch).free < bytes_needed(options):
        parser.error(f"{options.scratch} needs {bytes_needed(options) // MIB} MiB free")
    run_isolated(lambda: compare(options), options.scratch)


if __name__ == "__main__":
    main()
