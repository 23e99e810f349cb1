"""Each header stands alone, so that no file depends on what its includer included before.

The build proves it for our own names: x.cc includes x.h first, and a header without such a file
is compiled by itself (tests/tidy/CMakeLists.txt). Names of the standard library reach every file
through the precompiled sets, so for them the text is asked: whoever names std::string has included
<string>, here or in a header of ours that this one includes.
"""

import functools
import re

from tree import CODE_FOLDERS, Finding, line_of

_INCLUDE = re.compile(r'^[ \t]*#[ \t]*include[ \t]*(?:"([^"]+)"|<([^>]+)>)', re.M)
_NAME = re.compile(r"\bstd::(?:chrono::)?(\w+)")

# header: what it is there for; a name may stand behind several.
_PROVIDES = {
    "algorithm": "all_of any_of binary_search clamp copy copy_if copy_n equal fill find find_if "
                 "lower_bound max min none_of partition_point ranges reverse rotate sort "
                 "stable_sort upper_bound",
    "array": "array to_array",
    "atomic": "atomic memory_order_relaxed memory_order_acquire memory_order_release",
    "bit": "bit_ceil bit_floor countl_zero countr_zero endian",
    "charconv": "to_chars from_chars chars_format",
    "chrono": "milliseconds nanoseconds microseconds seconds steady_clock system_clock "
              "duration_cast",
    "compare": "strong_ordering weak_ordering",
    "concepts": "integral same_as invocable convertible_to unsigned_integral",
    "condition_variable": "condition_variable",
    "cstddef": "byte max_align_t nullptr_t",
    "cstdint": "int8_t int16_t int32_t int64_t uint8_t uint16_t uint32_t uint64_t uintptr_t",
    "cstdio": "FILE fopen fclose fread fwrite remove",
    "cstring": "memcpy memmove memcmp memchr strerror",
    "ctime": "time_t tm",
    "cstdlib": "getenv system",
    "deque": "deque",
    "filesystem": "filesystem",
    "functional": "function less greater hash",
    "initializer_list": "initializer_list",
    "iosfwd": "ostream istream",
    "iostream": "ostream istream cout cerr",
    "istream": "istream",
    "iterator": "back_inserter bidirectional_iterator_tag make_move_iterator next prev",
    "limits": "numeric_limits",
    "list": "list",
    "map": "map multimap",
    "memory": "shared_ptr unique_ptr weak_ptr make_shared make_unique enable_shared_from_this",
    "mutex": "mutex recursive_mutex lock_guard unique_lock scoped_lock",
    "optional": "optional nullopt",
    "ostream": "ostream",
    "queue": "queue priority_queue",
    "set": "set multiset",
    "span": "span",
    "sstream": "ostringstream istringstream stringstream ostream istream",
    "stdexcept": "runtime_error",
    "string": "string to_string string_view",
    "string_view": "string_view",
    "system_error": "error_code generic_category system_error",
    "thread": "thread",
    "tuple": "tuple tie make_tuple apply",
    "type_traits": "is_enum_v is_same_v decay_t remove_const_t remove_cvref_t underlying_type_t "
                   "is_unsigned_v is_convertible_v is_empty_v "
                   "conditional_t enable_if_t is_trivially_destructible_v is_trivially_copyable_v",
    "utility": "as_const cmp_greater exchange in_place_type index_sequence make_index_sequence",
    "variant": "variant monostate visit get get_if holds_alternative variant_size_v",
    "vector": "vector erase_if",
}
# Practically any header of the library brings these.
_ANYWHERE = set("size_t ptrdiff_t move forward swap pair make_pair begin end size data".split())


@functools.lru_cache(maxsize=None)
def _reached(tree, path):
    """(own headers, system headers) that `path` brings, itself among the own."""
    own, system, waiting = set(), set(), [path]
    while waiting:
        at = waiting.pop()
        if at in own or not tree.has(at):
            continue
        own.add(at)
        for ours, theirs in _INCLUDE.findall(tree.text(at)):
            waiting.append(ours)
            system.add(theirs)
    return own, system


def _providers(name):
    return [header for header, names in _PROVIDES.items() if name in names.split()]


def _check_names(tree, path):
    code, seen = tree.code(path), set()
    _, system = _reached(tree, path)
    for match in _NAME.finditer(code):
        name = match.group(1)
        if name in seen or name in _ANYWHERE:
            continue
        seen.add(name)
        providers = _providers(name)
        if not providers:
            yield Finding(path, line_of(code, match.start()), "header-alone",
                          f"std::{name} is not in the table of headers_alone.py")
        elif not system.intersection(providers):
            yield Finding(path, line_of(code, match.start()), "header-alone",
                          f"std::{name} needs <{'> or <'.join(providers)}>")


def check(tree):
    for path in tree.select(CODE_FOLDERS, (".h",)):
        yield from _check_names(tree, path)
        source = path[:-2] + ".cc"
        if tree.has(source):
            first = _INCLUDE.search(tree.text(source))
            if first is None or first.group(1) != path:
                yield Finding(source, 1, "header-alone", f'includes "{path}" first')
