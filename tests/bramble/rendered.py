#!/usr/bin/env python3
"""A release that is rendered without a cluster and then applied, as Argo CD does it.

Usage: rendered.py --server PATH
"""

from bramble import NAMESPACE, STREAMS, Story, changed
from kubelet import bramble, pods_of
from plane import chart
from pods import data_of, server_argument

PVC = "config.jetstream.fileStore.pvc"


class Rendered(Story):
    def upgrade(self, values):
        self.plane.kubectl("delete", "jobs", "--all")  # Argo CD runs the hook on every sync
        self.plane.kubectl("apply", "-f", "-", given=chart.template(values, extra=["--skip-tests"]))
        self.kubelet.wait(lambda: "Complete" in self.plane.kubectl("get", "jobs"), "the Job", 90)

    def password(self):
        assert "nats-disk-2" in self.nats("--context=sys", "server", "list", "3")
        return data_of(self.api.get("Secret", "nats-system"))["password"]

    def claims(self):
        return [(each["spec"]["storageClassName"], each["spec"]["resources"]["requests"]["storage"])
                for each in self.api.list("PersistentVolumeClaim")]

    def tell(self):
        self.plane.restrict()
        # Two workers and a control plane node must be enough for three servers.
        self.plane.kubectl("taint", "node", "pi-1",
                           "node-role.kubernetes.io/control-plane:NoSchedule")
        values = changed(STREAMS, f"{PVC}.storageClassName", "seaweedfs")
        self.upgrade(values)
        self.settle(pods_of("-disk"), "three servers")
        password = self.password()
        assert len(password) >= 32
        self.start_traffic()
        with self.publishing(EVENTS=3):
            values = changed(changed(values, f"{PVC}.size", "8Gi"), f"{PVC}.templateSize", "5Gi")
            self.chapter("rendered volumes grown", lambda: self.replaced(values), pods_of("-disk"))
            assert self.claims() == [("seaweedfs", "8Gi")] * 3
            self.chapter("a rendered volume replaced", lambda: self.replace_volume(values),
                         pods_of("-disk"))
            assert self.claims() == [("local-path", "8Gi")] + [("seaweedfs", "8Gi")] * 2
        assert self.password() == password

    def replace_volume(self, values):
        self.plane.kubectl("delete", "statefulset", "nats-disk", "--cascade=orphan")
        self.plane.kubectl("delete", "pod/nats-disk-0", "pvc/data-nats-disk-0")
        values = changed(values, f"{PVC}.storageClassName", "local-path")
        self.upgrade(changed(values, f"{PVC}.replicaStorageClasses",
                             ["local-path", "seaweedfs", "seaweedfs"]))


if __name__ == "__main__":
    with bramble(NAMESPACE, server_argument()) as cluster:
        Rendered(*cluster).tell()
