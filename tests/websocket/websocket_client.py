"""A WebSocket client for tests and benchmarks. It can also send what no library would."""

import http.client
import pathlib
import socket
import ssl
import struct
import sys
import zlib
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "process"))
import server_process as sp

FINAL, COMPRESSED = 0x80, 0x40
TEXT, BINARY, CLOSE, PING, PONG = 1, 2, 8, 9, 10
DEFLATE = {"Sec-WebSocket-Extensions": "permessage-deflate; client_max_window_bits"}
# The key is the example of RFC 6455.
FIELDS = {"Host": "localhost", "Upgrade": "websocket", "Connection": "Upgrade",
          "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ==", "Sec-WebSocket-Version": "13"}


def request(fields: dict[str, str] | None = None, start: str = "GET /") -> bytes:
    """An upgrade request. An empty value removes its field."""
    lines = [f"{name}: {value}\r\n" for name, value in (FIELDS | (fields or {})).items() if value]
    return f"{start} HTTP/1.1\r\n{''.join(lines)}\r\n".encode()


def frame(payload: bytes, first: int = FINAL | BINARY, key: bytes = b"\x11\xa2\x33\xc4") -> bytes:
    size, masked = len(payload), 0x80 if key else 0
    if size < 126:
        header = struct.pack("!BB", first, masked | size)
    elif size < 65536:
        header = struct.pack("!BBH", first, masked | 126, size)
    else:
        header = struct.pack("!BBQ", first, masked | 127, size)
    mask = int.from_bytes((key * (size // 4 + 1))[:size], "big")
    return header + key + (int.from_bytes(payload, "big") ^ mask).to_bytes(size, "big")


def deflate(message: bytes) -> bytes:
    stream = zlib.compressobj(wbits=-15)
    return (stream.compress(message) + stream.flush(zlib.Z_SYNC_FLUSH))[:-4]


def port_of(server: sp.Server) -> int:
    return int(server.wait_for(r"Listening for websocket clients on \S+:(\d+)").group(1))


class WebSocket:
    """After the upgrade, sendall() and recv() work like those of a socket."""

    def __init__(self, port: int, fields: dict[str, str] | None = None, start: str = "GET /",
                 tls: ssl.SSLContext | None = None) -> None:
        self.raw = socket.create_connection(("127.0.0.1", port), timeout=sp.DEADLINE_S)
        self.raw.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.raw = tls.wrap_socket(self.raw, server_hostname="localhost")
        self.raw.sendall(request(fields, start))
        self.file = self.raw.makefile("rb")
        self.status = int(self.file.readline()[9:12] or 0)
        self.fields = http.client.parse_headers(self.file)
        self.pongs: list[bytes] = []
        self.closed_with: tuple[int, str] | None = None
        self.payload_bytes = 0

    def sendall(self, data: bytes) -> None:
        if "Sec-WebSocket-Extensions" in self.fields:
            self.raw.sendall(frame(deflate(data), FINAL | COMPRESSED | BINARY))
        else:
            self.raw.sendall(frame(data))

    def recv(self, _: int = 0) -> bytes:
        """The next data frame, or nothing after the close."""
        while not self.closed_with and (header := self.file.read(2)):
            first, size = header
            assert size < 128, "the server masks no frame"
            if size > 125:
                size = int.from_bytes(self.file.read(2 if size == 126 else 8), "big")
            payload = self.file.read(size)
            self.payload_bytes += size
            if first == FINAL | PONG:
                self.pongs.append(payload)
            elif first == FINAL | CLOSE:
                self.closed_with = int.from_bytes(payload[:2], "big"), payload[2:].decode()
            elif first == FINAL | COMPRESSED | BINARY:
                return zlib.decompressobj(-15).decompress(payload + b"\0\0\xff\xff")
            else:
                assert first == FINAL | BINARY, first
                return payload
        return b""

    def wait_close(self) -> tuple[int, str] | None:
        while self.recv():
            pass
        return self.closed_with

    def close(self) -> None:
        self.file.close()
        self.raw.close()


class Client(sp.Client):
    """The NATS client of the process tests, on a WebSocket."""

    def __init__(self, websocket: WebSocket, login: dict[str, Any] | None = None) -> None:
        assert websocket.status == 101, websocket.status
        super().__init__(0, login, transport=websocket)
