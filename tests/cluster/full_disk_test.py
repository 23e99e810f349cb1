"""Three servers on small volumes that another program fills to the last byte."""

import contextlib
import json
import os
import shutil
import subprocess
import sys

from cluster_case import main, sp
from streams_test import StreamCase

SKIPPED = 77
INSUFFICIENT_RESOURCES = 10023
PAYLOAD_BYTES = 40_000


def fill(node):
    with contextlib.suppress(OSError), open(os.path.join(node.store, "other"), "ab", 0) as file:
        while True:
            file.write(bytes(65536))


class FullDisk(StreamCase):
    def node(self):
        node = super().node()
        volume = os.path.join(self.workspace.path, node.name)
        os.makedirs(volume)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=32m", "tmpfs", volume], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", volume], check=True)
        return node

    def setUp(self):
        super().setUp()
        self.stream_mesh(store="max_file_store: 24MB")
        self.client = self.nodes[0].connect()
        self.create(self.client)
        self.send(100)

    def send(self, count):
        for _ in range(count):
            self.publish(self.client, "s.x", os.urandom(PAYLOAD_BYTES))

    def is_refused(self):
        answer = self.request(self.client, "s.x", os.urandom(PAYLOAD_BYTES))
        error = json.loads(answer.payload).get("error", {}) if answer else {}
        return error.get("err_code") == INSUFFICIENT_RESOURCES

    def purge_and_expect_space(self):
        self.ask(self.client, "STREAM.PURGE.S", until=lambda answer: answer.get("success"))
        sp.wait_until(lambda: all(shutil.disk_usage(node.store).free > 2 << 20
                                  for node in self.nodes), "the space to return", 40)
        self.send(10)
        self.wait_whole(self.client)

    def test_a_full_cluster_can_be_purged_after_a_restart(self):
        for node in self.nodes:
            fill(node)
        sp.wait_until(self.is_refused, "a refusal", 30)
        for node in self.nodes:
            node.kill()
        for node in self.nodes:
            fill(node)
            node.launch().server.wait_ready()
        self.client = self.nodes[1].connect()
        self.purge_and_expect_space()

    def test_a_stream_outlives_the_disk_of_its_leader(self):
        fill(self.leader(self.client))
        self.send(100)
        self.purge_and_expect_space()


if __name__ == "__main__":
    if "RUBUS_OWN_MOUNTS" not in os.environ:
        unshare = ["unshare", "--mount", *(["--map-root-user"] if os.geteuid() != 0 else [])]
        if subprocess.run([*unshare, "true"], check=False).returncode != 0:
            print("skipped: this user cannot create a mount namespace")
            sys.exit(SKIPPED)
        os.execvpe("unshare", [*unshare, sys.executable, *sys.argv],
                   {**os.environ, "RUBUS_OWN_MOUNTS": "1"})
    main()
