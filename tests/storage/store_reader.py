"""Reads a store's directory by storage/format.md alone, and says what the logs hold.

    store_reader.py DIRECTORY

One line for each log that is there: its name, the index of its checkpoint, hashes of its parts, of
the entries behind it and of the messages that are wanted, and its vote. A test compares them with
the truth.
"""

import ctypes
import ctypes.util
import pathlib
import struct
import sys

_XXH = ctypes.CDLL(ctypes.util.find_library("xxhash") or "libxxhash.so.0")
_XXH.XXH3_64bits_withSeed.restype = ctypes.c_uint64
_XXH.XXH3_64bits_withSeed.argtypes = [ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64]
_ZSTD = ctypes.CDLL(ctypes.util.find_library("zstd") or "libzstd.so.1")
_ZSTD.ZSTD_getFrameContentSize.restype = ctypes.c_ulonglong
_ZSTD.ZSTD_getFrameContentSize.argtypes = [ctypes.c_char_p, ctypes.c_size_t]
_ZSTD.ZSTD_decompress.restype = ctypes.c_size_t
_ZSTD.ZSTD_decompress.argtypes = [
    ctypes.c_char_p, ctypes.c_size_t, ctypes.c_char_p, ctypes.c_size_t]
_MASK = (1 << 64) - 1

SEGMENT, FRAME, ENTRY, MOVED, PART, DROPPED, COMMIT, DROP_LOG, SKIPPED = range(1, 10)
VOTE, CUT, FREED = range(12, 15)
PACK, PADDING = 16, 17


def xxh3(data, seed=0):
    return _XXH.XXH3_64bits_withSeed(data, len(data), seed)


class Head:
    """48 bytes; is_whole tells whether they were written for this place."""

    def __init__(self, data, identity, segment, offset):
        check, self.size, term, self.log, self.index, self.sequence, self.check = struct.unpack(
            "<IIQQQQQ", data)
        self.kind, self.term = term >> 56, term & ((1 << 56) - 1)
        self.hash = xxh3(data[4:], identity ^ (segment << 32 | offset))
        self.is_whole = check == self.hash & 0xFFFFFFFF


def is_erased(head, body):
    """Overwritten on purpose: the hash of the head again and again."""
    pattern = struct.pack("<Q", head.hash) * (len(body) // 8 + 1)
    return len(body) > 0 and body == pattern[:len(body)] and xxh3(body) != head.check


def expanded(body):
    """As it was before zstd."""
    size = _ZSTD.ZSTD_getFrameContentSize(body, len(body))
    text = ctypes.create_string_buffer(size)
    if _ZSTD.ZSTD_decompress(text, size, body, len(body)) != size:
        raise ValueError("a pack cannot be expanded")
    return text.raw


def varint(body, at):
    """(value, where the next one begins)"""
    value = shift = 0
    while True:
        value |= (body[at] & 127) << shift
        shift, at = shift + 7, at + 1
        if body[at - 1] < 128:
            return value, at


def varints(body):
    at = 0
    while at < len(body):
        value, at = varint(body, at)
        yield value


def packed_messages(head, body):
    """(number, bytes) of each message of a pack."""
    text, at, number = expanded(body), 0, head.index
    while at < len(text):
        gap, at = varint(text, at)
        size, at = varint(text, at)
        yield number + gap, text[at:at + size]
        number, at = number + gap + 1, at + size


def frames(segment, data):
    """(head, records) of each frame of a segment; a record is (offset, head, body)."""
    first = Head(data[:48].ljust(48, b"\0"), 0, segment, 0)
    if not first.is_whole or first.kind != SEGMENT:
        return
    at, identity = 48, first.log
    while at + 48 <= len(data):
        frame = Head(data[at:at + 48], identity, segment, at)
        if not frame.is_whole or frame.kind != FRAME:
            return
        records, end, fold = [], at + 48 + frame.size, 0
        at += 48
        while at < end:
            head = Head(data[at:at + 48], identity, segment, at)
            body = data[at + 48:at + 48 + head.size]
            if head.is_whole and head.kind == PADDING:
                at += 48 + head.size
                continue
            if not head.is_whole or xxh3(body) != head.check and not is_erased(head, body):
                return
            fold = ((fold ^ head.hash) * 0x9E3779B97F4A7C15 + 1) & _MASK
            records.append((at, head, body))
            at += 48 + head.size
        if fold != frame.check:
            return
        yield frame, records


class Log:
    """Collects what is said with its place (segment, offset); settle() says what of it counts."""

    def __init__(self):
        self.checkpoint, self.parts, self.pending, self.vote = 0, {}, [], (0, 0, 1)
        self.said_entries, self.said_messages, self.chunks = [], [], {}
        self.cuts, self.freed = [], []

    def note(self, place, head, body):
        if head.kind in (ENTRY, MOVED) and head.sequence:
            text = None if is_erased(head, body) else body
            self.said_messages.append((place, head.sequence, text))
        elif head.kind == PACK and not is_erased(head, body):
            self.said_messages += [(place, *each) for each in packed_messages(head, body)]
        if head.kind == ENTRY:
            self.said_entries.append((place, head.index, body))
        elif head.kind in (PART, DROPPED):
            self.pending.append((place, head, body))
        elif head.kind == COMMIT:
            self.commit(head)
        elif head.kind == VOTE:
            self.vote = (head.term, head.index, head.sequence)
        elif head.kind == CUT:
            self.cuts.append(((head.sequence, 0) if head.sequence else place, head.index))
        elif head.kind == FREED:
            self.freed.append(((head.term, 0) if head.term else place, head.index, head.sequence))

    def commit(self, head):
        for place, part, body in self.pending:
            if part.sequence == head.sequence and part.kind == PART:
                self.parts[part.index] = body
            elif part.sequence == head.sequence:
                self.chunks[part.index] = (place, body)
        self.pending, self.checkpoint = [], head.index
        self.parts = {key: body for key, body in self.parts.items() if body}

    def is_freed(self, place, number):
        return any(place < before and first <= number <= last for before, first, last in self.freed)

    def settle(self):
        self.entries, self.messages = {}, {}
        for place, index, body in self.said_entries:
            if not any(place < before and index > after for before, after in self.cuts):
                self.entries[index] = body
        for place, number, body in self.said_messages:
            self.messages.pop(number, None)
            if body is not None and not self.is_freed(place, number):
                self.messages[number] = body
        for chunk, (place, body) in self.chunks.items():
            numbers, at = list(varints(body)), chunk * 65536
            for gap, more in zip(numbers[::2], numbers[1::2]):
                for number in range(at + gap, at + gap + more + 1):
                    if not self.is_freed(place, number):
                        self.messages.pop(number, None)
                at += gap + more


def read_logs(directory):
    logs, before = {}, (None, None)  # number of the segment, hash of its last frame
    names = sorted(int(path.name[8:]) for path in pathlib.Path(directory).glob("segment.*"))
    for segment in names:
        data = (pathlib.Path(directory) / f"segment.{segment}").read_bytes()
        for frame, records in frames(segment, data):
            if before[0] in (segment, segment - 1) and frame.index != before[1]:
                raise ValueError(f"segment.{segment}: a frame does not follow the one before")
            before = (segment, frame.hash)
            for at, head, body in records:
                if head.kind == DROP_LOG:
                    logs.pop(head.log, None)
                else:
                    logs.setdefault(head.log, Log()).note((segment, at), head, body)
    for log in logs.values():
        log.settle()
    return logs


def digest(bodies):
    return xxh3(b"".join(struct.pack("<QQ", key, xxh3(body)) for key, body in sorted(bodies)))


def main():
    for name, log in sorted(read_logs(sys.argv[1]).items()):
        behind = [item for item in log.entries.items() if item[0] > log.checkpoint]
        term, vote, is_whole = log.vote
        print(name, log.checkpoint, digest(log.parts.items()), digest(behind),
              digest(log.messages.items()), term, vote, "whole" if is_whole else "not whole")


if __name__ == "__main__":
    main()
