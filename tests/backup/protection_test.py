"""No run of `rubus backup` destroys the last good archive of a stream."""

import json
import os
import resource
import shutil
import signal
import tarfile
from pathlib import Path

from backup_case import rubus
from job_case import ONLY_LAST, JobCase, files_in, flip_a_bit, main, on_day

FIXTURE = Path(__file__).resolve().parent / "fixtures/0.2.0.tar.xz"


class ProtectionCase(JobCase):
    def with_streams(self, *names, **options):
        node, = self.servers(rubus(), **options)
        client = node.connect()
        for name in names:
            self.add_stream(client, name)
            self.put(client, f"{name}.a", "old")
        return node, client

    def recreate(self, client, name):
        """The new stream is longer, so only its identity tells it from the old one."""
        self.must(client, f"STREAM.DELETE.{name}")
        self.add_stream(client, name, max_msgs=1)
        for _ in range(2):
            self.put(client, f"{name}.a", "new")

    def archives(self, name):
        return len(list(self.folder.glob(f"streams/{name}/*")))

    def reported(self, client):
        config = self.must(client, "STREAM.INFO.RUBUS_BACKUP")["config"]
        return config["metadata"]["vanished_streams"]


class VanishedStreams(ProtectionCase):
    def test_a_run_stops_if_every_stream_is_gone_or_new(self):
        node, client = self.with_streams("A", "B")
        expected = self.describe_all(client)
        self.run_tool("backup", node)
        before = files_in(self.folder)
        self.must(client, "STREAM.DELETE.A")
        self.recreate(client, "B")
        self.add_stream(client, "C")
        self.assertIn("--allow-empty", self.run_tool("backup", node, *ONLY_LAST, status=1))
        self.assertEqual(files_in(self.folder), before)
        self.run_tool("backup", node, *ONLY_LAST, "--allow-empty")
        self.run_tool("backup", node, *ONLY_LAST)
        self.assertRegex(self.run_tool("restore", node, "--list"),
                         r"^000003\S+  complete.*\n000001\S+  vanished streams only, 2 streams")
        self.assertRegex(self.run_tool("restore", node, "--verify"),
                         r"A: generation 000001.*lacks.*\n.*B: generation 000001.*another stream")
        self.assertNotIn("newer", self.run_tool("restore", node, "--generation=1", "--overwrite"))
        self.must(client, "STREAM.DELETE.C")
        self.assert_holds(client, expected)
        # The restored streams are no longer missing, but those that they have replaced are.
        self.run_tool("backup", node, *ONLY_LAST)
        self.assertEqual([(each["name"], each["generation_number"])
                          for each in self.manifests()[4]["vanished"]], [("B", 3), ("C", 3)])

    def test_the_last_archive_stays_for_the_retention_period_whatever_the_clock_does(self):
        node, client = self.with_streams("GONE", "NEW", "STAYS")
        flags = ("--keep-last=1", "--keep-daily=8", "--keep-weekly=0", "--report")
        self.run_tool("backup", node, *flags, env=on_day(0))
        self.assertEqual(self.reported(client), "0")
        self.must(client, "STREAM.DELETE.GONE")
        self.recreate(client, "NEW")
        for day in (-20, 1, 1, 400, 800, 1, -9000, 2, 3, -3, 3, -3, 3, *range(4, 10)):
            self.assertRegex(self.run_tool("backup", node, *flags, env=on_day(day)),
                             "GONE: vanished; .*\n.*NEW: vanished and was created again")
            self.assertEqual((self.archives("GONE"), self.archives("NEW")), (1, 2))
        self.assertEqual(self.reported(client), "2")
        self.assertRegex(node.server.get("/metrics")[2],
                         r'\nrubus_backup_vanished_streams{account="\$G".*} 2\n')
        for day in range(10, 14):
            output = self.run_tool("backup", node, *flags, env=on_day(day))
        self.assertNotIn("vanished", output)
        self.assertEqual((self.archives("GONE"), self.archives("NEW")), (0, 1))
        self.assertEqual(self.reported(client), "0")

    def test_a_skipped_stream_raises_no_alert_and_a_forgotten_one_stays_forgotten(self):
        node, client = self.with_streams("GONE", "SKIPPED", "STAYS")
        self.run_tool("backup", node)
        self.must(client, "STREAM.DELETE.GONE")
        self.run_tool("backup", node, "--skip=SKIPPED", "--forget=GONE", "--report")
        self.assertEqual(self.reported(client), "0")
        self.assertNotIn("GONE", self.run_tool("backup", node, "--skip=SKIPPED", *ONLY_LAST))
        self.assertEqual((self.archives("GONE"), self.archives("SKIPPED")), (0, 1))
        self.assertRegex(self.run_tool("backup", node, "--forget=STAYS"),
                         "(?s)SKIPPED: unchanged.*no vanished stream STAYS")
        self.assertEqual(self.manifests()[4]["vanished"] + self.manifests()[4]["released"], [])

    def test_a_restored_stream_is_the_same_stream(self):
        node, client = self.with_streams("BY_CLI")
        self.add_stream(client, "RING", max_msgs=1)
        self.put(client, "RING.a")
        self.run_tool("backup", node)
        node, client = self.with_streams()
        self.run_tool("restore", node, "--stream=RING")
        self.nats(node, "stream", "restore", self.saved("BY_CLI"))
        for name in ("RING", "BY_CLI"):
            self.put(client, f"{name}.a")
        self.assertNotIn("vanished", self.run_tool("backup", node, *ONLY_LAST))
        self.assertEqual(list(self.folder.glob("restored-*")), [])

    def test_a_store_that_was_rolled_back_displaces_nothing(self):
        node, client = self.with_streams("S", "STAYS")
        node.server.stop()
        shutil.copytree(node.store, node.store + ".old")
        self.put(node.start().connect(), "S.a", "lost")
        self.run_tool("backup", node)
        self.assertNotIn("S: generation", self.run_tool("restore", node, "--verify"))
        node.server.stop()
        shutil.rmtree(node.store)
        shutil.move(node.store + ".old", node.store)
        client = node.start().connect()
        self.put(client, "S.a", "instead")
        self.assertIn("S: vanished", self.run_tool("backup", node, *ONLY_LAST))
        self.must(client, "STREAM.PURGE.S")
        self.assertIn("S: vanished", self.run_tool("backup", node, *ONLY_LAST))

    def test_accounts_stay_apart_without_the_right_to_ask_for_their_names(self):
        rights = 'permissions {publish: ["$JS.API.>", "$JS.SNAPSHOT.>"], subscribe: "_INBOX.>"}'
        node, = self.servers(rubus(), top="accounts {" + "".join(
            f"{name} {{ jetstream: on, users: [{{user: {name}, password: p, {rights}}}] }}\n"
            for name in "ab") + "}")
        for name in "ab":
            self.nats(node, f"--user={name}", "--password=p", "stream", "add", "S", "--subjects=s",
                      "--defaults")
        for _ in range(2):
            self.assertIn("cannot check", self.run_tool("backup", node, "--user=a", "--password=p"))
        self.run_tool("backup", node, "--user=b", "--password=p", status=1)
        self.assertEqual(list(self.manifests()), [1, 2])


class FailedRuns(ProtectionCase):
    def test_an_incomplete_generation_stays_until_its_streams_are_replaced(self):
        node, client = self.with_streams("A")
        self.add_large(client)
        self.leave_space(400_000)
        self.run_tool("backup", node, status=1)
        self.assertIn("A: generation 000001", self.run_tool("restore", node, status=3))
        self.put(client, "A.a", os.urandom(500_000))
        for _ in range(2):
            self.run_tool("backup", node, *ONLY_LAST, status=1)
        self.assertEqual(list(self.manifests()), [1, 3])
        self.run_tool("restore", node, "--verify", "--generation=1")
        self.leave_space(None)
        self.run_tool("backup", node)
        self.assertEqual(list(self.manifests()), [4])

    def test_a_lower_retention_keeps_the_last_intact_archive(self):
        node, client = self.with_streams("A")
        for _ in range(3):
            self.put(client, "A.a")
            self.run_tool("backup", node)
        self.assertRegex(self.run_tool("restore", node, "--verify", "--generation=1"),
                         r"A: generation 000003\S+ has newer data \(4 messages\)")
        self.damage("A")
        self.put(client, "A.a", os.urandom(500_000))
        self.leave_space(100_000)
        self.run_tool("backup", node, *ONLY_LAST, status=1)
        self.assertEqual(list(self.manifests()), [2, 3, 4])

    def test_a_flipped_bit_in_a_manifest_costs_no_archive(self):
        node, _ = self.with_streams("A")
        self.run_tool("backup", node)
        archive, (manifest,) = self.saved("A"), self.folder.glob("generations/*.json")
        flip_a_bit(manifest, manifest.read_text().index('"A/') + 3)
        self.assertIn("is damaged", self.run_tool("backup", node, *ONLY_LAST))
        self.assertTrue(archive.exists())

    def test_lost_manifests_cost_no_archive(self):
        node, client = self.with_streams("A", "B")
        for _ in range(2):
            self.put(client, "A.a")
            self.run_tool("backup", node)
        archives = [self.saved(name) for name in "AB"]
        shutil.rmtree(self.folder / "generations")
        self.must(client, "STREAM.DELETE.B")
        for _ in range(2):
            self.assertIn("is damaged", self.run_tool("backup", node, *ONLY_LAST))
        self.assertEqual([each.exists() for each in archives], [True, True])
        min(self.folder.glob("generations/*.json")).unlink()
        self.run_tool("backup", node, *ONLY_LAST)
        self.assertEqual([each.exists() for each in archives], [False, False])

    def test_the_loss_of_the_last_complete_manifest_alone_costs_no_archive(self):
        for has_failed_since in (False, True):
            shutil.rmtree(self.folder, ignore_errors=True)
            node, client = self.with_streams("A")
            self.run_tool("backup", node)
            self.add_large(client)
            self.run_tool("backup", node)
            archive, manifest = self.saved("LARGE"), max(self.folder.glob("generations/*.json"))
            if has_failed_since:
                self.put(client, "LARGE.a")
                self.leave_space(100_000)
                self.run_tool("backup", node, status=1)
                self.leave_space(None)
            manifest.unlink()
            self.must(client, "STREAM.DELETE.LARGE")
            self.assertIn(f"{manifest.stem} has no manifest",
                          self.run_tool("restore", node, "--verify"))
            self.assertIn(f"{manifest.name} is damaged", self.run_tool("backup", node, *ONLY_LAST))
            self.nats(node, "stream", "restore", archive)

    def test_an_interrupted_run_is_not_taken_for_a_lost_manifest(self):
        node, client = self.with_streams("A")
        self.run_tool("backup", node)
        self.put(client, "A.a")
        self.add_large(client)

        def limit_files():
            resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
            resource.setrlimit(resource.RLIMIT_FSIZE, (300_000, 300_000))
        self.run_tool("backup", node, status=-signal.SIGXFSZ, preexec_fn=limit_files)
        self.assertEqual(len(list(self.folder.glob("streams/A/*/backup.json"))), 2)
        self.assertNotIn("manifest", self.run_tool("restore", node, "--verify"))
        self.assertNotIn("damaged", self.run_tool("backup", node, *ONLY_LAST))
        self.assertEqual(self.archives("A"), 1)

    def test_a_failed_step_of_a_job_fails_only_the_last_one(self):
        node, _ = self.with_streams("A")
        failures = str(Path(self.workspace.path, "failures"))
        step, last = (os.environ | {f"RUBUS_{word}_FAILURES": failures}
                      for word in ("DEFER", "COLLECT"))
        self.run_tool("backup", node, env=step)
        self.run_tool("backup", node, env=last)
        self.assertIn("these exist", self.run_tool("restore", node, env=step))
        self.assertIn(f"failed: {self.folder}", self.run_tool("backup", node, env=last, status=1))
        self.assertEqual(list(self.manifests()), [1, 2, 3])


class Clocks(ProtectionCase):
    def test_a_wrong_clock_uses_up_no_slots(self):
        node, _ = self.with_streams("A")

        def back_up(*days):
            for day in days:
                self.run_tool("backup", node, "--keep-last=1", "--keep-daily=3", "--keep-weekly=2",
                              env=on_day(day))
            return set(self.manifests())
        self.assertEqual(back_up(5, 6, 7, 8, 9), {2, 3, 4, 5})
        for day in (12, 3, -9000, 4000, 4000, 500, 1000, 1500, 2000, 2500, 2):
            self.assertGreater(back_up(day), {2, 3, 4, 5}, f"day {day}")
        self.assertGreater(back_up(10), {2, 4, 5})
        self.assertEqual(back_up(11, 12, 13, 14), {19, 20, 21})
        # After a real pause, the second night confirms the date.
        self.assertEqual(back_up(100), {19, 20, 21, 22})
        self.assertEqual(back_up(101), {21, 22, 23})
        # Weekly and monthly schedules stay bounded.
        self.assertEqual(back_up(*range(108, 150, 7)), {27, 28, 29})
        self.assertEqual(back_up(*range(180, 400, 30)), {27, 28, 29, 35, 36, 37})


class EarlierRelease(ProtectionCase):
    def setUp(self):
        super().setUp()
        with tarfile.open(FIXTURE) as archive:
            archive.extractall(self.volume)
        self.expected = json.loads((self.volume / "expected.json").read_text())

    def test_its_directory_is_restored_and_continued(self):
        self.rclone("upload")
        self.assertEqual(files_in(self.offsite), files_in(self.folder))
        self.damage("EVENTS")
        manifest = max(self.folder.glob("generations/*.json"))
        flip_a_bit(manifest, manifest.read_text().index('"EVENTS/') + 8)
        self.rclone("fetch-or-fail")
        node, client = self.with_streams()
        self.run_tool("backup", node, status=1)
        self.assertIn("DELETED: generation 000001", self.run_tool("restore", node))
        self.assert_holds(client, self.expected)
        self.night(node, *ONLY_LAST)
        self.assertEqual([each["name"] for each in self.manifests()[3]["vanished"]], ["DELETED"])
        self.assertEqual(files_in(self.offsite), files_in(self.folder))
        self.run_tool("restore", node, "--generation=1", "--stream=DELETED")

    def test_the_server_that_it_backed_up_is_recognised(self):
        node, _ = self.with_streams()
        node.server.stop()
        shutil.rmtree(node.store)
        shutil.move(self.volume / "store", node.store)
        client = node.start().connect()
        self.put(client, "EVENTS.a")
        self.put(client, "RING.a")
        self.recreate(client, "RECREATED")
        self.assertIn("IDLE: unchanged", self.run_tool("backup", node))
        self.put(client, "IDLE.a")
        self.run_tool("backup", node, *ONLY_LAST)
        self.assertEqual([each["name"] for each in self.manifests()[4]["vanished"]],
                         ["DELETED", "RECREATED"])


if __name__ == "__main__":
    main()
