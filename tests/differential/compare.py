"""Turns the messages of a step into comparable fields, and finds a trace's first difference."""

import base64
import collections
import dataclasses
import json
import re

from deliberate import DIFFERENCES

ABSENT = "(absent)"
TIME = re.compile(rb"2\d\d\d-\d\d-\d\dT[\d:.]+Z")
# Values that differ between any two runs: only their presence is compared.
VARIABLE = {"id", "server", "leader", "raft_group", "peer", "active", "pause_remaining",
            "ack_time", "_nats.ver", "account", "Nats-Pin-Id", "pinned_client_id", "pinned_id"}
# These depend on placement and timing even in their presence. An audit's response repeats a reply.
SKIPPED = {"replicas", "leader_since", "client", "response", "inflight"}


@dataclasses.dataclass
class Difference:
    sequence: object  # cut after the step that differs
    fields: dict  # path: (Rubus, nats-server)
    trace: list  # of Rubus
    listed: object = None  # the deliberate difference that explains it

    @property
    def signature(self):
        """Equal for differences that probably have one cause."""
        path, values = next(iter(self.fields.items()))
        path = re.sub(r"\d+|\.[A-Z]\b|\.KV_K|\.consumers\.|(?<=subjects).*", "", path)
        return f"{subject_of(self.sequence.steps[-1])} {path}" + (
            f" {values}" if path.endswith(("err_code", "status")) else "")


def subject_of(step):
    subject = step.actions[0].get("subject", "") if step.actions and not step.event else ""
    return ".".join(subject.split(".")[2:4]) if subject.startswith("$JS.API") else step.name


def flatten(value, path, fields):
    if value and isinstance(value, dict):
        for key, each in value.items():
            if key in VARIABLE:
                fields[f"{path}.{key}"] = "*"
            elif key == "hdrs":
                flatten(headers_of(base64.b64decode(each)), f"{path}.{key}", fields)
            elif key not in SKIPPED:
                flatten(each, f"{path}.{key}", fields)
    elif value and isinstance(value, list) and isinstance(value[0], dict):
        for index, each in enumerate(value):
            flatten(each, f"{path}.{index}", fields)
    else:
        fields[path] = value


def headers_of(block):
    status, *lines = TIME.sub(b"TIME", block).decode().strip().split("\r\n")
    headers = {"status": status[9:]} if status[9:] else {}
    for line in lines:
        name, _, value = line.partition(":")
        headers[name] = f"{headers.get(name, '')} {value.strip()}".strip()
    return headers


def fields_of(step, messages):
    """Order counts within a subscription, except for events."""
    channels = collections.defaultdict(list)
    for message in messages:
        if step.event and message.subject == "$JS.EVENT.ADVISORY.API":
            continue  # caused by the player's own probes
        payload = TIME.sub(b"TIME", message.payload).decode(errors="replace")
        content = json.loads(payload) if payload.startswith('{"') else {"data": payload}
        if message.headers:
            content = headers_of(message.headers) | content
        if message.reply:
            content["ack"] = re.sub(r"\.\d{19}\.|@.*", ".", message.reply)
        channel = message.subject.removeprefix("$JS.")
        if message.sid != "reply" and not message.sid.startswith("$JS.EVENT"):
            channel, content["subject"] = message.sid, message.subject
        channels[channel].append(content)
    fields = {}
    for channel, contents in sorted(channels.items(), reverse=True):
        if channel.startswith("EVENT"):
            contents.sort(key=lambda each: each.get("stream_seq", 0))
        for index, content in enumerate(contents):
            flatten(content, f"{channel}#{index}", fields)
    return fields


def first_difference(sequence, trace, references):
    """The first step with a field whose value no reference trace has; None if there is none."""
    for index, step in enumerate(sequence.steps):
        if trace[index] == references[0][index]:
            continue
        ours = fields_of(step, trace[index])
        theirs = fields_of(step, references[0][index])
        if ours == theirs:
            continue
        played = dataclasses.replace(sequence, steps=sequence.steps[:index + 1])
        paths = [path for path in ours | theirs
                 if ours.get(path, ABSENT) != theirs.get(path, ABSENT) and
                 not any(each.covers(path, played, ours, theirs)
                         for each in DIFFERENCES if not each.diverges)]
        for reference in references[1:]:
            other = fields_of(step, reference[index]) if paths else {}
            # A single server says nothing about the cluster, which is no excuse for omitting it.
            paths = [path for path in paths if ours.get(path, ABSENT) != other.get(path, ABSENT) or
                     ".cluster." in path and not any(".cluster.name" in key for key in other)]
        if paths:
            paths.sort(key=lambda path: not path.endswith(("err_code", "status")))
            fields = {path: (ours.get(path, ABSENT), theirs.get(path, ABSENT)) for path in paths}
            listed = next((each for each in DIFFERENCES
                           if any(each.covers(path, played, ours, theirs) for path in paths)), None)
            return Difference(played, fields, trace, listed)
    return None
