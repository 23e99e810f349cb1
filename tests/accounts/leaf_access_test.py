#!/usr/bin/env python3
"""What one server generates is no request at the other end of a leaf node connection.

Usage: leaf_access_test.py --hub PATH --leaf PATH
Only the hub knows that "alias.delete" is a request, and only the leaf node knows who named it.
"""

import json
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "leaf"))
import leaf_case
import streams_test
from bus_client import sp, wait_interest

PULL = "$JS.API.CONSUMER.MSG.NEXT.JOBS.C"
USERS = f"""authorization {{ users: [{{user: owner, password: owner}},
  {{user: guest, password: guest, permissions: {{publish: ["{PULL}", "seen.>"]}}}}] }}"""
MAPPING = 'mappings { "alias.delete": "$JS.API.STREAM.DELETE.VAULT" }'


class AcrossALeafNode(leaf_case.LeafCase, streams_test.StreamCase):
    def jetstream(self, domain):
        return f'jetstream {{ store_dir: "{self.workspace.path}/{domain}", domain: {domain} }}\n'

    def add_consumer(self, client, name, **config):
        request = {"stream_name": "JOBS", "config": {"durable_name": name, **config}}
        self.assertNotIn("error",
                         self.ask(client, f"CONSUMER.CREATE.JOBS.{name}", json.dumps(request)))

    def messages(self, client, stream):
        return self.ask(client, f"STREAM.INFO.{stream}").get("state", {}).get("messages")

    def test_replies_and_deliveries_keep_their_origin(self):
        hub = self.hub(top=self.jetstream("hub") + MAPPING).start()
        leaf = self.leaf(hub, top=self.jetstream("leaf") + USERS).start()
        self.wait_linked(hub, leaf)
        at_hub, at_leaf = hub.connect(), leaf.connect("owner")
        for client, stream in ((at_hub, "VAULT"), (at_hub, "SEEN"), (at_leaf, "JOBS")):
            self.create(client, stream, 1)
        for _ in range(3):
            self.publish(at_leaf, "jobs.x", "")
        wait_interest(at_hub, at_leaf)
        self.add_consumer(at_leaf, "PUSH", deliver_subject="alias.delete", ack_policy="none")
        self.add_consumer(at_leaf, "C", ack_policy="explicit")
        guest = leaf.connect("guest")
        for reply in ("alias.delete", "vault.x", "seen.x"):
            guest.pub(PULL, reply=reply)
        sp.wait_until(lambda: self.messages(at_hub, "SEEN") == 1, "the permitted reply")
        self.assertEqual(self.messages(at_hub, "VAULT"), 0)
        hub.server.wait_for('Dropped a reply or delivery .* subject=".JS.API.STREAM.DELETE.VAULT"')
        at_leaf.pub("alias.delete")
        sp.wait_until(lambda: self.messages(at_hub, "VAULT") is None, "a client's own request")
        hub.server.wait_for('Deleting stream: .* stream="VAULT" leaf="leaf"')


if __name__ == "__main__":
    leaf_case.main()
