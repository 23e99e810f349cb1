"""The client of one sequence: performs actions and records what arrives."""

import collections
import contextlib
import datetime
import json
import selectors

import deployment  # also puts the cluster harness on the path
from bus_client import ConnectionEnded
from sequence import ARCHIVE

EVENTS = ["$JS.EVENT.ADVISORY.STREAM.>", "$JS.EVENT.ADVISORY.CONSUMER.>", "$JS.EVENT.METRIC.>"]


class Session:
    def __init__(self, number, sequence, nodes, selector):
        self.number, self.sequence, self.nodes, self.selector = number, sequence, nodes, selector
        self.limits = sequence.limits[0]
        self.trace, self.received = [], []  # the messages of finished steps, and of this one
        self.client, self.connections, self.requests = None, 0, 0
        self.subscriptions = dict.fromkeys(EVENTS)
        self.awaited = set()
        self.pulls = {}  # inbox: the automatic response to its deliveries
        self.unfinished = collections.defaultdict(dict)  # consumer: stream sequence: ack subject
        self.probed = {}
        self.continuations = {}  # inbox: the function that takes its reply
        self.manifest, self.chunks = None, []  # of the last backup
        self.upload_subject = None  # of an accepted restore
        self.mark()

    @property
    def step(self):
        steps = self.sequence.steps
        return steps[len(self.trace)] if len(self.trace) < len(steps) else None

    def finish_step(self):
        if self.step:
            self.trace.append(self.received)
        self.received = []

    def abandon(self):
        self.trace += [None] * (len(self.sequence.steps) - len(self.trace))

    def connect(self):
        """Each connection goes to the next node."""
        self.connections += 1
        node = self.nodes[(self.number + self.connections) % len(self.nodes)]
        self.client = node.dial(f"u{self.number}")
        self.selector.register(self.client.socket, selectors.EVENT_READ, self)
        self.client.sub("reply.>", "reply").sub("probe.>", "probe")
        for subject in EVENTS:
            self.subscribe(subject)

    def resubscribe(self):
        for subject in self.subscriptions:
            if subject not in EVENTS:
                self.subscribe(subject)

    def close(self):
        if self.client:
            self.selector.unregister(self.client.socket)
            self.client.close()
        self.client = None
        self.awaited.clear()

    def read(self):
        client = self.client
        try:
            client.read_one()
            while client.buffer:
                client.read_one()
        except (ConnectionEnded, ConnectionError):
            self.close()
        for message in client.take():
            if message.sid == ARCHIVE and message.payload:
                self.chunks.append(message.payload)
                if message.reply and self.client:
                    client.pub(message.reply)
                continue
            self.awaited.discard(message.subject)
            if message.subject in self.continuations:
                self.continuations.pop(message.subject)(json.loads(message.payload or "{}"))
            if message.sid == "probe":
                self.probed[message.subject[6:]] = json.loads(message.payload or "{}")
                continue
            self.received.append(message)
            if message.reply.startswith("$JS.ACK."):
                if self.pulls.get(message.sid) and self.client:
                    client.pub(message.reply, self.pulls[message.sid])
                else:
                    tokens = message.reply.split(".")
                    self.unfinished[".".join(tokens[2:4])][int(tokens[5])] = message.reply

    def probe(self, subject, body=""):
        """An API request whose reply goes to `probed` and is not compared."""
        self.probed[subject] = {}
        self.awaited.add("probe." + subject)
        self.client.pub("$JS.API." + subject, body, reply="probe." + subject)

    def perform(self, actions):
        assert self.client, f"the server closed the connection of seed {self.sequence.seed}"
        for action in actions:
            arguments = dict(action)
            getattr(self, arguments.pop("do"))(**arguments)

    def inbox(self, kind):
        self.requests += 1
        return f"{kind}.{self.requests}"

    def request(self, subject, body, headers, awaits_reply, suffix=""):
        reply = self.inbox("reply") + suffix
        if awaits_reply:
            self.awaited.add(reply)
        if len(self.nodes) == 1:
            body = body.replace('"num_replicas":3', '"num_replicas":1')
        lines = "".join(f"{name}: {value}\r\n" for name, value in (headers or {}).items())
        self.client.pub(subject, body.replace("$TIME", self.time), reply=reply,
                        headers=f"NATS/1.0\r\n{lines}\r\n".encode() if lines else None)

    def call(self, subject, body, continuation=None):
        reply = self.inbox("reply")
        self.awaited.add(reply)
        if continuation:
            self.continuations[reply] = continuation
        self.client.pub(subject, body, reply=reply)

    def system_request(self, subject):
        """Waits for the reply, on a connection of its own."""
        node = self.nodes[(self.number + self.requests) % len(self.nodes)]
        reply = self.inbox("reply")
        with contextlib.closing(node.dial(deployment.SYSTEM_USER)) as client:
            client.sub(reply, "reply")
            client.pub(subject.replace("$ACCOUNT", f"OWNER{self.number}"), reply=reply)
            with contextlib.suppress(AssertionError):  # a timeout: the reply is compared as missing
                self.received.append(client.message())

    def back_up(self, subject, options):
        def keep(reply):
            if "config" in reply:
                self.manifest = {key: reply[key] for key in ("config", "state")}
            else:
                self.awaited.discard(ARCHIVE)

        self.manifest, self.chunks = None, []
        self.awaited.add(ARCHIVE)  # an empty message ends the archive
        self.call(subject, json.dumps(options | {"deliver_subject": ARCHIVE}), keep)

    def restore(self, subject):
        def keep(reply):
            self.upload_subject = reply.get("deliver_subject")

        if self.manifest:
            self.call(subject, json.dumps(self.manifest), keep)

    def upload(self):
        """Sends one chunk, so that the number of replies does not depend on the archive."""
        if self.upload_subject:
            self.call(self.upload_subject, b"".join(self.chunks))
            self.call(self.upload_subject, b"")
        self.upload_subject = None

    def pull(self, subject, body, respond):
        inbox = self.inbox("pull")
        self.pulls[inbox] = respond
        self.client.sub(inbox, inbox).pub(subject, body, reply=inbox)

    def cancel_pulls(self):
        while self.pulls:
            self.client.unsub(self.pulls.popitem()[0])

    def ack(self, consumer, index, body, confirm):
        reply = self.inbox("reply") if confirm else ""
        if unfinished := self.unfinished[consumer]:
            sequence = sorted(unfinished)[index % len(unfinished)]
            subject = unfinished[sequence] if body == "+WPI" else unfinished.pop(sequence)
            if body.startswith("+NXT"):
                self.requests -= 1
                self.pull(subject, body, None)
            else:
                self.client.pub(subject, body, reply=reply)

    def forget_deliveries(self, prefix):
        for consumer, unfinished in self.unfinished.items():
            if consumer.startswith(prefix):
                unfinished.clear()

    def subscribe(self, subject):
        self.subscriptions[subject] = None
        self.client.sub(subject, subject)

    def unsubscribe(self, subject):
        self.subscriptions.pop(subject, None)
        self.client.unsub(subject)

    def mark(self):
        self.time = datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
