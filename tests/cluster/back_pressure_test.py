"""Floods larger than the memory budget are stored whole, wherever the publisher is connected."""

from cluster_case import main
from streams_test import StreamCase


class BackPressure(StreamCase):
    def flood_through_each_node(self, top, count, size):
        nodes = self.stream_mesh(top="memory_budget: 32MB\n" + top)
        admin = nodes[0].connect()
        self.create(admin)
        watcher = nodes[1].connect().sub("$NRG.>")
        message = b"PUB s.x %d\r\n%s\r\n" % (size, bytes(size))
        stored = 0
        for node in nodes:
            publisher = node.connect()
            self.publish(publisher, "s.x", "the leader is known here", node.name)
            publisher.socket.settimeout(120)
            publisher.socket.sendall(message * count)
            stored += count + 1
            self.ask(admin, "STREAM.INFO.S",
                     until=lambda info, wanted=stored:
                     info.get("state", {}).get("messages") == wanted)
        watcher.sync()
        self.assertEqual(watcher.take(), [], "flow control messages reach no subscriber")

    def test_large_messages(self):
        self.flood_through_each_node("", 130, 500_000)

    def test_tiny_messages(self):
        self.flood_through_each_node("", 150_000, 16)

    def test_two_shards(self):
        self.flood_through_each_node("shards: 2", 5000, 10_000)


if __name__ == "__main__":
    main()
