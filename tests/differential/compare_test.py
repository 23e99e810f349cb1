"""The comparison reports real differences, and the manual lists the ones that it allows."""

import pathlib
import unittest

import deployment  # noqa: F401  (puts the cluster harness on the path)
import sequence
from bus_client import Message
from compare import first_difference
from deliberate import DIFFERENCES

PUBLISH = sequence.Sequence(1, [{}, {}], [sequence.Step([sequence.request("s.a")])])


def trace(*payloads):
    return [[Message("reply.1", "reply", "", b"", each.encode()) for each in payloads]]


class Comparison(unittest.TestCase):
    def test_wrong_missing_and_repeated_replies_differ(self):
        right = '{"seq":1}'
        for ours in (trace('{"seq":2}'), trace(), trace(right, right), [None]):
            difference = first_difference(PUBLISH, ours, [trace(right)])
            self.assertTrue(difference.fields and not difference.listed)

    def test_times_are_compared_only_with_the_zero_time(self):
        one, other, zero = (trace(f'{{"ts":"{year}-01-01T00:00:00Z"}}')
                            for year in ("2025", "2026", "0001"))
        self.assertIsNone(first_difference(PUBLISH, one, [other]))
        self.assertIsNotNone(first_difference(PUBLISH, zero, [other]))

    def test_a_single_server_excuses_no_cluster_field(self):
        ours = trace('{"seq":1}')
        self.assertIsNone(first_difference(PUBLISH, ours, [trace('{"seq":2}')], [ours]))
        clustered = trace('{"seq":1,"cluster":{"name":"C"}}')
        self.assertIsNotNone(first_difference(PUBLISH, ours, [clustered], [ours]))

    def test_an_event_is_missed_although_each_reference_names_it_differently(self):
        references = [[[Message(f"$JS.EVENT.X.JS_SRC_{name}", "$JS.EVENT.>", "", b"", b"")]]
                      for name in "ab"]
        self.assertIsNotNone(first_difference(PUBLISH, [[]], references))

    def test_a_seed_determines_its_sequence(self):
        sequence.load_operations()
        self.assertEqual(sequence.generate(7), sequence.generate(7))
        self.assertNotEqual(sequence.generate(7).steps, sequence.generate(8).steps)

    def test_the_manual_lists_every_deliberate_difference(self):
        manual = (pathlib.Path(__file__).resolve().parents[2] / "docs/compatibility.md").read_text()
        self.assertEqual([each.reason for each in DIFFERENCES if each.reason not in manual], [])


if __name__ == "__main__":
    unittest.main()
