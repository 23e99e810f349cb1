"""A difference as text to read, and a sequence as a file to replay."""

import dataclasses
import json

from fields import fields_of
from sequence import Sequence, Step

FIELDS_SHOWN = 6


def action_text(action):
    return " ".join(str(value) for value in action.values()
                    if value not in (None, "", {}, "request") and not isinstance(value, bool))


def result_text(step, messages):
    shown = (".seq", ".description", ".status", ".ack", ".purged", ".duplicate")
    return " ".join(str(value) for path, value in fields_of(step, messages).items()
                    if path.endswith(shown))


def describe(difference):
    sequence = difference.sequence
    lines = [f"account limits {sequence.limits}"] if any(sequence.limits) else []
    for step, messages in zip(sequence.steps, difference.trace, strict=False):
        parts = [*map(action_text, step.actions), step.event.upper(),
                 *(f"meanwhile {action_text(each)}" for each in step.repeat),
                 *map(action_text, step.then)]
        result = result_text(step, messages)
        lines.append("; ".join(filter(None, parts)) + (f"  -> {result}" if result else ""))
    for path, (ours, theirs) in list(difference.fields.items())[:FIELDS_SHOWN]:
        lines.append(f"! {path}: Rubus {ours}, {difference.reference} {theirs}")
    return "".join(f"  {line}\n" for line in lines)


def save(path, sequences):
    path.write_text("".join(json.dumps(dataclasses.asdict(each)) + "\n" for each in sequences))


def sequence_of(fields):
    return Sequence(fields["seed"], fields["limits"], [Step(**step) for step in fields["steps"]])


def load(path):
    return [sequence_of(json.loads(line)) for line in path.read_text().splitlines()]
