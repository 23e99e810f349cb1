"""Phases that fill the cluster as years of use would, and then put it through its worst days."""

import contextlib
import json
import re
import shutil
import time
from pathlib import Path

from fault_phases import ELECTIONS
from harness import DEADLINE_S, MIB, log, poll
from readings import PAYLOAD_BYTES, Readings
from runner import Phase
from volumes import takes_synced_write

SLOWEST_COPY_MIB_PER_S = 1


class AgedStream:
    def __init__(self, run, readings):
        self.run, self.cluster, self.readings = run, run.cluster, readings
        self.stream, self.peak_mib = readings.stream, 0
        self.deadline_s = DEADLINE_S + run.options.volume // SLOWEST_COPY_MIB_PER_S

    def note_peak(self):
        """The kernel's high-water mark misses no short peak, but it ends with the process."""
        for pod in self.cluster.pods:
            with contextlib.suppress(OSError, TypeError):  # the pod is down
                status = Path(f"/proc/{pod.process.pid}/status").read_text()
                self.peak_mib = max(self.peak_mib,
                                    int(re.search(r"VmHWM:\s*(\d+)", status)[1]) / 1024)

    @contextlib.contextmanager
    def step(self, name):
        log(f"  {name}")
        start = time.monotonic()
        yield
        self.note_peak()
        self.run.figure(f"{name}, s", time.monotonic() - start)
        self.run.figure(f"peak resident memory after {name}, MiB", self.peak_mib)

    def wait_replicated(self):
        def is_replicated():
            replicas = self.cluster.api(f"STREAM.INFO.{self.stream}")["cluster"].get("replicas", [])
            return len(replicas) == 2 and all(each["current"] for each in replicas)
        self.cluster.wait_healthy(self.deadline_s)
        poll(is_replicated, f"{self.stream} to have three current replicas", self.deadline_s)

    def read_back(self, pod, first=1):
        self.cluster.make_leader(self.stream, pod)
        with self.cluster.client(pod, timeout=30) as client:
            self.readings.verify(client, first)

    def fill(self):
        with self.cluster.client(self.cluster.leader(self.stream), timeout=60) as client:
            self.readings.fill(client, self.run.options.volume * MIB // PAYLOAD_BYTES)
        self.run.figure("messages", len(self.readings))

    def follower_away(self):
        """Meanwhile the oldest twentieth is written again, so that the follower falls behind."""
        follower = self.cluster.follower(self.stream)
        state = self.cluster.api(f"STREAM.INFO.{self.stream}")["state"]
        follower.kill()
        try:
            numbers = self.readings.forget_oldest(len(self.readings) // 20)
            if state["bytes"] > self.run.options.volume * MIB / 2:  # else memory refused keys
                self.cluster.api(f"STREAM.PURGE.{self.stream}", {"seq": self.readings.runs[0][0]})
                del numbers[len(numbers) * 3 // 4:]  # the sensor takes some of the freed space
            with self.cluster.client(self.cluster.leader(self.stream), timeout=60) as client:
                self.readings.publish_all(client, numbers)
        finally:
            follower.start()
        self.wait_replicated()
        self.read_back(follower, state["last_seq"] + 1)

    def wipe_volume(self):
        pod = self.cluster.follower(self.stream)
        pod.kill()
        shutil.rmtree(pod.volume / "jetstream")
        # Unlike a new volume, a SeaweedFS mount stays full until it next checks its quota.
        poll(lambda: takes_synced_write(pod.volume), "the wiped volume to accept writes",
             self.deadline_s)
        pod.start()
        self.wait_replicated()
        return pod

    def back_up(self):
        folder = self.cluster.folder / "aged-backup"
        try:
            self.cluster.nats(self.cluster.follower(self.stream),
                              f"stream backup {self.stream} {folder.name}", self.deadline_s)
            saved = json.loads((folder / "backup.json").read_text())["state"]["messages"]
        finally:
            shutil.rmtree(folder, ignore_errors=True)
        assert saved >= len(self.readings), f"the backup has only {saved} messages"

    def purge(self):
        self.cluster.api(f"STREAM.PURGE.{self.stream}")
        assert (left := self.cluster.stored(self.stream)) == 0, f"the purge left {left} messages"
        self.readings.runs.clear()
        with self.cluster.client(timeout=60) as client:
            self.readings.publish_all(client, range(100))
            self.readings.verify(client)

    def endure(self):
        """Returns the highest resident memory of any pod, in MiB."""
        with self.step("fill"):
            self.fill()
        with self.step("follower away"):
            self.follower_away()
        with self.step("volume wiped"):
            wiped = self.wipe_volume()
        with self.step("all killed"):
            self.cluster.restart(self.cluster.pods)
            self.wait_replicated()
        with self.step("read back"):
            self.read_back(wiped)
        with self.step("backup"):
            self.back_up()
        with self.step("purge"):
            self.purge()
        return self.peak_mib


def aged(run):
    run.cluster.restart(run.cluster.pods)  # the peak of an earlier phase does not count
    stream = run.stream()
    subjects = [f"{stream}.sensor.{each}".encode() for each in range(run.options.aged_subjects)]
    readings = Readings(stream, lambda number: subjects[number % len(subjects)])
    peak_mib = AgedStream(run, readings).endure()
    assert peak_mib < run.options.aged_peak, (
        f"peak resident memory is {peak_mib:.0f} MiB, not under {run.options.aged_peak}")


def aged_bucket(run):
    """Keys of 26 bytes. The runner fails any phase on an OOM kill."""
    run.cluster.restart(run.cluster.pods)
    stream = run.stream(max_msgs_per_subject=1)
    pattern = f"{stream}.%0{25 - len(stream)}d".encode()
    AgedStream(run, Readings(stream, lambda number: pattern % number)).endure()


PHASES = [Phase("aged", aged, ELECTIONS, is_large=True),
          Phase("aged-bucket", aged_bucket, ELECTIONS, is_large=True)]
