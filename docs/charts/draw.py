#!/usr/bin/env python3
"""Draws each chart in the manual from the Markdown table that follows its image link.

The image's alternative text is the title, each table row is a group of bars, and each column after
the first is a series. An empty cell draws no bar.
"""

import re
from html import escape
from pathlib import Path

DOCS = Path(__file__).resolve().parent.parent
CHART = re.compile(r"^!\[(.+)\]\((charts/[\w-]+\.svg)\)\n\n((?:\|.*\n)+)", re.MULTILINE)
COLOURS = ("#a3195b", "#4c78a8", "#b4c7dc")
WIDTH, LEFT, BAR_WIDTH, BAR_HEIGHT = 760, 250, 420, 15
# Beyond this ratio between rows, a shared scale would make the smallest row unreadable.
SHARED_SCALE_RATIO = 20


def text(x: float, y: float, content: str, attributes: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}"{attributes}>{escape(content)}</text>'


def bar(x: float, y: float, width: float, series: int) -> str:
    size = f'width="{width:.1f}" height="{BAR_HEIGHT - 2}"'
    return f'<rect x="{x:.0f}" y="{y:.0f}" {size} fill="{COLOURS[series]}"/>'


def number(cell: str) -> float:
    return float(cell.replace(",", "").removesuffix("%") or 0)


def draw(title: str, table: str) -> str:
    header, _, *rows = (
        [cell.strip(" *") for cell in line.split("|")[1:-1]] for line in table.splitlines()
    )
    peaks = [max(map(number, row[1:])) for row in rows]
    if max(peaks) > SHARED_SCALE_RATIO * min(peaks):
        title += " (each row has its own scale)"
    else:
        peaks = [max(peaks)] * len(rows)
    parts = [text(16, 26, title, ' font-size="14" font-weight="bold"')]
    for series, name in enumerate(header[1:]):
        x = 16 + 180 * series
        parts += [bar(x, 40, 13, series), text(x + 19, 51, name)]
    y = 72
    for row, peak in zip(rows, peaks, strict=True):
        bars = [(series, cell) for series, cell in enumerate(row[1:]) if cell]
        middle = y + len(bars) * BAR_HEIGHT / 2
        parts.append(text(LEFT - 10, middle + 3, row[0], ' text-anchor="end"'))
        for series, cell in bars:
            width = BAR_WIDTH * number(cell) / (peak or 1)
            parts += [bar(LEFT, y, width, series), text(LEFT + width + 6, y + 11, cell)]
            y += BAR_HEIGHT
        y += 12
    opening = (
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{y}" '
        f'viewBox="0 0 {WIDTH} {y}" font-family="sans-serif" font-size="12" fill="#222">'
    )
    background = '<rect width="100%" height="100%" fill="#fff"/>'
    return "\n".join([opening, background, *parts, "</svg>\n"])


def charts() -> dict[Path, str]:
    """Returns the SVG that each chart file should contain."""
    return {
        DOCS / name: draw(title, table)
        for page in sorted(DOCS.glob("*.md"))
        for title, name, table in CHART.findall(page.read_text(encoding="utf-8"))
    }


if __name__ == "__main__":
    for path, svg in charts().items():
        path.write_text(svg, encoding="utf-8")
        print(path.relative_to(DOCS.parent))
