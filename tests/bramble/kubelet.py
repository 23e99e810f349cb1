"""Plays the nodes of the bramble: their kubelets, their disks, and the proxy behind the Services.

Pods run as tests/deploy/pods.py runs them: the real programs, with what the manifests give them.
There are two images: Rubus' own, and nats-server for the chart "nats". A claim gets a folder that
any node can reach. A Service is what /etc/hosts says: the addresses behind it.
"""

import contextlib
import datetime
import os
import shutil
import tempfile
import threading
import time

from plane import Plane, chart, is_leaving, is_ready, sp
from pod_runner import PodRunner
from pods import Network, Pod, install, write_hosts

TICK_S, PULSE_S = 0.25, 10
NODES = ("pi-1", "pi-2", "pi-3")


class Objects:
    """Secrets and ConfigMaps of the API server, by kind and name."""

    def __init__(self, api):
        self.api = api

    def __getitem__(self, key):
        return self.api.get(*key)

    def token(self, account):
        return self.api.ask("POST", "ServiceAccount", account, "token",
                            body={"spec": {}})["status"]["token"]


def now():
    return datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


def role_of(pod):
    """Its name; that of the Deployment, if it is of one."""
    made_from = pod["metadata"]["labels"].get("pod-template-hash")
    return pod["metadata"]["name"].split(f"-{made_from}-")[0]


class Kubelet:
    """A context manager; `folder` holds what pods have on disks."""

    def __init__(self, plane, folder, rubus, upstream):
        self.plane, self.api, self.folder, self.network = plane, plane.api, folder, Network()
        self.environment = {"KUBERNETES_SERVICE_HOST": "127.0.0.1",
                            "KUBERNETES_SERVICE_PORT": plane.url.rsplit(":", 1)[1]}
        self.objects, self.pods, self.volumes = Objects(self.api), {}, set()
        self.hosts, self.known_hosts = os.path.join(folder, "hosts"), None
        self.tools = {name: os.path.join(folder, name) for name in ("rubus", "nats")}
        for name, server in (("rubus", rubus), ("nats", upstream or chart.tool("nats-server"))):
            os.makedirs(self.tools[name])
            install(server, os.path.join(self.tools[name], "nats-server"))
            install(chart.tool("nats"), os.path.join(self.tools[name], "nats"))
        self._write_hosts([])
        self.is_over, self.problem, self.pulse_at = threading.Event(), None, 0
        self.thread = threading.Thread(target=self._run, daemon=True)

    def __enter__(self):
        for name in NODES:
            self.api.create("Node", name, metadata={
                "name": name, "labels": {"kubernetes.io/hostname": name}})
            self.api.create("Lease", name, spec={"holderIdentity": name})
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.is_over.set()
        self.thread.join(30)
        for pod in self.pods.values():
            pod.kill()
        self.network.close()

    def tools_of(self, image):
        return self.tools["rubus" if "rubus" in image else "nats"]

    # ---- one look at everything, four times a second --------------------------------------------

    def _run(self):
        while not self.is_over.wait(TICK_S):
            with self._recording_problems():
                self._give_sign()
                for each in self.api.list("PersistentVolumeClaim"):
                    self._serve(each)
                for each in self.api.list("Pod"):
                    if "nodeName" in each["spec"]:
                        with self._recording_problems():  # one pod must not hold up the others
                            self._care_for(each)
                self._write_hosts(self.api.list("EndpointSlice"))

    @contextlib.contextmanager
    def _recording_problems(self):
        try:
            yield
        except Exception as problem:  # shown on a timeout; the next attempt may succeed
            self.problem = problem

    def _give_sign(self):
        """That the nodes live, or their pods would be sent away."""
        if time.monotonic() < self.pulse_at:
            return
        for name in NODES:
            self.api.ask("PATCH", "Lease", name, body={"spec": {"renewTime": now()}})
            self.api.tell_status("Node", name, {
                "capacity": {"cpu": "4", "memory": "8Gi", "pods": "110"},
                "conditions": [{"type": "Ready", "status": "True", "reason": "KubeletReady",
                                "lastHeartbeatTime": now()}]})
        self.pulse_at = time.monotonic() + PULSE_S

    def _serve(self, claim):
        """A volume for a new claim, and more room for one that asks for it."""
        name, spec = claim["metadata"]["name"], claim["spec"]
        size, folder = spec["resources"]["requests"], os.path.join(self.folder, name)
        uid = claim["metadata"]["uid"]
        if uid not in self.volumes:
            shutil.rmtree(folder, ignore_errors=True)  # of a claim that was deleted
            self.api.create("PersistentVolume", f"volume-{uid}", spec={
                "capacity": size, "accessModes": spec["accessModes"],
                "storageClassName": spec["storageClassName"], "hostPath": {"path": folder},
                "claimRef": {"namespace": claim["metadata"]["namespace"], "name": name, "uid": uid,
                             "kind": "PersistentVolumeClaim", "apiVersion": "v1"}})
            self.volumes.add(uid)
        elif claim["status"].get("capacity", size) != size:
            self.api.ask("PATCH", "PersistentVolume", spec["volumeName"],
                         body={"spec": {"capacity": size}})
            self.api.tell_status("PersistentVolumeClaim", name, {"capacity": size})

    def _care_for(self, each):
        uid = each["metadata"]["uid"]
        if is_leaving(each):
            self._end(each, self.pods.get(uid))
            return
        if uid not in self.pods:
            pod = Pod(each["metadata"]["name"], each, self.objects, self, None)
            shutil.rmtree(pod.folder, ignore_errors=True)  # of an earlier pod with this name
            self.pods[uid] = PodRunner(pod, role_of(each))
        self._tell_status(each, self.pods[uid], *self.pods[uid].advance())

    def _end(self, each, runner):
        metadata = each["metadata"]
        if runner:
            if not runner.terminate(metadata["deletionGracePeriodSeconds"]):
                return
            self.pods.pop(metadata["uid"]).kill()
        self.api.ask("DELETE", "Pod", metadata["name"], body={
            "gracePeriodSeconds": 0, "preconditions": {"uid": metadata["uid"]}})

    def _tell_status(self, each, runner, phase, ready):
        pod, status = runner.pod, each["status"]
        if (phase, ready) == (status["phase"], is_ready(each)) and "podIP" in status:
            return
        self.api.tell_status("Pod", pod.name, {
            "phase": phase, "podIP": pod.address, "podIPs": [{"ip": pod.address}],
            "conditions": [{"type": kind, "status": str(ready), "lastTransitionTime": now()}
                           for kind in ("Ready", "ContainersReady")],
            "containerStatuses": [
                {"name": container["name"], "image": container["image"], "imageID": "",
                 "ready": ready, "restartCount": 0, "state": runner.state_of(container["name"])}
                for container in each["spec"]["containers"]]})

    def _write_hosts(self, slices):
        lines = {"127.0.0.1 localhost"}
        for each in slices:
            service = each["metadata"]["labels"]["kubernetes.io/service-name"]
            for endpoint in each["endpoints"] or []:
                if endpoint["conditions"]["ready"]:
                    lines |= {f"{address} {name}" for address in endpoint["addresses"]
                              for name in (service, f"{endpoint.get('hostname', 'any')}.{service}")}
        if lines != self.known_hosts:
            self.known_hosts = lines
            write_hosts(self.hosts, sorted(lines))

    # ---- for the story --------------------------------------------------------------------------

    def ready(self):
        """Names of the pods that are ready and stay."""
        return sorted(role_of(each) for each in self.api.list("Pod")
                      if is_ready(each) and not is_leaving(each))

    def pod(self, name):
        return next(each.pod for each in list(self.pods.values())
                    if each.role == name and not each.kill_at)

    def wait(self, condition, what, deadline_s=300):
        def paced():
            return condition() or self.is_over.wait(TICK_S)
        try:
            return sp.wait_until(paced, what, deadline_s)
        except AssertionError as error:
            logs = "\n".join(pod.log() for pod in list(self.pods.values()))
            raise AssertionError(f"{error}; ready: {self.ready()}; last problem of the kubelet: "
                                 f"{self.problem!r}\n{self.plane.describe()}\n{logs}") from error


def pods_of(kind, count=3):
    """Of a release with so many servers. `kind` is that of its set; the old chart's has none."""
    return ["nats-box", *(f"nats{kind}-{place}" for place in range(count))]


@contextlib.contextmanager
def bramble(namespace, rubus, upstream=None):
    """(control plane, nodes), empty; all that they had is gone afterwards."""
    folder = tempfile.mkdtemp(prefix="rubus-bramble-")
    try:
        with Plane(folder, namespace) as plane, Kubelet(plane, folder, rubus, upstream) as kubelet:
            yield plane, kubelet
    finally:
        shutil.rmtree(folder, ignore_errors=True)
