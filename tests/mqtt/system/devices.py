"""Devices that are slow, log in all at once, or keep a persistent session through an outage."""

import signal
import socket
import ssl
import struct
import subprocess
from concurrent.futures import ThreadPoolExecutor

import certificates
import packets as p
from case import case, case5, let_pass
from raw_client import DEADLINE_S, RawClient, equal

from system.failover import state_leader
from system.mosquitto_files import hashed, keys, login, write_files


@case5()
def slow_device_logs_in(t):
    made = certificates.make(t.workspace())
    node, = t.start(mqtt=f"""{keys(write_files(t))}
        tls {{ cert_file: "{made.server_cert}", key_file: "{made.server_key}" }}""")
    context = ssl.create_default_context(cafile=made.ca)
    late_connect = t.open(tls=context)
    late_hello = t.enter_context(socket.create_connection(("127.0.0.1", node.mqtt), DEADLINE_S))
    let_pass(3)  # NATS clients get 2 s for each
    secure = t.enter_context(context.wrap_socket(late_hello, server_hostname="localhost"))
    for name, client in (("lamp", late_connect), ("sensor", RawClient(secure, t.version))):
        equal(client.send_connect(name, **login(name)).expect(p.CONNACK).code, 0)


@case(v5=None)
def only_version_3_1_may_set_qos_bits_in_connect(t):
    t.start()
    old = t.encode.connect("id", protocol="MQIsdp", level=3)
    equal(t.open().send(b"\x12" + old[1:]).expect(p.CONNACK).code, 0)
    equal(t.open().send(b"\x12" + t.encode.connect("id")[1:]).closed(), [])


@case(v5=None)
def bridge_gets_twenty_messages_at_a_time(t):
    t.start()
    bridge = t.persistent(level=0x84).subscribe("t", 2)
    t.connect().publish_all([("t", str(each)) for each in range(30)], qos=2)
    held = [bridge.held() for _ in range(20)]
    bridge.quiet().complete(held[0])
    bridge.held(text="20")


@case(v5=None)
def last_reading_before_a_reset_counts(t):
    node, *others = t.start(3)
    watcher = t.connect(node=node).subscribe("device/#", 0)
    device = t.connect(node=node, will=p.Will("device/status")).subscribe("command", 0)
    for other in others:
        other.server.signal(signal.SIGSTOP)
    # The server stops reading at the SUBSCRIBE, until the publish commits.
    device.send(p.frame(p.PINGREQ), t.encode.publish("config", "x", 1, retain=True),
                t.encode.subscribe([("more", 0)])).expect(p.PINGRESP)
    device.send(t.encode.publish("device/reading", "21"), t.encode.disconnect())
    device.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    device.drop()
    watcher.send(t.encode.publish("command")).ping()
    for other in others:
        other.server.signal(signal.SIGCONT)
    watcher.receives("21").quiet()


@case5()
def late_will_yields_to_a_successor_but_not_to_a_heartbeat(t):
    t.start()
    watcher = t.connect().subscribe("+/status", 1)
    for name in ("plug", "host"):
        t.connect(keep_alive=1, will=p.Will(f"{name}/status", f"{name} gone", retain=True))
    let_pass(0.2)
    t.connect(will=p.Will("plug/status", retain=True)).publish("plug/status", "back", retain=True)
    for name in ("plug", "host"):
        t.connect().publish(f"{name}/status", "beat", retain=True)
    watcher.receives("back", "beat", "beat", "host gone")


@case5()
def devices_that_share_a_slow_hash_all_log_in(t):
    folder = write_files(t)
    (folder / "users").write_text(f"plug:{hashed('plug', 300_000)}\n")
    t.start(mqtt=keys(folder))
    devices = [t.open() for _ in range(200)]
    for number, device in enumerate(devices):
        device.send_connect(f"plug{number}", **login("plug"))
    equal({device.expect(p.CONNACK).code for device in devices}, {0})
    t.refused(t.open().send_connect("id", username="plug", password="wrong"), 5, 0x87)


@case5()
def acl_holds_beside_streams_and_nats_clients(t):
    acl = ("user lamp\ntopic lock/#\nuser sensor\ntopic write air/#\ntopic read answer\n"
           "user stranger\ntopic read #\ntopic deny lock/#\npattern read %c/#\n")
    node, = t.start(mqtt=keys(write_files(t, acl)),
                    top="authorization { users: [{user: nats, password: x}] }")

    def nats(*words):
        return subprocess.run([t.options.server, *words, "-s", f"nats:x@127.0.0.1:{node.port}"],
                              check=True, capture_output=True, text=True).stdout

    nats("stream", "add", "HOME", "--subjects", "air.>,lock.code")
    lock = t.connect(**login("lamp")).subscribe("lock/open")
    sensor = t.connect(**login("sensor")).subscribe("answer")
    tablet = t.connect(client_id="_INBOX", **login("stranger")).subscribe("_INBOX/#")
    lock.publish("lock/code", "4711")
    assert "NDcxMQ==" in nats("request", "$JS.API.STREAM.MSG.GET.HOME", '{"seq":1}')
    for response_topic in ("lock/open", "answer"):
        sensor.publish("air/hall", "21", 0, response_topic=response_topic)
    assert '"seq":3' in sensor.message().text
    lock.quiet()
    tablet.quiet()


@case(v5=None)
def esphome_and_zigbee2mqtt_work_on_the_last_server(t):
    first, second, last = t.start(3, mqtt="acknowledge_from_memory: true")
    lamp = t.persistent("lamp", node=last).subscribe(t / "command", 0).subscribe(t / "queued")
    lamp.disconnect()
    t.connect(node=last).publish(t / "queued", "kept")
    state_leader(t)
    first.kill()
    second.kill()
    with ThreadPoolExecutor() as pool:  # both wait until the server gives up on the leader
        resumed = pool.submit(t.resume, "lamp", node=last)
        bridge = t.connect(node=last).publish(t / "bridge", "online", retain=True)
        lamp = resumed.result().subscribe(t / "command", 0)
    bridge.publish(t / "command", "on")
    lamp.receives("on")
    t.broker.start()
    lamp.message(text="kept")
    t.connect(node=first).subscribe(t / "bridge").message(text="online")


@case5()
def filter_that_replaces_one_of_qos_0_misses_nothing(t):
    node, = t.start()
    publisher = t.persistent("other").subscribe("t/x")
    client = t.persistent().subscribe("t/#", 0)
    publisher.ping()
    node.server.signal(signal.SIGSTOP)  # so that the filters change before the message commits
    publisher.send(t.encode.publish("t/x", "during", 1))
    client.send(t.encode.subscribe([("t/x", 1)]), t.encode.unsubscribe(["t/#"]))
    node.server.signal(signal.SIGCONT)
    t.connect().publish("t/x", "after")
    equal(sorted(client.message().text for _ in range(2)), ["after", "during"])
