#!/usr/bin/env python3
"""Puts known mistakes back and asks the simulators to find each.

    mutants.py BUILD_DIR [WORD ...] [--seconds N] [--report FILE]   plays; needs a built rubus-sim
    mutants.py --check                                              do all of them still fit?

The mistakes are the files *.mutant beside this one (README.md says what is in them). All of them
are built into one program, where RUBUS_MUTANT chooses; no source is changed.
WORD chooses those with it in their name. Ends with 1 if one was not found.
A build of the preset "metered" plays those that need --metered, and any other build the rest.
"""

import argparse
import glob
import json
import os
import re
import resource
import shlex
import shutil
import signal
import subprocess
import sys
import zlib
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from functools import partial

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
SEEDS_AT_ONCE = {"sim": 10, "raft": 250, "store": 250, "recover": 10}
# Who looks for what.
PROGRAMS = {"sim": "rubus-sim", "raft": "component_simulation", "store": "component_simulation",
            "recover": "component_simulation"}
BOTH_JOURNAL_MODES = ["store in_place", "store append_only"]  # what "seek: store" stands for
STUCK_AFTER = 300  # seconds, for that many seeds
JOBS = int(os.environ.get("RUBUS_JOBS") or len(os.sched_getaffinity(0)))
NO_MUTANT = -1
USAGE_ERROR = 2  # the exit status for a wrong command line, which detects no mutant
CHOICE = """#include <cstdlib>
namespace rubus {
extern const int mutant;
const int mutant = std::atoi(std::getenv("RUBUS_MUTANT"));
}
"""


class Mutant:
    """A mistake: where, what stands there, what stood there instead; and who looks for it."""

    def __init__(self, path):
        self.name = os.path.basename(path)[:-len(".mutant")]
        self.number = zlib.crc32(self.name.encode()) >> 1
        self.what, self.seekers, self.changes = "", [], []  # changes: [file, old lines, new lines]
        with open(path, encoding="utf-8") as file:
            for number, line in enumerate(file.read().splitlines(), 1):
                self.take(line, f"{os.path.relpath(path, ROOT)}:{number}")

    def is_metered(self):
        return any("--metered" in seeker.split() for seeker in self.seekers)

    def take(self, line, where):
        key, _, value = line.partition(" ")
        if key == "what:":
            self.what = value
        elif key == "seek:":
            self.seekers.append(value)
        elif key == "file:":
            self.changes.append([value, [], []])
        elif key == "-" and self.changes:
            if self.changes[-1][2]:
                self.changes.append([self.changes[-1][0], [], []])
            self.changes[-1][1].append(value)
        elif key == "+" and self.changes:
            self.changes[-1][2].append(value)
        elif line and not line.startswith("#"):
            sys.exit(f"{where}: not understood")


def read_mutants():
    return [Mutant(path) for path in sorted(glob.glob(os.path.join(HERE, "*.mutant")))]


def source_text(name, texts):
    if name not in texts:
        with open(os.path.join(ROOT, name), encoding="utf-8") as file:
            texts[name] = file.read()
    return texts[name]


def is_known_search(seeker, texts):
    """Whether the program exists, and for rubus-sim its flags and tasks."""
    kind, *words = seeker.split()
    if kind != "sim":
        return kind in PROGRAMS
    usage = source_text("sim/commands/help.cc", texts)
    tasks = [name for path in glob.glob("sim/tasks/**/*.cc", root_dir=ROOT, recursive=True)
             for name in re.findall(r'\.name = "(.+?)"', source_text(path, texts))]
    return all(f"{word} " in usage if word.startswith("--") else
               re.fullmatch(r"(\w+=)?\d+", word) or any(word in task for task in tasks)
               for word in words)


def misfits(mutants):
    """What no longer stands exactly once where a mistake wants to change it."""
    texts, found = {}, []
    for mutant in mutants:
        if not (mutant.what and mutant.seekers and mutant.changes):
            found.append(f"{mutant.name}: says too little")
        found += [f"{mutant.name}: no such search: {seeker}" for seeker in mutant.seekers
                  if not is_known_search(seeker, texts)]
        for name, old, new in mutant.changes:
            if not name.endswith(".cc"):
                found.append(f"{mutant.name}: only a .cc file can be replaced, not {name}")
            count = source_text(name, texts).count("\n".join(old)) if old else 0
            if count != 1:
                found.append(f"{mutant.name}: {name} says {count} times: {' '.join(old)}")
            if "MINE" not in "\n".join(new):
                found.append(f"{mutant.name}: nothing in it asks for MINE")
    return found


# ---- one program with all of them ----------------------------------------------------------------

def changed_sources(mutants):
    """The files that mistakes are in, with all of them, by name."""
    texts, places = {}, {}
    for mutant in mutants:
        for name, old, new in mutant.changes:
            begin = source_text(name, texts).index("\n".join(old))
            places.setdefault(name, []).append(
                (begin, begin + len("\n".join(old)), "\n".join(new), mutant.number))
    for name, all_places in places.items():
        text = texts[name]
        for begin, end, new, number in sorted(all_places, reverse=True):
            text = text[:begin] + new.replace("MINE", f"(mutant == {number})") + text[end:]
        texts[name] = f'namespace rubus {{ extern const int mutant; }}\n#line 1 "{name}"\n' + text
    return texts


def overlapping(mutants):
    """Of those that change the same place, all but the first: they are built apart."""
    taken, later, texts = {}, [], {}
    for mutant in mutants:
        spans = []
        for name, old, _ in mutant.changes:
            begin = source_text(name, texts).index("\n".join(old))
            spans.append((name, begin, begin + len("\n".join(old))))
        if any(name == other and begin < end_there and begin_there < end
               for name, begin, end in spans for other, begin_there, end_there in taken):
            later.append(mutant)
        else:
            taken.update(dict.fromkeys(spans))
    return later


def grouped(build: str, sources: dict[str, str]) -> dict[str, str]:
    """Joins the sources that the build compiles together, under the name of the first."""
    sources = dict(sources)
    for path in sorted(glob.glob(os.path.join(build, "unity", "*.cc"))):
        with open(path, encoding="utf-8") as file:
            included = re.findall(r'^#include "(.+\.cc)"$', file.read(), re.M)
        if members := [name for name in included if name in sources]:
            sources[members[0]] = "".join([sources.pop(name) for name in members])
    return sources


def compile_sources(build, folder, mutants):
    with open(os.path.join(build, "compile_commands.json"), encoding="utf-8") as file:
        commands = {os.path.relpath(os.path.join(each["directory"], each["file"]), ROOT): each
                    for each in json.load(file)}
    cache = [shutil.which("ccache")] if shutil.which("ccache") else []
    # As the build sets it: without this nothing that uses precompiled headers is kept.
    environment = {**os.environ, "CCACHE_SLOPPINESS": "pch_defines,time_macros,"
                                                      "include_file_mtime,include_file_ctime"}

    def compile_one(name, text):
        source = os.path.join(folder, name.replace("/", "-"))
        with open(source, "w", encoding="utf-8") as file:
            file.write(text)
        entry = commands[name if name in commands else "engine/raft/membership.cc"]
        words = shlex.split(entry["command"])
        words[words.index("-o") + 1] = source + ".o"
        words[words.index("-c") + 1] = source
        subprocess.run(cache + words, cwd=entry["directory"], env=environment, check=True)
        return source + ".o"

    sources = {**grouped(build, changed_sources(mutants)), "choice.cc": CHOICE}
    with ThreadPoolExecutor(JOBS) as pool:
        return list(pool.map(compile_one, sources, sources.values()))


def link(build, folder, program, objects):
    """As the build links it, with the changed files before the libraries that hold the others."""
    told = subprocess.run(["ninja", "-C", build, "-t", "commands", program], check=True,
                          capture_output=True, text=True).stdout.splitlines()[-1]
    made = os.path.join(folder, program)
    if program == PROGRAMS["sim"]:  # it does not link io/
        objects = [each for each in objects if not os.path.basename(each).startswith("io-")]
    # A unity object still holds the unchanged file; the first definition wins.
    command, count = re.subn(r" -o \S+ ", f" -o {made} -Wl,-z,muldefs {' '.join(objects)} ", told)
    if count != 1:
        sys.exit(f"nobody knows how {program} is linked: {told}")
    subprocess.run(command, shell=True, cwd=build, check=True)
    return made


# ---- the search ----------------------------------------------------------------------------------

class Search:
    """What one simulator made of one mistake."""

    def __init__(self, seeker):
        self.seeker, self.seeds, self.virtual, self.seconds, self.told = seeker, 0, 0, 0.0, ""

    def command(self, programs, first):
        kind, *words = self.seeker.split()
        if kind == "sim":
            return [programs[kind], "run", *words, "--quick", "--seeds", f"{first}..{self.seeds}"]
        return [programs[kind], kind, str(self.seeds - first + 1), str(first), *words]

    def play(self, programs, number, patience):
        kind, *words = self.seeker.split()
        at_once = 1 if "--metered" in words else SEEDS_AT_ONCE[kind]
        began = processor_time()
        while not self.told and self.seconds < patience:
            first = self.seeds + 1
            self.seeds += at_once
            self.take(run(self.command(programs, first), number), first)
            self.seconds = processor_time() - began
        if self.told:
            control = self.command(programs, first if "from seed" in self.told else self.seeds)
            if run(control, NO_MUTANT)[0] != 0:
                print("fails without a mutant too:", *control[1:], file=sys.stderr, flush=True)
                self.told = ""

    def take(self, run_result, first):
        status, text = run_result
        virtual = re.search(r"(\d+) virtual seconds", text)
        self.virtual += int(virtual.group(1)) if virtual else 0
        found = re.search(r"^seed (\d+): (.*)", text, re.M)
        if found:
            self.seeds, self.told = int(found.group(1)), found.group(2)
        elif status == USAGE_ERROR:
            sys.exit(f"the simulator does not accept '{self.seeker}': {text.strip()[-150:]}")
        elif status != 0:
            self.told = (f"does not end, from seed {first} on" if status is None else
                         f"ends with {status}, from seed {first} on: {text.strip()[-150:]}")


def processor_time():
    """Of all searches so far: what else the machine does should not change a table."""
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def run(command, number):
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          env={**os.environ, "RUBUS_MUTANT": str(number)}) as process:
        try:
            text = process.communicate(timeout=STUCK_AFTER)[0]
            return process.returncode, text
        except subprocess.TimeoutExpired:
            process.send_signal(signal.SIGKILL)
            return None, process.communicate()[0]


def row(mutant, search):
    found = search.told.replace("|", "/")[:160] if search.told else "**not found**"
    virtual = f"{search.virtual}" if search.virtual else ""
    return (f"| {mutant.what} | {search.seeker} | {search.seeds} | {virtual} | "
            f"{search.seconds:.1f} | {found} |")


HEAD = ("| mistake | looked for by | seeds | virtual seconds | seconds | what it is told by |\n"
        "|---|---|---:|---:|---:|---|")


def playable(build, mutants, words):
    """The mutants that this kind of build can find. Names the chosen ones that need the other."""
    with open(os.path.join(build, "CMakeCache.txt"), encoding="utf-8") as file:
        is_metered = "RUBUS_METERED:BOOL=ON" in file.read()
    for mutant in mutants:
        if mutant.is_metered() != is_metered and any(word in mutant.name for word in words):
            print(f"skipped {mutant.name}: it needs {'no' if is_metered else 'the flag'} --metered",
                  file=sys.stderr)
    return [mutant for mutant in mutants if mutant.is_metered() == is_metered]


def search_for(programs, seconds, mutant):
    """Returns the rows of the table, and whether a search detected the mutant."""
    rows = []
    for seeker in mutant.seekers:
        searches = list(map(Search, BOTH_JOURNAL_MODES if seeker == "store" else [seeker]))
        for search in searches:
            search.play(programs, mutant.number, seconds)
            rows.append(row(mutant, search))
            print(rows[-1], flush=True)
        if all(search.told for search in searches):
            return rows, True
    return rows, False


def play(options, mutants):
    build = os.path.abspath(options.build)
    mutants = playable(build, mutants, options.words)
    folder = os.path.join(ROOT, "build", "mutants")
    os.makedirs(folder, exist_ok=True)
    later = overlapping(mutants)
    rows, missed = [], []
    for group in ([each for each in mutants if each not in later], *([each] for each in later)):
        chosen = [each for each in group
                  if not options.words or any(word in each.name for word in options.words)]
        if not chosen:
            continue
        objects = compile_sources(build, folder, chosen)
        kinds = {seeker.split()[0] for each in chosen for seeker in each.seekers}
        linked = {program: link(build, folder, program, objects)
                  for program in sorted({PROGRAMS[kind] for kind in kinds})}
        programs = {kind: linked[PROGRAMS[kind]] for kind in kinds}
        # Processes, so that each search measures only its own children.
        with ProcessPoolExecutor(JOBS) as pool:
            results = pool.map(partial(search_for, programs, options.seconds), chosen)
            for mutant, (new_rows, is_detected) in zip(chosen, results):
                rows += new_rows
                missed += [] if is_detected else [mutant.name]
    return rows, missed


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("build", nargs="?", help="where rubus-sim was built")
    parser.add_argument("words", nargs="*")
    parser.add_argument("--check", action="store_true")
    parser.add_argument("--seconds", type=int, default=120, help="of processor time, each search")
    parser.add_argument("--report", help="a file for the table")
    options = parser.parse_intermixed_args()
    mutants = read_mutants()
    wrong = misfits(mutants)
    if wrong:
        sys.exit("\n".join(wrong) + "\nWhoever changes the text keeps the mistake alive, too.")
    if options.check:
        print(f"{len(mutants)} mistakes fit the tree")
        return
    if not options.build:
        parser.error("say where rubus-sim was built, or --check")
    print(HEAD, flush=True)
    rows, missed = play(options, mutants)
    if options.report:
        with open(options.report, "w", encoding="utf-8") as file:
            file.write("# Mistakes that were put back, and who found them\n\n" + HEAD + "\n")
            file.write("\n".join(rows) + "\n")
    if missed:
        sys.exit("nobody found: " + ", ".join(missed))


if __name__ == "__main__":
    main()
