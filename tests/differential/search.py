"""Finds differences in one topology, confirms them and shrinks them."""

import collections
import dataclasses
import functools
from concurrent.futures import ThreadPoolExecutor

from compare import first_difference
from deliberate import NO_REFERENCE
from deployment import UNDISTURBED, sp
from player import play

QUIET_S, CAREFUL_QUIET_S = 0.01, 0.06
COPIES = 3  # through each node, and on both shards


def chunks(items, size):
    return [items[start:start + size] for start in range(0, len(items), size)]


def without(sequence, indexes):
    steps = [step for index, step in enumerate(sequence.steps) if index not in indexes]
    return dataclasses.replace(sequence, steps=steps)


class Search:
    def __init__(self, server, reference, topology):
        self.topology = topology
        self.sides = [(server, topology), (reference, topology), (reference, UNDISTURBED)]
        self.difference = functools.partial(first_difference, imports=topology.imports)
        self.counts = collections.Counter()
        self.endings = collections.Counter()  # by the reason of the listed difference
        self.unconfirmed = []
        self.found = {}  # signature: Difference

    def traces(self, sides, sequences, quiet_s):
        """For each sequence, its trace on each side."""
        traces = []
        for batch in chunks(sequences, self.topology.batch_size):
            sp.release_ports()
            with ThreadPoolExecutor() as pool:
                runs = [pool.submit(play, *side, batch, quiet_s) for side in sides]
            traces += zip(*(run.result() for run in runs), strict=True)
        return traces

    def compare(self, sequences):
        """A Difference or None for each. Only those that differ need the second reference."""
        traces = self.traces(self.sides[:2], sequences, QUIET_S)
        results = [self.difference(sequence, ours, [theirs])
                   for sequence, (ours, theirs) in zip(sequences, traces, strict=True)]
        differing = [index for index, each in enumerate(results)
                     if each and each.listed is not NO_REFERENCE]
        second = self.traces(self.sides[2:], [sequences[index] for index in differing], QUIET_S)
        for index, (other,) in zip(differing, second, strict=True):
            ours, theirs = traces[index]
            results[index] = self.difference(sequences[index], ours, [theirs], [other])
        return results

    def reproduces(self, differences):
        """For each, whether Rubus again gives a result that no run of nats-server gives."""
        copies = [each.sequence for each in differences for _ in range(COPIES)]
        traces = chunks(self.traces(self.sides, copies, CAREFUL_QUIET_S), COPIES)
        for difference, runs in zip(differences, traces, strict=True):
            ours, theirs, others = zip(*runs, strict=True)
            again = [self.difference(difference.sequence, each, theirs, others) for each in ours]
            yield any(each and not each.listed and each.sequence == difference.sequence
                      for each in again)

    def run(self, sequences, confirms=True):
        suspects = collections.defaultdict(list)
        for batch in chunks(sequences, self.topology.batch_size):
            for sequence, difference in zip(batch, self.compare(batch), strict=True):
                self.counts["steps"] += len(
                    (difference.sequence if difference and difference.fields else sequence).steps)
                if difference and not difference.listed:
                    suspects[difference.signature].append(difference)
                else:
                    self.counts["finished by the model" if difference else "equal"] += 1
                    self.endings.update([difference.listed.reason] if difference else [])
        for group in suspects.values():
            group.sort(key=lambda each: len(each.sequence.steps))
        # The shortest of each kind first: if it reproduces, the others need no replay.
        for part in (slice(1), slice(1, None)):
            chosen = [each for signature, group in suspects.items() if signature not in self.found
                      for each in group[part]]
            verdicts = self.reproduces(chosen) if confirms else [True] * len(chosen)
            for difference, is_real in zip(chosen, verdicts, strict=True):
                if is_real:
                    self.found.setdefault(difference.signature, difference)
        for signature, group in suspects.items():
            self.counts["different" if signature in self.found else "not reproduced"] += len(group)
            self.unconfirmed += [] if signature in self.found else group
        return {signature: len(group) for signature, group in suspects.items()}

    def try_removals(self, originals, removals):
        """Plays each (signature, step indexes); yields those that keep the difference."""
        results = self.compare([without(originals[signature], indexes)
                                for signature, indexes in removals])
        for (signature, indexes), result in zip(removals, results, strict=True):
            if result and not result.listed and result.signature == signature:
                if len(result.sequence.steps) < len(self.found[signature].sequence.steps):
                    self.found[signature] = result
                yield signature, indexes

    def shrink(self, signatures):
        """Tries each step's removal alone, then ever more of the successful removals together."""
        while signatures:
            originals = {each: self.found[each].sequence for each in signatures}
            removable = collections.defaultdict(list)
            singles = [(signature, [index]) for signature, sequence in originals.items()
                       for index in reversed(range(len(sequence.steps) - 1))]
            for signature, indexes in self.try_removals(originals, singles):
                removable[signature] += indexes
            kept = list(self.try_removals(originals, [
                (signature, indexes[:count]) for signature, indexes in removable.items()
                for count in range(2, len(indexes) + 1)]))
            signatures = [signature for signature, indexes in removable.items()
                          if len(indexes) > 1 and (signature, indexes) not in kept]
