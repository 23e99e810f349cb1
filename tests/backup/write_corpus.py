"""Writes the seeds of the archive and nats_store fuzz targets with the nats-server RUBUS_PEER."""

import shutil
from pathlib import Path

from backup_case import PEER, BackupCase, main

CORPUS = Path(__file__).resolve().parents[2] / "fuzz/corpus"


class WriteCorpus(BackupCase):
    def test_write(self):
        (node,) = self.servers(PEER)
        client = node.connect()
        self.add_events(client)
        self.nats(node, "stream", "backup", "EVENTS", "saved")
        node.server.stop()
        seed = "nats_" + "_".join(client.info["version"].split(".")[:2])
        (archive,) = Path(self.workspace.file("saved")).glob("*.s2")
        shutil.copyfile(archive, CORPUS / "archive" / seed)
        for file in ("meta.inf", "msgs/1.blk", "msgs/index.db", "obs/reader/o.dat"):
            path = Path(node.store, "jetstream/$G/streams/EVENTS", file)
            shutil.copyfile(path, CORPUS / "nats_store" / f"{seed}_{path.suffix[1:]}")


if __name__ == "__main__":
    main()
