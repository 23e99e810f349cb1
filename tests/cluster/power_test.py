#!/usr/bin/env python3
"""Power cuts: what a server was told to be on the disk is there, all else may be gone.

Usage: power_test.py [--servers PATH] [TEST]...
Each server is a network namespace with a disk of its own (volatile_disk.py), which forgets what was
not flushed; the first tests prove that it does. `RUBUS_POWERED=5` asks for five servers and random
faults for RUBUS_SECONDS; each run prints its seed (`RUBUS_SEED`). Ends with 77 where this machine
has no root, no /dev/fuse or no loop devices.
"""

import bisect
import json
import mmap
import os
import random
import re
import signal
import subprocess
import sys
import unittest

import cluster_case
import upheaval_test
from bus_client import ConnectionEnded
from cluster_case import sp
from namespaces import Machines
from netns_test import Machine
from streams_test import StreamCase
from upheaval_test import SEED, Worker, pause
from volatile_disk import Disk, begin, mount, unmount

SERVERS = int(os.environ.get("RUBUS_POWERED", "3"))
SKIPPED = 77
BLOCK = 4096


class PoweredMachine(Machine):
    """A machine whose disk forgets with its power."""

    def __init__(self, case, number, machines):
        binary = cluster_case.SERVERS[0]
        super().__init__(case, f"n{number}", binary, number, machines)
        self.number = number
        # `ip netns exec` would keep copies of all mounts, those of other machines too.
        self.wrap = ["setpriv", "--pdeathsig", "KILL",
                     "nsenter", f"--net=/run/netns/{self.namespace}"]
        place = os.path.join(case.workspace.path, self.name)
        os.mkdir(place)
        self.disk = Disk(place, SEED + number)
        case.addCleanup(self.disk.close)

    def launch(self, *arguments):
        if not self.disk.has_power:
            self.disk.power_on()
        return super().launch(*arguments)


def cut_power(nodes):
    """At one moment, as far as anybody can tell: who is frozen says and writes nothing more."""
    for node in nodes:
        node.server.signal(signal.SIGSTOP)
    for node in nodes:
        node.disk.cut_power()
    for node in nodes:
        node.kill()
        node.disk.detach()


class Forgetful(unittest.TestCase):
    """The disk itself."""

    def disk(self, early):
        workspace = sp.Workspace("rubus-disk-")
        self.addCleanup(workspace.remove)
        place = os.path.join(workspace.path, "disk")
        os.mkdir(place)
        print(f"RUBUS_SEED={SEED}")
        disk = Disk(place, SEED, early)
        self.addCleanup(disk.close)
        return disk

    @staticmethod
    def write(disk, letter, flags=0):
        """Past the page cache: the disk has it, and only a flush makes it stay."""
        block = mmap.mmap(-1, BLOCK)
        block.write(letter * BLOCK)
        file = os.open(disk.place + "/file", os.O_RDWR | os.O_CREAT | os.O_DIRECT | flags)
        for number in range(64):
            os.pwrite(file, block, number * BLOCK)
        os.close(file)

    @staticmethod
    def read(disk):
        with open(disk.place + "/file", "rb") as file:
            return file.read()

    @staticmethod
    def cut_and_return(disk):
        disk.cut_power()
        disk.detach()
        disk.power_on()

    def test_a_power_cut_takes_what_was_not_flushed_and_nothing_else(self):
        disk = self.disk(early=0)
        self.write(disk, b"a", os.O_SYNC)
        for old, new in ((b"a", b"b"), (b"b", b"c")):
            self.write(disk, new)
            self.assertEqual(set(self.read(disk)), set(new))
            self.cut_and_return(disk)
            self.assertEqual(set(self.read(disk)), set(old))
            self.write(disk, new, os.O_SYNC)
            self.cut_and_return(disk)
            self.assertEqual(self.read(disk), new * BLOCK * 64)

    def test_a_disk_that_writes_early_keeps_pieces_of_what_was_not_flushed(self):
        disk = self.disk(early=1)
        self.write(disk, b"a", os.O_SYNC)
        self.write(disk, b"b")
        self.cut_and_return(disk)
        self.assertEqual(set(self.read(disk)), set(b"ab"))


class Flood(Worker):
    """Sends each message once and waits for no answer: one flush carries many of them."""

    WAITING_MAX = 200

    def __init__(self, case, name, subject, seed):
        super().__init__(case, name, seed)
        self.subject, self.acked, self.number, self.refusal = subject, {}, 0, None
        self.firsts = []  # the first number of each connection

    def work(self):
        waiting = 0
        while not self.is_over:
            try:
                if self.client is None:
                    self.connected().sub(f"_A.{self.name}.*", "acks")
                    self.firsts.append(self.number + 1)
                    waiting = 0
                while waiting < self.WAITING_MAX:
                    self.send()
                    waiting += 1
                waiting -= self.take_answers()
            except (OSError, ConnectionEnded, AssertionError):
                self.leave()

    def send(self):
        self.number += 1
        size = self.random.choice((10, 100, 1000, 30000))
        self.client.pub(self.subject, f"{self.name}-{self.number:07d}" + "." * size,
                        reply=f"_A.{self.name}.{self.number}")

    def take_answers(self):
        """At least one."""
        messages = [self.client.message(2), *self.client.take()]
        for message in messages:
            answer = json.loads(message.payload or "{}")
            if "seq" in answer and "error" not in answer:
                self.acked[int(message.subject.rpartition(".")[2])] = answer["seq"]
            else:
                self.refusal = message
        return len(messages)


class Powered(StreamCase):
    SERVERS = 1

    def setUp(self):
        super().setUp()
        self.machines = Machines(self.SERVERS, delay_ms=0, loss_percent=0)
        self.addCleanup(self.machines.close)

    def node(self, name=None, **options):
        node = PoweredMachine(self, len(self.nodes) + 1, self.machines)
        self.nodes.append(node)
        return node

    def start_cluster(self, top=""):
        nodes = [self.node() for _ in range(self.SERVERS)]
        for node in nodes:
            node.configure(routes=[each.url for each in nodes],
                           cluster=f"jetstream_peers: {self.SERVERS}",
                           top=f'jetstream {{ store_dir: "{node.disk.place}" }}\n{top}').launch()
        for node in nodes:
            node.server.wait_ready()
        self.ask(nodes[0].connect(), "INFO", until=lambda answer: "error" not in answer)
        return nodes


class OneServer(Powered):
    def test_everything_acknowledged_is_there_after_each_power_cut(self):
        print(f"RUBUS_SEED={SEED}")
        node = self.node()
        node.configure(cluster=None, top=f'jetstream {{ store_dir: "{node.disk.place}" }}').start()
        client = node.connect()
        self.create(client, "ALL", replicas=1)
        self.create(client, "NEW", replicas=1, max_bytes=4_000_000)  # segments come and go
        floods = {name: [Flood(self, f"{name}{number}", f"{name.lower()}.x", SEED + number)
                         for number in range(2)] for name in ("ALL", "NEW")}
        workers = [flood for each in floods.values() for flood in each]
        for worker in workers:
            worker.start()
            self.addCleanup(worker.end)
        chance = random.Random(SEED)
        for _ in range(5):
            enough = {worker: len(worker.acked) + chance.randrange(50, 500) for worker in workers}
            self.wait_acked(enough)
            cut_power([node])
            node.launch().server.wait_ready()
        for worker in workers:
            worker.is_over = True
        for worker in workers:
            worker.join(20)
            self.assertIsNone(worker.error)
        client = node.connect()
        for name, each in floods.items():
            self.check(client, name, each)

    @staticmethod
    def wait_acked(enough):
        def is_done():
            return all(len(worker.acked) > count for worker, count in enough.items())
        try:
            sp.wait_until(is_done, "acknowledgements")
        except AssertionError as error:
            refusals = [worker.refusal for worker in enough]
            raise AssertionError(f"{error}; the last answers that were none: {refusals}") from error

    def check(self, client, name, floods):
        state = self.ask(client, f"STREAM.INFO.{name}", until=lambda a: "state" in a)["state"]
        found = {sequence: text.partition(".")[0]
                 for sequence, (text, _) in self.read_messages(client, state, name).items()}
        print(f"{name}: {len(found)} messages, up to {state['last_seq']}")
        for flood in floods:
            self.assertGreater(len(flood.acked), 200)
            lost = {number: sequence for number, sequence in flood.acked.items()
                    if sequence >= state["first_seq"]
                    and found.get(sequence) != f"{flood.name}-{number:07d}"}
            self.assertEqual(lost, {}, f"RUBUS_SEED={SEED}")
            own = [found[sequence] for sequence in sorted(found)
                   if found[sequence].startswith(flood.name)]
            # What a publisher left in an abandoned connection may follow its next connection's.
            own.sort(key=lambda text, firsts=flood.firsts: bisect.bisect(firsts, int(text[-7:])))
            self.assertEqual(own, sorted(set(own)), "each once, in the order of its connection")


class ReplicatedDurability(Powered):
    SERVERS = 3

    def store(self, acked, count):
        client = self.nodes[0].connect()
        for _ in range(count):
            text = f"m{len(acked)}"
            sequence = self.publish(client, "s.x", text, text)[0]["seq"]
            self.assertGreater(sequence, max(acked, default=0), "a sequence was used twice")
            acked[sequence] = text

    def cut_and_return(self, nodes):
        cut_power(nodes)
        for node in nodes:
            node.launch()
        for node in nodes:
            node.server.wait_ready()

    def test_only_a_power_cut_of_all_loses_messages_and_the_log_says_which(self):
        nodes = self.start_cluster()
        self.create(nodes[0].connect(), metadata={"rubus.durability": "replicated"})
        acked = {}
        self.store(acked, 100)
        leader = self.leader(nodes[0].connect())
        self.cut_and_return([leader, next(node for node in nodes if node is not leader)])
        self.store(acked, 100)
        self.assertEqual(self.read_all(nodes[0].connect()), acked)
        self.wait_whole(nodes[0].connect())
        self.store(acked, 100)
        self.cut_and_return(nodes)
        warning = self.wait_log(nodes, "may have lost acknowledged messages")
        kept = int(re.search(r"after sequence (\d+)", warning)[1])
        self.store(acked, 10)
        client = nodes[0].connect()
        found = self.read_messages(client, {"first_seq": 1, "last_seq": 300})
        self.assertEqual({sequence: text for sequence, (text, _) in found.items()},
                         {sequence: text for sequence, text in acked.items() if sequence <= kept})
        self.assertEqual(self.ask(client, "STREAM.INFO.S")["state"]["messages"], kept + 10)


class Elsewhere(StreamCase):
    def test_a_store_behind_fuse_is_served_and_the_log_says_what_is_missing_there(self):
        node, source = self.node(), os.path.join(self.workspace.path, "source")
        node.store = os.path.join(self.workspace.path, "store")
        for place in (source, node.store):
            os.mkdir(place)
        subprocess.run(["bindfs", source, node.store], check=True)
        self.addCleanup(unmount, node.store)
        node.configure(cluster=None, top=f'jetstream {{ store_dir: "{node.store}" }}').start()
        node.server.wait_for(r"does not support preallocation")
        node.server.wait_for(r"journal mode: append_only \(automatic, file system fuse")
        self.create(node.connect(), replicas=1)
        for number in range(20):
            self.publish(node.connect(), "s.x", f"m{number}")
        node.kill()
        node.start()
        self.assertEqual(list(self.read_all(node.connect()).values()),
                         [f"m{number}" for number in range(20)])


class SeveralServers(Powered, upheaval_test.Upheaval):
    SERVERS = SERVERS
    FAULTS = ("power", "power_of_most", "power_of_all", "everything", "kill", "stop")

    def kinds(self, chance):
        if "RUBUS_POWERED" in os.environ:
            return super().kinds(chance)
        return chance.sample(self.FAULTS, len(self.FAULTS))

    def fault(self, kind, chance):
        nodes = chance.sample(self.nodes, self.SERVERS)
        counts = {"power": 1, "power_of_most": self.SERVERS // 2 + 1, "power_of_all": self.SERVERS}
        if kind in counts:
            self.fail_power(nodes[:counts[kind]], chance)
        elif kind == "everything":
            self.fail_everything(nodes, chance)
        else:
            super().fault(kind, chance)
        self.assert_alive()

    def fail_power(self, nodes, chance):
        print(f"  no power for {[node.name for node in nodes]}", flush=True)
        cut_power(nodes)
        pause(chance.uniform(0, 1.5))
        for node in nodes:
            self.revive(node)

    def fail_everything(self, nodes, chance):
        """One is without power, one frozen, one alone; where there are more, one is killed."""
        dark, frozen, alone, *more = nodes
        print(f"  no power for {dark.name}, {frozen.name} frozen, {alone.name} alone", flush=True)
        self.machines.cut(alone.number)
        frozen.server.signal(signal.SIGSTOP)
        for node in more[:1]:
            node.kill()
        cut_power([dark])
        pause(chance.uniform(0, 3))
        steps = [lambda: self.machines.mend(alone.number), lambda: self.revive(dark),
                 lambda: frozen.server.signal(signal.SIGCONT),
                 *(lambda node=node: self.revive(node) for node in more[:1])]
        for step in chance.sample(steps, len(steps)):
            step()


def prepare_mounts():
    try:
        begin()
    except OSError as reason:
        print(f"skipped, for want of root, /dev/fuse, loop devices or the right to mount: {reason}")
        sys.exit(SKIPPED)
    # So that a killed test leaves no names behind.
    os.makedirs("/run/netns", exist_ok=True)
    mount("none", "/run/netns", "tmpfs")


if __name__ == "__main__":
    prepare_mounts()
    cluster_case.main()
