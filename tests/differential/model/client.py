"""What the client of a sequence knows, and what the model expects it to receive in one step."""

import collections
import json

from bus_client import Message
from fields import ABSENT, fields_of, flatten
from model.stream import header_block

UNKNOWN = "(not predicted)"
EVENT_TYPES = {"MSG_NAKED": "nak", "MSG_TERMINATED": "terminated", "MAX_DELIVERIES": "max_deliver",
               "PINNED": "consumer_group_pinned", "ACK": "consumer_ack"}


class Prediction:
    """The value of some fields of a step. Under a `complete` prefix, all others are absent."""

    def __init__(self):
        self.fields, self.complete = {}, set()
        self.optional = {}  # fields that have this value unless they are absent

    def value(self, path):
        default = ABSENT if path.startswith(tuple(self.complete)) else UNKNOWN
        return self.fields.get(path, self.optional.get(path, default))

    def contradicted_by(self, fields):
        complete = tuple(self.complete)
        extra = [path for path in fields if path not in self.fields and path.startswith(complete)]
        wrong = [path for path, value in self.fields.items() if fields.get(path, ABSENT) != value]
        wrong += [path for path, value in self.optional.items() if fields.get(path, value) != value]
        return wrong + extra


def event_channel(event, stream, consumer):
    kind = "METRIC" if event == "ACK" else "ADVISORY"
    return f"EVENT.{kind}.CONSUMER.{event}.{stream}.{consumer}"


class Client:
    def __init__(self):
        self.now = self.marked = 0  # nanoseconds; only waits take longer than one
        self.subjects = set()  # of its subscriptions
        self.responses = {}  # inbox of a pull: the automatic response to its deliveries
        self.unfinished = collections.defaultdict(dict)  # as in Session
        self.to_answer = []  # (ack subject, body)
        self.channels = set()  # prefixes on which the model predicts every message
        self.messages, self.prediction = [], Prediction()

    def finish_step(self, step):
        prediction = self.prediction
        prediction.fields |= fields_of(step, self.messages)
        prediction.complete |= self.channels
        self.messages, self.prediction = [], Prediction()
        return prediction

    def expect_reply(self, inbox, content):
        """Some fields of a JSON reply. None stands for an absent field."""
        fields: dict = {}
        flatten(content, f"{inbox}#0", fields)
        self.prediction.fields |= {path: ABSENT if value is None else value
                                   for path, value in fields.items()}
        self.prediction.complete |= {f"{inbox}#1", f"{inbox}#0.state.subjects."}

    def expect_only(self, inbox, *replies):
        """Every message of a reply, each as its header block and payload."""
        self.prediction.complete.add(f"{inbox}#")
        self.messages += [Message(inbox, "reply", "", *each) for each in replies]

    def send_status(self, inbox, status, headers):
        self.messages.append(Message(inbox, inbox, "", header_block(headers, status), b""))

    def deliver(self, target, subject, ack, headers, payload):
        self.messages.append(Message(subject, target, ack, header_block(headers), payload))
        if self.responses.get(target):
            self.to_answer.append((ack, self.responses[target]))
        else:
            tokens = ack.split(".")
            self.unfinished[".".join(tokens[2:4])][int(tokens[5])] = ack

    def announce(self, event, stream, consumer, fields):
        kind = "metric" if event == "ACK" else "advisory"
        content = {"type": f"io.nats.jetstream.{kind}.v1.{EVENT_TYPES[event]}", "id": "",
                   "timestamp": "TIME", "stream": stream, "consumer": consumer,
                   **{name: value for name, value in fields.items() if value is not None}}
        self.messages.append(Message("$JS." + event_channel(event, stream, consumer), "$JS.EVENT",
                                     "", b"", json.dumps(content).encode()))
