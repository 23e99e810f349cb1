"""Stores with a large index, MQTT sessions, sources and schedules open whole and keep working.

write_feature_fixtures.py wrote them with an earlier release.
"""

import json
import os
import shutil
from pathlib import Path

from feature_fixture import MQTT_LISTENER, FeatureFixture
from index_fixture import IndexFixture
from upgrade_case import FIXTURES, main


class OldFeatures(IndexFixture, FeatureFixture):
    maxDiff = 4000

    def assert_features_work(self, name, count):
        """Every replica answers as the release did, also from the checkpoints that it writes."""
        shutil.unpack_archive(os.path.join(FIXTURES, name + ".tar.xz"), self.workspace.path)
        expected = json.loads(Path(self.workspace.file("expected.json")).read_text())
        self.start_servers(count, top=MQTT_LISTENER)

        def assert_answers(node):
            for stream, summary in expected["streams"].items():
                client = self.lead_from(node, stream) if count > 1 else node.connect()
                self.assertEqual(self.index_summary(client, stream), summary,
                                 f"{stream} on {node.name}")
        for node in self.nodes[1:] or self.nodes:
            assert_answers(node)
        self.force_checkpoints(self.nodes[0].connect(), count)
        for node in self.nodes:
            node.kill()
        for node in self.nodes:
            node.start()
        client = self.nodes[0].connect()
        assert_answers(self.nodes[0])
        self.assertEqual(self.continue_consumers(client), expected["deliveries"])
        self.assert_copies_continue(client)
        self.assert_schedules_continue(client)
        self.assert_sessions_continue()

    def test_standalone_268c6f26(self):
        self.assert_features_work("268c6f26-features-standalone", 1)

    def test_cluster_268c6f26(self):
        self.assert_features_work("268c6f26-features-cluster", 3)


if __name__ == "__main__":
    main()
