"""Backup and restore with the nats CLI, between Rubus and nats-server and under faults."""

import collections
import itertools
import json
import random
from pathlib import Path

from backup_case import HOUR_NS, PEER, BackupCase, header, main, peer_needs_tar, rubus, sp


class Backups(BackupCase):
    def copy_account(self, source, target):
        self.nats(source, "account", "backup", "--force", "--check", f"from-{source.name}")
        self.nats(target, "account", "restore", f"from-{source.name}")

    def test_an_account_moves_from_nats_server_and_back(self):
        (first,), (own,), (last,) = map(self.servers, (PEER, rubus(), PEER))
        self.add_samples(first.connect())
        expected = self.describe_all(first.connect())
        self.copy_account(first, own)
        self.assert_holds(own.connect(), expected)
        own.kill()
        self.assert_holds(own.start().connect(), expected)
        self.copy_account(own, last)
        for name in expected:
            self.nats(own, "backup", "validate", f"from-{own.name}/{name}",
                      succeeds=not peer_needs_tar())
        self.assert_holds(last.connect(), expected)
        last.server.stop()
        self.assert_holds(last.start().connect(), expected)
        self.assert_events_continue(own.connect())
        self.assert_events_continue(last.connect())

    def test_backup_format_tar_writes_the_older_format(self):
        (own,), (peer,) = self.servers(rubus(), store="backup_format: tar"), self.servers(PEER)
        self.add_samples(own.connect())
        self.copy_account(own, peer)
        self.assert_holds(peer.connect(), self.describe_all(own.connect()))
        self.nats(own, "backup", "validate", f"from-{own.name}/EVENTS", succeeds=False)

    def test_source_positions_are_restored(self):
        if peer_needs_tar():
            self.skipTest("a tar archive does not name the stream that it was made from")
        (own,), (other,), (peer,) = map(self.servers, (rubus(), rubus(), PEER))
        self.add_finished_jobs(own.connect())
        self.copy_account(own, other)
        self.assert_jobs_stay_finished(other.connect())
        self.nats(own, "backup", "validate", f"from-{own.name}/DONE")
        self.nats(peer, "account", "restore", f"from-{own.name}")

    def test_message_ttls_run_on_after_a_restore(self):
        (own,), (other,), (peer,) = map(self.servers, (rubus(), rubus(), PEER))
        client = own.connect()
        self.add_stream(client, "S", allow_msg_ttl=True)
        self.put(client, "S.kept")
        self.put(client, "S.brief", "x", header("Nats-TTL: 2"))
        self.nats(own, "stream", "backup", "S", "saved")
        for node in (other, peer):
            self.nats(node, "stream", "restore", "saved")
        for node in (other, peer):
            self.ask(node.connect(), "STREAM.INFO.S", until=lambda a: a["state"]["messages"] == 1)

    def test_sealed_counter_and_schedule_streams_are_restored(self):
        (own,), (other,) = map(self.servers, (rubus(), rubus()))
        client, configs = own.connect(), {}
        for name, setting in (("COUNT", "allow_msg_counter"), ("PLAN", "allow_msg_schedules")):
            self.add_stream(client, name, **{setting: True})
            self.put(client, f"{name}.a", "", header("Nats-Incr: +1") if name == "COUNT" else None)
            config = self.must(client, f"STREAM.INFO.{name}")["config"] | {"sealed": True}
            configs[name] = self.must(client, f"STREAM.UPDATE.{name}", config)["config"]
        self.copy_account(own, other)
        restored = other.connect()
        self.assert_holds(restored, self.describe_all(client))
        for name, expected in configs.items():
            config = self.must(restored, f"STREAM.INFO.{name}")["config"]
            for key in ("sealed", "discard", "deny_purge", "allow_rollup_hdrs"):
                self.assertEqual(config.get(key), expected.get(key), key)

    def test_a_promoted_mirror_is_restored_without_its_finished_schedules(self):
        (own,), (other,) = map(self.servers, (rubus(), rubus()))
        client, past = own.connect(), "Nats-Schedule: @at 2020-01-01T00:00:00Z"

        def run(client, subject, count):
            self.put(client, subject, "x", header(f"{past}\r\nNats-Schedule-Target: O.run"))
            self.ask(client, "STREAM.INFO.M", '{"subjects_filter":"O.run"}',
                     until=lambda a: a["state"].get("subjects", {}).get("O.run", 0) >= count)

        self.add_stream(client, "O", allow_msg_schedules=True)
        self.must(client, "STREAM.CREATE.M", {"name": "M", "mirror": {"name": "O"}})
        for count in (1, 2):
            run(client, "O.plan", count)
        self.must(client, "STREAM.DELETE.O")
        self.must(client, "STREAM.UPDATE.M",
                  {"name": "M", "subjects": ["O.>"], "allow_msg_schedules": True})
        self.copy_account(own, other)
        restored = other.connect()
        run(restored, "O.later", 3)  # it runs after those that are overdue
        last = self.must(restored, "STREAM.MSG.GET.M", {"last_by_subj": "O.run"})["message"]
        self.assertEqual(last["seq"], 6)

    def test_inactive_schedules_stay_inactive_after_a_restore(self):
        if peer_needs_tar():
            self.skipTest("a tar archive does not list the active schedules")
        own, second, third = [self.servers(rubus())[0] for _ in range(3)]
        (peer,), client = self.servers(PEER), own.connect()

        def schedule(client, name, pattern="@every 1s"):
            self.put(client, f"O.plan.{name}", "x",
                     header(f"Nats-Schedule: {pattern}\r\nNats-Schedule-Target: O.run.{name}"))

        def runs(client):
            info = self.must(client, "STREAM.INFO.M", {"subjects_filter": "O.run.*"})
            return collections.Counter(info["state"].get("subjects", {}))

        self.add_stream(client, "O", allow_msg_schedules=True)
        self.must(client, "STREAM.CREATE.M", {"name": "M", "mirror": {"name": "O"}})
        schedule(client, "mirrored")
        self.ask(client, "STREAM.INFO.M", until=lambda a: a["state"]["messages"] > 0)
        self.must(client, "STREAM.DELETE.O")
        self.must(client, "STREAM.UPDATE.M",
                  {"name": "M", "subjects": ["O.>"], "allow_msg_schedules": True})
        for name in ("older", "stopped", "newer"):
            schedule(client, name)
        stop = self.put(client, "O.plan.stopped")["seq"]
        self.must(client, "STREAM.MSG.DELETE.M", {"seq": stop})
        for source, target in ((own, second), (second, third)):
            before = runs(source.connect())
            self.copy_account(source, target)
            target.server.stop()
            client = target.start().connect()
            schedule(client, target.name, "@every 2s")  # the others are due earlier
            self.ask(client, "STREAM.MSG.GET.M", f'{{"last_by_subj": "O.run.{target.name}"}}',
                     until=lambda a: "message" in a)
            self.must(client, "STREAM.PURGE.M", {"filter": f"O.plan.{target.name}"})
            self.assertEqual(set(runs(client) - before) - {f"O.run.{target.name}"},
                             {"O.run.older", "O.run.newer"})
        self.nats(peer, "account", "restore", f"from-{own.name}")

    def test_delivery_counts_move_in_both_directions(self):
        nodes = [self.servers(binary)[0] for binary in (PEER, rubus(), PEER)]
        client = nodes[0].connect()
        self.add_stream(client, "S")
        self.put(client, "S.a")
        self.add_consumer(client, "S", "C", ack_wait=10**8)
        for turn, node in enumerate(nodes):
            if turn:
                self.copy_account(nodes[turn - 1], node)
            client = node.connect()
            for count in (2 * turn + 1, 2 * turn + 2):
                message = self.request(client, "$JS.API.CONSUMER.MSG.NEXT.S.C", "1", wait_s=20)
                self.assertEqual(message.reply.split(".")[-5], str(count))

    def test_nak_delays_move_in_both_directions(self):
        nodes = [self.servers(binary)[0] for binary in (PEER, rubus(), rubus(), PEER)]
        client, pull = nodes[0].connect(), "$JS.API.CONSUMER.MSG.NEXT.S.C"
        self.add_stream(client, "S")
        self.put(client, "S.postponed")
        self.add_consumer(client, "S", "C", ack_wait=10**8)
        self.request(client, self.request(client, pull, "1").reply, "-NAK 1h", wait_s=20)
        self.put(client, "S.failing")
        for source, node in itertools.pairwise(nodes):
            self.copy_account(source, node)
            node.server.stop()
            node.start()
            client = node.connect()
            self.must(client, "CONSUMER.INFO.S.C")
            subjects = [self.request(client, pull, "1", wait_s=20).subject for _ in range(3)]
            self.assertEqual(subjects, ["S.failing"] * 3, node.name)

    def test_a_nak_without_a_delay_is_redelivered_at_once_after_a_restore(self):
        self.check_plain_nak(*self.servers(rubus()))
        self.check_plain_nak(*self.servers(rubus(), store="backup_format: tar"))

    def check_plain_nak(self, own):
        client = own.connect()
        self.add_stream(client, "S")
        self.add_consumer(client, "S", "C", ack_wait=HOUR_NS)
        for text in ("in progress", "returned"):
            self.put(client, "S.a", text)
            message = self.request(client, "$JS.API.CONSUMER.MSG.NEXT.S.C", "1", wait_s=20)
        self.request(client, message.reply, "-NAK", wait_s=20)
        self.nats(own, "stream", "backup", "S", f"from-{own.name}")
        for (node,) in map(self.servers, (rubus(), PEER)):
            self.nats(node, "stream", "restore", f"from-{own.name}")
            self.assertEqual(self.fetch(node.connect(), "S", "C", ack=True), "returned")

    def test_a_replicated_memory_stream_is_restored(self):
        node = self.servers(rubus(), 3)[0]
        client = node.connect()
        self.add_stream(client, "S", 3, storage="memory")
        self.add_consumer(client, "S", "C", ack_wait=10**12)
        for ack in (True, False):
            self.put(client, "S.a")
            self.fetch(client, "S", "C", ack=ack)
        expected = self.describe_all(client)
        self.nats(node, "account", "backup", "--force", "saved")
        self.must(client, "STREAM.DELETE.S")
        self.nats(node, "account", "restore", "saved")
        self.assert_holds(client, expected)

    def test_a_corrupt_message_fails_the_backup(self):
        (node,) = self.servers(rubus())
        client = node.connect()
        self.add_stream(client, "S")
        self.put(client, "S.a", b"needle" * 100)
        for _ in range(20):  # pushes it out of the caches
            self.put(client, "S.a", bytes(1_000_000))
        for path in filter(Path.is_file, Path(node.store).rglob("*")):
            if (at := path.read_bytes().find(b"needle" * 2)) >= 0:
                with path.open("r+b") as file:
                    file.seek(at)
                    file.write(b"damage")
        output = self.nats(node, "stream", "backup", "S", "saved", succeeds=False)
        self.assertIn("message 1 is corrupt", output)
        self.must(client, "STREAM.MSG.DELETE.S", {"seq": 1, "no_erase": True})
        self.nats(node, "stream", "backup", "S", "saved")

    def test_every_replica_has_a_restored_stream(self):
        nodes = self.servers(rubus(), 3)
        client = nodes[0].connect()
        self.add_events(client, 3)
        expected = self.describe_all(client)
        follower = nodes[nodes.index(self.leader(client, "EVENTS")) - 1]
        watcher = follower.connect().sub("$JS.EVENT.ADVISORY.STREAM.*.EVENTS").sync()
        self.nats(follower, "stream", "backup", "EVENTS", "saved")
        self.assertIn("already", self.nats(follower, "stream", "restore", "saved", succeeds=False))
        self.must(client, "STREAM.DELETE.EVENTS")
        self.nats(follower, "stream", "restore", "saved")
        events = {}
        while "RESTORE_COMPLETE" not in events:
            message = watcher.message()
            events[message.subject.split(".")[4]] = json.loads(message.payload)
        self.assertEqual(events["SNAPSHOT_CREATE"]["state"]["messages"], 15)
        self.assertNotIn("error", events["SNAPSHOT_COMPLETE"])
        self.assertEqual(events["RESTORE_CREATE"]["client"]["acc"], "$G")
        self.assertEqual(events["RESTORE_COMPLETE"]["bytes"], self.archive().stat().st_size)
        for node in nodes:
            node.kill()
        for node in nodes:
            node.start()
        for node in nodes:
            self.assert_holds(self.lead_from(node, "EVENTS"), expected)
        self.assert_events_continue(nodes[0].connect())

    def archive(self):
        return next(Path(self.workspace.file("saved")).glob("*.s2"))

    def save_large_stream(self, node, replicas=1):
        client = node.connect()
        self.add_stream(client, "S", replicas)
        for number in range(12):
            self.put(client, "S.a", random.Random(number).randbytes(100_000))
        self.nats(node, "stream", "backup", "S", "saved")
        self.must(client, "STREAM.DELETE.S")
        return client

    def test_a_bad_archive_is_refused_and_leaves_nothing(self):
        (node,) = self.servers(rubus())
        client = self.save_large_stream(node)
        good = self.archive().read_bytes()
        flipped = bytearray(good)
        flipped[900_000] ^= 1
        for content, cause in ((good[:-5], "truncated"), (b"", "truncated"),
                               (flipped, "checksum mismatch"), (b"hello", "not a stream backup")):
            self.archive().write_bytes(content)
            self.assertIn(cause, self.nats(node, "stream", "restore", "saved", succeeds=False))
            self.assertEqual(self.names(client), [])
            self.assertEqual(self.must(client, "INFO")["storage"], 0)
        self.archive().write_bytes(good)
        self.nats(node, "stream", "restore", "saved")
        self.assertEqual(self.must(client, "STREAM.INFO.S")["state"]["messages"], 12)

    def test_a_restore_that_loses_its_leader_is_removed(self):
        nodes = self.servers(rubus(), 3)
        client = self.save_large_stream(nodes[0], 3)
        request = json.loads(Path(self.workspace.file("saved/backup.json")).read_text())
        subject = self.must(client, "STREAM.RESTORE.S", request)["deliver_subject"]
        chunk = self.archive().read_bytes()[:500_000]
        self.assertEqual(self.request(client, subject, chunk, wait_s=20).payload, b"")
        self.assertEqual(self.names(client), [])
        self.assertTrue(client.has_no_responders("S.a"))
        leader = sp.wait_until(lambda: [node for node in nodes
                                        if "Restore started" in node.server.log()], "a restore")[0]
        leader.kill()
        survivor = nodes[nodes.index(leader) - 1].connect()
        self.add_stream(survivor, "S")
        self.assertEqual(self.put(survivor, "S.a")["seq"], 1)


if __name__ == "__main__":
    main()
