"""Backup and restore. Each server restores its own archive; tests/backup exchanges them."""

from operations import consumers, streams
from sequence import ARCHIVE, Step, api, back_up, operation, restore, setup, subscribe


@setup("backups", 3)
def open_backups(g):
    yield subscribe(ARCHIVE)
    yield from consumers.open_consumers(g)
    yield from consumers.fetch(g)


@operation(75, "backups")
def use_stream(g):
    yield from g.pick(streams.publish, streams.publish_with_headers, streams.delete_message,
                      streams.get_message, consumers.create_consumer, consumers.consumer_info,
                      *[consumers.fetch, consumers.acknowledge] * 2)(g)


@operation(10, "backups")
def back_up_and_restore(g):
    options = g.some({"no_consumers": [True], "jsck": [True], "chunk_size": [1024]}, 0.15)
    yield {"do": "cancel_pulls"}
    yield back_up("S", options)
    if g.chance(0.15):
        yield restore("S")  # refused: the stream exists
    yield api("STREAM.DELETE.S")
    yield restore("S")
    yield {"do": "upload"}  # in its own step, when every server knows the upload subject
    if "no_consumers" in options:
        g.consumers.clear()
        yield {"do": "forget_deliveries", "prefix": ""}
    yield Step([api("STREAM.INFO.S", {"deleted_details": True, "subjects_filter": ">"}),
                api("CONSUMER.LIST.S")])


@operation(1, "kv")
def invalid_backup(g):
    yield api(f"STREAM.SNAPSHOT.{g.stream}", g.pick(
        {"deliver_subject": "out.*"}, {"chunk_size": 1}, {"deliver_subject": 1}, {"unknown": 1}))


@operation(1, "kv")
def invalid_restore(g):
    yield api("STREAM.RESTORE.OTHER", g.pick(
        {"config": {"name": "DIFFERENT"}}, {"config": {"max_age": -1}}, {"unknown": 1}))
