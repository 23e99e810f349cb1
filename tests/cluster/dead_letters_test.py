"""Dead letters on a bad day: settings that change, sequences that repeat, and size limits."""

import base64
import json
import os
import re
import subprocess

from cluster_case import main, sp
from consumer_settings_test import TOOLS, SettingsCase

MANUAL = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../docs/workers.md")
MIB = 1 << 20


class LetterCase(SettingsCase):
    def setUp(self):
        super().setUp()
        self.create(self.client, "D", self.replicas)

    def recreate(self, **config):
        self.ask(self.client, "STREAM.DELETE.S")
        self.create(self.client, "S", self.replicas, **config)

    def terminate(self, *texts):
        before = self.info()["rubus"]["dead_letters_moved"]
        self.store(*texts)
        for message in self.expect(*texts).values():
            self.answer(message, "+TERM")
        self.moved(before + len(texts))

    def letters(self):
        return list(self.read_all(self.client, "D").values())

    def nats(self, *arguments):
        self.command(os.path.join(TOOLS, "nats"), "backup", *arguments, "--no-progress")

    def back_up(self):
        self.nats("stream", "S", self.workspace.file("backup"))

    def restore(self):
        self.ask(self.client, "STREAM.DELETE.S")
        self.nats("restore", "stream", self.workspace.file("backup"))

    def begin_redrive(self, *arguments):
        urls = ",".join(f"nats://127.0.0.1:{node.client_port}" for node in self.nodes)
        command = subprocess.Popen(
            [self.nodes[0].binary, "stream", "redrive", "D", "-s", urls, *arguments],
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.addCleanup(command.communicate)
        self.addCleanup(command.kill)
        return command


class Settings(LetterCase):
    def test_a_declaration_without_the_target_destroys_nothing(self):
        self.recreate(retention="workqueue")
        config = {"max_deliver": 1}
        self.consumer(dead_letter="d.x", config=config)
        self.terminate("redriven")
        self.rubus("redrive", "D")
        self.consumer(dead_letter="nowhere", config=config)
        self.store("waiting", "late")
        first = self.expect("redriven", "waiting", "late")
        self.answer(first["waiting"], "+TERM unreadable")
        self.consumer(config=config)
        self.answer(first["redriven"], "-NAK")
        self.answer(first["late"], "-NAK")
        self.expect()
        self.info(lambda info: info["num_ack_pending"] == 0)
        self.restart()
        self.consumer(dead_letter="d.x", config=config)
        self.assertEqual(self.moved(4)["rubus"]["redriven"], 0)
        self.assertCountEqual(self.letters(), ["redriven", "waiting", "late"])
        self.assertEqual(self.read_all(self.client), {})
        self.assertIn("Detail: unreadable", "".join(base64.b64decode(self.ask(
            self.client, "STREAM.MSG.GET.D", json.dumps({"seq": each}))["message"]["hdrs"]).decode()
            for each in (2, 3, 4)))

    def test_a_termination_without_a_target_discards_no_redriven_message(self):
        self.recreate(retention="workqueue")
        self.consumer(dead_letter="d.x")
        self.terminate("redriven")
        self.rubus("redrive", "D")
        self.consumer()
        self.store("stored")
        for message in self.expect("redriven", "stored").values():
            self.answer(message, "+TERM")
        self.info(lambda info: info["num_ack_pending"] == 0)
        self.consumer(dead_letter="d.x")
        self.moved(2)
        self.assertEqual((self.letters(), self.read_all(self.client)), (["redriven"], {}))

    def test_a_new_order_redelivers_one_message_of_a_key_at_a_time(self):
        self.consumer()
        self.store("a1", "a2", "a3", "b1")
        first = self.expect("a1", "a2", "a3", "b1")
        self.consumer(order_by="subject")
        for text in ("a3", "a2", "b1"):
            self.answer(first[text], "-NAK")
        self.expect("b1")
        self.answer(first["a1"], "-NAK")
        self.answer(self.expect("a1")["a1"])
        self.expect("a2")
        self.consumer()
        self.expect("a3")

    def test_an_interest_stream_confirms_no_letter_that_it_would_discard(self):
        self.ask(self.client, "STREAM.DELETE.D")
        self.create(self.client, "D", self.replicas, retention="interest")
        self.consumer(dead_letter="d.x")
        self.store("a1")
        self.answer(self.expect("a1")["a1"], "+TERM")
        self.info(lambda info: "no consumer" in info["rubus"].get("dead_letter_error", ""))
        self.consumer(stream="D")
        self.moved(1)
        self.assertEqual(self.letters(), ["a1"])

    def test_a_letter_above_max_bytes_waits_and_evicts_nothing(self):
        self.ask(self.client, "STREAM.DELETE.D")
        self.create(self.client, "D", self.replicas, max_bytes=1000)
        self.consumer(dead_letter="d.x")
        self.terminate("small")
        large = "a" * 900
        self.store(large)
        self.answer(self.expect(large)[large], "+TERM")
        self.info(lambda info: "maximum bytes" in info["rubus"].get("dead_letter_error", ""))
        self.assertEqual(self.letters(), ["small"])

    def test_a_late_nak_leaves_the_message_with_its_next_worker(self):
        self.consumer(dead_letter="d.x", order_by="subject", config={"max_deliver": 2})
        self.store("a1", "a2")
        first = self.expect("a1")["a1"]
        self.answer(first, "-NAK")
        second = self.expect("a1")["a1"]
        self.answer(first, "-NAK")
        self.expect()
        self.answer(second)
        self.expect("a2")
        self.assertEqual(self.ask(self.client, "STREAM.INFO.D")["state"]["messages"], 0)

    def test_a_plain_reset_discards_no_waiting_letter(self):
        self.recreate(retention="interest")
        self.consumer(dead_letter="nowhere")
        self.store("a1")
        self.answer(self.expect("a1")["a1"], "+TERM")
        self.consumer()
        self.info(lambda info: info["num_ack_pending"] == 0)
        self.assertIn("dead letters wait",
                      self.ask(self.client, "CONSUMER.RESET.S.C")["error"]["description"])
        self.consumer(dead_letter="d.x")
        self.moved(1)
        self.assertEqual(self.ask(self.client, "CONSUMER.RESET.S.C")["reset_seq"], 2)

    def test_a_message_without_hops_holds_up_no_others(self):
        self.consumer(dead_letter="d.x", order_by="2")
        self.client.pub("s.a.x", "spent", headers=b"NATS/1.0\r\nRubus-Dead-Letter-Hops: 8\r\n\r\n")
        self.info(lambda info: info["num_pending"] == 1)
        self.answer(self.expect("spent")["spent"], "+TERM")
        info = self.info(lambda info: info["num_ack_pending"] == 0)["rubus"]
        self.assertEqual(info["dead_letters_waiting"], 1)
        self.terminate("a1")
        self.assertEqual(self.letters(), ["a1"])

    def test_messages_without_hops_do_not_keep_earlier_failures_from_moving(self):
        config = {"max_deliver": 1}
        self.consumer(config=config)
        for number in range(70):
            self.client.pub("s.a.x", str(number),
                            headers=b"NATS/1.0\r\nRubus-Dead-Letter-Hops: 8\r\n\r\n")
        self.store("a1")
        for message in self.fetch().values():
            self.answer(message, "-NAK")
        self.expect()
        self.consumer(dead_letter="d.x", config=config)
        self.assertEqual(self.moved(1)["rubus"]["dead_letters_waiting"], 70)
        self.info(lambda info: "cycle" in info["rubus"].get("dead_letter_error", ""))

    def test_all_waiting_letters_are_counted_and_so_is_their_loss(self):
        config = {"max_deliver": 1}
        self.consumer(config=config)
        texts = [f"a{number}" for number in range(90)]
        self.store(*texts)
        for message in self.expect(*texts).values():
            self.answer(message, "-NAK")
        self.expect()
        self.consumer(dead_letter="nowhere", config=config)
        self.info(lambda info: info["rubus"]["dead_letters_waiting"] == 90)
        self.ask(self.client, "STREAM.MSG.DELETE.S", '{"seq":90}')
        self.info(lambda info: info["rubus"]["dead_letters_lost"] == 1)
        self.ask(self.client, "STREAM.PURGE.S")
        self.assertEqual(self.info()["rubus"]["dead_letters_lost"], 90)

    def test_only_the_target_confirms_a_dead_letter(self):
        self.ask(self.client, "STREAM.UPDATE.D", json.dumps({
            "name": "D", "subjects": ["d.>"], "num_replicas": self.replicas, "max_bytes": 200,
            "discard": "new"}))
        self.consumer(dead_letter="d.x")
        self.store("a1")
        forger = self.nodes[-1].connect().sub("d.x", "letters")
        self.answer(self.expect("a1")["a1"], "+TERM")
        for _ in range(2):  # it comes again only if it was not confirmed
            reply = forger.message().reply
            forger.pub(reply, '{"stream":"D","seq":1}').pub("d.other", "x", reply=reply)
        self.assertEqual(self.info()["rubus"]["dead_letters_waiting"], 1)


class SettingsOnThreeServers(Settings):
    replicas = 3


class Sequences(LetterCase):
    def test_letters_of_a_deleted_stream_are_redriven_beside_new_ones(self):
        for texts in (("old1", "old2", "old3"), ("new1",)):
            self.recreate(retention="workqueue")
            self.consumer(dead_letter="d.x")
            self.terminate(*texts)
        self.store("unread")
        self.assertIn("Redrove 4 ", self.rubus("redrive", "D", "--keep"))
        self.assertIn("Redrove 4 ", self.rubus("redrive", "D"))
        got = self.expect("old1", "old2", "old3", "new1", "unread")
        self.assertEqual(got["old2"].headers, b"NATS/1.0\r\nRubus-Redriven-Sequence: 2\r\n\r\n")
        for text in ("old1", "old2", "old3", "new1"):
            self.answer(got[text])
        self.assertEqual((self.letters(), self.read_all(self.client)), ([], {2: "unread"}))

    def test_a_copy_beyond_unread_messages_makes_nothing_skip_them(self):
        self.consumer(dead_letter="d.x")
        self.terminate("a1")
        self.recreate()
        self.consumer(dead_letter="d.x")
        self.store("b1", "b2")
        self.rubus("redrive", "D")
        self.client.sub("one", "one").pub("$JS.API.CONSUMER.MSG.NEXT.S.C", "1", reply="one")
        self.answer(self.client.message())
        self.assertEqual(self.info()["ack_floor"]["stream_seq"], 0)
        self.back_up()
        self.ask(self.client, "CONSUMER.RESET.S.C")
        self.expect("b1", "b2")
        self.restore()
        self.expect("b1", "b2")

    def test_a_restore_keeps_copies_and_takes_no_new_message_for_an_old_one(self):
        self.consumer(dead_letter="d.x")
        self.terminate("copy")
        self.rubus("redrive", "D")
        self.back_up()
        self.restore()
        self.answer(self.expect("copy")["copy"])
        self.terminate("old2")
        self.store("old3")
        stale = self.expect("old3")["old3"]
        self.restore()
        self.answer(self.expect("copy")["copy"])
        self.terminate("new2")
        self.assertEqual(self.letters(), ["old2", "new2"])
        self.store("new3")
        self.expect("new3")
        self.client.pub(stale.reply, "+ACK")
        self.assertEqual(self.info()["num_ack_pending"], 1)

    def test_a_restored_copy_behind_a_blocked_key_outlives_its_original(self):
        self.consumer(dead_letter="d.x", order_by="subject")
        self.store("a1", "a2", "b1")
        self.answer(self.expect("a1", "b1")["b1"], "+TERM")
        self.moved(1)
        self.rubus("redrive", "D")
        self.back_up()
        self.restore()
        self.ask(self.client, "STREAM.MSG.DELETE.S", '{"seq":3}')
        self.assertEqual(self.expect("b1")["b1"].headers,
                         b"NATS/1.0\r\nRubus-Redriven-Sequence: 3\r\n\r\n")

    def test_a_redrive_waits_for_a_backup(self):
        self.consumer(dead_letter="d.x")
        self.terminate("a1")
        backup = self.nodes[0].connect().sub("_INBOX.rubus-backup", "marker").sub(">", "all")
        self.request(backup, "$JS.API.INFO")
        command = self.begin_redrive()
        self.assertIn("Waiting for a backup", command.stdout.readline())
        self.assertEqual(self.letters(), ["a1"])
        backup.unsub("marker")
        self.assertEqual((command.wait(30), self.letters()), (0, []))

    def test_a_consumer_in_memory_leaves_the_letter_in_its_stream(self):
        self.consumer(dead_letter="d.x", config={"mem_storage": True})
        self.terminate("a1")
        self.assertIn("kept, because", self.rubus("redrive", "D"))
        self.expect("a1")
        self.assertEqual(self.letters(), ["a1"])


class Sizes(LetterCase):
    def test_the_largest_messages_become_letters_are_copied_and_return(self):
        for name, more in (("S", {"subjects": ["s.>"]}), ("D", {"subjects": ["d.>"]}),
                           ("T", {"sources": [{"name": "D"}]})):
            self.ask(self.client, f"STREAM.DELETE.{name}")
            self.create(self.client, name, 1, max_msg_size=MIB, **{"subjects": [], **more})
        self.consumer(dead_letter="d.x", order_by="subject")
        headers = b"NATS/1.0\r\nNats-Note: " + b"h" * 65_500 + b"\r\n\r\n"
        for count, (payload, block) in enumerate((("x" * MIB, None), ("y", headers)), 1):
            self.assertNotIn(b"error", self.request(self.client, "s.a", payload, block, 10).payload)
            self.answer(self.expect(payload)[payload], "+TERM")
            self.moved(count)
            self.ask(self.client, "STREAM.INFO.T",
                     until=lambda info, count=count: info["state"]["messages"] == count)
            self.assertIn("Redrove 1 ", self.rubus("redrive", "D"))
            copy = self.expect(payload)[payload]
            self.assertEqual((copy.subject, copy.headers), ("s.a", block or b""))
            self.answer(copy)

    def test_a_republished_message_fits_where_the_original_did(self):
        self.recreate(max_msg_size=100, republish={"src": "s.>", "dest": "r.>"})
        self.create(self.client, "R", 1, max_msg_size=100)
        self.publish(self.client, "s.a", "x" * 100)
        self.ask(self.client, "STREAM.INFO.R", until=lambda info: info["state"]["messages"] == 1)
        imitation = b"NATS/1.0\r\nNats-Last-Sequence: 0\r\n\r\n"
        self.assertIn(b"10054", self.request(self.client, "r.a", "x" * 100, imitation).payload)


class Failures(LetterCase):
    replicas = 3

    def test_a_redrive_goes_on_after_the_leaders_die(self):
        self.consumer(dead_letter="d.x")
        texts = [f"a{number}" for number in range(12)]
        self.terminate(*texts)
        leaders = {self.leader(self.client, name) for name in "SD"}
        command = self.begin_redrive("--rate", "10")
        for node in leaders:
            self.assertIn("to S.C", command.stdout.readline())
            node.kill()
            node.start()
        self.assertEqual(command.wait(90), 0, command.stdout.read())
        self.client = self.nodes[0].connect()
        self.assertEqual(self.letters(), [])
        self.expect(*texts)

    def test_the_worker_of_the_manual_survives_the_loss_of_a_quorum(self):
        self.consumer()
        with open(MANUAL) as manual:
            source = re.search(r"```python\n(.*?)```", manual.read(), re.S)[1]
        worker = sp.Server(
            f"{TOOLS}/../interop/venv/bin/python", ["-u", "-c", source, "S", "C"], name="worker",
            env={"NATS_URL": f"nats://127.0.0.1:{self.nodes[0].client_port}"})
        self.addCleanup(worker.kill)
        self.publish(self.client, "s.before", '{"celsius":1}')
        worker.wait_for("s.before 1.0", 3 * sp.DEADLINE_S)
        for node in self.nodes[1:]:
            node.kill()
        worker.wait_for("retrying", 3 * sp.DEADLINE_S)
        for node in self.nodes[1:]:
            node.start()
        self.publish(self.client, "s.after", '{"celsius":2}')
        worker.wait_for("s.after 2.0", 3 * sp.DEADLINE_S)


if __name__ == "__main__":
    main()
