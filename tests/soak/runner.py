"""Runs phases on one cluster, applies the checks common to all, and collects the results."""

import contextlib
import dataclasses
import itertools
import os
import shutil
import time
import traceback
from collections.abc import Callable

from client import AckLog
from harness import MIB, log, poll
from traffic import Sensor

SENSOR_WAIT_S = 1
TIMING_INCIDENTS = ("leader changes", "liveness kills")


@dataclasses.dataclass(frozen=True)
class Phase:
    name: str
    action: Callable
    allows: tuple = ()  # incidents that the phase provokes; with none, it is pure load
    disks: tuple = ("seaweedfs", "loop", "local")
    is_large: bool = False  # writes gigabytes, so the soak runs it only once


class Runner:
    def __init__(self, cluster, cleanup):
        self.cluster, self.options = cluster, cluster.options
        self.failures, self.figures = [], {}
        self.phase = None
        self._streams, self._numbers = [], itertools.count(1)
        # Written in bursts during faults, and kept for the final check.
        self.events = AckLog("EVENTS", 64)
        cluster.create_stream(self.events.stream, max_bytes=self.options.volume * MIB // 10)
        self.sensor = Sensor(cluster)
        cleanup.callback(self.sensor.stop)
        self.sensor.wait_resumed()

    def fail(self, text):
        log(f"  FAILED: {text}")
        self.failures.append((self.phase.name, text))

    def figure(self, name, value, time_limit=None):
        self.figures[self.phase.name, name] = value = round(value, 2)
        log(f"  {name}: {value:,}")
        if self.options.timing and time_limit is not None and value > time_limit:
            self.fail(f"{name} is {value}, above {time_limit}")

    def unique(self, prefix):
        return f"{prefix}{next(self._numbers)}"

    def stream(self, name=None, **config):
        """Creates a stream that is deleted after the phase."""
        self._streams.append(name := name or self.unique("LOAD"))
        self.cluster.create_stream(name, **config)
        return name

    def wait_for_space(self, mib):
        """SeaweedFS can count deleted files against a quota for several minutes."""
        self.cluster.volumes.settle_usage()
        poll(lambda: all(shutil.disk_usage(pod.volume).free > mib * MIB
                         for pod in self.cluster.pods), "the volumes to have space", 900)

    def verify(self, acks, pod=None):
        with self.cluster.client(pod, timeout=20) as client:
            acks.verify(client)

    @contextlib.contextmanager
    def reporting(self):
        """Turns an exception into a reported failure, so that the run continues."""
        try:
            yield
        except AssertionError as error:
            self.fail(str(error))
        except Exception as error:
            traceback.print_exc()
            self.fail(repr(error))

    def run(self, phase):
        self.phase = phase
        log(f"{phase.name} (load average {os.getloadavg()[0]:.1f})")
        failures, start = len(self.failures), time.monotonic()
        before, meta_leader = self.cluster.incidents(), self.cluster.meta_leader()
        self.sensor.take_longest_wait()
        for pod in self.cluster.pods:
            pod.peak_mib = pod.group.used_mib()
        with self.reporting():
            phase.action(self)
        if not phase.allows:
            self.figure("longest sensor wait, s", self.sensor.take_longest_wait(), SENSOR_WAIT_S)
        with self.reporting():
            self._settle()
        self.figure("peak memory, MiB", peak := max(pod.peak_mib for pod in self.cluster.pods))
        if peak >= self.options.memory:  # cgroup v2 would have killed the pod, but v1 does not
            self.fail(f"memory and socket buffers took {peak} MiB of {self.options.memory}")
        incidents = self.cluster.incidents()
        incidents.subtract(before)
        incidents["leader changes"] += self.cluster.meta_leader() != meta_leader
        self._check(incidents)
        log(f"  {'passed' if len(self.failures) == failures else 'failed'} "
            f"in {time.monotonic() - start:.0f} s")

    def _check(self, incidents):
        for name, count in incidents.items():
            self.figures[self.phase.name, name] = count
            if not count:
                continue
            if name in self.phase.allows or name in TIMING_INCIDENTS and not self.options.timing:
                log(f"  {name}: {count}")
            else:
                self.fail(f"{name}: {count}")

    def _settle(self):
        """Leaves a healthy cluster to the next phase. Needing a restart for that is a failure."""
        try:
            self._clean_up()
        except AssertionError as error:
            self.fail(f"no recovery without a manual restart: {error}")
            self.cluster.restart(self.cluster.pods)
            self._clean_up()

    def _clean_up(self):
        while self._streams:
            self.cluster.delete_stream(self._streams[-1])
            self._streams.pop()
        self.cluster.wait_healthy()
        if self.sensor.is_publishing:
            self.sensor.wait_resumed()
        self.sensor.wait_consumed()
