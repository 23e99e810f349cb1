#!/usr/bin/env python3
"""Every normative statement has a case or an exception, and statements.tsv lists them.

With --write, regenerates statements.tsv.
"""

import sys
from pathlib import Path

from case import load
from packets import V3, V5

# The last statement of each section. Numbers start at 1, but MQTT 5 has no 2.2.1-1.
SECTIONS = {
    V3: """1.5.3-3 2.2.2-2 2.3.1-7 3.1.0-2 3.1.2-24 3.1.3-11 3.1.4-5 3.2.0-1 3.2.2-6 3.3.1-12
        3.3.2-3 3.3.4-1 3.3.5-2 3.6.1-1 3.8.1-1 3.8.3-4 3.8.4-6 3.9.3-2 3.10.1-1 3.10.3-2 3.10.4-6
        3.12.4-1 3.14.1-1 3.14.4-3 4.1.0-2 4.3.1-1 4.3.2-2 4.3.3-2 4.4.0-1 4.5.0-2 4.6.0-6 4.7.1-3
        4.7.2-1 4.7.3-4 4.8.0-2 6.0.0-4 7.0.0-2 7.1.1-1 7.1.2-1""",
    V5: """1.5.4-3 1.5.5-1 1.5.7-1 2.1.3-1 2.2.1-6 2.2.2-1 3.1.0-2 3.1.2-30 3.1.3-12 3.1.4-6 3.2.0-2
        3.2.2-22 3.3.1-13 3.3.2-20 3.3.4-10 3.4.2-3 3.5.2-3 3.6.1-1 3.6.2-3 3.7.2-3 3.8.1-1 3.8.3-5
        3.8.4-8 3.9.2-2 3.9.3-2 3.10.1-1 3.10.3-2 3.10.4-6 3.11.2-2 3.11.3-2 3.12.4-1 3.14.0-1
        3.14.1-1 3.14.2-4 3.14.4-3 3.15.1-1 3.15.2-3 4.1.0-2 4.2.0-1 4.3.1-1 4.3.2-5 4.3.3-13
        4.4.0-2 4.5.0-2 4.6.0-6 4.7.0-1 4.7.1-2 4.7.2-1 4.7.3-4 4.8.2-6 4.9.0-3 4.12.0-7 4.12.1-2
        4.13.1-1 4.13.2-1 6.0.0-4""",
}
EXCEPTIONS = [
    (V3, "2.3.1-2 2.3.1-3 3.1.2-23 3.14.4-1 3.14.4-2 4.5.0-2 6.0.0-3 7.1.2-1",
     "Applies only to clients."),
    (V3, "7.0.0-1", "Not applicable: Rubus opens no MQTT connections."),
    (V5, "3.1.2-20 3.1.2-30 3.2.2-4 3.2.2-5 3.2.2-11 3.2.2-14 3.2.2-18 3.3.2-10 3.3.4-7 3.3.4-8 "
         "4.5.0-2 4.6.0-1 4.6.0-2 4.6.0-3 4.6.0-4 4.12.0-3 4.12.1-1 6.0.0-3",
     "Applies only to clients."),
    (V5, "3.2.2-9 3.2.2-10 3.2.2-12 3.2.2-13",
     "Not applicable: Rubus supports every QoS and retained messages."),
    (V5, "3.3.4-5", "Not applicable: overlapping subscriptions receive one copy."),
    (V5, "3.15.2-1 3.15.2-2 3.15.2-3 4.12.0-2 4.12.0-5 4.12.1-2",
     "Not applicable: Rubus offers no enhanced authentication method."),
    (V3, "3.1.2-5 4.5.0-1", "Exception: a session with a full queue misses new messages."),
    (V5, "4.5.0-1", "Exception: a session with a full queue misses new messages."),
    (V3, "3.1.2-8", "Exception: no will if the server died and the client returns in time."),
    (V5, "3.1.2-8", "Exception: no will if the server died and the client returns in time."),
]


def table():
    evidence = {(version, f"{section}-{number}"): []
                for version, sections in SECTIONS.items()
                for section, last in (word.split("-") for word in sections.split())
                for number in range(1, int(last) + 1)}
    del evidence[V5, "2.2.1-1"]
    for case in load("conformance") + load("system"):
        for statement in case.statements:
            evidence[case.version, statement].append(case.name.split(":")[0])
    for version, statements, reason in EXCEPTIONS:
        for statement in statements.split():
            evidence[version, statement].append(reason)
    if missing := [key for key, found in evidence.items() if not found]:
        sys.exit(f"no case or exception for (protocol level, statement): {missing}")
    return "Version\tStatement\tCases or exception\n" + "".join(
        f"{'5.0' if version == V5 else '3.1.1'}\tMQTT-{name}\t{'; '.join(dict.fromkeys(found))}\n"
        for (version, name), found in evidence.items())


if __name__ == "__main__":
    path = Path(__file__).with_name("statements.tsv")
    if sys.argv[1:] == ["--write"]:
        path.write_text(table())
    elif path.read_text() != table():
        sys.exit("statements.tsv is out of date; run statements_test.py --write")
