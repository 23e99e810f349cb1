"""A taskiq application with the default settings of taskiq-nats, on three replicas.

`taskiq worker taskiq_app:broker` runs its tasks. As a program it sends five a second.
"""

import asyncio
import itertools
import os

from nats.errors import Error
from nats.js.api import StreamConfig
from taskiq.exceptions import SendTaskError
from taskiq_nats import PullBasedJetStreamBroker

broker = PullBasedJetStreamBroker(os.environ["NATS_URL"],
                                  stream_config=StreamConfig(num_replicas=3))


@broker.task(task_name="report")
async def report(name):
    print("done", name, flush=True)


async def send():
    await broker.startup()
    never = asyncio.Future()
    for number in itertools.count():
        name = f"{os.getpid()}-{number}"
        try:
            await report.kiq(name)
            print("sent", name, flush=True)
        except (Error, SendTaskError) as error:
            print("failed", name, repr(error.__cause__ or error), flush=True)
        await asyncio.wait([never], timeout=0.2)  # paces the load


if __name__ == "__main__":
    asyncio.run(send())
