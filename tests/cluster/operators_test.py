"""What operators are told of streams that three servers keep: who leads, who lags, what is ill.

`--servers nats-server` asks the control the same, but for /metrics, which it leaves to an exporter,
and for a minority, which it calls well for a while.
"""

import json
import os
import re
import shutil
import subprocess

from cluster_case import main, sp
from streams_test import StreamCase

ACCOUNTS = '''
accounts {
  SYS { users: [ { user: sys, password: sys } ] }
  APP { jetstream: enabled, users: [ { user: app, password: app } ] }
}
system_account: SYS
no_auth_user: app
'''


class Operators(StreamCase):
    def stream_mesh(self, count=3, top=ACCOUNTS, store=""):
        return super().stream_mesh(count, top, store)

    def jsz(self, node, query=""):
        status, _, body = sp.http_get(node.monitor_port, "/jsz" + query)
        return json.loads(body) if status == 200 else None

    def whole_stream(self):
        """(servers, a client of the first): each of them has all of stream S."""
        nodes = self.stream_mesh()
        client = nodes[0].connect()
        self.create(client)
        self.wait_whole(client)
        return nodes, client

    def wait_agreed(self, nodes):
        """The name of who leads the catalogue, once all say the same."""
        def agreed():
            leaders = {self.jsz(node)["meta_cluster"].get("leader") for node in nodes}
            return leaders.pop() if len(leaders) == 1 else None
        return sp.wait_until(agreed, "all servers to name the same leader")

    def test_streams_lie_where_their_tags_are_and_move_with_them(self):
        nodes = self.stream_mesh(top='server_tags: ["disk:NUMBER", "pi"]')
        client = nodes[0].connect()

        def keepers(answer):
            cluster = answer.get("cluster", {})
            return {cluster.get("leader"), *(each["name"] for each in cluster.get("replicas", []))}
        self.create(client, replicas=1, placement={"tags": ["Disk:1", "pi"]})
        info = self.ask(client, "STREAM.INFO.S", until=lambda answer: "state" in answer)
        self.assertEqual(keepers(info), {nodes[1].name})
        self.publish(client, "s.x", "kept")
        config = {**info["config"], "placement": {"tags": ["disk:2"]}}
        self.ask(client, "STREAM.UPDATE.S", json.dumps(config), until=lambda a: "error" not in a)
        self.ask(client, "STREAM.INFO.S", until=lambda answer: keepers(answer) == {nodes[2].name})
        self.assertEqual(self.read_all(client), {1: "kept"})
        for tags, replicas in ((["disk:7"], 1), (["disk:1"], 3)):
            wanted = {"name": "T", "subjects": ["t"], "num_replicas": replicas,
                      "placement": {"tags": tags}}
            answer = self.ask(client, "STREAM.CREATE.T", json.dumps(wanted))
            self.assertEqual(answer["error"]["err_code"], 10005)
            self.assertIn(f"tags not matched ['{tags[0]}']", answer["error"]["description"])

    def test_servers_promise_streams_no_more_than_they_have(self):
        nodes = self.stream_mesh(store="max_file_store: 1000000")
        client = nodes[0].connect()
        info = self.create(client, max_bytes=600000)

        def refused(most):
            wanted = {"name": "T", "subjects": ["t"], "num_replicas": 1, "max_bytes": most}
            answer = self.ask(client, "STREAM.CREATE.T", json.dumps(wanted))
            self.assertEqual(answer["error"]["err_code"], 10005, answer)
            self.assertIn("insufficient storage", answer["error"]["description"])
        refused(1000001)
        if nodes[0].is_rubus:  # nats-server knows some seconds later what it has promised
            refused(400001)
            self.create(client, "T", 1, max_bytes=400000)
            answer = self.ask(client, "STREAM.UPDATE.S",
                              json.dumps({**info["config"], "max_bytes": 1000001}))
            self.assertEqual(answer["error"]["err_code"], 10047, answer)

    def test_all_servers_name_the_same_leader_and_it_alone_answers_who_asks_for_it(self):
        nodes = self.stream_mesh()
        leader = self.wait_agreed(nodes)
        for node in nodes:
            sp.wait_until(lambda: self.jsz(node)["meta_cluster"]["cluster_size"] == 3, "3 members")
            meta = self.jsz(node)["meta_cluster"]
            self.assertEqual(meta["name"], "CL")
            others = sorted(other.name for other in nodes if other is not node)
            self.assertEqual([replica["name"] for replica in meta["replicas"]], others)
            self.assertEqual(self.jsz(node, "?leader-only=1") is not None, node.name == leader)
            varz = json.loads(sp.http_get(node.monitor_port, "/varz")[2])
            self.assertEqual(varz["jetstream"]["meta"]["leader"], leader)
        client = nodes[0].connect("sys")
        client.sub("answers", "answers")
        client.pub("$SYS.REQ.SERVER.PING.JSZ", '{"leader_only":true}', reply="answers")
        answer = json.loads(client.message(5).payload)
        self.assertEqual(answer["server"]["name"], leader)
        self.assertTrue(all(each["current"] for each in answer["data"]["meta_cluster"]["replicas"]))
        client.unsub("answers")
        client.sub("pings", "pings")
        client.pub("$SYS.REQ.SERVER.PING.STATSZ", "", reply="pings")
        for _ in nodes:
            answer = json.loads(client.message(5).payload)
            meta = answer["statsz"]["jetstream"]["meta"]
            self.assertEqual(meta["leader"], leader)
            self.assertEqual("replicas" in meta, answer["server"]["name"] == leader)

    def test_the_report_of_the_nats_tool_marks_who_leads_and_names_who_is_away(self):
        nodes = self.stream_mesh()
        leader = self.wait_agreed(nodes)
        others = [node for node in nodes if node.name != leader]
        everybody = {leader: ("yes", "true"), **{node.name: ("", "true") for node in others}}
        self.wait_report(others[0], leader, everybody)
        others[1].server.signal(sp.signal.SIGTERM)
        self.wait_report(others[0], leader, {**everybody, others[1].name: ("", "false")})

    def wait_report(self, node, leader, wanted):
        """`wanted`: whether each leads and can be reached, as the tool shows it."""
        tools = os.environ.get("RUBUS_TOOLS") or os.path.expanduser("~/.cache/rubus")
        tool = shutil.which("nats", path=os.path.join(tools, "bin") + ":" + os.environ["PATH"])
        self.assertIsNotNone(tool, "run tests/interop/setup.sh")
        environment = {"PATH": os.environ["PATH"], "HOME": self.workspace.path,
                       "NATS_URL": f"nats://sys:sys@127.0.0.1:{node.client_port}"}

        def is_reported():
            text = subprocess.run([tool, "server", "report", "jetstream"], env=environment,
                                  stdin=subprocess.DEVNULL, capture_output=True, text=True,
                                  timeout=60, check=False).stdout
            rows = [[cell.strip() for cell in line.strip().strip("│").split("│")]
                    for line in text.splitlines() if "│" in line]
            found = {row[0]: (row[2], row[4]) for row in rows if len(row) == 7}
            marked = [row[0] for row in rows if row[0].endswith("*")]
            return marked == [leader + "*"] and all(
                found.get(name) == cells for name, cells in wanted.items())
        sp.wait_until(is_reported, f"the report to show {wanted}", 30)

    def test_a_stream_is_led_once_and_told_by_everybody_who_keeps_it(self):
        nodes = self.stream_mesh()
        client = nodes[0].connect()
        self.create(client)
        self.create(client, name="T")
        self.ask(client, "CONSUMER.CREATE.S.C", json.dumps(
            {"stream_name": "S", "config": {"durable_name": "C", "ack_policy": "explicit"}}))
        for name in "ST":
            self.wait_whole(client, name)
        query = "?consumers=true&config=true&raft=true"

        def told():
            answers = [self.jsz(node, query) for node in nodes]
            if any(a["streams"] != 2 or a["consumers"] != 1 for a in answers):
                return None
            leaders = {self.detail(a)["cluster"].get("leader") for a in answers}
            return answers if leaders == {self.leader(client).name} else None
        answers = sp.wait_until(told, "everybody to tell of both streams and the consumer")
        self.assertEqual(sum(answer.get("streams_leader", 0) for answer in answers), 2)
        self.assertEqual(sum(answer.get("consumers_leader", 0) for answer in answers), 1)
        groups = set()
        for answer in answers:
            stream = self.detail(answer)
            self.assertEqual(len(stream["cluster"]["replicas"]), 2)
            self.assertEqual(stream["consumer_raft_groups"][0]["name"], "C")
            groups.add(stream["stream_raft_group"])
        self.assertEqual(len(groups), 1)
        self.assertRegex(groups.pop(), r"^S-R3F-\w{8}$")
        if nodes[0].is_rubus:
            self.assert_sums_count_once(nodes, client)

    def test_lists_show_a_stream_as_its_leader_knows_it(self):
        nodes = self.stream_mesh()
        client = nodes[0].connect()
        self.create(client)
        names = {node.name for node in nodes}

        def is_whole(answer, leader):
            cluster = answer["streams"][0].get("cluster", {}) if answer.get("streams") else {}
            others = {each["name"] for each in cluster.get("replicas", []) if each["current"]}
            return cluster.get("leader") == leader and others == names - {leader}
        for node in nodes:  # one of them leads the catalogue, too
            self.ask(client, "STREAM.LEADER.STEPDOWN.S",
                     json.dumps({"placement": {"preferred": node.name}}))
            sp.wait_until(lambda: self.leader(client) is node,  # pylint: disable=cell-var-from-loop
                          f"{node.name} to lead")
            self.ask(client, "STREAM.LIST",
                     until=lambda a: is_whole(a, node.name))  # pylint: disable=cell-var-from-loop

    def test_a_removed_server_that_nobody_replaces_still_has_a_name_for_clients(self):
        nodes, client = self.whole_stream()
        nodes[2].kill()
        system = nodes[0].connect("sys")
        self.ask(system, "SERVER.REMOVE", json.dumps({"peer": nodes[2].name}),
                 until=lambda answer: answer.get("success"))
        info = self.ask(client, "STREAM.INFO.S", until=lambda a: a.get("cluster", {}).get("leader"))
        replicas = info["cluster"].get("replicas", [])
        self.assertTrue(all(each["name"] and each["peer"] for each in replicas), replicas)

    def test_a_running_server_that_is_removed_leads_no_stream_any_more(self):
        nodes = self.stream_mesh()
        system = nodes[0].connect("sys")
        leader = self.wait_agreed(nodes)
        gone = next(node for node in nodes if node.name != leader)
        stays = next(node for node in nodes if node.name == leader)
        client = stays.connect()
        self.create(client)
        self.wait_whole(client)
        sp.wait_until(lambda: self.leader(client) is gone or self.ask(
            client, "STREAM.LEADER.STEPDOWN.S",
            json.dumps({"placement": {"preferred": gone.name}})) and None, "it to lead")
        self.publish(client, "s.x", "before")
        self.ask(system, "SERVER.REMOVE", json.dumps({"peer": gone.name}),
                 until=lambda answer: answer.get("success"))
        sp.wait_until(lambda: self.leader(client) is not gone, "another one to lead", 30)
        self.publish(client, "s.x", "after")
        self.ask(client, "STREAM.LIST", until=lambda answer: answer.get("streams"))

    def test_when_most_servers_have_lost_their_disks_the_last_one_says_so(self):
        nodes, client = self.whole_stream()
        if not nodes[0].is_rubus:
            return
        for node in nodes[1:]:
            node.kill()
            shutil.rmtree(node.store)
        for node in nodes[1:]:
            node.start()
        sp.wait_until(lambda: "lost their store_dir" in sp.http_get(
            nodes[0].monitor_port, "/healthz")[2], "the reason to be named")

    def detail(self, answer):
        """Of stream S; nats-server tells of streams in any order."""
        return next(stream for stream in answer["account_details"][0]["stream_detail"]
                    if stream["name"] == "S")

    def assert_sums_count_once(self, nodes, client):
        for number in range(5):
            self.publish(client, "s.x", f"m{number}")
        self.wait_whole(client)
        text = "\n".join(sp.http_get(node.monitor_port, "/metrics")[2] for node in nodes)

        def total(family, labels):
            return sum(float(value) for value in
                       re.findall(rf"^{family}{{[^}}]*{labels}[^}}]*}} (\S+)$", text, re.M))
        self.assertEqual(total("nats_stream_last_seq", 'is_stream_leader="true"'), 5)
        self.assertEqual(total("nats_consumer_num_pending", 'is_consumer_leader="true"'), 5)
        self.assertEqual(total("nats_server_jetstream_disabled", 'is_meta_leader="true"'), 0)
        self.assertEqual(len(re.findall(r'^nats_server_total_streams{.*is_meta_leader="true"',
                                        text, re.M)), 1)

    def test_the_metrics_of_a_leader_say_which_replica_lags_and_by_how_much(self):
        nodes, client = self.whole_stream()
        if not nodes[0].is_rubus:
            return
        leader = self.leader(client)
        away = next(node for node in nodes if node is not leader)

        def shown():
            text = sp.http_get(leader.monitor_port, "/metrics")[2]
            return [float(re.search(rf'^rubus_jetstream_replica_{family}{{account="APP",replica='
                                    rf'"{away.name}",.*stream_name="S"}} (\S+)$', text, re.M)[1])
                    for family in ("current", "lag")]
        sp.wait_until(lambda: shown() == [1, 0], "the replica to have everything")
        away.kill()
        client = leader.connect()
        for number in range(5):
            self.publish(client, "s.x", f"m{number}")
        sp.wait_until(lambda: shown()[0] == 0 and shown()[1] >= 5, "the replica to lag")
        away.start()
        sp.wait_until(lambda: shown() == [1, 0], "the replica to have everything again", 30)

    def test_a_server_that_was_away_is_well_only_when_it_has_everything(self):
        nodes, client = self.whole_stream()
        if not nodes[0].is_rubus:
            return  # it may say so while messages are still missing
        away = nodes[2]
        away.kill()
        self.publish(client, "s.x", "somebody leads")
        for _ in range(1000):  # takes longer than to ask twice
            client.pub("s.x", "m" * 20_000)
        wanted = self.publish(client, "s.x", "last")[0]["seq"]
        away.launch()

        def kept_when_well():
            if sp.http_get(away.monitor_port, "/healthz")[0] != 200:
                return None
            account, = self.jsz(away, "?streams=true")["account_details"]
            return [stream["state"]["last_seq"] for stream in account.get("stream_detail", [])] \
                or "nothing"
        away.server.wait_ready()
        self.assertEqual(sp.wait_until(kept_when_well, "the server to be well", 30), [wanted])

    def test_a_replica_in_a_minority_is_ill_and_well_again_when_the_others_are_back(self):
        nodes, client = self.whole_stream()
        question = "/healthz?account=APP&stream=S"

        def health(node):
            return sp.http_get(node.monitor_port, question)[0]
        for node in nodes:
            sp.wait_until(lambda: health(node) == 200,  # pylint: disable=cell-var-from-loop
                          f"{node.name} to be well")
        if not nodes[0].is_rubus:
            return
        for node in nodes[1:]:
            node.kill()
        sp.wait_until(lambda: health(nodes[0]) == 503, "the last server to be ill", 20)
        answer = sp.http_get(nodes[0].monitor_port, question + "&details=1")[2]
        sp.wait_until(lambda: "has no leader" in sp.http_get(
            nodes[0].monitor_port, question + "&details=1")[2], f"the stream to be named: {answer}",
                      20)
        for node in nodes[1:]:
            node.start()
        for node in nodes:
            sp.wait_until(lambda: health(node) == 200,  # pylint: disable=cell-var-from-loop
                          f"{node.name} to be well again", 30)


if __name__ == "__main__":
    main()
