"""The messages of a stream: what its limits, rollups, purges and expiry leave, and reading them."""

import collections
import math

from sequence import SECOND

Stored = collections.namedtuple("Stored", "subject headers payload time")
# These change what is stored in ways that the model does not follow.
UNMODELLED = {"mirror", "sources", "subject_transform", "allow_msg_counter", "allow_msg_schedules",
              "allow_batched"}
MARKER = {"Nats-Marker-Reason": "MaxAge", "Nats-TTL": "1h0m0s", "Nats-Rollup": "sub"}


def matches(pattern, subject):
    wanted, tokens = pattern.split("."), subject.split(".")
    if wanted[-1] == ">" and len(tokens) >= len(wanted):
        wanted[-1:] = ["*"] * (len(tokens) - len(wanted) + 1)
    return len(wanted) == len(tokens) and all(
        each in ("*", token) for each, token in zip(wanted, tokens, strict=True))


def header_block(headers, status=""):
    lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
    return f"NATS/1.0{status and ' '}{status}\r\n{lines}\r\n".encode() if lines or status else b""


class Stream:
    def __init__(self, config):
        self.config = config
        self.is_modelled = not any(config.get(name) for name in UNMODELLED)
        self.messages = {}  # by sequence, in order
        self.last = max(config.get("first_seq", 0) - 1, 0)
        self.consumers = {}

    @property
    def first(self):
        return next(iter(self.messages), self.last + 1)

    def matching(self, *patterns, start=0):
        return [sequence for sequence, message in self.messages.items()
                if sequence >= start and any(matches(each, message.subject) for each in patterns)]

    def on_subject(self, subject):
        return [sequence for sequence, each in self.messages.items() if each.subject == subject]

    def last_per_subject(self, sequences):
        return sorted({self.messages[each].subject: each for each in sequences}.values())

    def first_since(self, time):
        return next((sequence for sequence, each in self.messages.items() if each.time >= time),
                    self.last + 1)

    def size_of(self, message):
        frame = 16 if self.config["storage"] == "memory" else 34 if message.headers else 30
        return len(message.subject) + len(header_block(message.headers) + message.payload) + frame

    def size(self):
        return sum(map(self.size_of, self.messages.values()))

    def is_full_for(self, message):
        """Whether `discard: new` refuses it. A message that it replaces does not count."""
        config, others = self.config, dict(self.messages)
        same = self.on_subject(message.subject)
        if 0 < config["max_msgs_per_subject"] <= len(same):
            if config.get("discard_new_per_subject"):
                return True
            del others[same[0]]
        size = sum(map(self.size_of, [*others.values(), message]))
        return config["discard"] == "new" and (
            0 < config["max_msgs"] <= len(others) or 0 < config["max_bytes"] <= size)

    def unexpected_last_sequences(self, message):
        """The last sequences that differ from what the message's headers expect."""
        name = "Nats-Expected-Last-Subject-Sequence"
        on_subject = self.matching(message.headers.get(name + "-Subject", message.subject))
        actual = {"Nats-Expected-Last-Sequence": self.last, name: max(on_subject, default=0)}
        return {last for each, last in actual.items() if message.headers.get(each, last) != last}

    def state(self, request):
        deleted = [each for each in range(self.first, self.last + 1)
                   if each not in self.messages]
        subjects = collections.Counter(each.subject for each in self.messages.values())
        pattern = request.get("subjects_filter", "")
        optional = {"num_deleted": len(deleted), "num_subjects": len(subjects),
                    "deleted": request.get("deleted_details") and deleted,
                    "subjects": {name: count for name, count in subjects.items()
                                 if matches(pattern, name)}}
        return {"messages": len(self.messages), "bytes": self.size(),
                "first_seq": self.first if self.last else 0, "last_seq": self.last,
                "first_ts": "TIME" if self.messages else "0001-01-01T00:00:00Z",
                **{name: value or None for name, value in optional.items()}}

    def remove(self, sequences, is_silent=False):
        for sequence in sequences:
            del self.messages[sequence]
            for consumer in self.consumers.values():
                consumer.on_removed(sequence, is_silent)

    def exceeds_limits(self):
        return (0 < self.config["max_msgs"] < len(self.messages) or
                0 < self.config["max_bytes"] < self.size())

    def apply_limits(self, totals):
        if (most := self.config["max_msgs_per_subject"]) > 0:
            for subject in sorted({each.subject for each in self.messages.values()}):
                self.remove(self.on_subject(subject)[:-most])
        while totals and self.exceeds_limits():
            self.remove([self.first])

    def store(self, message):
        keeps_excess = self.config["discard"] == "new" and self.exceeds_limits()
        self.last += 1
        if (self.config.get("subject_delete_marker_ttl") and
                self.config["max_msgs_per_subject"] != 1 and
                message.headers.get("Nats-TTL") in ("1s", "1800")):
            message.headers["Nats-TTL"] = "3600"  # no shorter than that of a marker
        if self.config["retention"] != "interest" or any(
                each.wants(message.subject) for each in self.consumers.values()):
            self.messages[self.last] = message
        if rollup := message.headers.get("Nats-Rollup"):
            if "*" in message.subject:  # as in nats-server, the limits apply first then
                self.remove(self.on_subject(message.subject)[:-1])
                self.apply_limits(not keeps_excess)
            replaced = [each for each in self.matching(">" if rollup == "all" else message.subject)
                        if each < self.last]
            self.remove(replaced, is_silent=len(replaced) > 1)
        self.apply_limits(not keeps_excess)

    def configure(self, config):
        self.is_modelled &= not any(config.get(name) for name in UNMODELLED)
        is_new_retention = config["retention"] != self.config["retention"]
        self.config = config
        self.apply_limits(config["discard"] == "old")
        if is_new_retention:
            self.drop_unneeded()

    def purge(self, request):
        pattern, keep, below = request.get("filter", ">"), request.get("keep"), request.get("seq")
        chosen = [each for each in self.matching(pattern) if not below or each < below]
        chosen = chosen[:-keep] if keep else chosen
        if pattern == ">" and below:
            self.last = max(self.last, below - 1)
        if pattern == ">" and chosen and not keep and (not below or below > self.last):
            self.messages.clear()
            for consumer in self.consumers.values():
                consumer.on_emptied()
        else:  # a purge of one message by filter or `keep` counts as its deletion
            self.remove(chosen, is_silent=len(chosen) > 1 or pattern == ">" and not keep)
        return len(chosen)

    def expire(self, now):
        def lifetime(message):
            ttl = message.headers.get("Nats-TTL")
            if ttl == "never":
                return math.inf
            return min(SECOND if ttl == "1s" else math.inf, self.config["max_age"] or math.inf)

        expired = {sequence: each for sequence, each in self.messages.items()
                   if each.time + lifetime(each) <= now}
        self.remove(list(expired))
        if self.config.get("subject_delete_marker_ttl"):
            for subject, last in {each.subject: each for each in expired.values()}.items():
                marker = Stored(subject, dict(MARKER), b"", now)
                if not (self.on_subject(subject) or last.headers.get("KV-Operation") == "PURGE" or
                        self.is_full_for(marker)):
                    self.store(marker)

    def is_needed(self, sequence):
        return any(each.needs(sequence) for each in self.consumers.values())

    def drop_unneeded(self):
        if self.config["retention"] == "interest":
            self.remove([each for each in self.messages if not self.is_needed(each)])

    def on_finished(self, sequence):
        retention = self.config["retention"]
        if sequence in self.messages and (
                retention == "workqueue" or retention == "interest" and
                not self.is_needed(sequence)):
            self.remove([sequence])

    def find(self, request):
        """The sequences that a get selects, before `batch` and `max_bytes`."""
        if patterns := request.get("multi_last"):
            end = request.get("up_to_seq", self.last) + 1
            if "up_to_time" in request:
                end = self.first_since(request["up_to_time"])
            return self.last_per_subject(each for each in self.matching(*patterns) if each < end)
        if "last_by_subj" in request:
            return self.matching(request["last_by_subj"])[-1:]
        start = request.get("seq", 0)
        if "start_time" in request:
            start = self.first_since(request["start_time"])
        elif not request.keys() & {"next_by_subj", "batch"}:
            return [start] if start in self.messages else []
        return self.matching(request.get("next_by_subj", ">"), start=start)
