"""Writes the stores that old_features_test.py opens. Existing fixtures are never rewritten.

    RUBUS_RELEASE=268c6f26 python3 tests/upgrade/write_feature_fixtures.py --servers BINARY
"""

import json
import os
import shutil
import tarfile

from feature_fixture import MQTT_LISTENER, TURNS, FeatureFixture
from index_fixture import STREAMS, IndexFixture
from upgrade_case import FIXTURES, main
from write_fixtures import without_owner


class WriteFeatureFixtures(IndexFixture, FeatureFixture):
    def pack(self, name, expected, stores):
        path = os.path.join(FIXTURES, f"{os.environ['RUBUS_RELEASE']}-{name}.tar.xz")
        with tarfile.open(path, "x:xz") as archive:
            archive.add(self.workspace.file("expected.json", json.dumps(expected)), "expected.json",
                        filter=without_owner)
            for node in self.nodes:
                archive.add(os.path.join(stores, node.name), node.name, filter=without_owner)

    def write_features(self, name, count):
        """The stores are copied after a kill. The answers come from the release's next start."""
        client = self.start_servers(count, top=MQTT_LISTENER)[0].connect()
        self.create_index_streams(client, count)
        self.create_features(client, count)
        for turn in range(TURNS):
            if turn > 0:
                self.force_checkpoints(client, count)
            self.write_index_turn(client, turn)
            self.write_feature_turn(client, turn)
        self.write_index_tail(client)
        for node in self.nodes:
            node.kill()
        for node in self.nodes:
            shutil.copytree(node.store, self.workspace.file(f"copies/{node.name}"))
            node.start()
        client = self.nodes[0].connect()
        expected = {"streams": {stream: self.index_summary(client, stream) for stream in STREAMS},
                    "deliveries": self.continue_consumers(client)}
        self.pack(name, expected, self.workspace.file("copies"))

    def test_features_standalone(self):
        self.write_features("features-standalone", 1)

    def test_features_cluster(self):
        self.write_features("features-cluster", 3)


if __name__ == "__main__":
    main()
