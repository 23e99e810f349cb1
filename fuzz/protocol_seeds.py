"""Seeds for the JetStream and MQTT targets. make_corpus.py writes them."""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

TESTS = Path(__file__).resolve().parent.parent / "tests"
sys.path.append(str(TESTS / "mqtt"))
import packets as p

LINES_MAX = 10  # a short input runs often, and a mutation more likely hits its last request
SEEDS_MAX = 48  # running the corpus must leave most of a short run to mutations


def transcript_lines(text: str) -> Iterator[str]:
    """What the client sends in a JetStream transcript, in the form of jetstream_fuzz.cc."""
    step = r"^! call (\S+) ?(.*)|^! store \S+ (\S+)|^(?:REQ|PUB) (\S+).*\n((?:HDR .*\n)*)(.*)"
    for call, config, stored, subject, headers, body in re.findall(step, text, re.M):
        body = body.removeprefix("DATA ") if body.startswith(("DATA ", "{")) else ""
        if call:
            yield f"J{call} {config}"
        elif stored:
            yield f"M{re.sub(r'{.*?}', '0', stored)} x"
        elif subject.startswith("$JS.ACK."):
            yield f"A{body}"
        elif headers:
            yield f"H{subject} {'~'.join(re.findall('HDR (.*)', headers))}~~{body}"
        else:
            yield re.sub(r"^M\$JS\.API\.", "J", f"M{subject} {body}")


def vocabulary(lines: list[str]) -> set[str]:
    """Request names, JSON keys, headers and kinds of acknowledgement."""
    return set(re.findall(r'^J[A-Z]+\.[A-Z]+|"\w+":|Nats-[\w-]+|^A[+-]\w+', "\n".join(lines), re.M))


def jetstream_seeds() -> Iterator[tuple[str, bytes]]:
    """Repeatedly takes the start of the transcript that adds the most vocabulary."""
    starts = {f"{path.parent.name}_{path.stem}":
              [line for line in transcript_lines(path.read_text()) if len(line) < 400][:LINES_MAX]
              for path in sorted(TESTS.glob("transcripts/jetstream/*/*.txt"))}
    seen: set[str] = set()
    for _ in range(SEEDS_MAX):
        name = max(starts, key=lambda name: len(vocabulary(starts[name]) - seen))
        if vocabulary(starts[name]) <= seen:
            return
        seen |= vocabulary(starts[name])
        yield name, "\n".join(starts[name]).encode() + b"\n"


def mqtt_sessions(version: int) -> dict[str, list[bytes]]:
    make = p.Encoder(version)
    hello, every = make.connect("c"), make.subscribe([("a/#", 2), ("+/b", 1)])
    ack, received, release, complete = (
        p.frame(kind, p.u16(1)) for kind in (p.PUBACK, p.PUBREC, p.PUBREL, p.PUBCOMP))
    return {
        "qos1": [hello, every, make.publish("a/b", "x", 1), ack, make.publish("a", qos=1, dup=1)],
        "qos2": [hello, every, make.publish("a/b", "x", 2), release, received, complete],
        "retained": [hello, make.publish("a/b", "x", 1, retain=True), every,
                     make.publish("a/b", retain=True)],
        "will": [make.connect("c", will=p.Will("a/w", retain=True, will_delay=1, user=("k", "v")))],
        "login": [make.connect("", username="u", password="p", keep_alive=1), p.frame(p.PINGREQ)],
        "session": [make.connect("c", clean=False, session_expiry=60, receive_maximum=1), every,
                    make.unsubscribe(["a/#", "none"]), make.disconnect(4, session_expiry=0)],
        "filters": [hello, make.subscribe([("$share/g/a", 0), ("$SYS/#", 0), ("/+//", 1),
                                           ("a b.c/*/>", 0)], identifiers=300)],
        "properties": [make.connect("c", alias_maximum=2, maximum_size=200), every, make.publish(
            "a/b", "x", payload_format=1, message_expiry=1, content_type="t", response_topic="r/1",
            correlation=b"\0", alias=1, user=[("k", "v"), ("k", "")]), make.publish("", alias=1)],
        "auth": [make.connect("c", auth_method="m", auth_data=b"d"), p.frame(p.AUTH)],
    }


def mqtt_seeds() -> Iterator[tuple[str, bytes]]:
    for version, read_size in ((p.V3, 0), (p.V5, 40)):
        for name, packets in mqtt_sessions(version).items():
            yield f"level_{version}_{name}", bytes([read_size]) + b"".join(packets)
