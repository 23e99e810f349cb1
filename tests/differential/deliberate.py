"""The deliberate differences from nats-server. docs/compatibility.md states each reason."""

import dataclasses
import re


@dataclasses.dataclass(frozen=True)
class Deliberate:
    reason: str
    path: str  # a regular expression for the fields that may differ
    when: object = None  # a further condition on the Case
    diverges: bool = False  # the states differ from here on, so the comparison ends

    def covers(self, case):
        return re.search(self.path, case.path) and (not self.when or self.when(case))


@dataclasses.dataclass
class Case:
    """A field that differs in the last step of a sequence, with all fields of both servers."""
    path: str
    sequence: object
    our_fields: dict
    their_fields: dict

    @property
    def ours(self):
        return self.our_fields.get(self.path)

    @property
    def theirs(self):
        return self.their_fields.get(self.path)

    def sent(self, pattern):
        """Whether the last step matches."""
        return re.search(pattern, str(self.sequence.steps[-1]))

    def ever_sent(self, pattern):
        return re.search(pattern, str(self.sequence.steps))


NO_REFERENCE = Deliberate("nats-server elected no leader", "", diverges=True)

DIFFERENCES = [
    Deliberate("The API level is 4", r"_nats\.level|api\.level"),
    Deliberate("An unused stream lists no deleted sequence 0", r"state\.(num_)?deleted$",
               lambda c: [0] in c.their_fields.values()),
    Deliberate("`up_to_seq` may lie beyond the end of a file stream, as of a memory stream", "",
               lambda c: c.sent("up_to_seq") and "404 No Results" in c.their_fields.values()),
]
