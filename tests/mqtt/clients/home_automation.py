"""paho-mqtt with the connection patterns of Home Assistant, ESPHome and Tasmota."""

import queue
import socket

from case import case, case5
from paho.mqtt import client as paho
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties
from raw_client import DEADLINE_S, equal


class Application:
    """Connects with a will on `status`, then publishes "online" there."""

    def __init__(self, t, status, keep_alive, *, qos=0, retain=True, login=(), **options):
        self.broker, self.node = t.broker, t.next_node()
        self.replies, self.messages = queue.Queue(), queue.Queue()
        self.client = client = paho.Client(
            paho.CallbackAPIVersion.VERSION2, t.prefix, protocol=t.version,
            reconnect_on_failure=False, **options)
        client.on_connect = client.on_subscribe = lambda *words: self.replies.put(words[2:4])
        client.on_message = lambda *words: self.messages.put(words[2])
        client.will_set(status, "offline", qos, retain)
        client.ws_set_options(path="/")
        if login:
            client.username_pw_set(*login)
        client.connect("127.0.0.1", self.node.mqtt if client.transport == "tcp"
                       else self.node.websocket, keep_alive)
        client.loop_start()
        t.callback(client.loop_stop)
        t.callback(client.disconnect)
        self.flags, code = self.replies.get(timeout=DEADLINE_S)
        equal(code, 0)
        client.publish(status, "online", retain=retain)

    def subscribe(self, packets, qos=0):
        """One SUBSCRIBE for each list of filters; in MQTT 5 their identifiers count from 1."""
        for identifier, filters in enumerate(packets, 1):
            properties = Properties(PacketTypes.SUBSCRIBE)
            properties.SubscriptionIdentifier = identifier
            self.client.subscribe([(name, qos) for name in filters], properties=properties)
        for filters in packets:
            equal(self.replies.get(timeout=DEADLINE_S)[1], [qos] * len(filters))
        self.broker.propagate(self.node)

    def message(self):
        return self.messages.get(timeout=DEADLINE_S)

    def lose_connection(self):
        self.client.socket().shutdown(socket.SHUT_RDWR)


@case5()
def home_assistant(t):
    configs = {t / f"kind{index}/node/entity/config": [index + 2] for index in range(66)}
    device = t.connect().subscribe(t / "status")
    device.publish_all(((topic, "{}") for topic in configs), retain=True)
    for transport in ("tcp", "websockets"):
        home = Application(t, t / "status", 60, retain=False, transport=transport)
        home.subscribe([[t / f"{transport}/{index}" for index in range(500)],
                        *([t / f"kind{index}/+/+/config"] for index in range(66)),
                        [t / f"{transport}/+"]])
        found = [home.message() for _ in configs]
        equal({each.topic: each.properties.SubscriptionIdentifier for each in found if each.retain},
              configs)
        device.receives("online").publish(t / f"{transport}/499", "on", 0, retain=True,
                                          message_expiry=60)
        update = home.message()
        equal((update.payload, update.retain), (b"on", False))
        if t.is_rubus:  # Mosquitto does not merge overlapping subscriptions
            equal(sorted(update.properties.SubscriptionIdentifier), [1, 68])
        home.client.disconnect()
        home.client.loop_stop()
        device.quiet()


@case(v5=None)
def esphome(t):
    user = t.connect().subscribe(t / "status")
    for boot in range(4):  # each reboot leaves the previous connection open
        device = Application(t, t / "status", 15, clean_session=False)
        equal(device.flags.session_present, boot > 0)
        device.client.publish(t / "config", str(boot), retain=True)
        device.subscribe([[t / "command"]])
        user.receives(*["offline"] * (boot > 0 and t.is_rubus), "online")
        user.publish(t / "command", "toggle", 0)
        equal(device.message().payload, b"toggle")
    user.subscribe(t / "status").receives("online").subscribe(t / "config").receives("3")
    device.lose_connection()
    user.receives("offline")


@case(v5=None)
def tasmota(t):
    user = t.connect().subscribe(t / "tele/#")
    device = Application(t, t / "tele/LWT", 30, qos=1, login=("DVES_USER", "DVES_PASS"))
    device.subscribe([[t / f"cmnd/{name}/#"] for name in ("plug", "tasmotas", "DVES_1_fb")])
    device.client.publish(t / "tele/SENSOR", "x" * 1150)
    user.receives("online", "x" * 1150).publish(t / "cmnd/plug/POWER")
    equal(device.message().topic, t / "cmnd/plug/POWER")
    device.lose_connection()
    user.receives("offline").subscribe(t / "tele/#").receives("offline")
