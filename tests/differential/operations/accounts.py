"""Account limits, usage, listings, the API audit and account purge."""

from operations.streams import create_stream, restart
from sequence import Step, api, ending, operation, request, setup, subscribe, system_api

LIMITS = {"max_streams": [1, 2], "max_consumers": [1, 2], "max_ack_pending": [2, 100],
          "max_file": [2000, 6000], "max_mem": [2000], "disk_max_stream_bytes": [500]}


@setup("accounts", 10)
def open_account(g):
    g.replicas = 1  # a nats-server cluster learns its usage late; a single server knows it
    g.limits = [{"max_file": 100_000, "max_mem": 100_000} | g.some(LIMITS, 0.3) for _ in range(2)]
    before, after = g.limits
    # Rubus refuses a reload that existing streams or consumers exceed, and a refusal would reach
    # the other sequences on the same servers. So a reload lowers only the total sizes.
    for name in sorted(after.keys() - {"max_file", "max_mem"}):
        before[name] = min(before.get(name, after[name]), after[name])
    if g.chance(0.5):
        yield subscribe("$JS.EVENT.ADVISORY.API")
    yield create_stream(g, **g.some({"max_bytes": [400], "max_consumers": [1, 3]}, 0.3))


@operation(2, "accounts")
def reload_limits(g):
    if g.allows("reload"):
        yield Step([], "reload")


@operation(5, "accounts")
def second_stream(g):
    if g.streams.pop("T", None):
        yield api("STREAM.DELETE.T")
    else:
        yield create_stream(g, "T", **g.some({"max_bytes": [400, 1800], "storage": ["memory"],
                                              "subjects": [["t.>", "s.a"]]}, 0.3))


@operation(6, "accounts")
def publish_large(g):
    yield request(f"{g.choice(list(g.streams)).lower()}.a", g.payload() + "." * 600)


@operation(6, "accounts")
def account_info(g):
    yield api("INFO")


@operation(6, "accounts")
def listing(g):
    body = g.some({"offset": [1, 5]}, 0.2)
    yield g.pick(
        api(g.pick("STREAM.NAMES", "STREAM.LIST"), body | g.some({"subject": ["s.a", "*.b"]}, 0.3)),
        api(f"CONSUMER.{g.pick('NAMES', 'LIST')}.{g.choice('SST')}", body))


@operation(3, "accounts")
def bad_request(g):
    subject = g.pick("STREAM.INFO.X", "STREAM.DELETE.X", "STREAM.PURGE.X", "CONSUMER.INFO.S.X",
                     "CONSUMER.DELETE.S.X", "CONSUMER.INFO.X.X", "CONSUMER.PAUSE.S.X",
                     "CONSUMER.RESET.S.X", "STREAM.MSG.GET.S", "STREAM.MSG.DELETE.S")
    yield api(subject, "", g.some({"Nats-Required-Api-Level": [1, 99]}, 0.2))


@ending(0.1)
def purge_account(g):
    """The other sequences on the same servers would notice the loss of their streams."""
    if g.chance(0.3):
        yield system_api("ACCOUNT.PURGE.UNKNOWN")
        yield api("STREAM.NAMES")
    for _ in range(g.pick(1, 1, 2)):
        yield system_api("ACCOUNT.PURGE.$ACCOUNT")
    if g.chance(0.5):
        yield from restart(g)
    yield api("STREAM.NAMES")
    yield request(g.subject(), g.payload())
    if any(g.limits):
        yield from account_info(g)
    yield create_stream(g)
    yield api("CONSUMER.NAMES.S")
