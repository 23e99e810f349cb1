#!/usr/bin/env bash
# Runs one libFuzzer target for RUBUS_FUZZ_SECONDS of CPU time. ./dev builds it first.
#   run.sh quick NAME   the test: a fixed seed and the committed corpus, so that a commit that
#                       passed does not fail by chance later
#   run.sh long NAME    the search: a random seed, and new inputs stay in build/fuzz-corpus
# Failing inputs go to build/fuzz-findings.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

name=$2 found=build/fuzz-findings/$2
if [ "$1" = quick ]; then
  preset=fuzz-quick seed=1 grown=build/fuzz-quick/corpus/$name
  rm -rf "$grown"
else
  preset=fuzz-clang seed=0 grown=build/fuzz-corpus/$name
fi
mkdir -p "$found" "$grown"
arguments=("$grown")
# Unless a time is given, the test of a fast parser ends early.
[ -n "${RUBUS_FUZZ_SECONDS:-}" ] || arguments+=(-runs=10000)
[ ! -d "fuzz/corpus/$name" ] || arguments+=("fuzz/corpus/$name")
[ ! -f "fuzz/dictionaries/$name.dict" ] || arguments+=("-dict=fuzz/dictionaries/$name.dict")

# A seed gives the same inputs only at fixed addresses, with a fixed environment on the stack, and
# if libFuzzer does not reload its corpus every second. The entropic schedule is off, because its
# bookkeeping takes most of the time in a target that runs a whole server.
fixed=(setarch -R)
"${fixed[@]}" true 2>/dev/null || fixed=()  # not allowed in every container
exec env -i PATH=/usr/bin:/bin "RUBUS_FUZZ_SECONDS=${RUBUS_FUZZ_SECONDS:-4}" "${fixed[@]}" \
  "build/$preset/${name}_fuzz" "${arguments[@]}" "-seed=$seed" -reload=0 -entropic=0 \
  -rss_limit_mb=2048 -print_final_stats=1 -print_funcs=0 "-artifact_prefix=$found/"
