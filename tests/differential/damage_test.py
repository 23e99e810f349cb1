#!/usr/bin/env python3
"""Damages one delivery at a time in recorded runs, and expects the comparison to report it.

With `--record RUBUS NATS_SERVER` it records the runs again.
"""

import dataclasses
import json
import lzma
import pathlib
import sys
import unittest

import deployment
import sequence
import transcript
from bus_client import Message
from compare import first_difference
from fields import fields_of
from model.account import predict
from search import QUIET_S, Search

RECORDING = pathlib.Path(__file__).with_name("recorded_runs.json.xz")
SEEDS, THEMES = range(1, 251), ("consumers", "priority", "backups", "kv")
RUNS_OF_EACH_KIND = 20  # that diverge from nats-server, and that do not; those with most deliveries


def record(server, reference):
    sequence.load_operations()
    search = Search(server, reference, deployment.TOPOLOGIES["single"])
    sequences = [sequence.generate(seed, THEMES) for seed in SEEDS]
    kinds: dict = {True: [], False: []}
    played = search.traces(search.sides, sequences, QUIET_S)
    for each, traces in zip(sequences, played, strict=True):
        difference = first_difference(each, traces[0], traces[1:2], traces[2:])
        if not difference or difference.listed:
            kinds[bool(difference)].append((dataclasses.asdict(each), traces))
    runs = [run for kind in kinds.values()
            for run in sorted(kind, key=lambda run: -str(run[1][0]).count("reply='$JS.ACK."))
            [:RUNS_OF_EACH_KIND]]
    RECORDING.write_bytes(lzma.compress(
        json.dumps(runs, default=lambda data: data.decode("latin-1")).encode()))


def recorded_runs():
    """Each is a sequence and its traces: of Rubus, of nats-server, and of an undisturbed one."""
    def message(subject, sid, reply, *data):
        return Message(subject, sid, reply, *(each.encode("latin-1") for each in data))

    return [(transcript.sequence_of(fields),
             *([[message(*each) for each in step] for step in trace] for trace in traces))
            for fields, traces in json.loads(lzma.decompress(RECORDING.read_bytes()))]


def is_reported(steps, *traces):
    difference = first_difference(steps, traces[0], traces[1:2], traces[2:])
    return bool(difference) and not difference.listed


class Damage(unittest.TestCase):
    runs: list

    @classmethod
    def setUpClass(cls):
        cls.runs = recorded_runs()

    def assert_reported(self, damage, percent_missed_max):
        """`damage` returns the messages that replace a delivery."""
        count, missed = 0, []
        for steps, ours, *references in self.runs:
            for index, messages in enumerate(ours):
                for at, each in enumerate(messages):
                    if each.reply.startswith("$JS.ACK."):
                        count += 1
                        damaged = [*messages[:at], *damage(each), *messages[at + 1:]]
                        if not is_reported(steps, [*ours[:index], damaged, *ours[index + 1:]],
                                           *references):
                            missed.append((steps.seed, index, each.reply))
        print(f"{self.id()}: {len(missed)} of {count} passed")
        self.assertGreaterEqual(count, 300)
        self.assertLessEqual(100 * len(missed), percent_missed_max * count, missed)

    def test_the_undamaged_runs_pass_and_many_diverge(self):
        results = [first_difference(steps, ours, [theirs], [undisturbed])
                   for steps, ours, theirs, undisturbed in self.runs]
        self.assertEqual([each.fields for each in results if each and not each.listed], [])
        self.assertGreaterEqual(sum(map(bool, results)), 15)

    def test_the_model_predicts_every_step_of_the_undamaged_runs(self):
        for steps, ours, *_ in self.runs:
            for step, messages, prediction in zip(steps.steps, ours, predict(steps, ours),
                                                  strict=True):
                self.assertEqual(prediction.contradicted_by(fields_of(step, messages)), [])

    def test_every_wrong_payload_is_reported(self):
        self.assert_reported(lambda each: [each._replace(payload=each.payload + b"!")], 0)

    def test_lost_deliveries_are_reported(self):
        self.assert_reported(lambda each: [], 2)

    def test_repeated_deliveries_are_reported(self):
        self.assert_reported(lambda each: [each, each], 2)


if __name__ == "__main__":
    if sys.argv[1:2] == ["--record"]:
        record(*sys.argv[2:])
    else:
        unittest.main()
