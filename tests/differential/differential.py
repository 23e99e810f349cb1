#!/usr/bin/env python3
"""Compares Rubus with nats-server on random JetStream operations and in generated networks.

With --sequences or --networks, only that part runs.
"""

import argparse
import multiprocessing
import os
import resource
import shutil
import sys
import tempfile
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

import sequence
import transcript
from deployment import TOPOLOGIES, sp
from networks import check
from search import Search

SEQUENCES, NETWORKS = 5000, 100


def parse_options():
    parser = argparse.ArgumentParser(prog="./dev differential", description=__doc__)
    add = parser.add_argument
    add("--server", default=os.environ.get("RUBUS"), help="the Rubus binary ($RUBUS)")
    add("--reference", default="nats-server", help="the nats-server binary")
    add("--sequences", type=int, help=f"in all topologies together ({SEQUENCES})")
    add("--networks", type=int, help=f"generated configurations ({NETWORKS})")
    add("--tenant", type=int, action="append", help="only this one in a network; may be repeated")
    add("--seed", type=int, default=1, help="of the first sequence and network (%(default)s)")
    add("--topology", action="append", choices=TOPOLOGIES, help="only this one; may be repeated")
    add("--theme", action="append", choices=sorted({each[2] for each in sequence.SETUPS}),
        help="only this one; may be repeated")
    add("--replay", type=Path, help="play the sequences of this file instead")
    add("--shrink", type=int, default=3, help="differences to shrink per topology (%(default)s)")
    add("--examples", type=int, default=12, help="network differences in full (%(default)s)")
    add("--no-confirm", action="store_true", help="report differences without reproducing them")
    add("--verbose", action="store_true", help="count the listed differences that diverged")
    add("--jobs", type=int, default=3, help="topologies or networks at once (%(default)s)")
    add("--output", type=Path, default=Path("build/differential"), help="folder for findings")
    options = parser.parse_args()
    for flag in ("server", "reference"):
        if not shutil.which(getattr(options, flag) or ""):
            parser.error(f"--{flag} needs an executable file")
    if any(each is not None and each < 1
           for each in (options.sequences, options.networks, options.jobs)):
        parser.error("--sequences, --networks and --jobs need a positive number")
    has_sequences = options.sequences or options.topology or options.theme or options.replay
    has_networks = options.networks or options.tenant
    if has_sequences or not has_networks:
        options.sequences = options.sequences or SEQUENCES
    if has_networks or not has_sequences:
        options.networks = options.networks or (1 if options.tenant else NETWORKS)
    return options


def run_topology(options, topology, seeds):
    sp.PORT_FIRST = 26000 + 1000 * list(TOPOLOGIES).index(topology.name)
    sp.PORT_LAST = sp.PORT_FIRST + 999
    sequences = (transcript.load(options.replay) if options.replay else
                 [sequence.generate(seed, options.theme) for seed in seeds])
    search = Search(options.server, options.reference, topology)
    try:
        frequency = search.run(sequences, not options.no_confirm)
    except (AssertionError, OSError) as error:
        print(f"{topology.name}: FAILED: {error!r}".replace("\\n", "\n"), flush=True)
        return 1
    signatures = sorted(search.found, key=frequency.get, reverse=True)
    search.shrink(signatures[:options.shrink])
    report = "".join(f"{topology.name}, seed {search.found[each].sequence.seed}, "
                     f"{frequency[each]} like it: {each}\n{transcript.describe(search.found[each])}"
                     for each in signatures)
    if signatures:
        options.output.mkdir(parents=True, exist_ok=True)
        path = options.output / f"{topology.name}.jsonl"
        transcript.save(path, [search.found[each].sequence for each in signatures])
        report += f"Replay with --topology {topology.name} --replay {path}\n"
    if options.verbose:
        report += "".join(f"{count:5} finished by the model: {reason}\n"
                          for reason, count in search.endings.most_common())
        report += "".join(f"not reproduced: seed {each.sequence.seed}, {each.signature}: "
                          f"{next(iter(each.fields.values()))}\n" for each in search.unconfirmed)
    counts = ", ".join(f"{count} {what}" for what, count in search.counts.items())
    print(f"{report}{topology.name}: {len(sequences)} sequences, {counts}", flush=True)
    return len(signatures)


def main():
    sequence.load_operations()
    options = parse_options()
    open_files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (open_files_max, open_files_max))
    if os.path.isdir("/dev/shm") and shutil.disk_usage("/dev/shm").free > 4 << 30:
        tempfile.tempdir = "/dev/shm"  # fsync is not under test
    topologies = [TOPOLOGIES[name] for name in dict.fromkeys(options.topology or TOPOLOGIES)]
    shares = sum(each.share for each in topologies)
    first, end = options.seed, options.seed + (options.sequences or 0)
    runs = []
    with ProcessPoolExecutor(options.jobs, multiprocessing.get_context("fork")) as pool:
        for topology in topologies if options.sequences else ():
            count = (end - first) * topology.share // shares
            runs.append(pool.submit(run_topology, options, topology, range(first, first + count)))
            first, shares = first + count, shares - topology.share
        networks = [pool.submit(check.check_seed, options, options.seed + index)
                    for index in range(options.networks or 0)]
    found = sum(run.result() for run in runs)
    if networks:
        found += check.report([each.result() for each in networks], options.examples)
    print(f"{found} unlisted differences; {sum(os.times()[:4]):.0f} CPU-seconds")
    return int(found > 0)


if __name__ == "__main__":
    sys.exit(main())
