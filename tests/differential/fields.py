"""Turns the messages of a step into comparable fields."""

import base64
import collections
import functools
import json
import re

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
        if path.endswith("sources") and "config" not in path:  # nats-server lists a Go map
            value = sorted(value, key=lambda source: source["name"])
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
    """Order counts within a subscription, except for events. The result must not be changed."""
    return _fields_of(step.event, tuple(messages or ()))


@functools.lru_cache(maxsize=1024)
def _fields_of(event, messages):
    channels = collections.defaultdict(list)
    for message in messages:
        if event and message.subject == "$JS.EVENT.ADVISORY.API":
            continue  # caused by the player's own probes
        if event in ("step_down", "restart") and ".LEADER_ELECTED." in message.subject:
            continue  # the number of elections depends on timing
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
