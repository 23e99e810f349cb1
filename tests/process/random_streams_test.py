#!/usr/bin/env python3
"""Random requests about streams, the server killed amid them: it serves on and forgets nothing.

Usage: random_streams_test.py [--server PATH] [--seed N] [--batches N]

Each batch of requests ends with a PING that must be answered. Now and then the server is killed,
and what it said of its streams and consumers before must be true of the next one.
"""

import argparse
import json
import random
import signal
import sys

import process_case
import server_process as sp
from process_case import ProcessCase

SEED, BATCHES = 1, 1500

STREAMS = {"S": "s.*", "T": "t.>", "U": "u", "KV_x": "$KV.x.>"}
SUBJECTS = ["s.1", "s.2", "t.a", "t.b.c", "u", "$KV.x.k1", "$KV.x.k2", "$KV.x.k3"]
HUGE = [2**52, 2**52 + 1, 2**64 - 2]

STREAM_FIELDS = {
    "max_msgs": [1, 3, 50, -1], "max_msgs_per_subject": [1, 2, 5], "max_bytes": [1, 500, 100000],
    "max_age": [100000000, 300000000], "discard": ["new", "old"],
    "retention": ["limits", "interest", "workqueue"], "storage": ["file", "memory"],
    "allow_rollup_hdrs": [True], "allow_direct": [True], "allow_msg_ttl": [True],
    "subject_delete_marker_ttl": [1000000000], "allow_atomic": [True], "allow_batched": [True],
    "deny_delete": [True], "duplicate_window": [100000000], "first_seq": [1, 100, *HUGE],
    "max_msg_size": [5], "discard_new_per_subject": [True], "sealed": [True]}
CONSUMER_FIELDS = {
    "filter_subject": ["s.1", "t.>", "$KV.x.k1", ">"], "filter_subjects": [["s.1", "s.2"], ["t.a"]],
    "max_deliver": [1, 2, 3], "ack_wait": [1000000, 50000000], "max_ack_pending": [1, 2, -1],
    "deliver_subject": ["push.1", "push.2"], "idle_heartbeat": [100000000], "flow_control": [True],
    "mem_storage": [True], "inactive_threshold": [1, 50000000], "backoff": [[1000000, 2000000]],
    "headers_only": [True], "replay_policy": ["original"], "deliver_group": ["g"],
    "max_waiting": [1, 2], "pause_until": ["2099-01-01T00:00:00Z"],
    "deliver_policy": ["all", "last", "new", "last_per_subject"],
    "ack_policy": ["none", "all", "explicit"]}
HEADERS = {
    "Nats-Msg-Id": ["a", "b"], "Nats-Rollup": ["sub", "all"], "Nats-TTL": ["1", "1s", "never", "x"],
    "Nats-Expected-Last-Sequence": ["0", "7"], "Nats-Expected-Last-Subject-Sequence": ["0", "1"],
    "KV-Operation": ["PURGE"], "Nats-Batch-Id": ["b1", "b2"],
    "Nats-Batch-Sequence": ["1", "2", "3"], "Nats-Batch-Commit": ["1", "eob"]}
PULLS = ["", "5", '{"batch":100,"no_wait":true}',
         '{"batch":3,"expires":20000000,"idle_heartbeat":1}',
         '{"batch":9223372036854775807,"max_bytes":200,"expires":1000000}']
ACKS = ["", "+ACK", "-NAK", '-NAK {"delay":1000000}', "+WPI", "+TERM x", "+NXT", "+NXT 3", "junk"]


class Requests:
    """What a careless client would send."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.sent = 0
        self.to_acknowledge = []

    def some(self, fields, chance=0.2):
        return {name: self.random.choice(values) for name, values in fields.items()
                if self.random.random() < chance}

    def publish(self, subject, body="", headers=None, reply=None):
        self.sent += 1
        reply = reply or f"inbox.{self.sent}"
        if not headers:
            return f"PUB {subject} {reply} {len(body)}\r\n{body}\r\n"
        block = "NATS/1.0\r\n" + "".join(f"{k}: {v}\r\n" for k, v in headers.items()) + "\r\n"
        return (f"HPUB {subject} {reply} {len(block)} {len(block) + len(body)}\r\n"
                f"{block}{body}\r\n")

    def message(self, _stream, _consumer):
        reply = None
        if self.random.random() < 0.2:
            reply = f"inbox.x.{self.random.choice('qw')}.10.ok.{self.random.randint(0, 5)}.0.$FI"
        return self.publish(self.random.choice(SUBJECTS), "x" * self.random.choice([0, 1, 10, 300]),
                            self.some(HEADERS, 0.12), reply)

    def stream_call(self, stream, _consumer):
        config = {"name": stream, "subjects": [STREAMS[stream]], **self.some(STREAM_FIELDS)}
        verb = self.random.choice(["CREATE", "CREATE", "CREATE", "UPDATE", "UPDATE", "DELETE"])
        return self.publish(f"$JS.API.STREAM.{verb}.{stream}", json.dumps(config))

    def consumer_call(self, stream, consumer):
        verb = self.random.choice(["CREATE", "CREATE", "CREATE", "CREATE", "PAUSE", "DELETE"])
        config = {"durable_name": consumer, **self.some(CONSUMER_FIELDS)}
        body = {"CREATE": {"stream_name": stream, "config": config}, "DELETE": {},
                "PAUSE": self.random.choice([{}, {"pause_until": "2099-01-01T00:00:00Z"}])}[verb]
        return self.publish(f"$JS.API.CONSUMER.{verb}.{stream}.{consumer}", json.dumps(body))

    def removal(self, stream, _consumer):
        if self.random.random() < 0.5:
            body = {"seq": self.random.randint(0, self.sent)}
            return self.publish(f"$JS.API.STREAM.MSG.DELETE.{stream}", json.dumps(body))
        body = self.random.choice([{}, {"seq": self.random.choice([1, self.sent, *HUGE])},
                                   {"keep": 2}, {"filter": self.random.choice(SUBJECTS)},
                                   {"filter": "t.>", "keep": 1}])
        return self.publish(f"$JS.API.STREAM.PURGE.{stream}", json.dumps(body))

    def pull(self, stream, consumer):
        return self.publish(f"$JS.API.CONSUMER.MSG.NEXT.{stream}.{consumer}",
                            self.random.choice(PULLS))

    def acknowledgement(self, stream, consumer):
        if not self.to_acknowledge:
            return self.pull(stream, consumer)
        return self.publish(self.random.choice(self.to_acknowledge), self.random.choice(ACKS))

    def look(self, stream, consumer):
        if self.random.random() < 0.5:
            body = self.random.choice([
                {"seq": self.random.randint(0, 50)}, {"last_by_subj": "s.1"},
                {"batch": 5, "seq": 1},
                {"multi_last": [">"], "up_to_seq": 2**64 - 1}, {"next_by_subj": "*.>", "seq": 9},
                {"start_time": "2020-01-01T00:00:00Z", "batch": 2**62}])
            return self.publish(f"$JS.API.DIRECT.GET.{stream}", json.dumps(body))
        return self.publish("$JS.API." + self.random.choice([
            "INFO", "STREAM.LIST", f"STREAM.INFO.{stream}", f"CONSUMER.LIST.{stream}",
            f"CONSUMER.INFO.{stream}.{consumer}"]), "")

    def batch(self):
        kinds = [self.message] * 9 + [self.pull] * 3 + [self.acknowledgement] * 3 + [
            self.stream_call, self.consumer_call, self.removal, self.look]
        return "".join(
            self.random.choice(kinds)(self.random.choice(list(STREAMS)), self.random.choice("CDE"))
            for _ in range(self.random.randint(1, 40)))

    def note(self, lines):
        words = (word for line in lines if "$JS.ACK." in line for word in line.split(" "))
        self.to_acknowledge = (
            self.to_acknowledge + [word for word in words if word.startswith("$JS.ACK.")])[-60:]


class RandomStreams(ProcessCase):
    def serve(self):
        server = self.start("-js", "-sd", self.workspace.path)
        client = self.connect(server, {"headers": True, "no_responders": True})
        client.send("SUB inbox.> 1\r\nSUB push.> 2\r\n")
        client.flush()
        return server, client

    def ask(self, server, subject, payload=""):
        with sp.Client(server.port) as client:
            return json.loads(client.replies(subject, payload)[0].payload)

    def facts(self, server):
        """What must be true of the next server: nothing that time changes, or that is in memory.

        And how far each consumer has come, which may be further meanwhile.
        """
        # Its answer comes once it is on the disk, and everything before it, too.
        self.ask(server, "$JS.API.STREAM.CREATE.MARK", '{"name":"MARK","subjects":["mark"]}')
        self.ask(server, "mark")
        facts, places = {}, {}
        for stream in self.ask(server, "$JS.API.STREAM.LIST")["streams"]:
            config, state = stream["config"], stream["state"]
            name = config["name"]
            if config["storage"] == "memory":
                continue
            facts[name] = config
            if config["max_age"] or config["allow_msg_ttl"] or config["retention"] != "limits":
                continue  # what is read there goes
            facts[name] = config, {key: value for key, value in state.items()
                                   if key != "consumer_count"}
            for consumer in self.ask(server, f"$JS.API.CONSUMER.LIST.{name}")["consumers"]:
                config = consumer["config"]
                if config.get("mem_storage") or config.get("inactive_threshold"):
                    continue
                facts[name, consumer["name"]] = config
                places[name, consumer["name"]] = [
                    consumer[key][of] for key in ("delivered", "ack_floor")
                    for of in ("consumer_seq", "stream_seq")]
        return facts, places

    def test_no_request_stops_the_server_and_no_kill_changes_what_it_said(self):
        requests = Requests(SEED)
        server, client = self.serve()
        for number in range(BATCHES):
            where = f"--seed {SEED}, batch {number}"
            client.send(requests.batch())
            try:
                requests.note(client.flush())
            except (OSError, AssertionError) as error:
                self.fail(f"{where}: {error}\n{server.log()[-6000:]}")
            if number % 50 == 49:
                # What consumers did just before a kill may be forgotten, before an orderly end not.
                is_orderly = number % 100 == 99
                before, places = self.facts(server)
                server.signal(signal.SIGTERM if is_orderly else signal.SIGKILL)
                code = server.wait_exit()
                self.assertEqual(code, 0 if is_orderly else -signal.SIGKILL, where)
                server, client = self.serve()
                try:
                    after, new_places = self.facts(server)
                except (OSError, ValueError, AssertionError) as error:
                    self.fail(f"{where}: {error}\n{server.log()[-6000:]}")
                for name, facts in before.items():
                    if name != "MARK":
                        self.assertEqual(after.get(name), facts, f"{where}: {name}")
                for name, place in places.items() if is_orderly else ():
                    self.assertTrue(all(map(int.__ge__, new_places[name], place)),
                                    f"{where}: {name} was at {place}, is at {new_places[name]}")
                self.assertNotRegex(server.log(), r"\[ERR\]", where)


def main():
    global SEED, BATCHES
    parser = argparse.ArgumentParser(add_help=False)
    parser.add_argument("--seed", type=int, default=SEED)
    parser.add_argument("--batches", type=int, default=BATCHES)
    arguments, rest = parser.parse_known_args()
    SEED, BATCHES = arguments.seed, arguments.batches
    sys.argv[1:] = rest
    process_case.main()


if __name__ == "__main__":
    main()
