"""Groups the sources of each CMake target into unity translation units.

    group_sources.py TARGETS_FILE OUTPUT_FOLDER [--large] [--edits]

Each line of TARGETS_FILE is "target;source;source...". The output is one source per group, and
groups.cmake, which sets unity_sources_<target>.

Instantiating the templates of shared headers takes most of a file's compile time, and a group pays
for it once. A file joins a group only if it mentions no file-local name of the files before it,
so grouping cannot change which declaration a name refers to.

With --large, groups span folders: a full build is faster, and a rebuild of one file slower.
With --edits, a source that changed since the previous call leaves its group and stays outside, so
that further edits recompile only that file.
"""

import hashlib
import json
import os
import re
import sys
from dataclasses import dataclass
from functools import cache
from pathlib import Path

GROUP_LINES_MAX = 3500  # keeps the compiler under about 1 GiB
LARGE_GROUP_FILES_MAX = 40  # about 2 GiB; counts files, so that an edit rarely regroups them
EDITS_AT_ONCE_MAX = 8  # more is a checkout or a rebase
EDITED_FILES_MAX = 16  # each one outside a group slows the rebuild after a change to a header

TEXT = re.compile(
    r"""R"(\w*)\(.*?\)\1"|//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\\n])*"|(?<!\w)'(?:\\.[^']*|[^'\\])'""",
    re.S,
)
TYPE = re.compile(r"(?:struct|class|enum class|enum|concept|namespace) (\w+)")
DECLARATOR = re.compile(r"(?<![\w:])(\w+) ?[(={;\[]")


@dataclass
class Source:
    path: Path
    lines: int
    includes: list[str]
    local_names: set[str]
    mentioned: set[str]
    header_names: frozenset[str]
    stands_alone: bool


def declared_name(statement: str) -> str | None:
    if found := re.match(r"using [\w:]+::(\w+);", statement) or TYPE.match(statement):
        return found[1]
    count = 1
    while count:
        statement, count = re.subn(r"<[^<>;{]*>", " ", statement)
    found = DECLARATOR.search(statement)
    if not found or "(" in statement[: found.start()]:
        return None  # the definition of a member function
    return None if found[1].isupper() or found[1] == "static_assert" else found[1]


def local_names(original: list[str], code: list[str]) -> set[str]:
    """Relies on the tree's format: declarations at namespace scope start in the first column."""
    names, is_anonymous = set(), False
    for number, line in enumerate(code):
        line = re.sub(r"^\[\[.*?\]\] ", "", line)
        if original[number] in ("namespace {", "}  // namespace"):
            is_anonymous = original[number] == "namespace {"
        elif line[:1].isalpha() and not line.startswith("template"):
            is_local = re.match(r"(static|constexpr|const|using|struct|class|enum) ", line)
            if is_anonymous or is_local:
                names.add(declared_name(line + " ".join(code[number + 1 : number + 3])))
    return {name for name in names if name}


def without_text(text: str) -> str:
    return TEXT.sub(lambda found: " " + "\n" * found[0].count("\n"), text)


@cache
def header_names(path: Path) -> frozenset[str]:
    """The names that project headers declare at namespace scope, as seen from the given file."""
    if not path.exists():
        return frozenset()
    text = path.read_text(encoding="utf-8")
    lines = without_text(text).split("\n") if path.suffix == ".h" else []
    names = {declared_name(re.sub(r"^\[\[.*?\]\] ", "", line))
             for line in lines if re.match(r"[A-Za-z\[]", line)}
    included = re.findall(r'^#include "(.+)"', text, re.M)
    return frozenset(filter(None, names)).union(*(header_names(Path(each)) for each in included))


def read_source(path: Path) -> Source:
    text = path.read_text(encoding="utf-8")
    code = without_text(text)
    return Source(
        path=path,
        lines=text.count("\n"),
        includes=re.findall(r'^#include [<"][^>"]+[>"]', text, re.M),
        local_names=local_names(text.split("\n"), code.split("\n")),
        mentioned=set(re.findall(r"(?<![\w.])(?<!->)(?<!std::)[A-Za-z_]\w*", code)),
        header_names=header_names(path),
        # A function that a program may replace at link time needs its own archive member.
        stands_alone=bool(re.search(r"^(#define|#if|#pragma|.*void ensure_failed)", code, re.M)),
    )


def collides_with_headers(source: Source, other: Source) -> bool:
    return bool((source.local_names & other.header_names) - source.header_names)


def insert(group: list[Source], source: Source, is_large: bool) -> bool:
    """Puts the source at a position where it hides no name, if the group has one."""
    if source.stands_alone or group[0].stands_alone:
        return False
    if any(collides_with_headers(each, source) or collides_with_headers(source, each)
           for each in group):
        return False
    if (len(group) == LARGE_GROUP_FILES_MAX if is_large
            else source.lines + sum(each.lines for each in group) > GROUP_LINES_MAX):
        return False
    for at in range(len(group), -1, -1):
        if not any(each.local_names & source.mentioned for each in group[:at]) and not any(
            source.local_names & each.mentioned for each in group[at:]
        ):
            group.insert(at, source)
            return True
    return False


def make_groups(paths: list[Path], is_large: bool) -> list[list[Source]]:
    """Small groups of a big target stay within a folder, so that an edit regroups only that."""
    by_folder: dict[Path, list[list[Source]]] = {}
    for path in sorted(paths):
        source = read_source(path)
        folder = path.parent if len(paths) > 16 and not is_large else Path()
        groups = by_folder.setdefault(folder, [])
        if not any(insert(group, source, is_large) for group in groups):
            groups.append([source])
    return [group for groups in by_folder.values() for group in groups]


def write_if_changed(path: Path, lines: list[str]) -> None:
    text = "\n".join(lines) + "\n"
    if not path.exists() or path.read_text(encoding="utf-8") != text:
        path.write_text(text, encoding="utf-8")


def edited_sources(paths: set[str], state: Path) -> set[Path]:
    now = {path: hashlib.sha256(Path(path).read_bytes()).hexdigest() for path in sorted(paths)}
    before, edited = json.loads(state.read_text()) if state.exists() else (now, [])
    changed = [path for path in now if before.get(path, now[path]) != now[path]]
    if len(changed) <= EDITS_AT_ONCE_MAX:
        edited = list(dict.fromkeys(changed + edited))[:EDITED_FILES_MAX]
    state.write_text(json.dumps([now, edited]))
    return set(map(Path, edited))


def write_units(folder: Path, target: str, group: list[Source], edited: set[Path]) -> list[Path]:
    """Edited sources leave after the grouping, so that the other groups stay as they are."""
    first = min(each.path for each in group)
    members = [each for each in group if each.path not in edited]
    if len(members) <= 1:
        return [each.path for each in group]
    # All headers come first, so that no file-local name is visible in one.
    lines = list(dict.fromkeys(line for each in members for line in each.includes))
    lines += [f'#include "{os.path.relpath(each.path)}"' for each in members]
    path = folder / f"{target}-{first.parent.name}-{first.name}"
    write_if_changed(path, lines)
    return [path, *(each.path for each in group if each.path in edited)]


def main() -> None:
    targets, folder = Path(sys.argv[1]), Path(sys.argv[2])
    rows = [line.split(";") for line in targets.read_text(encoding="utf-8").splitlines()]
    edited: set[Path] = set()
    if "--edits" in sys.argv[3:]:
        edited = edited_sources({path for row in rows for path in row[1:]}, folder / "edits.json")
    settings = []
    for target, *sources in rows:
        groups = make_groups([Path(each) for each in sources], "--large" in sys.argv[3:])
        units = ";".join(str(unit) for group in groups
                         for unit in write_units(folder, target, group, edited))
        settings.append(f'set(unity_sources_{target} "{units}")')
    write_if_changed(folder / "groups.cmake", settings)
    for path in folder.glob("*.cc"):
        if not any(str(path) in setting for setting in settings):
            path.unlink()


if __name__ == "__main__":
    main()
