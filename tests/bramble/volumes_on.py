#!/usr/bin/env python3
"""Repeats the chapter "volumes on" with new claims, because scheduling them is prone to races.

Usage: volumes_on.py --server PATH [--passes N]
"""

import argparse

from bramble import CORE, NAMESPACE, STREAMS, Story
from kubelet import bramble, pods_of


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--server", required=True)
    parser.add_argument("--passes", type=int, default=20)
    options = parser.parse_args()
    with bramble(NAMESPACE, options.server) as (plane, kubelet):
        story = Story(plane, kubelet)
        plane.restrict()
        for number in range(1, options.passes + 1):
            story.upgrade(CORE)
            story.settle(pods_of("-mem"), "a release without volumes")
            story.start_traffic()
            print(f"pass {number}: ", end="")
            story.volumes_on(STREAMS)
            story.client.kill()
            story.helm("uninstall", "nats")
            plane.kubectl("delete", "pvc", "--all")
            story.settle([], "an empty namespace")


if __name__ == "__main__":
    main()
