#!/usr/bin/env python3
"""Compares synchronous publishes with plain synced appends on the same volumes.

    journal_pace.py --url nats://HOST:PORT DIR [DIR ...]

Name one directory on the volume of each running server; the stream gets that many replicas. Each
round appends to plain files in all directories at once, starting a new file every 64 syncs, and
then publishes 128-byte messages one at a time. The stream JOURNAL_PACE is deleted at the end.
"""

import argparse
import json
import os
import statistics
import tempfile
import time
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

from kit import BusClient, request

STREAM = "JOURNAL_PACE"
SYNCS_PER_FILE = 64
MESSAGE_BYTES = 128
FLUSH_BYTES = 240  # a message with the journal's headers


def plain_rate(directory: str, files: int) -> float:
    """Synced appends per second."""
    with tempfile.TemporaryDirectory(dir=directory) as folder:
        began = time.monotonic()
        for number in range(files):
            with open(os.path.join(folder, str(number)), "wb", 0) as file:
                for _ in range(SYNCS_PER_FILE):
                    file.write(os.urandom(FLUSH_BYTES))
                    os.fdatasync(file.fileno())
        return files * SYNCS_PER_FILE / (time.monotonic() - began)


def publish_rate(client: BusClient, messages: int) -> float:
    began = time.monotonic()
    for _ in range(messages):
        request(client, STREAM, os.urandom(MESSAGE_BYTES))
    return messages / (time.monotonic() - began)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--url", required=True)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--messages", type=int, default=500, help="in each round")
    parser.add_argument("--files", type=int, default=4, help="plain files in each round")
    parser.add_argument("directories", nargs="+")
    options = parser.parse_args()
    replicas = len(options.directories)
    address = urllib.parse.urlparse(options.url)
    client = BusClient(address.port or 4222, host=address.hostname).sub("reply")
    request(client, f"$JS.API.STREAM.CREATE.{STREAM}",
            json.dumps({"name": STREAM, "num_replicas": replicas}).encode())
    ratios = []
    for number in range(1, options.rounds + 1):
        with ThreadPoolExecutor(replicas) as pool:
            plain = statistics.median(
                pool.map(plain_rate, options.directories, [options.files] * replicas))
        published = publish_rate(client, options.messages)
        ratios.append(published / plain)
        print(f"up to message {number * options.messages}: {published:.0f} publishes/s, "
              f"{plain:.0f} plain appends/s, ratio {ratios[-1]:.2f}", flush=True)
    request(client, f"$JS.API.STREAM.DELETE.{STREAM}")
    print(f"median ratio {statistics.median(ratios):.2f}")


if __name__ == "__main__":
    main()
