"""Writes fixtures/0.2.0.tar.xz: a backup directory and its server's store.

Usage: write_fixture.py --servers BINARY, with the binary of release 0.2.0.
"""

import json
import tarfile
from pathlib import Path

from backup_case import main, rubus
from generations_test import GenerationsCase


class WriteFixture(GenerationsCase):
    def test_write(self):
        node, = self.servers(rubus(), store="max_file_store: 8MB")
        client = node.connect()
        self.add_events(client)
        for name in ("DELETED", "IDLE", "RECREATED", "RING"):
            self.add_stream(client, name, max_msgs=1)
            self.put(client, f"{name}.a")
        self.run_tool("backup", node)
        self.must(client, "STREAM.DELETE.DELETED")
        self.put(client, "RING.a")
        self.run_tool("backup", node)
        expected = self.workspace.file("expected.json", json.dumps(self.describe_all(client)))
        node.server.stop()
        with tarfile.open(Path(__file__).resolve().parent / "fixtures/0.2.0.tar.xz", "w:xz") as out:
            for path, name in ((self.folder, "_G"), (node.store, "store"),
                               (expected, "expected.json")):
                out.add(path, name)


if __name__ == "__main__":
    main()
