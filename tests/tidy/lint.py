#!/usr/bin/env python3
"""Runs clang-tidy, ruff, shellcheck, oxlint, tsc and (outside tests/) mypy on files added after
7ccc37e.

lint_exempt.txt lists the older files, so that no Git history is needed.
"""

import argparse
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from clang_tidy import ClangTidy, translation_units
from tree import Tree, read_list

HERE = Path(__file__).resolve().parent
TOOLS = Path(os.environ.get("RUBUS_TOOLS") or Path.home() / ".cache/rubus")
LANGUAGES = {".cc": "c++", ".h": "c++", ".c": "c++", ".py": "python", ".sh": "shell",
             ".ts": "typescript"}


def exempt_files() -> set[str]:
    return {path for _, path in read_list(HERE / "lint_exempt.txt")}


def moved_exempt_files() -> set[str]:
    """The current paths of exempt files that have moved to another module."""
    moves = (line.split() for _, line in read_list(HERE / "lint_moved.txt"))
    exempt = exempt_files()
    return {new for old, new in moves if old in exempt and not (HERE.parents[1] / old).exists()}


def language_of(tree: Tree, path: str) -> str | None:
    if suffix := Path(path).suffix:
        return LANGUAGES.get(suffix)
    if os.access(tree.absolute(path), os.X_OK):
        if interpreter := re.match(r"#!.*\b(python3|bash|sh)\b", tree.text(path)):
            return "python" if interpreter[1] == "python3" else "shell"
    return None


def run(tree: Tree, command: list[str | Path], paths: list[str]) -> str:
    if not paths:
        return ""
    done = subprocess.run([*command, *paths], cwd=tree.root, capture_output=True, text=True)
    return f"{done.stdout}{done.stderr}{Path(command[0]).name} failed" if done.returncode else ""


def typescript_reports(tree: Tree, paths: list[str]) -> Iterator[str]:
    """tsc checks a copy of the console, beside the packages that the tree does not hold."""
    place = TOOLS / "console-linters"
    yield run(tree, [place / "node_modules/.bin/oxlint", "--deny-warnings", "--format=unix"], paths)
    with tempfile.TemporaryDirectory(dir=place) as scratch:
        copy = shutil.copytree(tree.absolute("io/console"), Path(scratch, "console"))
        yield run(tree, [place / "node_modules/.bin/tsc", "--project"], [str(copy)])


def reports(tree: Tree, paths: list[str], build: Path) -> Iterator[str]:
    """One text for each run of a linter; empty if the run was clean."""
    python, shell, cpp = ([path for path in paths if language_of(tree, path) == language]
                          for language in ("python", "shell", "c++"))
    yield run(tree, [TOOLS / "linters/bin/ruff", "check", "--no-cache", "--output-format=concise",
                     "--config", HERE / "ruff.toml"], python)
    yield run(tree, ["shellcheck", "--format=gcc", "--external-sources"], shell)
    if scripts := [path for path in paths if language_of(tree, path) == "typescript"]:
        yield from typescript_reports(tree, scripts)
    typed = [path for path in python if not path.startswith("tests/")]
    # One run for each folder, because scripts of different folders may share a module name.
    for folder in sorted({os.path.dirname(path) for path in typed}):
        yield run(tree, [TOOLS / "linters/bin/mypy", "--strict", "--allow-untyped-calls",
                         "--follow-imports=silent", "--ignore-missing-imports",
                         "--disable-error-code=import-untyped", "--scripts-are-modules",
                         "--cache-dir", build / "mypy"],
                  [path for path in typed if os.path.dirname(path) == folder])
    if cpp:
        checker = ClangTidy(tree, build, TOOLS / "clang-tidy-results")
        with ThreadPoolExecutor(int(os.environ.get("RUBUS_JOBS") or os.cpu_count() or 1)) as pool:
            yield from pool.map(checker.check, translation_units(cpp, build))


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev lint", description=__doc__)
    parser.add_argument("--root", default=HERE.parents[1], help="the tree to check")
    parser.add_argument("--build", default="build/dev", help="a configured build (%(default)s)")
    parser.add_argument("files", nargs="*", help="files or folders, relative to the root")
    options = parser.parse_args()
    tree = Tree(options.root)
    chosen = set()
    for name in options.files or ["."]:
        relative = os.path.relpath(tree.absolute(name), tree.root)
        if not (found := [path for path in tree.paths if Path(path).is_relative_to(relative)]):
            parser.error(f"no such file in the tree: {name}")
        chosen.update(path for path in found if language_of(tree, path))
    paths, failed = sorted(chosen - exempt_files() - moved_exempt_files()), False
    try:
        for report in filter(None, reports(tree, paths, Path(tree.root, options.build))):
            print(report, flush=True)
            failed = True
    except FileNotFoundError as error:
        parser.error(f"{error.filename} is missing; plain ./dev lint sets everything up")
    print(f"lint: {'FAILED' if failed else 'passed'}: {len(paths)} files checked, "
          f"{len(chosen) - len(paths)} older files skipped")
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
