"""An MQTT client that sends only what a test asks for, and checks every packet it receives."""

import contextlib
import itertools
import os
import ssl

import packets as p

DEADLINE_S = float(os.environ.get("RUBUS_MQTT_DEADLINE", 30))
# How long to watch for a packet that must not arrive. Load cannot make such a check fail.
QUIET_S = 0.15


class Closed(AssertionError):
    """The server closed the connection."""


def equal(actual, expected):
    assert actual == expected, f"got {actual!r:.600}, expected {expected!r:.600}"


class RawClient:
    def __init__(self, connection, version, after_subscribe=lambda: None):
        self.connection, self.version, self.after_subscribe = connection, version, after_subscribe
        self.encode = p.Encoder(version)
        self.buffer, self.unread, self.numbers = b"", [], itertools.cycle(range(1000, 65536))
        self.options, self.connack, self.has_ended = {}, None, False
        self.aliases, self.in_flight = {}, set()

    def send(self, *data):
        with contextlib.suppress(ConnectionError, ssl.SSLError):  # the next read reports it
            self.connection.sendall(b"".join(data))
        return self

    def _read(self):
        while not (size := p.whole_size(self.buffer)):
            chunk = b""
            with contextlib.suppress(ConnectionError, ssl.SSLError):
                chunk = self.connection.recv(1 << 16)
            if not chunk:
                raise Closed(f"the server closed the connection after {self.unread[-2:]!r:.900}")
            self.buffer += chunk
        packet, self.buffer = p.decode(self.buffer[:size], self.version), self.buffer[size:]
        assert size <= (self.options.get("maximum_size") or size), f"{size} bytes: {packet}"
        self._check(packet)
        self.unread.append(packet)

    def _check(self, packet):
        assert not self.has_ended, f"a packet after the last one: {packet}"
        assert (packet.kind == p.CONNACK) == (self.connack is None), f"out of turn: {packet}"
        if packet.kind == p.CONNACK:
            self.connack, self.has_ended = packet, packet.code != 0
        elif packet.kind == p.DISCONNECT:
            self.has_ended = True
        elif packet.kind == p.PUBLISH:
            self._check_publish(packet)
        elif self.options.get("problem_information") == 0:
            equal(packet.properties, {})

    def _check_publish(self, packet):
        if (alias := packet.properties.get("alias")) is not None:
            assert 0 < alias <= self.options.get("alias_maximum", 0), packet
            packet.topic = self.aliases[alias] = packet.topic or self.aliases[alias]
        assert packet.topic, packet
        if packet.qos:
            is_retry = self.version == p.V3 and packet.dup
            assert is_retry or packet.number not in self.in_flight, f"identifier in use: {packet}"
            self.in_flight.add(packet.number)
            assert len(self.in_flight) <= self.options.get("receive_maximum", 65535), packet

    def expect(self, kind, number=None):
        """The next packet of that type; the others stay unread."""
        for index in itertools.count():
            if index == len(self.unread):
                try:
                    self._read()
                except TimeoutError:
                    raise AssertionError(
                        f"no packet of type {kind}; unread: {self.unread[:3]!r:.900}") from None
            if self.unread[index].kind == kind:
                assert number in (None, self.unread[index].number), (number, self.unread[index])
                return self.unread.pop(index)

    def send_connect(self, client_id, **options):
        self.options = options if self.version == p.V5 else {}
        return self.send(self.encode.connect(client_id, **options))

    def ack(self, kind, number, code=0):
        if kind in (p.PUBACK, p.PUBCOMP) or code >= 0x80:
            self.in_flight.discard(number)
        return self.send(p.frame(kind, p.u16(number) + (bytes([code]) if code else b"")))

    def try_publish(self, topic, payload="", qos=1, **options):
        """Completes the exchange of that QoS and returns the reason code."""
        number = next(self.numbers)
        self.send(self.encode.publish(topic, payload, qos, number, **options))
        code = self.expect(p.PUBREC if qos == 2 else p.PUBACK, number).code if qos else 0
        if qos == 2 and code < 0x80:
            equal(self.ack(p.PUBREL, number).expect(p.PUBCOMP, number).code, 0)
        return code

    def publish(self, topic, payload="", qos=1, **options):
        code = self.try_publish(topic, payload, qos, **options)
        assert code < 0x80, f"the publish to {topic:.80} was refused with {code:#x}"
        return self

    def publish_all(self, messages, qos=1, **options):
        """Publishes (topic, payload) pairs with up to 20 in flight."""
        messages = iter(messages)
        while batch := {next(self.numbers): each for each in itertools.islice(messages, 20)}:
            self.send(*(self.encode.publish(*batch[each], qos, each, **options) for each in batch))
            for kind in ([], [p.PUBACK], [p.PUBREC, p.PUBCOMP])[qos]:
                for number in batch:
                    assert (reply := self.expect(kind, number)).code < 0x80, reply
                    if kind == p.PUBREC:
                        self.ack(p.PUBREL, number)
        return self

    def subscribe_all(self, filters, **properties):
        number = next(self.numbers)
        self.send(self.encode.subscribe(filters, number, **properties))
        codes = list(self.expect(p.SUBACK, number).codes)
        self.after_subscribe()
        return codes

    def subscribe(self, topic_filter, options=1, **properties):
        equal(self.subscribe_all([(topic_filter, options)], **properties), [options & 3])
        return self

    def unsubscribe(self, *filters):
        number = next(self.numbers)
        self.send(self.encode.unsubscribe(filters, number))
        return list(self.expect(p.UNSUBACK, number).codes)

    def complete(self, message):
        if message.qos == 2:
            self.ack(p.PUBREC, message.number).expect(p.PUBREL, message.number)
        if message.qos:
            self.ack(p.PUBCOMP if message.qos == 2 else p.PUBACK, message.number)
        return message

    def message(self, **expected):
        return self.complete(self.held(**expected))

    def held(self, **expected):
        """The next message, left unacknowledged. `expected` names values of its fields."""
        message = self.expect(p.PUBLISH)
        equal({name: getattr(message, name) for name in expected}, expected)
        return message

    def receives(self, *payloads):
        """Exactly these messages arrive, in this order."""
        for payload in payloads:
            self.message(payload=p.raw(payload))
        return self.quiet()

    def ping(self):
        self.send(p.frame(p.PINGREQ)).expect(p.PINGRESP)
        return self

    def listen(self, seconds=QUIET_S):
        """Reads until the server has been silent for that long; returns the unread packets."""
        self.connection.settimeout(seconds)
        with contextlib.suppress(TimeoutError):
            while True:
                self._read()
        self.connection.settimeout(DEADLINE_S)
        return self.unread

    def quiet(self, seconds=QUIET_S):
        equal(self.ping().listen(seconds), [])
        return self

    def closed(self):
        """Waits for the server to close; returns the unread packets."""
        try:
            while True:
                self._read()
        except Closed:
            self.drop()
            return self.unread
        except TimeoutError:
            raise AssertionError(f"still open; unread: {self.unread[:3]!r:.900}") from None

    def disconnect(self, code=0, **properties):
        self.send(self.encode.disconnect(code, **properties)).closed()

    def drop(self):
        self.connection.close()
