#!/usr/bin/env python3
"""The alerts speak when they must and only then; what alerts and dashboard ask for, the server has.

Usage: monitoring_test.py --server PATH [TEST]...
promtool plays the rendered rules against rules_cases.yaml. The names of metrics are compared with
what the server of this build says once it has a stream, a consumer and a neighbour.
"""

import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

import yaml

import chart
import pods

HERE = os.path.dirname(os.path.abspath(__file__))
DASHBOARD = os.path.join(chart.CHART, "files", "dashboard.json")
JOB = 'job="messaging/nats"'


def rules():
    return chart.render(chart.USER_VALUES)["PrometheusRule", "nats"]["spec"]


def with_monitor(**settings):
    values = yaml.safe_load(chart.USER_VALUES)
    values["promExporter"]["podMonitor"] |= settings
    return chart.render(values)


def names_in(expressions):
    """Metrics that the chart's PromQL asks for; Prometheus makes `up` itself."""
    text = " ".join(expressions)
    return set(re.findall(r"\b((?:nats|rubus)_\w+)", text))


class Rules(unittest.TestCase):
    def play(self, spec, labels=JOB):
        """Runs the cases on series that have these labels in place of the default job."""
        cases = pathlib.Path(HERE, "rules_cases.yaml").read_text(encoding="utf-8")
        in_alerts = labels.replace('="', ": ").replace('"', "")
        cases = cases.replace(JOB, labels).replace("job: messaging/nats", in_alerts)
        with tempfile.TemporaryDirectory() as folder:
            pathlib.Path(folder, "rules.yaml").write_text(yaml.safe_dump(spec), encoding="utf-8")
            pathlib.Path(folder, "cases.yaml").write_text(cases, encoding="utf-8")
            for words in (["check", "rules", "rules.yaml"], ["test", "rules", "cases.yaml"]):
                done = subprocess.run([chart.tool("promtool"), *words], cwd=folder, text=True,
                                      capture_output=True, check=False)
                self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_each_alert_speaks_when_it_must_and_none_over_idle_servers(self):
        self.play(rules())

    def test_the_alerts_do_not_depend_on_a_changed_job_label(self):
        renaming = [{"targetLabel": "job", "replacement": "nats"}]
        for spec in ({"jobLabel": "app.kubernetes.io/name"},
                     {"podMetricsEndpoints": [{"port": "prom-metrics", "relabelings": renaming}]}):
            objects = with_monitor(merge={"spec": spec})
            endpoint, = objects["PodMonitor", "nats"]["spec"]["podMetricsEndpoints"]
            *given, last = endpoint["relabelings"]
            self.assertEqual(given, [] if "jobLabel" in spec else renaming)
            self.play(objects["PrometheusRule", "nats"]["spec"],
                      f'job="nats", {last["targetLabel"]}="{last["replacement"]}"')

    def test_a_label_from_a_patch_reaches_the_rules(self):
        for path, value in (("/metadata/labels/a~1b", "c"), ("/metadata/labels", {"a/b": "c"})):
            objects = with_monitor(patch=[{"op": "add", "path": path, "value": value}])
            self.assertEqual(objects["PrometheusRule", "nats"]["metadata"]["labels"]["a/b"], "c")

    def test_each_alert_has_a_case(self):
        cases = chart.read_yaml(os.path.join(HERE, "rules_cases.yaml"))
        alerts = {rule["alert"] for group in rules()["groups"] for rule in group["rules"]}
        tried = set(re.findall(r'alertname="(\w+)"', str(cases)))
        self.assertEqual(alerts, tried)


class Metrics(unittest.TestCase):
    def test_the_server_has_every_metric_that_alerts_and_dashboard_ask_for(self):
        asked = names_in(rule["expr"] for group in rules()["groups"] for rule in group["rules"])
        panels = chart.read_json(DASHBOARD)["panels"]
        asked |= names_in(target["expr"] for panel in panels for target in panel["targets"])
        self.assertGreater(len(asked), 20)
        values = chart.USER_VALUES.replace("config:\n", "config:\n  mqtt: {enabled: true}\n", 1)
        with pods.Pods(chart.render(values), SERVER) as running:
            running.wait_ready()
            running.wait_nats("stream", "add", "S", "--subjects=s", "--replicas=3", "--defaults")
            running.wait_nats("consumer", "add", "S", "C", "--pull", "--defaults",
                              "--metadata=rubus.order_by=subject", "--metadata=rubus.dead_letter=d")
            said = "".join(running.metrics(place) for place in range(3))
        self.assertEqual(asked - set(re.findall(r"(?m)^(\w+)", said)), set())


if __name__ == "__main__":
    SERVER = pods.server_argument()
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
