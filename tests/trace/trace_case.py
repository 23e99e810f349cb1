"""Base of the tracing tests. Nodes alternate between the binaries given as --hub and --leaf."""

import json
import os
import sys
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "leaf"))
import leaf_case  # noqa: E402
from bus_client import BusClient  # noqa: E402
from cluster_case import Node  # noqa: E402

main = leaf_case.main
SAMPLED = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"


def header_block(headers: dict[str, str]) -> bytes:
    lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
    return f"NATS/1.0\r\n{lines}\r\n".encode()


def next_json(client: BusClient, subject: str) -> Any:
    """The next message on `subject`. Others stay in the inbox."""
    skipped = []
    while (message := client.message()).subject != subject:
        skipped.append(message)
    client.inbox.extendleft(reversed(skipped))
    return json.loads(message.payload)


class TraceCase(leaf_case.LeafCase):
    maxDiff = None

    def node(self, name: str | None = None, **options: Any) -> Node:
        options.setdefault("binary", (leaf_case.HUB, leaf_case.LEAF)[len(self.nodes) % 2])
        return super().node(name, **options)

    def single(self, top: str = "") -> Node:
        return self.node().configure(cluster=None, top=top).start()
