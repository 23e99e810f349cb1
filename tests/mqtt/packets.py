"""MQTT packets, written from the specifications and independent of the server's codec.

The encoder checks nothing, so that tests can build invalid packets. The decoder is strict.
"""

import dataclasses

V3, V5 = 4, 5  # protocol levels
(CONNECT, CONNACK, PUBLISH, PUBACK, PUBREC, PUBREL, PUBCOMP, SUBSCRIBE, SUBACK, UNSUBSCRIBE,
 UNSUBACK, PINGREQ, PINGRESP, DISCONNECT, AUTH) = range(1, 16)
NO_LOCAL, RETAIN_AS_PUBLISHED, RETAINED_IF_NEW, NO_RETAINED = 4, 8, 16, 32

_REPLIES = (CONNACK, PUBACK, PUBREC, PUBREL, PUBCOMP, SUBACK, UNSUBACK, DISCONNECT)
# Name: identifier, type, and the packets in which a server may send the property.
PROPERTIES = {
    "payload_format": (1, "u8", [PUBLISH]), "message_expiry": (2, "u32", [PUBLISH]),
    "content_type": (3, "text", [PUBLISH]), "response_topic": (8, "text", [PUBLISH]),
    "correlation": (9, "binary", [PUBLISH]), "identifiers": (11, "varint", [PUBLISH]),
    "session_expiry": (17, "u32", [CONNACK]), "assigned_id": (18, "text", [CONNACK]),
    "server_keep_alive": (19, "u16", [CONNACK]), "auth_method": (21, "text", []),
    "auth_data": (22, "binary", []), "problem_information": (23, "u8", []),
    "will_delay": (24, "u32", []), "request_response": (25, "u8", []),
    "response_information": (26, "text", [CONNACK]),
    "server_reference": (28, "text", [CONNACK, DISCONNECT]), "reason": (31, "text", _REPLIES),
    "receive_maximum": (33, "u16", [CONNACK]), "alias_maximum": (34, "u16", [CONNACK]),
    "alias": (35, "u16", [PUBLISH]), "maximum_qos": (36, "u8", [CONNACK]),
    "retain_available": (37, "u8", [CONNACK]), "user": (38, "pair", [PUBLISH, *_REPLIES]),
    "maximum_size": (39, "u32", [CONNACK]), "wildcards_available": (40, "u8", [CONNACK]),
    "identifiers_available": (41, "u8", [CONNACK]), "shared_available": (42, "u8", [CONNACK]),
}
_NAMES = {row[0]: name for name, row in PROPERTIES.items()}
_LEGAL_CODES = {
    (V3, CONNACK): "00 01 02 03 04 05", (V3, SUBACK): "00 01 02 80",
    (V5, CONNACK): "00 80 81 82 83 84 85 86 87 88 89 8a 8c 90 95 97 99 9a 9b 9c 9d 9f",
    (V5, PUBACK): "00 10 80 83 87 90 91 97 99", (V5, PUBREC): "00 10 80 83 87 90 91 97 99",
    (V5, PUBREL): "00 92", (V5, PUBCOMP): "00 92", (V5, UNSUBACK): "00 11 80 83 87 8f 91",
    (V5, SUBACK): "00 01 02 80 83 87 8f 91 97 9e a1 a2",
    (V5, DISCONNECT): "00 80 81 82 83 87 89 8b 8c 8d 8e 8f 90 93 94 95 96 97 98 99 9a 9b 9c 9d "
                      "9e 9f a0 a1 a2",
}


def raw(value):
    return value.encode() if isinstance(value, str) else value


def u16(number):
    return number.to_bytes(2, "big")


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def text(value):
    return u16(len(raw(value))) + raw(value)


_WRITERS = {"u8": lambda number: bytes([number]), "u16": u16, "varint": varint, "text": text,
            "u32": lambda number: number.to_bytes(4, "big"), "binary": text,
            "pair": lambda pair: text(pair[0]) + text(pair[1])}


def frame(kind, body=b"", flags=None):
    if flags is None:
        flags = 2 if kind in (PUBREL, SUBSCRIBE, UNSUBSCRIBE) else 0
    return bytes([kind << 4 | flags]) + varint(len(body)) + body


class Will:
    def __init__(self, topic, payload="gone", qos=1, retain=False, **properties):
        self.topic, self.payload, self.properties = topic, payload, properties
        self.flags = 4 | qos << 3 | retain << 5


class Encoder:
    """MQTT 3.1.1 packets omit the properties. A list repeats its property."""

    def __init__(self, version):
        self.version = version

    def properties(self, values):
        body = b"".join(bytes([PROPERTIES[name][0]]) + _WRITERS[PROPERTIES[name][1]](each)
                        for name, value in values.items()
                        for each in (value if isinstance(value, list) else [value]))
        return varint(len(body)) + body if self.version == V5 else b""

    def connect(self, client_id, *, clean=True, keep_alive=600, will=None, username=None,
                password=None, protocol="MQTT", level=None, flip_flags=0, **properties):
        flags, payload = clean << 1, b"" if client_id is None else text(client_id)
        if will:
            flags |= will.flags
            payload += self.properties(will.properties) + text(will.topic) + text(will.payload)
        for flag, value in ((128, username), (64, password)):
            if value is not None:
                flags |= flag
                payload += text(value)
        return frame(CONNECT, text(protocol) + bytes([level or self.version, flags ^ flip_flags])
                     + u16(keep_alive) + self.properties(properties) + payload)

    def publish(self, topic, payload="", qos=0, number=1, *, retain=False, dup=False, **properties):
        return frame(PUBLISH, text(topic) + (u16(number) if qos else b"")
                     + self.properties(properties) + raw(payload), dup << 3 | qos << 1 | retain)

    def subscribe(self, filters, number=1, **properties):
        return frame(SUBSCRIBE, u16(number) + self.properties(properties)
                     + b"".join(text(name) + bytes([options]) for name, options in filters))

    def unsubscribe(self, filters, number=1):
        return frame(UNSUBSCRIBE, u16(number) + self.properties({}) + b"".join(map(text, filters)))

    def disconnect(self, code=0, **properties):
        is_long = self.version == V5 and (code or properties)
        return frame(DISCONNECT, bytes([code]) + self.properties(properties) if is_long else b"")


@dataclasses.dataclass
class Packet:
    kind: int
    number: int = 0
    codes: tuple = ()
    topic: str = ""
    payload: bytes = b""
    qos: int = 0
    retain: bool = False
    dup: bool = False
    session_present: bool = False
    properties: dict = dataclasses.field(default_factory=dict)

    @property
    def code(self):
        return self.codes[0] if self.codes else 0

    @property
    def text(self):
        return self.payload.decode()


class Reader:
    def __init__(self, data):
        self.rest = data

    def take(self, size):
        assert size <= len(self.rest), "a field runs past the end of its packet"
        taken, self.rest = self.rest[:size], self.rest[size:]
        return taken

    def u8(self):
        return self.take(1)[0]

    def u16(self):
        return int.from_bytes(self.take(2), "big")

    def u32(self):
        return int.from_bytes(self.take(4), "big")

    def varint(self):
        if (low := self.u8()) < 128:
            return low
        high = self.varint()
        assert 0 < high < 1 << 21, "a variable-length integer is longer than necessary"
        return low & 127 | high << 7

    def binary(self):
        return self.take(self.u16())

    def text(self):
        value = self.binary().decode()
        assert "\0" not in value, value
        return value

    def pair(self):
        return self.text(), self.text()

    def properties(self, kind):
        block, found = Reader(self.take(self.varint())), {}
        while block.rest:
            name = _NAMES[block.u8()]
            _, form, kinds = PROPERTIES[name]
            assert kind in kinds, f"property {name} in a packet of type {kind}"
            value = getattr(block, form)()
            if name in ("user", "identifiers"):
                found.setdefault(name, []).append(value)
            else:
                assert name not in found, f"property {name} is repeated"
                found[name] = value
        return found


def whole_size(buffer):
    """The size of the first packet, or 0 while it is incomplete."""
    for end in range(2, min(len(buffer), 6) + 1):
        if buffer[end - 1] < 128:
            size = end + Reader(buffer[1:end]).varint()
            return size if size <= len(buffer) else 0
    return 0


def _decode_publish(reader, flags, version):
    packet = Packet(PUBLISH, topic=reader.text(), qos=flags >> 1 & 3, retain=bool(flags & 1),
                    dup=bool(flags & 8))
    packet.number = reader.u16() if packet.qos else 0
    packet.properties = reader.properties(PUBLISH) if version == V5 else {}
    packet.payload = reader.rest
    assert (packet.qos < 3 and packet.number) if packet.qos else not packet.dup, packet
    assert not {"+", "#"} & set(packet.topic + packet.properties.get("response_topic", "")), packet
    return packet


def decode(data, version):
    """Decodes one packet from a server."""
    kind, flags, reader = data[0] >> 4, data[0] & 15, Reader(data[1:])
    reader.varint()
    if kind == PUBLISH:
        return _decode_publish(reader, flags, version)
    assert kind in (*_REPLIES, PINGRESP) and (version, kind) != (V3, DISCONNECT), data
    assert flags == (2 if kind == PUBREL else 0), data
    packet = Packet(kind)
    if kind == CONNACK:
        present, packet.codes = reader.u8(), (reader.u8(),)
        assert present <= (packet.code == 0), data
        packet.session_present = bool(present)
    elif kind not in (PINGRESP, DISCONNECT):
        packet.number = reader.u16()
    if version == V5 and kind in (CONNACK, SUBACK, UNSUBACK):
        packet.properties = reader.properties(kind)
    elif version == V5 and kind != PINGRESP and reader.rest:
        packet.codes = (reader.u8(),)
        packet.properties = reader.properties(kind) if reader.rest else {}
    if kind in (SUBACK, UNSUBACK):
        packet.codes = tuple(reader.take(len(reader.rest)))
    assert not reader.rest, f"bytes after the last field: {data}"
    assert set(packet.codes) <= set(bytes.fromhex(_LEGAL_CODES.get((version, kind), ""))), packet
    return packet
