#!/usr/bin/env python3
"""Every value reaches the manifests, and what is no value is refused with its path.

The real Helm renders the chart. For each leaf of values.yaml there is a sentinel, a value that
nothing else has; it must be found in what is rendered. Where there can be none (yes or no),
changing the value must change what is rendered.
"""

import copy
import os
import re
import unittest

import yaml

import chart
from chart import CHART, Refused, leaves, put, render, template

VALUES = chart.read_yaml(os.path.join(CHART, "values.yaml"))

# All parts are on, so that every leaf has something to act on.
ALL_ON = """
tlsCA: {enabled: true, secretName: ca}
config:
  cluster:
    enabled: true
    routeURLs: {user: route, password: secret}
    tls: {enabled: true, secretName: one}
  jetstream: {enabled: true, memoryStore: {enabled: true}}
  nats: {tls: {enabled: true, secretName: two}}
  leafnodes: {enabled: true, tls: {enabled: true, secretName: three}}
container: {image: {repository: mirror/rubus}}
promExporter: {enabled: true, podMonitor: {enabled: true}}
networkPolicy: {enabled: true}
"""
# Leaves that take no plain text: what they are set to, around the sentinel.
SHAPED = {
    "global.labels": lambda text: {text: text},
    "global.image.pullSecretNames": lambda text: [text],
    "container.env": lambda text: {"NAME": text},
    "natsBox.container.env": lambda text: {"NAME": text},
    "container.resources": lambda text: {"limits": {text: "1"}},
    "natsBox.container.resources": lambda text: {"limits": {text: "1"}},
    "config.merge": lambda text: {"server_tags": text},
    "service.merge": lambda text: {"spec": {"type": text}},
    "podTemplate.merge": lambda text: {"spec": {"nodeName": text}},
    "podTemplate.topologySpreadConstraints": lambda text: {text: {"maxSkew": 1}},
    "promExporter.podMonitor.labels": lambda text: {"release": text},
    "natsBox.contexts.default.merge": lambda text: {"description": text},
    "networkPolicy.clientsFrom": lambda text: [{"podSelector": {"matchLabels": {"a": text}}}],
    "networkPolicy.monitoringFrom": lambda text: [{"podSelector": {"matchLabels": {"a": text}}}],
    "config.jetstream.fileStore.dir": lambda text: "/" + text,
}
# What is looked for instead of the value itself.
SHOWN = {
    "config.jetstream.fileStore.maxSize": ("12345", "max_file_store: 12345"),
    "config.jetstream.memoryStore.maxSize": ("12345", "max_memory_store: 12345"),
    "config.jetstream.fileStore.pvc.size": ("77Gi", 'storage: "77Gi"'),
    "config.cluster.replicas": (7, "replicas: 7"),
    "global.image.pullPolicy": ("Never", "imagePullPolicy: Never"),
    "container.image.pullPolicy": ("Always", "imagePullPolicy: Always"),
    "natsBox.container.image.pullPolicy": ("Always", "imagePullPolicy: Always"),
}
# Read only where a cluster is asked: upgrade_test.py has it.
ASKS_THE_CLUSTER = {"config.jetstream.leaveStreamsBehind", "config.cluster.lowerReplicasTo"}


def template_text(name):
    """What stands in a definition of the chart's checks."""
    with open(os.path.join(CHART, "templates", "_checks.tpl"), encoding="utf-8") as file:
        return file.read().split(f'define "rubus.{name}" -}}}}')[1].split("{{- end }}")[0]


def sentinel(path, value, number):
    """(what to set, what to find) or, for yes and no, (what to set, None)."""
    name = ".".join(path)
    if name in SHOWN:
        return SHOWN[name]
    if isinstance(value, bool):
        return not value, None
    if isinstance(value, int):
        return 54300 + number, str(54300 + number)
    text = f"sentinel{number}x"
    return SHAPED.get(name, lambda text: text)(text), text


class Values(unittest.TestCase):
    def render_with(self, settings):
        values = yaml.safe_load(ALL_ON)
        for path, value in settings.items():
            put(values, path, value)
        # The password of the system user is new each time.
        return re.sub(r"  password: \S+={0,2}\n", "", template(values), count=1)

    def test_every_leaf_of_the_values_reaches_the_manifests(self):
        usual = self.render_with({})
        current = dict(leaves(VALUES)) | dict(leaves(yaml.safe_load(ALL_ON)))
        sentinels = {path: sentinel(path, value, number)
                     for number, (path, value) in enumerate(current.items())
                     if ".".join(path) not in ASKS_THE_CLUSTER}
        # All at once; some go before others (a digest before a tag), which then are tried alone.
        together = self.render_with({path: wanted for path, (wanted, found) in sentinels.items()
                                     if found is not None})
        for path, (wanted, found) in sentinels.items():
            if found is None:
                self.assertTrue(self.render_with({path: wanted}) != usual,
                                f"{'.'.join(path)}: the same with and without it")
                continue
            self.assertFalse(found in usual, f"{found} of {'.'.join(path)} is there anyway")
            if found not in together:
                self.assertTrue(found in self.render_with({path: wanted}),
                                f"{'.'.join(path)} has no effect")

    def test_the_schema_knows_the_values_and_nothing_else(self):
        schema = chart.read_json(os.path.join(CHART, "values.schema.json"))
        passing = {f"#/$defs/{name}" for name in ("elsewhere", "former", "idle", "moot", "notYet")}

        def names(rule, path):
            rule = {**rule, **(schema["$defs"][rule["$ref"].split("/")[-1]] if "$ref" in rule
                               else {})}
            for key, below in rule.get("properties", {}).items():
                if below.get("$ref") not in passing:
                    yield path + (key,)
                    yield from names(below, path + (key,))

        def keys(values, path):
            for key, below in values.items():
                yield path + (key,)
                if isinstance(below, dict):
                    yield from keys(below, path + (key,))

        # Not values of the chart: what a parent sets, what the old chart's documentation says, and
        # what is inside resources.
        free = re.compile(r"enabled$|.*\.image\.resources|.*\.resources\.|natsBox\.contexts\.")
        known = {".".join(path) for path in names(schema, ())}
        written = {".".join(path) for path in keys(VALUES, ())}
        self.assertEqual([name for name in sorted(known ^ written) if not free.match(name)], [])

    def test_a_typo_anywhere_is_refused_with_its_path(self):
        parents = {path[:-1] for path, _ in leaves(VALUES)}
        free = {("global",), ("natsBox", "contexts")}
        values = {}
        for path in parents - free:
            put(values, path + ("tpyo",), 1)
        with self.assertRaises(Refused) as refused:
            template(values)
        for path in parents - free:
            self.assertIn(f"at '/{'/'.join(path)}': additional properties 'tpyo' not allowed"
                          .replace("'/'", "''"), str(refused.exception))

    def test_a_misplaced_key_is_refused_with_the_place_where_it_belongs(self):
        table = yaml.safe_load(template_text("elsewhere"))
        self.assertGreater(len(table), 30)
        values = {}
        for wrong in table:
            put(values, wrong.split("."), {"limits": {"cpu": "1"}})
        with self.assertRaises(Refused) as refused:
            template(values)
        for wrong, right in table.items():
            self.assertIn(f"{wrong} is not a value of this chart; use {right} instead",
                          str(refused.exception))

    def test_the_values_file_of_the_former_chart_is_taken_as_it_is(self):
        former = chart.read_yaml(os.path.join(chart.ROOT, "tests", "deploy", "old_chart",
                                              "values.yaml"))
        former["natsBox"]["container"]["image"]["tag"] = None
        kinds = {key: each for key, each in render(former).items() if key[0] != "Secret"}
        self.assertEqual(kinds, {key: each for key, each in render({
            "natsBox": {"container": {"image": {"tag": None}}}}).items() if key[0] != "Secret"})

    def test_what_only_the_former_chart_has_a_place_for_is_refused_unless_it_is_empty(self):
        paths = yaml.safe_load(template_text("former"))
        values = {"natsBox": {"contexts": {"mine": {"creds": {"secretName": "s"}}}}}
        for path in paths:
            put(values, path.split("."), {"a": [{"b": "c"}]})
        with self.assertRaises(Refused) as refused:
            template(values)
        for path in paths:
            self.assertIn(f"{path} belongs to the nats chart", str(refused.exception))
        self.assertIn("natsBox.contexts.mine takes only merge", str(refused.exception))

    def test_resources_of_the_box_work_where_the_old_documentation_puts_them(self):
        limits = {"limits": {"memory": "99Mi"}}
        objects = render({"natsBox": {"container": {"image": {"resources": limits}}}})
        container = objects["Deployment", "nats-box"]["spec"]["template"]["spec"]["containers"][0]
        self.assertEqual(container["resources"], limits)
        both = {"natsBox": {"container": {"resources": limits, "image": {"resources": limits}}}}
        with self.assertRaisesRegex(Refused, "are both set: keep only the first"):
            template(both)

    def test_nats_is_the_server_of_this_chart_and_any_other_image_is_literal(self):
        def image(**of):
            stateful_set = chart.only(render({"container": {"image": of}}), "StatefulSet")
            return stateful_set["spec"]["template"]["spec"]["containers"][0]["image"]
        about = chart.read_yaml(os.path.join(CHART, "Chart.yaml"))
        own = f"{about['annotations']['rubus/image']}:{about['appVersion']}"
        self.assertEqual(image(), own)
        self.assertEqual(image(repository="nats", tag="2.11.10-alpine"), own)
        self.assertEqual(image(repository="mirror/rubus"), f"mirror/rubus:{about['appVersion']}")
        self.assertEqual(image(repository="r", tag=1.5, registry="host"), "host/r:1.5")
        self.assertEqual(image(repository="r", tag="1", digest="sha256:ab"), "r@sha256:ab")

    def test_the_chart_has_the_version_of_the_server(self):
        with open(os.path.join(chart.ROOT, "io", "version.h"), encoding="ascii") as file:
            version = re.search(r'own_version\[\] = "(.*)"', file.read()).group(1)
        about = chart.read_yaml(os.path.join(CHART, "Chart.yaml"))
        self.assertEqual((about["version"], about["appVersion"]), (version, version))

    def test_what_rubus_cannot_do_is_refused_when_it_is_asked_for(self):
        for part in ("websocket", "mqtt", "gateway", "resolver", "profiling"):
            with self.subTest(part):
                render({"config": {part: {"enabled": False}}})
                with self.assertRaisesRegex(Refused, f"config.{part}.enabled: Rubus does not"):
                    template({"config": {part: {"enabled": True}}})

    def test_without_the_schema_nonsense_is_refused_all_the_same(self):
        unchecked = ["--skip-schema-validation"]
        values = yaml.safe_load(ALL_ON)
        for path, value, words in (
                (("config", "jetstream", "fileStore", "pvc", "size"), "5GB", "is not a size"),
                (("config", "cluster", "routeURLs", "password"), "", "or neither"),
                (("config", "nats", "tls", "secretName"), "", "config.nats.tls.secretName")):
            with self.subTest(path):
                wrong = copy.deepcopy(values)
                put(wrong, path, value)
                with self.assertRaisesRegex(Refused, words):
                    template(wrong, extra=unchecked)


if __name__ == "__main__":
    unittest.main()
