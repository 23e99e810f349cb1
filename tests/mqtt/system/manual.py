"""The examples of the manual."""

import re
from pathlib import Path

import certificates
from brokers import TOOLS, Mosquitto, sp
from case import case, case5
from raw_client import equal

from system.mosquitto_files import hashed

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


@case()
def bridge_copies_retained_messages_and_carries_traffic(t):
    config, bridge = re.findall(r"```text\n(.*?)```", (DOCS / "mosquitto.md").read_text(), re.S)
    bridge = bridge if t.is_v5 else bridge.replace("mqttv50", "mqttv311")
    made, ports = certificates.make(t.workspace()), [sp.free_port(), sp.free_port()]
    folder = Path(t.workspace())
    (folder / "passwd").write_text(f"homeassistant:{hashed('change-me')}\nzigbee:{hashed('z')}\n")
    (folder / "acl").write_text("user homeassistant\ntopic #\nuser zigbee\ntopic zigbee2mqtt/#\n")
    for written, used in (("/etc/mosquitto", folder), ("server.pem", f'"{made.server_cert}"'),
                          ("server-key.pem", f'"{made.server_key}"'),
                          ("port: 1883", f'listen: "127.0.0.1:{ports[0]}"'),
                          ("port: 8883", f'listen: "127.0.0.1:{ports[1]}"')):
        config = config.replace(written, str(used))
    new, = t.start(top=re.sub("^(listen|jetstream).*", "", config, flags=re.M))
    new.mqtt = ports[0]
    old, = Mosquitto(t, TOOLS / "mqtt/mosquitto").nodes
    topics = [f"zigbee2mqtt/lamp {index}" for index in range(50)]
    t.connect(node=old).publish_all(((topic, "on") for topic in topics), retain=True).disconnect()
    moved = t.connect(username="zigbee", password="z").subscribe("zigbee2mqtt/#")
    old.server.stop()
    old.config.write_text(old.config.read_text()
                          + bridge.replace("rubus.example:1883", f"127.0.0.1:{new.mqtt}"))
    old.launch()
    equal({moved.message().topic for _ in topics}, set(topics))
    moved.subscribe("zigbee2mqtt/#")
    equal({moved.message(retain=True).topic for _ in topics}, set(topics))
    stayed = t.connect(node=old, propagate=False).subscribe("zigbee2mqtt/live")
    for sender in (moved, stayed):
        sender.publish("zigbee2mqtt/live", "once")
        moved.receives("once")
        stayed.receives("once")
