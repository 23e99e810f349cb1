"""What Helm needs of a Kubernetes API server: objects, and the rules on what of them may change.

Objects are kept in memory, nothing acts on them. The rules are those that the chart "nats" runs
into: the volumes of a StatefulSet are fixed, a volume may only grow, selectors stay.
"""

import base64
import copy
import http.server
import json
import threading
import urllib.parse
import uuid

import yaml

# group and version, plural, kind
RESOURCES = (
    ("v1", "configmaps", "ConfigMap"), ("v1", "secrets", "Secret"), ("v1", "services", "Service"),
    ("v1", "pods", "Pod"), ("v1", "persistentvolumeclaims", "PersistentVolumeClaim"),
    ("v1", "serviceaccounts", "ServiceAccount"),
    ("apps/v1", "statefulsets", "StatefulSet"), ("apps/v1", "deployments", "Deployment"),
    ("batch/v1", "jobs", "Job"), ("rbac.authorization.k8s.io/v1", "roles", "Role"),
    ("rbac.authorization.k8s.io/v1", "rolebindings", "RoleBinding"),
    ("policy/v1", "poddisruptionbudgets", "PodDisruptionBudget"),
    ("monitoring.coreos.com/v1", "podmonitors", "PodMonitor"),
    ("monitoring.coreos.com/v1", "prometheusrules", "PrometheusRule"),
    ("monitoring.coreos.com/v1", "prometheuses", "Prometheus"),
)
MAY_CHANGE = {"replicas", "ordinals", "template", "updateStrategy", "revisionHistoryLimit",
              "persistentVolumeClaimRetentionPolicy", "minReadySeconds"}


def size_of(quantity):
    units = {"Ki": 1 << 10, "Mi": 1 << 20, "Gi": 1 << 30, "Ti": 1 << 40}
    return int(quantity[:-2]) * units[quantity[-2:]] if quantity[-2:] in units else int(quantity)


def size_asked(claim):
    return claim["spec"]["resources"]["requests"]["storage"]


def forbidden_change(old, new):
    """Why the API server refuses to turn `old` into `new`, in its words, or None."""
    kind, was, now = new["kind"], old.get("spec", {}), new.get("spec", {})
    if kind == "StatefulSet":
        for field in set(was) | set(now):
            if field not in MAY_CHANGE and was.get(field) != now.get(field):
                return ("spec: Forbidden: updates to statefulset spec for fields other than "
                        f"{sorted(MAY_CHANGE)} are forbidden")
    if kind == "Deployment" and was["selector"] != now["selector"]:
        return "spec.selector: Invalid value: field is immutable"
    if kind == "Service" and was.get("clusterIP") != now.get("clusterIP"):
        return "spec.clusterIPs[0]: Invalid value: may not change once set"
    if kind == "PersistentVolumeClaim":
        before, after = (copy.deepcopy(each) for each in (was, now))
        sizes = [each["resources"].pop("requests")["storage"] for each in (before, after)]
        after.setdefault("storageClassName", before.get("storageClassName"))
        before.setdefault("storageClassName", None)
        if before != after:
            return "spec: Forbidden: spec is immutable after creation except resources.requests"
        if size_of(sizes[1]) < size_of(sizes[0]):
            return "spec.resources.requests.storage: Forbidden: field can not be less than before"
    return None


def conflict(old, new):
    """Why Helm's server-side apply is refused: it changes a size that somebody else has set."""
    others = [each["manager"] for each in old["metadata"].get("managedFields", [])]
    if not others or size_asked(old) == size_asked(new):
        return None
    return f'conflict with "{others[0]}": .spec.resources.requests.storage'


class ApiServer:
    """`objects` maps (kind, name) to what is there; kinds in `refuses` are refused when written."""

    def __init__(self):
        self.objects = {}
        self.refuses = set()
        self.version = 0
        self.lock = threading.Lock()
        handler = type("Handler", (Handler,), {"api": self})
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        self.url = f"http://127.0.0.1:{self.server.server_address[1]}"

    def close(self):
        self.server.shutdown()
        self.server.server_close()

    def add(self, new):
        """An object that is none of Helm's."""
        self.write(new["kind"], new["metadata"]["name"], new)

    def write(self, kind, name, new):
        """(status, body)"""
        if kind in self.refuses:
            return problem(422, "Invalid", f"{kind} {name} is invalid: refused by a test")
        old = self.objects.get((kind, name))
        reason = forbidden_change(old, new) if old else None
        if reason:
            return problem(422, "Invalid", f'{kind} "{name}" is invalid: {reason}')
        self.version += 1
        kept = old["metadata"] if old else {"uid": str(uuid.uuid4()),
                                            "creationTimestamp": "2026-01-01T00:00:00Z"}
        if "managedFields" in kept:
            new["metadata"].setdefault("managedFields", kept["managedFields"])
        if old and "status" in old:
            new.setdefault("status", old["status"])
        new["metadata"].update({key: kept[key] for key in ("uid", "creationTimestamp")},
                               resourceVersion=str(self.version))
        self.objects[kind, name] = new
        return (200 if old else 201), new


def problem(code, reason, message):
    return code, {"kind": "Status", "apiVersion": "v1", "status": "Failure", "code": code,
                  "reason": reason, "message": message}


def merge(old, patch):
    """A JSON merge patch."""
    if not isinstance(patch, dict):
        return patch
    merged = dict(old) if isinstance(old, dict) else {}
    for key, value in patch.items():
        if value is None:
            merged.pop(key, None)
        else:
            merged[key] = merge(merged.get(key), value)
    return merged


def fields(data):
    """(number, bytes or integer) of a message in protocol buffers."""
    def number(at):
        value = shift = 0
        while True:
            value |= (data[at] & 0x7F) << shift
            at, shift = at + 1, shift + 7
            if data[at - 1] < 0x80:
                return value, at
    at = 0
    while at < len(data):
        key, at = number(at)
        value, at = number(at)
        if key & 7 == 2:
            value, at = data[at:at + value], at + value
        yield key >> 3, value


def read_body(data):
    """An object as sent. Helm writes its own records, which are Secrets, as protocol buffers."""
    if not data.startswith(b"k8s\0"):
        return yaml.load(data, yaml.CSafeLoader)
    secret = list(fields(dict(fields(data[4:]))[2]))
    metadata = list(fields(dict(secret)[1]))
    entries = [dict(fields(value)) for number, value in secret if number == 2]
    labels = [dict(fields(value)) for number, value in metadata if number == 11]
    return {"apiVersion": "v1", "kind": "Secret", "type": dict(secret)[3].decode(),
            "metadata": {"name": dict(metadata)[1].decode(),
                         "labels": {each[1].decode(): each[2].decode() for each in labels}},
            "data": {each[1].decode(): base64.b64encode(each[2]).decode() for each in entries}}


def discovery(path):
    """The documents by which a client learns what there is; None for any other path."""
    groups = sorted({version for version, _, _ in RESOURCES if "/" in version})
    if path == "/version":
        return {"major": "1", "minor": "34", "gitVersion": "v1.34.0"}
    if path == "/api":
        return {"kind": "APIVersions", "versions": ["v1"]}
    if path == "/apis":
        return {"kind": "APIGroupList", "apiVersion": "v1", "groups": [
            {"name": each.split("/")[0], "versions": [version], "preferredVersion": version}
            for each in groups
            for version in ({"groupVersion": each, "version": each.split("/")[1]},)]}
    version = path.removeprefix("/apis/").removeprefix("/api/")
    if version in {"v1", *groups}:
        return {"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": version,
                "resources": [
                    {"name": plural, "singularName": kind.lower(), "namespaced": True, "kind": kind,
                     "verbs": ["get", "list", "create", "update", "patch", "delete"]}
                    for its_version, plural, kind in RESOURCES if its_version == version]}
    return None


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1  # one packet for an answer: its second half would wait for an acknowledgement
    api = None

    def log_message(self, *_):
        pass

    def answer(self, status, body):
        text = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def respond(self):
        length = int(self.headers.get("Content-Length") or 0)
        data = self.rfile.read(length)
        body = read_body(data) if data and self.command != "DELETE" else None
        url = urllib.parse.urlsplit(self.path)
        document = discovery(url.path)
        if document:
            return self.answer(200, document)
        words = url.path.strip("/").split("/")
        if "namespaces" in words:
            words = words[words.index("namespaces") + 2:]
        else:
            words = words[2 if words[0] == "api" else 3:]
        kinds = [kind for _, plural, kind in RESOURCES if words and plural == words[0]]
        if not kinds:
            return self.answer(*problem(404, "NotFound", f"the server has no {url.path}"))
        with self.api.lock:
            query = dict(urllib.parse.parse_qsl(url.query))
            name = words[1] if len(words) > 1 else None
            return self.answer(*self.perform(kinds[0], name, query, body))

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = respond

    def perform(self, kind, name, query, body):
        objects = self.api.objects
        if self.command == "POST":
            name = body["metadata"]["name"]
            if (kind, name) in objects:
                return problem(409, "AlreadyExists", f"{kind} {name} already exists")
            return self.api.write(kind, name, body)
        if name is None:
            return 200, {"kind": f"{kind}List", "apiVersion": "v1", "metadata": {},
                         "items": [each for (its_kind, _), each in objects.items()
                                   if its_kind == kind and is_selected(each, query)]}
        if self.command == "PATCH" and "apply" in self.headers["Content-Type"]:
            reason = (kind, name) in objects and conflict(objects[kind, name], body)
            return problem(409, "Conflict", reason) if reason else self.api.write(kind, name, body)
        if (kind, name) not in objects:
            return problem(404, "NotFound", f'{kind} "{name}" not found')
        if self.command == "GET":
            return 200, objects[kind, name]
        if self.command == "DELETE":
            return 200, objects.pop((kind, name))
        if self.command == "PATCH":
            body = merge(objects[kind, name], body)
        return self.api.write(kind, name, body)


def is_selected(each, query):
    labels = each["metadata"].get("labels", {})
    wanted = [word.split("=") for word in query.get("labelSelector", "").split(",") if word]
    return all(labels.get(words[0]) == words[-1] for words in wanted)
