"""Remembers which control tests passed. They run nats-server or Mosquitto, never Rubus."""

import hashlib
import json
import re
from functools import cache
from pathlib import Path

from jobs import Test

# C++ reaches a control test only as a program, which its command names.
UNREAD_SUFFIXES = {".cc", ".md", ".mutant", ".pyc", ".scn"}
RUBUS_PROGRAM = re.compile(r"/rubus[\w-]*($|[ ,])")


@cache
def digest(path: Path) -> str:
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def shared_inputs(root: Path) -> list[Path]:
    """Every file that a test may read without its command naming it."""
    paths = sorted(path for path in (root / "tests").rglob("*")
                   if path.suffix not in UNREAD_SUFFIXES and path.name != "CMakeLists.txt"
                   and (path.suffix != ".h" or "interop" in path.parts) and path.is_file())
    code = "\n".join(path.read_text() for path in paths if path.suffix == ".py")
    imported = set(re.findall(r"\w+_test\b", " ".join(re.findall(r"(?m)^.*\bimport\b.*", code))))
    return [path for path in paths if not path.name.endswith("_test.py") or path.stem in imported]


class ControlCache:
    def __init__(self, root: Path, tools: Path) -> None:
        self.root, self.folder = root, tools / "control-results"
        programs = [tools / "bin" / name for name in ("nats-server", "nats")]
        self.shared = [digest(path) for path in shared_inputs(root) + programs if path.exists()]

    def stamp(self, test: Test) -> Path | None:
        """None for a test that is never cached. Some control tests use Rubus as their client."""
        words = [*test.command, *test.environment]
        if ("control" not in test.labels or not test.command
                or any(map(RUBUS_PROGRAM.search, words))):
            return None
        files = [Path(test.folder, word.rpartition("=")[2]) for word in words]
        key = [[word.replace(str(self.root), ".") for word in words], self.shared,
               [digest(path) for path in files if path.is_file()]]
        return self.folder / hashlib.sha256(json.dumps(key).encode()).hexdigest()

    def has_passed(self, test: Test) -> bool:
        stamp = self.stamp(test)
        return stamp is not None and stamp.exists()

    def record_pass(self, test: Test) -> None:
        if stamp := self.stamp(test):
            self.folder.mkdir(parents=True, exist_ok=True)
            stamp.touch()
