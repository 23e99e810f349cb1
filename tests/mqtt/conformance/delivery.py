"""The QoS exchanges, order, properties and flow control, for both kinds of session."""

import packets as p
from case import case, case5, each_session
from raw_client import equal

MESSAGE_PROPERTIES = {
    "payload_format": 1, "content_type": " text/plain; x=ü ", "response_topic": "re ply/a.b/*",
    "correlation": bytes(range(256)),
    "user": [("b", "1"), ("a", "2"), ("b", "3"), ("B", ""), ("", "x"), ("k: y", " v% "),
             ("ü", "€"), ("Nats-Expected-Stream", "none"), ("Nmqtt-Pub", "0")],
}


@each_session("2.3.1-5 2.3.1-6 3.3.4-1 3.8.4-6 4.3.1-1 4.5.0-1",
              "2.2.1-2 2.2.1-5 3.3.4-1 3.8.4-8 4.3.1-1 4.5.0-1 4.3.2-2 4.3.2-4 4.3.3-2 4.3.3-4 "
              "4.3.3-8 4.3.3-11 3.4.2-1 3.5.2-1 3.6.2-1 3.7.2-1")
def qos_is_the_lower_of_both(t, connect):
    subscribers = [connect().subscribe(t / "a", qos) for qos in range(3)]
    publisher = connect()
    for qos in range(3):
        publisher.publish(t / "a", str(qos), qos)
        for granted, subscriber in enumerate(subscribers):
            subscriber.message(topic=t / "a", text=str(qos), qos=min(qos, granted), dup=False,
                               retain=False, properties={})
    for subscriber in subscribers:
        subscriber.quiet()


@each_session("4.6.0-2 4.6.0-3 4.6.0-4 4.6.0-5 4.6.0-6", "4.6.0-5 4.6.0-6")
def order_is_kept(t, connect):
    subscriber, publisher = connect().subscribe(t / "a", 2), connect()
    for qos in range(3):
        publisher.publish_all(((t / "a", str(index)) for index in range(30)), qos)
        subscriber.receives(*map(str, range(30)))


@case("4.6.0-2")
def acknowledgements_keep_order_when_only_some_are_stored(t):
    t.persistent().subscribe(t / "0").disconnect()
    t.connect().publish_all((t / str(index % 2), "x") for index in range(20))


@each_session("2.3.1-4 4.3.2-1", "2.2.1-4 4.3.2-1 4.3.3-1")
def identifiers_in_flight_differ(t, connect):
    subscriber, publisher = connect().subscribe(t / "a", 2), t.connect()
    for qos in (1, 2):
        publisher.publish_all([(t / "a", "x")] * 4, qos)
    held = [subscriber.held() for _ in range(8)]
    equal(len({message.number for message in held}), 8)


@each_session("3.3.1-3 4.3.2-2", "3.3.1-3 4.3.2-5")
def acknowledged_identifier_starts_a_new_message(t, connect):
    subscriber, publisher = connect().subscribe(t / "a"), connect()
    for _ in range(2):
        publisher.send(t.encode.publish(t / "a", "x", 1, 7, dup=True)).expect(p.PUBACK, 7)
        subscriber.message(text="x", dup=False)


@each_session("4.3.3-2", "4.3.3-10 4.3.3-12")
def repeated_qos_2_publish_is_delivered_once(t, connect):
    subscriber, publisher = connect().subscribe(t / "a", 2), connect()
    for payload in "12":
        for dup in (False, True):
            publisher.send(t.encode.publish(t / "a", payload, 2, 7, dup=dup))
        for _ in range(2):
            assert publisher.expect(p.PUBREC, 7).code < 0x80
        publisher.ack(p.PUBREL, 7).expect(p.PUBCOMP, 7)
    publisher.ack(p.PUBREL, 7).expect(p.PUBCOMP, 7)
    subscriber.receives(*"12")


@each_session()
def payloads_are_opaque(t, connect):
    payloads = [b"", b"NATS/1.0\r\na: b\r\n\r\n", bytes(range(256)) * 800]
    subscriber = connect().subscribe(t / "a")
    t.connect().publish_all((t / "a", payload) for payload in payloads)
    subscriber.receives(*payloads)


@each_session(None, "3.3.2-4 3.3.2-15 3.3.2-16 3.3.2-17 3.3.2-18 3.3.2-20")
def properties_are_forwarded_unchanged(t, connect):
    new, old = (connect(version=version).subscribe(t / "a") for version in (p.V5, p.V3))
    for qos in range(3):
        t.connect().publish(t / "a", "x", qos, retain=qos == 2, **MESSAGE_PROPERTIES)
        new.message(properties=MESSAGE_PROPERTIES)
        old.message(text="x")
    connect().subscribe(t / "a").message(retain=True, properties=MESSAGE_PROPERTIES)


@each_session(None, "3.3.4-9 3.3.4-10 4.9.0-1 4.9.0-2 4.9.0-3")
def receive_maximum_holds_back_only_messages(t, connect):
    subscriber = connect(receive_maximum=1).subscribe(t / "a", 2)
    for qos in (1, 2):
        t.connect().publish_all(((t / "a", payload) for payload in "123"), qos)
        first = subscriber.held(text="1")
        subscriber.subscribe(t / "b").publish(t / "c", qos=2).quiet().complete(first)
        subscriber.receives(*"23")


@each_session(None, "3.1.2-24 3.1.2-25")
def oversized_message_is_skipped(t, connect):
    size = len(t.encode.publish(t / "a", "x" * 80, 1))
    subscriber = connect(maximum_size=size, receive_maximum=1).subscribe(t / "a")
    t.connect().publish_all((t / "a", "x" * length) for length in (81, 500, 80))
    subscriber.receives("x" * 80)


@case5("3.3.2-7 3.3.2-9 3.3.2-12 3.2.2-17")
def client_aliases_last_for_one_connection(t):
    subscriber, publisher = t.connect().subscribe(t / "#"), t.persistent()
    highest = publisher.connack.properties["alias_maximum"]
    for alias, topic in ((1, t / "a"), (highest, t / "b"), (1, t / "c")):
        for sent in (topic, ""):
            publisher.publish(sent, alias=alias)
            subscriber.message(topic=topic, properties={})
    t.closed_with(publisher.send(t.encode.publish(t / "a", alias=highest + 1)), 0x94)
    t.closed_with(t.resume().send(t.encode.publish("", alias=1)), 0x82, 0x94)


@each_session(None, "3.1.2-26 3.1.2-27 3.3.2-11")
def server_aliases_stay_within_the_maximum(t, connect):
    subscribers = [connect(alias_maximum=count, maximum_size=99).subscribe(t / "#")
                   for count in (0, 2)]
    publisher = t.connect().publish(t / "a", "x" * 99)  # skipped, so it must define no alias
    for name in "aabcabcc":
        publisher.publish(t / name)
        for subscriber in subscribers:
            subscriber.message(topic=t / name)
    assert subscribers[1].aliases or not t.is_rubus
