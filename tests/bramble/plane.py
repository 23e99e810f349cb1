"""The control plane of the bramble: etcd, and Kubernetes' API server, controllers and scheduler.

They run as processes beside the test, on ports of their own, with their files in one folder. `Api`
is what asks them, for one namespace.
"""

import http.client
import json
import os
import select
import ssl
import subprocess
import sys
import threading

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "deploy"))
import chart  # noqa: E402
from pods import sp  # noqa: E402

# Where the API server keeps objects of a kind; cluster-wide ones have no namespace.
PLACES = {
    "ConfigMap": "api/v1/namespaces/{}/configmaps",
    "EndpointSlice": "apis/discovery.k8s.io/v1/namespaces/{}/endpointslices",
    "Lease": "apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases",
    "Node": "api/v1/nodes",
    "PersistentVolume": "api/v1/persistentvolumes",
    "PersistentVolumeClaim": "api/v1/namespaces/{}/persistentvolumeclaims",
    "Pod": "api/v1/namespaces/{}/pods",
    "Secret": "api/v1/namespaces/{}/secrets",
    "ServiceAccount": "api/v1/namespaces/{}/serviceaccounts",
}


class Problem(Exception):
    """What the API server would not do, and why."""


class Api:
    """What a kubelet asks."""

    def __init__(self, url, authority, token, namespace):
        self.url, self.token, self.namespace = url, token, namespace
        self.tls = ssl.create_default_context(cafile=authority)
        self.local = threading.local()  # one connection per thread

    def ask(self, method, kind, *names, body=None):
        path = "/".join([PLACES[kind].format(self.namespace), *names])
        media = "strategic-merge-patch+json" if method == "PATCH" else "json"
        connection = vars(self.local).pop("connection", None)
        if connection and connection.sock and select.select([connection.sock], [], [], 0)[0]:
            connection.close()  # the server has ended an idle connection; the request opens another
        connection = connection or http.client.HTTPSConnection(
            self.url.removeprefix("https://"), timeout=30, context=self.tls)
        connection.request(method, f"/{path}", json.dumps(body) if body else None, {
            "Authorization": f"Bearer {self.token}", "Content-Type": f"application/{media}"})
        answer = connection.getresponse()
        text = answer.read().decode()
        self.local.connection = connection
        if answer.status >= 300:
            raise Problem(f"{method} {path}: {text}")
        return json.loads(text)

    def list(self, kind):
        return self.ask("GET", kind)["items"]

    def get(self, kind, name):
        return self.ask("GET", kind, name)

    def create(self, kind, name, **fields):
        self.ask("POST", kind, body={"metadata": {"name": name}, **fields})

    def tell_status(self, kind, name, status):
        self.ask("PATCH", kind, name, "status", body={"status": status})


def is_ready(each):
    """A pod or a node."""
    return any(condition["type"] == "Ready" and condition["status"] == "True"
               for condition in each.get("status", {}).get("conditions", []))


def is_leaving(pod):
    return "deletionTimestamp" in pod["metadata"]


class Plane:
    """A context manager; `folder` is for its files, `namespace` for what the test installs."""

    def __init__(self, folder, namespace):
        self.folder, self.namespace, self.processes = folder, namespace, []
        self.config, self.token = os.path.join(folder, "kubeconfig"), os.urandom(16).hex()
        self.url = f"https://127.0.0.1:{sp.free_port()}"
        self.authority = os.path.join(folder, "certificates", "apiserver.crt")
        self.api = None

    def __enter__(self):
        try:
            self._start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for process in reversed(self.processes):
            process.kill()

    def _run(self, name, **options):
        words = [f"--{key.replace('_', '-')}={value}" for key, value in options.items()]
        self.processes.append(sp.Server(chart.tool(name), words))
        return self.processes[-1]

    def _start(self):
        key, users = (os.path.join(self.folder, name) for name in ("accounts.key", "users"))
        subprocess.run(["openssl", "genrsa", "-out", key, "2048"], check=True, capture_output=True)
        with open(users, "w", encoding="ascii") as file:
            file.write(f"{self.token},admin,admin,system:masters\n")
        store, peers = (f"http://127.0.0.1:{sp.free_port()}" for _ in range(2))
        self._run("etcd", data_dir=os.path.join(self.folder, "etcd"), unsafe_no_fsync="true",
                  listen_client_urls=store, advertise_client_urls=store, listen_peer_urls=peers,
                  initial_advertise_peer_urls=peers, initial_cluster=f"default={peers}")
        server = self._run(
            "kube-apiserver", etcd_servers=store, bind_address="127.0.0.1",
            secure_port=self.url.rsplit(":", 1)[1], cert_dir=os.path.dirname(self.authority),
            token_auth_file=users, authorization_mode="RBAC", service_account_key_file=key,
            service_account_signing_key_file=key, service_cluster_ip_range="10.96.0.0/16",
            service_account_issuer="https://kubernetes.default.svc")
        sp.wait_until(lambda: os.path.exists(self.authority), "the API server's certificate", 60)
        self._write_config()
        sp.wait_until(self._answers, f"the API server:\n{server.log()[-2000:]}", 60)
        self._run("kube-controller-manager", kubeconfig=self.config, secure_port=0,
                  leader_elect="false", service_account_private_key_file=key,
                  root_ca_file=self.authority, flex_volume_plugin_dir=self.folder)
        # Scheduler 1.34 can retry a pod before its own cache shows the claim as bound, and then
        # parks it for five minutes (kubernetes/kubernetes#93552). Back off first, and park briefly.
        self._run("kube-scheduler", kubeconfig=self.config, secure_port=0, leader_elect="false",
                  feature_gates="SchedulerPopFromBackoffQ=false",
                  pod_max_in_unschedulable_pods_duration="5s")
        self.api = Api(self.url, self.authority, self.token, self.namespace)
        self.kubectl("create", "namespace", self.namespace)
        for name, is_default in (("seaweedfs", "true"), ("local-path", "false")):
            self.kubectl("create", "-f", "-", given=json.dumps({
                "apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {
                    "name": name, "annotations": {
                        "storageclass.kubernetes.io/is-default-class": is_default}},
                "provisioner": "bramble/disk", "allowVolumeExpansion": True}))

    def define(self, product):
        """Installs the custom resource definitions of "flux" or "prometheus"."""
        self.kubectl("apply", "--server-side", "-f", os.path.join(chart.TOOLS, "crds", product))
        # `kubectl wait` fails at once for a definition that has no condition yet.
        sp.wait_until(lambda: all(each["status"].get("conditions") for each in json.loads(
            self.kubectl("get", "crd", "-o", "json"))["items"]), "the definitions' conditions")
        self.kubectl("wait", "--for=condition=Established", "crd", "--all")

    def describe(self):
        """What explains a pod that does not start."""
        taints = "custom-columns=NODE:.metadata.name,TAINTS:.spec.taints[*].key"
        events = self.kubectl("get", "events", "--sort-by=.metadata.creationTimestamp")
        return "\n".join([self.kubectl("get", "statefulsets,jobs,pods,pvc,pv", "-o", "wide"),
                          self.kubectl("get", "nodes", "-o", taints), *events.splitlines()[-40:]])

    def restrict(self):
        """From now on, pods must keep to the strictest policy that Kubernetes has."""
        self.kubectl("label", "namespace", self.namespace,
                     "pod-security.kubernetes.io/enforce=restricted")

    def _write_config(self):
        """In the form that kubectl, Helm and the controllers read."""
        with open(self.config, "w", encoding="ascii") as file:
            json.dump({
                "apiVersion": "v1", "kind": "Config", "current-context": "bramble",
                "clusters": [{"name": "bramble", "cluster": {
                    "server": self.url, "certificate-authority": self.authority}}],
                "users": [{"name": "admin", "user": {"token": self.token}}],
                "contexts": [{"name": "bramble", "context": {
                    "cluster": "bramble", "user": "admin", "namespace": self.namespace}}]}, file)

    def _answers(self):
        try:
            return "ok" in self.kubectl("get", "--raw=/readyz")
        except AssertionError:
            return False

    def kubectl(self, *words, given=None):
        """What it prints."""
        done = subprocess.run([chart.tool("kubectl"), *words], input=given, capture_output=True,
                              text=True, check=False, timeout=120,
                              env={"KUBECONFIG": self.config, "HOME": self.folder})
        assert done.returncode == 0, f"kubectl {' '.join(words)}: {done.stderr}"
        return done.stdout
