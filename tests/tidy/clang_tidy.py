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
HUGE_PAGES = {"GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"}  # fewer page faults while parsing


def translation_units(paths: list[str], build: Path) -> list[list[str]]:
    """Groups files, because parsing shared headers takes most of the time.

    Sources are grouped and ordered as in the unity build, x.h goes with x.cc, and the remaining
    headers of a folder go together.
    """
    sources = {path for path in paths if not path.endswith(".h")}
    units = []
    for group in sorted(build.glob("unity/*.cc")):
        members = re.findall(r'^#include "(.+\.cc)"', group.read_text(), re.M)
        if unit := [path for path in members if path in sources]:
            units.append(unit)
            sources -= set(unit)
    units += [[path] for path in sources]
    by_stem = {os.path.splitext(path)[0]: unit for unit in units for path in unit}
    by_folder: dict[str, list[str]] = {}
    for header in sorted(path for path in paths if path.endswith(".h")):
        unit = by_stem.get(header[:-2]) or by_folder.setdefault(os.path.dirname(header), [])
        unit.append(header)
    return sorted([*units, *by_folder.values()])


class ClangTidy:
    def __init__(self, tree: Tree, build: Path, cache: Path) -> None:
        self.tree, self.build, self.cache = tree, build, cache
        entries = json.loads((build / "compile_commands.json").read_text())
        self.commands = {os.path.relpath(each["file"], tree.root): each["command"]
                         for each in entries}
        self.version = subprocess.check_output([PROGRAM, "--version"], text=True)
        libgcc = subprocess.check_output(["c++", "-print-libgcc-file-name"], text=True)
        self.gcc = Path(libgcc.strip()).parent.resolve()
        cache.mkdir(parents=True, exist_ok=True)

    def flags(self, path: str) -> list[str]:
        """Preprocessor flags of the file, or of its nearest neighbour in the build."""
        nearest = max(self.commands, key=lambda other: len(os.path.commonprefix([path, other])))
        words = shlex.split(self.commands[nearest].replace("-isystem ", "-isystem"))
        language = ["-xc", "-std=c23"] if path.endswith(".c") else ["-xc++", "-std=c++23"]
        return [*language, f"--gcc-install-dir={self.gcc}", "-w", "-fsigned-char", *ANALYZER,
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

    def main_file(self, unit: list[str]) -> str:
        members = [path for path in unit if not path.endswith(".h")] or unit
        if len(members) == 1:
            return members[0]
        lines = [line for path in members
                 for line in re.findall(r"^#include .*", self.tree.text(path), re.M)]
        lines += [f'#include "{path}"' for path in members]
        # The static analyzer enters included sources only from a file with this prefix.
        main = self.build / f"UnifiedSource-{members[0].replace('/', '-')}.cc"
        main.write_text("\n".join(lines) + "\n")
        return str(main)

    def check(self, unit: list[str]) -> str:
        """The findings; empty if there are none."""
        command = [PROGRAM, "--quiet", "--warnings-as-errors=*", "--header-filter=.*",
                   "--line-filter=" + json.dumps([{"name": path} for path in unit]),
                   "--config-file=.clang-tidy", self.main_file(unit), "--", "-I.",
                   *self.flags(unit[0])]
        key = [self.version, shlex.join(command).replace(self.tree.root, "."),
               *map(self.tree.text, sorted(self.inputs(unit)))]
        stamp = self.cache / hashlib.sha256(json.dumps(key).encode()).hexdigest()
        if stamp.exists():
            return ""
        done = subprocess.run(command, cwd=self.tree.root, capture_output=True, text=True,
                              env=HUGE_PAGES | os.environ)
        if done.returncode != 0:
            return done.stdout or f"{unit[0]}: {PROGRAM} failed: {done.stderr}"
        stamp.touch()
        return ""
