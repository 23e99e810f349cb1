"""The chart as the tests see it: rendered by the real Helm, read as objects."""

import json
import os
import shutil
import subprocess
import tempfile

import yaml

ROOT = os.path.normpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", ".."))
CHART = os.path.join(ROOT, "deploy", "chart")

# What the user of the chart "nats" has in his release.yaml, and gets by changing its source.
USER_VALUES = """
config:
  cluster: {enabled: true, replicas: 3}
  jetstream:
    enabled: true
    fileStore: {pvc: {size: 5Gi, storageClassName: seaweedfs}}
  monitor: {enabled: true, port: 8222}
container:
  image: {repository: nats, tag: 2.11.10-alpine}
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {cpu: 200m, memory: 256Mi}
promExporter: {enabled: true, port: 7777, podMonitor: {enabled: true}}
natsBox: {enabled: true}
"""

CORE_VALUES = {"config": {"cluster": {"enabled": True}}}


TOOLS = os.environ.get("RUBUS_TOOLS") or os.path.expanduser("~/.cache/rubus")


def tool(name):
    for path in (os.path.join(TOOLS, "bin", name), shutil.which(name)):
        if path and os.access(path, os.X_OK):
            return path
    raise AssertionError(f"no {name}; run tests/deploy/setup.sh")


class Refused(Exception):
    """What Helm said when it would not."""


def helm(*arguments, values=None, environment=None):
    """Runs Helm with `values` (text or a dictionary) as its values file."""
    command = [tool("helm"), *arguments]
    with tempfile.TemporaryDirectory() as home:
        if values is not None:
            text = values if isinstance(values, str) else yaml.safe_dump(values)
            path = os.path.join(home, "values.yaml")
            with open(path, "w", encoding="utf-8") as file:
                file.write(text)
            command += ["--values", path]
        done = subprocess.run(
            command, capture_output=True, text=True, check=False, timeout=120,
            # Helm runs briefly and spends a quarter of that time collecting garbage.
            env={"HOME": home, "PATH": os.environ["PATH"], "GOGC": "off", **(environment or {})})
    if done.returncode != 0:
        raise Refused(done.stderr)
    return done.stdout


def template(values=None, release="nats", namespace="messaging", extra=()):
    return helm("template", release, CHART, "--namespace", namespace, *extra,
                values=values if values is not None else {})


def old_chart(folder, name):
    """What nats 1.3.16 made of its values, as a chart in a new folder below this one."""
    place = tempfile.mkdtemp(dir=folder)
    os.mkdir(os.path.join(place, "templates"))
    with open(os.path.join(place, "Chart.yaml"), "w", encoding="ascii") as file:
        file.write("apiVersion: v2\nname: nats\nversion: 1.3.16\n")
    shutil.copy(os.path.join(ROOT, "tests", "deploy", "old_chart", name),
                os.path.join(place, "templates"))
    return place


def objects_of(text):
    """(kind, name) -> object."""
    found = {}
    for each in yaml.load_all(text, yaml.CSafeLoader):
        if each:
            key = (each["kind"], each["metadata"]["name"])
            assert key not in found, f"twice: {key}"
            found[key] = each
    return found


def render(values=None, **options):
    return objects_of(template(values, **options))


def only(objects, kind):
    """The one object of a kind."""
    found = [each for (its_kind, _), each in objects.items() if its_kind == kind]
    assert len(found) == 1, f"{len(found)} objects are of kind {kind}"
    return found[0]


def pod_spec(objects, kind="StatefulSet"):
    return only(objects, kind)["spec"]["template"]["spec"]


def container(objects, kind="StatefulSet"):
    return pod_spec(objects, kind)["containers"][0]


def server_config(stateful_set):
    """The part of the configuration that belongs to a pod of this set."""
    template_ = stateful_set["spec"]["template"]
    return template_["metadata"]["annotations"]["rubus/config"]


def live_config(objects):
    """The part that running servers take when it changes."""
    found, = [each for (kind, name), each in objects.items()
              if kind == "Secret" and name.endswith("-live")]
    return found["stringData"]["live.conf"]


def read_yaml(path):
    with open(path, encoding="utf-8") as file:
        return yaml.load(file, yaml.CSafeLoader)


def read_json(path):
    with open(path, encoding="utf-8") as file:
        return json.load(file)


def leaves(value, path=()):
    """(path, value) of whatever is no map, or an empty one."""
    if isinstance(value, dict) and value:
        for key, below in value.items():
            yield from leaves(below, path + (key,))
    else:
        yield path, value


def put(values, path, value):
    """Sets what stands at a path, making the maps on the way."""
    for key in path[:-1]:
        values = values.setdefault(key, {})
    values[path[-1]] = value
