"""Writes the stores in fixtures/ with a release's binary. Existing fixtures are never rewritten.

    RUBUS_RELEASE=7ccc37e python3 tests/upgrade/write_fixtures.py --servers BINARY

Each archive holds the store folders and expected.json, which is what that release answered.
"""

import json
import os
import tarfile

from upgrade_case import CENTURY_NS, FIXTURES, UpgradeCase, main


def without_owner(member):
    member.uid = member.gid = member.mtime = 0
    member.uname = member.gname = ""
    return member


class WriteFixtures(UpgradeCase):
    def archive(self, name, client, streams):
        expected = {stream: self.summary(client, stream) for stream in streams}
        self.workspace.file("expected.json", json.dumps(expected))
        for node in self.nodes:
            node.server.stop()
        path = os.path.join(FIXTURES, f"{os.environ['RUBUS_RELEASE']}-{name}.tar.xz")
        with tarfile.open(path, "x:xz") as archive:
            for member in ["expected.json", *(node.name for node in self.nodes)]:
                archive.add(self.workspace.file(member), member, filter=without_owner)

    def work(self, client, turn):
        for number in range(10):
            text = f"{turn}-{number}"
            self.publish(client, f"events.{number % 3}", text, identity=text)
            self.publish(client, f"keys.{number % 4}", text * 50)
            self.publish(client, "jobs.a", text)
        for number in range(4):
            self.fetch(client, "EVENTS", "reader", ack=number != 2)
            self.fetch(client, "JOBS", "worker", ack=True)
        self.must(client, "STREAM.MSG.DELETE.EVENTS", {"seq": 10 * turn + 10})
        self.must(client, "STREAM.PURGE.KEYS", {"filter": f"keys.{turn}"})

    def write(self, name, count):
        client = self.start_servers(count)[0].connect()
        self.create(client, "EVENTS", count, duplicate_window=CENTURY_NS)
        self.create(client, "KEYS", count, max_msgs_per_subject=2, compression="s2")
        self.create(client, "JOBS", count, retention="workqueue")
        self.add_consumer(client, "EVENTS", "reader", ack_wait=3600 * 10**9)
        self.add_consumer(client, "JOBS", "worker")
        self.work(client, 0)
        # Filling segments forces checkpoints; the second turn stays in the log after them.
        self.create(client, "FILLER", count, max_msgs=1)
        for _ in range(100):
            self.publish(client, "filler.a", "x" * 30_000)
        self.must(client, "STREAM.DELETE.FILLER")
        self.work(client, 1)
        self.archive(name, client, ["EVENTS", "KEYS", "JOBS"])

    def test_standalone(self):
        self.write("standalone", 1)

    def test_cluster(self):
        self.write("cluster", 3)

    def test_memory_consumers(self):
        """Two interest streams that release 7ccc37e itself cannot open again."""
        client = self.start_servers(1)[0].connect()
        self.create(client, "LIMITED", 1, retention="interest", max_msgs=10)
        self.add_consumer(client, "LIMITED", "durable", filter_subject="limited.a")
        for number in range(3):
            self.publish(client, "limited.a", f"a{number}")
        for _ in range(2):
            self.add_consumer(client, "LIMITED", "memory", mem_storage=True,
                              filter_subject="limited.b")
            for _ in range(5):
                self.publish(client, "limited.b", "b")
            self.must(client, "CONSUMER.DELETE.LIMITED.memory")
        self.fetch(client, "LIMITED", "durable", ack=True)

        self.create(client, "SHARED", 1, retention="interest")
        self.add_consumer(client, "SHARED", "memory", mem_storage=True)
        self.add_consumer(client, "SHARED", "first")
        self.publish(client, "shared.a", "a0")
        self.fetch(client, "SHARED", "first", ack=True)
        self.add_consumer(client, "SHARED", "second")
        self.fetch(client, "SHARED", "second", ack=True)
        self.publish(client, "shared.a", "a1")
        self.archive("memory-consumers", client, ["LIMITED", "SHARED"])

    def test_reserved_destinations(self):
        """A consumer and a republish that ask to delete a stream; up to release 268c6f26."""
        client = self.start_servers(1)[0].connect()
        self.create(client, "VAULT", 1)
        self.publish(client, "vault.a", "secret")
        delete = "$JS.API.STREAM.DELETE.VAULT"
        self.create(client, "BAIT", 1, republish={"src": "bait.a", "dest": delete,
                                                  "headers_only": True})
        self.publish(client, "bait.b", "neither delivered nor republished")
        self.add_consumer(client, "BAIT", "push", deliver_subject=delete, filter_subject="bait.a")
        self.archive("reserved-destinations", client, ["VAULT", "BAIT"])


if __name__ == "__main__":
    main()
