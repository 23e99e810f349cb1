"""Plays a sequence on the model, and predicts each step's deliveries, progress and stream state.

It takes three things from the replies of Rubus: whether a request was accepted, the configuration
with its defaults, and whether a leader moved. The comparison checks those against nats-server.
"""

import copy
import json
import re

from model.client import EVENT_TYPES, Client, event_channel
from model.consumer import Consumer
from model.reads import direct_replies, stored_message
from model.stream import Stored, Stream, header_block
from sequence import SECOND

WAIT = 24 * SECOND // 10
API_LEVEL = 4
# Kind, verb, stream, and the rest.
API_SUBJECT = re.compile(r"\$JS\.API\.(\w+)\.?((?:MSG\.)?\w+)?\.?(\w+)?\.?(.*)")


class Account:
    """The public methods are the actions of Session, with the same inbox numbers."""

    def __init__(self):
        self.is_cluster, self.client = False, Client()
        self.streams, self.requests = {}, 0
        self.replies = {}  # of Rubus in this step, by inbox
        self.batch = []  # the messages of an atomic batch
        self.backup, self.is_restoring = None, False

    def play(self, step, messages):
        self.replies = {each.subject: each for each in reversed(messages) if each.sid == "reply"}
        self._perform(step.actions)
        if step.event == "wait":
            self._wait(step)
        elif step.event == "step_down":
            self.cancel_pulls()
            for consumer in self._consumers() if self.is_cluster else ():
                consumer.is_pinned, consumer.searched = False, 0
        elif step.event == "restart":
            self._restart()
        for consumer in self._consumers() if step.event in ("step_down", "restart") else ():
            consumer.has_lost_pending = consumer.has_lost_pending and None
        self._serve()
        prediction = self.client.finish_step(step)
        if step.event == "restart":  # whether the status of a pull arrives depends on timing
            prediction.complete = {each for each in prediction.complete if "pull." not in each}
        return prediction

    def _consumers(self):
        return [each for stream in self.streams.values() for each in stream.consumers.values()]

    def _consumer(self, name):
        stream, _, consumer = name.partition(".")
        return self.streams[stream].consumers.get(consumer) if stream in self.streams else None

    def _inbox(self, kind):
        self.requests += 1
        return f"{kind}.{self.requests}"

    def _reply(self, inbox):
        """The content of a successful JSON reply, or None."""
        payload = self.replies[inbox].payload if inbox in self.replies else b""
        content = json.loads(payload) if payload.startswith(b'{"') else None
        return None if content is None or "error" in content else content

    def _perform(self, actions):
        for action in actions:
            self.client.now += 1
            arguments = dict(action)
            getattr(self, arguments.pop("do"))(**arguments)
            self._serve()

    def _serve(self):
        for consumer in self._consumers():
            consumer.serve()
        while self.client.to_answer:
            subject, body = self.client.to_answer.pop(0)
            self._consumer(".".join(subject.split(".")[2:4])).acknowledge(subject, body)
            self._serve()

    def _wait(self, step):
        for _ in range(12):
            self._perform(step.repeat)
            self.client.now += WAIT // 12
            for stream in self.streams.values():
                stream.expire(self.client.now)
            for consumer in self._consumers():
                is_inactive = consumer.run_timers()
                self._expect_action("DELETED", consumer, "delete" if is_inactive else None)
                if is_inactive:
                    self._delete_consumer(consumer)
            self._serve()
        self._perform(step.then)

    def _restart(self):
        self.client.prediction.optional = {
            f"{pull.inbox}#0.Nats-Pending-Messages": str(pull.messages_left)
            for consumer in self._consumers() for pull in consumer.pulls}
        self.cancel_pulls()
        self.streams = {
            name: stream if stream.config["storage"] == "file" else self._start_empty(stream)
            for name, stream in self.streams.items()
            if stream.config["storage"] == "file" or self.is_cluster}
        for consumer in self._consumers():
            consumer.on_restart()

    def _start_empty(self, before):
        stream = Stream(before.config)
        for name, consumer in before.consumers.items():
            config = consumer.config
            if "durable_name" in config or (
                    not config.get("mem_storage") and config["inactive_threshold"] >= 60 * 10**9):
                stream.consumers[name] = Consumer(name, config, stream, self.client)
        return stream

    def _expect_action(self, event, consumer, action):
        channel = event_channel(event, consumer.stream.config["name"], consumer.name)
        self.client.expect_reply(channel, {"action": action})

    def _delete_consumer(self, consumer):
        consumer.end_pulls("409 Consumer Deleted")
        del consumer.stream.consumers[consumer.name]
        consumer.stream.drop_unneeded()

    def _delete_stream(self, name):
        for consumer in self.streams.pop(name).consumers.values():
            consumer.end_pulls("409 Consumer Deleted")

    def _publish(self, inbox, message):
        reply = self._reply(inbox)
        if "Nats-Batch-Id" in message.headers:
            self.batch = self.batch if message.headers["Nats-Batch-Sequence"] > 1 else []
            if message.headers.get("Nats-Batch-Commit") != "eob":
                self.batch.append(message)
            elif self.batch:
                self.batch[-1].headers["Nats-Batch-Commit"] = "1"
        if reply and not reply.get("duplicate") and reply.get("stream") in self.streams:
            stream = self.streams[reply["stream"]]
            for each in self.batch if "Nats-Batch-Id" in message.headers else [message]:
                stream.store(each)
            if stream.is_modelled:
                self.client.expect_reply(inbox, {"seq": stream.last})
        elif inbox in self.replies and "Nats-Batch-Id" not in message.headers:
            self._check_refusal(inbox, message)

    def _check_refusal(self, inbox, message):
        """Confirms or denies those refusals that depend on the stored messages."""
        reply = json.loads(self.replies[inbox].payload or "{}")
        stream, code = self.streams.get(reply.get("stream")), reply.get("error", {}).get("err_code")
        if stream and stream.is_modelled and code in (10071, 10077):
            actual = stream.unexpected_last_sequences(message)
            is_right = actual if code == 10071 else stream.is_full_for(message)
            error = {"err_code": code if is_right else None}
            if code == 10071 and len(actual) == 1:
                error["description"] = f"wrong last sequence: {actual.pop()}"
            self.client.expect_reply(inbox, {"error": error})

    def _stream_request(self, verb, name, request, reply):
        if verb == "CREATE" and name not in self.streams:
            self.streams[name] = Stream(reply["config"])
            self.is_cluster = "name" in reply.get("cluster", ())
        if not (stream := self.streams.get(name)):
            return None
        if verb == "UPDATE":
            stream.configure(reply["config"])
            stream.expire(self.client.now)
        elif verb == "DELETE":
            self._delete_stream(name)
        elif verb == "PURGE":
            return {"purged": stream.purge(request)}
        elif verb == "MSG.DELETE":
            stream.remove([request["seq"]])
        if "state" not in reply:
            return None
        has_copies = not all(each.is_modelled for each in self.streams.values())
        counts = {} if has_copies else {"consumer_count": len(stream.consumers)}
        return {"state": stream.state(request) | counts}

    def _consumer_request(self, verb, stream, name, request, reply):
        if verb == "LIST":
            listed = sorted(stream.consumers.items())[request.get("offset", 0):]
            return {"consumers": [{"name": name} | each.info(each.has_lost_pending)
                                  for name, each in listed]}
        if verb == "CREATE" and name not in stream.consumers:
            stream.consumers[name] = Consumer(name, reply["config"], stream, self.client)
            self._expect_action("CREATED", stream.consumers[name], "create")
            self.client.channels |= {event_channel(each, stream.config["name"], name) + "#"
                                     for each in EVENT_TYPES}
            if "deliver_subject" in reply["config"]:
                self.client.channels.add(reply["config"]["deliver_subject"] + "#")
        consumer = stream.consumers[name]
        if verb == "CREATE":
            filters, consumer.config = consumer.filters, reply["config"]
            consumer.active_at = self.client.now
            if filters != consumer.filters:
                consumer.select_for_new_filter()
                stream.drop_unneeded()
            if not consumer.undelivered() + consumer.queued():
                consumer.serve()  # the reply precedes deliveries, but not the end of a pull
        elif verb == "DELETE":
            self._delete_consumer(consumer)
        elif verb == "PAUSE":
            consumer.config = consumer.config | {"pause_until": request.get("pause_until", "")}
        elif verb == "UNPIN":
            consumer.is_pinned = False
        elif verb == "RESET":
            position = consumer.floor if consumer.pending else consumer.delivered
            sequence = request.get("seq") or position[1] + 1
            consumer.reset(sequence)
            consumer.select_last_per_subject()
            stream.drop_unneeded()
            return consumer.info(False) | {"reset_seq": sequence}
        return consumer.info(consumer.has_lost_pending) if "delivered" in reply else None

    def _not_found(self, kind, verb, stream, consumer, request):
        """The expected fields, if the request needs something that does not exist."""
        needs_consumer = kind == "CONSUMER" and verb not in ("CREATE", "LIST", "NAMES")
        if not stream and (needs_consumer or (kind, verb) == ("STREAM", "INFO")):
            return {"error": {"err_code": 10059}}
        if needs_consumer and consumer not in stream.consumers:
            return {"error": {"err_code": 10014}}
        if stream and verb == "MSG.DELETE" and request.get("seq") not in stream.messages:
            return {"success": None}
        return None

    def _usage(self):
        return {field: sum(each.size() for each in self.streams.values()
                           if each.config["storage"] == storage)
                for field, storage in (("storage", "file"), ("memory", "memory"))}

    def _api_request(self, inbox, subject, request):
        kind, verb, name, rest = (part or "" for part in API_SUBJECT.fullmatch(subject).groups())
        stream, reply = self.streams.get(name), self._reply(inbox)
        expected = self._not_found(kind, verb, stream, rest, request)
        if expected:
            pass
        elif kind == "INFO":
            expected = self._usage()
        elif kind == "DIRECT" and stream and stream.is_modelled and stream.config["allow_direct"]:
            if not {"last_by_subj", "batch"} <= request.keys():
                self.client.expect_only(inbox, *direct_replies(
                    stream, {"last_by_subj": rest} if rest else request))
        elif verb == "MSG.GET" and stream and request:
            expected = stored_message(stream, request)
        elif kind == "STREAM" and reply:
            expected = self._stream_request(verb, name, request, reply)
        elif kind == "CONSUMER" and reply and stream and verb != "NAMES":
            expected = self._consumer_request(verb, stream, rest.split(".")[0], request, reply)
        if expected and (name not in self.streams or self.streams[name].is_modelled):
            self.client.expect_reply(inbox, expected)

    def request(self, subject, body, headers, awaits_reply, suffix=""):
        inbox, headers = self._inbox("reply") + suffix, dict(headers or {})
        if not subject.startswith("$JS.API."):
            self._publish(inbox, Stored(subject, headers, body.encode(), self.client.now))
        elif headers.get("Nats-Required-Api-Level", 0) <= API_LEVEL:
            request = json.loads(body.replace('"$TIME"', str(self.client.marked)) or "{}")
            self._api_request(inbox, subject, request if isinstance(request, dict) else {})

    def system_request(self, subject):
        if self._reply(self._inbox("reply")) and subject.endswith("PURGE.$ACCOUNT"):
            for name in list(self.streams):
                self._delete_stream(name)

    def back_up(self, subject, options):
        self.backup = None
        if self._reply(self._inbox("reply")) and (name := subject.split(".")[-1]) in self.streams:
            self.backup = copy.deepcopy(self.streams[name], {id(self.client): self.client})
            if options.get("no_consumers"):
                self.backup.consumers.clear()

    def restore(self, subject):
        if self.backup:
            self.is_restoring = bool(self._reply(self._inbox("reply")))

    def upload(self):
        if self.is_restoring:
            self.requests += 1
            self.streams[self.backup.config["name"]] = self.backup
            for consumer in self.backup.consumers.values():
                consumer.initial, consumer.next = [], consumer.delivered[1] + 1
                consumer.searched = 0
                consumer.has_delivered = consumer.has_acked = consumer.has_lost_pending = False
                self._expect_action("CREATED", consumer, "create")
                consumer.restore_timers()
            self.client.expect_reply(self._inbox("reply"), {"state": self.backup.state({})})
        self.is_restoring = False

    def _pull(self, consumer, subject, request, respond):
        inbox = self._inbox("pull")
        self.client.responses[inbox] = respond
        self.client.channels.add(inbox + "#")
        if consumer:
            consumer.add_pull(inbox, request)
        else:
            self.client.send_status(inbox, "503", {"Nats-Subject": subject})

    def pull(self, subject, body, respond):
        request = json.loads(body)
        self._pull(self._consumer(subject.removeprefix("$JS.API.CONSUMER.MSG.NEXT.")), subject,
                   request if isinstance(request, dict) else {"batch": request}, respond)

    def cancel_pulls(self):
        for consumer in self._consumers():
            consumer.pulls.clear()

    def ack(self, consumer, index, body, confirm):
        inbox = self._inbox("reply") if confirm else ""
        if not (unfinished := self.client.unfinished[consumer]):
            self.client.expect_only(inbox)
            return
        sequence = sorted(unfinished)[index % len(unfinished)]
        subject = unfinished[sequence] if body == "+WPI" else unfinished.pop(sequence)
        target = self._consumer(consumer)
        if target and target.config["ack_policy"] == "none":
            target = None
        is_confirmed = target and target.acknowledge(subject, body)
        if body.startswith("+NXT"):
            self.requests -= 1
            self.client.expect_only(inbox)
            self._pull(target, subject, {"batch": 1}, None)
        elif inbox and target:
            self.client.expect_only(inbox, *[(b"", b"")] * is_confirmed)
        elif inbox:
            self.client.expect_only(inbox, (header_block({"Nats-Subject": subject}, "503"), b""))

    def forget_deliveries(self, prefix):
        for consumer, unfinished in self.client.unfinished.items():
            if consumer.startswith(prefix):
                unfinished.clear()

    def subscribe(self, subject):
        self.client.subjects.add(subject)

    def unsubscribe(self, subject):
        self.client.subjects.discard(subject)

    def mark(self):
        self.client.marked = self.client.now


def predict(sequence, trace):
    """Yields a Prediction for each step that Rubus has played."""
    account = Account()
    for step, messages in zip(sequence.steps, trace, strict=False):
        if messages is not None:
            yield account.play(step, messages)
