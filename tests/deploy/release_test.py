#!/usr/bin/env python3
"""A release: the workflows are sound, and what they push is a chart that finds its image.

Usage: release_test.py --server PATH [TEST]...
actionlint judges the workflows, with shellcheck for their steps. The step that pushes is run with
a registry on this machine.
"""

import os
import re
import subprocess
import sys
import unittest

import chart
import image_test
import pods
from registry import Registry

WORKFLOWS = os.path.join(chart.ROOT, ".github", "workflows")


class Workflows(unittest.TestCase):
    def test_actionlint_finds_nothing(self):
        done = subprocess.run([chart.tool("actionlint"), "-shellcheck", chart.tool("shellcheck")],
                              cwd=chart.ROOT, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_every_command_of_dev_that_a_workflow_calls_is_there(self):
        usage = subprocess.run([os.path.join(chart.ROOT, "dev")], capture_output=True, text=True,
                               check=True).stdout
        for name in os.listdir(WORKFLOWS):
            with open(os.path.join(WORKFLOWS, name), encoding="utf-8") as file:
                for command in re.findall(r"\./dev ([\w-]+)", file.read()):
                    self.assertIn(f"./dev {command} ", usage)


class Pushed(unittest.TestCase):
    def test_a_pushed_chart_runs_the_image_that_was_pushed_with_it(self):
        with pods.sp.Workspace() as place:
            image = os.path.join(place.path, "image.tar")
            image_test.SERVER = SERVER
            image_test.make(image)
            registry = Registry(place.path)
            self.addCleanup(registry.process.kill)
            owner = f"{registry.address}/somebody"
            tools = os.path.dirname(chart.tool("helm"))
            done = subprocess.run(
                [os.path.join(chart.ROOT, "deploy", "push.sh"), owner, "1.2.3", image,
                 "--plain-http"], capture_output=True, text=True, check=False,
                env={**os.environ, "PATH": f"{tools}:{os.environ['PATH']}", "HOME": place.path})
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            objects = chart.objects_of(chart.helm(
                "template", "nats", f"oci://{owner}/charts/nats", "--version", "1.2.3",
                "--plain-http"))
            pod = chart.only(objects, "StatefulSet")["spec"]["template"]["spec"]
            self.assertEqual(pod["containers"][0]["image"], f"{owner}/rubus:1.2.3")
            subprocess.run(["skopeo", "inspect", "--tls-verify=false",
                            f"docker://{owner}/rubus:1.2.3"], check=True, capture_output=True)


if __name__ == "__main__":
    SERVER = pods.server_argument()
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
