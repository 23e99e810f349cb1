"""A reconnecting request client, and the record of what a stream has acknowledged."""

import collections
import json
import os
import socket
import time
import uuid
import zlib

from harness import DEADLINE_S, MIB, BusClient, ConnectionEnded, pause

CONNECTION_ERRORS = (OSError, ConnectionEnded, json.JSONDecodeError)  # the last: no INFO arrived
NO_RESPONSE = "no response"


def decode(message):
    """The JetStream response; a missing one and a status message become errors."""
    if message and message.payload:
        return json.loads(message.payload)
    reason = message.headers.decode().splitlines()[0] if message else NO_RESPONSE
    return {"error": {"description": reason}}


def window_for(size):
    return max(1, min(256, MIB // size))


class Client:
    """`choose_pod` is asked at each connection attempt, and may return None."""

    def __init__(self, choose_pod, timeout=5):
        self.choose_pod, self.timeout, self.bus, self.inbox = choose_pod, timeout, None, None

    def connection(self):
        if self.bus is None:
            if (pod := self.choose_pod()) is None:
                raise ConnectionRefusedError("no pod is ready")
            self.inbox = f"_INBOX.{uuid.uuid4().hex}"
            self.bus = BusClient(pod.port)
            self.bus.sub(f"{self.inbox}.*").socket.settimeout(self.timeout)
        return self.bus

    def receive(self):
        while not self.bus.inbox:
            self.bus.read_one()
        return self.bus.inbox.popleft()

    def request_all(self, subject, bodies, headers=None):
        """Sends all requests, then returns their responses in order; None where none arrived."""
        replies, responses = [], {}
        try:
            bus, batch = self.connection(), uuid.uuid4().hex[:8]
            replies = [f"{self.inbox}.{batch}-{number}" for number in range(len(bodies))]
            bus.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 1)
            for body, reply in zip(bodies, replies, strict=True):
                bus.pub(subject, body, reply=reply, headers=headers)
            bus.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 0)
            while len(responses) < len(bodies):
                if (message := self.receive()).subject.startswith(f"{self.inbox}.{batch}"):
                    responses[message.subject] = message
        except CONNECTION_ERRORS:
            self.close()
        return [responses.get(reply) for reply in replies] or [None] * len(bodies)

    def close(self):
        if self.bus:
            self.bus.close()
        self.bus = None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


class AckLog:
    """Sequence and checksum of every acknowledged message of one stream."""

    def __init__(self, stream, size):
        self.stream, self.size = stream, size
        self.checksums, self.reused = {}, []

    def record(self, sequence, body):
        if self.checksums.setdefault(sequence, zlib.crc32(body)) != zlib.crc32(body):
            self.reused.append(sequence)

    def publish(self, client, bodies, headers=None):
        """Returns the errors, counted by description."""
        errors = collections.Counter()
        responses = map(decode, client.request_all(f"{self.stream}.data", bodies, headers))
        for body, response in zip(bodies, responses, strict=True):
            if "error" in response:
                errors[response["error"]["description"]] += 1
            else:
                self.record(response["seq"], body)
        return errors

    def publish_window(self, client):
        return self.publish(client, [os.urandom(self.size) for _ in range(window_for(self.size))])

    def verify(self, client, deadline_s=DEADLINE_S):
        """Reads every message back by its sequence."""
        assert self.checksums, f"{self.stream}: no message was acknowledged"
        assert not self.reused, f"{self.stream}: sequences acknowledged twice: {self.reused[:10]}"
        sequences, window = sorted(self.checksums), window_for(self.size)
        for first in range(0, len(sequences), window):
            unread, end = sequences[first:first + window], time.monotonic() + deadline_s
            while unread := self._read(client, unread):  # a follower may still be catching up
                assert time.monotonic() < end, (
                    f"{self.stream}: acknowledged messages are lost or unreadable: "
                    f"{list(unread.items())[:3]}")
                pause(0.2)

    def _read(self, client, sequences):
        """Returns sequence -> reason for those that could not be read."""
        responses = client.request_all(f"$JS.API.DIRECT.GET.{self.stream}",
                                       [f'{{"seq":{sequence}}}' for sequence in sequences])
        unread = {}
        for sequence, message in zip(sequences, responses, strict=True):
            if message and message.payload:
                assert zlib.crc32(message.payload) == self.checksums[sequence], (
                    f"{self.stream}: message {sequence} differs from the acknowledged one")
            else:
                unread[sequence] = decode(message)["error"]["description"]
        return unread
