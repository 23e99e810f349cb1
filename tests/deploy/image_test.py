#!/usr/bin/env python3
"""The container image: same input, same bytes; it holds together, and it runs without privileges.

Usage: image_test.py --server PATH [TEST]...
"""

import hashlib
import io
import json
import os
import subprocess
import sys
import tarfile
import unittest

import chart
import pods
import certificates  # on the path that pods sets

MAKE = os.path.join(chart.ROOT, "deploy", "image", "oci.py")
ARCHITECTURE = subprocess.run(["dpkg", "--print-architecture"], capture_output=True, text=True,
                              check=True).stdout.strip()


def make(path):
    subprocess.run([sys.executable, MAKE, "--output", path, "--version", "1.2.3",
                    "--time", "1700000000", f"{ARCHITECTURE}={SERVER}"],
                   check=True, capture_output=True)
    with open(path, "rb") as file:
        return file.read()


class Layout:
    """An OCI layout in a tar, walked by digests, and one of its images."""

    def __init__(self, content, place=0):
        with tarfile.open(fileobj=io.BytesIO(content)) as tar:
            self.files = {each.name: tar.extractfile(each).read() for each in tar if each.isfile()}
        self.index = self.blob(json.loads(self.files["index.json"])["manifests"][0])
        self.manifest = self.blob(self.index["manifests"][place])
        self.config = self.blob(self.manifest["config"])

    def raw(self, descriptor):
        content = self.files["blobs/" + descriptor["digest"].replace(":", "/")]
        assert len(content) == descriptor["size"]
        assert hashlib.sha256(content).hexdigest() == descriptor["digest"].split(":")[1]
        return content

    def blob(self, descriptor):
        return json.loads(self.raw(descriptor))

    def layer(self):
        return tarfile.open(fileobj=io.BytesIO(self.raw(self.manifest["layers"][0])), mode="r:gz")


def sandbox(root, *more):
    """A command that starts a program in an unpacked image as a restricted pod does."""
    return ["bwrap", "--ro-bind", root, "/", "--proc", "/proc", "--dev", "/dev", *more,
            "--unshare-user", "--unshare-pid", "--as-pid-1", "--uid", "65532", "--gid", "65532",
            "--cap-drop", "ALL", "--clearenv", "--die-with-parent"]


class Image(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.place = pods.sp.Workspace()
        cls.addClassCleanup(cls.place.remove)
        cls.content = make(os.path.join(cls.place.path, "one.tar"))
        cls.layout = Layout(cls.content)

    def test_the_same_server_makes_the_same_bytes(self):
        self.assertTrue(self.content == make(os.path.join(self.place.path, "two.tar")))

    def test_it_says_who_runs_it_and_how_it_is_stopped(self):
        self.assertEqual(self.layout.index["manifests"][0]["platform"]["architecture"],
                         ARCHITECTURE)
        config = self.layout.config["config"]
        self.assertEqual((config["User"], config["StopSignal"]), ("65532:65532", "SIGUSR2"))

    def test_lgpl_libraries_are_shared_and_come_with_their_licence(self):
        with self.layout.layer() as tar:
            self.assertLessEqual({"libc.so.6", "libcrypt.so.1"},
                                 {os.path.basename(name) for name in tar.getnames()})
            self.assertTrue(b"Version 2.1, February 1999"
                            in tar.extractfile("usr/share/doc/rubus/copyright").read())

    def test_it_carries_the_time_zones(self):
        with self.layout.layer() as tar:
            for zone in ("Europe/Paris", "America/Argentina/Salta", "UTC"):
                self.assertEqual(tar.extractfile(f"usr/share/zoneinfo/{zone}").read(4), b"TZif")

    def test_it_trusts_the_authorities_in_its_bundle(self):
        root = os.path.join(self.place.path, "trusting")
        with self.layout.layer() as tar:
            tar.extractall(root)
        made = certificates.make(self.place.path)
        with pods.sp.Server(SERVER, ["-a", "127.0.0.1", "-p", "-1", "--tls", "--tlscert",
                                     made.server_cert, "--tlskey", made.server_key]) as server:
            publish = [*sandbox(root), "/usr/bin/rubus", "pub", "a", "b", "--server",
                       f"tls://127.0.0.1:{server.wait_ready().port}"]
            self.assertNotEqual(subprocess.call(publish, stderr=subprocess.DEVNULL), 0)
            with open(f"{root}/etc/ssl/certs/ca-certificates.crt", "ab") as bundle, \
                    open(made.ca, "rb") as authority:
                bundle.write(authority.read())
            self.assertEqual(subprocess.call(publish), 0)

    def test_it_runs_from_a_read_only_root_without_privileges_and_has_no_shell(self):
        root = os.path.join(self.place.path, "root")
        with self.layout.layer() as tar:
            names = tar.getnames()
            tar.extractall(root)
        self.assertFalse({name.split("/")[-1] for name in names} & {"sh", "bash", "busybox"})
        start = sandbox(root) + self.layout.config["config"]["Entrypoint"]
        with pods.sp.Server(start[0], start[1:] + ["-p", "-1"]) as server:
            client = pods.sp.Client(server.wait_ready().port)
            self.assertEqual(client.flush(), [])


if __name__ == "__main__":
    SERVER = pods.server_argument()
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
