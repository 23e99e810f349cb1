#!/usr/bin/env python3
"""A release over its life: taken over from the chart "nats", volumes on, grown, off and on again.

The real Helm installs, upgrades and rolls back against api_server.py, which knows what Kubernetes
allows to change. Each wall that a user of the old chart ran into is a test here; that the old chart
runs into them is shown, too, or it would prove nothing.
"""

import copy
import os
import re
import shutil
import tempfile
import unittest

import chart
import yaml
from api_server import ApiServer
from chart import CHART, Refused, put

CORE = {"config": {"cluster": {"enabled": True, "replicas": 3}}}
STREAMS = {"config": {"cluster": {"enabled": True, "replicas": 3},
                      "jetstream": {"enabled": True,
                                    "fileStore": {"pvc": {"size": "5Gi"}}}}}


def changed(values, path, value):
    values = copy.deepcopy(values)
    put(values, path.split("."), value)
    return values


class Release(unittest.TestCase):
    def setUp(self):
        self.api = ApiServer()
        self.addCleanup(self.api.close)

    def helm(self, *arguments, values=None):
        return chart.helm(*arguments, "--kube-apiserver", self.api.url, "--kube-token", "x",
                          "--namespace", "messaging", values=values)

    def upgrade(self, values, source=CHART):
        return self.helm("upgrade", "--install", "nats", source, "--server-side=true",
                         "--disable-openapi-validation", values=values)

    def upgrade_is_refused(self, values, words, source=CHART):
        with self.assertRaisesRegex(Refused, words):
            self.upgrade(values, source)

    def old_chart(self, name):
        folder = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, folder)
        return chart.old_chart(folder, name)

    def sets(self):
        return sorted(name for kind, name in self.api.objects if kind == "StatefulSet")

    def volumes(self):
        return {name: each["spec"]["resources"]["requests"]["storage"]
                for (kind, name), each in self.api.objects.items()
                if kind == "PersistentVolumeClaim"}

    def lose_volume(self, place):
        """Somebody deletes claim and pod; the controller makes the claim anew by its template."""
        made, = self.api.objects["StatefulSet", "nats-disk"]["spec"]["volumeClaimTemplates"]
        name = f"data-nats-disk-{place}"
        del self.api.objects["PersistentVolumeClaim", name]
        asked = {"f:spec": {"f:resources": {"f:requests": {"f:storage": {}}}}}
        self.api.add({
            "apiVersion": "v1", "kind": "PersistentVolumeClaim",
            "spec": copy.deepcopy(made["spec"]),
            "metadata": copy.deepcopy(made["metadata"]) | {
                "name": name, "namespace": "messaging", "managedFields": [
                    {"manager": "kube-controller-manager", "fieldsV1": asked}]}})

    def what_pods_read(self):
        """The pods of all sets, and every object that such a pod reads."""
        return {key: copy.deepcopy(each["spec"].get("template", each["spec"])
                                   if key[0] == "StatefulSet"
                                   else each.get("data", {}) | each.get("stringData", {}))
                for key, each in self.api.objects.items()
                if key[0] in ("StatefulSet", "ConfigMap", "Secret")
                and not key[1].startswith("sh.helm.release")}


class Dependency(Release):
    def parent(self, *aliases: str) -> str:
        """A chart that depends on this one under each alias."""
        folder = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, folder)
        shutil.copytree(CHART, os.path.join(folder, "charts", "nats"))
        dependencies = [{"name": "nats", "version": "*", "alias": alias} for alias in aliases]
        with open(os.path.join(folder, "Chart.yaml"), "w", encoding="ascii") as file:
            yaml.safe_dump({"apiVersion": "v2", "name": "app", "version": "1.0.0",
                            "dependencies": dependencies}, file)
        return folder

    def test_an_alias_names_the_objects_as_it_does_upstream(self) -> None:
        self.upgrade({}, self.parent("broker"))
        selector = self.api.objects["Service", "nats-broker"]["spec"]["selector"]
        self.assertEqual(selector["app.kubernetes.io/name"], "broker")

    def test_a_release_that_was_named_without_its_alias_keeps_its_names(self) -> None:
        parent = self.parent("broker")
        self.upgrade({"broker": STREAMS | {"nameOverride": "nats"}}, parent)  # as 7ccc37e named it
        self.upgrade({"broker": STREAMS}, parent)
        self.assertEqual(self.sets(), ["nats-disk"])
        self.assertNotIn(("Service", "nats-broker"), self.api.objects)

    def test_a_changed_alias_does_not_start_on_empty_volumes(self) -> None:
        self.upgrade({"hub": STREAMS}, self.parent("hub"))
        renamed = self.parent("broker")
        self.upgrade_is_refused({"broker": STREAMS}, "nats-broker-disk would start empty", renamed)
        self.upgrade({"broker": STREAMS | {"nameOverride": "hub"}}, renamed)
        self.assertEqual(self.sets(), ["nats-hub-disk"])

    def test_each_alias_checks_only_its_own_volumes(self) -> None:
        parent = self.parent("hub", "hub-edge")
        values = {"hub": CORE, "hub-edge": STREAMS}
        for _ in range(2):
            self.upgrade(values, parent)
        self.assertEqual(self.sets(), ["nats-hub-edge-disk", "nats-hub-mem"])
        self.upgrade_is_refused(changed(values, "hub-edge.nameOverride", "other"),
                                "nats-other-disk would start empty", parent)


class Walls(Release):
    def test_resolver_volumes_cannot_change_unnoticed(self):
        self.upgrade(CORE)
        values = changed(CORE, "config.resolver.enabled", True)
        self.upgrade_is_refused(values, "delete statefulset nats-mem --cascade=orphan")
        del self.api.objects["StatefulSet", "nats-mem"]
        self.upgrade(values)
        self.assertNotIn("empty resolver volumes", self.upgrade(values))
        self.assertIn("empty resolver volumes",
                      self.upgrade(changed(values, "config.jetstream.enabled", True)))

    def test_the_old_chart_cannot_get_volumes_later(self):
        self.upgrade({}, self.old_chart("core.yaml"))
        self.upgrade_is_refused({}, "updates to statefulset spec", self.old_chart("streams.yaml"))
        # And it has changed the configuration of what runs.
        config = self.api.objects["ConfigMap", "nats-config"]["data"]["nats.conf"]
        self.assertIn("store_dir", config)

    def test_volumes_come_later_grow_go_and_come_back(self):
        self.upgrade(CORE)
        self.assertEqual((self.sets(), self.volumes()), (["nats-mem"], {}))
        self.upgrade(STREAMS)
        self.assertEqual(self.sets(), ["nats-disk"])
        names = [f"data-nats-disk-{place}" for place in range(3)]
        self.assertEqual(self.volumes(), dict.fromkeys(names, "5Gi"))
        grown = changed(STREAMS, "config.jetstream.fileStore.pvc.size", "8Gi")
        self.upgrade(grown)
        self.assertEqual(self.volumes(), dict.fromkeys(names, "8Gi"))
        ids = [self.api.objects["PersistentVolumeClaim", name]["metadata"]["uid"] for name in names]
        self.upgrade(changed(CORE, "config.jetstream.leaveStreamsBehind", True))
        self.assertEqual((self.sets(), self.volumes()),
                         (["nats-mem"], dict.fromkeys(names, "8Gi")))
        self.upgrade(grown)
        self.assertEqual(self.sets(), ["nats-disk"])
        self.assertEqual(ids, [self.api.objects["PersistentVolumeClaim", name]["metadata"]["uid"]
                               for name in names])

    def test_a_volume_made_anew_by_the_set_is_like_those_of_the_release(self):
        slow = changed(STREAMS, "config.jetstream.fileStore.pvc.storageClassName", "slow")
        self.upgrade(slow)
        self.upgrade(changed(slow, "config.jetstream.fileStore.pvc.size", "8Gi"))
        made, = self.api.objects["StatefulSet", "nats-disk"]["spec"]["volumeClaimTemplates"]
        self.assertEqual((made["spec"]["storageClassName"], made["spec"]["resources"]),
                         ("slow", {"requests": {"storage": "5Gi"}}))

    def test_switching_volumes_off_has_to_be_meant(self):
        self.upgrade(STREAMS)
        before = self.what_pods_read()
        self.upgrade_is_refused(CORE, "set config.jetstream.leaveStreamsBehind: true")
        self.assertEqual(self.what_pods_read(), before)

    def test_a_volume_that_would_shrink_or_move_is_refused_before_anything_changes(self):
        self.upgrade(changed(STREAMS, "config.jetstream.fileStore.pvc.storageClassName", "slow"))
        before = self.what_pods_read()
        for path, value, words in (("size", "4Gi", "has 5Gi and cannot shrink to 4Gi"),
                                   ("storageClassName", "fast", 'class "slow", which cannot')):
            with self.subTest(path):
                self.upgrade_is_refused(
                    changed(STREAMS, f"config.jetstream.fileStore.pvc.{path}", value), words)
                self.assertEqual(self.what_pods_read(), before)

    def test_volumes_that_the_set_made_anew_stay_when_the_release_has_none_or_goes(self):
        self.upgrade(STREAMS)
        for place in range(3):
            self.lose_volume(place)
        self.upgrade(changed(CORE, "config.jetstream.leaveStreamsBehind", True))
        self.assertEqual(len(self.volumes()), 3)
        self.upgrade(STREAMS)
        self.lose_volume(0)
        self.helm("uninstall", "nats")
        self.assertEqual(len(self.volumes()), 3)
        self.upgrade(STREAMS)

    def test_a_set_whose_template_is_older_than_that_can_be_upgraded_and_loses_none_either(self):
        self.upgrade(STREAMS)
        made, = self.api.objects["StatefulSet", "nats-disk"]["spec"]["volumeClaimTemplates"]
        made["metadata"] = {"name": "data"}
        self.upgrade(changed(STREAMS, "config.merge", {"max_subscriptions": 2048}))
        self.lose_volume(2)
        off = changed(CORE, "config.jetstream.leaveStreamsBehind", True)
        self.upgrade_is_refused(off, "annotate pvc data-nats-disk-2 helm.sh/resource-policy=keep")
        self.upgrade(STREAMS)
        self.upgrade(off)
        self.assertEqual(len(self.volumes()), 3)

    def test_a_volume_that_was_lost_after_it_had_grown_grows_by_the_command_in_the_notes(self):
        self.upgrade(STREAMS)
        grown = changed(STREAMS, "config.jetstream.fileStore.pvc.size", "8Gi")
        self.upgrade(grown)
        self.lose_volume(1)
        notes = self.upgrade(grown)
        self.assertEqual(self.volumes()["data-nats-disk-1"], "5Gi")
        command, = re.findall(r"patch pvc (\S+) -p '(.*)'", notes)
        self.assertEqual(command[0], "data-nats-disk-1")
        claim = self.api.objects["PersistentVolumeClaim", command[0]]
        claim["spec"] |= yaml.safe_load(command[1])["spec"]
        self.assertNotIn("patch pvc", self.upgrade(grown))
        self.assertEqual(set(self.volumes().values()), {"8Gi"})

    def test_a_new_storage_class_applies_to_claims_that_are_replaced(self):
        path = "config.jetstream.fileStore.pvc.storageClassName"
        self.upgrade(changed(STREAMS, path, "slow"))
        fast = changed(STREAMS, path, "fast")
        self.upgrade_is_refused(fast, "delete statefulset nats-disk --cascade=orphan")
        del self.api.objects["StatefulSet", "nats-disk"]
        self.upgrade(fast)
        self.lose_volume(1)
        self.assertEqual(re.findall(r'(\S+) still has storage class "slow"', self.upgrade(fast)),
                         ["data-nats-disk-0", "data-nats-disk-2"])

    def test_volumes_stay_in_their_class_when_the_values_no_longer_name_it(self):
        self.upgrade(changed(STREAMS, "config.jetstream.fileStore.pvc.storageClassName", "slow"))
        self.upgrade(STREAMS)
        self.assertEqual({each["spec"]["storageClassName"]
                          for (kind, _), each in self.api.objects.items()
                          if kind == "PersistentVolumeClaim"}, {"slow"})

    def test_servers_with_streams_go_only_when_that_is_confirmed_by_their_new_number(self):
        self.upgrade(changed(STREAMS, "config.cluster.replicas", 5))
        with self.assertRaises(Refused) as refused:
            self.upgrade(STREAMS)
        named = re.findall(r"SERVER.REMOVE' '{\"peer\":\"(.*?)\"}", str(refused.exception))
        self.assertEqual(named, ["nats-disk-4", "nats-disk-3"])
        confirmed = changed(STREAMS, "config.cluster.lowerReplicasTo", 3)
        self.upgrade(confirmed)
        self.upgrade_is_refused(changed(confirmed, "config.cluster.replicas", 2), "lowerReplicasTo")
        alone = changed(confirmed, "config.cluster.enabled", False)
        self.upgrade_is_refused(alone, "lowerReplicasTo: 1")
        self.upgrade(changed(alone, "config.cluster.lowerReplicasTo", 1))

    def test_another_name_does_not_leave_streams_behind_unnoticed(self):
        self.upgrade(STREAMS)
        for name in ("nameOverride", "fullnameOverride"):
            self.upgrade_is_refused(STREAMS | {name: "other"}, "other-disk would start empty")
        meant = changed(STREAMS, "config.jetstream.leaveStreamsBehind", True)
        self.upgrade(meant | {"fullnameOverride": "other"})
        self.assertEqual((self.sets(), len(self.volumes())), (["other-disk"], 6))

    def test_a_failed_upgrade_changes_nothing_that_running_pods_read(self):
        self.upgrade(STREAMS)
        before = self.what_pods_read()
        self.api.refuses = {"StatefulSet"}
        wanted = changed(STREAMS, "config.merge", {"max_subscriptions": 2048})
        self.upgrade_is_refused(changed(wanted, "natsBox.defaultContextName", "sys"),
                                "refused by a test")
        self.assertEqual(self.what_pods_read(), before)
        self.api.refuses = set()
        self.upgrade(wanted)
        self.assertIn("max_subscriptions: 2048",
                      chart.server_config(self.api.objects["StatefulSet", "nats-disk"]))

    def test_only_what_needs_a_restart_replaces_pods(self):
        """Who may come in without a name is read at the start, and stands beside the users."""
        def pods_after(merge):
            self.upgrade(changed(STREAMS, "config.merge", merge))
            return self.what_pods_read()["StatefulSet", "nats-disk"]

        def user(name):
            return {"authorization": {"users": [{"user": name, "password": "p"}]}}
        first = pods_after(user("a"))
        self.assertEqual(pods_after(user("b") | {"max_payload": 2048, "debug": True}), first)
        self.assertIn("max_payload: 2048", chart.live_config(self.api.objects))
        for merge in (user("a") | {"no_auth_user": "a"}, {"max_subscriptions": 2048}):
            self.assertNotEqual(pods_after(merge), first)

    def test_three_rollbacks_in_a_row_bring_back_what_was(self):
        self.upgrade(CORE)
        core = self.what_pods_read()
        self.upgrade(STREAMS)
        streams = self.what_pods_read()
        self.api.refuses = {"StatefulSet"}
        self.upgrade_is_refused(changed(STREAMS, "config.merge", {"debug": True}), "refused")
        self.api.refuses = set()
        for revision, expected in ((2, streams), (1, core), (2, streams)):
            self.helm("rollback", "nats", str(revision))
            self.assertEqual(self.what_pods_read(), expected)
        self.assertEqual(len(self.volumes()), 3)
        self.upgrade(STREAMS)

    def test_a_new_version_of_the_chart_alone_restarts_no_server(self):
        self.upgrade(STREAMS)
        before = self.what_pods_read()["StatefulSet", "nats-disk"]
        with tempfile.TemporaryDirectory() as folder:
            self.helm("package", CHART, "--version", "0.99.0", "--destination", folder)
            self.upgrade(STREAMS, os.path.join(folder, "nats-0.99.0.tgz"))
        self.assertEqual(self.what_pods_read()["StatefulSet", "nats-disk"], before)


class TakenOver(Release):
    """By a plain `helm upgrade` of a release that nats 1.3.16 installed."""

    def take_over(self, old, values):
        self.upgrade({}, self.old_chart(old))
        before = copy.deepcopy(self.api.objects)
        self.assertEqual(self.sets(), ["nats"])
        notes = self.upgrade(values)
        service = self.api.objects["Service", "nats"]["spec"]
        was = before["Service", "nats"]["spec"]
        self.assertEqual(service["selector"], was["selector"])
        self.assertEqual([port["port"] for port in service["ports"]],
                         [port["port"] for port in was["ports"]])
        return before, notes

    def test_a_release_without_streams_joins_the_servers_that_are_there(self):
        before, _ = self.take_over("core.yaml", CORE)
        self.assertEqual(self.sets(), ["nats-mem"])
        # The old pods are found by the name that the new ones ask for, and are of the same cluster.
        seeds = self.api.objects["Service", "nats-headless"]["spec"]["selector"]
        labels = before["StatefulSet", "nats"]["spec"]["template"]["metadata"]["labels"]
        self.assertLessEqual(seeds.items(), labels.items())
        ours = chart.server_config(self.api.objects["StatefulSet", "nats-mem"])
        theirs = yaml.safe_load(before["ConfigMap", "nats-config"]["data"]["nats.conf"]
                                .replace("$SERVER_NAME", '"x"'))
        self.assertEqual(re.search(r'cluster \{.*?name: "(.*?)"', ours, re.DOTALL).group(1),
                         theirs["cluster"]["name"])
        self.assertIn('"nats://nats-headless:6222"', ours)

    def test_a_release_with_streams_keeps_its_volumes_and_is_told_of_them(self):
        _, notes = self.take_over("streams.yaml", STREAMS)
        self.assertEqual(self.sets(), ["nats-disk"])
        # Its streams must not answer for ours.
        self.assertIn("app.kubernetes.io/part-of",
                      self.api.objects["Service", "nats-headless"]["spec"]["selector"])
        self.assertNotIn("are unchanged", notes)
        for place in range(3):  # those that the controller made for the old set
            self.api.add({"apiVersion": "v1", "kind": "PersistentVolumeClaim",
                          "metadata": {"name": f"nats-js-nats-{place}", "namespace": "messaging"},
                          "spec": {"resources": {"requests": {"storage": "5Gi"}}}})
        notes = self.upgrade(STREAMS)
        self.assertIn("are unchanged: nats-js-nats-0, nats-js-nats-1, nats-js-nats-2", notes)
        self.assertEqual(len(self.volumes()), 6)


class Notes(Release):
    def test_they_warn_of_seaweedfs(self):
        values = changed(STREAMS, "config.jetstream.fileStore.pvc.storageClassName", "seaweedfs")
        self.assertIn("WARNING: storage class seaweedfs", self.upgrade(values))

    def test_they_name_only_commands_that_the_users_of_the_release_allow(self):
        single = {"authorization": {"user": "me", "password": "p"}}
        users = {"authorization": {"users": [single["authorization"]]}}
        sys = "--context sys server list"
        for merge, there, missing in (({}, ("nats rtt", sys), "no credentials"),
                                      (users, (sys, "no credentials"), "nats rtt"),
                                      (single, ("no `sys` context", "no credentials"), sys)):
            with self.subTest(merge):
                notes = self.upgrade({"config": {"merge": merge}})
                for words in there:
                    self.assertIn(words, notes)
                self.assertNotIn(missing, notes)


class Cluster(Release):
    """What is looked up."""

    def test_what_prometheus_selects_by_is_looked_up_and_can_be_set(self):
        self.api.add({
            "apiVersion": "monitoring.coreos.com/v1", "kind": "Prometheus",
            "metadata": {"name": "stack", "namespace": "monitoring"},
            "spec": {"podMonitorSelector": {"matchLabels": {"release": "stack"}},
                     "ruleSelector": {"matchLabels": {"release": "rules"}}}})
        metrics = {"promExporter": {"enabled": True, "podMonitor": {"enabled": True}}}
        self.upgrade(metrics)  # reads no other namespace unless asked to
        self.assertNotIn("release", self.api.objects["PodMonitor", "nats"]["metadata"]["labels"])
        self.upgrade(changed(metrics, "promExporter.podMonitor.prometheusNamespace", "monitoring"))
        self.upgrade(metrics)  # keeps what was found
        labels = {kind: self.api.objects[kind, "nats"]["metadata"]["labels"].get("release")
                  for kind in ("PodMonitor", "PrometheusRule")}
        self.assertEqual(labels, {"PodMonitor": "stack", "PrometheusRule": "rules"})
        self.upgrade(changed(metrics, "promExporter.podMonitor.labels", {"release": "mine"}))
        self.assertEqual(
            self.api.objects["PodMonitor", "nats"]["metadata"]["labels"]["release"], "mine")

    def test_the_password_of_the_system_user_stays_from_upgrade_to_upgrade(self):
        self.upgrade(CORE)
        first = self.api.objects["Secret", "nats-system"]["data"]["password"]
        self.upgrade(STREAMS)
        self.assertEqual(self.api.objects["Secret", "nats-system"]["data"]["password"], first)


if __name__ == "__main__":
    unittest.main()
