#!/usr/bin/env python3
"""When the chart imports an upstream release's streams, and with which logins.

tests/bramble/migration.py runs the import itself.
"""

import base64
import unittest

import chart
from pods import data_of
from upgrade_test import STREAMS, Release, changed

IMPORTING = changed(STREAMS, "config.jetstream.import.enabled", True)
VARIABLE = changed(STREAMS, "config.merge.authorization.users",
                   [{"user": "a", "password": "<< $PW >>"}])


def import_pods(objects):
    return [each["spec"]["template"]["spec"] for (kind, name), each in sorted(objects.items())
            if kind == "Job" and "-import-" in name]


def selects(selector, labels):
    """Whether a Kubernetes label selector matches."""
    def holds(rule):
        key, operator = rule["key"], rule["operator"]
        is_in = labels.get(key) in rule["values"] if "values" in rule else key in labels
        return is_in == (operator in ("In", "Exists"))
    return (selector.get("matchLabels", {}).items() <= labels.items()
            and all(map(holds, selector.get("matchExpressions", []))))


class Detection(Release):
    def setUp(self):
        super().setUp()
        self.upgrade({}, self.old_chart("streams.yaml"))
        for ordinal in range(4):  # the last is left from a larger cluster
            self.api.add({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "spec": {},
                          "metadata": {"name": f"nats-js-nats-{ordinal}"}})

    def test_jobs_and_gate_stay_until_the_import_has_finished(self):
        for replicas in (3, 5):
            self.upgrade(changed(STREAMS, "config.cluster.replicas", replicas))
            self.assertEqual(
                [pod["volumes"][0]["persistentVolumeClaim"]
                 for pod in import_pods(self.api.objects)],
                [{"claimName": f"nats-js-nats-{n}", "readOnly": True} for n in range(3)])
            self.assertIn("wait-for-import", str(chart.pod_spec(self.api.objects)))
        self.api.objects["ConfigMap", "nats-import"]["data"]["finished"] = "true"
        for _ in range(2):
            self.upgrade(changed(STREAMS, "config.cluster.replicas", 5))
            self.assertEqual(import_pods(self.api.objects), [])
            self.assertNotIn("wait-for-import", str(chart.pod_spec(self.api.objects)))

    def test_stale_volumes_are_not_served_unasked_after_a_rollback(self):
        self.upgrade(STREAMS)
        self.helm("rollback", "nats", "1")
        self.upgrade_is_refused(STREAMS, "delete pvc data-nats-disk-0 data-nats-disk-1")
        notes = self.upgrade(changed(STREAMS, "config.jetstream.import.enabled", False))
        self.assertIn("imports no streams", notes)

    def test_an_import_that_cannot_connect_is_refused_while_nats_server_runs(self):
        for merge, words in (({"$include": "users.conf"}, "import.accounts: "),
                             ({"authorization": {"token": "$2a$11$hash"}}, r"accounts.\$G: "),
                             ({"tls": {"cert_file": "a", "key_file": "b"}}, "import.url: ")):
            self.upgrade_is_refused(changed(STREAMS, "config.merge", merge), words)
        self.assertEqual(self.sets(), ["nats"])

    def test_streams_on_a_volume_of_the_values_are_not_left_behind_unasked(self):
        values = changed(STREAMS, "config.jetstream.fileStore.pvc.enabled", False)
        mount = {"name": "own", "mountPath": "/data"}
        values["container"] = {"patch": [{"op": "add", "path": "/volumeMounts/-", "value": mount}]}

        def with_volume(**source):
            return changed(values, "podTemplate.patch", [
                {"op": "add", "path": "/spec/volumes/-", "value": {"name": "own", **source}}])
        old = self.api.objects["StatefulSet", "nats"]["spec"]
        old["volumeClaimTemplates"][0]["metadata"]["name"] = "own"
        templated = changed(values, "statefulSet.merge.spec.volumeClaimTemplates",
                            old["volumeClaimTemplates"])
        for each in (templated, with_volume(persistentVolumeClaim={"claimName": "mine"})):
            self.upgrade_is_refused(each, "without the streams on volume own")
            self.assertIn("imports no streams from volume own", chart.template(each))
        self.assertEqual(self.sets(), ["nats"])
        for each in (STREAMS, with_volume(emptyDir={})):
            self.assertNotIn("imports no streams", chart.template(each))
        self.upgrade(changed(templated, "config.jetstream.import.enabled", False))
        self.upgrade(templated)

    def test_a_secret_that_only_the_server_can_parse_is_refused_while_nats_server_runs(self):
        def store(text):
            data = {"PW": base64.b64encode(text).decode()}
            self.api.objects.pop(("Secret", "s"), None)
            self.api.add({"apiVersion": "v1", "kind": "Secret", "data": data,
                          "metadata": {"name": "s", "namespace": "messaging"}})
        by_key = changed(VARIABLE, "container.env.PW.valueFrom.secretKeyRef",
                         {"name": "s", "key": "PW"})
        whole = changed(VARIABLE, "container.merge.envFrom", [{"secretRef": {"name": "s"}}])
        for text, values in ((b'"2026-x9"', by_key), (b"$2a$11$hash", by_key), (b"x9\n", whole)):
            store(text)
            self.upgrade_is_refused(values, r"import.accounts.\$G: ")
        self.assertEqual(self.sets(), ["nats"])
        store(b"pl@in$-x9")
        self.upgrade(by_key)
        self.assertIn({"name": "NATS_PASSWORD", "value": "$(PW)"},
                      import_pods(self.api.objects)[0]["initContainers"][1]["env"])


class Jobs(unittest.TestCase):
    def test_a_password_variable_is_sent_as_the_server_reads_it(self):
        for path, value, sent in (
                ("container.env.PW", '"2026-x9"', "2026-x9"),
                ("container.env.PW", "'$(TEXT)'", "$(TEXT)"),
                ("container.env.PW", "$(TEXT)", "$(PW)"),
                ("config.merge.PW", "2026 x9", "2026 x9"),
                ("config.merge.authorization.PW", "<< 'x9' >>", "x9"),
                ("config.merge.accounts.PW", {}, "$(PW)"),
                ("config.merge.PW", "<< $PW >>", "$(PW)")):
            with self.subTest(value):
                objects = chart.render(changed(changed(VARIABLE, path, value),
                                               "config.jetstream.import.enabled", True))
                given = import_pods(objects)[0]["initContainers"][1]["env"][-2]
                stored = data_of(objects["Secret", "nats-import"]).get("0-NATS_PASSWORD")
                self.assertEqual(given.get("value", stored), sent)

    def test_each_account_is_imported_with_its_own_login(self):
        values = changed(IMPORTING, "config.merge.accounts", {
            "A": {"jetstream": "enabled", "users": [
                {"user": "reader", "password": "r", "permissions": {"publish": "none"}},
                {"user": "a", "password": "sesame"}]},
            "B": {"jetstream": {}, "users": [{"user": "b", "password": "<< $NATS_PASSWORD >>"}]},
            "CORE": {"users": [{"user": "c", "password": "c"}]}})
        objects = chart.render(changed(values, "container.env.NATS_PASSWORD", "of-b"))
        _, first, second = import_pods(objects)[0]["initContainers"]
        self.assertEqual(first["args"][:6], ["import", "/data", "--account", "A", "--peers", "3"])
        self.assertEqual(data_of(objects["Secret", "nats-import"]),
                         {"0-NATS_USER": "a", "0-NATS_PASSWORD": "sesame", "1-NATS_USER": "b"})
        self.assertNotIn("sesame", str(first))
        self.assertIn({"name": "SERVER_NATS_PASSWORD", "value": "of-b"}, second["env"])
        self.assertIn({"name": "NATS_PASSWORD", "value": "$(SERVER_NATS_PASSWORD)"}, second["env"])

    def test_the_anti_affinity_of_the_servers_repels_servers_but_no_job(self):
        name, component = "app.kubernetes.io/name", "app.kubernetes.io/component"
        selectors = [
            {"matchLabels": {name: "nats", component: "nats"}}, {"matchLabels": {name: "nats"}},
            {"matchLabels": {"app.kubernetes.io/instance": "nats"}}, {"matchLabels": {"a": "b"}},
            {"matchExpressions": [{"key": name, "operator": "In", "values": ["nats"]}]},
            {"matchExpressions": [{"key": component, "operator": "NotIn", "values": ["x"]}]}, {}]
        required = "requiredDuringSchedulingIgnoredDuringExecution"
        values = changed(IMPORTING, f"podTemplate.merge.spec.affinity.podAntiAffinity.{required}",
                         [{"topologyKey": "zone", "labelSelector": each} for each in selectors])
        objects = chart.render(values | {
            "global": {"labels": {"a": "b"}}, "backup": {"enabled": True},
            "apply": {"declarations": {"$G": {"streams": [{"name": "S"}]}}}})
        jobs = [objects["Pod", "nats-test"]] + [
            each["spec"].get("jobTemplate", each)["spec"]["template"]
            for (kind, _), each in objects.items() if kind.endswith("Job")]
        self.assertEqual({job["metadata"]["labels"][component] for job in jobs},
                         {"import", "apply", "backup", "password", "test"})
        server = chart.only(objects, "StatefulSet")["spec"]["template"]
        terms = server["spec"]["affinity"]["podAntiAffinity"][required]
        self.assertEqual(terms[0]["labelSelector"], selectors[0])
        for term in terms:
            self.assertEqual([pod for pod in [server, *jobs]
                              if selects(term["labelSelector"], pod["metadata"]["labels"])],
                             [server], term)

    def test_jobs_read_as_the_user_of_nats_server(self):
        for user, path in ((0, "podTemplate.merge.spec.securityContext.fsGroup"),
                           (1000, "podTemplate.merge.spec.securityContext.runAsUser"),
                           (1000, "container.merge.securityContext.runAsUser")):
            pod = import_pods(chart.render(changed(IMPORTING, path, 1000)))[0]
            security = pod["securityContext"]
            self.assertEqual((security["runAsUser"], security["runAsNonRoot"]), (user, user != 0))
            self.assertNotIn("fsGroup", security)


if __name__ == "__main__":
    unittest.main()
