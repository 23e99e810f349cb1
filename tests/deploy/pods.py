"""Plays the pods of rendered manifests with the real server, as a kubelet would.

A pod is a process of its own root, process and network namespace: read-only root, user 65532, no
capabilities, an address on a bridge. It reads the configuration, secrets and volumes that the
manifests give it, at the paths and ports that they name; nothing in them is changed for the test.
Names are looked up in /etc/hosts, where the cluster's Services stand. Needs root, iproute2 and
bubblewrap.
"""

import argparse
import base64
import contextlib
import copy
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time

import chart

sys.path.insert(0, os.path.join(chart.ROOT, "tests", "cluster"))
sys.path.insert(0, os.path.join(chart.ROOT, "tests", "process"))
import server_process as sp  # noqa: E402
from namespaces import inside, ip  # noqa: E402


# The parts of the nats-box image that pods rely on.
BOX_ENVIRONMENT = {"XDG_CONFIG_HOME": "/nsc/.config", "HOME": "/root"}
BOX_FILES = ["--tmpfs", "/nsc", "--symlink", "/usr/bin/env", "/entrypoint.sh"]


def data_of(source):
    """The keys of a ConfigMap or Secret, as text."""
    data = source.get("data") or {}
    if source["kind"] == "Secret":
        data = {key: base64.b64decode(text).decode() for key, text in data.items()}
    return {**data, **source.get("stringData", {})}


def server_argument():
    """PATH of `--server PATH`."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--server", required=True)
    known, _ = parser.parse_known_args()
    return os.path.abspath(known.server)


def write_hosts(path, lines):
    """In place, because pods have the file mounted. A lookup fails if it finds it truncated."""
    with open(os.open(path, os.O_WRONLY | os.O_CREAT, 0o644), "wb") as file:
        text = "\n".join(lines) + "\n"
        file.write(text.ljust(os.path.getsize(path), "\n").encode())


def install(program, path):
    """Links the program to the path, or copies it to another file system."""
    with contextlib.suppress(FileNotFoundError):
        os.unlink(path)
    try:
        os.link(os.path.realpath(program), path)
    except OSError:
        shutil.copy(program, path)


class Network:
    """A bridge, and a namespace with an address for each pod."""

    def __init__(self):
        self.names = []
        self.bridge = self._add("b")
        ip("-n", self.bridge, "link", "add", "bridge", "type", "bridge")
        ip("-n", self.bridge, "link", "set", "bridge", "up")

    def _add(self, suffix):
        name = f"pods{os.getpid()}{suffix}"
        ip("netns", "add", name)
        self.names.append(name)
        ip("-n", name, "link", "set", "lo", "up")
        return name

    def add_pod(self):
        """(namespace, address)"""
        number = len(self.names)
        name, address = self._add(str(number)), f"10.78.0.{number}"
        ip("-n", name, "link", "add", "eth0", "type", "veth", "peer", "name", f"p{number}", "netns",
           self.bridge)
        ip("-n", self.bridge, "link", "set", f"p{number}", "master", "bridge", "up")
        ip("-n", name, "address", "add", f"{address}/24", "dev", "eth0")
        ip("-n", name, "link", "set", "eth0", "up")
        return name, address

    def close(self):
        for name in self.names:
            subprocess.run(["ip", "netns", "del", name], capture_output=True, check=False)


class Pod:
    """One pod of a StatefulSet or Deployment. `objects` is where its secrets are."""

    def __init__(self, name, template, objects, place, server):
        self.name, self.objects, self.place, self.server = name, objects, place, server
        self.metadata, self.spec = template["metadata"], template["spec"]
        self.container = self.spec["containers"][0]
        self.mounts = self.container.get("volumeMounts", [])
        self.namespace, self.address = place.network.add_pod()
        self.folder = os.path.join(place.folder, name)
        self.process, self.given = None, None

    def with_container(self, container):
        """The same pod, running another of its containers."""
        other = copy.copy(self)
        other.container, other.mounts = container, container.get("volumeMounts", [])
        other.process = None
        return other

    # ---- what the pod sees ----------------------------------------------------------------------

    def environment(self):
        """What its processes are given; for those that come later it is that of the first."""
        found = {"PATH": "/usr/bin:/bin:/tools", **self.place.environment}
        if "nats-box" in self.container["image"]:
            found |= BOX_ENVIRONMENT
        for each in self.container.get("env", []):
            source = each.get("valueFrom", {})
            if "fieldRef" in source:
                value = self.field(source["fieldRef"]["fieldPath"])
            elif source:
                kind = "Secret" if "secretKeyRef" in source else "ConfigMap"
                reference, = source.values()
                value = data_of(self.objects[kind, reference["name"]])[reference["key"]]
            else:
                value = re.sub(r"\$\((\w+)\)", lambda word: found[word.group(1)],
                               each.get("value", ""))
            found[each["name"]] = value
        return found

    def volume(self, name):
        """The folder that is mounted. That of a claim outlives the pod."""
        volume = next((each for each in self.spec.get("volumes", []) if each["name"] == name), {})
        claim = volume.get("persistentVolumeClaim", {}).get("claimName", f"{name}-{self.name}")
        is_claimed = not volume or "persistentVolumeClaim" in volume
        path = os.path.join(self.place.folder if is_claimed else self.folder,
                            claim if is_claimed else name)
        os.makedirs(path, exist_ok=True)
        if files := self.files_of(volume):
            sp.write_volume(path, files)
        return path

    def update_volumes(self, objects):
        """What a kubelet does within a minute or two after ConfigMaps or Secrets have changed."""
        self.objects = objects
        for mount in self.mounts:
            self.volume(mount["name"])

    def files_of(self, volume):
        if "projected" in volume:
            return {path: text for source in volume["projected"]["sources"]
                    for path, text in self.files_of(source).items()}
        if "downwardAPI" in volume:
            return {item["path"]: self.field(item["fieldRef"]["fieldPath"])
                    for item in volume["downwardAPI"]["items"]}
        if "configMap" in volume:
            return data_of(self.objects["ConfigMap", volume["configMap"]["name"]])
        if "serviceAccountToken" in volume:
            return {"token": self.objects.token(self.spec["serviceAccountName"])}
        if "secret" not in volume:  # a folder
            return {}
        secret = volume["secret"]  # one that is projected has another word for its name
        return data_of(self.objects["Secret", secret.get("secretName") or secret["name"]])

    def field(self, path):
        """What a pod may know of itself: `metadata.name`, `metadata.annotations['x']`."""
        name, _, key = path.removeprefix("metadata.").partition("['")
        value = {**self.metadata, "name": self.name}[name]
        return value[key.removesuffix("']")] if key else value

    def sandbox(self):
        security = self.spec.get("securityContext", {}) | self.container.get("securityContext", {})
        user = str(security.get("runAsUser", 0))
        # The test's API and S3 servers listen on the host's loopback, which pods cannot reach.
        uses_api = "KUBERNETES_SERVICE_HOST" in str(self.container.get("command"))
        uses_s3 = "rclone" in self.container["image"]
        network = [] if uses_api or uses_s3 else ["ip", "netns", "exec", self.namespace]
        words = [*network, "bwrap", "--ro-bind", "/usr", "/usr",
                 "--symlink", "usr/lib", "/lib", "--symlink", "usr/lib64", "/lib64",
                 "--symlink", "usr/bin", "/bin", "--proc", "/proc", "--dev", "/dev",
                 "--ro-bind", self.place.tools_of(self.container["image"]), "/tools",
                 "--ro-bind", self.place.hosts, "/etc/hosts",
                 "--ro-bind", "/etc/host.conf", "/etc/host.conf"]
        if "python" in self.container["image"]:
            words += ["--ro-bind", *[os.path.realpath(sys.base_prefix)] * 2]
        if "nats-box" in self.container["image"]:
            words += [*BOX_FILES, "--perms", "0700" if user == "0" else "0000", "--dir", "/root",
                      "--chdir", self.container.get("workingDir", "/root")]
        for mount in self.mounts:
            option = "--ro-bind" if mount.get("readOnly") else "--bind"
            words += [option, self.volume(mount["name"]), mount["mountPath"]]
        return words + ["--remount-ro", "/", "--unshare-user", "--unshare-pid", "--as-pid-1",
                        "--uid", user, "--gid", user, "--cap-drop", "ALL", "--die-with-parent"]

    # ---- its life -------------------------------------------------------------------------------

    def start(self):
        os.makedirs(self.folder, exist_ok=True)
        command = self.container.get("command", ["nats-server"]) + self.container.get("args", [])
        self.given = self.environment()
        program, *words = self.sandbox()
        self.process = sp.Server(program, [*words, "--", *command], name=self.name, env=self.given)
        return self

    def has_ended(self):
        return self.process.process.poll() is not None

    def execute(self, *command):
        """`kubectl exec`: what it prints."""
        done = self._run_inside(command)
        if done.returncode != 0:
            raise AssertionError(f"{self.name}: {' '.join(command)}: {done.stdout}{done.stderr}")
        return done.stdout

    def _run_inside(self, command):
        return subprocess.run(
            ["nsenter", "--target", str(self.first_process()), "--user", "--mount", "--pid",
             "--net", "--wd", "--preserve-credentials", "--", *command],
            env=self.given, capture_output=True, text=True, check=False, timeout=60)

    def has_context(self):
        file = os.path.join(self.given["XDG_CONFIG_HOME"], "nats", "context.txt")
        return self._run_inside(["test", "-f", file]).returncode == 0

    def first_process(self):
        """The container's process 1, seen from here: below bwrap, with numbers here and there."""
        process = self.process.pid
        while True:
            with open(f"/proc/{process}/status", encoding="utf-8") as file:
                numbers = re.search(r"^NSpid:(.*)$", file.read(), re.MULTILINE).group(1).split()
            if numbers[1:] and numbers[-1] == "1":
                return process
            with open(f"/proc/{process}/task/{process}/children", encoding="ascii") as file:
                children = file.read().split()
            if not children:
                return process
            process = int(children[0])

    def probe(self, kind):
        """Whether the probe succeeds now, or there is none."""
        if kind not in self.container:
            return not self.has_ended()
        asked = self.container[kind]["httpGet"]
        port = next(each["containerPort"] for each in self.container["ports"]
                    if each["name"] == asked["port"])
        try:
            self.get(port, asked["path"])
            return True
        except OSError:
            return False

    def get(self, port, path):
        status, _, body = inside(self.namespace, lambda: sp.http_get(port, path, self.address))
        if status != 200:
            raise OSError(f"{self.name}: {path}: {status} {body}")
        return body

    def is_ready(self):
        return self.probe("startupProbe") and self.probe("readinessProbe")

    def stop(self):
        """As Kubernetes ends a pod: the hook, then SIGTERM, then, when time is up, SIGKILL."""
        first = self.first_process()
        hook = self.container.get("lifecycle", {}).get("preStop")
        if hook:
            self._run_inside(hook["exec"]["command"])  # may end with the server that it ends
        with contextlib.suppress(ProcessLookupError):  # gone by itself
            os.kill(first, signal.SIGTERM)

    def kill(self):
        """Returns when the container has released its volumes. It can outlive bwrap."""
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if not self.has_ended():
                os.kill(self.first_process(), signal.SIGKILL)
                self.process.process.wait()
        self.process.kill()

    def wait_end(self):
        self.process.wait_exit(self.spec["terminationGracePeriodSeconds"])


class Pods:
    """All pods of the rendered objects, running; a context manager."""

    def __init__(self, objects, server, folder=None):
        self.objects, self.server, self.network = objects, server, Network()
        self.folder = folder or tempfile.mkdtemp(prefix="rubus-pods-")
        self.is_own_folder = folder is None
        self.tools = os.path.join(self.folder, "tools")
        self.hosts = os.path.join(self.folder, "hosts")
        self.servers, self.box, self.environment = [], None, {}
        if secret := objects.get(("Secret", "nats-system")):  # the chart's Job would do this
            secret.setdefault("stringData", {"password": "generated"})

    def __enter__(self):
        try:
            self._start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def _start(self):
        os.makedirs(self.tools, exist_ok=True)
        for name, source in (("nats-server", self.server), ("nats", chart.tool("nats"))):
            install(source, os.path.join(self.tools, name))
        sets = [each for (kind, _), each in self.objects.items() if kind == "StatefulSet"]
        pods = [(f"{each['metadata']['name']}-{place}", each["spec"]["template"])
                for each in sets for place in range(each["spec"]["replicas"])]
        self.servers = [Pod(name, template, self.objects, self, self.server)
                        for name, template in pods]
        boxes = [each for (kind, _), each in self.objects.items() if kind == "Deployment"]
        for each in boxes:
            self.box = Pod(each["metadata"]["name"], each["spec"]["template"], self.objects, self,
                           self.server)
        self._write_hosts()
        for pod in self.servers + ([self.box] if self.box else []):
            pod.start()

    def tools_of(self, _):
        """The programs of an image, for which there is one set here."""
        return self.tools

    def _write_hosts(self):
        """The pods by name, and every Service as the addresses behind it."""
        lines = ["127.0.0.1 localhost"]
        for kind, service in self.objects:
            if kind == "Service":
                for pod in self.servers:
                    lines += [f"{pod.address} {service}", f"{pod.address} {pod.name}.{service}"]
        write_hosts(self.hosts, lines)

    def wait_ready(self):
        """Seconds until all servers were ready."""
        start = time.monotonic()
        for pod in self.servers:
            sp.wait_until(pod.is_ready, f"{pod.name} to be ready; its log:\n{pod.process.log()}")
        if self.box:  # says nothing, but has its contexts when the last of their files is there
            sp.wait_until(self.box.has_context, "the contexts of the box")
        return time.monotonic() - start

    def nats(self, *words):
        """The nats tool in the box, as somebody types it there."""
        return self.box.execute("nats", *words)

    def wait_nats(self, *words):
        """The same, again until it succeeds: streams need a leader."""
        answer = failure = None

        def succeeds():
            nonlocal answer, failure
            try:
                answer = self.nats(*map(str, words))
            except AssertionError as error:
                failure = error
            return answer is not None
        try:
            sp.wait_until(succeeds, f"nats {' '.join(map(str, words))}")
        except AssertionError as error:
            logs = "\n".join(f"{pod.name}:\n{pod.process.log()}" for pod in self.servers)
            raise AssertionError(f"{error}\n{failure}\n{logs}") from None
        return answer

    def metrics(self, place):
        return self.servers[place].get(7777, "/metrics")

    def __exit__(self, *_):
        for pod in self.servers + ([self.box] if self.box else []):
            if pod.process:
                pod.kill()
        self.network.close()
        if self.is_own_folder:
            shutil.rmtree(self.folder, ignore_errors=True)
