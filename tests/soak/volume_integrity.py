#!/usr/bin/env python3
"""Shows without Rubus whether a SeaweedFS mount keeps synced appends. Writers fill files as the
append-only journal does, and read them back. Exit status: 0 nothing lost, 1 lost, 77 not run."""

import argparse
import contextlib
import os
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import ROOT
from sandbox import Sandbox, run_isolated
from volumes import SeaweedVolumes

WRITERS = 32
APPENDS_PER_FILE = 64
BLOCK = b"x" * 4096


def lost_appends(path):
    with open(path, "xb", buffering=0) as file:
        for _ in range(APPENDS_PER_FILE):
            file.write(BLOCK)
            os.fdatasync(file.fileno())
    os.listdir(path.parent)  # an expired listing would hide the appends
    with open(path, "rb") as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        lost = sum(file.read(len(BLOCK)) != BLOCK for _ in range(APPENDS_PER_FILE))
    path.unlink()
    return lost


def write_files(folder, deadline):
    """The number of lost appends in each file."""
    folder.mkdir()
    lost = []
    while time.monotonic() < deadline:
        try:
            lost.append(lost_appends(folder / str(time.monotonic_ns())))
        except OSError as error:  # a reported failure is no silent loss
            print(error)
    assert lost, "a writer completed no file"
    return lost


def check(options):
    with contextlib.ExitStack() as cleanup:
        volumes = SeaweedVolumes(Sandbox(cleanup, ROOT / "build/soak"), 5120, 600,
                                 options.seaweedfs)
        volumes.mount_flags = [f"-metadataFlushSeconds={options.flush_seconds}"]
        volumes.attach(volume := volumes.create("files"))
        deadline = time.monotonic() + options.seconds
        with ThreadPoolExecutor(WRITERS) as pool:
            writers = [pool.submit(write_files, volume / str(number), deadline)
                       for number in range(WRITERS)]
        lost = [count for writer in writers for count in writer.result()]
    print(f"lost {sum(lost)} of {len(lost) * APPENDS_PER_FILE} synced appends")
    return int(any(lost))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=180, help="(%(default)s)")
    parser.add_argument("--flush-seconds", type=int, default=1,
                        help="between the mount's metadata flushes; 0: none (%(default)s)")
    parser.add_argument("--seaweedfs", choices=SeaweedVolumes.FOLDERS, default="4.09",
                        help="its release (%(default)s)")
    options = parser.parse_args()
    run_isolated(lambda: check(options), Path("/var/tmp"))


if __name__ == "__main__":
    main()
