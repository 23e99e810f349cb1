"""The chart's rclone steps: the remote gains only verified files and loses only expired ones."""

import http.server
import shutil
import threading

from job_case import ONLY_LAST, JobCase, files_in, flip_a_bit, main


class Bucket(http.server.BaseHTTPRequestHandler):
    """An empty S3 bucket whose key may write objects, but not create buckets."""

    protocol_version = "HTTP/1.1"

    def answer(self, status, body=b""):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_HEAD(self):
        self.answer(404)

    def do_GET(self):
        self.answer(200, b"<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>")

    def do_PUT(self):
        key = self.path.partition("?")[0].removeprefix("/backups").strip("/")
        self.server.objects[key] = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.answer(*((200,) if key else (403, b"<Error><Code>AccessDenied</Code></Error>")))

    def log_message(self, *_):
        pass


class Offsite(JobCase):
    def setUp(self):
        super().setUp()
        self.server, self.client = self.with_events()

    def offsite_numbers(self):
        return sorted(int(path.name[:6]) for path in self.offsite.glob("generations/*.json"))

    def test_damage_on_either_side_is_repaired_from_the_other(self):
        self.night(self.server)
        good = files_in(self.folder)
        for side, repair in ((self.folder, "fetch"), (self.offsite, "upload")):
            for name in good:
                flip_a_bit(side / name)
            if side == self.folder:
                self.rclone("upload", status=1)
            else:
                self.rclone("fetch")
            self.rclone(repair)
            self.assertEqual((files_in(self.folder), files_in(self.offsite)), (good, good))

    def test_a_damaged_or_missing_file_is_neither_uploaded_nor_deleted(self):
        self.night(self.server)
        first = files_in(self.offsite)
        shutil.rmtree(self.saved("EVENTS"))
        self.put(self.client, "EVENTS.a")
        self.run_tool("backup", self.server, *ONLY_LAST)
        self.damage("EVENTS")
        self.assertIn("is damaged", self.rclone("upload", status=1))
        self.assertEqual(files_in(self.offsite), first)

    def test_a_new_volume_and_an_unreachable_remote_cost_no_generation(self):
        for _ in range(2):
            self.night(self.server)
        shutil.rmtree(self.folder)
        self.assertIn("the backup continues", self.rclone("fetch", self.unreachable))
        self.rclone("fetch-or-fail", self.unreachable, status=1)
        self.run_tool("backup", self.server)
        self.rclone("upload", self.unreachable, status=1)
        earlier = files_in(self.offsite)
        self.rclone("upload")
        self.assertLessEqual(earlier.items(), files_in(self.offsite).items())
        self.night(self.server, *ONLY_LAST)
        self.assertEqual((self.offsite_numbers(), self.manifests()[3]["vanished"]), ([3], []))
        self.assertEqual(files_in(self.offsite), files_in(self.folder))

    def test_a_full_volume_recovers_with_a_lower_retention(self):
        self.add_large(self.client)
        for _ in range(2):
            self.run_tool("backup", self.server)
            self.put(self.client, "LARGE.a")
        self.rclone("upload")
        self.leave_space(0)
        self.rclone("fetch")
        self.run_tool("backup", self.server, status=1)
        self.leave_space(50_000)
        self.run_tool("backup", self.server, *ONLY_LAST)
        self.rclone("fetch")  # after an upload that failed
        self.assertEqual(list(self.manifests()), [3])
        self.leave_space(0)
        self.rclone("upload")
        self.assertEqual(files_in(self.offsite), files_in(self.folder))

    def test_an_account_that_cannot_be_copied_does_not_stop_the_next(self):
        self.run_tool("backup", self.server)
        shutil.copytree(self.folder, self.volume / "A")
        self.remote.mkdir()
        (self.remote / "A").touch()
        self.assertIn("cannot upload", self.rclone("upload", status=1))
        self.assertEqual(files_in(self.offsite), files_in(self.folder))
        (self.remote / "A").unlink()
        self.rclone("upload")
        for each in (self.volume / "A", self.folder):
            shutil.rmtree(each)
        (self.volume / "A").touch()
        self.assertIn("cannot download", self.rclone("fetch-or-fail", status=1))
        self.assertEqual(files_in(self.folder), files_in(self.offsite))

    def test_a_key_for_one_bucket_is_enough(self):
        bucket = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Bucket))
        bucket.objects = {}
        threading.Thread(target=bucket.serve_forever, daemon=True).start()
        self.addCleanup(bucket.shutdown)
        self.rclone_env |= {f"RCLONE_CONFIG_OFFSITE_{key}": value for key, value in {
            "TYPE": "s3", "PROVIDER": "Other", "ACCESS_KEY_ID": "id", "SECRET_ACCESS_KEY": "secret",
            "ENDPOINT": f"http://127.0.0.1:{bucket.server_port}", "NO_HEAD": "true"}.items()}
        self.rclone("fetch-or-fail", "offsite:backups/nats")
        self.run_tool("backup", self.server)
        self.rclone("upload", "offsite:backups/nats")
        self.assertEqual(bucket.objects, {f"nats/_G/{name}": content
                                          for name, content in files_in(self.folder).items()})


if __name__ == "__main__":
    main()
