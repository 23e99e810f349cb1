"""The examples of the manual."""

import getpass
import re
from pathlib import Path

import certificates
from brokers import TOOLS, Mosquitto, sp
from case import case, case5
from raw_client import equal

from system.mosquitto_files import hashed, on_port
from system.outages import read_until

DOCS = Path(__file__).resolve().parents[3] / "docs"


@case5()
def table_of_topics_is_right(t):
    t.start()
    rows = re.findall(r"^\| `(.+?)` \| `(.+?)` \|", (DOCS / "mqtt.md").read_text(), re.M)
    equal(len(rows), 7)
    for topic, subject in rows:
        client = t.connect().subscribe(topic)
        t.nats().pub(re.sub("[*>]", "x", subject))
        client.message(topic=re.sub("[+#]", "x", topic))


def mosquitto_examples():
    return re.findall(r"```text\n(.*?)```", (DOCS / "mosquitto.md").read_text(), re.S)


def restart_with(node, lines):
    node.server.stop()
    node.config.write_text(node.config.read_text() + lines)
    node.launch()
    node.server.wait_for(r"mosquitto version \S+ running")


@case()
def bridge_copies_retained_messages_and_carries_traffic(t):
    config, listener, bridge, _ = mosquitto_examples()
    bridge = bridge if t.is_v5 else bridge.replace("mqttv50", "mqttv311")
    made, ports = certificates.make(t.workspace()), [sp.free_port() for _ in range(3)]
    folder = Path(t.workspace())
    (folder / "passwd").write_text(f"zigbee:{hashed('z')}\n")
    (folder / "acl").write_text("user zigbee\ntopic zigbee2mqtt/#\n")
    listener = listener.replace("port: 1885", f'listen: "127.0.0.1:{ports[2]}"')
    for written, used in (("/etc/mosquitto", folder), ("server.pem", f'"{made.server_cert}"'),
                          ("server-key.pem", f'"{made.server_key}"'),
                          ("port: 1883", f'listen: "127.0.0.1:{ports[0]}"'),
                          ("port: 8883", f'listen: "127.0.0.1:{ports[1]}"'),
                          ("  ]\n", f"{listener}]\n")):
        config = config.replace(written, str(used))
    new, = t.start(top=re.sub("^(listen|jetstream).*", "", config, flags=re.M))
    zigbee = {**on_port(new, ports[0]), "username": "zigbee", "password": "z"}
    old, = Mosquitto(t, TOOLS / "mqtt/mosquitto").nodes
    topics = [f"zigbee2mqtt/lamp {index}" for index in range(50)]
    t.connect(node=old).publish_all(((topic, "on") for topic in topics), retain=True).disconnect()
    moved = t.connect(**zigbee).subscribe("zigbee2mqtt/#")
    restart_with(old, bridge.replace("rubus.example:1885", f"127.0.0.1:{ports[2]}"))
    equal({moved.message().topic for _ in topics}, set(topics))
    stayed = t.connect(node=old, propagate=False).subscribe("zigbee2mqtt/live")
    for sender in (moved, stayed):
        sender.publish("zigbee2mqtt/live", "once")
        moved.receives("once")
        stayed.receives("once")
    old.kill()
    new.kill()
    new.config.write_text(new.config.read_text().replace(listener, ""))
    t.broker.start()
    moved = t.connect(**zigbee).subscribe("zigbee2mqtt/#")
    equal({moved.message(retain=True).topic for _ in topics}, set(topics))


@case5()
def small_mosquitto_keeps_an_outgoing_bridge(t):
    new, = t.start()
    remote, small = (Mosquitto(t, TOOLS / "mqtt/mosquitto", False).nodes[0] for _ in range(2))
    far = t.connect(node=remote, propagate=False).subscribe("sensors/#")
    near = t.connect().subscribe("commands/#")
    near.publish("sensors/hall", "21", retain=True).publish("private", "no", retain=True)
    far.publish("commands/lamp", "on", retain=True)
    relay = mosquitto_examples()[-1].replace("rubus.example:1883", f"127.0.0.1:{new.mqtt}")
    small.config.write_text(f"user {getpass.getuser()}\n")
    restart_with(small, relay.replace("cloud.example:1883", f"127.0.0.1:{remote.mqtt}")
                 .replace("listener 1886", f"listener {small.mqtt}"))
    far.message(text="21")  # a bridge that starts may send a retained message twice
    near.message(text="on")
    near.publish("sensors/hall", "22")
    far.publish("commands/lamp", "off")
    read_until(far, "22")
    read_until(near, "off")
    far.subscribe("private").quiet()
