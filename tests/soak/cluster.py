"""Three pods behind a Service, with the JetStream API and the nats CLI."""

import collections
import contextlib
import json
import random
import re
import subprocess
import time

import volumes
from client import Client, decode
from harness import DEADLINE_S, LOOPBACK, TOOLS, pause, poll
from pod import REPLICAS, Pod

STREAM_NOT_FOUND = 10059
CLI_DEADLINE_S = 1200


class Cluster:
    def __init__(self, sandbox, options):
        self.folder, self.groups, self.options = sandbox.folder, sandbox.groups, options
        extra = [options.seaweedfs_cpu, options.seaweedfs] if options.disk == "seaweedfs" else []
        self.volumes = volumes.KINDS[options.disk](sandbox, options.capacity, *extra)
        self.volumes.mount_flags = options.mount_flag
        self.pods = [Pod(index, sandbox, self.volumes, options) for index in range(REPLICAS)]
        self.restores = 0  # each repeats the name of a deleted stream
        self.restart(self.pods)

    def service(self):
        """A ready pod, or None."""
        return random.choice([pod for pod in self.pods if pod.is_ready] or [None])

    def client(self, pod=None, timeout=5):
        return Client(lambda: pod or self.service(), timeout)

    @contextlib.contextmanager
    def without_cpu_limits(self):
        """For loading data that a phase only needs to have."""
        for group in self.groups:
            group.limit_cpu(0)
        try:
            yield
        finally:
            for group in self.groups:
                group.limit_cpu(group.millicores)

    def restart(self, pods):
        for pod in pods:
            pod.kill()
        for pod in pods:
            pod.start()
        self.wait_healthy()

    def wait_healthy(self, deadline_s=DEADLINE_S):
        try:
            poll(lambda: all(pod.is_ready and pod.get("/healthz")[0] == 200 for pod in self.pods),
                 "all pods to be healthy", deadline_s)
        except AssertionError as error:
            states = [f"{pod.name}: {pod.get('/healthz')[1][:200]}" for pod in self.pods]
            raise AssertionError("; ".join([str(error), *states])) from None

    def api(self, subject, body=None, accepted_error=None):
        """Retries until the request succeeds."""
        end = time.monotonic() + DEADLINE_S
        with self.client() as client:
            while True:
                response = decode(*client.request_all(f"$JS.API.{subject}",
                                                      [json.dumps(body) if body else ""]))
                error = response.get("error")
                if not error or error.get("err_code", 0) == accepted_error:
                    return response
                assert time.monotonic() < end, f"{subject}: {error['description']}"
                pause(0.5)

    def create_stream(self, name, **config):
        self.api(f"STREAM.CREATE.{name}", {
            "name": name, "subjects": [f"{name}.>"], "storage": "file", "num_replicas": REPLICAS,
            "discard": "new", "allow_direct": True, **config})

    def delete_stream(self, name):
        self.api(f"STREAM.DELETE.{name}", accepted_error=STREAM_NOT_FOUND)

    def stored(self, stream):
        return self.api(f"STREAM.INFO.{stream}")["state"]["messages"]

    def leader(self, stream):
        name = poll(lambda: self.api(f"STREAM.INFO.{stream}")["cluster"].get("leader"),
                    f"a leader of {stream}")
        return next(pod for pod in self.pods if pod.name == name)

    def follower(self, stream):
        return self.pods[self.pods.index(self.leader(stream)) - 1]

    def make_leader(self, stream, pod):
        def leads():
            if self.leader(stream) is pod:
                return True
            self.api(f"STREAM.LEADER.STEPDOWN.{stream}", {"placement": {"preferred": pod.name}})
            return False
        poll(leads, f"{pod.name} to lead {stream}")

    def meta_leader(self):
        status, body = self.pods[0].get("/jsz")
        return json.loads(body).get("meta_cluster", {}).get("leader") if status == 200 else None

    def incidents(self):
        """Totals since the start. First elections and planned transfers are no leader changes."""
        output = "".join(pod.output() for pod in self.pods)
        elections = re.findall(
            r"Raft election won: (account=\S+ stream=\S+) .*reason=election timeout", output
        ) or re.findall(r"JetStream cluster new stream leader for '([^']*)'", output)  # nats-server
        return collections.Counter({
            "OOM kills": sum(pod.group.oom_kills() for pod in self.pods),
            # No phase damages a file.
            "corruption reports": len(re.findall(r"is corrupt|: corrupt", output)),
            "crashes": sum(pod.crashes for pod in self.pods),
            "liveness kills": sum(pod.liveness_kills for pod in self.pods),
            "leader changes": len(elections) - len(set(elections)) - self.restores})

    def nats(self, pod, arguments, deadline_s=CLI_DEADLINE_S):
        """Runs the CLI and returns its output. Without timing checks it gets a long timeout."""
        timeout = [] if self.options.timing else [f"--timeout={DEADLINE_S}s"]
        done = subprocess.run(
            [TOOLS / "bin/nats", "--no-context", f"--server={LOOPBACK}:{pod.port}", *timeout,
             *arguments.split(), "--no-progress"], cwd=self.folder, stdin=subprocess.DEVNULL,
            capture_output=True, text=True, timeout=deadline_s)
        output = done.stdout + done.stderr
        errors = [line for line in output.splitlines() if re.search("(?i)error|fatal", line)]
        assert done.returncode == 0 and not errors, (
            f"nats {arguments}: {errors[0] if errors else output[-300:]}")
        return output

    def bench(self, pod, arguments):
        """Messages per second of `nats bench`, over all its clients."""
        rates = re.findall(r"stats: ([\d,]+) msgs/sec", self.nats(pod, f"bench {arguments}"))
        return int(rates[0].replace(",", ""))
