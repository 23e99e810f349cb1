#!/usr/bin/env python3
"""The Flux examples, followed by Flux: from four files to three servers, and past wrong values.

Usage: flux.py --server PATH; `./dev bramble` brings what it needs. Flux' own controllers for
sources and releases read what `kubectl apply -k` gives them, and the chart out of a registry.
"""

import contextlib
import json
import os
import re
import shutil

import yaml

from kubelet import bramble, pods_of
from plane import chart, sp
from pods import server_argument
from registry import Registry

EXAMPLES = os.path.join(chart.ROOT, "deploy", "flux")


class Follower:
    """A cluster in which Flux follows one of the examples."""

    def __init__(self, plane, kubelet, example):
        self.plane, self.kubelet, self.folder = plane, kubelet, plane.folder
        plane.define("flux")
        self.registry = Registry(self.folder)
        self.files = os.path.join(self.folder, "repository")
        shutil.copytree(os.path.join(EXAMPLES, example), self.files)
        address = f"127.0.0.1:{sp.free_port()}"
        self.controllers = [
            self._start("source-controller", f"--storage-path={self.folder}",
                        f"--storage-adv-addr={address}", f"--storage-addr={address}"),
            self._start("helm-controller", "--max-retry-delay=3s")]

    def close(self):
        for process in [*self.controllers, self.registry.process]:
            process.kill()

    def _start(self, name, *words):
        return sp.Server(chart.tool(name), [
            *words, f"--metrics-addr=127.0.0.1:{sp.free_port()}", "--events-addr=",
            f"--health-addr=127.0.0.1:{sp.free_port()}"], env={
                "KUBECONFIG": self.plane.config, "RUNTIME_NAMESPACE": "flux-system",
                "HOME": self.folder, "PATH": os.environ["PATH"]})

    def push(self, version, source=chart.CHART, place="charts"):
        """What a release of this chart does."""
        chart.helm("package", source, "--version", version, "--destination", self.folder)
        chart.helm("push", os.path.join(self.folder, f"nats-{version}.tgz"),
                   f"oci://{self.registry.address}/{place}", "--plain-http")

    def change(self, changes):
        """A commit to some of the four files, which Flux is told of."""
        for name, change in changes.items():
            path = os.path.join(self.files, name)
            content = chart.read_yaml(path)
            change(content)
            with open(path, "w", encoding="utf-8") as file:
                yaml.safe_dump(content, file)
        self.plane.kubectl("apply", "-k", self.files)

    def configure(self, key, value):
        """A commit to the values of the release, below `config`."""
        def change(release):
            config = release["spec"]["values"]["config"]
            config[key] = value
            if value is None:
                del config[key]
        self.change({"release.yaml": change})

    def release(self):
        return json.loads(self.plane.kubectl("get", "helmrelease", "nats", "-o", "json"))

    def says(self, status, words):
        """Flux has judged the newest values so."""
        def heard():
            release = self.release()
            found = {each["type"]: each for each in release.get("status", {}).get("conditions", [])}
            ready = found.get("Ready", {"status": "", "message": ""})
            return (ready["status"] == status and words in ready["message"] and
                    ready["observedGeneration"] == release["metadata"]["generation"])
        try:
            self.kubelet.wait(heard, f"Flux to say {status}: {words}", 120)
        except AssertionError as error:
            error.add_note(yaml.safe_dump(self.release().get("status", {}).get("conditions")))
            for controller in self.controllers:
                error.add_note(controller.log()[-6000:])
            raise

    # ---- the story ------------------------------------------------------------------------------

    def servers(self):
        return {each["metadata"]["uid"] for each in self.kubelet.api.list("Pod")}

    def follow(self, place, version):
        """The files name this place in the registry, and versions of the chart there."""
        policy = "warn" if place == "old" else "enforce"  # the old chart's pods do not keep to it

        def set_repository(repository):
            address = f"oci://{self.registry.address}/{place}"
            repository["spec"].update(insecure=True, url=re.sub(
                r"^.*?/(charts|old)", address, repository["spec"]["url"]))

        def set_version(release):
            if "chart" in release["spec"]:
                release["spec"]["chart"]["spec"]["version"] = version

        def set_policy(namespace):
            namespace["metadata"]["labels"] = {
                f"pod-security.kubernetes.io/{policy}": "restricted"}
        self.change({"repository.yaml": set_repository, "release.yaml": set_version,
                     "namespace.yaml": set_policy})

    def service(self):
        """Another one after it was made anew."""
        return self.plane.kubectl("get", "service", "nats", "-o", "jsonpath={.metadata.uid}")

    def tell(self, source, begins_with_old):
        """`source` is the object that Flux looks for new charts with."""
        self.push("0.1.0")
        if begins_with_old:
            self.plane.define("prometheus")  # only the upstream release needs them
            self.push("1.3.16", chart.old_chart(self.folder, "core.yaml"), "old")
            self.follow("old", "1.3.16")
            self.kubelet.wait(lambda: self.kubelet.ready() == sorted(pods_of("")), "the old ones")
            self.says("True", "succeeded")
            service = self.service()
        self.follow("charts", ">=0.1.0 <1.0.0")
        self.kubelet.wait(lambda: self.kubelet.ready() == sorted(pods_of("-disk")),
                          "three servers, and the box")
        self.says("True", "succeeded")
        if begins_with_old:
            assert self.service() == service, "the Service was made anew"
            history = [each["chartVersion"] for each in self.release()["status"]["history"]]
            assert history[-1] == "1.3.16" and len(history) > 1, history
        before = self.servers()
        for wrong in ("clutser", "jetstrem", "monitr"):
            self.configure(wrong, {"enabled": True})
            self.says("False", wrong)
            self.configure(wrong, None)
        self.configure("merge", {"max_payload": 2048})
        self.says("True", "succeeded")
        self.push("0.2.0")
        self.plane.kubectl("annotate", source, "reconcile.fluxcd.io/requestedAt=now")
        self.kubelet.wait(lambda: self.release()["status"]["history"][0]["chartVersion"]
                          .startswith("0.2.0"), "the new chart")
        self.says("True", "succeeded")
        assert self.servers() == before, "a pod was replaced that had no reason to be"


def main():
    for example, source in (("classic", "helmchart/nats-nats"), ("oci", "ocirepository/rubus")):
        with bramble("nats", server_argument()) as (plane, kubelet):
            with contextlib.closing(Follower(plane, kubelet, example)) as follower:
                follower.tell(source, begins_with_old=example == "classic")
        begin = "taken over from the old chart" if example == "classic" else "installed"
        print(f"deploy/flux/{example}: {begin}, three wrong values refused with the place, "
              "changed, and a new chart taken; no pod was replaced", flush=True)


if __name__ == "__main__":
    main()
