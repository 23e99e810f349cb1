"""A small sensor pipeline: every node reports its state, and the console shows it.

    publish     on each node: reads temperature, load and throttling, sends them over MQTT
    aggregate   one for all: takes the readings from their stream, keeps a summary for each node

The readings are a stream, so that nothing is lost while the aggregator is away; it is a durable
pull consumer and acknowledges a reading when its summary is stored, in a key-value bucket.
Run with `python sensors.py ROLE`; the environment says the rest (see `Settings`).
"""

import asyncio
import json
import os
import sys
import time

import nats
from nats.js.api import ConsumerConfig, KeyValueConfig, StreamConfig
from nats.js.errors import InvalidKeyError, KeyNotFoundError
from paho.mqtt import client as mqtt


class Settings:
    url = os.environ.get("NATS_URL", "nats://nats.nats:4222")
    mqtt_host = os.environ.get("MQTT_HOST", "nats.nats")
    mqtt_port = int(os.environ.get("MQTT_PORT", "1883"))
    node = os.environ.get("NODE", os.uname().nodename)
    interval_s = float(os.environ.get("INTERVAL_S", "5"))
    replicas = int(os.environ.get("REPLICAS", "3"))
    machine = os.environ.get("MACHINE", "/")  # where its sys and proc are


STREAM, BUCKET, SUBJECT = "SENSORS", "bramble", "sensors.{}"
DAY_S = 24 * 60 * 60


# ---- publish -------------------------------------------------------------------------------------


def read(path):
    """The text of a file of this machine; nothing where it has no such file."""
    try:
        with open(os.path.join(Settings.machine, path), encoding="ascii") as file:
            return file.read().strip()
    except OSError:
        return None


def reading():
    celsius = read("sys/class/thermal/thermal_zone0/temp")
    throttled = read("sys/devices/platform/soc/soc:firmware/get_throttled")  # Raspberry Pis only
    return {
        "node": Settings.node,
        "time": time.time(),
        "celsius": int(celsius) / 1000 if celsius else None,
        "load": float((read("proc/loadavg") or "0").split()[0]),
        # The lowest four bits say what is wrong now: voltage, frequency, throttling, heat.
        "throttled": int(throttled, 16) & 0xF != 0 if throttled else None,
    }


async def publish() -> None:
    """The topic sensors/NODE is the subject sensors.NODE. A PUBACK means that the stream has it."""
    client = mqtt.Client(mqtt.CallbackAPIVersion.VERSION2, f"sensors-{Settings.node}")
    client.max_queued_messages_set(1000)  # readings wait here while no server acknowledges them
    client.connect_async(Settings.mqtt_host, Settings.mqtt_port)
    client.loop_start()
    while True:
        if client.is_connected():  # otherwise a new reading could overtake those that wait
            client.publish(f"sensors/{Settings.node}", json.dumps(reading()), qos=1)
        else:
            print("not published: no MQTT connection", file=sys.stderr)
        await asyncio.sleep(Settings.interval_s)


# ---- aggregate -----------------------------------------------------------------------------------


def summary_with(old, new):
    """What is known of a node after one more reading."""
    known = [value for value in (old.get("hottest"), new["celsius"]) if value is not None]
    smooth = old.get("load", new["load"]) * 0.8 + new["load"] * 0.2
    return {**new, "load": round(smooth, 2), "hottest": max(known, default=None),
            "readings": old.get("readings", 0) + 1}


async def store_summary(bucket: nats.js.kv.KeyValue, new: dict) -> None:
    try:
        old = json.loads((await bucket.get(new["node"])).value)
    except KeyNotFoundError:
        old = {}
    if new["time"] > old.get("time", 0):  # otherwise the reading was delivered before
        await bucket.put(new["node"], json.dumps(summary_with(old, new)).encode())


async def aggregate():
    client = await nats.connect(Settings.url, name="sensors aggregate", max_reconnect_attempts=-1)
    stream = client.jetstream()
    await stream.add_stream(StreamConfig(
        name=STREAM, subjects=[SUBJECT.format("*")], max_age=DAY_S, num_replicas=Settings.replicas))
    bucket = await stream.create_key_value(
        KeyValueConfig(bucket=BUCKET, replicas=Settings.replicas, direct=True))
    # One at a time, so that a reading that comes again is the last one, never an older one.
    consumer = await stream.pull_subscribe(SUBJECT.format("*"), durable="aggregator", stream=STREAM,
                                           config=ConsumerConfig(ack_wait=2, max_ack_pending=1))
    while True:
        try:
            message, = await consumer.fetch(1, timeout=30)
        except nats.errors.TimeoutError:
            continue
        try:
            await store_summary(bucket, json.loads(message.data))
        except (ValueError, TypeError, KeyError, InvalidKeyError) as error:
            print(f"not a reading, on {message.subject}: {error!r}", file=sys.stderr)
        await message.ack()


def main():
    roles = {"publish": lambda: asyncio.run(publish()),
             "aggregate": lambda: asyncio.run(aggregate())}
    if len(sys.argv) != 2 or sys.argv[1] not in roles:
        sys.exit(f"usage: sensors.py {'|'.join(roles)}")
    roles[sys.argv[1]]()


if __name__ == "__main__":
    main()
