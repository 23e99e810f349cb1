"""Each kind of connection that a user with little authority can make, behind one interface."""

import itertools
import json
import pathlib
import socket
import sys
from typing import Any, Protocol

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TESTS / folder) for folder in ("cluster", "mqtt", "websocket")]
import packets
import websocket_client
from bus_client import BusClient, sp
from raw_client import RawClient

NUMBERS = itertools.count(1)


class Guest(Protocol):
    def publish(self, subject: str, payload: bytes = b"", reply: str = "",
                header: str = "") -> None: ...

    def close(self) -> None: ...


def message_line(verbs: tuple[str, str], subject: str, payload: bytes, reply: str,
                 header: str) -> bytes:
    """A publish without or with a header, by the first or the second verb."""
    block = f"NATS/1.0\r\n{header}\r\n\r\n".encode() if header else b""
    words = [verbs[bool(block)], subject, reply, str(len(block) or ""), str(len(block + payload))]
    return " ".join(filter(None, words)).encode() + b"\r\n" + block + payload + b"\r\n"


class NatsGuest:
    """A NATS client on any transport."""

    def __init__(self, client: Any) -> None:
        self.client = client

    def publish(self, subject: str, payload: bytes = b"", reply: str = "",
                header: str = "") -> None:
        self.client.send(message_line(("PUB", "HPUB"), subject, payload, reply, header))

    def close(self) -> None:
        self.client.close()


class LeafGuest:
    """A leaf node that checks nothing and sends no origins."""

    def __init__(self, port: int, user: str) -> None:
        self.client = sp.Client(port, handshake=False)
        self.client.line()
        name = f"leaf{next(NUMBERS)}"
        login = {"user": user, "pass": user, "name": name, "server_id": name, "headers": True}
        self.client.send(f"CONNECT {json.dumps(login)}\r\n")
        self.client.flush()

    def publish(self, subject: str, payload: bytes = b"", reply: str = "",
                header: str = "") -> None:
        self.client.send(message_line(("LMSG", "HMSG"), subject, payload, reply, header))

    def close(self) -> None:
        self.client.close()


def mqtt_client(port: int, user: str) -> Any:
    client = RawClient(socket.create_connection(("127.0.0.1", port), sp.DEADLINE_S), packets.V5)
    client.send_connect(f"{user}{next(NUMBERS)}", username=user, password=user)
    assert client.expect(packets.CONNACK).code == 0
    return client


class MqttGuest:
    def __init__(self, port: int, user: str) -> None:
        self.client = mqtt_client(port, user)

    def publish(self, subject: str, payload: bytes = b"", reply: str = "",
                header: str = "") -> None:
        assert not header, "MQTT has no headers that the server reads"
        properties = {"response_topic": reply.replace(".", "/")} if reply else {}
        self.client.try_publish(subject.replace(".", "/"), payload, 0, **properties)

    def close(self) -> None:
        self.client.drop()


def connect_guest(kind: str, ports: dict[str, int]) -> Guest:
    """`ports` has the listeners of one server, by the kind of connection."""
    if kind == "websocket":
        login = {"user": "guest", "pass": "guest", "headers": True}
        return NatsGuest(websocket_client.Client(websocket_client.WebSocket(ports[kind]), login))
    if kind == "mqtt":
        return MqttGuest(ports[kind], "guest")
    if kind == "leaf":
        return LeafGuest(ports[kind], "guest")
    return NatsGuest(BusClient(ports["nats"], "importer" if kind == "importer" else "guest"))
