"""Backup and restore requests that are refused. tests/backup compares whole transfers."""

from sequence import api, operation


@operation(1, "kv")
def invalid_backup(g):
    yield api(f"STREAM.SNAPSHOT.{g.stream}", g.pick(
        {"deliver_subject": "out.*"}, {"chunk_size": 1}, {"deliver_subject": 1}, {"unknown": 1}))


@operation(1, "kv")
def invalid_restore(g):
    yield api("STREAM.RESTORE.OTHER", g.pick(
        {"config": {"name": "DIFFERENT"}}, {"config": {"max_age": -1}}, {"unknown": 1}))
