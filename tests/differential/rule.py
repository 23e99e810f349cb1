"""A rule that allows a difference from nats-server, and what its conditions can look at."""

import dataclasses
import enum
import re

from fields import ABSENT
from model.account import predict


class Scope(enum.IntEnum):
    """What nats-server is no longer a reference for. The model checks that part instead."""
    NOTHING = 0
    CONSUMERS = 1  # their deliveries and progress
    EVERYTHING = 2


@dataclasses.dataclass(frozen=True)
class Deliberate:
    reason: str
    path: str  # a regular expression for the fields that may differ
    predicts: object  # the value that Rubus must have, or a function of the Case that returns it
    when: object = None  # a further condition on the Case
    diverges: Scope = Scope.NOTHING  # from this step on
    # The field decides what kind of message it is in, such as an error or an advisory. The other
    # fields of that message have no counterpart in nats-server's, so only the model checks them.
    decides_message: bool = False

    def covers(self, case):
        if not re.search(self.path, case.path) or self.when and not self.when(case):
            return False
        expected = self.predicts(case) if callable(self.predicts) else self.predicts
        return case.our_fields.get(case.path, ABSENT) == expected


def modelled(case):
    return case.history.prediction.value(case.path)


class History:
    """The run of Rubus up to the current step."""

    def __init__(self, sequence, trace, imports):
        self.sequence, self.trace, self.imports = sequence, trace, imports
        self.diverged = Scope.NOTHING
        self.lines = []  # for each step, what was sent and the subjects of what Rubus sent back
        self.messages = []
        self.predictions = predict(sequence, trace)
        self.step = self.prediction = None

    def advance(self):
        self.step, messages = self.sequence.steps[len(self.lines)], self.trace[len(self.lines)]
        self.lines.append(f"{self.step} -> {[(each.subject, each.reply) for each in messages]}")
        self.messages += messages
        self.prediction = next(self.predictions)

    @property
    def scope(self):
        """Consumers decide what an interest stream or a work queue keeps."""
        if self.diverged and any(re.search('"(interest|workqueue)"', each) for each in self.lines):
            return Scope.EVERYTHING
        return self.diverged


@dataclasses.dataclass
class Case:
    """A field that differs in the current step, with all fields of both servers."""
    path: str
    history: History
    our_fields: dict
    their_fields: dict

    @property
    def ours(self):
        return self.our_fields.get(self.path)

    @property
    def theirs(self):
        return self.their_fields.get(self.path)

    @property
    def message(self):
        """The start of the paths of this field's message."""
        return re.sub(r"(#\d+).*", r"\1.", self.path)

    @property
    def actions(self):
        return self.history.step.actions

    def sent(self, pattern):
        """Whether the current step matches."""
        return re.search(pattern, self.history.lines[-1])

    def after(self, *patterns):
        """Whether steps match in this order. One step may match several patterns."""
        left = list(patterns)
        for line in self.history.lines:
            while left and re.search(left[0], line):
                left.pop(0)
        return not left

    def is_cluster(self):
        return any(b'"cluster":{"name"' in each.payload for each in self.history.messages)

    def was_refused(self, err_code):
        """Whether Rubus gave this error in any step so far."""
        return any(b'"err_code":%d,' % err_code in each.payload for each in self.history.messages)

    def sibling(self, name):
        """Rubus's value of another field of the same object."""
        return self.our_fields.get(f"{self.path.rpartition('.')[0]}.{name}")

    def changed_filter(self):
        filters = {(name, *re.findall(r'"filter_subjects?":(".*?"|\[.*?\])', line)[:1])
                   for line in self.history.lines
                   for name in re.findall(r"CONSUMER\.CREATE\.S\.(\w+)", line)}
        return len(filters) > len({each[0] for each in filters})
