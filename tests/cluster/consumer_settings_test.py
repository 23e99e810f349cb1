"""Dead letters, redrives and order per key, with real servers and the real commands."""

import base64
import json
import os
import subprocess

from cluster_case import main, sp
from streams_test import StreamCase

TOOLS = os.path.join(os.environ.get("RUBUS_TOOLS") or os.path.expanduser("~/.cache/rubus"), "bin")
POLICIES = 'policies: [{stream: S, consumer: "auto*", order_by: "2", dead_letter: d.auto}]'


class SettingsCase(StreamCase):
    replicas = 1

    def setUp(self):
        super().setUp()
        if self.replicas == 1:
            self.node().configure(cluster=None, top=f'jetstream {{ store_dir: '
                                  f'"{self.workspace.path}", {POLICIES} }}').start()
        else:
            self.stream_mesh(store=POLICIES)
        self.client = self.nodes[0].connect()
        self.create(self.client, "S", self.replicas, allow_rollup_hdrs=True)

    def restart(self):
        for node in self.nodes:
            node.kill()
        for node in self.nodes:
            node.start()
        self.client = self.nodes[-1].connect()
        self.ask(self.client, "INFO", until=lambda answer: "error" not in answer)
        self.info()

    def consumer(self, name="C", stream="S", config=None, **settings):
        return self.ask(self.client, f"CONSUMER.CREATE.{stream}.{name}", json.dumps({
            "stream_name": stream, "config": {
                "durable_name": name, "ack_policy": "explicit", "ack_wait": 3600 * 10**9,
                "metadata": {f"rubus.{key}": value for key, value in settings.items()},
                **(config or {})}}))

    def info(self, until=lambda info: True, name="C"):
        return self.ask(self.client, f"CONSUMER.INFO.S.{name}",
                        until=lambda info: "error" not in info and until(info))

    def store(self, *texts):
        """The first letter of each text is its key."""
        for text in texts:
            self.publish(self.client, f"s.{text[0]}.x", text)

    def fetch(self, name="C", client=None):
        client = client or self.client
        client.sub("pull", "pull").pub(f"$JS.API.CONSUMER.MSG.NEXT.S.{name}",
                                       '{"batch":100,"no_wait":true}', reply="pull")
        found = {}
        while (message := client.message()).reply:
            found[message.payload.decode()] = message
        client.unsub("pull")
        return found

    def expect(self, *texts, name="C"):
        found = self.fetch(name)
        self.assertEqual(list(found), list(texts))
        return found

    def answer(self, message, text="+ACK"):
        self.assertIsNotNone(self.request(self.client, message.reply, text, wait_s=10))

    def command(self, program, *arguments, port=None):
        done = subprocess.run(
            [program, *arguments], capture_output=True, text=True, timeout=60, env={
                "NATS_URL": f"nats://127.0.0.1:{port or self.nodes[-1].client_port}",
                "HOME": self.workspace.path})
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def rubus(self, *arguments):
        return self.command(self.nodes[0].binary, "stream", *arguments)

    def moved(self, count):
        return self.info(lambda info: info["rubus"]["dead_letters_moved"] == count)


class OneServer(SettingsCase):
    def test_a_key_waits_for_its_previous_message_across_a_restart(self):
        self.consumer(order_by="subject")
        self.store("a1", "a2", "b1", "a3", "b2", "c1")
        first = self.expect("a1", "b1", "c1")
        self.answer(first["b1"])
        self.answer(first["a1"], "-NAK")
        second = self.expect("a1", "b2")
        self.answer(second["b2"])
        self.restart()
        self.expect()
        info = self.info()
        self.assertEqual((info["num_pending"], info["num_ack_pending"],
                          info["ack_floor"]["stream_seq"]), (2, 2, 0))
        self.assertRegex(self.rubus("info", "S"), r"s\.a\.x +2 +1 +2 +unacknowledged")
        self.answer(first["a1"])
        self.assertEqual(self.info()["ack_floor"]["stream_seq"], 1)
        self.ask(self.client, "STREAM.MSG.DELETE.S", '{"seq":2}')
        self.expect("a3")
        self.ask(self.client, "CONSUMER.RESET.S.C", '{"seq":1}')
        self.expect("a1", "b1", "c1")
        self.consumer()
        self.expect("a3", "b2")

    def test_a_free_key_is_found_behind_hundreds_of_busy_ones(self):
        self.consumer(order_by="2", config={"max_ack_pending": 301})
        for turn in range(3):
            for key in range(300):
                self.client.pub(f"s.{key}.x", f"{turn}")
        self.store("free")
        self.client.sub("pull", "pull")
        self.client.pub("$JS.API.CONSUMER.MSG.NEXT.S.C", "1000", reply="pull")
        for turn, extra in (("0", ["free"]), ("1", []), ("2", [])):
            messages = [self.client.message() for _ in range(300 + len(extra))]
            self.assertEqual([each.payload.decode() for each in messages], [turn] * 300 + extra)
            self.assertEqual(self.info()["rubus"]["num_blocked_keys"], 0 if turn == "2" else 300)
            for each in messages:
                self.client.pub(each.reply, "")

    def test_a_dead_letter_waits_for_its_stream_and_is_redriven_to_one_consumer(self):
        self.consumer(order_by="2", dead_letter="d.in", config={"max_deliver": 2})
        self.consumer("OTHER")
        self.request(self.client, "s.a.x", "a1",
                     b"NATS/1.0\r\nUnit: C\r\nNats-Rollup: all\r\nNats-Msg-Id: one\r\n\r\n", 10)
        self.store("a2", "a3")
        self.expect("a1", "a2", "a3", name="OTHER")
        self.answer(self.expect("a1")["a1"], "+TERM not\r\nJSON")
        self.info(lambda info: "no stream stores" in info["rubus"].get("dead_letter_error", ""))
        self.wait_log(self.nodes, "cannot store its dead letters")
        self.assertRegex("".join(node.server.get("/metrics")[2] for node in self.nodes),
                         r'rubus_consumer_dead_letters_failing\{.*"C".*\} 1')
        self.restart()
        self.expect()
        self.create(self.client, "D", self.replicas)
        self.moved(1)
        letter = self.ask(self.client, "STREAM.MSG.GET.D", '{"seq":1}')["message"]
        headers = base64.b64decode(letter["hdrs"]).decode().split("\r\n")
        self.assertEqual((letter["subject"], base64.b64decode(letter["data"])), ("d.in", b"a1"))
        self.assertLessEqual(
            {"Unit: C", "Rubus-Original-Nats-Rollup: all",
             *(f"Rubus-Dead-Letter-{each}" for each in (
                "Stream: S", "Consumer: C", "Subject: s.a.x", "Sequence: 1", "Deliveries: 1",
                "Reason: terminated", "Detail: not  JSON"))}, set(headers))
        self.ask(self.client, "STREAM.MSG.DELETE.S", '{"seq":1}')
        self.assertIn("Would redrive 1 ", self.rubus("redrive", "D", "--dry-run"))
        with open("/dev/full", "wb") as full:
            self.assertEqual(subprocess.run(
                [self.nodes[0].binary, "stream", "redrive", "D", "--dry-run", "-s",
                 f"127.0.0.1:{self.nodes[0].client_port}"], stdout=full, check=False).returncode, 1)
        self.assertIn("Redrove 0 ", self.rubus("redrive", "D", "--filter", "s.b.>"))
        self.assertIn("Redrove 1 ", self.rubus("redrive", "D", "--filter", "s.a.>"))
        self.store("a4")
        self.restart()
        for text in ("a2", "a3"):
            self.answer(self.expect(text)[text])
        copy = self.expect("a1")["a1"]
        self.assertEqual((copy.subject, copy.headers), (
            "s.a.x", b"NATS/1.0\r\nUnit: C\r\nNats-Rollup: all\r\nNats-Msg-Id: one\r\n\r\n"))
        self.answer(copy, "-NAK")
        self.answer(self.expect("a1")["a1"], "-NAK")
        self.moved(2)
        self.assertEqual(self.read_all(self.client, "D"), {2: "a1"})
        self.expect("a4", name="OTHER")


class ThreeServers(OneServer):
    replicas = 3


class Rules(SettingsCase):
    def test_invalid_settings_and_cycles_are_refused(self):
        self.create(self.client, "D", 1)
        self.assertNotIn("error", self.consumer(dead_letter="d.x"))
        for words, request in (
                ("token positions", {"order_by": "0"}), ("reserved", {"dead_letter": "d.*"}),
                ("reserved", {"dead_letter": "$JS.API.STREAM.PURGE.S"}),
                ("reserved", {"dead_letter": "$JS.API"}), ("cycle", {"dead_letter": "s.dead"}),
                ("cycle", {"stream": "D", "dead_letter": "s"}),
                ("explicit", {"order_by": "subject", "config": {"ack_policy": "all"}})):
            self.assertIn(words, self.consumer("X", **request)["error"]["description"])

    def test_a_policy_survives_a_program_that_declares_its_consumer(self):
        for _ in range(2):
            self.assertEqual(self.consumer("auto1")["rubus_settings"],
                             {"dead_letter": "d.auto", "order_by": "2"})
        self.assertEqual(self.consumer("auto1", order_by="")["rubus_settings"],
                         {"dead_letter": "d.auto"})
        self.assertNotIn("rubus", self.consumer("auto2", config={"ack_policy": "none"}))
        self.assertNotIn("rubus", self.consumer("other"))

    def test_a_full_target_slows_the_consumer_and_a_purge_is_counted(self):
        self.create(self.client, "D", 1, max_msgs=1, discard="new")
        self.consumer(dead_letter="d.x", config={"max_ack_pending": 2})
        self.store("a1", "a2", "a3", "a4")
        self.client.sub("pull", "pull").pub("$JS.API.CONSUMER.MSG.NEXT.S.C", "4", reply="pull")
        for _ in range(3):
            self.client.pub(self.client.message().reply, "+TERM")
        info = self.info(lambda info: info["rubus"]["dead_letters_waiting"] == 2 and
                         "maximum messages" in info["rubus"].get("dead_letter_error", ""))
        self.assertEqual((info["num_pending"], info["num_ack_pending"]), (1, 2))
        self.ask(self.client, "STREAM.PURGE.S", '{"seq":3}')
        self.wait_log(self.nodes, "lost 1 dead letters")
        self.ask(self.client, "STREAM.PURGE.D")
        self.assertEqual(self.moved(2)["rubus"]["dead_letters_lost"], 1)

    def test_a_backup_skips_no_held_message_on_either_server(self):
        self.consumer(order_by="subject")
        self.store("a1", "a2", "b1", "c1")
        self.answer(self.expect("a1", "b1", "c1")["b1"])
        folder, nats = self.workspace.file("backup"), os.path.join(TOOLS, "nats")
        self.command(nats, "backup", "stream", "S", folder, "--no-progress")
        self.ask(self.client, "STREAM.DELETE.S")
        peer = self.node(binary=os.path.join(TOOLS, "nats-server")).configure(
            cluster=None, top=f'jetstream {{ store_dir: "{self.workspace.path}/peer" }}').start()
        for node, expected in zip(self.nodes, (["b1", "c1"], ["a2", "b1", "c1"]), strict=True):
            self.command(nats, "backup", "restore", "stream", folder, "--no-progress",
                         port=node.client_port)
            self.assertEqual(list(self.fetch(client=node.connect())), expected)
        self.assertEqual(self.info()["num_pending"], 1)
        peer.kill()

    def test_a_stuck_key_holds_back_a_bounded_number_of_messages(self):
        self.nodes[0].kill()
        self.nodes[0].configure(cluster=None, top=f'jetstream {{ store_dir: '
                                f'"{self.workspace.path}" }}\nmemory_budget: 32MB').start()
        self.client = self.nodes[0].connect()
        self.consumer(order_by="subject")
        self.client.send("PUB s.a.x 1\r\na\r\n" * 50_000)
        self.store("b1")
        stuck = self.expect("a")["a"]
        state = self.info()["rubus"]
        self.assertTrue(state["look_ahead_full"])
        self.assertTrue(1000 < state["held_back"] < 40_000, state)
        self.ask(self.client, "STREAM.PURGE.S", '{"filter":"s.a.x"}')
        self.answer(stuck)
        sp.wait_until(lambda: "b1" in self.fetch(), "the other key")


if __name__ == "__main__":
    main()
