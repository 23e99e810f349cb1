"""Consumers: C and D pull, P pushes, and W is a worker with a short ack_wait."""

from operations.streams import LIMITS, create_stream, fill
from sequence import LONG, SHORT, Step, ack, api, operation, pull, setup, subscribe, unsubscribe

EDITABLE = {"max_deliver": [1, 2, 3], "max_ack_pending": [1, 2, 4]}
RARE = {"description": ["text"], "sample_freq": ["100%"], "headers_only": [True],
        "metadata": [{"owner": "x"}], "backoff": [[LONG]]}
DOUBTFUL = {"ack_policy": ["all"], "deliver_policy": ["new"], "max_waiting": [7],
            "replay_policy": ["original"], "flow_control": [True], "max_batch": [2, -1],
            "opt_start_seq": [2], "filter_subjects": [["s.a", "s.*"]], "max_expires": [1, LONG]}
DELAYED_NAK = f'-NAK {{"delay":{3 * LONG}}}'


def consumer_request(g, name, action="", **fields):
    """Does not remember the fields, so the next update reverts them."""
    body = {"stream_name": g.stream, "config": g.consumers[name] | fields}
    return api(f"CONSUMER.CREATE.{g.stream}.{name}", body | ({"action": action} if action else {}))


def random_filter(g):
    return g.pick({}, {}, {"filter_subject": g.pattern()}, {"filter_subjects": ["s.a", "s.c.*"]})


def random_start(g):
    return g.pick({"deliver_policy": g.pick("last", "new")}, {"deliver_policy": "last_per_subject"},
                  {"deliver_policy": "by_start_sequence", "opt_start_seq": g.stream_sequence() + 1},
                  {"deliver_policy": "by_start_time", "opt_start_time": "$TIME"})


def one_of(g, names="CDP"):
    """A list of one consumer that was requested, or of none."""
    known = [name for name in names if name in g.consumers]
    return [g.choice(known)] if known else []


@setup("consumers", 45)
def open_consumers(g):
    yield create_stream(g, retention=g.pick("limits", "limits", "interest", "workqueue"),
                        allow_rollup_hdrs=True, allow_msg_ttl=True,
                        **g.some(LIMITS | {"storage": ["memory"]}, 0.1))
    if g.chance(0.6):
        yield fill(g)
    yield from create_consumer(g, "C")
    yield fill(g)


@operation(5, "consumers", "accounts")
def create_consumer(g, name=None):
    name = name or g.choice("CDP")
    if name not in g.consumers:
        config = {"durable_name": name, "ack_policy": "explicit", "ack_wait": LONG}
        config |= random_filter(g) | g.some(EDITABLE, 0.3) | g.some(RARE, 0.07)
        if g.streams[g.stream].get("retention") != "workqueue" or g.chance(0.1):
            config |= g.some({"ack_policy": ["all", "all", "none"]}, 0.3)
            config |= random_start(g) if g.chance(0.35) else {}
        if config.get("deliver_policy") == "last_per_subject" and "filter_subjects" not in config:
            config.setdefault("filter_subject", "s.>")
        if g.chance(0.1):
            config |= {"name": config.pop("durable_name"), "inactive_threshold": LONG}
        if name == "P":
            config["deliver_subject"] = "out.P"
            config |= g.some({"rate_limit_bps": [10**9]}, 0.1)
        else:
            config |= g.some({"max_waiting": [1, 2], "max_batch": [3]}, 0.1)
        g.consumers[name] = config
    yield consumer_request(g, name, g.pick("", "create"))
    if name == "P":
        yield subscribe("out.P")


@operation(3, "consumers")
def update_consumer(g):
    for name in one_of(g):
        config = g.consumers[name]
        config |= g.some(EDITABLE, 0.4) | g.some(RARE, 0.1)
        if g.chance(0.3):
            config.pop("filter_subject", None)
            config.pop("filter_subjects", None)
            config |= random_filter(g)
        yield consumer_request(g, name, g.pick("", "update"))


@operation(1, "consumers")
def doubtful_consumer_update(g):
    for name in one_of(g):
        field = g.choice(list(DOUBTFUL))
        yield consumer_request(g, name, "update", **{field: g.choice(DOUBTFUL[field])})


@operation(1, "consumers", "accounts")
def delete_consumer(g):
    for name in one_of(g):
        del g.consumers[name]
        yield Step([api(f"CONSUMER.DELETE.{g.stream}.{name}"),
                    {"do": "forget_deliveries", "prefix": f"{g.stream}.{name}"}])
        yield pull(g.stream, name, "1")


@operation(16, "consumers")
def fetch(g):
    for name in one_of(g, "CD"):
        body = {"batch": g.pick(1, 2, 3, 10)} | g.some({"max_bytes": [20, 200]}, 0.08)
        yield pull(g.stream, name, body | g.pick({"no_wait": True}, {"no_wait": True},
                                                 {"expires": LONG}))


@operation(1, "consumers")
def cancel_pulls(g):
    yield {"do": "cancel_pulls"}


@operation(18, "consumers")
def acknowledge(g):
    for name in one_of(g):
        body = g.pick("+ACK", "+ACK", "", "-NAK", "-NAK", "-NAK", DELAYED_NAK, "+WPI", "+TERM",
                      "+TERM reason", "+ACK" if name == "P" else "+NXT")
        yield ack(g.stream, name, g.pick(0, 0, 1, -1), body)


@operation(10, "consumers")
def consumer_info(g):
    for name in one_of(g, "CDPW"):
        yield api(f"CONSUMER.INFO.{g.stream}.{name}")


@operation(1.5, "consumers")
def toggle_subscription(g):
    if "P" in g.consumers:
        yield g.pick(subscribe, unsubscribe)("out.P")


@operation(1, "consumers")
def pause(g):
    for name in one_of(g):
        yield api(f"CONSUMER.PAUSE.{g.stream}.{name}",
                  g.pick("", {"pause_until": "2099-01-01T00:00:00Z"}))


@operation(4, "consumers")
def timer_fires(g):
    for name in one_of(g, "CD") if g.allows("wait") else ():
        yield {"do": "cancel_pulls"}  # or redeliveries would go on for as long as the wait
        revert = [consumer_request(g, name, "update")]
        yield g.pick(
            Step([pull(g.stream, name, {"batch": 3, "expires": SHORT})], "wait"),
            Step([ack(g.stream, name, 0, f'-NAK {{"delay":{SHORT}}}')], "wait"),
            Step([consumer_request(g, name, "update", ack_wait=SHORT)], "wait", then=revert),
            Step([consumer_request(g, name, "update", inactive_threshold=SHORT)], "wait",
                 repeat=g.pick([], [ack(g.stream, name, 0, "+WPI", confirm=False)]), then=revert))


@operation(1.5, "consumers")
def worker_is_disturbed(g):
    event = g.pick("restart", "step_down")
    if g.allows(event):
        g.consumers["W"] = {"durable_name": "W", "ack_policy": "explicit", "ack_wait": 2 * SHORT,
                            "max_deliver": g.pick(1, 2, -1)}
        yield consumer_request(g, "W")
        for _ in range(2):
            yield pull(g.stream, "W", {"batch": 1, "no_wait": True}, g.pick("-NAK", DELAYED_NAK))
        yield Step([], event)
        yield Step([], "wait")
        yield pull(g.stream, "W", {"batch": 2, "no_wait": True}, "+ACK")
