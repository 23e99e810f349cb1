"""./dev in a copy of its files, with stand-ins for the build and the server."""

import platform
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


class DevScript(unittest.TestCase):
    def setUp(self):
        self.tree = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("dev", ".python-version"):
            shutil.copy(ROOT / name, self.tree)
        for folder in ("tests/tools", "io/console"):
            shutil.copytree(ROOT / folder, self.tree / folder)
        self.stand_in("bin/dpkg-query", "echo install ok installed")
        self.stand_in("bin/cmake", 'echo "$*" >>cmake.log; echo cmake version 4.4.0')
        self.stand_in("bin/c++", "echo 16.1.0")
        self.stand_in("bin/micromamba", "exit 1")
        self.stand_in("build/release/rubus", 'echo "server $*"')
        self.toolchain = self.tree / ".cache/rubus/toolchain/bin"
        self.toolchain.mkdir(parents=True)
        version = (ROOT / ".python-version").read_text().strip()
        for link in (self.tree / "bin/python3", self.toolchain / "python3",
                     self.toolchain / f"python{version}"):
            link.symlink_to(sys.executable)
        registry = self.enterContext(socket.socket())  # it does not listen
        registry.bind(("127.0.0.1", 0))
        self.environment = {
            "PATH": f"{self.tree}/bin:/usr/bin:/bin", "HOME": str(self.tree),
            "npm_config_registry": f"http://127.0.0.1:{registry.getsockname()[1]}"}

    def stand_in(self, path, script):
        (self.tree / path).parent.mkdir(parents=True, exist_ok=True)
        (self.tree / path).write_text(f"#!/bin/sh\n{script}\n")
        (self.tree / path).chmod(0o755)

    def shell(self, command):
        done = subprocess.run(command, shell=True, cwd=self.tree, env=self.environment, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        self.assertEqual(done.returncode, 0, done.stdout)
        return done.stdout

    def console_settings(self):
        return re.findall(r"-DRUBUS_CONSOLE=(\w+)", (self.tree / "cmake.log").read_text())

    def test_only_run_does_without_the_console_and_only_while_it_must(self):
        self.assertRegex(self.shell("./dev run -DV"),
                         r"(?s)cannot download .*console: +missing.*\nserver -DV\n$")
        self.shell("./dev build release")
        (self.tree / "io/console/package-lock.json").write_text('{"packages": {}}')
        self.assertNotIn("missing", self.shell("./dev run -DV"))
        self.assertEqual(self.console_settings(), ["OFF", "ON", "ON"])

    def test_the_shipped_build_needs_a_repeatable_profile_of_its_sources(self):
        for name in ("CMakeLists.txt", "CMakePresets.json", "engine/a.cc", "storage/a.cc",
                     "sim/a.cc", "tests/unity/a.cmake"):
            self.stand_in(name, "")
        self.stand_in("bin/dpkg", "echo amd64")
        trainer = "build/shipped-amd64/rubus-train"
        self.stand_in(trainer, 'echo $$ >"$0.gcda"')
        self.assertIn("different profiles", self.shell("! ./dev shipped"))
        self.stand_in(trainer, 'echo 1 >"$0.gcda"')
        self.shell("./dev shipped && ./dev shipped && echo >>engine/a.cc && ./dev shipped")
        self.assertEqual(re.findall(r"PROFILE=(\w+)", (self.tree / "cmake.log").read_text()),
                         ["generate", "generate", "use", "use", "generate", "use"])

    def test_an_old_compiler_is_replaced_once_and_shipped_programs_get_no_path(self):
        self.stand_in("bin/c++", "echo 12.2.0")
        self.stand_in("bin/micromamba", 'echo "$*" >>conda.log')
        place = self.tree / ".cache/rubus/conda-gcc"
        self.stand_in(place / "lib/gcc/target/16/specs", "")
        self.stand_in(place / f"bin/{platform.machine()}-conda-linux-gnu-g++", 'echo "16.1.0 $*"')
        self.shell("./dev build && ./dev build")
        self.assertEqual((self.tree / "conda.log").read_text().count("create"), 1)
        self.assertEqual(["-rpath" in self.shell(f"{self.toolchain}/c++ {flags} -o a a.cc")
                          for flags in ("", "-c", "-static-libstdc++")], [True, False, False])

    def test_the_page_of_a_missing_console_needs_no_registry(self):
        self.shell("python3 io/console/bundle.py page.cc --missing")
        octal = "".join(f"\\{byte:03o}" for byte in b"The console is missing")
        self.assertIn(octal, (self.tree / "page.cc").read_text())

    def test_each_night_gives_the_differential_test_new_seeds(self):
        command = re.search(r"\./dev differential.*",
                            (ROOT / ".github/workflows/nightly.yml").read_text())[0]
        count = re.search(r"^SEQUENCES, NETWORKS = (\d+)",
                          (ROOT / "tests/differential/differential.py").read_text(), re.M)[1]
        self.stand_in("dev", 'echo "$*"')
        first, second = (
            int(re.search(r"--seed (\d+)", self.shell(f"GITHUB_RUN_NUMBER={night}; {command}"))[1])
            for night in (41, 42))
        self.assertGreaterEqual(second - first, int(count))


if __name__ == "__main__":
    unittest.main()
