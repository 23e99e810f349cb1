"""Only startup, migration and the log interface may ask whether a server is standalone (ADR 76)."""

import re
from collections.abc import Iterator

from tree import Finding, Tree, line_of

ALLOWED = (
    # The interface.
    "engine/jetstream/host/stream_log.h",
    "engine/jetstream/catalogue/feature_gate.cc",
    "engine/jetstream/jetstream.h",
    # Startup, and the restart after a storage fault.
    "engine/jetstream/jetstream_store.cc",
    # The parts of replies and pages that describe the cluster itself.
    "engine/jetstream/api/asset_info.cc",
    "engine/monitor/healthz.cc",
    "engine/monitor/meta_group.cc",
    "engine/monitor/raftz.cc",
    "engine/observer/raft_report.cc",
)

_POINTER = r"(?:\breplication_?\b(?:\(\))?|\bcontext_?(?:\(\))?\.(?:catalogue|groups)\b)"
_QUESTION = re.compile("|".join((
    rf"{_POINTER}\s*(?:[=!]=\s*nullptr|\?|&&|\|\|)",
    rf"(?:\bif \(|!)[\w.]*?{_POINTER}\)",
    rf"\*\s*(?:const\s+)?\w+\s*=\s*[\w.()]*?{_POINTER}[;)]",  # a copy that could be tested
    r"\bis_standalone\w*",
)))
_OPTION = re.compile(r"\bcluster\.enabled\b")


def check(tree: Tree) -> Iterator[Finding]:
    for path in tree.cpp(("engine",)):
        if path in ALLOWED:
            continue
        code = tree.code(path)
        matches = list(_QUESTION.finditer(code))
        if path.startswith("engine/jetstream/"):
            matches += _OPTION.finditer(code)
        for match in matches:
            yield Finding(path, line_of(code, match.start()), "mode",
                          "asks whether the server is standalone; ask StreamLog or MetaGroup")
