"""Finds the examples of the manual, and runs their commands in a temporary folder on loopback."""

import collections
import functools
import os
import re
import sys
from pathlib import Path

from manual import ROOT, read

sys.path.insert(0, str(ROOT / "tests/process"))
import process_case
import server_process as sp

TOOLS = Path(os.environ.get("RUBUS_TOOLS") or Path.home() / ".cache/rubus") / "bin"
Example = collections.namedtuple("Example", "page language mark text")
BLOCK = re.compile(r"^(?: *<!-- (.*?) -->\n+)? *```(\w*)[^\n]*\n((?s:.*?))^ *```", re.M)
# A command or configuration that still has one of these would reach outside the test.
OUTSIDE = re.compile(r"\bsudo\b|(?<![\w/.-])/(?:var|mnt|etc)/|\w\.(?:local|example)\b|0\.0\.0\.0|"
                     r"://(?!(?:\S+@)?127\.0\.0\.1:\d{5})")
CLAIMED = []  # (page, text): the example that contains the text has a test


def examples_of(page, text=None):
    return [Example(page, language, mark, body)
            for mark, language, body in BLOCK.findall(read(page) if text is None else text)]


def example(page, part):
    found = [each.text for each in examples_of(page) if part in each.text]
    assert len(found) == 1, f"{len(found)} examples of {page} contain {part!r}"
    return found[0]


def runs(name, *parts):
    """Passes the test those examples of docs/NAME that contain these texts. It must run each."""
    page = f"docs/{name}"
    CLAIMED.extend((page, part) for part in parts)

    def decorate(test):
        @functools.wraps(test)
        def with_examples(case, *earlier):
            texts = [example(page, part) for part in parts]
            test(case, *earlier, *texts)
            case.assertEqual([line for text in texts for line in text.splitlines()
                              if line not in case.used], [], "the test did not run these")
        return with_examples
    return decorate


class ExampleCase(process_case.ProcessCase):
    def setUp(self):
        super().setUp()
        self.used = set()  # lines of examples
        self.replacements = {"/var/lib/": self.workspace.file(""), "0.0.0.0": "127.0.0.1",
                             "/etc/rubus/": self.workspace.file("")}
        self.port = sp.free_port()
        programs = Path(self.workspace.file("bin"))
        programs.mkdir()
        (programs / "rubus").symlink_to(process_case.BINARY)
        if simulator := os.environ.get("RUBUS_SIM"):
            (programs / "rubus-sim").symlink_to(simulator)
        self.environment = {"PATH": f"{programs}:{TOOLS}:{os.environ['PATH']}",
                            "HOME": self.workspace.path, "NATS_URL": self.url(),
                            # The nats CLI ignores HOME.
                            "XDG_DATA_HOME": self.workspace.file(".local/share"),
                            "XDG_CONFIG_HOME": self.workspace.file(".config")}

    def url(self, port=None, login=""):
        return f"nats://{login and login + '@'}127.0.0.1:{port or self.port}"

    def adapted(self, text, replacements=None):
        self.used.update(text.splitlines())
        for old, new in (replacements or {}).items():
            self.assertIn(old, text)
            text = text.replace(old, str(new))
        for old, new in self.replacements.items():
            text = text.replace(old, new)
        self.assertIsNone(OUTSIDE.search(text.replace(self.workspace.path, "")), text)
        return text

    def serve(self, configuration, *arguments, replacements=None, port=None, **options):
        """Starts a server with this file, at NATS_URL unless it gets another port."""
        port = port or self.port
        file = self.workspace.file(f"{port}.conf", self.adapted(configuration, replacements))
        return self.launch("-c", file, "-a", "127.0.0.1", "-p", port, *arguments,
                           cwd=self.workspace.path, **options).wait_ready()

    def begin(self, commands, replacements=None):
        return self.launch("-euo", "pipefail", "-c", self.adapted(commands, replacements),
                           binary="bash", cwd=self.workspace.path, env=self.environment)

    def finish(self, shell, status=0):
        self.assertEqual(shell.wait_exit(6 * sp.DEADLINE_S), status,
                         f"{shell.command}\n{shell.log()}")
        return shell.log()

    def shell(self, commands, replacements=None):
        """Every command must succeed. Returns their output."""
        return self.finish(self.begin(commands, replacements))

    def eventually(self, commands):
        sp.wait_until(lambda: self.begin(commands).wait_exit() == 0, commands, 3 * sp.DEADLINE_S)
