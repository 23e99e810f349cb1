#!/usr/bin/env python3
"""merge, patch and $tplYaml have the upstream chart's effect, and rendering is repeatable."""

import base64
import pathlib
import re
import unittest

import chart
import yaml
from api_server import forbidden_change
from chart import Refused, container, only, pod_spec, render, template


def patched(document, patch):
    """The document after a JSON Patch, by way of an object's merge and patch."""
    objects = render({"service": {"merge": {"d": document}, "patch": yaml.safe_load(patch)}})
    return objects["Service", "nats"]["d"]


class Manual(unittest.TestCase):
    def test_the_examples_render(self):
        page = pathlib.Path(chart.ROOT, "docs/helm.md").read_text(encoding="utf-8")
        examples = re.findall(r"```yaml\n(.*?)```", page, re.S)
        self.assertTrue(examples)
        for values in examples:
            self.assertNotEqual(render(values), render(), values)


class Mqtt(unittest.TestCase):
    VALUES = """config:
      jetstream: {enabled: true}
      mqtt:
        enabled: true
        files: {secretName: users, passwordFile: passwd, aclFile: acl}
        allowAnonymous: false
        abandonedSessionExpiry: 336h
        sysInterval: 0
      mqtts: {enabled: true, tls: {secretName: certificate}}
    """

    def test_files_and_a_second_port_reach_the_server(self):
        objects = render(self.VALUES)
        stored = objects["Secret", "nats-live"]["data"]["live-mqtt.conf"]
        config = " ".join(base64.b64decode(stored).decode().split())
        for part in ('password_file: "/etc/nats-mqtt/passwd"', 'acl_file: "/etc/nats-mqtt/acl"',
                     "allow_anonymous: false", 'abandoned_session_expiry: "336h"',
                     'sys_interval: "0"',
                     'listeners: [ { port: 8883 tls { cert_file: "/etc/nats-certs/mqtts/tls.crt"'):
            self.assertIn(part, config)
        secrets = {each["name"]: each.get("secret", {}).get("secretName")
                   for each in pod_spec(objects)["volumes"]}
        mounted = {each["mountPath"]: secrets.get(each["name"])
                   for each in container(objects)["volumeMounts"]}
        self.assertEqual((mounted["/etc/nats-mqtt"], mounted["/etc/nats-certs/mqtts"]),
                         ("users", "certificate"))
        ports = {each["name"]: each["port"] for each in objects["Service", "nats"]["spec"]["ports"]}
        self.assertEqual((ports["mqtt"], ports["mqtts"]), (1883, 8883))

    def test_incomplete_values_are_refused(self):
        for old, new, words in (("secretName: users, ", "", "config.mqtt.files"),
                                ("336h", "14d", "abandonedSessionExpiry"),
                                ("secretName: certificate", "", "mqtts.tls.secretName"),
                                ("  enabled: true", "  enabled: false", "needs config.mqtt")):
            with self.assertRaisesRegex(Refused, words):
                render(self.VALUES.replace(old, new))


class Patches(unittest.TestCase):
    def test_every_operation(self):
        self.assertEqual(patched({"a": [1, [2, 3]], "b/~": {"c": 1}, "e": [0]}, """
            - {op: add, path: /d/a/1/1, value: null}
            - {op: add, path: /d/a/-, value: 5000000000}
            - {op: replace, path: /d/a/0, value: false}
            - {op: copy, from: /d/b~1~0, path: /d/copy}
            - {op: remove, path: /d/copy/c}
            - {op: move, from: /d/a/0, path: /d/a/2}
            - {op: remove, path: /d/e/0}
            - {op: test, path: /d/b~1~0, value: {c: 1}}
        """), {"a": [[2, None, 3], 5000000000, False], "b/~": {"c": 1}, "copy": {}, "e": []})

    def test_an_error_names_the_operation(self):
        for operation, words in (("op: remove, path: /d/b", 'no "b"'),
                                 ("op: add, path: /d/a/2, value: 1", 'no "2"'),
                                 ("op: add, path: /d/a/0/x, value: 1", 'no "x"'),
                                 ("op: test, path: /d/a/0, value: 2", "failed"),
                                 ("op: add, path: /d/b", "needs a value"),
                                 ("op: copy, path: /d/b", "from must be"),
                                 ("op: delete, path: /d", "op must be")):
            with self.assertRaisesRegex(Refused, rf"service.patch\[0\]: .*{words}"):
                patched({"a": [1]}, f"[{{{operation}}}]")

    def test_indexes_count_the_upstream_sidecars(self):
        spec = pod_spec(render("""
            podTemplate:
              patch:
              - {op: add, path: /spec/containers/1/args/-, value: for-the-reloader}
              - {op: add, path: /spec/containers/-, value: {name: mine, image: old}}
              - {op: replace, path: /spec/containers/2/image, value: new}
        """))
        self.assertEqual(spec["containers"][1:], [{"name": "mine", "image": "new"}])
        self.assertNotIn("runAsUser", spec["securityContext"])
        self.assertEqual(spec["containers"][0]["securityContext"]["runAsUser"], 65532)


class Templates(unittest.TestCase):
    def test_templates_see_default_names_helpers_and_own_keys(self):
        objects = render("""
            zones: [b, c]
            namespaceOverride: {$tplYaml: "{{ .Release.Name }}-system"}
            config: {cluster: {enabled: true, replicas: {$tplYaml: "{{ add 2 3 }}"}}}
            extraResources:
            - $tplYamlSpread: ""
            - kind: Extra
              metadata:
                name: {$tplYaml: "{{ .Values.headlessService.name }}"}
                any: {$tplYamlSpread: '{{ include "nats.metadataNamespace" $ }}'}
              zones: [a, $tplYamlSpread: "{{ toYaml .Values.zones }}", "{{ d }}"]
        """)
        self.assertEqual(objects["Extra", "nats-headless"]["zones"], ["a", "b", "c", "{{ d }}"])
        self.assertEqual(only(objects, "StatefulSet")["spec"]["replicas"], 5)
        self.assertEqual({each["metadata"]["namespace"] for each in objects.values()},
                         {"nats-system"})

    def test_the_result_of_a_template_is_validated(self):
        with self.assertRaisesRegex(Refused, "container.resources.limit is not a value"):
            template("container: {resources: {$tplYaml: 'limit: {}'}}")


class Effects(unittest.TestCase):
    def test_common_upstream_values(self):
        text = template("""
            global: {labels: {app.kubernetes.io/name: twice, release: twice}}
            config:
              leafnodes: {enabled: true}
              jetstream: {enabled: true, fileStore: {maxSize: 2GB}}
            container:
              image: {registry: example.invalid}
              env: [{name: ROOM, value: kitchen}]
              merge: {resources: {requests: {memory: 1Gi}}, startupProbe: {failureThreshold: 30}}
            podTemplate: {merge: {spec: {securityContext: {runAsUser: 0}}}}
            reloader: {merge: {resources: {limits: {memory: 20Mi}}}}
            service: {ports: {nats: {port: 4000, nodePort: 30422}}}
            promExporter:
              enabled: true
              podMonitor: {enabled: true, merge: {metadata: {labels: {release: watch}}}}
        """)
        objects = chart.objects_of(text)
        server = container(objects)
        self.assertEqual(server["resources"], {"requests": {"memory": "1Gi"}})
        self.assertIn({"name": "ROOM", "value": "kitchen"}, server["env"])
        self.assertEqual(server["startupProbe"]["periodSeconds"], 10)
        self.assertFalse(pod_spec(objects)["securityContext"]["runAsNonRoot"])
        port = objects["Service", "nats"]["spec"]["ports"][0]
        self.assertEqual((port["port"], port["nodePort"]), (4000, 30422))
        for kind in ("PodMonitor", "PrometheusRule"):
            self.assertEqual(only(objects, kind)["metadata"]["labels"]["release"], "watch")
        self.assertNotIn("name: twice", text)
        for pattern in ("max_file_store: 2147483648", r"leafnodes {\s+no_advertise: true",
                        "Notice: reloader.merge: has no effect", "Notice: .*example.invalid"):
            self.assertRegex(text, pattern)

    def test_the_default_memory_limit_covers_the_memory_store(self):
        objects = render("config: {jetstream: {enabled: true, memoryStore: {enabled: true}}}")
        self.assertEqual(container(objects)["resources"]["limits"], {"memory": "2560Mi"})

    def test_values_reused_from_an_older_chart_lack_new_keys(self):
        older = {"systemUser": None, "statefulSet": None, "configMap": None,
                 "config": {"cluster": {"enabled": True, "noAdvertise": None}}}
        self.assertEqual(render(older), render(chart.CORE_VALUES))

    def test_a_long_name_leaves_space_for_the_revision_hash(self):
        objects = render({"fullnameOverride": "n" * 48, "config": {"jetstream": {"enabled": True}}})
        self.assertEqual(len(only(objects, "StatefulSet")["metadata"]["name"]), 52)

    def test_the_cluster_size_follows_a_merge_or_patch_of_the_replicas(self) -> None:
        for change in ({"merge": {"spec": {"replicas": 2}}},
                       {"patch": [{"op": "replace", "path": "/spec/replicas", "value": 2}]}):
            objects = render(yaml.safe_load(chart.USER_VALUES) | {"statefulSet": change})
            config = chart.server_config(only(objects, "StatefulSet"))
            self.assertIn("jetstream_peers: 2", config)
            self.assertNotIn("nats-disk-2", config)

    def test_a_key_in_angle_brackets_is_not_quoted(self):
        self.assertIn("$ID {", template("config: {merge: {accounts: {<< $ID >>: {}}}}"))

    def test_a_single_leaf_is_told_of_its_cluster_name_until_it_has_its_own(self):
        config = {"jetstream": {"enabled": True}, "leafnodes": {"enabled": True}}
        for cluster, is_told in (({}, True), ({"no_advertise": False}, True),
                                 ({"name": "edge"}, False)):
            text = template({"config": config | {"merge": {"cluster": cluster}}})
            self.assertEqual("set config.merge.cluster.name" in text, is_told, cluster)

    def test_leaf_credentials_are_only_in_secrets(self):
        self.assertNotIn("sesame", str(only(render("""
            config:
              leafnodes:
                enabled: true
                merge:
                  authorization: {user: a, password: sesame}
                  remotes: [url: "nats://a:sesame@hub.invalid"]
        """), "StatefulSet")))


class Variables(unittest.TestCase):
    LOGIN = {"authorization": {"users": [{"user": "a", "password": "<< $PW >>"}]}}

    def test_only_a_variable_that_needs_a_restart_reaches_the_pod(self):
        def pod(**variables):
            merge = {"PW": "sesame", "A": 5, "B": "<< $A >>", "max_subscriptions": "<< $B >>"}
            objects = render({"config": {"merge": self.LOGIN | merge | variables}})
            return only(objects, "StatefulSet")["spec"]["template"]
        first = pod()
        self.assertNotIn("sesame", str(first))
        self.assertEqual(pod(PW="other", debug=True), first)
        self.assertNotEqual(pod(A=6), first)
        self.assertNotEqual(pod(max_pending=9999999), first)

    def test_the_environment_beside_an_include_leaves_the_configuration_in_the_pod(self):
        for server, is_in_pod in (({"env": {"PW": "a"}}, True), ({}, False),
                                  ({"merge": {"envFrom": [{"secretRef": {"name": "s"}}]}}, True)):
            objects = render({"config": {"merge": self.LOGIN | {"$include": "../a/b.conf"}},
                              "container": server})
            self.assertEqual("port: 4222" in chart.server_config(only(objects, "StatefulSet")),
                             is_in_pod, server)


class Nulls(unittest.TestCase):
    def test_a_null_grants_no_access(self):
        for merge in ("authorization: {token: null}", "authorization: {user: a, password: null}",
                      "accounts: {A: {users: null}}", "authorization: {$include: null}",
                      "accounts: {A: {exports: [{stream: x, accounts: null}]}}",
                      "websocket: {authorization: {token: null}}",
                      "authorization: {token: null, users: []}",
                      "authorization: {token: null, user: ''}",
                      "tls: {cert_file: a, key_file: b, verify: null}",
                      "accounts: {A: {users: [{user: a, password: null}]}}",
                      "accounts: {A: {users: [{user: a, password: a, permissions: null}]}}",
                      "authorization: {default_permissions: {publish: {allow: null}}}"):
            with self.subTest(merge), self.assertRaisesRegex(Refused, "would grant access"):
                render("config: {merge: {" + merge + "}}")

    def test_a_null_removes_a_login_that_another_replaces(self):
        users = {"users": [{"user": "a", "password": "a"}]}
        self.assertEqual(
            render({"config": {"merge": {"authorization": {**users, "token": None}}}}),
            render({"config": {"merge": {"authorization": users}}}))


class WithoutCluster(unittest.TestCase):
    def test_rendering_is_repeatable_and_holds_no_password(self):
        text = template(chart.USER_VALUES)
        self.assertEqual(template(chart.USER_VALUES), text)
        secret = chart.objects_of(text)["Secret", "nats-system"]
        self.assertFalse({"data", "stringData"} & set(secret))

    def test_volumes_can_grow_and_are_not_pruned(self):
        before, after = (render(chart.USER_VALUES.replace("5Gi", size))
                         for size in ("5Gi", "8Gi, templateSize: 5Gi"))
        self.assertEqual({forbidden_change(before[key], after[key]) for key in before}, {None})
        claim = after["PersistentVolumeClaim", "data-nats-disk-2"]
        self.assertEqual(claim["spec"]["resources"]["requests"], {"storage": "8Gi"})
        self.assertEqual(claim["metadata"]["annotations"]["argocd.argoproj.io/sync-options"],
                         "Prune=false,Delete=false")


if __name__ == "__main__":
    unittest.main()
