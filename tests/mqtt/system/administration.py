"""`rubus mqtt session`, `rubus mqtt retained`, abandoned sessions and the $SYS/broker topics."""

import json
import subprocess

import packets as p
from brokers import sp
from case import case, case5
from raw_client import equal

ACCOUNTS = """accounts {
  A { jetstream: enabled, users: [{user: a, password: a}
    {user: reader, password: reader, permissions: {publish: ["$JS.API.MQTT.LIST.*", "home.>"]}}] }
  B { jetstream: enabled, users: [{user: b, password: b}] }
}"""
A = {"username": "a", "password": "a", "propagate": False}
B = {"username": "b", "password": "b", "propagate": False}


def command(t, *words, user="a", node=None):
    """Returns the JSON result, or the exit code of a failure."""
    url = f"nats://{user}:{user}@127.0.0.1:{(node or t.next_node()).port}"
    done = subprocess.run([t.options.server, "mqtt", *words, "--json", "-s", url],
                          capture_output=True, check=False)
    return done.returncode or json.loads(done.stdout)


def client_ids(t, **options):
    return [each["client_id"] for each in command(t, "session", "ls", **options)]


@case5()
def sessions_are_listed_shown_and_deleted_through_any_server(t):
    nodes = t.start(3, top=ACCOUNTS)
    away = t.persistent(client_id="away", **A)
    away.subscribe_all([(f"home/{number:02}", 1) for number in range(70)])  # two pages
    away.disconnect()
    online = t.persistent(client_id="online", will=p.Will("home/00", "will"), **A)
    sp.wait_until(lambda: not command(t, "session", "info", "away")["connected"], "the disconnect")
    online.publish("home/01", "queued")
    t.connect(client_id="other", **B)
    for node in nodes:
        equal(client_ids(t, node=node), ["away", "online"])
    equal(client_ids(t, user="b"), ["other"])
    equal(client_ids(t, user="reader"), ["away", "online"])
    equal([command(t, "session", "rm", "away", user=user) for user in ("b", "reader")], [3, 1])
    equal(command(t, "session", "rm", "online"), {"deleted": 1})
    t.closed_with(online, 0x8E)
    shown = command(t, "session", "info", "away")
    equal((shown["queued_messages"], shown["expiry"], len(shown["filters"]), shown["filters"][69]),
          (1, 3600, 70, {"filter": "home/69", "qos": 1}))
    equal([command(t, "session", "rm", "away") for _ in range(2)], [{"deleted": 1}, 3])
    t.broker.kill()
    t.broker.start()
    t.persistent(client_id="away", present=False, **A).quiet()


@case5()
def long_session_list_is_complete(t):
    t.start(top=ACCOUNTS)
    clients = [t.open().send_connect(f"c{number}", username="a", password="a")
               for number in range(130)]
    equal({client.expect(p.CONNACK).code for client in clients}, {0})
    equal(sorted(client_ids(t)), sorted(f"c{number}" for number in range(130)))


@case5()
def retained_topics_are_listed_shown_and_deleted(t):
    t.start(top=ACCOUNTS)
    topics = ["$own/a", "home", "home/living room/v1.2", "other"]
    client = t.connect(**A).publish_all(((topic, "on") for topic in topics), retain=True)
    t.connect(**B).publish("home", "of b", retain=True)
    equal(sorted(command(t, "retained", "ls")), topics)
    equal(sorted(command(t, "retained", "ls", "#")), topics[1:])
    equal(command(t, "retained", "get", topics[2])["payload_base64"], "b24=")
    equal([command(t, "retained", *words, user="reader")
           for words in (["ls"], ["get", "home"], ["rm", "home"])], [1, 1, 1])
    equal([command(t, "retained", "rm", each) for each in ("home/#", "home", "a#")],
          [{"deleted": 2}, 3, 2])
    equal(client.subscribe("#").message().topic, "other")
    client.quiet()
    equal(command(t, "retained", "ls", user="b"), ["home"])


@case(v5=None)
def sessions_abandoned_before_the_setting_expire_too(t):
    node, = t.start(top=ACCOUNTS)
    t.persistent(client_id="abandoned", **A).subscribe("a").disconnect()
    t.persistent(client_id="timed", version=p.V5, **A).disconnect()
    sp.wait_until(lambda: not any(each["connected"] for each in command(t, "session", "ls")),
                  "both disconnects")
    node.kill()
    t.broker.configure(top=ACCOUNTS, mqtt='abandoned_session_expiry: "1s"')
    t.broker.start()
    connected = t.persistent(client_id="connected", **A)
    node.server.wait_for('Abandoned MQTT session expired: account="A" client_id="abandoned"')
    equal(client_ids(t), ["timed", "connected"])
    connected.disconnect()
    node.server.wait_for('expired: account="A" client_id="connected"')


def read_statistics(client, last):
    found = {}
    while f"$SYS/broker/{last}" not in found:
        message = client.message(retain=True)
        found[message.topic] = message.payload.decode()
    return {topic.removeprefix("$SYS/broker/"): value for topic, value in found.items()}


@case()
def broker_statistics_follow_accounts_and_permissions(t):
    t.start(top=ACCOUNTS.replace("{publish:", '{subscribe: "$SYS.broker.version", publish:'),
            mqtt="account: A, sys_interval: 1")
    everything = t.connect(**A).subscribe("#").publish("a", "12345", retain=True).receives("12345")
    found = read_statistics(t.connect(**A).subscribe("$SYS/#"), "publish/bytes/sent")
    equal([found[name] for name in ("clients/connected", "retained messages/count",
                                    "publish/messages/received", "bytes/received")],
          ["2", "1", "1", "5"])
    assert found["uptime"].endswith(" seconds") and found["version"].startswith("rubus"), found
    other = t.connect(**B).subscribe("$SYS/broker/+/received").subscribe("$SYS/+/clients/total")
    other.message(payload=b"1", retain=True)
    t.connect(**B)
    other.message(payload=b"2", retain=False)
    t.connect(**A).subscribe("$SYS/+/uptime/#").message(retain=True)
    reader = t.connect(username="reader", password="reader", propagate=False).subscribe("$SYS/#")
    equal(list(read_statistics(reader, "version")), ["version"])
    for client in (reader, everything):
        client.quiet()
