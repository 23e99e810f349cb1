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

    def test_alternates_are_compared_only_with_a_cluster(self):
        listed, single = trace('{"n":1,"alternates":[{"name":"S"}]}'), trace('{"n":1}')
        without_leader = [None]
        self.assertIsNotNone(first_difference(PUBLISH, listed, [single], [listed]))
        self.assertIsNone(first_difference(PUBLISH, listed, [without_leader], [single]))

    def test_an_event_is_missed_although_each_reference_names_it_differently(self):
        references = [[[Message(f"$JS.EVENT.X.JS_SRC_{name}", "$JS.EVENT.>", "", b"", b"")]]
                      for name in "ab"]
        self.assertIsNotNone(first_difference(PUBLISH, [[]], references))

    def test_a_purge_excuses_no_lost_or_altered_delivery(self):
        def delivery(number, payload):
            return Message("s.a", "pull1", f"$JS.ACK.S.C.1.{number}.{number}.TIME.0", b"", payload)

        pull = sequence.Step([sequence.api("CONSUMER.MSG.NEXT.S.C", "1")])
        purge = sequence.Step([sequence.api("STREAM.PURGE.S", {"filter": "s.other"})])
        steps = sequence.Sequence(1, [{}, {}], [pull, purge, pull])
        before = [[delivery(1, b"one")], []]
        right = [*before, [delivery(2, b"two")]]
        for last in ([], [delivery(2, b"wrong")]):
            difference = first_difference(steps, [*before, last], [right])
            self.assertTrue(difference.fields and not difference.listed)

    def test_a_rule_allows_only_the_value_that_it_predicts(self):
        def level(value):
            return trace(f'{{"api":{{"level":{value}}}}}')

        self.assertIsNone(first_difference(PUBLISH, level(4), [level(5)]))
        self.assertFalse(first_difference(PUBLISH, level(3), [level(5)]).listed)

    def test_a_seed_determines_its_sequence(self):
        sequence.load_operations()
        self.assertEqual(sequence.generate(7), sequence.generate(7))
        self.assertNotEqual(sequence.generate(7).steps, sequence.generate(8).steps)

    def test_the_manual_lists_every_deliberate_difference(self):
        here = pathlib.Path(__file__).resolve().parent
        pages = (here.parents[1] / "docs/compatibility.md", here / "differences.md")
        manual = "".join(page.read_text() for page in pages)
        self.assertEqual([each.reason for each in DIFFERENCES if each.reason not in manual], [])


if __name__ == "__main__":
    unittest.main()
