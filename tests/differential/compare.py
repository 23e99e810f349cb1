"""Turns the messages of a step into comparable fields, and finds a trace's first difference."""

import base64
import collections
import dataclasses
import json
import re

from deliberate import DIFFERENCES, NO_REFERENCE, Case, History

ABSENT = "(absent)"
TIME = re.compile(rb"2\d\d\d-\d\d-\d\dT[\d:.]+Z|(?<=\.)\d{19}(?=\.)")
# The consumers of mirrors and sources, whose names are random or depend on the account.
GENERATED_NAME = re.compile(r"(JS_MIRROR|JS_SRC)_[\w-]+")
UPLOAD_SUBJECT = re.compile(r"(\$JS\.SNAPSHOT\.RESTORE\.\w+\.)[\w.-]+")
# Values that differ between any two runs: only their presence is compared.
VARIABLE = {"id", "server", "leader", "raft_group", "peer", "active", "pause_remaining",
            "ack_time", "_nats.ver", "account", "Nats-Pin-Id", "pinned_client_id", "pinned_id"}
# These depend on placement and timing even in their presence. An audit's response repeats a reply.
SKIPPED = {"replicas", "leader_since", "client", "response", "inflight"}
CLUSTER_ONLY = re.compile(r"\.cluster\.|LEADER_ELECTED|num_replicas")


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
        if path.endswith("alternates"):  # ordered by distance, which is equal here
            value = sorted(value, key=str)
        for index, each in enumerate(value):
            flatten(each, f"{path}.{index}", fields)
    else:
        fields[path] = value


def headers_of(block):
    status, *lines = TIME.sub(b"TIME", block).decode().strip().split("\r\n")
    headers = {"status": status[9:]} if status[9:] else {}
    for line in lines:
        name, _, value = line.partition(":")
        if name == "Nats-Stream-Source":
            value = " ".join(value.split()[:5])  # then comes a hash of the origin's creation time
        headers[name] = f"{headers.get(name, '')} {value.strip()}".strip()
    return headers


def fields_of(step, messages):
    """Order counts within a subscription, except for events."""
    channels = collections.defaultdict(list)
    for message in messages or ():
        if step.event and message.subject == "$JS.EVENT.ADVISORY.API":
            continue  # caused by the player's own probes
        payload = TIME.sub(b"TIME", message.payload).decode(errors="replace")
        payload = UPLOAD_SUBJECT.sub(r"\1*", GENERATED_NAME.sub(r"\1", payload))
        content = json.loads(payload) if payload.startswith('{"') else {"data": payload}
        if ".RESTORE_COMPLETE." in message.subject and content.get("bytes"):
            content["bytes"] = "*"  # each server restores its own archive
        if message.headers:
            content = headers_of(message.headers) | content
        if message.reply:
            content["ack"] = re.sub(r"\.\d{19}\.", ".", message.reply)
        channel = GENERATED_NAME.sub(r"\1", message.subject.removeprefix("$JS."))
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


def compare_step(history, ours, others):
    """The fields whose value no reference has, and the listed difference that explains them."""
    cases = None
    for theirs, is_undisturbed in others:
        def differs(path, theirs=theirs):
            return ours.get(path, ABSENT) != theirs.get(path, ABSENT) and not any(
                each.covers(Case(path, history, ours, theirs))
                for each in DIFFERENCES if not each.diverges)
        if cases is None:
            cases = [Case(path, history, ours, theirs) for path in ours | theirs
                     if differs(path) and not (is_undisturbed and CLUSTER_ONLY.search(path))]
        else:
            cases = [case for case in cases
                     if is_undisturbed and CLUSTER_ONLY.search(case.path) or differs(case.path)]
        if not cases:
            return {}, None
    if any(case.path.endswith("cluster.leader") and case.theirs is None for case in cases):
        return {"leader": ("elected", ABSENT)}, NO_REFERENCE
    cases.sort(key=lambda case: not case.path.endswith(("err_code", "status")))
    listed = next((each for each in DIFFERENCES if any(map(each.covers, cases))), None)
    return {case.path: (ours.get(case.path, ABSENT), case.their_fields.get(case.path, ABSENT))
            for case in cases}, listed


def first_difference(sequence, trace, references, undisturbed=(), imports=False):
    """Compares with runs of nats-server in the same topology and on one undisturbed server."""
    runs = [(each, False) for each in references] + [(each, True) for each in undisturbed]
    for index, step in enumerate(sequence.steps):
        played = dataclasses.replace(sequence, steps=sequence.steps[:index + 1])
        if trace[index] is None:
            return Difference(played, {"leader": (ABSENT, "elected")}, trace)
        if step.event == "restart" and '"storage":"memory"' in str(played.steps[0]):
            runs = [run for run in runs if not run[1]]  # this restart has to be visible
        runs = [run for run in runs if run[0][index] is not None]
        if not runs:
            return Difference(played, {}, trace, NO_REFERENCE)
        if trace[index] != runs[0][0][index]:
            fields, listed = compare_step(
                History(played, trace, imports), fields_of(step, trace[index]),
                ((fields_of(step, run[index]), is_undisturbed) for run, is_undisturbed in runs))
            if fields:
                return Difference(played, fields, trace, listed)
    return None
