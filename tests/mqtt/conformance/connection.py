"""CONNECT, keep-alive and transports."""

import string
import time

import packets as p
import web_socket
from case import case, case5, let_pass
from raw_client import equal


@case("3.1.2-24", "3.1.2-22 3.2.2-22")
def silent_client_is_closed(t):
    watcher, start = t.connect().subscribe(t / "will"), time.monotonic()
    client = t.connect(keep_alive=2, will=p.Will(t / "will"))
    assert "server_keep_alive" not in client.connack.properties
    t.closed_with(client, 0x8d)
    assert time.monotonic() - start > 2.9
    watcher.receives("gone")


@case("3.12.4-1", "3.12.4-1")
def any_packet_renews_the_keep_alive(t):
    client = t.connect(keep_alive=2)
    for _ in range(17):
        client.publish(t / "a", qos=0)
        let_pass(0.2)
    client.ping()


@case("3.1.3-1 3.1.4-4 3.2.0-1 7.0.0-2 7.1.1-1", "3.1.3-1 3.1.4-5 3.2.0-1 3.2.2-1 4.2.0-1")
def packets_may_follow_connect_at_once(t):
    client = t.open().send(
        t.encode.connect(t.prefix, will=p.Will(t / "w"), username="any", password=b"\0\xff"),
        t.encode.subscribe([(t / "a", 1)]), t.encode.publish(t / "a", "early", 1, 2))
    equal(client.expect(p.CONNACK).code, 0)
    client.message(text="early")


@case()
def packets_before_a_close_are_processed(t):
    watcher = t.connect().subscribe(t / "#")
    client = t.connect(will=p.Will(t / "will"))
    client.send(t.encode.publish(t / "a", "last", retain=True), t.encode.disconnect()).drop()
    watcher.receives("last")


@case()
def packets_may_arrive_bytewise(t):
    watcher, client = t.connect().subscribe(t / "a"), t.open()
    for byte in t.encode.connect(t.prefix) + t.encode.publish(t / "a", "x" * 130):
        client.send(bytes([byte]))
        let_pass(0.001)
    watcher.receives("x" * 130)


@case("3.1.2-1", "3.1.2-1")
def other_protocol_name_is_refused(t):
    reply = t.open().send_connect(t.prefix, protocol="MQTX").connection.recv(999)
    assert not reply or (reply[0], reply[3]) in ((0x20, 1), (0x20, 0x84)), reply


@case("3.1.2-2 3.1.4-5 3.2.2-4 3.2.2-5", "3.1.2-2 3.1.4-6")
def unknown_level_is_refused(t):
    watcher = t.connect().subscribe(t / "#")
    client = t.open(version=p.V3).send(t.encode.connect(t.prefix, level=9, will=p.Will(t / "w")),
                                       t.encode.publish(t / "a"))
    equal([reply.code for reply in client.closed()], [1])
    watcher.quiet()


@case("3.1.3-2 3.1.3-5", "3.1.3-2 3.1.3-5")
def different_client_ids_are_different_sessions(t):
    alphabet = string.digits + string.ascii_letters
    names = ["", alphabet[:22], alphabet[22:44], alphabet[44:], "a", "A", "a.b", "a b", "a/b",
             "a%20b", "*", ">", "küche", "x" * 200]
    clients = [t.persistent(client_id=f"{t.version}{name}") for name in names]
    for client in clients:
        client.ping()


@case("3.1.3-6", "3.1.3-6 3.2.2-16")
def empty_client_ids_are_unique(t):
    clients = [t.connect(client_id="") for _ in range(6)]
    assigned = {client.ping().connack.properties.get("assigned_id") for client in clients}
    assert not t.is_v5 or (len(assigned) == 6 and all(assigned)), assigned


@case("3.1.3-7 3.1.3-8 3.1.3-9", None)
def empty_client_id_needs_a_clean_session(t):
    t.refused(t.open().send_connect("", clean=False), 2, None)


@case5("3.1.3-7")
def assigned_client_id_resumes(t):
    client = t.persistent(client_id="")
    client.disconnect()
    t.resume(client_id=client.connack.properties["assigned_id"])


@case5("3.1.2-28 4.12.0-6")
def connack_withholds_no_feature(t):
    properties = t.connect().connack.properties
    assert not {"response_information", "maximum_qos", "assigned_id"} & set(properties), properties
    assert all(value for name, value in properties.items() if name.endswith("_available"))


@case5("4.12.0-1 4.12.0-4 3.2.2-6 3.2.2-7 3.2.2-8")
def unknown_authentication_method_is_refused(t):
    t.refused(t.open().send_connect(t.prefix, auth_method="unknown"), None, 0x8c)


@case5("3.2.2-19 3.2.2-20 3.14.2-3 3.14.2-4")
def reasons_respect_the_maximum_size(t):
    t.refused(t.open().send_connect(t.prefix, auth_method="x", maximum_size=12), None, 0x8c)
    t.closed_with(t.connect(maximum_size=24).send(t.encode.publish("a/#")), 0x81, 0x82, 0x90)


@case("6.0.0-2 6.0.0-4", "6.0.0-2 6.0.0-4")
def websocket_frames_need_not_align(t):
    client = t.connect(websocket={"path": "/", "protocols": "other, mqtt"}).subscribe(t / "a")
    equal(client.connection.headers["sec-websocket-protocol"], "mqtt")
    data = b"".join(t.encode.publish(t / "a", payload) for payload in "123")
    client.connection.sendall(data[:1])
    client.connection.sendall(data[1:5], is_final=False)
    client.connection.sendall(data[5:], web_socket.CONTINUATION)
    client.receives(*"123")


@case("6.0.0-1", "6.0.0-1")
def websocket_text_frame_closes(t):
    client = t.connect(websocket={})
    client.connection.sendall(t.encode.publish(t / "a"), web_socket.TEXT)
    client.closed()
