#!/usr/bin/env python3
"""An upstream release with nats-server 2.11 becomes a Rubus release and keeps its streams.

Usage: migration.py --server PATH
"""

import hashlib
import json
import os
import pathlib
import signal

from bramble import NAMESPACE, Story
from kubelet import bramble, pods_of
from plane import chart
from pods import server_argument

UPSTREAM = os.path.join(chart.TOOLS, "nats-server-2.11", "nats-server")


class Migration(Story):
    def tell(self):
        self.plane.define("prometheus")
        self.upgrade({}, chart.old_chart(self.plane.folder, "streams.yaml"))
        self.settle(pods_of(""), "the upstream release")
        self.nats("stream", "add", "EVENTS", "--subjects=events", "--replicas=3", "--defaults")
        self.nats("consumer", "add", "EVENTS", "READER", "--pull", "--defaults")
        self.publish_and_read()
        with self.publishing(LIVE=3):
            lagging = self.freeze("nats-0")
            self.publish_and_read()
            self.nats("stream", "rmm", "EVENTS", "150", "--force")
            before = self.snapshot()
            assert (before["messages"], before["ack_floor"]) == (199, 100), before
            self.upgrade(chart.USER_VALUES)
            self.kubelet.wait(lambda: not {"nats-1", "nats-2"} & self.pod_names(), "two servers")
            assert self.kubelet.ready() == ["nats-box"], "ready while an old server exists"
            volumes = self.old_volumes()
            os.kill(lagging, signal.SIGKILL)
            self.settle(pods_of("-disk"), "the import")
            assert self.snapshot() == before, (self.snapshot(), before)
            self.wait_replicas("EVENTS", 3)
            assert "str seq: 101 " in self.nats("consumer", "next", "EVENTS", "READER")
            print("imported: EVENTS and its half-read consumer are intact", flush=True)
            self.replaced(chart.USER_VALUES)
            self.settle(pods_of("-disk"), "the upgrade that removes the Jobs")
            self.nats("stream", "rm", "RUBUS_IMPORT", "--force")
        assert volumes and self.old_volumes() == volumes, "the old volumes changed"
        self.helm("rollback", "nats", "1")
        self.settle(pods_of(""), "the rollback")
        self.kubelet.wait(lambda: self.snapshot() == before, "nats-server's own state", 60)
        print("rolled back: nats-server serves its untouched volumes", flush=True)

    def publish_and_read(self):
        self.nats("pub", "events", "event {{Count}}", "--count=100", "--jetstream")
        self.nats("consumer", "next", "EVENTS", "READER", "--count=50")

    def freeze(self, name):
        """Pauses a server's process, so that its replicas fall behind."""
        pod = self.kubelet.pod(name)
        pod.container.pop("lifecycle")
        pod.probe = lambda _: False  # a real probe would block the kubelet until it times out
        self.kubelet.wait(lambda: name not in self.kubelet.ready(), f"{name} to be unready")
        process = pod.first_process()
        os.kill(process, signal.SIGSTOP)
        self.kubelet.wait(lambda: all(each["cluster"].get("leader", name) != name
                                      for each in (self.stream("EVENTS"), self.consumer())),
                          "new leaders")
        return process

    def pod_names(self):
        return {each["metadata"]["name"] for each in self.api.list("Pod")}

    def consumer(self):
        return json.loads(self.nats("consumer", "info", "EVENTS", "READER", "--json"))

    def snapshot(self):
        state, consumer = self.stream("EVENTS")["state"], self.consumer()
        return {**{key: state[key] for key in ("messages", "first_ts", "last_seq", "num_deleted")},
                **{key: consumer[key]["stream_seq"] for key in ("delivered", "ack_floor")},
                "pending": consumer["num_pending"],
                "last": json.loads(self.nats("stream", "get", "EVENTS", "200", "--json"))}

    def old_volumes(self):
        return {path: hashlib.sha256(path.read_bytes()).digest()
                for path in pathlib.Path(self.plane.folder).glob("nats-js-nats-*/**/*")
                if path.is_file()}


if __name__ == "__main__":
    with bramble(NAMESPACE, server_argument(), UPSTREAM) as cluster:
        Migration(*cluster).tell()
