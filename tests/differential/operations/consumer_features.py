"""Consumer reset, rate limits and priority groups."""

from operations import consumers, streams
from sequence import LONG, Step, api, operation, pull, setup


@operation(1, "consumers")
def reset(g):
    for name in consumers.one_of(g, "CD"):
        yield {"do": "cancel_pulls"}
        yield Step([api(f"CONSUMER.RESET.S.{name}", g.pick("", {"seq": g.stream_sequence()})),
                    {"do": "forget_deliveries", "prefix": f"S.{name}"}])


@operation(1, "consumers")
def limit_rate(g):
    """The valid rates are too high to delay a delivery. A pull consumer accepts only 0."""
    for name in consumers.one_of(g, "CPPP"):
        rate = g.pick(0, 10**9, 10**9, 2**63, -1)
        if name == "P" and rate >= 0:
            g.consumers[name]["rate_limit_bps"] = rate
        yield consumers.consumer_request(g, name, g.pick("", "update"), rate_limit_bps=rate)


@setup("priority", 4)
def open_priority_group(g):
    yield streams.create_stream(g)
    yield streams.fill(g)
    policy = g.pick({"priority_policy": "overflow"}, {"priority_policy": "prioritized"},
                    {"priority_policy": "pinned_client", "priority_timeout": LONG})
    g.consumers["C"] = {"durable_name": "C", "ack_policy": "explicit", "ack_wait": LONG,
                        "priority_groups": ["G"]} | policy
    yield consumers.consumer_request(g, "C")


@operation(12, "priority")
def fetch_in_group(g):
    fields = {"overflow": {"min_pending": [1, 3], "min_ack_pending": [2]},
              "prioritized": {"priority": [1, 2, 5, 10]},
              "pinned_client": {"id": ["", "", "stale"]}}[g.consumers["C"]["priority_policy"]]
    yield pull("S", "C", {"batch": g.pick(1, 3), "expires": LONG, "group": g.choice("GGGGGGGX")} |
               g.some(fields, 0.6))


@operation(20, "priority")
def use_group(g):
    yield from g.pick(streams.publish, consumers.acknowledge, consumers.consumer_info)(g)


@operation(3, "priority")
def unpin(g):
    yield api("CONSUMER.UNPIN.S.C", {"group": g.choice("GGGX")})
