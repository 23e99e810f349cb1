"""Fast batch publishing, whose control fields are in the reply subject."""

from operations import streams
from sequence import batch_publish, operation, setup

START, APPEND, COMMIT, COMMIT_EMPTY, PING = range(5)


@setup("batches", 3)
def open_batches(g):
    fields = g.some(streams.LIMITS | {"storage": ["memory"], "max_msg_size": [50]}, 0.12)
    yield streams.create_stream(g, allow_batched=True, **fields)


def batch_message(g, batch, number, kind):
    control = f"{batch}.{number}.{kind}"
    if kind in (COMMIT_EMPTY, PING):
        return batch_publish(g.subject(), "", None, control)
    headers = g.some({"Nats-Msg-Id": ["1", "2"], "Nats-Expected-Stream": ["OTHER"],
                      "Nats-Expected-Last-Subject-Sequence": [0]}, 0.04)
    return batch_publish(g.subject(), g.payload(), headers, control)


@operation(12, "batches")
def fast_batch(g):
    """Always ends its batch, which would otherwise expire at an unknown step."""
    batch = f"b{len(g.steps)}.{g.pick(0, 1, 2, 10)}.{g.pick('ok', 'fail')}"
    number = 1
    yield batch_message(g, batch, number, START)
    for _ in range(g.randint(0, 4)):
        number += g.pick(1, 1, 1, 1, 1, 3)
        yield batch_message(g, batch, number, APPEND)
        if g.chance(0.15):
            number += g.pick(0, 0, 1)
            yield batch_message(g, batch, number, PING)
    yield batch_message(g, batch, number + g.pick(1, 1, 1, 2), g.pick(COMMIT, COMMIT_EMPTY))


@operation(6, "batches")
def single_batch_message(g):
    """A complete batch of one message, or a message that opens no batch."""
    batch = f"{g.pick('x', 'x', 'x', 'x' * 65)}.10.{g.pick('ok', 'fail', 'fail', 'maybe')}"
    yield batch_message(g, batch, *g.pick(
        (1, COMMIT), (1, COMMIT), (0, COMMIT), (2, COMMIT), (1, COMMIT_EMPTY), (2, START),
        (1, APPEND), (2, APPEND), (1, PING), (1, 5)))


@operation(10, "batches")
def around_batches(g):
    yield from g.pick(streams.publish, streams.get_message, streams.purge)(g)


@operation(2, "batches")
def disable_batches(g):
    yield streams.stream_update(g, allow_batched=False)
    yield from single_batch_message(g)
    yield streams.stream_update(g)
