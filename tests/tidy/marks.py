"""Every coverage mark of engine/base/reached.h is set by the product and checked by something."""

import re
from collections.abc import Iterator

from tree import PURE_FOLDERS, Finding, Tree, line_of

HEADER = "engine/base/reached.h"


def _named(texts: list[str]) -> list[str]:
    return re.findall(r"\bReached::(\w+)", "\n".join(texts))


def _named_within(tree: Tree, folders: tuple[str, ...], pattern: str) -> list[str]:
    return _named([text for path in tree.cpp(folders)
                   for text in re.findall(pattern, tree.code(path))])


def check(tree: Tree) -> Iterator[Finding]:
    code = tree.code(HEADER) if tree.has(HEADER) else ""
    if not (enum := re.search(r"enum class Reached\b[^{]*\{([^}]+)\}", code)):
        yield Finding(HEADER, 1, "mark", "no enum Reached, so this rule would check nothing")
        return
    listed = _named([code])
    marked = _named_within(tree, PURE_FOLDERS, r"\bmark\([^;]*")
    # `rubus-sim run --all-marks` requires every listed mark except these.
    exempt = _named_within(tree, ("sim",), r"\bbool is_out_of_reach\([^}]*")
    asserted = _named_within(tree, ("tests",), r"\b(?:EXPECT|ASSERT)_\w+\([^;]*")
    for position, match in enumerate(re.finditer(r"\w+", enum[1])):
        name, line = match[0], line_of(code, enum.start(1) + match.start())
        if name not in marked:
            yield Finding(HEADER, line, "mark", f"no code sets '{name}'")
        if listed[position:position + 1] != [name]:
            yield Finding(HEADER, line, "mark", f"'{name}' is not at its position in reached_names")
        if name in exempt and name not in asserted:
            yield Finding(HEADER, line, "mark", f"neither the simulator nor a test checks '{name}'")
