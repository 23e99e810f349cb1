"""State beside messages and consumers: MQTT sessions, positions of sources, and schedules."""

import json
import os
import socket
import sys

from upgrade_case import HERE, UpgradeCase, sp

sys.path.append(os.path.join(HERE, "..", "mqtt"))
import packets
from raw_client import RawClient

MQTT_LISTENER = 'mqtt { listen: "127.0.0.1:-1" }'
NEVER_EXPIRES = 0xFFFFFFFF
TURNS = 3
SESSIONS = (("v3", packets.V3, 1), ("v5", packets.V5, 2))  # client id, version, QoS


class FeatureFixture(UpgradeCase):
    def mqtt(self, client_id, version=packets.V5, *, clean=False, node=None):
        server = (node or self.nodes[0]).server
        port = server.wait_for(r"Listening for MQTT clients on \S+:(\d+)").group(1)
        connection = self.enterContext(
            socket.create_connection(("127.0.0.1", int(port)), sp.DEADLINE_S))
        client = RawClient(connection, version).send_connect(
            client_id, clean=clean, session_expiry=0 if clean else NEVER_EXPIRES)
        self.assertEqual(client.expect(packets.CONNACK).code, 0)
        return client

    def wait_last_sequence(self, client, stream, sequence):
        return self.ask(client, f"STREAM.INFO.{stream}", until=lambda info: (
            info.get("state", {}).get("last_seq", 0) >= sequence))["state"]

    def send_schedule(self, client, subject, headers):
        answer = self.request(client, subject, "job", f"NATS/1.0\r\n{headers}\r\n\r\n".encode(),
                              sp.DEADLINE_S)
        self.assertNotIn("error", json.loads(answer.payload))

    def create_features(self, client, replicas):
        self.create(client, "ORIGIN", replicas)
        self.create(client, "MIRROR", replicas, subjects=[], mirror={"name": "ORIGIN"})
        self.create(client, "SOURCED", replicas, subjects=[], sources=[
            {"name": "ORIGIN", "subject_transforms": [{"src": f"origin.{each}", "dest": each}]}
            for each in "ab"])
        self.create(client, "TIMERS", replicas, allow_msg_schedules=True, max_msgs_per_subject=1)
        for client_id, version, qos in SESSIONS:
            self.mqtt(client_id, version).subscribe("home/+/state", qos).disconnect()

    def write_feature_turn(self, client, turn):
        # After the purge only the saved position keeps source b from copying its message again.
        for subject in ("origin.a", "origin.b" if turn == 0 else "origin.a"):
            self.publish(client, subject, f"turn {turn}")
        for stream in ("MIRROR", "SOURCED"):
            self.wait_last_sequence(client, stream, 2 * turn + 2)
        if turn == 0:
            self.must(client, "STREAM.PURGE.SOURCED")
        self.send_schedule(client, f"timers.every.{turn}", "Nats-Schedule: @every 1s\r\n"
                           f"Nats-Schedule-Target: timers.tick.{turn}")
        self.send_schedule(client, f"timers.once.{turn}", "Nats-Schedule-Target: timers.late\r\n"
                           "Nats-Schedule: @at 2200-01-01T00:00:00Z")
        publisher = self.mqtt("publisher", clean=True)
        publisher.publish(f"home/{turn}/state", f"queued {turn}", 2)
        publisher.publish(f"config/{turn}", f"retained {turn}", retain=True).disconnect()
        if turn == 0:
            in_flight = self.mqtt("v3", packets.V3)
            in_flight.held(payload=b"queued 0")
            in_flight.disconnect()

    def assert_copies_continue(self, client):
        for subject in ("origin.a", "origin.b"):
            self.publish(client, subject, "new")
        for stream, first_turn in (("MIRROR", 0), ("SOURCED", 1)):
            self.wait_last_sequence(client, stream, 2 * TURNS + 2)
            self.assertEqual(list(self.read_all(client, stream).values()), [
                f"turn {turn}" for turn in range(first_turn, TURNS) for _ in "ab"] + ["new"] * 2)

    def assert_schedules_continue(self, client):
        last = self.must(client, "STREAM.INFO.TIMERS")["state"]["last_seq"]
        for turn in range(TURNS):
            self.ask(client, "STREAM.MSG.GET.TIMERS", f'{{"last_by_subj":"timers.tick.{turn}"}}',
                     until=lambda answer: answer.get("message", {}).get("seq", 0) > last)
        state = self.must(client, "STREAM.INFO.TIMERS", {"subjects_filter": ">"})["state"]
        self.assertEqual(set(state["subjects"]), {
            f"timers.{kind}.{turn}" for kind in ("every", "once", "tick") for turn in range(TURNS)})

    def assert_sessions_continue(self):
        reader = self.mqtt("reader", clean=True).subscribe("config/#")
        self.assertEqual(sorted(reader.message(retain=True).payload for _ in range(TURNS)),
                         [b"retained %d" % turn for turn in range(TURNS)])
        reader.publish("home/new/state", "new", 2).disconnect()
        for client_id, version, qos in SESSIONS:
            client = self.mqtt(client_id, version)
            self.assertTrue(client.connack.session_present)
            for payload in [*(b"queued %d" % turn for turn in range(TURNS)), b"new"]:
                client.message(payload=payload, qos=qos)
            client.disconnect()
