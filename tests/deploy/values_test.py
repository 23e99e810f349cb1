#!/usr/bin/env python3
"""Every value reaches the manifests, and what is no value is refused with its path.

The real Helm renders the chart. For each leaf of values.yaml there is a sentinel, a value that
nothing else has; it must be found in what is rendered. Where there can be none (yes or no),
changing the value must change what is rendered.
"""

import base64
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
    routeURLs: {user: route, password: secret, useFQDN: true}
    tls: {enabled: true, secretName: one}
  jetstream: {enabled: true, memoryStore: {enabled: true}, import: {enabled: true, url: u}}
  nats: {tls: {enabled: true, secretName: two}}
  leafnodes: {enabled: true, tls: {enabled: true, secretName: three}}
  websocket:
    {enabled: true, tls: {enabled: true, secretName: four}, ingress: {enabled: true, hosts: [a]}}
  mqtt:
    {enabled: true, tls: {enabled: true, secretName: five}, allowAnonymous: false,
     files: {secretName: six, passwordFile: passwd, aclFile: acl}}
  mqtts: {enabled: true, tls: {secretName: seven}}
  resolver: {enabled: true}
container: {image: {repository: mirror/rubus}}
promExporter: {enabled: true, podMonitor: {enabled: true}}
backup: {enabled: true, url: v, rclone: {remote: "r:s"}}
apply: {url: w, declarations: {$G: {}}}
networkPolicy: {enabled: true}
console: {enabled: true}
serviceAccount: {enabled: true}
natsBox:
  serviceAccount: {enabled: true}
  contexts:
    default: {creds: {secretName: a}, nkey: {secretName: b}, tls: {secretName: c}}
    inline: {nkey: {contents: d}}
"""
# Leaves that take no plain text: what they are set to, around the sentinel.
SHAPED = {
    "global.labels": lambda text: {text: text},
    "global.image.pullSecretNames": lambda text: [text],
    "container.env": lambda text: {"NAME": text},
    "natsBox.container.env": lambda text: {"NAME": text},
    "container.resources": lambda text: {"limits": {text: "1"}},
    "natsBox.container.resources": lambda text: {"limits": {text: "1"}},
    "config.websocket.ingress.hosts": lambda text: [text],
    "config.jetstream.policies": lambda text: [{"stream": text, "durability": "fsync"}],
    "config.jetstream.import.args": lambda text: [text],
    "config.jetstream.import.accounts": lambda text: {text: {}},
    "console.hosts": lambda text: [text],
    "apply.declarations": lambda text: {"$G": {"streams": [{"name": text}]}},
    "apply.declarations.$G": lambda text: {"streams": [{"name": text}]},
    "apply.accounts": lambda text: {"$G": {"NATS_USER": {"valueFrom": {"name": text}}}},
    "apply.args": lambda text: [text],
    "apply.resources": lambda text: {"limits": {text: "1"}},
    "backup.args": lambda text: [text],
    "backup.restoreArgs": lambda text: [text],
    "backup.accounts": lambda text: {text: {}},
    "backup.resources": lambda text: {"limits": {text: "1"}},
    "backup.rclone.env": lambda text: {"NAME": text},
    "backup.rclone.remote": lambda text: text + ":",
    "extraResources": lambda text: [{"kind": "Extra", "metadata": {"name": text}}],
    "config.jetstream.fileStore.pvc.replicaStorageClasses": lambda text: [text],
    "podTemplate.topologySpreadConstraints": lambda text: {text: {"maxSkew": 1}},
    "promExporter.podMonitor.labels": lambda text: {"release": text},
    "networkPolicy.clientsFrom": lambda text: [{"podSelector": {"matchLabels": {"a": text}}}],
    "networkPolicy.monitoringFrom": lambda text: [{"podSelector": {"matchLabels": {"a": text}}}],
    "config.jetstream.fileStore.dir": lambda text: "/" + text,
}
# What is looked for instead of the value itself.
SHOWN = {
    "config.jetstream.fileStore.maxSize": ("12345", "max_file_store: 12345"),
    "config.jetstream.memoryStore.maxSize": ("12345", "max_memory_store: 12345"),
    "config.jetstream.fileStore.pvc.size": ("77Gi", "storage: 77Gi"),
    "config.jetstream.fileStore.pvc.templateSize": ("78Gi", "storage: 78Gi"),
    "config.resolver.pvc.size": ("79Gi", "storage: 79Gi"),
    "backup.deadlineHours": (83, "activeDeadlineSeconds: 298800"),
    "backup.pvc.size": ("80Gi", "storage: 80Gi"),
    "backup.rclone.image.pullPolicy": ("Always", "imagePullPolicy: Always"),
    "config.mqtt.abandonedSessionExpiry": ("81h", 'abandoned_session_expiry: "81h"'),
    "config.mqtt.sysInterval": ("82s", 'sys_interval: "82s"'),
    "config.cluster.replicas": (7, "replicas: 7"),
    "global.image.pullPolicy": ("Never", "imagePullPolicy: Never"),
    "container.image.pullPolicy": ("Always", "imagePullPolicy: Always"),
    "natsBox.container.image.pullPolicy": ("Always", "imagePullPolicy: Always"),
}
# Read only where a cluster is asked: upgrade_test.py has it.
ASKS_THE_CLUSTER = {"config.jetstream.leaveStreamsBehind", "config.cluster.lowerReplicasTo",
                    "promExporter.podMonitor.prometheusNamespace"}
VOLUME_SWITCHES = {("config", "jetstream", *path, "enabled")
                   for path in ((), ("fileStore",), ("fileStore", "pvc"))}
UNSUPPORTED = ("gateway", "profiling")
KEYS = dict(leaves(chart.read_yaml(os.path.join(CHART, "files", "keys.yaml"))))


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
    if path[-1] == "patch":
        return [{"op": "add", "path": f"/{text}", "value": 1}], text
    if value == {} and name not in SHAPED:
        return {text: 1}, text
    return SHAPED.get(name, lambda text: text)(text), text


class Values(unittest.TestCase):
    def render_with(self, settings):
        values = yaml.safe_load(ALL_ON)
        for path, value in settings.items():
            put(values, path, copy.deepcopy(value))
        if settings.keys() & VOLUME_SWITCHES:
            values["config"]["jetstream"]["import"]["enabled"] = False  # it needs volumes
            values["config"]["mqtt"]["enabled"] = values["config"]["jetstream"]["enabled"]
            values["backup"]["enabled"] = values["config"]["jetstream"]["enabled"]
        if settings.get(("config", "jetstream", "enabled")) is False:
            del values["apply"]
        if not values["config"]["websocket"]["enabled"]:
            values["console"]["enabled"] = False
        if not values["config"]["mqtt"]["enabled"]:
            values["config"]["mqtts"]["enabled"] = False
        text = template(values)
        files = re.findall(r"live-\w+\.conf: (\S+)", text)
        return text + "".join(base64.b64decode(each).decode() for each in files)

    def test_every_leaf_of_the_values_reaches_the_manifests(self):
        usual = self.render_with({})
        current = dict(leaves(VALUES)) | dict(leaves(yaml.safe_load(ALL_ON)))
        sentinels = {path: sentinel(path, value, number)
                     for number, (path, value) in enumerate(current.items())
                     if ".".join(path) not in ASKS_THE_CLUSTER
                     and not set(path) & set(UNSUPPORTED)}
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

    def test_every_key_that_has_an_effect_is_in_the_values_file(self):
        written = {path for path, _ in leaves(VALUES)}
        self.assertEqual([path for path, kind in KEYS.items() if path not in written
                          and not re.match("use |any|sidecar", kind)
                          and not set(path) & {"*", "resources", "ports"}], [])

    def test_values_of_charts_without_websocket_still_render(self):
        added = dict(leaves(chart.read_yaml(os.path.join(CHART, "files", "added-defaults.yaml"))))
        self.assertLessEqual(added.items(), dict(leaves(VALUES)).items())
        self.assertEqual(self.render_with(dict.fromkeys(added)), self.render_with({}))
        self.assertIn("config.mqtt.tpyo is not", template({"config": {"mqtt": {"tpyo": 1}}}))

    def test_the_seed_of_a_remote_stays_out_of_the_pod(self):
        seed = "SU" + "A" * 56
        leafnodes = {"enabled": True, "merge": {"remotes": [{"url": "wss://hub", "nkey": seed}]}}
        objects = render({"config": {"leafnodes": leafnodes}})
        self.assertNotIn(seed, str(chart.only(objects, "StatefulSet")))

    def test_a_wildcard_ingress_host_is_no_host_of_the_console(self):
        text = self.render_with({
            ("config", "websocket", "ingress", "hosts"): ["*.example.com", "a.example.org"],
            ("console", "hosts"): ["b.example.com"]})
        self.assertRegex(text, r'console_hosts: \[\s+"b.example.com"\s+"a.example.org"\s+\]')
        self.assertIn("does not open under the wildcard host *.example.com", text)

    def test_a_typo_anywhere_is_refused_with_its_path(self):
        parents = {path[:-1] for path, _ in leaves(VALUES)}
        free = {path for path in parents
                if path + ("*",) in KEYS or path[:-1] == ("service", "ports")}
        values = yaml.safe_load(ALL_ON)
        for path in parents - free:
            put(values, path + ("tpyo",), 1)
        with self.assertRaises(Refused) as refused:
            template(values)
        for path in parents - free:
            self.assertIn(".".join(path + ("tpyo",)) + " is not a value", str(refused.exception))

    def test_a_misplaced_key_is_refused_with_the_place_where_it_belongs(self):
        table = {".".join(path): kind[4:] for path, kind in KEYS.items() if kind.startswith("use ")}
        self.assertGreater(len(table), 30)
        values = yaml.safe_load(ALL_ON)
        for wrong in table:
            put(values, wrong.split("."), {"limits": {"cpu": "1"}})
        with self.assertRaises(Refused) as refused:
            template(values)
        for wrong, right in table.items():
            self.assertIn(f"{wrong} is not a value of this chart; use {right} instead",
                          str(refused.exception))

    def test_a_misplaced_key_that_changes_nothing_gets_a_notice(self):
        stray = {"service": {"type": "ClusterIP"}, "replicaCount": 1, "namespace": "messaging",
                 "ingress": {"enabled": False}}
        text = template(stray)
        self.assertEqual(chart.objects_of(text), render())
        for path in ("service.type", "replicaCount", "namespace", "ingress"):
            self.assertIn(f"{path}: has no effect", text)
        exposing = [{"op": "add", "path": "/spec/type", "value": "NodePort"}]
        for values in ({"service": {"type": "NodePort"}}, {"replicaCount": 3},
                       {"ingress": {"enabled": True}},
                       {"service": {"type": "ClusterIP", "merge": {"spec": {"type": "NodePort"}}}},
                       {"service": {"type": "ClusterIP", "patch": exposing}}):
            with self.assertRaisesRegex(Refused, "is not a value of this chart; use"):
                template(values)

    def test_the_values_file_of_the_former_chart_is_taken_as_it_is(self):
        former = chart.read_yaml(os.path.join(chart.ROOT, "tests", "deploy", "old_chart",
                                              "values.yaml"))
        former["natsBox"]["container"]["image"]["tag"] = None
        self.assertEqual(render(former), render({
            "natsBox": {"container": {"image": {"tag": None}}},
            "podTemplate": {"configChecksumAnnotation": True}}))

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
        self.assertEqual(image(repository="mirror/nats", tag="0.1.0"), "mirror/nats:0.1.0")
        for upstream in ({"repository": "example.invalid/library/nats", "tag": "2.11-alpine"},
                         {"repository": "mirror/nats-server"}, {"registry": "example.invalid"},
                         {"fullImageName": "example.invalid/nats@sha256:ab"},
                         {"repository": "mirror/broker", "tag": "2.10.1"}):
            self.assertEqual(image(**upstream), own)

    def test_the_chart_has_the_version_of_the_server(self):
        with open(os.path.join(chart.ROOT, "io", "version.h"), encoding="ascii") as file:
            version = re.search(r'own_version\[\] = "(.*)"', file.read()).group(1)
        about = chart.read_yaml(os.path.join(CHART, "Chart.yaml"))
        self.assertEqual((about["version"], about["appVersion"]), (version, version))

    def test_what_rubus_cannot_do_is_refused_when_it_is_asked_for(self):
        for part in UNSUPPORTED:
            with self.subTest(part):
                with self.assertRaisesRegex(Refused, f"config.{part}.enabled: Rubus does not"):
                    template({"config": {part: {"enabled": True}}})

    def test_values_with_which_no_server_would_start_are_refused(self):
        for path, value, words in (
                ("config.jetstream.fileStore.pvc.size", "5GB", "size must be a Kubernetes"),
                ("config.jetstream.enabled", "false", "enabled must be true or false"),
                ("config.jetstream", True, "config.jetstream must be a map"),
                ("config.nats.port", 70000, "port must be an integer from 1 to 65535"),
                ("config.cluster.routeURLs.password", "", "or neither"),
                ("config.nats.tls.secretName", "", "config.nats.tls.secretName"),
                ("config.patch", [{"op": "remove", "path": "/jetstream"}], "mqtt.* needs config"),
                ("config.websocket.tls.secretName", "", "config.websocket.tls.secretName"),
                ("config.merge.gateway.port", 7222, "gateway: Rubus does not support"),
                ("config.leafnodes.merge.remotes", [{"proxy": {"url": "a"}}], "remotes.proxy"),
                ("container", {"merge": {"command": ["sh"]}}, "command runs sh")):
            with self.subTest(path), self.assertRaisesRegex(Refused, words):
                self.render_with({tuple(path.split(".")): value})

    def test_tls_needs_a_certificate_unless_a_proxy_terminates_it(self):
        for config in ({"merge": {"tls": {}}},
                       {"merge": {"allow_non_tls": True}, "nats": {"tls": {"enabled": True}}}):
            with self.subTest(config), self.assertRaisesRegex(Refused, "nats.tls.secretName"):
                template({"config": config})


if __name__ == "__main__":
    unittest.main()
