"""The base of the WebSocket tests."""

import contextlib
import functools
import pathlib
import ssl
import sys
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "process"))
import certificates
import process_case
import server_process as sp
import websocket_client as ws

main = process_case.main
ANY_PORT = 'listen: "127.0.0.1:-1"'


def is_control() -> bool:
    return "nats-server" in pathlib.Path(process_case.BINARY).name


class WebSocketCase(process_case.ProcessCase):
    @functools.cached_property
    def keys(self) -> certificates.Made:
        made: certificates.Made = certificates.make(self.workspace.path)
        return made

    def tls_block(self, more: str = "") -> str:
        return (f'tls {{ cert_file: "{self.keys.server_cert}", key_file: "{self.keys.server_key}"\n'
                f'ca_file: "{self.keys.ca}", timeout: 20\n{more} }}\n')

    def tls_context(self) -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(self.keys.ca)
        return context

    def configure(self, block: str = "", rest: str = "") -> str:
        """Writes a configuration; `block` goes into websocket {}."""
        tls = "" if "tls" in block else "no_tls: true"
        return str(self.workspace.file(
            "server.conf", f'{ANY_PORT}\nhttp: "127.0.0.1:-1"\n{rest}\n'
                           f"websocket {{ {ANY_PORT}\n{tls}\n{block}\n}}\n"))

    def serve(self, block: str = "", rest: str = "", binary: str | None = None) -> sp.Server:
        self.server: sp.Server = self.launch("-c", self.configure(block, rest), binary=binary)
        self.port = ws.port_of(self.server.wait_ready())
        return self.server

    def jetstream(self, folder: str = "store") -> str:
        return f'jetstream {{ store_dir: "{self.workspace.file(folder)}" }}\n'

    def upgrade(self, fields: dict[str, str] | None = None, **options: Any) -> ws.WebSocket:
        websocket = ws.WebSocket(self.port, fields, **options)
        self.addCleanup(websocket.close)
        return websocket

    def client(self, login: dict[str, Any] | None = None, fields: dict[str, str] | None = None,
               **options: Any) -> ws.Client:
        return ws.Client(self.upgrade(fields, **options), login)

    def assert_refused(self, client: sp.Client) -> None:
        with contextlib.suppress(OSError):
            client.send("PING\r\n")
        self.assertEqual(client.line(), "-ERR 'Authorization Violation'")

    def assert_echoes(self, client: sp.Client, body: str = "hello") -> None:
        client.send(f"SUB echo 1\r\nUNSUB 1 1\r\nPUB echo {len(body)}\r\n{body}\r\n")
        self.assertTrue(client.flush() == [f"MSG echo 1 {len(body)}", body])
