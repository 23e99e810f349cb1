"""A message that moves between streams during a backup or a restore is never in neither."""

import contextlib
import json
import re
import socket
import subprocess
import threading

from backup_case import main, rubus, sp
from generations_test import GenerationsCase

USERS = """no_auth_user: admin, authorization { users: [{user: admin, password: p},
  {user: backup, password: p, permissions {publish: ["$JS.API.>", "$JS.SNAPSHOT.>"],
                                           subscribe: "_INBOX.>"}}] }"""
RESTRICTED = ("--user=backup", "--password=p")


def forward(source, target, before_send):
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 16):
            before_send(data)
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


class Consistency(GenerationsCase):
    def run_between(self, command, node, request, action, *flags):
        """Runs the command through a proxy, which calls `action` before each such request."""
        errors = []

        def before_send(data):
            is_check = request == "RESTORE" and b"rubus_replaced_bytes" in data
            try:
                if re.search(rf"API.STREAM.{request}.\S+ _INBOX".encode(), data) and not is_check:
                    action()
            except AssertionError as error:
                errors.append(error)

        def serve():
            with contextlib.suppress(OSError), contextlib.ExitStack() as sockets:
                while True:
                    tool = sockets.enter_context(listener.accept()[0])
                    server = sockets.enter_context(
                        socket.create_connection(("127.0.0.1", node.client_port)))
                    for ends in ((tool, server, before_send), (server, tool, len)):
                        threading.Thread(target=forward, args=ends, daemon=True).start()
        with socket.create_server(("127.0.0.1", 0)) as listener:
            threading.Thread(target=serve, daemon=True).start()
            output = self.run_tool(command, node, "-s", f"127.0.0.1:{listener.getsockname()[1]}",
                                   "--timeout=30s", *flags)
        self.assertEqual(errors, [])
        return output

    def state(self, client, name):
        return self.must(client, f"STREAM.INFO.{name}")["state"]

    def payloads(self, client, *names):
        return {text for name in names for text, _ in
                self.read_messages(client, self.state(client, name), name).values()}

    def add_queue(self, client, name, target, jobs=0):
        self.add_stream(client, name, retention="workqueue")
        self.add_consumer(client, name, "worker", metadata={"rubus.dead_letter": f"{target}.dead"})
        for number in range(jobs):
            self.put(client, f"{name}.a", f"{name}{number}")

    def terminate_one(self, client, name):
        count = self.state(client, name)["messages"]
        job = self.request(client, f"$JS.API.CONSUMER.MSG.NEXT.{name}.worker", "1", wait_s=20)
        self.request(client, job.reply, "+TERM", wait_s=20)
        self.ask(client, f"STREAM.INFO.{name}", until=lambda a: a["state"]["messages"] < count)

    def restored(self):
        node, = self.servers(rubus())
        self.run_tool("restore", node)
        return node.connect()

    def test_a_chain_of_dead_letters_is_saved_once_from_its_start(self):
        node, = self.servers(rubus())
        client = node.connect()
        self.add_stream(client, "A", subjects=["A.dead.>"])
        self.add_queue(client, "B", "A", 4)
        self.add_queue(client, "C", "B", 4)
        expected = self.payloads(client, "B", "C")
        output = self.run_between("backup", node, "SNAPSHOT",
                                  lambda: [self.terminate_one(client, name) for name in "CB"])
        self.assertEqual(re.findall(r"(\w): saved", output), list("CBA"))
        self.assertEqual(self.payloads(self.restored(), *"ABC"), expected)

    def test_targets_that_are_created_during_the_backup_are_saved_too(self):
        node, = self.servers(rubus())
        client = node.connect()
        self.add_queue(client, "JOBS", "FAILED", 2)
        self.add_stream(client, "QUEUE", retention="workqueue")
        self.put(client, "QUEUE.a", "queued")
        expected = self.payloads(client, "JOBS", "QUEUE")

        def create_targets():
            self.add_stream(client, "UNRELATED")
            self.add_stream(client, "FAILED")
            self.add_stream(client, "COPY", sources=[{"name": "QUEUE"}])
            self.terminate_one(client, "JOBS")
            self.ask(client, "STREAM.INFO.QUEUE", until=lambda a: a["state"]["messages"] == 0)
        actions = [create_targets]
        self.run_between("backup", node, "SNAPSHOT", lambda: actions and actions.pop()())
        client = self.restored()
        self.assertEqual(self.names(client), ["COPY", "FAILED", "JOBS", "QUEUE"])
        self.assertEqual(self.payloads(client, *self.names(client)), expected)

    def add_retry_loop(self, client):
        self.add_queue(client, "JOBS", "RETRY", 12)
        self.add_stream(client, "RETRY", retention="workqueue")
        config = self.must(client, "STREAM.INFO.JOBS")["config"]
        self.must(client, "STREAM.UPDATE.JOBS", config | {"sources": [{"name": "RETRY"}]})

    def add_cycle_of_dead_letters(self, client, jobs):
        """The server would refuse a consumer that closes it."""
        self.add_queue(client, "X", "Y", jobs)
        self.add_queue(client, "Y", "back", jobs)
        config = self.must(client, "STREAM.INFO.X")["config"]
        self.must(client, "STREAM.UPDATE.X", config | {"subjects": ["X.>", "back.>"]})

    def add_waiting_letter(self, client, name):
        job = self.request(client, f"$JS.API.CONSUMER.MSG.NEXT.{name}.worker", "1", wait_s=20)
        self.request(client, job.reply, "+TERM", wait_s=20)
        self.ask(client, f"CONSUMER.INFO.{name}.worker",
                 until=lambda a: "in progress" in a["rubus"].get("dead_letter_error", ""))

    def test_a_busy_cycle_is_held_until_all_of_it_is_saved(self):
        node, = self.servers(rubus())
        client = node.connect()
        self.add_retry_loop(client)
        self.add_cycle_of_dead_letters(client, 2)
        names = ("JOBS", "RETRY", "X", "Y")
        expected = self.payloads(client, "JOBS", "X", "Y")

        def keep_busy():
            held = [name for name in names
                    if "rubus_held" in self.must(client, f"STREAM.INFO.{name}")]
            seen.append(held)
            for name in names[::2]:
                self.put(client, f"{name}.a", "new")
            if held == ["JOBS"]:
                self.terminate_one(client, "JOBS")
            elif held == ["X"]:
                self.add_waiting_letter(client, "Y")
        seen = []
        output = self.run_between("backup", node, "SNAPSHOT", keep_busy)
        self.assertNotIn("cycle", output)
        self.assertEqual((output.count("saved"), seen), (4, [["JOBS"], ["JOBS"], ["X"], ["X"]]))
        self.assertEqual(self.payloads(self.restored(), *names), expected | {"new"})
        self.ask(client, "STREAM.INFO.RETRY", until=lambda a: a["state"]["messages"] == 0)
        self.ask(client, "CONSUMER.INFO.Y.worker",
                 until=lambda a: a["rubus"]["dead_letters_moved"] == 2)

    def test_overwriting_a_cycle_feeds_no_stream_that_is_yet_to_be_replaced(self):
        node, = self.servers(rubus())
        client = node.connect()
        self.add_retry_loop(client)
        self.add_cycle_of_dead_letters(client, 1)
        holder = node.connect().sub("$JS.SNAPSHOT.HOLD.X", "1").sub("$JS.SNAPSHOT.HOLD.JOBS", "2")
        self.ask(client, "STREAM.INFO.JOBS", until=lambda a: "rubus_held" in a)
        self.add_waiting_letter(client, "Y")
        self.terminate_one(client, "JOBS")
        names = ("JOBS", "RETRY", "X", "Y")
        expected = self.payloads(client, *names)
        self.run_tool("backup", node)
        holder.unsub("1").unsub("2")
        self.ask(client, "STREAM.INFO.Y", until=lambda a: a["state"]["messages"] == 0)
        self.ask(client, "STREAM.INFO.RETRY", until=lambda a: a["state"]["messages"] == 0)
        seen = []

        def look():
            seen.append(self.names(client))
            if len(seen) == 1:
                self.assertIn("rubus_held", self.must(client, "STREAM.INFO.X"))
        self.run_between("restore", node, "RESTORE", look, "--overwrite")
        self.assertEqual(seen[2], ["X", "Y"], "the old JOBS would drain the restored RETRY")
        self.ask(client, "STREAM.INFO.RETRY", until=lambda a: a["state"]["messages"] == 0)
        self.assertEqual(self.payloads(client, "JOBS", "Y", "X"), expected)
        self.assertEqual([self.must(client, f"CONSUMER.INFO.{name}.worker")["rubus_settings"]
                          for name in ("JOBS", "X", "Y")],
                         [{"dead_letter": f"{name}.dead"} for name in ("RETRY", "Y", "back")])

    def with_a_saved_job(self):
        node, = self.servers(rubus())
        client = node.connect()
        self.add_stream(client, "FAILED")
        self.add_queue(client, "JOBS", "FAILED", 1)
        self.run_tool("backup", node)
        return node, client

    def test_a_damaged_archive_keeps_the_spare_copy_that_has_its_dead_letters(self):
        node, client = self.with_a_saved_job()
        self.terminate_one(client, "JOBS")
        self.must(client, "STREAM.DELETE.JOBS")
        self.damage("JOBS")
        output = self.run_tool("restore", node, "--overwrite", status=1)
        spare, = self.folder.glob("replaced-FAILED-*")
        self.assertIn(f"stays in {spare}, because the archive of JOBS is damaged", output)
        self.assertEqual(json.loads((spare / "backup.json").read_text())["state"]["messages"], 1)

    def test_a_refused_stream_keeps_the_spare_copies_of_its_targets_alone(self):
        node, = self.servers(rubus())
        client = node.connect()
        for name in ("FAILED", "UNRELATED"):
            self.add_stream(client, name)
        self.add_queue(client, "RETRY", "FAILED")
        self.add_queue(client, "JOBS", "RETRY")
        self.run_tool("backup", node)
        self.put(client, "JOBS.a", "new")
        for name in ("JOBS", "RETRY"):
            self.terminate_one(client, name)
        config = self.must(client, "STREAM.INFO.JOBS")["config"]
        self.must(client, "STREAM.UPDATE.JOBS", config | {"subjects": ["moved"]})
        self.add_stream(client, "OTHER", subjects=config["subjects"])
        output = self.run_tool("restore", node, "--overwrite", status=1)
        failed, retry = sorted(self.folder.glob("replaced-*"))
        for spare in (failed, retry):
            self.assertIn(f"stays in {spare}, because JOBS was not replaced", output)
        self.assertEqual(json.loads((failed / "backup.json").read_text())["state"]["messages"], 1)
        self.must(client, "STREAM.DELETE.OTHER")
        self.run_tool("restore", node, "--overwrite")
        self.assertEqual(sorted(self.folder.glob("replaced-*")), [failed, retry])

    def test_the_first_stream_is_held_and_redrives_wait_during_a_restore(self):
        node, client = self.with_a_saved_job()

        def look():
            answer = self.request(client, "$JS.API.CONSUMER.REDRIVE.JOBS.worker.1.1.0.JOBS.a", "")
            seen.append(("rubus_held" in self.must(client, "STREAM.INFO.FAILED"),
                         "backup" in json.loads(answer.payload)["error"]["description"]))
        seen = []
        self.run_between("restore", node, "SNAPSHOT", look, "--overwrite")
        self.assertEqual(seen, [(True, True), (False, True)])

    def test_a_redrive_that_meets_a_backup_loses_nothing(self):
        node, = self.servers(rubus())
        client = node.connect()
        self.add_stream(client, "FAILED")
        self.add_queue(client, "JOBS", "FAILED", 6)
        expected = self.payloads(client, "JOBS")
        for _ in expected:
            self.terminate_one(client, "JOBS")
        redrive = self.enterContext(subprocess.Popen(
            [rubus(), "stream", "redrive", "FAILED", "--rate=2", "-s",
             f"127.0.0.1:{node.client_port}"], stdout=subprocess.PIPE, text=True))
        self.addCleanup(redrive.kill)
        self.assertIn("#1 to JOBS.worker", redrive.stdout.readline())
        waits = [lambda: self.assertIn("Waiting for a backup to end\n", redrive.stdout), list]
        self.run_between("backup", node, "SNAPSHOT", lambda: waits.pop()())
        self.assertEqual((redrive.wait(60), self.payloads(client, "FAILED")), (0, set()))
        client = self.restored()
        copies = self.must(client, "CONSUMER.INFO.JOBS.worker")["rubus"]["redriven"]
        redriven = {self.fetch(client, "JOBS", "worker", ack=True) for _ in range(copies)}
        self.assertEqual(redriven | self.payloads(client, "FAILED"), expected)

    def test_without_a_hold_a_cycle_is_saved_again_until_it_rests_or_is_reported(self):
        node, = self.servers(rubus(), top=USERS)
        client = node.connect()
        self.add_retry_loop(client)
        expected = self.payloads(client, "JOBS")

        def go_round():
            last = self.state(client, "JOBS")["last_seq"]
            self.put(client, "RETRY.a", "late")
            self.ask(client, "STREAM.INFO.JOBS", until=lambda a: a["state"]["last_seq"] > last)
            self.ask(client, "STREAM.INFO.RETRY", until=lambda a: a["state"]["messages"] == 0)
        moves = [go_round, lambda: None]
        output = self.run_between("backup", node, "SNAPSHOT", lambda: moves and moves.pop()(),
                                  *RESTRICTED)
        self.assertNotIn("cycle", output)
        self.assertEqual(self.payloads(self.restored(), "JOBS", "RETRY"), expected | {"late"})
        self.assertEqual(len(list(self.folder.glob("streams/*/*"))), 2)
        go_round()
        self.assertIn("cycle", self.run_between("backup", node, "SNAPSHOT", go_round, *RESTRICTED))
        self.assertIn("SNAPSHOT.HOLD", self.run_tool("restore", node, "--overwrite", *RESTRICTED))

    def test_redrives_are_held_back_and_a_lost_connection_is_made_up_for(self):
        node, = self.servers(rubus())
        client = node.connect()
        self.add_stream(client, "FAILED")
        self.add_queue(client, "JOBS", "FAILED", 1)
        requests = []

        def lose_the_second_connection():
            listed = node.server.get_json("/connz?subs=1")["connections"]
            requests.append(any("_INBOX.rubus-backup" in each.get("subscriptions_list", ())
                                for each in listed))
            if len(requests) == 2:
                self.fetch(client, "JOBS", "worker", ack=False)  # a change without a new message
                raise ConnectionResetError
        output = self.run_between("backup", node, "SNAPSHOT", lose_the_second_connection)
        self.assertEqual((requests, output.count("JOBS: saved")), ([True] * 4, 2))

    def test_overwriting_a_queue_and_its_copy_loses_no_waiting_message(self):
        node, = self.servers(rubus())
        client = node.connect()
        self.add_stream(client, "QUEUE", retention="workqueue")
        self.add_stream(client, "COPY", sources=[{"name": "QUEUE"}], max_msgs=1, discard="new")
        for text in ("copied", "waiting"):
            self.put(client, "QUEUE.a", text)
        self.ask(client, "STREAM.INFO.COPY", until=lambda a: a["state"]["messages"] == 1)
        self.run_tool("backup", node)

        def drain():
            config = self.must(client, "STREAM.INFO.COPY")["config"]
            self.must(client, "STREAM.UPDATE.COPY", config | {"max_msgs": -1})
        drain()
        self.ask(client, "STREAM.INFO.QUEUE", until=lambda a: a["state"]["messages"] == 0)
        seen = []
        self.run_between("restore", node, "RESTORE", lambda: seen.append(self.names(client)),
                         "--overwrite")
        self.assertEqual(seen, [[], ["COPY"]], "a restored stream met one that was to be replaced")
        drain()
        self.put(client, "QUEUE.a", "new")
        sp.wait_until(lambda: self.payloads(client, "COPY") == {"copied", "waiting", "new"},
                      "every message in the copy", 60)
        self.assertEqual(list(self.folder.glob("replaced-*")), [])

    def test_a_mirror_skips_nothing_after_a_restore(self):
        node, = self.servers(rubus())
        client = node.connect()
        for name, retention in (("LOG", "limits"), ("QUEUE", "workqueue")):
            self.add_stream(client, name, retention=retention)
            self.add_stream(client, f"OF_{name}", subjects=[], mirror={"name": name})

        def publish(client, text="old"):
            for name in ("LOG", "QUEUE"):
                request = json.dumps({"seq": self.put(client, f"{name}.a", text)["seq"]})
                self.ask(client, f"STREAM.MSG.GET.OF_{name}", request,
                         until=lambda answer: "message" in answer)
                self.assertIn(text, self.payloads(client, f"OF_{name}"))
        self.run_between("backup", node, "SNAPSHOT", lambda: publish(client))
        publish(self.restored(), "new")
        publish(client)
        self.run_tool("restore", node, "--overwrite", "--stream=LOG", "--stream=QUEUE")
        publish(client, "new")


if __name__ == "__main__":
    main()
