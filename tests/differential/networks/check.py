"""Plays a generated network on Rubus and on nats-server, and judges each count of copies.

A count passes if the model predicts it or nats-server gives it too. A probe that fails is
published again, and only a second failure is reported.
"""

import collections
import contextlib
import shutil

from deployment import sp

from .layout import ROUNDS, Network
from .prediction import Prediction
from .run import Circling, Run

CYCLES_PER_TENANT = 4


def batches_of(network):
    """(round, {key: prediction}). Cycles come last, because one that never ends spoils the rest."""
    for round_number in range(ROUNDS):
        plain, cycles = {}, {}
        for tenant in network.tenants:
            plan = tenant.plans[round_number]
            probes = [(f"{tenant.number}.{round_number}.{index}", Prediction(tenant, plan, each))
                      for index, each in enumerate(plan.probes)]
            plain |= {key: each for key, each in probes if not each.has_cycle}
            cycles |= [pair for pair in probes if pair[1].has_cycle][:CYCLES_PER_TENANT]
        yield round_number, plain
    yield ROUNDS - 1, cycles


def mispredicted(prediction, copies):
    return {receiver for receiver in {*prediction.most, *copies}
            if not prediction.allows(receiver, copies[receiver])}


class Check:
    def __init__(self, options, seed):
        self.options, self.network = options, Network(seed, options.tenant)
        self.batches = list(batches_of(self.network))
        self.control = {}  # key: nats-server's copies
        self.findings = collections.defaultdict(list)  # signature: [(path length, text)]
        self.counts = collections.Counter()
        self.playing = None

    def play(self, binary, judge):
        self.playing = binary
        with Run(binary, self.network) as run:
            current = None
            for round_number, predictions in self.batches:
                if round_number != current:
                    run.configure(round_number, shards=1 + (self.network.seed % 4 == 0))
                    run.start() if current is None else run.reload()
                    run.wait_connected()
                    if current is None:
                        run.create_streams()
                    run.subscribe(current := round_number)
                try:
                    run.publish({key: each.probe for key, each in predictions.items()})
                    judge(run, predictions)
                except Circling as error:
                    key = error.args[0] and error.args[0].removesuffix(".again")
                    raise Circling(key, predictions.get(key)) from None

    def record_control(self, run, predictions):
        for key, prediction in predictions.items():
            self.control[key] = run.copies[key]
            for receiver in mispredicted(prediction, run.copies[key]):
                self.counts["where nats-server differs from the model"] += 1
                if self.options.verbose:
                    self.note("(nats-server only) ", key, prediction, receiver, None)

    def failures(self, key, prediction, copies):
        control = self.control.get(key)
        return {receiver for receiver in mispredicted(prediction, copies)
                if control is None or control[receiver] != copies[receiver]}

    def judge(self, run, predictions):
        suspects = {}
        for key, prediction in predictions.items():
            self.counts["messages"] += 1
            self.counts["copies"] += run.copies[key].total()
            if self.failures(key, prediction, run.copies[key]):
                suspects[key] = prediction
        if not suspects:
            return
        run.publish({key + ".again": each.probe for key, each in suspects.items()})
        for key, prediction in suspects.items():
            copies = run.copies[key + ".again"]
            failures = self.failures(key, prediction, copies)
            self.counts["not reproduced"] += not failures
            # An answer or a worker's copy is usually wrong because an earlier copy is.
            for receiver in [each for each in failures if " of " not in each] or failures:
                self.note("", key, prediction, receiver, copies[receiver])
        if self.options.output and self.findings:
            folder = self.options.output / f"network-{self.network.seed}"
            folder.mkdir(parents=True, exist_ok=True)
            for name, nodes in run.sites.items():
                shutil.copy(nodes[0].file, folder / f"{name}-round{key.split('.')[1]}.conf")

    def note(self, prefix, key, prediction, receiver, count):
        control = self.control[key][receiver] if key in self.control else "no result"
        path, wanted = prediction.paths.get(receiver, ()), prediction.most[receiver]
        probe, plan = prediction.probe, prediction.plan
        kind = "API answer" if probe.subject[0] == "$" else receiver.split("-")[0].split(" ")[0]
        way = " > ".join(step for step, _ in path[-2:]) or ("direct" if wanted else "no path")
        amount = "too many" if (control if count is None else count) > wanted else "too few"
        places = [f"{each.pattern} on {each.site}{each.server}" for each in plan.subscribers
                  if receiver.endswith(each.name)]
        rules = [f"{each.site}: {each.kind} {each.source} {each.pattern} -> {each.target} "
                 f"{each.renamed}" for each in plan.imports]
        rules += [f"{each.site}: mapping in {each.account} {each.pattern} -> {each.renamed}"
                  for each in plan.mappings]
        tenant, round_number, _ = key.split(".")
        self.findings[f"{prefix}{kind}, {amount}: {way}"].append((
            len(path) + len(rules) / 100,
            f"  --seed {self.network.seed} --tenant {tenant}, round {round_number}: "
            f"{self.network}\n"
            f"  {probe.account} {'asks' if probe.is_request else 'publishes'} {probe.subject} on "
            f"{probe.site}{probe.server}{''.join(f', {a} {b}' for a, b in path)}\n"
            f"  {receiver} {places or ''}: Rubus {count}, nats-server {control}, model "
            f"{prediction.least[receiver]} to {wanted}\n"
            f"  links {' '.join('/'.join(each) for each in plan.links)}; {'; '.join(rules)}\n"))

    def run(self):
        with contextlib.suppress(Circling):  # the model alone then judges the remaining probes
            self.play(self.options.reference, self.record_control)
        try:
            self.play(self.options.server, self.judge)
        except Circling as error:
            key, prediction = error.args
            if prediction:
                receiver = max(prediction.paths, key=prediction.most.get)
                self.note("CIRCLES: ", key, prediction, receiver, float("inf"))
            else:
                self.findings["CIRCLES"].append((0, f"  --seed {self.network.seed}\n"))


def check_seed(options, seed):
    sp.PORT_FIRST, sp.PORT_LAST = 26000, 31999
    check = Check(options, seed)
    try:
        check.run()
    except (AssertionError, OSError, KeyError) as error:
        text = f"  --seed {seed}: {check.network}\n  {check.playing}: {error!r}\n"
        check.findings["FAILED"].append((0, text.replace("\\n", "\n")))
    sp.release_ports()
    return check.findings, check.counts


def report(results, examples_max):
    """Prints the simplest example of each kind of difference, and returns the number of kinds."""
    findings, counts = collections.defaultdict(list), collections.Counter()
    for found, counted in results:
        counts.update(counted)
        for signature, examples in found.items():
            findings[signature] += examples
    for index, signature in enumerate(sorted(findings, key=lambda each: min(findings[each]))):
        example = min(findings[signature])[1]
        is_shown = index < examples_max or "CIRCLES" in signature
        print(f"{signature} ({len(findings[signature])} like it)"
              + ("\n" + example if is_shown else example.split(":")[0]))
    print(f"networks: {len(results)} seeds, "
          + ", ".join(f"{count} {what}" for what, count in counts.items()), flush=True)
    return sum(not each.startswith("(") for each in findings)
