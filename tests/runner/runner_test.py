"""The runner reports every failure, honours the test properties and caches only control tests."""

import contextlib
import io
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from control_cache import shared_inputs
from jobs import Test
from scheduler import Scheduler

RUN = Path(__file__).with_name("run.py")


class RunnerCase(unittest.TestCase):
    def setUp(self):
        self.build = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()

    def add(self, name, script, properties="LABELS process"):
        with (self.build / "CTestTestfile.cmake").open("a") as file:
            file.write(f'add_test({name} sh -c "{script.format(build=self.build)}")\n'
                       f"set_tests_properties({name} PROPERTIES {properties})\n")

    def run_all(self, *arguments):
        done = subprocess.run([sys.executable, RUN, self.build, *arguments], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              env={**os.environ, "RUBUS_TOOLS": str(self.build / "tools")})
        return done.returncode, done.stdout

    def count(self, name):
        return len((self.build / name).read_text().split())


class Verdicts(RunnerCase):
    def test_each_kind_of_failure_fails_the_run(self):
        self.add("good", "true")
        self.add("skip", "exit 77", "SKIP_RETURN_CODE 77")
        self.add("bad", "echo the reason && false", "LABELS unit")
        self.add("crash", "kill -KILL $$")
        self.add("hang", "exec tail -f /dev/null", "TIMEOUT 0.2")
        self.add("setup", "false", "FIXTURES_SETUP tools")
        self.add("user", "touch ran", "FIXTURES_REQUIRED tools")
        with (self.build / "CTestTestfile.cmake").open("a") as file:
            file.write("add_test(unbuilt /no/such/program)\n")
        code, output = self.run_all()
        self.assertEqual((code, output.splitlines()[-1]), (1, "1 passed, 6 failed, 1 skipped"))
        self.assertIn("the reason", output)
        self.assertFalse((self.build / "ran").exists())

    def test_a_failed_download_is_repeated(self):
        self.add("setup", "rmdir tried || ! mkdir tried", "FIXTURES_SETUP tools")
        self.add("user", "true", "FIXTURES_REQUIRED tools")
        self.assertEqual(self.run_all()[1].splitlines()[-1], "2 passed, 0 failed, 0 skipped")

    def test_a_fixture_may_install_the_program_of_a_test(self):
        self.add("setup", "cp /bin/true {build}/installed", "FIXTURES_SETUP tools")
        with (self.build / "CTestTestfile.cmake").open("a") as file:
            file.write(f"add_test(user {self.build}/installed)\n"
                       "set_tests_properties(user PROPERTIES FIXTURES_REQUIRED tools)\n")
        code, output = self.run_all()
        self.assertEqual((code, output.splitlines()[-1]), (0, "2 passed, 0 failed, 0 skipped"))
        self.assertRegex(output.splitlines()[0], "^Preparing tools.*: setup$")

    def test_a_slow_setup_shows_its_last_line_while_it_runs(self):
        seen = self.build / "seen"
        os.mkfifo(seen)

        class Terminal(io.StringIO):
            def write(self, text):
                if text.endswith("s): go install helm") and seen.exists():
                    seen.write_text("")  # ends the setup
                    seen.unlink()
                return super().write(text)

        setup = Test("tools", ["sh", "-c", f"echo first; echo go install helm; exec cat {seen}"],
                     is_setup=True, timeout_s=60)
        with (mock.patch("scheduler.QUIET_S", 0), mock.patch("jobs.BACKGROUND_WAIT_S", 0),
              mock.patch("jobs.IDLE_PRIORITY", []),
              contextlib.redirect_stdout(Terminal()) as shown):
            (result,) = Scheduler([setup], 1, lambda: 0).results()
        self.assertEqual(result.verdict, "passed")
        self.assertRegex(shown.getvalue(), r"running tools \(\d+ s\): go install helm\n")

    def test_an_empty_selection_and_an_unknown_property_are_refused(self):
        self.add("inverted", "true", "WILL_FAIL TRUE")
        self.assertEqual(self.run_all("-R", "other")[0], 2)
        self.assertEqual(self.run_all(), (1, "inverted: tests/runner does not support WILL_FAIL\n"))

    def test_only_the_control_is_retried_or_cached(self):
        for name, label in (("ours", "process"), ("theirs", "control")):
            self.add(f"{name}_good", f"echo x >>{name}_good", f"LABELS {label}")
            self.add(f"{name}_bad", f"echo x >>{name}_bad && false", f"LABELS {label}")
        self.add("both", "echo x >>both", f"LABELS control ENVIRONMENT TOOL={self.build}/rubus")
        self.run_all()
        self.run_all()
        names = "ours_good", "ours_bad", "theirs_good", "theirs_bad", "both"
        self.assertEqual([self.count(name) for name in names], [2, 2, 1, 6, 2])
        (self.build / "tools/bin").mkdir()
        (self.build / "tools/bin/nats-server").write_text("another version")
        self.run_all("-R", "theirs_good")
        self.assertEqual(self.count("theirs_good"), 2)

    def test_the_cache_depends_on_helpers_data_and_imported_tests(self):
        (self.build / "tests").mkdir()
        for name in ("case.py", "cases.tsv", "base_test.py", "other_test.py", "unit_test.cc"):
            (self.build / "tests" / name).write_text("from base_test import Case\n")
        self.assertEqual([path.name for path in shared_inputs(self.build)],
                         ["base_test.py", "case.py", "cases.tsv"])


class Scheduling(unittest.TestCase):
    def started(self, tests, load=0.0):
        """The names of the tests that run together once the scheduler has admitted all it will."""
        scheduler = Scheduler(tests, 2, lambda: load)
        for _ in tests:
            list(scheduler.start_tests())
            for run in scheduler.running:
                run.started -= 1
        for run in scheduler.running:
            run.process.wait()
            run.output.close()
        return "".join(sorted(run.test.name for run in scheduler.running))

    def test_waiting_tests_share_a_core_only_while_it_is_idle(self):
        tests = [Test(name, ["true"]) for name in "abcdefghij"]
        self.assertEqual(self.started(tests), "abcdefgh")
        self.assertEqual(self.started(tests, load=1.9), "ab")

    def test_computing_tests_get_a_core_each(self):
        self.assertEqual(self.started([Test(name, ["true"], labels=["sim"]) for name in "abc"]),
                         "ab")

    def test_locks_dependencies_and_serial_tests_exclude_others(self):
        self.assertEqual(self.started([Test("a", ["true"], locks=["x"]),
                                       Test("b", ["true"], locks=["x"]),
                                       Test("c", ["true"], depends=["a"]),
                                       Test("d", ["true"], is_serial=True)]), "a")
        self.assertEqual(self.started([Test("a", ["true"], is_serial=True), Test("b", ["true"])]),
                         "a")


if __name__ == "__main__":
    unittest.main()
