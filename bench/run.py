#!/usr/bin/env python3
"""Runs one benchmark of whole servers and prints its tables: run.py NAME [OPTION...]

A benchmark is a module with add_options(parser), tables(options), and QUICK: the options for a run
that only shows that it works. options.binaries maps column names to servers.
"""

import argparse
import importlib
import resource
import sys

from kit import ROOT, TOOLS

BENCHMARKS = {
    "streams": "stream_rate", "key-value": "key_value", "backup": "backup_rate",
    "mirror": "mirror_rate", "mqtt": "mqtt_rate", "websocket": "websocket_rate",
    "login": "login_rate", "core": "core_rate", "idle": "many_streams", "failover": "failover",
    "ordered": "ordered_rate", "sensors": "sensors", "fsync": "sync_cost",
}


def main() -> None:
    if len(sys.argv) < 2 or sys.argv[1] not in BENCHMARKS:
        sys.exit(f"name one of: {' '.join(BENCHMARKS)}")
    name, *arguments = sys.argv[1:]
    module = importlib.import_module(BENCHMARKS[name])
    parser = argparse.ArgumentParser(prog=f"./dev bench {name}", description=module.__doc__)
    parser.add_argument("--server", default=str(ROOT / "build/release/rubus"))
    parser.add_argument("--peer", default=str(TOOLS / "bin/nats-server"))
    parser.add_argument("--runs", type=int, default=3, help="for each median (%(default)s)")
    parser.add_argument("--quick", action="store_true", help="tiny sizes; the figures mean nothing")
    module.add_options(parser)
    if parser.parse_args(arguments).quick:
        arguments = ["--runs=1", *module.QUICK, *arguments]
    options = parser.parse_args(arguments)
    for option, value in vars(options).items():
        if type(value) in (int, float) and not (value > 0 or option == "consumers" and value == 0):
            parser.error(f"--{option} must be positive")
    options.binaries = {"Rubus": options.server, "nats-server": options.peer}
    files = min(resource.getrlimit(resource.RLIMIT_NOFILE)[1], 1 << 20)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    for table in module.tables(options):
        print(table, flush=True)


if __name__ == "__main__":
    main()
