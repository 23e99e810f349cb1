"""A key-value bucket, used as the official clients use it."""

from operations.streams import create_stream, fill, stream_update
from sequence import LONG, api, operation, request, setup, subscribe


@setup("kv", 15)
def open_bucket(g):
    g.stream, g.prefix = "KV_K", "$KV.K"
    fields = g.some({"storage": ["memory"], "max_bytes": [600], "max_msg_size": [60]}, 0.12)
    if g.chance(0.5):
        fields |= {"allow_msg_ttl": True, "subject_delete_marker_ttl": LONG}
    yield create_stream(g, "KV_K", subjects=["$KV.K.>"], max_msgs_per_subject=g.pick(1, 1, 2, 5),
                        discard="new", allow_rollup_hdrs=True, deny_delete=True, allow_direct=True,
                        **fields)
    yield fill(g)


@operation(14, "kv")
def put(g):
    revision = {"Nats-Expected-Last-Subject-Sequence": [0, g.published, g.stream_sequence()]}
    yield request(g.subject(), g.payload(), g.some(revision, 0.4))


@operation(10, "kv")
def get(g):
    yield api(f"DIRECT.GET.KV_K.{g.subject()}")


@operation(6, "kv")
def delete_key(g):
    g.published += 1
    yield request(g.subject(), "",
                  g.pick({"KV-Operation": "DEL"}, {"KV-Operation": "PURGE", "Nats-Rollup": "sub"}))


@operation(2, "kv")
def compact(g):
    yield api("STREAM.PURGE.KV_K", {"filter": g.subject(), "keep": g.pick(0, 1)})


@operation(2, "kv")
def change_history(g):
    g.streams["KV_K"]["max_msgs_per_subject"] = g.pick(1, 2, 5)
    yield stream_update(g)


@operation(4, "kv")
def watch(g):
    name, keys = f"watch{len(g.steps)}", g.pattern()
    config = {"name": name, "deliver_subject": f"out.{name}", "filter_subject": keys,
              "deliver_policy": g.pick("last_per_subject", "last_per_subject", "all", "new"),
              "ack_policy": "none", "max_deliver": 1, "flow_control": True, "idle_heartbeat": LONG,
              "inactive_threshold": LONG, "mem_storage": True, "num_replicas": 1,
              "headers_only": g.chance(0.3)}
    yield api(f"CONSUMER.CREATE.KV_K.{name}.{keys}", {"stream_name": "KV_K", "config": config})
    yield subscribe(f"out.{name}")
    for _ in range(g.randint(0, 3)):
        yield from g.pick(put, delete_key)(g)
    yield api(f"CONSUMER.DELETE.KV_K.{name}")
