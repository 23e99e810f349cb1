"""Invalid packets close their own connection. Rows: name, statements of 3.1.1 and 5, packet."""

import packets as p
from case import case
from packets import Will, frame, text, u16
from raw_client import equal

BAD = b"a\xc3("  # not UTF-8


def with_flags(packet, flags):
    return bytes([packet[0] & 0xf0 | flags]) + packet[1:]


FIRST_PACKETS = [
    ("not_connect", "3.1.0-1", "3.1.0-1 3.14.0-1", lambda e: e.publish("a")),
    ("header_flags", "3.1.4-1 3.2.2-6", "3.1.4-1", lambda e: with_flags(e.connect(""), 1)),
    ("reserved_flag", "3.1.2-3 3.1.4-1", "3.1.2-3 3.1.4-1", lambda e: e.connect("", flip_flags=1)),
    ("will_missing", "3.1.2-9", "3.1.2-9", lambda e: e.connect("", flip_flags=4)),
    ("will_unannounced", "3.1.2-11", "",
     lambda e: e.connect("", will=Will("a", qos=0), flip_flags=4)),
    ("will_qos_alone", "3.1.2-13", "3.1.2-11", lambda e: e.connect("", flip_flags=8)),
    ("will_qos_3", "3.1.2-14", "3.1.2-12", lambda e: e.connect("", will=Will("a", qos=3))),
    ("will_retain_alone", "3.1.2-15", "3.1.2-13", lambda e: e.connect("", flip_flags=32)),
    ("will_topic_encoding", "3.1.3-10", "3.1.3-11", lambda e: e.connect("", will=Will(BAD))),
    ("will_topic_wildcard", "4.7.1-1", "4.7.0-1", lambda e: e.connect("", will=Will("a/#"))),
    ("will_topic_empty", "4.7.3-1", "4.7.3-1", lambda e: e.connect("", will=Will(""))),
    ("user_unannounced", "3.1.2-18", "3.1.2-16",
     lambda e: e.connect("", username="u", flip_flags=128)),
    ("user_missing", "3.1.2-19", "3.1.2-17", lambda e: e.connect("", flip_flags=128)),
    ("user_encoding", "3.1.3-11", "3.1.3-12", lambda e: e.connect("", username=BAD)),
    ("password_unannounced", "3.1.2-20", "3.1.2-18",
     lambda e: e.connect("", username="u", password="p", flip_flags=64)),
    ("password_missing", "3.1.2-21", "3.1.2-19",
     lambda e: e.connect("", username="u", flip_flags=64)),
    ("password_alone", "3.1.2-22", None, lambda e: e.connect("", password="p")),
    ("id_missing", "3.1.3-3", "3.1.3-3", lambda e: e.connect(None)),
    ("id_encoding", "3.1.3-4", "3.1.3-4 3.1.3-8", lambda e: e.connect(BAD)),
    ("receive_maximum_0", None, "", lambda e: e.connect("", receive_maximum=0)),
    ("maximum_size_0", None, "", lambda e: e.connect("", maximum_size=0)),
    ("problem_information_2", None, "", lambda e: e.connect("", problem_information=2)),
    ("repeated_property", None, "", lambda e: e.connect("", session_expiry=[1, 1])),
    ("foreign_property", None, "", lambda e: e.connect("", alias=1)),
]

LATER_PACKETS = [
    ("second_connect", "3.1.0-2", "3.1.0-2 3.2.0-2", lambda e: e.connect("")),
    ("type_0", "4.8.0-1", "4.13.1-1 4.13.2-1 3.14.2-1 3.14.2-2 3.14.4-1 3.14.4-2",
     lambda e: frame(0)),
    ("server_packet", "", "", lambda e: frame(p.CONNACK, bytes(2) + e.properties({}))),
    ("five_length_bytes", "", "", lambda e: b"\x30\xff\xff\xff\xff\x01"),
    ("padded_length", None, "1.5.5-1", lambda e: frame(p.PUBLISH, text("a") + b"\x80\0")),
    ("topic_cut_short", "3.3.2-1", "3.3.2-1", lambda e: frame(p.PUBLISH, u16(9) + b"a")),
    ("topic_encoding", "1.5.3-1", "1.5.4-1", lambda e: e.publish(BAD)),
    ("topic_surrogate", "1.5.3-1", "1.5.4-1", lambda e: e.publish(b"\xed\xa0\x80")),
    ("topic_overlong", "1.5.3-1", "1.5.4-1", lambda e: e.publish(b"\xc0\xaf")),
    ("topic_null", "1.5.3-2 4.7.3-2", "1.5.4-2 4.7.3-2", lambda e: e.publish("a\0")),
    ("topic_empty", "4.7.3-1", "4.7.3-1", lambda e: e.publish("")),
    ("topic_plus", "3.3.2-2", "3.3.2-2", lambda e: e.publish("a/+")),
    ("topic_hash", "4.7.1-1", "4.7.0-1", lambda e: e.publish("a#")),
    ("qos_3", "3.3.1-4", "3.3.1-4", lambda e: e.publish("a", qos=3)),
    ("dup_at_qos_0", "3.3.1-2", "3.3.1-2", lambda e: e.publish("a", dup=True)),
    ("publish_number_0", "2.3.1-1", "2.2.1-3", lambda e: e.publish("a", "", 1, 0)),
    ("no_property_length", None, "2.2.2-1", lambda e: frame(p.PUBLISH, text("a"))),
    ("unknown_property", None, "", lambda e: frame(p.PUBLISH, text("a") + b"\2\x7f\0")),
    ("property_name", None, "1.5.7-1", lambda e: e.publish("a", user=(BAD, "v"))),
    ("property_value", None, "1.5.7-1", lambda e: e.publish("a", user=("k", BAD))),
    ("alias_0", None, "3.3.2-8", lambda e: e.publish("a", alias=0)),
    ("response_encoding", None, "3.3.2-13", lambda e: e.publish("a", response_topic=BAD)),
    ("response_wildcard", None, "3.3.2-14", lambda e: e.publish("a", response_topic="a/#")),
    ("content_type", None, "3.3.2-19", lambda e: e.publish("a", content_type=BAD)),
    ("publish_identifier", None, "3.3.4-6", lambda e: e.publish("a", identifiers=1)),
    ("puback_flags", "2.2.2-1 2.2.2-2", "2.1.3-1", lambda e: frame(p.PUBACK, u16(1), 2)),
    ("pubrel_flags", "3.6.1-1", "3.6.1-1", lambda e: frame(p.PUBREL, u16(1), 0)),
    ("subscribe_flags", "3.8.1-1", "3.8.1-1", lambda e: with_flags(e.subscribe([("a", 0)]), 0)),
    ("subscribe_number_0", "2.3.1-1", "2.2.1-3", lambda e: e.subscribe([("a", 0)], 0)),
    ("subscribe_encoding", "3.8.3-1", "3.8.3-1", lambda e: e.subscribe([(BAD, 0)])),
    ("subscribe_nothing", "3.8.3-3", "3.8.3-2", lambda e: e.subscribe([])),
    ("subscribe_qos_3", "3.8.3-4", "", lambda e: e.subscribe([("a", 3)])),
    ("subscribe_reserved", "3.8.3-4", "3.8.3-5", lambda e: e.subscribe([("a", 64)])),
    ("retain_handling_3", "3.8.3-4", "", lambda e: e.subscribe([("a", 48)])),
    ("identifier_0", None, "", lambda e: e.subscribe([("a", 0)], identifiers=0)),
    ("shared_no_local", None, "3.8.3-4", lambda e: e.subscribe([("$share/g/a", p.NO_LOCAL)])),
    ("unsubscribe_flags", "3.10.1-1", "3.10.1-1", lambda e: with_flags(e.unsubscribe(["a"]), 0)),
    ("unsubscribe_encoding", "3.10.3-1", "3.10.3-1", lambda e: e.unsubscribe([BAD])),
    ("unsubscribe_nothing", "3.10.3-2", "3.10.3-2", lambda e: e.unsubscribe([])),
    ("ping_with_body", "", "", lambda e: frame(p.PINGREQ, b"x")),
    ("disconnect_flags", "3.14.1-1", "3.14.1-1", lambda e: frame(p.DISCONNECT, flags=1)),
    ("late_session_expiry", None, "", lambda e: e.disconnect(session_expiry=5)),
    ("auth_flags", "", "3.15.1-1", lambda e: frame(p.AUTH, flags=1)),
    ("auth_without_method", None, "4.12.0-7",
     lambda e: frame(p.AUTH, b"\x19" + e.properties({"auth_method": "x"}))),
]

FILTERS = [
    ("empty", "4.7.3-1", "4.7.3-1", [""]),
    ("hash", "4.7.1-2", "4.7.1-1", ["a#", "a/#/b", "#/", "##"]),
    ("plus", "4.7.1-3", "4.7.1-2", ["a+", "a/+b", "++"]),
    ("share_name", None, "4.8.2-1 4.8.2-2", ["$share//a", "$share/+/a", "$share/g", "$share/g/"]),
]


def first_packet(build):
    def run(t):
        replies = t.open().send(build(t.encode)).closed()
        assert all(t.is_v5 and reply.code >= 0x80 for reply in replies), replies
    return run


def later_packet(build):
    def run(t):
        bystander = t.connect().subscribe(t / "#")
        client = t.connect(will=Will(t / "will"))
        client.send(build(t.encode), t.encode.publish(t / "after", "not processed"))
        t.closed_with(client, 0x81, 0x82, 0x90, 0x94)
        bystander.receives("gone")
    return run


def invalid_filters(filters):
    def run(t):
        for each in filters:  # the server may refuse the filter or close the connection
            replies = t.connect().send(t.encode.subscribe([(each, 0)]),
                                       t.encode.disconnect()).closed()
            equal([each for reply in replies if reply.code < 0x80], [])
    return run


for prefix, rows, make in (("first_", FIRST_PACKETS, first_packet),
                           ("", LATER_PACKETS, later_packet),
                           ("filter_", FILTERS, invalid_filters)):
    for name, v3, v5, argument in rows:
        case(v3, v5, prefix + name)(make(argument))
