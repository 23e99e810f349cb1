#!/usr/bin/env python3
"""Asks a server every request of a table of cases and fails where it answers otherwise.

Columns: endpoint (behind $JS.API.), body, and what matters of nats-server's answer: its config,
its error, or -. A fourth column says what Rubus answers instead; with --rubus it is what counts.
{a*300} stands for a run of one character. With --write the third column is written anew.
"""

import argparse
import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "process"))
import server_process as sp  # noqa: E402

RUN = re.compile(r"\{(.)\*(\d+)\}")


def member(answer, name):
    """`"name":{…}` as it stands in the text, or None."""
    begin = answer.find(f'"{name}":{{')
    if begin < 0:
        return None
    depth, in_text, at = 0, False, answer.index("{", begin)
    while True:
        byte = answer[at]
        if byte == "\\":
            at += 1
        elif byte == '"':
            in_text = not in_text
        elif not in_text and byte in "{}":
            depth += 1 if byte == "{" else -1
            if depth == 0:
                return answer[begin:at + 1]
        at += 1


def shown(answer):
    text = member(answer, "error") or member(answer, "config") or "-"
    text = re.sub(r'"_nats.ver":"[^"]*"', '"_nats.ver":"{version}"', text)
    text = re.sub(r'"_nats.level":"\d+"', '"_nats.level":"0"', text)
    # Go 1.26 also names the embedded struct.
    return text.replace("StreamConfigRequest.StreamConfig.", "StreamConfigRequest.").replace(
        ".StreamConfig.", ".")


def answers(server, rows):
    with sp.Workspace() as folder, sp.Server(
            server, ["-a", "127.0.0.1", "-p", "-1", "-js", "-sd", folder.path]) as running:
        with sp.Client(running.wait_ready().port) as client:
            for row in rows:
                endpoint, body = (RUN.sub(lambda run: run.group(1) * int(run.group(2)), text)
                                  for text in row[:2])
                (reply,) = client.replies("$JS.API." + endpoint, body)
                yield shown((reply.headers + reply.payload).decode())


def main():
    arguments = argparse.ArgumentParser()
    arguments.add_argument("--server", required=True)
    arguments.add_argument("--rubus", action="store_true")
    arguments.add_argument("--write", action="store_true")
    arguments.add_argument("table")
    given = arguments.parse_args()
    with open(given.table, encoding="utf-8") as file:
        lines = [line.rstrip("\n") for line in file]
    rows = [line.split("\t") for line in lines if line and not line.startswith("#")]
    differing = 0
    for row, real in zip(rows, answers(given.server, rows)):
        wanted = row[3] if given.rubus and len(row) > 3 else row[2]
        if wanted != real:
            differing += 1
            print(f"{row[0]} {row[1]}\n  table  {wanted}\n  server {real}")
            row[2] = real
    if given.write:
        rest = iter(rows)
        with open(given.table, "w", encoding="utf-8") as file:
            for line in lines:
                is_row = line and not line.startswith("#")
                file.write(("\t".join(next(rest)) if is_row else line) + "\n")
        return 0
    print(f"{len(rows)} cases, {differing} differ")
    return 1 if differing or not rows else 0


if __name__ == "__main__":
    sys.exit(main())
