"""kine and taskiq-nats keep working through step-downs and a rolling restart of three servers.

Neither program recovers from "409 Leadership Change": kine exits, and a taskiq worker never pulls
again. `./dev programs` installs them. Their own server stays up: before it restarts, they move.
"""

import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import threading
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "cluster"))

from cluster_case import main, sp
from streams_test import StreamCase

TOOLS = pathlib.Path(os.environ.get("RUBUS_TOOLS", pathlib.Path.home() / ".cache/rubus"))
BALANCING_S = 15  # Rubus moves leaders from ten seconds after a server's return on
PATIENCE_S = 30


class Program:
    """A program under a steady load. Subclasses say what it has accepted, finished and refused."""

    def __init__(self):
        self.processes = []

    def run(self, *words, **options):
        self.processes.append(sp.Server("setsid", [str(word) for word in words], **options))
        return self.processes[-1]

    def check_running(self):
        for each in self.processes:
            assert each.process.poll() is None, f"{each.name} exited:\n{each.log()[-2000:]}"

    def wait_for_progress(self, after):
        """It accepts new work, and finishes all that it has accepted."""
        what = f"{type(self).__name__} to work after {after}"
        before = len(self.accepted())
        sp.wait_until(lambda: self.check_running() or len(self.accepted()) > before + 2, what,
                      PATIENCE_S)
        accepted = self.accepted()
        sp.wait_until(lambda: self.check_running() or accepted <= self.finished(), what, PATIENCE_S)

    def close(self):
        for each in self.processes:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(each.pid, signal.SIGKILL)
            each.kill()


class Kine(Program):
    """Keys are written through the etcd API, and a watch has to report each."""

    def __init__(self, url):
        super().__init__()
        address = f"127.0.0.1:{sp.free_port()}"
        self.etcdctl = ["etcdctl", "--endpoints", address]
        self.prefix = f"/test/{address.partition(':')[2]}/"
        self.written, self.errors, self.is_closed = [], [], threading.Event()
        self.writer = threading.Thread(target=self.write)
        self.run(TOOLS / "bin/kine", "--endpoint", url + "?replicas=3", "--listen-address", address,
                 "--metrics-bind-address", "0", name="kine")

    def start(self):
        self.processes[0].wait_for("Kine available at", PATIENCE_S)
        watch = self.run(*self.etcdctl, "watch", "--prefix", self.prefix, name="the watch")
        sp.wait_until(lambda: not self.put("first") and self.prefix in watch.log(), "the watch",
                      PATIENCE_S)
        self.writer.start()

    def put(self, name):
        """Returns the error, or ""."""
        done = subprocess.run([*self.etcdctl, "put", self.prefix + name, "value"],
                              capture_output=True, text=True, check=False)
        return "" if done.returncode == 0 else done.stderr

    def write(self):
        while not self.is_closed.wait(0.3):
            name = f"key-{len(self.written) + len(self.errors)}"
            error = self.put(name)
            (self.errors if error else self.written).append(error or name)

    def accepted(self):
        return set(self.written)

    def finished(self):
        return set(re.findall(r"key-\d+", self.processes[1].log()))

    def refused(self):
        return list(self.errors)

    def close(self):
        self.is_closed.set()
        if self.writer.is_alive():
            self.writer.join()
        super().close()


class Taskiq(Program):
    """One process sends tasks, and a worker has to run each."""

    def __init__(self, url):
        super().__init__()
        self.options = {"cwd": HERE,
                        "env": os.environ | {"NATS_URL": url, "PYTHONDONTWRITEBYTECODE": "1"}}
        self.run(TOOLS / "taskiq/bin/taskiq", "worker", "taskiq_app:broker", "--workers", "1",
                 name="the worker", **self.options)

    def start(self):
        self.processes[0].wait_for("Listening started", PATIENCE_S)
        self.run(TOOLS / "taskiq/bin/python", "taskiq_app.py", name="the sender", **self.options)

    def accepted(self):
        return set(re.findall(r"sent (\S+)", self.processes[1].log()))

    def finished(self):
        return set(re.findall(r"done (\S+)", self.processes[0].log()))

    def refused(self):
        return re.findall("failed .*", self.processes[1].log())


class Programs(StreamCase):
    @contextlib.contextmanager
    def running(self, kind, home):
        with contextlib.closing(kind(f"nats://127.0.0.1:{home.client_port}")) as program:
            program.start()
            program.wait_for_progress("its start")
            yield program
            if home.is_rubus:  # nats-server drops requests while a leader changes
                self.assertEqual(program.refused(), [])

    def step_down(self, client, stream, successor):
        body = json.dumps({"placement": {"preferred": successor.name}})

        def has_moved():
            if self.leader(client, stream) is successor:
                return True
            self.wait_whole(client, stream)
            self.request(client, "$JS.API.STREAM.LEADER.STEPDOWN." + stream, body)
            return False
        sp.wait_until(has_moved, f"{successor.name} to lead {stream}", PATIENCE_S)

    def restart(self, node, client, stream, program):
        node.server.stop()
        program.wait_for_progress(f"{node.name} has stopped")
        node.start()
        self.wait_whole(client, stream)
        end = time.monotonic() + BALANCING_S
        while time.monotonic() < end:
            program.wait_for_progress(f"{node.name} has returned")

    def serves_pulls(self, node, client, stream):
        consumers = self.ask(client, f"CONSUMER.LIST.{stream}",
                             until=lambda answer: "consumers" in answer)["consumers"]
        return any(each["cluster"].get("leader") == node.name for each in consumers)

    def roll(self, kind, stream):
        first, second, third = self.stream_mesh()
        for number in range(5):  # so that there are leaders to balance
            self.create(first.connect(), f"OTHER{number}")
        for node, home in ((second, first), (third, first), (first, third)):
            client = home.connect()
            with self.running(kind, home) as program:
                for leader in (home, second, node):
                    self.step_down(client, stream, leader)
                    program.wait_for_progress(f"a step-down to {leader.name}")
                # nats-server ends the pulls that wait at a server that stops.
                if node.is_rubus or not self.serves_pulls(node, client, stream):
                    self.restart(node, client, stream, program)

    def test_kine(self):
        self.roll(Kine, "KV_kine")

    def test_taskiq(self):
        self.roll(Taskiq, "taskiq_jetstream")


if __name__ == "__main__":
    main()
