"""Base of these tests: the cluster harness, a browser, and rubus-sim (named by RUBUS_SIM)."""

import os
import pathlib
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / folder) for folder in ("cluster", "dashboard", "process")]

from browser import Browser  # noqa: E402
from cluster_case import main, sp  # noqa: E402, F401
from streams_test import StreamCase  # noqa: E402
from tcp_link import TcpLink  # noqa: E402, F401

sp.PORT_FIRST, sp.PORT_LAST = 27000, 27499


class IncidentCase(StreamCase):
    def command(self, binary, *arguments, status=0):
        """Runs in the test's folder; returns standard output and standard error together."""
        done = subprocess.run([os.path.abspath(binary), *map(str, arguments)], check=False,
                              cwd=self.workspace.path, capture_output=True, text=True, timeout=200)
        self.assertEqual(done.returncode, status, (done.stdout + done.stderr)[-4000:])
        return done.stdout + done.stderr

    def sim(self, *arguments, status=0):
        return self.command(os.environ["RUBUS_SIM"], *arguments, status=status)

    def path(self, name):
        return pathlib.Path(self.workspace.path, name)

    def browser(self):
        browser = Browser(sp.free_port())
        self.addCleanup(browser.close)
        browser.shape(1200, 800)
        return browser
