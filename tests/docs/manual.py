"""Reads sections, tables and examples from the manual, and string literals from the sources."""

import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FOLDERS = ("bench", "deploy", "docs", "engine", "fuzz", "io", "sim", "storage", "tests")


def read(path):
    return (ROOT / path).read_text(encoding="utf-8")


def pages():
    return [*ROOT.glob("*.md"), *(page for top in FOLDERS for page in (ROOT / top).rglob("*.md"))]


def section(path, title):
    """The text under a second-level heading."""
    _, heading, rest = read(path).partition(f"\n## {title}\n")
    assert heading, f"{path} has no section {title}"
    return rest.partition("\n## ")[0]


def prose(text):
    return re.sub(r"```.*?```", "", text, flags=re.S)


def examples(text, language):
    return re.findall(rf"```{language}\n(.*?)```", text, re.S)


def code_spans(text):
    return re.findall(r"`([^`]+)`", prose(text))


def rows(text):
    """The cells of each table row that starts with a code span."""
    return [[cell.strip() for cell in line.split("|")[1:-1]]
            for line in text.splitlines() if line.startswith("| `")]


def first_column(text):
    return {span for row in rows(text) for span in code_spans(row[0])}


def sources(*patterns):
    """The matching files as one text, with adjacent string literals joined."""
    paths = [path for pattern in patterns for path in sorted(ROOT.glob(pattern))]
    assert paths, f"no file matches {patterns}"
    return re.sub(r'"\n\s*"', "", "\n".join(map(read, paths)))
