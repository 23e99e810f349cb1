"""Each linter fails on a faulty new file, in a tree that has no Git history."""

import hashlib
import json
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import lint


class Lint(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copy(lint.HERE.parents[1] / ".clang-tidy", self.root)
        self.write("build/dev/compile_commands.json", json.dumps(
            [{"file": f"{self.root}/io/main.cc", "command": f"c++ -I{self.root}"}]))

    def write(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text + "\n")
        return path

    def lint(self, status, *files):
        done = subprocess.run([sys.executable, lint.__file__, "--root", self.root, *files],
                              capture_output=True, text=True)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout

    def test_each_linter_reports_its_finding(self):
        cases = [("tests/a.py", "import os", "F401"),
                 ("bench/a.py", "def f(x):\n    return x", "no-untyped-def"),
                 ("tests/a.sh", "#!/bin/sh\nls $1", "SC2086"),
                 ("tests/script", "#!/bin/sh\nls $1", "SC2086"),
                 ("io/alone.h", "void BadName();", "identifier-naming"),
                 ("io/a.h", "void BadName();", "identifier-naming"),
                 ("io/a.cc", '#include "io/a.h"\nint f() { int* p = nullptr; return *p; }',
                  "NullDereference")]
        for name, text, _ in cases:
            self.write(name, text).chmod(0o755)
        output = self.lint(1)
        for name, _, finding in cases:
            self.assertRegex(output, f"{name}:.*{finding}")

    def test_older_files_and_untyped_tests_pass(self):
        self.write("io/version.h", "void BadName();")
        self.write("io/a.cc", '#include "io/version.h"')
        self.write("tests/a.py", "def f(x):\n    return x")
        self.assertIn("2 files checked, 1 older", self.lint(0))

    def test_a_changed_header_invalidates_a_cached_result(self):
        self.write("io/a.cc", '#include "io/version.h"\nint f() { return 1 / divisor; }')
        for divisor, status in ((1, 0), (0, 1), (0, 1)):
            self.write("io/version.h", f"constexpr int divisor = {divisor};")
            self.lint(status)

    def test_an_unknown_file_is_refused(self):
        self.lint(2, "io/missing.cc")

    def test_the_exempt_list_is_that_of_the_release(self):
        digest = hashlib.sha256("\n".join(sorted(lint.exempt_files())).encode()).hexdigest()
        self.assertEqual(digest[:16], "510d0e5a512a2f27", "fix the finding; do not exempt the file")


if __name__ == "__main__":
    unittest.main()
