"""Clients that keep running in the background through overload and faults."""

import json
import os
import threading
import time
import zlib

from client import CONNECTION_ERRORS, AckLog
from harness import MIB, poll


class Background:
    """Calls step(client) at most once per interval, until stop()."""

    def __init__(self, client, step, interval):
        self.error, self._stopping = None, threading.Event()
        self._thread = threading.Thread(target=self._run, args=[client, step, interval],
                                        daemon=True)
        self._thread.start()

    def _run(self, client, step, interval):
        with client:
            try:
                while not self._stopping.is_set():
                    next_time = time.monotonic() + interval
                    step(client)
                    self._stopping.wait(next_time - time.monotonic())
            except Exception as error:
                self.error = error

    def stop(self):
        self._stopping.set()
        self._thread.join()
        error, self.error = self.error, None
        if error:
            raise error


class Sensor:
    """Publishes ten readings a second, each until it is acknowledged; a pull consumer acks them."""

    STREAM = "SENSORS"

    def __init__(self, cluster):
        self.acks, self.consumed = AckLog(self.STREAM, 128), {}
        self._reading = None  # (body, time of the first attempt) while it is unacknowledged
        self._longest_wait = self._last_success = 0
        self.is_publishing = True
        cluster.create_stream(self.STREAM, max_bytes=cluster.options.volume * MIB // 20)
        cluster.api(f"CONSUMER.CREATE.{self.STREAM}.reader", {
            "stream_name": self.STREAM,
            "config": {"durable_name": "reader", "ack_policy": "explicit", "ack_wait": 5 * 10**9}})
        self.publisher = Background(cluster.client(timeout=2), self._publish, 0.1)
        self.consumer = Background(cluster.client(timeout=3), self._consume, 0.1)

    def _publish(self, client):
        attempt = time.monotonic()
        body, since = self._reading = self._reading or (os.urandom(self.acks.size), attempt)
        headers = f"NATS/1.0\r\nNats-Msg-Id: {body[:8].hex()}\r\n\r\n".encode()
        if not self.acks.publish(client, [body], headers):
            self._longest_wait = max(self._longest_wait, time.monotonic() - since)
            self._reading, self._last_success = None, attempt

    def _consume(self, client, batch=100):
        try:
            client.connection().pub(f"$JS.API.CONSUMER.MSG.NEXT.{self.STREAM}.reader",
                                    json.dumps({"batch": batch, "expires": 10**9}),
                                    reply=f"{client.inbox}.pull")
            for _ in range(batch):
                if not (message := client.receive()).reply:
                    return  # a status message ends the pull request
                tokens = message.reply.split(".")
                sequence = int(tokens[tokens.index("reader") + 2])
                self.consumed[sequence] = zlib.crc32(message.payload)
                client.bus.pub(message.reply, "+ACK")
        except CONNECTION_ERRORS:
            client.close()

    def take_longest_wait(self):
        """The longest wait for an acknowledgement since the last call, a current one included."""
        longest, self._longest_wait, reading = self._longest_wait, 0, self._reading
        return max(longest, time.monotonic() - reading[1] if reading else 0)

    def wait_resumed(self):
        """Seconds until a publish that is sent after this call has been acknowledged."""
        start = time.monotonic()
        poll(lambda: self._last_success > start, "the sensor to get an acknowledgement")
        return time.monotonic() - start

    def wait_consumed(self):
        expected = self.acks.checksums.copy()
        poll(lambda: expected.items() <= self.consumed.copy().items(),
             "the consumer to receive every acknowledged reading")

    def stop_publishing(self):
        self.is_publishing = False
        self.publisher.stop()

    def stop(self):
        self.stop_publishing()
        self.consumer.stop()
