#!/usr/bin/env python3
"""What the chart makes of a few values, word for word, and what may never change in it.

Whoever changes the chart looks at golden/*.yaml; `golden_test.py --record` writes them anew. It
does not write what Kubernetes would refuse to an installed release: a StatefulSet whose fixed
fields differ.
"""

import os
import re
import sys
import unittest

import chart
from api_server import forbidden_change

HERE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "golden")
CASES = {
    "as_it_comes.yaml": "{}",
    "three_nodes_with_volumes.yaml": chart.USER_VALUES,
}


def rendered(values):
    """Without the version, and without the dashboard, a file of its own."""
    text = chart.template(values, extra=["--skip-tests"])
    version = re.search(r"helm.sh/chart: nats-(\S+)", text)[1]
    text = re.sub(rf"(?<![\d.]){re.escape(version)}(?!\.?\d)", "VERSION", text)
    text = re.sub(r"\n+(?=\n---\n|\n\Z)", "", text)  # Helm versions differ in blank lines
    return re.sub(r"(?m)^(  rubus-.*\.json: \|\n)(    .*\n)+", r"\1    DASHBOARD\n", text)


def path_of(name):
    return os.path.join(HERE, name)


def recorded(name):
    with open(path_of(name), encoding="utf-8") as file:
        return file.read()


def refused_upgrades(old, new):
    """Why an installed release could not become the new one, object by object."""
    old, new = chart.objects_of(old), chart.objects_of(new)
    return [f"{' '.join(key)}: {reason}" for key in old.keys() & new.keys()
            if (reason := forbidden_change(old[key], new[key]))]


class Golden(unittest.TestCase):
    maxDiff = 4000

    def test_the_chart_renders_what_is_recorded(self):
        for name, values in CASES.items():
            with self.subTest(name):
                self.assertEqual(rendered(values), recorded(name),
                                 "if that is meant: tests/deploy/golden_test.py --record")

    def test_no_installed_release_is_refused_the_upgrade(self):
        for name, values in CASES.items():
            with self.subTest(name):
                self.assertEqual(refused_upgrades(recorded(name), rendered(values)), [])

    def test_every_pod_keeps_to_the_policy_restricted(self):
        for (kind, name), each in chart.objects_of(chart.template(chart.USER_VALUES)).items():
            spec = each.get("spec", {})
            pod = spec if kind == "Pod" else spec.get("template", {}).get("spec")
            if not pod:
                continue
            with self.subTest(f"{kind} {name}"):
                self.assertTrue(pod["securityContext"]["runAsNonRoot"])
                self.assertEqual(pod["securityContext"]["seccompProfile"]["type"], "RuntimeDefault")
                allowed = {"configMap", "secret", "emptyDir", "downwardAPI", "projected"}
                for volume in pod.get("volumes", []):
                    self.assertLessEqual(set(volume) - {"name"}, allowed)
                for container in pod["containers"]:
                    context = container["securityContext"]
                    self.assertIs(context["allowPrivilegeEscalation"], False)
                    self.assertIs(context["readOnlyRootFilesystem"], True)
                    self.assertEqual(context["capabilities"], {"drop": ["ALL"]})
                    self.assertFalse(any("hostPort" in port for port in container.get("ports", [])))


def record():
    for name, values in CASES.items():
        text = rendered(values)
        if os.path.exists(path_of(name)):
            reasons = refused_upgrades(recorded(name), text)
            if reasons:
                sys.exit("not recorded, installed releases could not be upgraded:\n"
                         + "\n".join(reasons))
        with open(path_of(name), "w", encoding="utf-8") as file:
            file.write(text)


if __name__ == "__main__":
    if sys.argv[1:] == ["--record"]:
        record()
    else:
        unittest.main()
