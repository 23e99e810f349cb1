"""The client side of a WebSocket, with the socket methods that the MQTT client uses."""

import base64

CONTINUATION, TEXT, BINARY, CLOSE = 0, 1, 2, 8
MASK = b"\x11\x22\x33\x44"


class WebSocket:
    def __init__(self, connection, path="/mqtt", protocols="mqtt"):
        self.connection, self.buffer = connection, b""
        self.settimeout, self.close = connection.settimeout, connection.close
        offer = f"Sec-WebSocket-Protocol: {protocols}\r\n" if protocols else ""
        connection.sendall((
            f"GET {path} HTTP/1.1\r\nHost: 127.0.0.1\r\nUpgrade: websocket\r\n"
            f"Connection: Upgrade\r\nSec-WebSocket-Version: 13\r\n{offer}"
            f"Sec-WebSocket-Key: {base64.b64encode(MASK * 4).decode()}\r\n\r\n").encode())
        while b"\r\n\r\n" not in self.buffer:
            assert self._fill(len(self.buffer) + 1), f"closed in the handshake: {self.buffer}"
        head, self.buffer = self.buffer.split(b"\r\n\r\n", 1)
        status, *lines = head.decode().split("\r\n")
        assert status.split()[1] == "101", head
        self.headers = {name.lower(): value.strip()
                        for name, value in (line.split(":", 1) for line in lines)}

    def _fill(self, size):
        while len(self.buffer) < size:
            if not (chunk := self.connection.recv(1 << 16)):
                return False
            self.buffer += chunk
        return True

    def sendall(self, data, opcode=BINARY, is_final=True):
        size = len(data)
        length = (bytes([128 | size]) if size < 126 else b"\xfe" + size.to_bytes(2, "big")
                  if size < 1 << 16 else b"\xff" + size.to_bytes(8, "big"))
        masked = int.from_bytes(data, "big") ^ int.from_bytes((MASK * size)[:size], "big")
        self.connection.sendall(bytes([is_final << 7 | opcode]) + length + MASK
                                + masked.to_bytes(size, "big"))

    def recv(self, _limit):
        """The payload of the next data frame; empty when the connection has ended."""
        while self._fill(2):
            opcode, size = self.buffer[0] & 15, self.buffer[1]
            start = {126: 4, 127: 10}.get(size, 2)
            if start > 2 and self._fill(start):
                size = int.from_bytes(self.buffer[2:start], "big")
            if opcode == CLOSE or not self._fill(start + size):
                break
            payload, self.buffer = self.buffer[start:start + size], self.buffer[start + size:]
            assert opcode != TEXT, "the server sent a text frame"
            if payload and opcode in (BINARY, CONTINUATION):
                return payload
        return b""
