"""Publishes to streams until standard input closes, then checks every acknowledged message.

Usage: publisher.py URL STREAM:REPLICAS...
Like many applications, it creates a stream that it does not find. The subject is the stream's name.
"""

import asyncio
import contextlib
import sys
import time

import nats
from traffic import quiet

INTERVAL_S = 0.1


async def publish(jetstream, stream, replicas, stopped):
    """Returns the sequence acknowledged for each message, and the longest wait."""
    sequences, longest, begin = [], 0, time.monotonic()
    while True:
        text = str(len(sequences))
        try:
            ack = await jetstream.publish(stream, text.encode(), headers={"Nats-Msg-Id": text})
            sequences.append(ack.seq)
            longest = max(longest, time.monotonic() - begin)
            begin = time.monotonic() + INTERVAL_S
            if stopped.done():
                return sequences, longest
        except (nats.errors.Error, OSError):
            with contextlib.suppress(nats.errors.Error, OSError):
                await jetstream.add_stream(name=stream, num_replicas=int(replicas))
        await asyncio.wait([stopped], timeout=INTERVAL_S)


async def publish_and_verify(connection, argument, stopped):
    stream, replicas = argument.split(":")
    sequences, longest = await publish(connection.jetstream(timeout=1), stream, replicas, stopped)
    reader = connection.jetstream(timeout=10)
    for number, sequence in enumerate(sequences):
        stored = (await reader.get_msg(stream, sequence)).data
        assert stored == str(number).encode(), f"{stream} {sequence}: {stored}, not {number}"
    print(f"  {stream}: all {len(sequences)} acknowledged messages are there; the longest wait "
          f"for an acknowledgement was {longest:.1f} s", flush=True)


async def main(url, *streams):
    connection = await nats.connect(url, error_cb=quiet, max_reconnect_attempts=-1,
                                    reconnect_time_wait=0.1)
    stopped = asyncio.create_task(asyncio.to_thread(sys.stdin.read))
    await asyncio.gather(*(publish_and_verify(connection, each, stopped) for each in streams))


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
