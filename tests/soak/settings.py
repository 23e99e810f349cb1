"""Command-line options and workload sizes that the soak and the benchmark share."""

import argparse
import dataclasses
import os
import shutil
from pathlib import Path

from harness import MIB, ROOT
from volumes import KINDS, SeaweedVolumes


@dataclasses.dataclass(frozen=True)
class Sizes:
    volume_mib: int = 5120
    flood: int = 1_000_000
    asynchronous: int = 100_000
    synchronous: int = 4000
    single_publishes: int = 20_000
    object_mib: int = 100
    quiet_seconds: int = 60
    outage_seconds: int = 30


SHORT = Sizes(volume_mib=128, flood=20_000, asynchronous=2000, synchronous=40,
              single_publishes=1000, object_mib=8, quiet_seconds=10, outage_seconds=2)


def at_least(minimum):
    def number(text):
        if int(text) < minimum:
            raise argparse.ArgumentTypeError(f"must be at least {minimum}")
        return int(text)
    return number


def absolute(text):
    return Path(text).resolve()


def program(text):
    if not os.path.isfile(text) or not os.access(text, os.X_OK):
        raise argparse.ArgumentTypeError(f"{text} is not an executable file")
    return absolute(text)


def parser_for(command, description, phases):
    parser = argparse.ArgumentParser(prog=command, description=description, allow_abbrev=False)
    add = parser.add_argument
    add("--server", type=program, default=str(ROOT / "build/release/rubus"),
        help="the server binary (default: the release build)")
    add("--cpu", type=at_least(10), default=200, help="millicores per pod (%(default)s)")
    add("--memory", type=at_least(32), default=256, help="MiB per pod (%(default)s)")
    add("--disk", choices=KINDS, default="seaweedfs", help="kind of volume (%(default)s)")
    add("--seaweedfs", choices=SeaweedVolumes.FOLDERS, default="4.09",
        help="its release (%(default)s)")
    add("--seaweedfs-cpu", type=at_least(0), default=600, metavar="N",
        help="millicores for all of SeaweedFS; 0 is unlimited (%(default)s)")
    add("--volume", type=at_least(64),
        help=f"MiB per volume ({Sizes.volume_mib}; {SHORT.volume_mib} with --short)")
    add("--mount-flag", action="append", default=[], metavar="FLAG",
        help="a further flag for `weed mount`, as --mount-flag=-name=value; may be repeated")
    add("--short", action="store_true", help="small workloads, and no timing checks")
    add("--phases", nargs="+", choices=[phase.name for phase in phases], metavar="PHASE",
        help="run only these: %(choices)s")
    add("--debug", action="store_true", help="debug logs, which name every step above 4 ms")
    add("--logs", type=absolute, default=ROOT / "build/soak", help="folder for logs (build/soak)")
    add("--scratch", type=absolute, default="/var/tmp", help="folder for volumes (%(default)s)")
    parser.set_defaults(is_peer=False)
    return parser


def parse(parser):
    options = parser.parse_args()
    options.sizes = SHORT if options.short else Sizes()
    options.timing = not options.short
    if options.mount_flag and options.disk != "seaweedfs":
        parser.error("--mount-flag needs --disk seaweedfs")
    options.volume = options.volume or options.sizes.volume_mib
    # A SeaweedFS mount counts a whole minute's writes against its quota, deleted or not. Whether
    # the short form exceeded a small quota would depend on the speed of the machine.
    options.capacity = options.volume
    if options.short and options.disk == "seaweedfs" and not options.phases:
        options.capacity = max(options.volume, Sizes.volume_mib)
    needed = 8 * options.volume  # three volumes, deleted data that awaits a vacuum, and objects
    if not options.scratch.is_dir() or shutil.disk_usage(options.scratch).free < needed * MIB:
        parser.error(f"{options.scratch} must be a folder with {needed} MiB free; "
                     "change --scratch or lower --volume")
    return options


def describe(options):
    return (f"3 pods with {options.cpu}m CPU, {options.memory} MiB of memory and "
            f"{options.volume} MiB {options.disk} volumes")
