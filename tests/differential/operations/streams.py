"""Streams: configuration, publishing, reading, removal, and the events that disturb them."""

from sequence import LONG, SHORT, Step, api, mark, operation, request, setup

LIMITS = {"max_msgs": [-1, 3, 8], "max_bytes": [-1, 300, 900], "discard": ["old", "new"],
          "max_msgs_per_subject": [-1, 1, 2, 4]}
FEATURES = {"allow_rollup_hdrs": [True], "allow_direct": [True], "allow_msg_ttl": [True],
            "allow_atomic": [True]}
RARE = {"max_msg_size": [-1, 50], "deny_delete": [True], "description": ["text"],
        "max_age": [0, LONG], "metadata": [{"owner": "x"}], "compression": ["s2", "none"],
        "max_consumers": [1, 2]}
DOUBTFUL = {"deny_purge": [True], "sealed": [True], "storage": ["memory"], "first_seq": [7],
            "retention": ["workqueue"], "discard_new_per_subject": [True], "max_msgs": [-5],
            "allow_msg_ttl": [False], "allow_direct": [False], "allow_atomic": [False],
            "duplicate_window": [-1, 2 * LONG], "subjects": [["s.>", "s.a"], ["s.*"]],
            "name": ["OTHER"], "mirror_direct": [True], "persist_mode": ["async", "default"]}


def create_stream(g, name="S", **fields):
    g.streams[name] = {"name": name, "subjects": [f"{name.lower()}.>"], "num_replicas": g.replicas,
                       "duplicate_window": LONG} | fields
    return api(f"STREAM.CREATE.{name}", g.streams[name])


def stream_update(g, **fields):
    """Does not remember the fields, so the next update reverts them."""
    return api(f"STREAM.UPDATE.{g.stream}", g.streams[g.stream] | fields)


def fill(g):
    return Step([request(g.subject(), g.payload()) for _ in range(g.randint(2, 7))])


@setup("streams", 25)
def open_streams(g):
    fields = g.some(LIMITS, 0.25) | g.some(FEATURES, 0.75) | g.some(RARE, 0.06)
    fields |= g.some({"storage": ["memory"], "retention": ["interest", "workqueue"],
                      "first_seq": [3], "subject_delete_marker_ttl": [LONG]}, 0.15)
    if g.chance(0.08):
        fields |= {"discard": "new", "discard_new_per_subject": True, "max_msgs_per_subject": 2}
    yield create_stream(g, **fields)
    yield fill(g)


@setup("streams", 1.5)
def open_async_stream(g):
    g.replicas = 1
    refused = g.some({"storage": ["memory"], "num_replicas": [3], "allow_atomic": [True],
                      "persist_mode": ["never"]}, 0.3)
    yield create_stream(g, "T", **{"persist_mode": "async"} | refused)
    yield create_stream(g, persist_mode="async", allow_rollup_hdrs=True, allow_direct=True,
                        allow_msg_ttl=True, **g.some(LIMITS, 0.25))
    yield fill(g)


@operation(2)
def restart(g):
    if g.allows("restart"):
        yield Step([], "restart")


@operation(2)
def step_down(g):
    if g.allows("step_down"):
        yield Step([], "step_down")


@operation(14, "streams", "consumers", "accounts")
def publish(g):
    yield request(g.subject(), g.payload())


def random_headers(g, probability):
    return g.some({
        "Nats-Msg-Id": ["1", "2"], "Nats-Expected-Stream": [g.stream, g.stream, "OTHER"],
        "Nats-Expected-Last-Sequence": [g.published, g.stream_sequence()],
        "Nats-Expected-Last-Subject-Sequence": [0, g.stream_sequence()],
        "Nats-Expected-Last-Msg-Id": ["1", "2"], "Nats-TTL": ["2h", "1800", "never", "soon", "0"],
        "Nats-Rollup": ["sub", "sub", "all", "some"], "Color": ["red"]}, probability)


@operation(10, "streams")
def publish_with_headers(g):
    headers = random_headers(g, 0.13) or {"Nats-Msg-Id": g.pick("1", "2")}
    if g.chance(0.4 if "Nats-Expected-Last-Subject-Sequence" in headers else 0.02):
        headers["Nats-Expected-Last-Subject-Sequence-Subject"] = g.pattern()
    yield request(g.subject(), g.payload(), headers)
    if "Nats-Expected-Last-Msg-Id" in headers:
        yield g.check_state()  # a wrong one can cost a stream of nats-server its leader


@operation(0.5, "streams", "kv")
def trace_only(g):
    yield request(g.subject(), "probe", {"Nats-Trace-Dest": "out.trace", "Nats-Trace-Only": "true"},
                  awaits_reply=False)


@operation(1.5, "streams", "consumers")
def rollup(g):
    yield request(g.subject(), g.payload(), {"Nats-Rollup": g.pick("sub", "sub", "all")})


@operation(1, "streams")
def wildcard_rollup(g):
    subject = g.pick("s.*", "s.c.*")
    yield request(subject, g.payload(), {"Nats-Rollup": "sub"})
    yield from stream_info(g)
    yield api("STREAM.PURGE.S", {"filter": subject})


@operation(2, "streams")
def atomic_batch(g):
    batch, size = f"b{len(g.steps)}", g.randint(1, 3)
    actions = []
    for number in range(1, size + 1):
        headers = dict(list(random_headers(g, 0.04).items())[:1])
        headers |= {"Nats-Batch-Id": batch, "Nats-Batch-Sequence": number}
        if number == size:
            headers["Nats-Batch-Commit"] = g.pick("1", "1", "eob")
        actions.append(request(g.subject(), g.payload(), headers))
    yield Step(actions)


@operation(2, "streams", "consumers", "kv")
def message_expires(g):
    if g.allows("wait"):
        yield Step([request(g.subject(), g.payload(), {"Nats-TTL": "1s"})], "wait")


@operation(1, "streams", "consumers")
def stream_ages(g):
    if g.allows("wait") and "subject_delete_marker_ttl" not in g.streams[g.stream]:
        yield Step([{"do": "cancel_pulls"}], "wait")
        yield stream_update(g, max_age=SHORT, duplicate_window=SHORT)
        yield stream_update(g)


@operation(3, "streams", "consumers", "accounts")
def update_stream(g):
    config = g.streams[g.stream]
    config |= g.some(LIMITS, 0.3) | g.some(FEATURES | RARE, 0.04)
    if config.get("retention") != "workqueue" and g.chance(0.2):
        config["retention"] = g.pick("limits", "interest")
    yield stream_update(g)


@operation(1.5, "streams")
def doubtful_update(g):
    name = g.choice(list(DOUBTFUL))
    yield stream_update(g, **{name: g.choice(DOUBTFUL[name])})


@operation(0.7, "streams", "consumers", "accounts")
def create_again(g):
    if g.chance(0.6):
        yield Step([api(f"STREAM.DELETE.{g.stream}"), {"do": "forget_deliveries", "prefix": ""}])
        g.consumers.clear()
        g.published = 0
    yield api(f"STREAM.CREATE.{g.stream}", g.streams[g.stream])


@operation(3, "streams", "consumers", "accounts")
def purge(g):
    body = g.pick({}, {"keep": g.randint(1, 3)}, {"seq": g.stream_sequence()})
    yield api(f"STREAM.PURGE.{g.stream}", body | g.some({"filter": [g.pattern()]}, 0.6) or "")


@operation(3, "streams", "consumers")
def delete_message(g):
    yield g.check_state()  # the error code depends on the first sequence
    yield api(f"STREAM.MSG.DELETE.{g.stream}",
              {"seq": g.stream_sequence(), "no_erase": g.chance(0.8)})


@operation(4)
def stream_info(g):
    yield api(f"STREAM.INFO.{g.stream}",
              g.some({"deleted_details": [True], "subjects_filter": [g.pattern()]}, 0.5))


@operation(1, "streams", "consumers")
def mark_time(g):
    yield mark()


def selector(g):
    return g.pick({"seq": g.stream_sequence()}, {"last_by_subj": g.pattern()},
                  {"seq": g.stream_sequence(), "next_by_subj": g.pattern()},
                  {"next_by_subj": g.pattern()}, {"start_time": "$TIME"},
                  {"start_time": "$TIME", "next_by_subj": g.pattern()})


@operation(4, "streams")
def get_message(g):
    yield api(f"STREAM.MSG.GET.{g.stream}", selector(g) | g.some({"no_hdr": [True]}, 0.1))


@operation(6, "streams", "kv")
def direct_get(g):
    body = selector(g)
    if g.chance(0.3):
        body = {"multi_last": [g.pattern() for _ in range(g.randint(1, 2))]}
        body |= g.pick({}, {}, {"up_to_seq": g.stream_sequence()}, {"up_to_time": "$TIME"})
    body |= g.some({"batch": [1, 2, 10]}, 0.4) | g.some({"max_bytes": [30], "no_hdr": [True]}, 0.1)
    yield api(f"DIRECT.GET.{g.stream}", body)
