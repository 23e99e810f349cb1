"""A consumer: its position, its unacknowledged messages, its waiting pulls, and what it sends."""

import dataclasses
import json
import math

from model.stream import header_block, matches

EPOCH = 10**18  # gives the time in an ack subject its real length


@dataclasses.dataclass
class Pending:
    consumer_seq: int  # of the first delivery
    deliveries: int
    since: int  # the time of the last delivery, NAK or +WPI
    delay: int | None = None  # of a NAK
    is_queued: bool = False  # for redelivery
    due: int = 0  # when it was queued, by the timeout of that time


@dataclasses.dataclass(eq=False)
class Pull:
    inbox: str
    request: dict
    messages_left: int
    bytes_left: int
    expires: float
    is_pinned: bool = False


class Consumer:
    """`client` has the time and the subscriptions, and receives everything that is sent."""

    def __init__(self, name, config, stream, client):
        self.name, self.config, self.stream, self.client = name, config, stream, client
        self.pulls, self.is_pinned = [], False
        self.active_at = client.now
        policy = config["deliver_policy"]
        stored = stream.matching(*self.filters)
        self.reset({"all": stream.first, "last": stored[-1] if stored else stream.last + 1,
                    "by_start_sequence": max(config.get("opt_start_seq", 0), stream.first),
                    "by_start_time": stream.first_since(client.marked)
                    }.get(policy, stream.last + 1))
        if policy == "last_per_subject" and stored:
            self.initial = stream.last_per_subject(stored)
            self.delivered = self.floor = (0, self.initial[0] - 1)

    def reset(self, sequence):
        self.next = sequence  # no earlier message is delivered for the first time, except:
        self.searched = 0  # the last sequence when a pull last found nothing to read
        self.initial = []  # the selection of last_per_subject
        self.pending, self.dead_letters = {}, {}
        self.delivered = self.floor = (0, sequence - 1)  # consumer and stream sequence
        self.has_delivered = self.has_acked = False
        self.has_lost_pending = False  # None if that happened under an earlier leader

    def select_last_per_subject(self):
        """After a reset by a client."""
        if self.config["deliver_policy"] == "last_per_subject":
            stored = self.stream.matching(*self.filters, start=self.next)
            self.initial = self.stream.last_per_subject(stored)
            self.next = max(self.next, self.stream.last + 1)

    def select_for_new_filter(self):
        if self.stream.config["retention"] != "workqueue":
            self.next = max(self.next, self.searched + 1)
        self.searched = 0
        if self.config["deliver_policy"] == "last_per_subject":
            start = self.delivered[1] + 1 if self.delivered[0] else 1
            stored = self.stream.matching(*self.filters, start=start)
            self.initial = [each for each in self.stream.last_per_subject(stored)
                            if each < self.next]
            if not self.delivered[0]:
                self.delivered = self.floor = (0, min([*self.initial, self.next]) - 1)

    @property
    def filters(self):
        return self.config.get("filter_subjects") or [self.config.get("filter_subject") or ">"]

    def wants(self, subject):
        return any(matches(each, subject) for each in self.filters)

    def undelivered(self):
        return self.initial + self.stream.matching(*self.filters, start=self.next)

    def queued(self):
        return sorted((sequence for sequence, each in self.pending.items() if each.is_queued),
                      key=lambda sequence: (self.pending[sequence].due, sequence))

    def needs(self, sequence):
        return self.wants(self.stream.messages[sequence].subject) and (
            sequence >= self.next or sequence in [*self.initial, *self.pending, *self.dead_letters])

    def has_capacity(self):
        return not 0 < self.config.get("max_ack_pending", 0) <= len(self.pending)

    def is_paused(self):
        return self.config.get("pause_until", "").startswith("2099")

    def info(self, has_lost_pending):
        def position(pair, is_active):
            return {"consumer_seq": pair[0], "stream_seq": pair[1],
                    "last_active": "TIME" if is_active else None}

        repeated = len(self.dead_letters) + sum(p.deliveries > 1 for p in self.pending.values())
        floor = position(self.floor, self.has_acked or has_lost_pending)
        if has_lost_pending is None and not self.has_acked:
            del floor["last_active"]  # the time of a loss is not logged, but a checkpoint has it
        return {"delivered": position(self.delivered, self.has_delivered), "ack_floor": floor,
                "num_ack_pending": len(self.pending), "num_waiting": len(self.pulls),
                "num_redelivered": 0 if self.config["max_deliver"] == 1 else repeated,
                "num_pending": len(self.undelivered()),
                "push_bound": self.config.get("deliver_subject") in self.client.subjects or None}

    def announce(self, event, **fields):
        self.client.announce(event, self.stream.config["name"], self.name, fields)

    def forget(self, sequence):
        del self.pending[sequence]
        if not self.pending:
            self.floor = self.delivered
        elif sequence < (oldest := min(self.pending)):
            self.floor = (self.pending[oldest].consumer_seq - 1, oldest - 1)

    def on_removed(self, sequence, is_silent):
        self.initial = [each for each in self.initial if each != sequence]
        self.dead_letters.pop(sequence, None)
        if entry := self.pending.get(sequence):
            self.forget(sequence)
            self.has_lost_pending = True
            if not is_silent:
                self.announce("MSG_TERMINATED", consumer_seq=entry.consumer_seq,
                              stream_seq=sequence, deliveries=entry.deliveries,
                              reason="Unacknowledged message was deleted")

    def on_emptied(self):
        self.has_lost_pending = bool(self.pending) or self.has_lost_pending
        self.pending, self.dead_letters, self.initial = {}, {}, []
        self.next = max(self.next, self.stream.last + 1)
        self.delivered = self.floor = (self.delivered[0], self.next - 1)

    def finish(self, sequence, consumer_seq):
        finished = [sequence] if sequence in self.pending | self.dead_letters else []
        if self.config["ack_policy"] == "all":
            finished = sorted(each for each in self.pending | self.dead_letters if each <= sequence)
            named = 0 if sequence in self.pending else consumer_seq
            if covered := [self.pending.pop(each) for each in finished if each in self.pending]:
                has_moved = self.floor[1] != sequence
                delivery = named if self.pending else self.delivered[0]
                self.floor = (max(covered[-1].consumer_seq, has_moved * delivery), sequence)
        elif sequence in self.pending:
            self.forget(sequence)
        for each in finished:
            self.dead_letters.pop(each, None)
            self.has_acked = True
            self.stream.on_finished(each)

    def acknowledge(self, subject, body):
        """False without a confirmation: a reset or a lost memory stream undid the delivery."""
        deliveries, sequence, consumer_seq, time = map(int, subject.split(".")[4:8])
        if sequence > self.stream.last:
            return False
        if sequence in self.stream.messages and time < EPOCH + self.stream.messages[sequence].time:
            return True  # it is for a message of an earlier stream, and has no effect
        named = {"consumer_seq": consumer_seq, "stream_seq": sequence, "deliveries": deliveries}
        kind, _, detail = (body or "+ACK").partition(" ")
        entry, self.active_at = self.pending.get(sequence), self.client.now
        is_tracked = sequence in self.pending | self.dead_letters
        is_ahead = self.config["ack_policy"] == "all" and sequence > self.delivered[1]
        if kind in ("+ACK", "+TERM") and not is_tracked and (
                is_ahead or (sequence in self.stream.messages and self.needs(sequence))):
            return False
        if kind == "-NAK" and entry:
            entry.since, entry.delay = self.client.now, json.loads(detail)["delay"] if detail else 0
            entry.is_queued, entry.due = not entry.delay, self.client.now
            self.announce("MSG_NAKED", **named)
        elif kind == "+WPI" and entry and not entry.is_queued:
            entry.since, entry.delay = self.client.now, None
        elif kind == "+TERM" and is_tracked:
            self.announce("MSG_TERMINATED", **named, reason=detail or None)
        elif kind in ("+ACK", "+NXT") and entry and self.config.get("sample_freq") and (
                self.config["ack_policy"] == "explicit"):
            self.announce("ACK", **named, ack_time=0)
        if kind in ("+ACK", "+NXT", "+TERM") and not is_ahead:
            self.finish(sequence, consumer_seq)
            if self.is_forgotten_job(sequence):
                self.stream.on_finished(sequence)
        return True

    def is_forgotten_job(self, sequence):
        message = self.stream.messages.get(sequence)
        return (self.stream.config["retention"] == "workqueue" and message is not None and
                self.wants(message.subject) and not self.needs(sequence))

    def deadline(self, entry):
        return entry.since + (self.config["ack_wait"] if entry.delay is None else entry.delay)

    def on_restart(self):
        """Both servers compute each deadline from the current ack_wait, which may be longer."""
        self.is_pinned, self.searched = False, 0
        for entry in self.pending.values():
            entry.is_queued = entry.is_queued and self.deadline(entry) <= self.client.now
            entry.due = self.deadline(entry)

    def restore_timers(self):
        """An archive has a NAK's delay as the time from which ack_wait ends with it."""
        for entry in self.pending.values():
            start = self.deadline(entry) - self.config["ack_wait"] if entry.delay else entry.since
            if start <= self.client.now:
                entry.since, entry.delay = start, None
            entry.is_queued = False

    def give_up_if_last(self, sequence):
        entry = self.pending[sequence]
        if is_last := 0 < self.config["max_deliver"] <= entry.deliveries:
            self.dead_letters[sequence] = self.pending.pop(sequence)
            self.announce("MAX_DELIVERIES", stream_seq=sequence, deliveries=entry.deliveries)
        return is_last

    def run_timers(self):
        """True if the consumer has been inactive for its threshold."""
        now = self.client.now
        for sequence, entry in sorted(self.pending.items()):
            if not entry.is_queued and self.deadline(entry) <= now:
                entry.due = self.deadline(entry)
                entry.is_queued = not self.give_up_if_last(sequence)
        for pull in [each for each in self.pulls if each.expires <= now]:
            self.end(pull, "408 Request Timeout")
        idle_from = max([self.active_at, *(entry.since + (entry.delay or self.config["ack_wait"])
                                           for entry in self.pending.values())])
        return idle_from + self.config.get("inactive_threshold", math.inf) <= now

    def end(self, pull, status, with_remainder=True):
        self.pulls.remove(pull)
        remainder = {"Nats-Pending-Messages": pull.messages_left,
                     "Nats-Pending-Bytes": pull.bytes_left}
        self.client.send_status(pull.inbox, status, remainder if with_remainder else {})

    def end_pulls(self, status, with_remainder=False):
        for pull in self.pulls[:]:
            self.end(pull, status, with_remainder)
        self.is_pinned = False

    def refusal(self, request):
        config, available = self.config, len(self.undelivered() + self.queued())
        checks = {
            "409 Consumer is push based": "deliver_subject" in config,
            f"409 Exceeded MaxRequestBatch of {config.get('max_batch')}":
                0 < config.get("max_batch", 0) < request["batch"],
            "400 Bad Request - Priority must be between 0 and 9": request.get("priority", 0) > 9,
            "400 Bad Request - Invalid Priority Group":
                "group" in request and request["group"] not in config.get("priority_groups", ()),
            "423 Nats-Pin-Id mismatch": self.is_pinned and request.get("id"),
            "404 No Messages": request.get("no_wait") and not available,
            "408 Requests Pending":
                request.get("no_wait") and available < sum(p.messages_left for p in self.pulls),
            "409 Exceeded MaxWaiting": len(self.pulls) >= config.get("max_waiting", 0)}
        return next((status for status, applies in checks.items() if applies), None)

    def add_pull(self, inbox, request):
        self.active_at = self.client.now
        if status := self.refusal(request):
            self.client.send_status(inbox, status, {})
        else:
            if self.has_capacity() and not (self.undelivered() + self.queued() or self.is_paused()):
                self.searched = self.stream.last
            self.enqueue(Pull(inbox, request, request["batch"], request.get("max_bytes", 0),
                              self.client.now + request.get("expires", math.inf)))

    def enqueue(self, pull):
        self.pulls.append(pull)
        self.pulls.sort(key=lambda each: each.request.get("priority", 0) if len(each.request) > 1
                        else 10 * (self.config.get("priority_policy") == "prioritized"))

    def is_eligible(self, pull):
        if self.is_pinned:
            return pull.is_pinned or pull.request.get("id")
        counts = {"min_pending": len(self.undelivered()) + bool(self.queued()),
                  "min_ack_pending": len(self.pending)}
        reached = [counts[name] >= pull.request[name] for name in counts if name in pull.request]
        return not reached or any(reached)

    def select(self, size):
        """The first pull that can take a message of this size. Ends those before it that cannot."""
        for pull in filter(self.is_eligible, self.pulls[:]):
            if pull.request.get("id") or pull.is_pinned and not self.is_pinned:
                self.end(pull, "423 Nats-Wrong-Pin-Id")
            elif "max_bytes" in pull.request and size > pull.bytes_left:
                self.end(pull, "409 Message Size Exceeds MaxBytes")
            else:
                return pull
        return None

    def next_message(self):
        """The sequence, ack subject, headers and payload of the next delivery, or None."""
        sequence = next((each for each in self.queued() if not self.give_up_if_last(each)), None)
        left = self.undelivered()
        if sequence is None and left and self.has_capacity():
            sequence = left.pop(0)
        if sequence is None:
            return None
        count = self.pending[sequence].deliveries + 1 if sequence in self.pending else 1
        _, headers, payload, time = self.stream.messages[sequence]
        if self.config.get("headers_only"):
            headers, payload = headers | {"Nats-Msg-Size": len(payload)}, b""
        return sequence, (f"$JS.ACK.{self.stream.config['name']}.{self.name}.{count}.{sequence}."
                          f"{self.delivered[0] + 1}.{EPOCH + time}.{len(left)}"), headers, payload

    def deliver(self, target, sequence, ack, headers, payload):
        self.client.deliver(target, self.stream.messages[sequence].subject, ack, headers, payload)
        self.delivered = (self.delivered[0] + 1, max(self.delivered[1], sequence))
        self.has_delivered = True
        if entry := self.pending.get(sequence):
            self.pending[sequence] = Pending(entry.consumer_seq, entry.deliveries + 1,
                                             self.client.now)
            return
        if self.initial:
            del self.initial[0]
        else:
            self.next = sequence + 1
        if self.config["ack_policy"] == "none":
            self.floor = self.delivered
            self.stream.on_finished(sequence)
        else:
            self.pending[sequence] = Pending(self.delivered[0], 1, self.client.now)

    def serve_pull(self, sequence, ack, headers, payload):
        size = len(self.stream.messages[sequence].subject + ack) + len(
            header_block(headers) + payload)
        if not (pull := self.select(size)):
            return
        if self.config.get("priority_policy") == "pinned_client":
            if not self.is_pinned and "group" in pull.request:
                self.is_pinned = pull.is_pinned = True
                self.announce("PINNED", group=pull.request["group"], pinned_id="", account="")
            headers = headers | {"Nats-Pin-Id": ""}
        self.deliver(pull.inbox, sequence, ack, headers, payload)
        pull.messages_left -= 1
        pull.bytes_left -= size if "max_bytes" in pull.request else 0
        if not pull.messages_left and pull.bytes_left:
            self.end(pull, "409 Batch Completed")
            return
        self.pulls.remove(pull)
        if pull.messages_left and (pull.bytes_left or "max_bytes" not in pull.request):
            self.enqueue(pull)

    def serve(self):
        """Delivers all that it can."""
        target = self.config.get("deliver_subject")
        while not self.is_paused() and (
                target in self.client.subjects or any(map(self.is_eligible, self.pulls))):
            if not (message := self.next_message()):
                break
            if target:
                self.deliver(target, *message)
            else:
                self.serve_pull(*message)
        if self.is_paused() or self.has_capacity():
            for pull in [each for each in self.pulls if each.request.get("no_wait")]:
                self.end(pull, "404 No Messages", with_remainder=False)
