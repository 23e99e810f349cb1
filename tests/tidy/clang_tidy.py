"""Runs clang-tidy with the flags of a configured build, and caches clean results.

A result is reused while the file, the project headers that it includes, its flags, .clang-tidy
and the tool are unchanged. The cache is shared by all clones.
"""

import hashlib
import json
import os
import re
import shlex
import subprocess
from pathlib import Path

from tree import Tree

PROGRAM = "clang-tidy-22"
# Deep path analysis costs many times as much as all other checks together.
ANALYZER = ["-Xclang", "-analyzer-config", "-Xclang", "mode=shallow,max-nodes=2000"]


def translation_units(paths: list[str]) -> list[list[str]]:
    """Groups x.h with x.cc, so that one run checks both. The first of a group is compiled."""
    units: dict[str, list[str]] = {}
    for path in sorted(paths):
        units.setdefault(os.path.splitext(path)[0], []).append(path)
    return list(units.values())


class ClangTidy:
    def __init__(self, tree: Tree, build: Path, cache: Path) -> None:
        self.tree, self.cache = tree, cache
        entries = json.loads((build / "compile_commands.json").read_text())
        self.commands = {os.path.relpath(each["file"], tree.root): each["command"]
                         for each in entries}
        self.version = subprocess.check_output([PROGRAM, "--version"], text=True)
        cache.mkdir(parents=True, exist_ok=True)

    def flags(self, path: str) -> list[str]:
        """Preprocessor flags of the file, or of its nearest neighbour in the build."""
        nearest = max(self.commands, key=lambda other: len(os.path.commonprefix([path, other])))
        words = shlex.split(self.commands[nearest].replace("-isystem ", "-isystem"))
        language = ["-xc", "-std=c11"] if path.endswith(".c") else ["-xc++", "-std=c++20"]
        return [*language, "-w", "-fsigned-char", *ANALYZER,
                *(word for word in words if word.startswith(("-D", "-I", "-isystem")))]

    def inputs(self, unit: list[str]) -> set[str]:
        found, pending = {".clang-tidy"}, list(unit)
        while pending:
            path = pending.pop()
            if path not in found and self.tree.has(path):
                found.add(path)
                for name in re.findall(r'^\s*#\s*include "(.+?)"', self.tree.text(path), re.M):
                    pending += [name, os.path.normpath(Path(path).parent / name)]
        return found

    def check(self, unit: list[str]) -> str:
        """The findings; empty if there are none."""
        command = [PROGRAM, "--quiet", "--warnings-as-errors=*", "--header-filter=.*",
                   "--line-filter=" + json.dumps([{"name": path} for path in unit]),
                   unit[0], "--", *self.flags(unit[0])]
        key = [self.version, shlex.join(command).replace(self.tree.root, "."),
               *map(self.tree.text, sorted(self.inputs(unit)))]
        stamp = self.cache / hashlib.sha256(json.dumps(key).encode()).hexdigest()
        if stamp.exists():
            return ""
        done = subprocess.run(command, cwd=self.tree.root, capture_output=True, text=True)
        if done.returncode != 0:
            return done.stdout or f"{unit[0]}: {PROGRAM} failed: {done.stderr}"
        stamp.touch()
        return ""
