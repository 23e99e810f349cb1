"""Streams whose index has many pages, with holes and with consumers in the middle of them.

Checkpoints are written between and during the turns; the tail stays in the log.
"""

import base64
import hashlib
import json

from upgrade_case import CENTURY_NS, UpgradeCase, sp

STREAMS = ("READINGS", "BUCKET", "QUEUE", "INTEREST")
CONSUMERS = {
    ("READINGS", "all"): {},
    ("READINGS", "room"): {"filter_subject": "readings.r3.*"},
    ("READINGS", "one"): {"filter_subject": "readings.r4.s7"},
    ("READINGS", "several"): {"filter_subjects": ["readings.rare.*", "readings.*.s11"]},
    ("QUEUE", "even"): {"filter_subject": "queue.0.*"},
    ("INTEREST", "slow"): {"filter_subject": "interest.0.*"},
    ("INTEREST", "wide"): {},
}
FILTERS = ("readings.>", "readings.r5.*", "readings.*.s2", "readings.rare.a", "readings.r2.s1")


class IndexFixture(UpgradeCase):
    def publish_all(self, client, subjects):
        """Each payload names its subject."""
        for first in range(0, len(subjects), 200):
            *unconfirmed, last = subjects[first:first + 200]
            for subject in unconfirmed:
                client.pub(subject, subject)
            self.publish(client, last, last)

    def pull(self, client, stream, consumer, count):
        """Up to `count` deliveries, as many as are available."""
        info = self.must(client, f"CONSUMER.INFO.{stream}.{consumer}")
        count = min(count, info["num_pending"])
        if count:
            client.sub("pulled", "pulled").pub(f"$JS.API.CONSUMER.MSG.NEXT.{stream}.{consumer}",
                                               str(count), reply="pulled")
        messages = [client.message() for _ in range(count)]
        client.unsub("pulled")
        return messages

    def create_index_streams(self, client, replicas):
        self.create(client, "READINGS", replicas)
        self.create(client, "BUCKET", replicas, max_msgs_per_subject=1)
        self.create(client, "QUEUE", replicas, retention="workqueue")
        self.create(client, "INTEREST", replicas, retention="interest")
        for (stream, name), config in CONSUMERS.items():
            self.add_consumer(client, stream, name, ack_wait=CENTURY_NS, **config)

    def write_readings(self, client, turn):
        self.publish_all(client, ["readings.rare.a", f"readings.rare.turn{turn}"] + [
            f"readings.r{number % 10}.s{number // 10 % 30}" for number in range(1700)])
        self.publish_all(client, [f"readings.bulk.turn{turn}"] * 2100)  # fills a whole page
        self.publish_all(client, [f"readings.r{number % 7}.s1" for number in range(100)])
        # These remove messages of the previous turn, whose pages a checkpoint holds.
        if turn > 0:
            self.must(client, "STREAM.PURGE.READINGS", {"filter": f"readings.bulk.turn{turn - 1}"})
            self.must(client, "STREAM.PURGE.READINGS", {"filter": f"readings.r{turn}.*", "keep": 9})
            self.must(client, "STREAM.PURGE.READINGS", {"seq": 4 * turn})
        for sequence in range(10 + turn, 1700, 53):
            self.ask(client, "STREAM.MSG.DELETE.READINGS", json.dumps({"seq": sequence}))

    def write_index_turn(self, client, turn):
        self.write_readings(client, turn)
        self.publish_all(client, [
            f"bucket.old.{turn}.{number}" if number % 9 == 0 else f"bucket.busy.{number % 20}"
            for number in range(1500)])
        if turn == 1:
            self.add_consumer(client, "BUCKET", "watcher", ack_wait=CENTURY_NS,
                              deliver_policy="last_per_subject", filter_subject="bucket.>")
        for stream in ("queue", "interest"):
            self.publish_all(client, [f"{stream}.{each % 2}.{each % 31}" for each in range(400)])
        for stream, name in [*CONSUMERS, *([("BUCKET", "watcher")] if turn > 0 else [])]:
            messages = self.pull(client, stream, name, 3 if name == "one" else 50)
            for message in messages[1::3] + messages[2::3]:
                self.request(client, message.reply, "+ACK", wait_s=sp.DEADLINE_S)

    def write_index_tail(self, client):
        self.must(client, "STREAM.PURGE.READINGS", {"filter": "readings.r6.s3"})
        self.must(client, "STREAM.MSG.DELETE.READINGS", {"seq": 3905})
        self.publish_all(client, ["readings.rare.tail", "readings.r3.s0", "bucket.old.0.1494"])
        for stream, name in CONSUMERS:
            self.fetch(client, stream, name, ack=True)

    def look_up(self, client, **request):
        message = self.ask(client, "STREAM.MSG.GET.READINGS", json.dumps(request)).get("message")
        return message and [message["seq"], message["subject"],
                            base64.b64decode(message["data"]).decode()]

    def count_pending(self, client, **config):
        info = self.must(client, "CONSUMER.CREATE.READINGS.probe", {
            "stream_name": "READINGS", "config": {"name": "probe", **config}})
        self.must(client, "CONSUMER.DELETE.READINGS.probe")
        return info["num_pending"]

    def index_summary(self, client, stream):
        """Like summary(), with a digest in the place of each 500 messages."""
        summary = self.summary(client, stream)
        messages = sorted((int(sequence), each) for sequence, each in summary["messages"].items())
        summary["messages"] = {
            str(messages[at][0]): hashlib.sha256(
                json.dumps(messages[at:at + 500]).encode()).hexdigest()[:16]
            for at in range(0, len(messages), 500)}
        summary["subjects"] = self.must(client, f"STREAM.INFO.{stream}",
                                        {"subjects_filter": ">"})["state"]["subjects"]
        if stream == "READINGS":
            time = messages[len(messages) // 3][1][1]
            summary["lookups"] = {each: [
                self.look_up(client, last_by_subj=each),
                *(self.look_up(client, seq=at, next_by_subj=each) for at in (1, 2000, 7000)),
                self.count_pending(client, filter_subject=each, opt_start_seq=4500,
                                   deliver_policy="by_start_sequence"),
                self.count_pending(client, filter_subject=each, opt_start_time=time,
                                   deliver_policy="by_start_time")] for each in FILTERS}
        return summary

    def continue_consumers(self, client):
        """What each consumer delivers next, as stream sequence, messages left and payload."""
        return {f"{stream}.{name}": [
            " ".join([*message.reply.split(".")[-4::3], message.payload.decode()])
            for message in self.pull(client, stream, name, 300)]
            for stream, name in [*CONSUMERS, ("BUCKET", "watcher")]}
