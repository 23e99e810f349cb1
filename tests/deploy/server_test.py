#!/usr/bin/env python3
"""The server takes the configuration that the chart writes, in pods as the chart describes them.

Usage: server_test.py --server PATH [TEST]...
pods.py plays the kubelet. What is typed at `nats` is typed in the chart's box.
"""

import os
import sys
import unittest

import chart
import pods


class Servers(unittest.TestCase):
    def test_three_servers_are_ready_and_the_box_reaches_them_by_both_contexts(self):
        with pods.Pods(chart.render(chart.CORE_VALUES), SERVER) as running:
            running.wait_ready()
            first = running.servers[0]
            pods.sp.wait_until(lambda: first.get(8222, "/routez").count("remote_id") >= 2,
                               "the mesh")
            self.assertEqual(running.nats("rtt").count(":4222: "), 3)
            listed = running.nats("--context", "sys", "server", "list")
            for place in range(3):
                self.assertIn(f"nats-mem-{place}", listed)
            self.assertEqual(running.nats("context", "ls", "--names").split(), ["default", "sys"])

    def test_a_stream_outlives_the_replacement_of_all_its_servers_one_by_one(self):
        """With the values of a user of the chart "nats"."""
        with pods.Pods(chart.render(chart.USER_VALUES), SERVER) as running:
            running.wait_ready()
            running.wait_nats("stream", "add", "S", "--subjects=s", "--replicas=3", "--defaults")
            for pod in running.servers:
                running.wait_nats("pub", "s", f"before {pod.name} went", "--jetstream")
                pod.stop()
                pod.wait_end()
                self.assertIn("Entering lame duck mode", pod.process.log())
                pod.start()
                running.wait_ready()
            for place, pod in enumerate(running.servers, 1):
                self.assertIn(f"before {pod.name} went",
                              running.wait_nats("stream", "get", "S", place))

    def test_what_a_server_kept_alone_is_served_by_the_cluster_that_it_becomes(self):
        values = {"config": {"jetstream": {"enabled": True}}}
        with pods.sp.Workspace() as place:
            with pods.Pods(chart.render(values), SERVER, place.path) as running:
                running.wait_ready()
                running.wait_nats("stream", "add", "S", "--subjects=s", "--defaults")
                running.wait_nats("pub", "s", "kept alone", "--jetstream")
            values["config"]["cluster"] = {"enabled": True}
            with pods.Pods(chart.render(values), SERVER, place.path) as running:
                running.wait_ready()
                self.assertIn("kept alone", running.wait_nats("stream", "get", "S", "1"))
                running.wait_nats("stream", "edit", "S", "--replicas=3", "--force")

    def test_running_servers_take_what_the_chart_keeps_out_of_their_pods(self):
        """All of it at once, because a reload is all or nothing."""
        named = {"authorization": {"users": [{"user": "new", "password": "new"}]},
                 "accounts": {"A": {"users": [{"user": "a", "password": "a"}]}},
                 "mappings": {"a": "b"}, "max_connections": 77, "max_control_line": 2048,
                 "max_payload": 2000, "ping_interval": "77s", "ping_max": 7, "write_deadline": "7s",
                 "debug": True, "trace": True, "logtime": False, "server_tags": ["a"],
                 "server_metadata": {"a": "b"}}
        known = chart.read_yaml(os.path.join(chart.CHART, "files", "directives.yaml"))
        self.assertEqual(set(named), set(known["reloaded"]))
        users = {"authorization": {"users": [{"user": "old", "password": "old"}]}}
        before = chart.render({"config": {"merge": users}})
        after = chart.render({"config": {"merge": named}})
        self.assertEqual(*(chart.only(each, "StatefulSet") for each in (before, after)))
        with pods.Pods(before, SERVER) as running:
            running.wait_ready()
            server = running.servers[0]
            server.update_volumes(after)
            server.process.wait_for("Reloaded server configuration")
            self.assertIn('"max_payload": 2000', server.get(8222, "/varz"))
            running.wait_nats("--user=new", "--password=new", "rtt")

    def test_servers_form_a_mesh_with_a_route_password_that_no_pod_shows(self):
        login = {"user": "the route", "password": 'open sesame+/@:%"\\'}
        objects = chart.render({"config": {"cluster": {"enabled": True, "routeURLs": login}}})
        self.assertNotIn("sesame", str([each for key, each in objects.items()
                                        if key[0] != "Secret"]))
        with pods.Pods(objects, SERVER) as running:
            running.wait_ready()
            pods.sp.wait_until(
                lambda: running.servers[0].get(8222, "/routez").count("remote_id") >= 2, "the mesh")


if __name__ == "__main__":
    SERVER = pods.server_argument()
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
