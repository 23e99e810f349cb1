"""Finds the first difference of a trace from nats-server's that no rule predicts."""

import dataclasses
import re

from deliberate import DIFFERENCES, NO_REFERENCE
from fields import ABSENT, fields_of
from model.client import UNKNOWN
from rule import Case, History, Scope

CLUSTER_ONLY = re.compile(r"\.cluster\.|\.alternates\.|LEADER_ELECTED|num_replicas")
API_COUNTS = re.compile(r"api\.(total|errors)")


@dataclasses.dataclass
class Difference:
    sequence: object  # cut after the step that differs
    fields: dict  # path: (Rubus, expected)
    trace: list  # of Rubus
    listed: object = None  # the rule that explains it; the rest of the sequence was right too
    reference: str = "nats-server"  # or the model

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


def counts_probes(case):
    """The player polls a cluster for leaders, a different number of times in each run."""
    return (API_COUNTS.search(case.path) and case.is_cluster() and
            case.after("'(step_down|restart)'"))


def created_memory_stream(messages):
    """The reply decides, because a request for one may be refused."""
    return any(b'"storage":"memory"' in each.payload for each in messages)


def unexplained(history, ours, theirs):
    """The differing fields that no rule predicts, apart from the rules that diverge."""
    cases = [Case(path, history, ours, theirs) for path in ours | theirs
             if ours.get(path, ABSENT) != theirs.get(path, ABSENT)]
    rules = {case.path: [each for each in DIFFERENCES if not each.diverges and each.covers(case)]
             for case in cases}
    decided = {case.message for case in cases if any(r.decides_message for r in rules[case.path])}
    return [case for case in cases if not rules[case.path] and not counts_probes(case) and (
        case.message not in decided or case.path in history.prediction.contradicted_by(ours))]


def compare_step(history, ours, others):
    """The unexplained fields: those whose value no reference has, and all that the first lacks."""
    first = cases = None
    for theirs, is_undisturbed in others:
        def applies(case, is_undisturbed=is_undisturbed):
            return not (is_undisturbed and CLUSTER_ONLY.search(case.path))
        found = unexplained(history, ours, theirs)
        if first is None:
            first = cases = list(filter(applies, found))
        paths = {case.path for case in found}
        cases = [case for case in cases if case.path in paths or not applies(case)]
        if not cases:
            return [], []
    return sorted(cases, key=lambda case: not case.path.endswith(("err_code", "status"))), first


def diverging_rule(cases, scope):
    """The rule of the smallest wider scope that predicts one of these fields."""
    if any(case.path.endswith("cluster.leader") and case.theirs is None and
           case.path.replace("leader", "name") in case.their_fields for case in cases):
        return NO_REFERENCE
    return min((each for each in DIFFERENCES if each.diverges > scope and
                any(map(each.covers, cases))), key=lambda each: each.diverges, default=None)


def explain(history, cases, evidence):
    """Widens the scope as far as the rules allow. Returns the first rule, and what remains."""
    first = None
    while True:
        if rule := diverging_rule(evidence, history.scope):
            history.diverged, first = rule.diverges, first or rule
        if history.scope == Scope.EVERYTHING:
            return first, []
        if history.scope == Scope.CONSUMERS:
            cases = [case for case in cases if history.prediction.value(case.path) == UNKNOWN]
        if not rule:
            return first, cases


def against_the_model(history, ours):
    """Deliveries are always checked, since nats-server may lose the same one."""
    return {path: (ours.get(path, ABSENT), history.prediction.value(path))
            for path in history.prediction.contradicted_by(ours)
            if history.diverged or path.endswith(".ack")}


def first_difference(sequence, trace, references, undisturbed=(), imports=False):
    """Compares with runs of nats-server in the same topology and on one undisturbed server.

    Returns the first unlisted difference, or else the first listed one that diverges, or None.
    """
    runs = [(each, False) for each in references] + [(each, True) for each in undisturbed]
    history, listed = History(sequence, trace, imports), None
    for index, step in enumerate(sequence.steps):
        played = dataclasses.replace(sequence, steps=sequence.steps[:index + 1])
        if trace[index] is None:
            return Difference(played, {"leader": (ABSENT, "elected")}, trace)
        history.advance()
        if step.event == "restart" and created_memory_stream(trace[0]):
            runs = [run for run in runs if not run[1]]  # this restart has to be visible
        runs = [run for run in runs if run[0][index] is not None]
        if not runs:
            history.diverged = Scope.EVERYTHING
            listed = listed or Difference(played, {}, trace, NO_REFERENCE)
        ours = fields_of(step, trace[index])
        if history.scope < Scope.EVERYTHING and trace[index] != runs[0][0][index]:
            rule, cases = explain(history, *compare_step(
                history, ours,
                ((fields_of(step, run[index]), is_undisturbed) for run, is_undisturbed in runs)))
            if cases:
                return Difference(played, {
                    case.path: (case.our_fields.get(case.path, ABSENT),
                                case.their_fields.get(case.path, ABSENT)) for case in cases}, trace)
            listed = listed or rule and Difference(played, {}, trace, rule)
        if wrong := against_the_model(history, ours):
            return Difference(played, wrong, trace, reference="the model")
    return listed
