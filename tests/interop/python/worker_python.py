"""An ordinary worker with nats-py; see worker.go. Usage: worker_python.py URL,URL…"""

import asyncio
import contextlib
import sys
import time

import nats


async def main():
    client = await nats.connect(sys.argv[1].split(","), max_reconnect_attempts=-1,
                                reconnect_time_wait=0.1)
    consumer = await client.jetstream().pull_subscribe_bind("C", "S")
    print("ready", flush=True)
    while True:
        with contextlib.suppress(nats.errors.Error, TimeoutError):
            for message in await consumer.fetch(1, timeout=1):
                print(time.time_ns() // 1000, message.subject, message.data.decode(), flush=True)
                await {b"b": message.term, b"f": message.nak}.get(message.data[:1], message.ack)()


asyncio.run(main())
