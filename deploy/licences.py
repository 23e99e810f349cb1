#!/usr/bin/env python3
"""Prints the notices and licence texts of the libraries in a shipped binary.

Usage: licences.py [PACKAGE]...
Covers the statically linked Debian packages of linked_packages.txt, Boost, the console's
packages, and each PACKAGE.
"""

import json
import re
import subprocess
import sys
from pathlib import Path

DOCUMENTS = Path("/usr/share/doc")
COMMON = Path("/usr/share/common-licenses")


def boost_licence() -> str:
    """Debian's notice lists every file of Boost in 2 MB; only the licence is taken from it."""
    notice = max(DOCUMENTS.glob("libboost-json1*-dev/copyright")).read_text(encoding="utf-8")
    found = re.search(r"^License: BSL-1\.0\n(?: .*\n){10,}", notice, re.MULTILINE)
    if found is None:
        sys.exit("the Boost Software License is missing from Debian's notice for Boost")
    return found[0]


def main() -> None:
    linked = Path(__file__).with_name("linked_packages.txt").read_text(encoding="utf-8").split()
    sections = {package: (DOCUMENTS / package / "copyright").read_text(encoding="utf-8")
                for package in sorted({*linked, *sys.argv[1:]})}
    sections["Boost"] = boost_licence()
    console = Path(__file__).resolve().parents[1] / "io/console/packages.py"
    sections |= json.loads(subprocess.check_output([sys.executable, console]))
    # Debian's notices only refer to the texts of the common licences.
    names = re.findall(r"common-licenses/([\w.-]*\w)", "".join(sections.values()))
    for name in sorted(set(names)):
        sections[str(COMMON / name)] = (COMMON / name).read_text(encoding="utf-8")
    text = "Rubus includes these third-party libraries. Their notices and licences follow.\n"
    text += "".join(f"\n==== {title} ====\n\n{body}" for title, body in sections.items())
    sys.stdout.buffer.write(text.encode())


if __name__ == "__main__":
    main()
