#!/usr/bin/env python3
"""The life of a release, while an official client never stops asking.

Usage: bramble.py --server PATH; `./dev bramble` brings what it needs. Real are Helm, Kubernetes'
control plane, the servers in their pods, the `nats` tool and the client; the nodes are played
(kubelet.py). Each chapter prints how long the client had to wait at most, and fails if too long.
"""

import contextlib
import copy
import json
import os
import re
import shlex
import subprocess
import time

from kubelet import bramble, pods_of
from plane import HERE, chart
from pods import server_argument

CORE = {"config": {"cluster": {"enabled": True}}}
STREAMS = {"config": {"cluster": {"enabled": True}, "jetstream": {
    "enabled": True, "fileStore": {"pvc": {
        "size": "5Gi", "storageClassName": "local-path"}}}}}
NAMESPACE = "messaging"
WAIT_MAX_S = 2.0  # what a client may notice of anything below


def changed(values, path, value):
    values = copy.deepcopy(values)
    chart.put(values, path.split("."), value)
    return values


class Story:
    def __init__(self, plane, kubelet):
        self.plane, self.api, self.kubelet = plane, plane.api, kubelet
        self.report, self.client = os.path.join(plane.folder, "traffic.json"), None

    def helm(self, *words, values=None):
        return chart.helm(*words, "--namespace", NAMESPACE, values=values,
                          environment={"KUBECONFIG": self.plane.config})

    def upgrade(self, values, source=chart.CHART):
        return self.helm("upgrade", "--install", "nats", source, values=values)

    # ---- traffic --------------------------------------------------------------------------------

    def run_client(self, script, *arguments):
        """Starts a script with the official Python client, in a pod's network."""
        namespace, _ = self.kubelet.network.add_pod()
        python = os.path.join(chart.TOOLS, "interop", "venv", "bin", "python")
        return subprocess.Popen(
            ["ip", "netns", "exec", namespace, "bwrap", "--bind", "/", "/", "--dev", "/dev",
             "--ro-bind", self.kubelet.hosts, "/etc/hosts", "--die-with-parent", "--",
             python, os.path.join(HERE, script), "nats://nats:4222", *arguments],
            stdin=subprocess.PIPE)

    def start_traffic(self):
        with contextlib.suppress(FileNotFoundError):
            os.unlink(self.report)
        self.client = self.run_client("traffic.py", self.report)
        self.kubelet.wait(lambda: self.traffic()["answers"] > 10, "the client to have answers", 60)

    @contextlib.contextmanager
    def publishing(self, **replicas):
        """Publishes to these streams throughout, and then verifies every acknowledged message."""
        client = self.run_client("publisher.py", *(f"{name}:{n}" for name, n in replicas.items()))
        try:
            for name in replicas:
                self.kubelet.wait(lambda name=name: self.stream(name)["state"]["messages"] >= 20,
                                  f"messages in {name}", 60)
            yield
            client.stdin.close()
            self.kubelet.wait(lambda: client.poll() is not None, "the publisher's check", 120)
            assert client.returncode == 0, "acknowledged messages are missing"
        finally:
            client.kill()

    def stream(self, name):
        return json.loads(self.nats("stream", "info", name, "--json"))

    def wait_replicas(self, name, count):
        """Waits until the stream has this many replicas, all current."""
        def is_current():
            followers = self.stream(name)["cluster"].get("replicas", [])
            return [each["current"] for each in followers] == [True] * (count - 1)
        self.kubelet.wait(is_current, f"{count} current replicas of {name}", 120)

    def traffic(self):
        try:
            with open(self.report, encoding="ascii") as file:
                return json.load(file)
        except OSError:
            return {"answers": 0, "longest_s": 0}

    def settle(self, ready, title):
        """Waits until exactly these pods run, and all are ready."""
        def running():
            return [each for each in self.api.list("Pod") if each["status"]["phase"] != "Succeeded"]
        self.kubelet.wait(lambda: self.kubelet.ready() == sorted(ready)
                          and len(running()) == len(ready), title)

    def chapter(self, title, action, ready):
        """Does it, waits until exactly these pods are ready, and asks the client."""
        with open(self.report + ".reset", "w", encoding="ascii"):
            pass
        self.kubelet.wait(lambda: not os.path.exists(self.report + ".reset"), "the client")
        begin = time.monotonic()
        action()
        self.settle(ready, title)
        took, seen = time.monotonic() - begin, self.traffic()["answers"]
        self.kubelet.wait(lambda: self.traffic()["answers"] > seen + 10, "answers after it", 60)
        seen = self.traffic()
        print(f"{title}: {took:.0f} s; the client connected again {seen['reconnects']} times and "
              f"waited {seen['longest_s'] * 1000:.0f} ms at most", flush=True)
        assert seen["longest_s"] <= WAIT_MAX_S, f"{title}: too long"

    # ---- what happens ---------------------------------------------------------------------------

    def replaced(self, values):
        """Until no server of before is left."""
        before = {each["metadata"]["uid"] for each in self.api.list("Pod")
                  if "box" not in each["metadata"]["name"]}
        self.upgrade(values)
        self.kubelet.wait(lambda: not before & {each["metadata"]["uid"]
                                                for each in self.api.list("Pod")},
                          "all servers to be replaced", 400)

    def kill(self, name):
        os.kill(self.kubelet.pod(name).first_process(), 9)
        self.kubelet.wait(lambda: name not in self.kubelet.ready(), f"{name} to be missed", 30)

    def nats(self, *words):
        """In the box, again until it succeeds."""
        answers = []

        def succeeds():
            try:
                answers.append(self.kubelet.pod("nats-box").execute("nats", *words))
            except (AssertionError, StopIteration):
                pass
            return answers
        return self.kubelet.wait(succeeds, f"nats {' '.join(words)}", 60)[0]

    def stored(self, count):
        """The stream still has all its messages."""
        state = self.stream("KEPT")["state"]
        assert state["messages"] == count, f"{state['messages']} messages of {count}"
        print(f"  all {count} acknowledged messages are there", flush=True)

    def refused(self, values):
        """With what words."""
        try:
            self.upgrade(values)
        except chart.Refused as refusal:
            return str(refusal)
        raise AssertionError("a wrong value was taken")

    def volumes_on(self, values):
        self.chapter("volumes on", lambda: self.replaced(values), pods_of("-disk"))
        assert len({each["spec"]["nodeName"] for each in self.api.list("Pod")
                    if "disk" in each["metadata"]["name"]}) == 3, "two servers on one node"

    def tell(self):
        self.plane.define("prometheus")
        self.upgrade({}, chart.old_chart(self.plane.folder, "core.yaml"))
        self.kubelet.wait(lambda: self.kubelet.ready() == sorted(pods_of("")), "the old release")
        self.start_traffic()
        self.chapter("taken over from the chart nats", lambda: self.replaced(CORE), pods_of("-mem"))
        self.plane.restrict()  # which the old chart's pods would not be allowed by
        newer = changed(CORE, "container.image", {"repository": "mirror/rubus", "tag": "next"})
        self.chapter("a new image", lambda: self.replaced(newer), pods_of("-mem"))
        self.chapter("a server killed", lambda: self.kill("nats-mem-1"), pods_of("-mem"))
        self.volumes_on(STREAMS)
        self.helm("test", "nats")
        self.nats("stream", "add", "KEPT", "--subjects=kept", "--replicas=3", "--defaults")
        self.nats("bench", "js", "pub", "sync", "kept", "--stream=KEPT", "--msgs=500",
                  "--no-progress")
        self.stored(500)
        grown = changed(STREAMS, "config.jetstream.fileStore.pvc.size", "8Gi")
        self.chapter("volumes grown", lambda: self.replaced(grown), pods_of("-disk"))
        self.stored(500)
        self.chapter("a wrong value", lambda: self.refused(
            changed(grown, "config.jetstream.fileStore.pvc.size", "4Gi")), pods_of("-disk"))
        self.chapter("a volume lost", self.lose_volume, pods_of("-disk"))
        self.stored(500)
        self.chapter("it grows again", lambda: self.grow_by_hand(grown), pods_of("-disk"))
        self.chapter("a node drained", self.drain, pods_of("-disk"))
        self.stored(500)
        off = changed(CORE, "config.jetstream.leaveStreamsBehind", True)
        self.chapter("volumes off", lambda: self.replaced(off), pods_of("-mem"))
        self.chapter("volumes on again", lambda: self.replaced(grown), pods_of("-disk"))
        self.stored(500)
        self.chapter("five servers", lambda: self.replaced(
            changed(grown, "config.cluster.replicas", 5)), pods_of("-disk", 5))
        self.chapter("three again", lambda: self.leave(grown), pods_of("-disk"))
        self.stored(500)
        self.chapter("one", lambda: self.leave(
            changed(grown, "config.cluster.replicas", 1)), pods_of("-disk", 1))
        self.stored(500)
        self.client.kill()
        self.helm("uninstall", "nats")
        self.kubelet.wait(lambda: not self.api.list("Pod"), "the end of all pods", 100)
        self.upgrade(grown)
        self.kubelet.wait(lambda: self.kubelet.ready() == sorted(pods_of("-disk")), "a new release")
        self.stored(500)

    def lose_volume(self):
        """As after the end of a disk: somebody deletes the claim and the pod that has it."""
        self.plane.kubectl("delete", "pvc", "data-nats-disk-2", "--wait=false")
        self.plane.kubectl("delete", "pod", "nats-disk-2")

    def grow_by_hand(self, values):
        """The new claim is as small as the first ones were; the notes say what to type."""
        words, = re.findall(r"kubectl -n \S+ (patch .*)", self.upgrade(values))
        self.plane.kubectl(*shlex.split(words))
        assert "patch pvc" not in self.upgrade(values)
        sizes = {each["spec"]["resources"]["requests"]["storage"]
                 for each in self.api.list("PersistentVolumeClaim")}
        assert sizes == {"8Gi"}, sizes

    def leave(self, values):
        """Types what the refusal of fewer servers says."""
        count = values["config"]["cluster"].get("replicas", 3)
        self.nats("stream", "edit", "KEPT", f"--replicas={count}", "--force")
        first, *lines = re.findall(r"(?m)^  (.*)", self.refused(values))
        for line in lines:
            gone = re.findall(r"until (\S+) has 0 streams", line)

            def done(line=line, gone=gone):
                said = self.kubelet.pod("nats-box").execute("sh", "-c", f"{first}; {line}")
                return not gone or re.search(rf"{gone[0]}\W+nats\W+0 ", said)
            self.kubelet.wait(done, line, 60)
        self.replaced(changed(values, "config.cluster.lowerReplicasTo", count))
        for claim in self.api.list("PersistentVolumeClaim")[count:]:
            self.api.ask("DELETE", "PersistentVolumeClaim", claim["metadata"]["name"])

    def drain(self):
        """A node without pods for a while, by the rules of the disruption budget."""
        node = self.api.get("Pod", "nats-disk-0")["spec"]["nodeName"]
        self.plane.kubectl("drain", node, "--delete-emptydir-data", "--timeout=100s")
        assert node not in {each["spec"].get("nodeName") for each in self.api.list("Pod")}
        self.plane.kubectl("uncordon", node)


def main():
    with bramble(NAMESPACE, server_argument()) as (plane, kubelet):
        Story(plane, kubelet).tell()


if __name__ == "__main__":
    main()
