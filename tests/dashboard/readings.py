"""The readings of a home over many days, restored from an archive so that they have past times."""

import functools
import json
import math
import time

MINUTES_A_DAY = 1440
ROOMS = ("attic", "bathroom", "bedroom", "cellar", "garage", "hall", "kitchen", "living/%20room",
         "nursery", "office", "porch", "shed", "stairs", "study", "toilet", "utility", "workshop",
         "guest/%20room")
CASTAGNOLI = 0x11EDC6F41
REVERSED_BITS = bytes(int(f"{byte:08b}"[::-1], 2) for byte in range(256))


def sensors(days, rooms):
    """By subject, the payload at each minute; None while the sensor is silent."""
    end = days * MINUTES_A_DAY

    def wave(minute, period, phase=0):
        return math.sin(2 * math.pi * minute / period + phase)

    def climate(index):
        def at(minute):
            swing = wave(minute, 1440, index / 9) * 1.4 + wave(minute, 9000, index) * 0.9
            return f'{{"celsius":{19 + index % 4 + swing:.1f},"humidity":{48 - 3 * swing:.0f}}}'
        return functools.partial(cached, at, {})

    def cached(at, last, minute):  # a room changes slowly, which makes the month cheap
        if minute % 10 == 0:
            last[0] = at(minute)
        return last[0]

    def freezer(minute):  # 14 thaws of 20 minutes
        is_thawing = minute < end // 14 * 14 and 30 <= minute % (end // 14) < 50
        return f'{{"celsius":{4 if is_thawing else -18 + wave(minute, 47) * 0.6:.1f}}}'

    return {
        "home.freezer": freezer,
        "home.kettle": lambda minute: f'{{"watts":{2000 if 100 <= minute % 240 < 102 else 0}}}',
        "home.meter": lambda minute: str(12_345_678 + 7 * minute),
        "home.fridge": lambda minute: f'{{"temperature_C":"{3.8 + wave(minute, 61):.1f}"}}',
        "home.pump": lambda minute: "ON" if minute % 360 < 45 else "OFF",
        "home.greenhouse": lambda minute: (  # silent for the last tenth
            None if minute >= end * 9 // 10
            else f'{{"celsius":{14 + 5 * wave(minute, 1440):.1f}}}'),
        "home.garden": lambda minute: (  # offline for a sixth
            None if end // 3 <= minute < end // 2 else
            f'{{"celsius":{8 + 4 * wave(minute, 1440):.1f},"rain":'
            f'{"true" if minute % 900 < 60 else "false"}}}'),
        **{f"home.{room}.climate": climate(index) for index, room in enumerate(rooms)}}


@functools.cache
def x_to_the(power):
    """Modulo the polynomial, for a power of two."""
    if power <= 32:
        return remainder(1 << power)
    root = x_to_the(power // 2)
    return remainder(product(root, root))


def product(large, small):
    result = 0
    for bit in range(32):
        if small >> bit & 1:
            result ^= large << bit
    return result


def remainder(value):
    while value.bit_length() > 128:
        half = 1 << (value.bit_length() - 1).bit_length() - 1
        value = value & (1 << half) - 1 ^ product(value >> half, x_to_the(half))
    while value.bit_length() > 32:
        value ^= CASTAGNOLI << value.bit_length() - 33
    return value


def s2_frame(data):
    """Uncompressed. CRC-32C by folding large integers, because a loop over the bytes is slow."""
    value = int.from_bytes(data.translate(REVERSED_BITS), "big") ^ 0xFFFFFFFF << 8 * len(data) - 32
    crc = int(f"{remainder(value << 32):032b}"[::-1], 2) ^ 0xFFFFFFFF
    masked = (crc >> 15 | crc << 17) + 0xA282EAD8 & 0xFFFFFFFF
    return b"\x01" + (len(data) + 4).to_bytes(3, "little") + masked.to_bytes(4, "little") + data


def varint(value):
    digits = bytearray()
    while value >= 0x80:
        digits.append(value & 0x7F | 0x80)
        value >>= 7
    digits.append(value)
    return bytes(digits)


def entry(name, encoded_time, sequence, payload):
    """Names and payloads have less than 128 bytes."""
    return b"%c%b%b\0%c%b%b" % (len(name), encoded_time, varint(sequence), len(payload),
                                name.encode(), payload.encode())


class Readings:
    """One reading a minute from each sensor, up to now. `of[subject]`: [(second, payload)]."""

    def __init__(self, days, rooms=ROOMS):
        self.days, self.count, self.chunks = days, 0, []
        self.began = int(time.time()) - (days * MINUTES_A_DAY - 1) * 60
        makers = sensors(days, rooms)
        self.of, entries = {subject: [] for subject in makers}, []
        for minute in range(days * MINUTES_A_DAY):
            second = self.began + 60 * minute
            encoded_time = varint(2 * second * 10**9)
            for subject, maker in makers.items():
                if (payload := maker(minute)) is not None:
                    self.count += 1
                    self.of[subject].append((second, payload))
                    entries.append(entry(subject, encoded_time, self.count, payload))
            if len(entries) > 3000:
                self.chunks.append(s2_frame(b"".join(entries)))
                entries.clear()
        self.chunks.append(s2_frame(b"".join(entries) + bytes(5)))

    def restore(self, client, name, **config):
        """`client` is subscribed to `reply`."""
        def ask(subject, body):
            answer = client.pub(subject, body, reply="reply").message(120).payload
            assert b"err" not in answer.lower(), answer
            return answer
        state = {"messages": self.count, "first_seq": 1, "last_seq": self.count}
        subject = json.loads(ask(f"$JS.API.STREAM.RESTORE.{name}", json.dumps({
            "config": {"name": name, "subjects": ["home.>"], "storage": "file", **config},
            "state": state})))["deliver_subject"]
        head = s2_frame(b"NATSARC1" + entry("state.json", b"\0", 0, json.dumps(state)))
        for chunk in (b"\xff\x06\0\0S2sTwO" + head, *self.chunks, b""):
            ask(subject, chunk)
