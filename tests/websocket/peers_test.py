#!/usr/bin/env python3
"""Leaf nodes over WebSocket and address discovery, among Rubus and nats-server ($RUBUS_PEER)."""

import os
import random

from websocket_case import ANY_PORT, WebSocketCase, main
from websocket_client import port_of, sp

PEER = os.environ["RUBUS_PEER"]
HUB = f"leafnodes {{ {ANY_PORT} }}\n"
USERS = """authorization { users: [
    {user: web, password: w, allowed_connection_types: [LEAFNODE_WS]}
    {user: tcp, password: t, allowed_connection_types: [LEAFNODE, WEBSOCKET, STANDARD]}] }"""


class Peers(WebSocketCase):
    def leaf(self, url, more="", binary=None):
        return self.serve(binary=binary, rest=f"""leafnodes {{ reconnect: "50ms"
            remotes: [{{ url: "{url}"\n{more} }}] }}""")

    def assert_carries(self, source, target, subject):
        sender, receiver = (self.connect(each, {"user": "tcp", "pass": "t"})
                            for each in (source, target))
        receiver.send(f"SUB {subject} 1\r\n")
        sp.wait_until(lambda: f'"{subject}"' in source.get("/leafz?subs=1")[2], "the interest")
        for body in ("a", random.Random(1).randbytes(200_000).hex()):
            sender.send(f"PUB {subject} {len(body)}\r\n{body}\r\n")
            self.assertEqual(receiver.line_but_ping(), f"MSG {subject} 1 {len(body)}")
            self.assertTrue(receiver.line() == body)

    def test_leaf_nodes_both_ways(self):
        trust = f'tls {{ ca_file: "{self.keys.ca}" }}\n'
        # The TLS block of the leaf node port does not concern WebSocket connections.
        rest = f"leafnodes {{ {ANY_PORT}, {self.tls_block()} }}\n{USERS}"
        for hub_binary, leaf_binary in ((None, None), (None, PEER), (PEER, None)):
            for scheme, more in (("ws", ""), ("ws", "ws_no_masking: true"),
                                 ("wss", trust + "ws_compression: true")):
                with self.subTest(hub=hub_binary, leaf=leaf_binary, more=more):
                    block = self.tls_block() if scheme == "wss" else ""
                    with (self.serve(block + "compression: true", rest, hub_binary) as hub,
                          self.leaf(f"{scheme}://web:w@127.0.0.1:{self.port}/a/", more,
                                    leaf_binary) as leaf):
                        self.assert_carries(hub, leaf, "down")
                        self.assert_carries(leaf, hub, "up")

    def test_connection_types(self):
        for binary in (None, PEER):
            hub = self.serve(rest=HUB + USERS, binary=binary)
            tcp = hub.wait_for(r"leafnode connections on (\S+)")[1]
            for url in (f"ws://tcp:t@127.0.0.1:{self.port}", f"nats://web:w@{tcp}"):
                with self.leaf(url) as leaf:
                    leaf.wait_for("Authorization Violation")

    def test_dial_errors_name_their_cause(self):
        plain, secure = self.serve(), self.serve(self.tls_block(), HUB)
        for url, error in ((f"ws://127.0.0.1:{port_of(plain)}", "HTTP status 404"),
                           (f"ws://127.0.0.1:{plain.port}", "check that this is a WebSocket port"),
                           (f"wss://127.0.0.1:{port_of(plain)}", "TLS handshake error"),
                           (f"wss://127.0.0.1:{port_of(secure)}", "certificate verify failed")):
            with self.leaf(url) as leaf:
                leaf.wait_for("Error trying to connect as leafnode.*" + error)

    def test_clients_and_leaf_nodes_learn_the_other_servers(self):
        first = self.serve(rest=f"{HUB}shards: 2\ncluster {{ name: c, {ANY_PORT} }}")
        route = first.wait_for(r"route connections on (\S+)")[1]
        rest = f'{HUB}cluster {{ name: c, {ANY_PORT}, routes: ["nats://{route}"] }}'
        servers = [first, self.serve(rest=rest), self.serve(rest=rest, binary=PEER)]
        urls = {f"127.0.0.1:{port_of(each)}" for each in servers}
        for server in servers:
            sp.wait_until(lambda each=server: urls == set(
                each.get_json("/varz").get("ws_connect_urls", [])), "all addresses")
            self.port = port_of(server)
            for _ in range(2):
                sp.wait_until(lambda: set(self.client().info["connect_urls"]) == urls, "the INFO")
        leaf = self.leaf(f"ws://127.0.0.1:{port_of(first)}")
        self.assert_carries(leaf, first, "before")
        first.kill()
        self.assert_carries(leaf, servers[1], "after")


if __name__ == "__main__":
    main()
