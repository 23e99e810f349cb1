"""MQTT beside NATS clients, streams and monitoring."""

import base64

import packets as p
from brokers import Rubus, sp
from case import case, case5
from raw_client import equal

SUBJECTS = {"a/b": "a.b", "/a": "/.a", "a/": "a./", "a//b": "a./.b", "/": "/./", "a.b": "a//b",
            "a./b": "a//.b", "a/.b": "a.//b", "a b": "a/%20b", "a/*": "a./%2A",
            "a\r\n": "a/%0D/%0A"}


@case()
def topics_map_to_subjects_and_back(t):
    nodes = t.start(3 if t.is_v5 else 1)
    first, last = nodes[0], nodes[-1]
    client, nats = t.persistent(node=first), t.nats(last, echo=False)
    for index, subject in enumerate(SUBJECTS.values()):
        nats.sub(subject, str(index))
    nats.sync()
    t.broker.propagate(last)
    for index, (topic, subject) in enumerate(SUBJECTS.items()):
        client.publish(topic, "out", index % 3)
        equal(nats.message(),
              (subject, str(index), "", b"NATS/1.0\r\nNmqtt-Pub:%d\r\n\r\n" % (index % 3), b"out"))
        client.subscribe(topic)
        nats.pub(subject, "in")
        client.message(topic=topic, text="in", qos=0)


@case5()
def requests_and_headers_cross_both_ways(t):
    t.start()
    client, nats = t.connect().subscribe("mqtt/+"), t.nats().sub("nats.*").sync()
    client.publish("nats/ask", "?", response_topic="mqtt/reply",
                   user=[("Unit", "C"), ("Text", "a\r\nForged: 1")])
    request = nats.message()
    lines = request.headers.replace(b": ", b":").split(b"\r\n")
    assert b"Unit:C" in lines and b"Forged:1" not in lines, lines
    nats.pub(request.reply, "!")
    client.receives("!")
    nats.pub("mqtt.ask", reply="nats.reply", headers=b"NATS/1.0\r\nA: 1\r\nB: \xff\r\nA: 2\r\n\r\n")
    client.message(properties={"response_topic": "nats/reply", "user": [("A", "1"), ("A", "2")]})
    nats.pub("mqtt.a#", "not a topic").pub("mqtt.a", "next")
    client.receives("next")


@case()
def hash_receives_no_internal_traffic(t):
    nodes = t.start(3 if t.is_v5 else 1)
    watchers = [t.connect(node=node, propagate=False).subscribe("#") for node in nodes]
    for node in nodes:
        client = t.persistent(None, node=node, propagate=False).subscribe("$app")
        client.publish("$app", "x", 2).message()
    for watcher in watchers:
        watcher.quiet()


@case5()
def reading_a_stream_publishes_nothing(t):
    nodes = t.start(3)
    t.broker.api("STREAM.CREATE.S", {"name": "S", "subjects": ["home.set"], "allow_direct": True,
                                     "republish": {"src": "home.set", "dest": "copy.set"}})
    sender = t.connect().publish("home/set", "open")
    nats = t.nats().sub("_INBOX.a", "1").sub("custom.a", "2").sub("home.push", "3").sync()
    for node in nodes:
        t.broker.propagate(node)
    watchers = [t.connect(node=node, propagate=False).subscribe("#").subscribe("home/#")
                for node in nodes]
    for inbox in ("_INBOX.a", "custom.a"):
        equal(nats.pub("$JS.API.DIRECT.GET.S", '{"seq":1}', reply=inbox).message().payload, b"open")
    t.broker.api("CONSUMER.CREATE.S.C", {"stream_name": "S", "config": {
        "name": "C", "deliver_subject": "home.push"}})
    equal(nats.message().payload, b"open")
    for watcher in watchers:
        watcher.quiet()
    sender.publish("home/set", "shut")
    for watcher in watchers:
        equal(sorted(watcher.message().topic for _ in range(2)), ["copy/set", "home/set"])
        watcher.quiet()


@case5()
def a_consumer_delivers_stored_wills_and_retained_messages(t):
    first, _, last = t.start(3)
    t.broker.api("STREAM.CREATE.S", {"name": "S", "subjects": ["home.*"], "num_replicas": 3})
    device = t.connect(node=first, will=p.Will("home/state", "gone"))
    device.publish("home/lamp", "on", 0, retain=True).publish("home/lamp", "off").drop()
    reader = t.connect(node=last).subscribe("queue/lamp")
    t.broker.api("CONSUMER.CREATE.S.C", {"stream_name": "S", "config": {
        "name": "C", "deliver_subject": "queue.lamp", "ack_policy": "none"}})
    reader.receives("on", "off", "gone")


@case5()
def hash_gets_only_its_own_replies_and_is_no_responder(t):
    t.start()
    watcher, asker = t.connect().subscribe("#"), t.connect().subscribe("#")
    asker.publish("$JS/API/INFO", "", 0, response_topic="my/reply").message(topic="my/reply")
    nats = t.nats(no_responders=True).sub("_INBOX.a").sync()
    assert b"503" in nats.pub("nobody", "?", reply="_INBOX.a").message().headers
    watcher.receives("?")


@case5()
def wildcard_on_another_server_is_no_responder(t):
    here, there, _ = t.start(3)
    watcher = t.connect(node=there).subscribe("+/ask")
    asker = t.nats(here, no_responders=True).sub("_INBOX.a").sync()

    def has_responder():
        asker.pub("a.ask", "?", reply="_INBOX.a")
        watcher.receives("?")
        return not any("503" in line for line in asker.flush())
    assert not has_responder()
    responder = t.nats(there).sub("*.ask").sync()
    sp.wait_until(has_responder, "the responder's subscription")
    responder.close()
    sp.wait_until(lambda: not has_responder(), "the responder to be gone")


@case5()
def full_stream_leaves_space_for_retained_messages_and_wills(t):
    t.start(jetstream="max_file_store: 1MB")
    device = t.connect(will=p.Will("home/status", "offline", 1, True))
    device.publish("home/status", "online", retain=True)
    watcher = t.connect().subscribe("home/status").receives("online")
    t.broker.api("STREAM.CREATE.S", {"name": "S", "subjects": ["s"]})
    for size in (100_000, 10_000, 1000, 100, 1):
        while device.try_publish("s", "x" * size) == 0:
            pass
    device.publish("home/door", "open", retain=True).drop()
    watcher.receives("offline")
    t.connect().subscribe("home/#").receives("open", "offline")


@case("4.8.0-2")
def full_stream_is_not_acknowledged(t):
    nodes = t.start(3)
    t.connect()
    t.broker.api("STREAM.CREATE.S", {"name": "S", "subjects": ["s.>"], "num_replicas": 3,
                                     "max_msgs": 6, "discard": "new"})
    clients = [t.connect(node=node) for node in nodes]
    for sequence, client in enumerate(clients * 2, 1):
        client.publish("s/a b", str(sequence), 1 + sequence % 2)
        stored = t.broker.api("STREAM.MSG.GET.S", {"seq": sequence})["message"]
        equal((stored["subject"], int(base64.b64decode(stored["data"]))), ("s.a/%20b", sequence))
    for client in clients:
        client.send(t.encode.publish("s/a", "x", 1))
        if t.is_v5:
            reply = client.expect(p.PUBACK)
            assert reply.code >= 0x80 and "maximum messages" in reply.properties["reason"], reply
            client.publish("elsewhere")
        else:
            equal(client.closed(), [])


@case5()
def stream_stores_each_kind_of_message_once(t):
    t.start(top='mappings { "old.>": "s.>" }')
    t.broker.api("STREAM.CREATE.S", {"name": "S", "subjects": ["s.>"]})
    watcher, client = t.persistent().subscribe("s/#"), t.connect(will=p.Will("s/will", "x"))
    for qos in range(3):
        client.publish("s/a", "x", qos).publish("old/b", "x", qos, retain=True)
    client.drop()
    watcher.receives(*"x" * 7)
    sp.wait_until(lambda: t.broker.api("STREAM.INFO.S")["state"]["messages"] == 7, "7 messages")


@case5()
def stream_keeps_the_order_across_qos_levels_and_ends_with_the_will(t):
    nodes = t.start(3)
    t.connect()
    t.broker.api("STREAM.CREATE.S", {"name": "S", "subjects": ["s"], "num_replicas": 3})
    for total, node in enumerate(nodes, 1):
        client = t.connect(node=node, will=p.Will("s", "6"))
        client.send(*(t.encode.publish("s", str(at), 1 - at % 2, at + 1) for at in range(6)))
        client.disconnect(4)
        sp.wait_until(lambda count=7 * total:
                      t.broker.api("STREAM.INFO.S")["state"]["messages"] == count, "the will")
    stored = [t.broker.api("STREAM.MSG.GET.S", {"seq": each})["message"] for each in range(1, 22)]
    equal([int(base64.b64decode(each["data"])) for each in stored], list(range(7)) * 3)


@case5()
def result_with_the_headers_of_a_qos_2_message_is_stored(t):
    t.start()
    t.broker.api("STREAM.CREATE.S", {"name": "S", "subjects": ["job", "result"]})
    t.connect().publish("job", "work", qos=2)
    headers = base64.b64decode(t.broker.api("STREAM.MSG.GET.S", {"seq": 1})["message"]["hdrs"])
    worker = t.nats().sub("ack")
    worker.send(b"HPUB result ack %d %d\r\n%s\r\n" % (len(headers), len(headers), headers))
    assert b"duplicate" not in worker.message().payload
    equal(t.broker.api("STREAM.INFO.S")["state"]["messages"], 2)


@case5()
def relayed_message_is_a_new_message(t):
    hub, = t.start(top="leafnodes { listen: '127.0.0.1:-1' }")
    t.broker.api("STREAM.CREATE.S", {"name": "S", "subjects": ["s"]})
    subscriber, nats = t.persistent().subscribe("s"), t.nats(echo=False).sub("s").sync()
    t.connect().publish("s", "first")
    headers = nats.message().headers
    assert b"Nmqtt-Stored" in headers, headers
    port = hub.server.get_json("/varz")["leaf"]["port"]
    leaf = Rubus(t, t.options.server,
                 top=f"leafnodes {{ remotes: [{{url: 'nats://127.0.0.1:{port}'}}] }}").nodes[0]
    sp.wait_until(lambda: any("s" in each.get("subscriptions_list", []) for each in
                              leaf.server.get_json("/leafz?subs=1")["leafs"]), "the leaf node")
    subscriber.receives("first")
    for relay in (nats, t.nats(leaf)):
        relay.pub("s", "again", headers=headers)
        subscriber.receives("again")
    sp.wait_until(lambda: t.broker.api("STREAM.INFO.S")["state"]["messages"] == 3, "3 messages")


@case5()
def monitoring_counts_the_subjects_that_it_lists(t):
    node, = t.start()
    t.connect().subscribe("a/#").subscribe("b")
    row, = node.server.get_json("/connz?subs=1")["connections"]
    equal((row["subscriptions"], sorted(row["subscriptions_list"])), (3, ["a", "a.>", "b"]))


@case()
def monitoring_names_the_client_and_its_error(t):
    node, = t.start()
    name = 'hall "sensor"\n<b>'
    client = t.connect(client_id=name, websocket={"protocols": ""}).subscribe("a")
    client.publish("a", "x").receives("x")
    row, = node.server.get_json("/connz")["connections"]
    equal([row[key] for key in ("type", "mqtt_client", "in_msgs", "out_msgs")],
          ["mqtt", name, 1, 1])
    client.send(t.encode.publish("a", qos=3)).closed()
    node.server.wait_for("QoS")
    assert "\n<b>" not in node.log()
