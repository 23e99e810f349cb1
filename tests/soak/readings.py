"""Millions of numbered messages: published in windows, recorded as runs, and read back in order.

A message's subject and payload follow from its number, so the record needs no checksums.
"""

import collections
import json
import random
import re
import time

from client import CONNECTION_ERRORS
from harness import DEADLINE_S, ConnectionEnded, pause

PAYLOAD_BYTES = 100
WINDOW = 2000
NOISE = random.Random(1).randbytes(1 << 19).hex().encode()
REFUSAL = re.compile("insufficient .*resources")
# No payload here contains a line end. A status message matches neither pattern.
ANSWER = re.compile(rb'MSG \S+\.(\d+) \S+ \d+\r\n\{(?:.*"description":"([^"]*)"|.*"seq": ?(\d+))')
DELIVERY = re.compile(rb"MSG (\S+) \S+ \$JS\.ACK\S*\.(\d+)\.\d+\.\d+\.(\d+) \d+\r\n(.*)\r\n")


def payload(number):
    at = number * 90 % (len(NOISE) - PAYLOAD_BYTES)
    return b"%010d%s" % (number, NOISE[at:at + PAYLOAD_BYTES - 10])


def exchange(bus, request, is_complete):
    """Sends the request and returns raw bytes; BusClient is too slow for these numbers."""
    bus.send(request)
    received = b""
    while not is_complete(received):
        if not (chunk := bus.socket.recv(1 << 20)):
            raise ConnectionEnded([])
        received += chunk
        if b"PING\r\n" in received[-len(chunk) - 5:]:
            received = received.replace(b"PING\r\n", b"")
            bus.send("PONG\r\n")
    return received


class Readings:
    """`subject_of(number)` gives bytes."""

    def __init__(self, stream, subject_of):
        self.stream, self.subject_of = stream, subject_of
        self.runs = collections.deque()  # [first sequence, first number, count], ascending
        self.next_number = 0

    def __len__(self):
        return sum(run[2] for run in self.runs)

    def record(self, sequence, number):
        first_sequence, first_number, count = self.runs[-1] if self.runs else (0, 0, 0)
        assert sequence >= first_sequence + count, f"{self.stream}: sequence {sequence} is reused"
        if count and (sequence, number) == (first_sequence + count, first_number + count):
            self.runs[-1][2] += 1
        else:
            self.runs.append([sequence, number, 1])

    def publish(self, client, numbers):
        """Returns number -> reason for those that were not acknowledged."""
        failed = dict.fromkeys(numbers, "no response")
        try:
            bus, inbox = client.connection(), client.inbox.encode()
            request = b"".join(b"PUB %s %s.%d %d\r\n%s\r\n" % (
                self.subject_of(each), inbox, each, PAYLOAD_BYTES, payload(each))
                for each in numbers)
            received = exchange(bus, request, lambda text: text.endswith((b"}\r\n", b"\r\n\r\n"))
                                and text.count(b"MSG " + inbox) >= len(numbers))
        except CONNECTION_ERRORS:
            client.close()
            return failed
        for number, reason, sequence in ANSWER.findall(received):
            if sequence:
                self.record(int(sequence), int(number))
                del failed[int(number)]
            else:
                failed[int(number)] = reason.decode()
        return failed

    def fill(self, client, count_max):
        """Publishes new numbers until a whole window is refused for lack of resources."""
        progress = time.monotonic()
        while True:
            numbers = range(self.next_number, self.next_number + WINDOW)
            self.next_number += WINDOW
            failed = self.publish(client, numbers)
            if len(failed) < WINDOW:
                progress = time.monotonic()
                assert len(self) <= count_max, f"{self.stream} accepts more than can fit"
            elif all(map(REFUSAL.search, failed.values())):
                return
            else:
                assert time.monotonic() - progress < DEADLINE_S, (
                    f"{self.stream}: no clear refusal: {set(failed.values())}")
                pause(0.2)

    def publish_all(self, client, numbers):
        for first in range(0, len(numbers), WINDOW):
            left, end = numbers[first:first + WINDOW], time.monotonic() + DEADLINE_S
            while failed := self.publish(client, left):
                assert time.monotonic() < end, f"{self.stream}: {set(failed.values())}"
                left = list(failed)
                pause(0.2)

    def forget_oldest(self, count):
        """Returns their numbers."""
        numbers = []
        while len(numbers) < count:
            sequence, number, size = self.runs.popleft()
            taken = min(size, count - len(numbers))
            numbers += range(number, number + taken)
            if taken < size:
                self.runs.appendleft([sequence + taken, number + taken, size - taken])
        return numbers

    def _deliveries(self, client, first):
        """(sequence, subject, payload) from `first` to the end, through an ephemeral consumer."""
        name = f"audit{random.getrandbits(32)}"
        [created] = client.request_all(f"$JS.API.CONSUMER.CREATE.{self.stream}.{name}", [
            json.dumps({"stream_name": self.stream, "config": {
                "name": name, "ack_policy": "none", "deliver_policy": "by_start_sequence",
                "opt_start_seq": first, "inactive_threshold": 60 * 10**9}})])
        if not created or b'"num_pending"' not in created.payload:
            raise ConnectionRefusedError(f"no consumer: {created}")
        left = json.loads(created.payload)["num_pending"]
        while batch := min(left, WINDOW):
            request = (f"PUB $JS.API.CONSUMER.MSG.NEXT.{self.stream}.{name} {client.inbox}.pull "
                       f"{len(str(batch))}\r\n{batch}\r\n")
            received = exchange(client.bus, request, lambda text, batch=batch: (
                text.endswith(b"\r\n") and text.count(b"\r\n") >= 2 * batch))
            for subject, sequence, pending, body in DELIVERY.findall(received):
                left = int(pending)
                yield int(sequence), subject, body

    def verify(self, client, first=1, deadline_s=DEADLINE_S):
        """Every acknowledged message from sequence `first` on is delivered unchanged."""
        assert self.runs, f"{self.stream}: no message was acknowledged"
        expected = ((sequence + at, number + at) for sequence, number, count in self.runs
                    for at in range(max(0, first - sequence), count))
        wanted, progress = next(expected), time.monotonic()
        while True:
            before = wanted
            try:
                for sequence, subject, body in self._deliveries(client, wanted[0]):
                    if sequence < wanted[0]:
                        continue  # stored, though its acknowledgement was lost
                    if sequence > wanted[0]:
                        break  # a delivery can be lost with its leader, so ask again
                    assert (subject, body) == (self.subject_of(wanted[1]), payload(wanted[1])), (
                        f"{self.stream}: message {sequence} differs from the acknowledged one")
                    if (wanted := next(expected, None)) is None:
                        return
            except CONNECTION_ERRORS:
                client.close()
            if wanted != before:
                progress = time.monotonic()
            assert time.monotonic() - progress <= deadline_s, (
                f"{self.stream}: acknowledged message {wanted[0]} is lost or unreadable")
            pause(0.2)
