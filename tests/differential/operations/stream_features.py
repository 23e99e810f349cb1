"""Republish, subject transforms, counters, schedules, mirrors and sources."""

from operations.streams import create_stream, fill, get_message, purge, stream_update
from sequence import Step, api, mark, operation, request, setup, subscribe

ROUTING = {
    "republish": [{"src": ">", "dest": "out.>"}, {"src": "s.*", "dest": "out.{{wildcard(1)}}"},
                  {"src": "s.>", "dest": "out.>", "headers_only": True}],
    "subject_transform": [{"src": "s.c.*", "dest": "s.{{wildcard(1)}}"},
                          {"src": "s.a", "dest": "s.b"}]}


@setup("routing", 4)
def open_routing(g):
    yield subscribe("out.>")
    yield create_stream(g, **g.some(ROUTING, 0.7), **g.some({"max_msgs_per_subject": [2]}, 0.3))


@operation(3, "routing")
def change_routing(g):
    yield stream_update(g, **g.some(ROUTING, 0.6))


@operation(12, "routing", "copies")
def publish_to_origin(g):
    headers = {"Nats-Msg-Id": ["1", "2"], "Nats-Expected-Last-Subject-Sequence": [0]}
    yield request(g.subject(), g.payload(), g.pick({}, {}, g.some(headers, 0.4)))


@operation(10, "routing", "counters", "schedules")
def read_or_purge(g):
    yield from g.pick(get_message, get_message, purge)(g)


@setup("counters", 3)
def open_counters(g):
    fields = g.some({"max_msgs_per_subject": [1], "max_msgs": [3], "storage": ["memory"]}, 0.3)
    yield create_stream(g, allow_msg_counter=True, **fields)


@operation(20, "counters")
def increment(g):
    g.published += 1
    headers = g.some({"Nats-Incr": ["+1", "-3", "7", "+" + "9" * 25, "0", "one"]}, 0.95)
    headers |= g.some({"Nats-Msg-Id": ["1"], "Nats-Expected-Stream": ["S"]}, 0.08)
    yield request(g.subject(), "x" if g.chance(0.05) else "", headers)


@setup("schedules", 3)
def open_schedules(g):
    yield create_stream(g, allow_msg_schedules=True, allow_msg_ttl=g.chance(0.7))
    yield fill(g)


@operation(12, "schedules")
def schedule(g):
    headers = g.some({"Nats-Schedule-Target": ["s.b", "s.c.x", "s.c.x", "t.a"]}, 0.95)
    headers |= g.some({"Nats-Schedule-TTL": ["1h", "x"], "Nats-Schedule-Source": ["s.a"],
                       "Nats-Schedule-Rollup": ["sub"], "Color": ["red"]}, 0.15)
    fires = g.allows("wait") and g.chance(0.5)
    headers["Nats-Schedule"] = "@at 2020-01-01T00:00:00Z" if fires else g.pick(
        "@at 2099-01-01T00:00:00Z", "@every 1h", "@yearly", "0 0 0 29 2 *", "@every 1ms", "soon")
    yield Step([request(g.subject(), g.payload(), headers)], "wait" if fires else "")


@operation(2, "schedules")
def cancel_schedule(g):
    yield request(g.subject(), g.payload(),
                  {"Nats-Schedule-Next": "purge", "Nats-Scheduler": g.subject()})


@setup("copies", 4)
def open_copies(g):
    yield create_stream(g)
    yield fill(g)
    origin = {"name": "S"} | g.some({"opt_start_seq": [2]}, 0.25)
    if g.chance(0.1 if "opt_start_seq" in origin else 0.4):
        origin["opt_start_time"] = g.pick("$TIME", "$TIME", "2020-01-01T00:00:00Z",
                                          "2099-01-01T00:00:00Z")
        yield mark()
        if g.chance(0.7):
            yield fill(g)
    origin |= g.pick({}, {"filter_subject": g.pattern()},
                     {"subject_transforms": [{"src": "s.c.*", "dest": "s.{{wildcard(1)}}"}]})
    fields = g.pick({"mirror": origin, "subjects": []}, {"sources": [origin]})
    yield Step([create_stream(g, "T", **fields, **g.some({"max_msgs": [3]}, 0.2))], "wait")
    g.copy = g.streams.pop("T")  # its final state would depend on how soon it reconnects


@operation(12, "copies")
def read_copy(g):
    if g.allows("step_down"):  # after one, nats-server takes ten seconds and more to reconnect
        yield g.pick(api("STREAM.INFO.T", {"subjects_filter": ">"}),
                     api("STREAM.MSG.GET.T", {"seq": g.stream_sequence()}))


@operation(4, "copies")
def change_sources(g):
    """The idle stream U comes and goes as a second source. S must keep its position."""
    if "sources" in g.copy and g.allows("step_down"):
        if "U" not in g.streams:
            yield create_stream(g, "U")
        own = [each for each in g.copy["sources"] if each["name"] == "S"]
        other = [{"name": "U"}]
        g.copy["sources"] = g.pick(own + other, other + own) if own == g.copy["sources"] else own
        yield api("STREAM.UPDATE.T", g.copy)


@operation(1.5, "copies")
def promote_mirror(g):
    if "mirror" in g.copy and g.allows("step_down"):
        if g.chance(0.3):  # refused: a mirror has no subjects and keeps its origin
            yield api("STREAM.UPDATE.T", g.copy | g.pick({"subjects": ["t.>"]},
                                                         {"mirror": {"name": "OTHER"}}))
        del g.copy["mirror"]
        g.streams["T"] = g.copy = g.copy | {"subjects": ["t.>"]}
        yield api("STREAM.UPDATE.T", g.copy)


@operation(5, "copies")
def use_promoted_mirror(g):
    if "T" in g.streams:
        if g.chance(0.2):  # refused: a promotion is final
            yield api("STREAM.UPDATE.T", g.copy | {"mirror": {"name": "S"}, "subjects": []})
        yield request("t.a", g.payload(), g.some({"Nats-Msg-Id": ["1"]}, 0.3))
