"""Wills."""

import time

from case import case, case5, each_session
from packets import Will


@each_session("3.1.2-8 3.1.2-16 3.1.2-17", "3.1.2-7 3.1.2-8 3.1.2-14 3.1.2-15")
def lost_connection_publishes_the_will(t, connect):
    watcher = connect().subscribe(t / "#", 2)
    for qos in (1, 0, 2):
        connect(will=Will(t / f"qos {qos}", b"\0\xff", qos, retain=qos == 1)).drop()
        watcher.message(topic=t / f"qos {qos}", payload=b"\0\xff", qos=qos, retain=False)
    watcher.quiet().subscribe(t / "#").message(topic=t / "qos 1", retain=True)
    watcher.quiet()


@each_session("3.1.2-10 3.14.4-3", "3.1.2-10 3.14.4-3")
def disconnect_discards_the_will(t, connect):
    watcher = t.connect().subscribe(t / "w")
    connect(will=Will(t / "w"), client_id=t.prefix).disconnect()
    t.connect(client_id=t.prefix)
    watcher.quiet(0.5)


@case()
def quick_reconnect_keeps_the_last_packets(t):
    watcher = t.connect().subscribe(t / "#")
    device = t.connect(will=Will(t / "w"), client_id=t.prefix)
    names = [str(number) for number in range(40)]
    device.send(*(t.encode.publish(t / name, name, retain=True)
                  + t.encode.subscribe([(t / name, 0)]) for name in names), t.encode.disconnect())
    first = 1 if t.is_rubus else len(names)  # Mosquitto reads one packet at a time
    for name in names[:first]:
        watcher.message(payload=name.encode())
    t.connect(client_id=t.prefix, present=None)
    watcher.receives(*names[first:])


@case("3.1.2-10 3.1.2-12", "3.1.2-10")
def will_is_published_once(t):
    watcher = t.connect().subscribe(t / "w")
    t.persistent(will=Will(t / "w")).drop()
    watcher.receives("gone")
    t.resume().drop()
    watcher.quiet(0.5)


@each_session()
def will_of_a_replaced_connection_precedes_the_new_birth(t, connect):
    watcher = t.connect().subscribe(t / "status", 0)
    for _ in range(2):
        device = connect(client_id=t.prefix, present=None,
                         will=Will(t / "status", "offline", 0, True))
    device.publish(t / "status", "online", 0, retain=True)
    watcher.receives("offline", "online")
    device.subscribe(t / "status").receives("online")


@case5("3.1.3-10")
def disconnect_may_ask_for_the_will(t):
    properties = {"user": [("b", "1"), ("a", "2"), ("b", "0")], "content_type": "c",
                  "response_topic": "r", "correlation": b"\0", "payload_format": 1}
    watcher = t.connect().subscribe(t / "w")
    t.connect(will=Will(t / "w", will_delay=0, **properties)).disconnect(0x04)
    watcher.message(properties=properties)


@case5("3.1.2-8")
def delay_postpones_the_will(t):
    watcher = t.connect().subscribe(t / "w")
    client, start = t.persistent(will=Will(t / "w", will_delay=2)), time.monotonic()
    client.drop()
    watcher.message()
    assert time.monotonic() - start > (1.9 if t.is_rubus else 1)  # Mosquitto counts whole seconds


@case5("3.1.3-9")
def resuming_cancels_a_delayed_will(t):
    watcher = t.connect().subscribe(t / "w")
    t.persistent(will=Will(t / "w", will_delay=500)).drop()
    t.resume(will=Will(t / "w", will_delay=3))
    client = t.resume()
    watcher.quiet(3.2)
    client.disconnect(session_expiry=0)
    watcher.quiet()


@case5("3.1.2-8")
def end_of_the_session_ends_the_delay(t):
    watcher, will = t.connect().subscribe(t / "w"), Will(t / "w", will_delay=500)
    for seconds in (0, 1):
        t.persistent(None, will=will, session_expiry=seconds).drop()
        watcher.receives("gone")
    t.persistent(will=will).drop()
    t.connect("kept")
    watcher.receives("gone")
