#!/usr/bin/env python3
"""The Debian package: same input, same bytes; its configuration is one that the server takes.

Usage: package_test.py --server PATH [TEST]...
A small program stands in for the server in it, to save the time of packing. Installing, upgrading
and purging it takes a Debian of its own: package_life.sh.
"""

import os
import subprocess
import sys
import unittest

import chart
import pods

MAKE = os.path.join(chart.ROOT, "deploy", "package", "deb.sh")
ARCHITECTURE = subprocess.run(["dpkg", "--print-architecture"], capture_output=True, text=True,
                              check=True).stdout.strip()


def make(folder, version="1.2.3"):
    subprocess.run([MAKE, ARCHITECTURE, "/usr/bin/true", version, folder, "/usr/bin/true"],
                   check=True, capture_output=True,
                   env={**os.environ, "SOURCE_DATE_EPOCH": "1700000000"})
    return os.path.join(folder, f"rubus_{version}_{ARCHITECTURE}.deb")


def read(path):
    with open(path, "rb") as file:
        return file.read()


class Package(unittest.TestCase):
    def setUp(self):
        self.place = pods.sp.Workspace()
        self.addCleanup(self.place.remove)
        self.path = make(os.path.join(self.place.path, "one"))

    def test_the_same_server_makes_the_same_bytes(self):
        self.assertTrue(read(self.path) == read(make(os.path.join(self.place.path, "two"))))

    def unpack(self):
        root = os.path.join(self.place.path, "raw")
        subprocess.run(["dpkg-deb", "--raw-extract", self.path, root], check=True)
        return root

    def test_a_release_candidate_sorts_below_its_release(self):
        version = subprocess.check_output(
            ["dpkg-deb", "--field", make(self.place.path, "1.2.3-rc1"), "Version"], text=True)
        self.assertEqual(subprocess.call(
            ["dpkg", "--compare-versions", version.strip(), "lt", "1.2.3"]), 0)

    def test_it_has_the_simulator_the_licences_and_the_unit_settings(self):
        root = self.unpack()
        self.assertTrue(os.access(f"{root}/usr/bin/rubus-sim", os.X_OK))
        for text in (b"TERMS AND CONDITIONS FOR USE", b"BSL-1.0", b"RUNTIME LIBRARY EXCEPTION"):
            self.assertTrue(text in read(f"{root}/usr/share/doc/rubus/copyright"), text)
        for line in (b"RestrictAddressFamilies=.*AF_NETLINK", b"After=.*time-sync.target",
                     b"RequiresMountsFor=.*/var/lib/private/rubus"):
            self.assertRegex(read(f"{root}/usr/lib/systemd/system/rubus.service"), b"\n" + line)

    def test_the_backup_timer_is_shipped_and_not_enabled(self):
        root = self.unpack()
        units = f"{root}/usr/lib/systemd/system"
        self.assertIn(b"\nWantedBy=timers.target", read(f"{units}/rubus-backup.timer"))
        self.assertIn(b"\nExecStart=/usr/bin/rubus backup ", read(f"{units}/rubus-backup.service"))
        self.assertNotIn(b"rubus-backup", read(f"{root}/DEBIAN/postinst"))

    def test_an_install_after_a_removal_starts_the_server_and_an_upgrade_only_restarts_it(self):
        root = self.unpack()
        for name in ("systemctl", "deb-systemd-helper", "deb-systemd-invoke"):
            body = 'echo "$1" >&2' if name == "deb-systemd-invoke" else ""
            os.chmod(self.place.file(name, f"#!/bin/sh\n{body}\n"), 0o755)
        steps = ("./postinst configure; ./postinst configure 1; ./prerm remove; ./postrm remove; "
                 "./postinst configure 1; ./postinst configure 1")
        done = subprocess.run(
            ["bwrap", "--ro-bind", "/", "/", "--dev", "/dev", "--bind", f"{root}/etc", "/etc",
             "--tmpfs", "/run", "--dir", "/run/systemd/system", "--chdir", f"{root}/DEBIAN",
             "--setenv", "PATH", f"{self.place.path}:/usr/bin", "sh", "-ec", steps],
            capture_output=True, text=True, check=False)
        self.assertEqual(done.stderr.split(),
                         ["start", "try-restart", "stop", "start", "try-restart"])

    def test_the_server_takes_the_configuration_that_it_comes_with(self):
        root = os.path.join(self.place.path, "root")
        subprocess.run(["dpkg-deb", "--extract", self.path, root], check=True)
        for name in ("etc/rubus/rubus.conf", "usr/share/doc/rubus/example.conf"):
            code, out, errors = pods.sp.run_to_exit(
                SERVER, ["-t", "-c", os.path.join(root, name)])
            self.assertEqual(code, 0, out + errors)


if __name__ == "__main__":
    SERVER = pods.server_argument()
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
