"""Random publishers, readers and faults on streams of three nodes; then every replica is compared.

Each run prints its seed; `RUBUS_SEED` and `RUBUS_SECONDS` repeat or lengthen it. What is asked:
an acknowledged message stays, under its sequence, once, in the order of its publisher, unless
somebody removed it; and each node shows the same stream and consumer when it leads.
"""

import json
import os
import random
import signal
import threading
import time

from bus_client import ConnectionEnded
from cluster_case import main, sp
from streams_test import StreamCase

SEED = int(os.environ.get("RUBUS_SEED", random.randrange(1 << 30)))
SECONDS = float(os.environ.get("RUBUS_SECONDS", "30"))
FAULTS = [kind for kind in os.environ.get("RUBUS_FAULTS", "").split(",") if kind]


def pause(seconds):
    """Between what is done: faults come at random moments. Nothing waits here for a result."""
    threading.Event().wait(seconds)


class Worker(threading.Thread):
    """One client that goes to another node whenever its own is gone."""

    def __init__(self, case, name, seed):
        super().__init__(daemon=True)
        self.case, self.name, self.random = case, name, random.Random(seed)
        self.is_over, self.client, self.error = False, None, None

    def connected(self):
        while self.client is None:
            node = self.random.choice(self.case.nodes)
            try:
                # A connection made while its server dies may get neither INFO nor a reset.
                self.client = node.dial(timeout_s=2)
                self.client.socket.settimeout(2)
            except (OSError, AssertionError, ConnectionEnded, ValueError):  # half a greeting
                pause(0.02)
        return self.client

    def leave(self):
        """Its node is gone, or does not answer."""
        if self.client is not None:
            self.client.close()
        self.client = None

    def ask(self, subject, payload="", headers=None, wait_s=1.0):
        """The answer, or None: lost, refused, or the node died."""
        try:
            return self.case.request(self.connected(), subject, payload, headers, wait_s=wait_s)
        except (OSError, ConnectionEnded, AssertionError):
            self.leave()
            return None

    def end(self):
        self.is_over = True
        self.join(5)

    def run(self):
        try:
            self.work()
        except Exception as error:  # pylint: disable=broad-except
            self.error = error
            raise
        finally:
            self.leave()

    def work(self):
        raise NotImplementedError


class Publisher(Worker):
    def __init__(self, case, name, seed):
        super().__init__(case, name, seed)
        self.acked, self.longest, self.tried = {}, 0.0, 0  # payload -> sequence

    def work(self):
        number = 0
        while not self.is_over:
            payload = f"{self.name}-{number:06d}"
            self.tried = number
            headers = f"NATS/1.0\r\nNats-Msg-Id: {payload}\r\n\r\n".encode()
            begin = time.monotonic()
            while True:
                message = self.ask(f"s.{self.name}", payload, headers)
                answer = json.loads(message.payload) if message and message.payload else {}
                if "seq" in answer and "error" not in answer:
                    break
                if time.monotonic() - begin > 40:
                    raise AssertionError(f"{payload} was not acknowledged in 40 s: {answer}")
            self.longest = max(self.longest, time.monotonic() - begin)
            self.acked[payload] = answer["seq"]
            number += 1


class Once(Worker):
    """Sends each message once, without an identity, and never again: what is there twice was
    doubled by the servers."""

    def __init__(self, case, name, seed):
        super().__init__(case, name, seed)
        self.acked = {}

    def work(self):
        number = 0
        while not self.is_over:
            payload = f"{self.name}-{number:06d}"
            message = self.ask(f"s.{self.name}", payload, wait_s=0.2)
            answer = json.loads(message.payload) if message and message.payload else {}
            if "seq" in answer and "error" not in answer:
                self.acked[payload] = answer["seq"]
            number += 1


class Batcher(Worker):
    """Atomic batches: all of one, or none."""

    def __init__(self, case, name, seed):
        super().__init__(case, name, seed)
        self.acked = {}

    def work(self):
        number = 0
        while not self.is_over:
            size = self.random.randint(2, 6)
            identity = f"{self.name}-{number:05d}"
            try:
                client = self.connected()
                for at in range(1, size):
                    head = f"NATS/1.0\r\nNats-Batch-Id: {identity}\r\nNats-Batch-Sequence: {at}" \
                           "\r\n\r\n"
                    client.pub(f"s.{self.name}", f"{identity}.{at}/{size}", headers=head.encode())
            except OSError:
                self.leave()
            head = f"NATS/1.0\r\nNats-Batch-Id: {identity}\r\nNats-Batch-Sequence: {size}\r\n" \
                   "Nats-Batch-Commit: 1\r\n\r\n"
            message = self.ask(f"s.{self.name}", f"{identity}.{size}/{size}", head.encode())
            answer = json.loads(message.payload) if message and message.payload else {}
            if "seq" in answer and "error" not in answer:
                self.acked[identity] = (answer["seq"], size)
            number += 1


class Reader(Worker):
    """Takes messages of consumer C and acknowledges them; remembers confirmed ones."""

    def __init__(self, case, name, seed):
        super().__init__(case, name, seed)
        self.confirmed, self.again, self.seen = {}, [], 0

    def work(self):
        while not self.is_over:
            message = self.ask("$JS.API.CONSUMER.MSG.NEXT.S.C", '{"batch":1,"expires":300000000}',
                               wait_s=0.6)
            if message is None or not message.reply:
                continue
            payload, self.seen = message.payload.decode(), self.seen + 1
            if payload in self.confirmed:
                self.again.append((payload, message.reply, self.confirmed[payload]))
            if self.random.random() < 0.8 and self.ask(message.reply, "+ACK") is not None:
                self.confirmed[payload] = message.reply


class Remover(Worker):
    """Deletes single messages now and then; `gone` may have gone."""

    def __init__(self, case, name, seed):
        super().__init__(case, name, seed)
        self.gone, self.certain = set(), set()

    def work(self):
        while not self.is_over:
            pause(0.05)
            publisher = self.random.choice(self.case.publishers)
            sequences = list(publisher.acked.values())
            if not sequences:
                continue
            sequence = self.random.choice(sequences)
            self.gone.add(sequence)
            message = self.ask("$JS.API.STREAM.MSG.DELETE.S", json.dumps({"seq": sequence}))
            if message and not message.payload:
                raise AssertionError(f"a request to delete {sequence} is answered by {message}")
            if message and json.loads(message.payload).get("success"):
                self.certain.add(sequence)


class Upheaval(StreamCase):
    SERVERS = 3
    FAULTS = ("kill", "stop", "step_down", "kill_all")

    def kinds(self, chance):
        """Of the faults that come one after the other."""
        end = time.monotonic() + SECONDS
        while time.monotonic() < end:
            yield chance.choice(FAULTS or self.FAULTS)

    def fault(self, kind, chance):
        node = chance.choice(self.nodes)
        print(f"  {kind} {node.name}", flush=True)
        if kind == "kill":
            node.kill()
            pause(chance.uniform(0, 1.5))
            self.revive(node)
        elif kind == "kill_two":
            both = chance.sample(self.nodes, 2)
            for each in both:
                each.kill()
            pause(chance.uniform(0, 1.5))
            for each in both:
                self.revive(each)
        elif kind == "kill_all":
            for each in self.nodes:
                each.kill()
            for each in chance.sample(self.nodes, len(self.nodes)):
                self.revive(each)
        elif kind == "stop":
            node.server.signal(signal.SIGSTOP)
            pause(chance.uniform(0.05, 3))
            node.server.signal(signal.SIGCONT)
        elif kind == "orderly":
            node.server.stop()
            self.revive(node)
        elif kind == "step_down":
            self.spare.ask("$JS.API.STREAM.LEADER.STEPDOWN.S", wait_s=0.5)
        self.assert_alive()

    def assert_alive(self):
        for each in self.nodes:
            code = each.server.process.poll()
            if code is not None:
                self.fail(f"{each.name} ended by itself with {code}:\n"
                          + "\n".join(each.server.log().splitlines()[-40:]))

    def revive(self, node):
        for line in node.server.log().splitlines():
            if "JetStream" in line and "[ERR]" in line:
                self.trouble.append(f"{node.name}: {line}")
        node.launch().server.wait_ready()

    def read_state(self, client, node):
        """The stream as `node` tells it while it leads."""
        def leads():
            info = self.ask(client, "STREAM.INFO.S", until=lambda a: "cluster" in a)
            if info["cluster"].get("leader") == node.name:
                return info
            self.request(client, "$JS.API.STREAM.LEADER.STEPDOWN.S",
                         json.dumps({"placement": {"preferred": node.name}}))
            pause(0.2)
            return None
        state = sp.wait_until(leads, f"{node.name} to lead", 30)["state"]
        found = self.read_messages(client, state)
        consumer = self.ask(client, "CONSUMER.INFO.S.C", until=lambda a: "config" in a)
        told = {key: state.get(key) for key in
                ("messages", "bytes", "first_seq", "last_seq", "num_deleted")}
        told["ack_floor"] = consumer["ack_floor"]["stream_seq"]
        told["delivered"] = consumer["delivered"]["stream_seq"]
        told["num_ack_pending"] = consumer["num_ack_pending"]
        told["num_pending"] = consumer["num_pending"]
        return found, told

    def test_replicas_agree_and_keep_what_was_acknowledged_through_random_faults(self):
        print(f"RUBUS_SEED={SEED} RUBUS_SECONDS={SECONDS:.0f}", flush=True)
        chance, self.trouble = random.Random(SEED), []
        nodes = self.stream_mesh(self.SERVERS)
        self.create(nodes[0].connect(), replicas=self.SERVERS, allow_atomic=True, allow_direct=True)
        self.ask(nodes[0].connect(), "CONSUMER.CREATE.S.C", json.dumps(
            {"stream_name": "S", "config": {"durable_name": "C", "ack_policy": "explicit",
                                            "ack_wait": 2_000_000_000, "max_ack_pending": 50}}))
        self.publishers = [Publisher(self, f"p{n}", SEED + n) for n in range(3)]
        batcher, reader = Batcher(self, "b", SEED + 11), Reader(self, "r", SEED + 12)
        remover = Remover(self, "d", SEED + 13)
        self.spare = Remover(self, "spare", SEED + 14)
        once = Once(self, "o", SEED + 15)
        workers = [*self.publishers, once, batcher, reader, remover]
        for worker in workers:
            worker.start()
            self.addCleanup(worker.end)
        for kind in self.kinds(chance):
            self.fault(kind, chance)
            pause(chance.uniform(0, 1.5))
        for worker in workers:
            worker.is_over = True
        for worker in workers:
            worker.join(60)
            self.assertIsNone(worker.error)
            self.assertFalse(worker.is_alive(), worker.name)
        acked = {p: s for each in [*self.publishers, once] for p, s in each.acked.items()}
        print(f"acknowledged {len(acked)}, batches {len(batcher.acked)}, read {reader.seen}, "
              f"removed {len(remover.certain)}, longest wait "
              f"{max(each.longest for each in self.publishers):.2f} s", flush=True)
        client = nodes[0].connect()
        self.wait_all_whole(client)
        states = [self.read_state(client, node) for node in nodes]
        # A request whose client has given up can still commit, after the first server was read.
        if states[0] != states[-1] and self.read_state(client, nodes[0]) != states[0]:
            states = [self.read_state(client, node) for node in nodes]
        problems = list(self.trouble)
        self.compare(states, problems)
        self.judge(states[0][0], acked, batcher, remover, problems)
        for payload, reply, before in reader.again[:5]:
            problems.append(f"{payload} came again after its confirmed ack: {before} then {reply}")
        for node in nodes:
            problems += [f"{node.name}: {line}" for line in node.server.log().splitlines()
                         if "[ERR]" in line and "JetStream" in line]
        self.inspect(problems)
        self.assertEqual(problems, [], f"seed {SEED}\n" + "\n".join(problems[:40]))

    def inspect(self, problems):
        """Every byte of every store, once its server has ended."""
        for node in self.nodes:
            node.server.stop()
            code, text, _ = sp.run_to_exit(node.binary, ["inspect", node.store])
            if code != 0:
                problems.append(f"{node.name}: {text}")

    def wait_all_whole(self, client):
        try:
            self.wait_whole(client, replicas=self.SERVERS)
        except AssertionError:
            for node in self.nodes:
                print(f"{node.name} has routes to {node.peers()}; its log ends with\n  "
                      + "\n  ".join(node.server.log().splitlines()[-25:]), flush=True)
            raise

    def compare(self, states, problems):
        for (found, told), node in zip(states, self.nodes):
            print(f"{node.name}: {told}")
            if told != states[0][1]:
                problems.append(f"{node.name} tells {told}, n1 {states[0][1]}")
            for sequence in sorted(set(found) | set(states[0][0])):
                if found.get(sequence) != states[0][0].get(sequence):
                    problems.append(f"{node.name} has {sequence}={found.get(sequence)}, "
                                    f"n1 {states[0][0].get(sequence)}")
                    break

    def judge(self, found, acked, batcher, remover, problems):
        for payload, sequence in acked.items():
            has = found.get(sequence, (None,))[0]
            if has != payload and not (has is None and sequence in remover.gone):
                problems.append(f"{payload} was acknowledged as {sequence}, where {has} is")
        for sequence in remover.certain:
            if sequence in found:
                problems.append(f"{sequence} was removed, and is there: {found[sequence]}")
        payloads = [found[sequence][0] for sequence in sorted(found)]
        if len(set(payloads)) != len(payloads):
            doubles = sorted({p for p in payloads if payloads.count(p) > 1})
            problems.append(f"{len(doubles)} messages are there twice: {doubles[:5]}")
        for each in self.publishers:
            own = [p for p in payloads if p.startswith(each.name)]
            if own != sorted(own):
                problems.append(f"messages of {each.name} are out of order")
        for identity, (last, size) in batcher.acked.items():
            has = [found.get(last - size + at, (None,))[0] for at in range(1, size + 1)]
            if has != [f"{identity}.{at}/{size}" for at in range(1, size + 1)]:
                problems.append(f"batch {identity} was acknowledged as {last}, where {has} is")
        batches = {}
        for payload in payloads:
            if payload.startswith("b-"):
                identity, _, rest = payload.partition(".")
                batches.setdefault(identity, []).append(int(rest.partition("/")[2]))
        for identity, sizes in batches.items():
            if len(sizes) != sizes[0]:
                problems.append(f"batch {identity} has {len(sizes)} of {sizes[0]} messages")


if __name__ == "__main__":
    main()
