#!/usr/bin/env python3
"""Runs one suite of MQTT cases. Cases run concurrently, so that their timers overlap."""

import argparse
import contextlib
import functools
import re
import sys
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from brokers import Mosquitto, Rubus
from case import SUITES, Context, load
from packets import V5


def title(case):
    return f"{case.name}/{5 if case.version == V5 else 3}"


def run_case(options, broker, index, case):
    start, failure = time.monotonic(), ""
    with Context(options, broker, case.version, index) as context:
        try:
            case.function(context)
            assert not (context.broker and context.broker.crashed()), "a server has exited"
        except Exception as error:
            places = [f"    {Path(frame.filename).name}:{frame.lineno}: {frame.line}"
                      for frame in traceback.extract_tb(error.__traceback__)
                      if Path(frame.filename).parent.name in SUITES]
            logs = [context.broker.log_tails()] if context.broker is not broker else []
            failure = "\n".join(["", *places, f"    {type(error).__name__}: {error}", *logs])
    if failure or options.verbose:
        print(f"{'FAIL' if failure else 'ok'} {title(case)} "
              f"({time.monotonic() - start:.1f} s){failure}\n", end="", flush=True)
    return bool(failure)


def mosquitto_differs(case):
    lines = Path(__file__).with_name("mosquitto_differences.tsv").read_text().splitlines()
    return any(re.search(line.split("\t")[0], title(case)) for line in lines)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("suite", choices=SUITES)
    parser.add_argument("--server", required=True, help="a rubus or mosquitto binary")
    parser.add_argument("--nodes", type=int, default=1, help="system cases choose their own")
    parser.add_argument("--shards", type=int, default=1)
    parser.add_argument("--websocket", action="store_true", help="instead of TCP")
    parser.add_argument("-k", dest="pattern", default="", help="regular expression of case names")
    parser.add_argument("-v", dest="verbose", action="store_true", help="also list passed cases")
    options = parser.parse_args()
    options.is_mosquitto = Path(options.server).name == "mosquitto"
    cases = [(index, case) for index, case in enumerate(load(options.suite))
             if re.search(options.pattern, title(case))
             and not (options.is_mosquitto and not options.pattern and mosquitto_differs(case))]
    if not cases or (options.is_mosquitto and options.suite == "system"):
        parser.error("no case applies")
    with contextlib.ExitStack() as cleanup:
        broker = None
        if options.is_mosquitto:
            broker = Mosquitto(cleanup, options.server)
        elif options.suite != "system":
            broker = Rubus(cleanup, options.server, options.nodes, top=f"shards: {options.shards}",
                           mqtt="authorization { timeout: 30 }")
        with ThreadPoolExecutor(48 if options.suite == "conformance" else 8) as pool:
            failed = sum(pool.map(functools.partial(run_case, options, broker),
                                  *zip(*cases, strict=True)))
        if failed and broker:
            print(broker.log_tails())
    print(f"{len(cases) - failed} passed, {failed} failed")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
