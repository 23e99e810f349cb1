"""Random histories of nights, each with the chart's Job: fetch, `rubus backup` and upload.

Every message has a unique payload. After each Job, a second server restores what the volume and the
remote offer, and the test compares the payloads with those from before the Job.
RUBUS_SEEDS is a range such as 1-20, and RUBUS_NIGHTS the length of each history.
"""

import contextlib
import os
import random
import re
import shutil
import signal
import subprocess
from pathlib import Path

from backup_case import rubus
from job_case import SCRIPT, JobCase, files_in, flip_a_bit, main, on_day

FIRST_SEED, _, LAST_SEED = os.environ.get("RUBUS_SEEDS", "1-2").partition("-")
NIGHTS = int(os.environ.get("RUBUS_NIGHTS", "6"))
RETENTION_DAYS = 7
NAMES = "ABC"


class Nights(JobCase):
    def setUp(self):
        super().setUp()
        (self.server,), (self.spare,) = self.servers(rubus()), self.servers(rubus())
        self.client, self.spare_client = self.server.connect(), self.spare.connect()
        self.day = self.published = 0
        self.last_seen = {}  # payload: the last day on which the server had it
        self.restored = {}  # the bytes of an archive: its payloads
        self.history = []

    def note(self, text):
        self.history.append(f"day {self.day}: {text}")

    def check(self, condition, claim):
        self.assertTrue(condition, "\n".join([claim, *self.history[-40:]]))

    def payloads(self, client, *names):
        return {text[:12] for name in names for text, _ in self.read_messages(
            client, self.must(client, f"STREAM.INFO.{name}")["state"], name).values()}

    # ---- What can be restored ----

    def restore(self, folder, *flags):
        return subprocess.run([rubus(), "restore", folder, *flags], text=True, capture_output=True,
                              timeout=200, check=False)

    def restore_archive(self, folder, generation, name, path):
        key = tuple(each.read_bytes() for each in sorted(Path(path).glob("*"))
                    if each.suffix != ".partial")
        if key not in self.restored:
            copy = Path(self.workspace.path, "copy")  # a restore leaves records in its directory
            shutil.copytree(folder, copy)
            done = self.restore(copy, "-s", f"127.0.0.1:{self.spare.client_port}", "--overwrite",
                                "--generation", generation, "--stream", name)
            shutil.rmtree(copy)
            self.restored[key] = None if done.returncode else self.payloads(self.spare_client, name)
        return self.restored[key]

    def generations(self, folder):
        """From the newest: the state of each, and the payloads of each stream, None if damaged."""
        found = []
        for generation, state in re.findall(r"(\S+)  (\w+)", self.restore(folder, "--list").stdout):
            listed = self.restore(folder, "--list", "--generation", generation).stdout
            found.append((state, [self.restore_archive(folder, generation, name, path)
                                  for name, path in re.findall(r"(\w+): (/\S+),", listed)]))
        return found

    def protected(self, generations):
        """The payloads that no Job may lose."""
        return {payload for _, streams in generations for each in streams for payload in each or ()
                if self.day - self.last_seen[payload] <= RETENTION_DAYS}

    # ---- What happens during the day ----

    def publish(self, name):
        self.add_stream(self.client, name)
        self.published += 1
        padding = self.random.randbytes(6000).hex()
        self.put(self.client, f"{name}.a", f"{self.published:012}{padding}")

    def wipe_the_server(self):
        self.server.kill()
        shutil.rmtree(self.server.store)
        self.client = self.server.start().connect()

    def delete_a_stream(self):
        self.ask(self.client, f"STREAM.DELETE.{self.random.choice(NAMES)}")

    def recreate_a_stream(self):
        name = self.random.choice(NAMES)
        self.ask(self.client, f"STREAM.DELETE.{name}")
        for _ in range(self.random.randint(1, 4)):
            self.publish(name)

    def restore_an_old_generation(self):
        if names := re.findall(r"(\S+)  \w+", self.restore(self.folder, "--list").stdout):
            self.restore(self.folder, "-s", f"127.0.0.1:{self.server.client_port}", "--overwrite",
                         "--generation", self.random.choice(names))

    def damage_a_file(self):
        if names := sorted(name for name, content in files_in(self.folder).items() if content):
            path = self.folder / self.random.choice(names)
            self.note(path)
            self.random.choice((flip_a_bit, Path.unlink, lambda each: os.truncate(each, 0)))(path)

    def lose_the_volume(self):
        shutil.rmtree(self.folder, ignore_errors=True)

    def live_a_day(self):
        self.day += self.random.choice((1, 1, 1, 1, 3))
        events = (self.wipe_the_server, self.delete_a_stream, self.recreate_a_stream,
                  self.restore_an_old_generation, self.damage_a_file, self.damage_a_file,
                  self.lose_the_volume)
        for event in self.random.sample(events, self.random.choice((0, 0, 1, 1, 2))):
            self.note(event.__name__)
            event()
        for name in self.random.sample(NAMES, self.random.randint(1, 2)):
            self.publish(name)
        live = self.payloads(self.client, *self.names(self.client))
        self.last_seen |= dict.fromkeys(live, self.day)
        return live

    # ---- The Job ----

    def step(self, words, env, kill_after_s):
        with subprocess.Popen(words, env=env, text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, start_new_session=True) as process:
            try:
                output = process.communicate(timeout=kill_after_s or 200)[0]
            except subprocess.TimeoutExpired:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
                output = process.communicate()[0]
                self.check(kill_after_s, f"{words} did not end")
        self.note(f"{' '.join(map(str, words[1:]))}: exit {process.returncode}\n{output.rstrip()}")
        return process.returncode, output

    def run_job(self, faults, flags):
        """The output of `rubus backup`, and whether every step has succeeded."""
        shift = self.random.choice((-9000, -40, -2, 2, 20, 4000)) if "clock" in faults else 0
        self.note(f"faults {faults}, clock {shift:+} days")
        self.leave_space(self.random.randrange(40_000) if "full" in faults else None)
        printed, has_failed = "", False
        for name in ("fetch", "backup", "upload"):
            remote = self.unreachable if f"no {name}" in faults else self.remote
            words, env, usual_s = ["sh", SCRIPT, name, self.volume, remote], self.rclone_env, 1
            if name == "backup":
                words = [rubus(), name, self.folder, "-s", f"127.0.0.1:{self.server.client_port}",
                         *flags]
                env, usual_s = on_day(self.day + shift), 0.1
            delay_s = self.random.uniform(0.001, usual_s)
            code, output = self.step(words, env, delay_s if f"kill {name}" in faults else None)
            printed = output if name == "backup" else printed
            has_failed = has_failed or code != 0
            if code != 0 and (name, code) != ("backup", 1):  # the Job defers that failure
                break
        self.leave_space(None)
        return printed, not has_failed

    def run_night(self, live, faults, *flags):
        keep = self.random.choice(((1, 0, 0), (1, 2, 0), (2, 2, 1)))
        flags = (*flags, *map("--keep-{}={}".format, ("last", "daily", "weekly"), keep,
                              strict=True))
        before = [self.protected(self.generations(each)) for each in (self.folder, self.offsite)]
        output, has_succeeded = self.run_job(faults, flags)
        local, offsite = self.generations(self.folder), self.generations(self.offsite)
        self.check(before[0] <= self.protected(local), "the volume has lost messages")
        self.check(before[1] <= self.protected(offsite), "the remote has lost messages")
        self.check(all(None not in streams for state, streams in offsite if state != "vanished"),
                   "the remote has a generation that cannot be restored")
        if not faults:
            self.check(before[1] <= self.protected(local), "the volume was not repaired")
            self.check(has_succeeded or "--allow-empty" in output, "the Job failed without a fault")
        if has_succeeded:
            self.check(local[0][0] == "complete" and set().union(*local[0][1]) == live,
                       "the newest generation differs from the server")
            self.check(live <= self.protected(offsite), "the remote lacks new messages")
            self.check(self.protected(local) <= live or "vanished" in output, "nobody was told")
        if has_succeeded and not faults:
            self.check([state for state, _ in local].count("complete") <= 2 * sum(keep)
                       or "damaged" in output, "too many generations")
        return output

    def live_through(self, seed):
        self.random = random.Random(seed)
        kinds = ("clock", "clock", "full", "full", "no fetch", "no upload", "kill fetch",
                 "kill backup", "kill upload")
        for night in range(NIGHTS):
            live = self.live_a_day()
            faults = self.random.sample(kinds, self.random.choice((0, 0, 1, 2)) if night else 0)
            if "--allow-empty" in self.run_night(live, faults) and self.random.random() < 0.5:
                self.run_night(live, [], "--allow-empty")


for number in range(int(FIRST_SEED), int(LAST_SEED or FIRST_SEED) + 1):
    setattr(Nights, f"test_seed_{number}", lambda self, seed=number: self.live_through(seed))

if __name__ == "__main__":
    main()
