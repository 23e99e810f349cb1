#!/usr/bin/env python3
"""From one server on SeaweedFS to three on local volumes, by the procedures in docs/kubernetes.md.

Usage: storage.py --server PATH
"""

import functools
import pathlib
import re
import shlex
import subprocess

from bramble import NAMESPACE, STREAMS, Story, changed
from kubelet import bramble, pods_of
from plane import chart
from pods import server_argument

NETWORK = changed(STREAMS, "config.jetstream.fileStore.pvc.storageClassName", "seaweedfs")


def documented_commands():
    """The scripts that the manual runs for each server: in nats-box, then with kubectl."""
    page = pathlib.Path(chart.ROOT, "docs", "kubernetes.md").read_text(encoding="utf-8")
    section = page.split("## Changing the storage class")[1].split("\n## ")[0]
    return re.findall(r"(?s)```sh\n *server=nats-disk-0\n(.*?)```", section)


class Storage(Story):
    def tell(self):
        self.plane.restrict()
        self.upgrade(changed(NETWORK, "config.cluster.enabled", False))
        self.settle(pods_of("-disk", 1), "one server")
        self.start_traffic()
        with self.publishing(SINGLE=1, TRIPLE=1):
            self.nats("consumer", "add", "SINGLE", "READER", "--pull", "--defaults")
            self.nats("consumer", "next", "SINGLE", "READER", "--count=10")
            self.chapter("from one server to three", self.grow, pods_of("-disk"))
            self.chapter("a new storage class", self.change_template, pods_of("-disk"))
            for server in pods_of("-disk")[1:]:
                self.chapter(f"the volume of {server} replaced",
                             functools.partial(self.replace_volume, server), pods_of("-disk"))
        assert self.nats("consumer", "next", "SINGLE", "READER", "--raw").strip() == "10"
        assert "still has storage class" not in self.upgrade(STREAMS)
        claims = self.api.list("PersistentVolumeClaim")
        assert [each["spec"]["storageClassName"] for each in claims] == ["local-path"] * 3
        self.wait_replicas("TRIPLE", 3)

    def grow(self):
        self.replaced(NETWORK)
        self.settle(pods_of("-disk"), "three servers")
        self.nats("stream", "edit", "TRIPLE", "--replicas=3", "--force")
        self.wait_replicas("TRIPLE", 3)

    def change_template(self):
        command, = re.findall(r"kubectl (.*)", self.refused(STREAMS))
        self.plane.kubectl(*shlex.split(command))
        assert self.upgrade(STREAMS).count("still has storage class") == 3

    def replace_volume(self, server):
        in_box, outside = (f"server={server}\n{each}" for each in documented_commands())
        self.kubelet.pod("nats-box").execute("sh", "-ec", in_box)
        path = f"{pathlib.Path(chart.tool('kubectl')).parent}:/usr/bin:/bin"
        subprocess.run(["sh", "-ec", outside.replace("-n nats", f"-n {NAMESPACE}")], check=True,
                       stdout=subprocess.DEVNULL, timeout=300, env={
                           "KUBECONFIG": self.plane.config, "HOME": self.plane.folder,
                           "PATH": path})


if __name__ == "__main__":
    with bramble(NAMESPACE, server_argument()) as cluster:
        Storage(*cluster).tell()
