#!/usr/bin/env bash
# Runs a compiler command. If that writes a precompiled header, also writes the checksum of its
# inputs, which ccache then hashes in its place: GCC never writes the same header twice.
set -euo pipefail

"$@"
output="" dependencies=""
while [ $# -gt 1 ]; do
  case $1 in
    -o) output=$2 ;;
    -MF) dependencies=$2 ;;
  esac
  shift
done
if [[ $output == *.gch ]]; then
  sed -e '1s/^[^:]*://' -e 's/\\$//' "$dependencies" | xargs cat | sha256sum >"$output.sum"
fi
