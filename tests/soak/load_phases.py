"""Phases that only load the cluster. None may cause a restart or a leader change."""

import contextlib
import filecmp
import json
import os
import resource
import shutil
import socket
import time

from client import AckLog
from harness import DEADLINE_S, LOOPBACK, MIB, BusClient, pause, sp
from runner import Phase

STALLED_SUBSCRIBERS = 6
STALLED_DEVICES = 3000


def trickle(run):
    pause(run.options.sizes.quiet_seconds)


def benchmarks(run):
    """The scenarios of `rubus bench`, driven by the nats CLI with 128-byte messages."""
    cluster, sizes, body = run.cluster, run.options.sizes, os.urandom(64).hex().encode()
    (cluster.folder / "payload").write_bytes(body)
    for clients in (1, 4):
        run.figure(f"core publish x{clients}, msg/s", cluster.bench(
            cluster.pods[0], f"pub core --clients={clients} --msgs={sizes.flood}"))
    for mode, replicas, count, durability in (
            ("async", 1, sizes.asynchronous, "fsync"), ("async", 3, sizes.asynchronous, "fsync"),
            ("sync", 3, sizes.synchronous, "fsync"), ("sync", 3, sizes.synchronous, "replicated")):
        with run.reporting():
            stream = run.stream(num_replicas=replicas, metadata={"rubus.durability": durability})
            name = f"{mode} R{replicas} x4" + ", replicated" * (durability == "replicated")
            run.figure(f"{name}, msg/s", cluster.bench(
                cluster.leader(stream), f"js pub {mode} {stream}.data --stream={stream} "
                                        f"--clients=4 --msgs={count} --payload=payload"))
            assert (stored := cluster.stored(stream)) == count, f"stored {stored} of {count}"
            acks = AckLog(stream, len(body))
            for sequence in range(1, count + 1):
                acks.record(sequence, body)
            run.verify(acks)


def final_count(cluster, stream, expected):
    """The number of stored messages, once it is as expected or has stopped growing."""
    count, changed = 0, time.monotonic()
    while count < expected and time.monotonic() - changed < 30:
        pause(0.2)
        if (current := cluster.stored(stream)) != count:
            count, changed = current, time.monotonic()
    return count


def flood(run):
    """Core publishes into a stream: only back-pressure can slow this publisher."""
    cluster, count = run.cluster, run.options.sizes.flood
    for role, choose, size in (("leader", cluster.leader, 16), ("follower", cluster.follower, 128)):
        stream, start = run.stream(), time.monotonic()
        with run.reporting():
            cluster.bench(choose(stream), f"pub {stream}.data --msgs={count} --size={size}")
        stored = final_count(cluster, stream, count)
        run.figure(f"{size} B via {role}, stored of {count:,}", stored)
        if stored == count:
            run.figure(f"{size} B via {role}, msg/s", int(count / (time.monotonic() - start)))
        else:
            run.fail(f"the flood via the {role} stored {stored} of {count} messages")


def stalled_subscribers(run):
    """Subscribers that never read are sent twice the pod's memory in total."""
    pod, size = run.cluster.leader(run.sensor.STREAM), 4096
    with contextlib.ExitStack() as subscribers:
        for number in range(STALLED_SUBSCRIBERS):
            subscribers.enter_context(BusClient(pod.port)).sub(f"stalled.{number}").sync()
        before = slow_consumers(pod)
        run.cluster.bench(pod, f"pub stalled --size={size} --multisubject "
                               f"--multisubjectmax={STALLED_SUBSCRIBERS} "
                               f"--msgs={2 * run.options.memory * MIB // size}")
        dropped = slow_consumers(pod) - before
        assert dropped > 0, "the server reports no dropped slow consumer"
        run.figure("slow consumers dropped", dropped)


def stalled_devices(run):
    """Thousands of subscribers stop reading. Their socket buffers count against the pod."""
    pod, most = run.cluster.leader(run.sensor.STREAM), resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with contextlib.ExitStack() as devices:
        for _ in range(STALLED_DEVICES):
            device = devices.enter_context(socket.socket())
            device.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1460)  # as on Ethernet
            device.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 8192)
            device.settimeout(DEADLINE_S)
            device.connect((LOOPBACK, pod.port))
            device.sendall(b'CONNECT {"verbose":false}\r\nSUB settings 1\r\nPING\r\n')
            with device.makefile("rb") as lines:
                assert b"PONG\r\n" in lines, "a device was disconnected"
        with BusClient(pod.port) as publisher:
            for _ in range(30):
                publisher.pub("settings", bytes(10_000)).sync()
                pause(0.2)
        run.figure("socket buffers, MiB", pod.group.socket_bytes() / MIB)


def slow_consumers(pod):
    return json.loads(sp.http_get(pod.monitor_port, "/varz")[2])["slow_consumers"]


def transfer_object(run, mib):
    cluster, bucket = run.cluster, run.unique("FILES")
    mib = min(mib, run.options.volume * 2 // 5)
    pod = cluster.follower(run.stream(f"OBJ_{bucket}", allow_rollup_hdrs=True,
                                      subjects=[f"$O.{bucket}.C.>", f"$O.{bucket}.M.>"]))
    original, copy = cluster.folder / "original", cluster.folder / "copy"
    try:
        with open(original, "wb") as file:
            file.writelines(os.urandom(MIB) for _ in range(mib))
        for verb, flags in (("put", ""), ("get", "--output=copy")):
            start = time.monotonic()
            cluster.nats(pod, f"object {verb} {bucket} original --force {flags}")
            run.figure(f"{verb} {mib} MiB, MiB/s", mib / (time.monotonic() - start))
        assert filecmp.cmp(original, copy, shallow=False), "the object came back changed"
    finally:
        original.unlink(missing_ok=True)
        copy.unlink(missing_ok=True)


def backup_and_restore(run):
    """An R3 stream of incompressible 4 KiB messages, through a follower."""
    cluster, stream, size = run.cluster, run.stream(), 4096
    mib = min(2048, run.options.volume * 2 // 5) if run.options.timing else 4
    acks = AckLog(stream, size)

    def wait_for_space():
        if run.options.timing and run.options.disk == "seaweedfs":
            run.wait_for_space(2 * mib)  # a mount can count recent writes twice

    wait_for_space()
    with cluster.client(cluster.leader(stream), timeout=60) as client:
        for _ in range(mib):
            errors = acks.publish(client, [os.urandom(size) for _ in range(MIB // size)])
            assert not errors, dict(errors)
    pod = cluster.follower(stream)
    run.sensor.take_longest_wait()  # filling the stream is not measured

    def timed(verb, arguments):
        start = time.monotonic()
        cluster.nats(pod, f"stream {verb} {arguments}")
        run.figure(f"{verb} {mib} MiB, MiB/s", mib / (time.monotonic() - start))
    try:
        timed("backup", f"{stream} saved")
        cluster.delete_stream(stream)
        wait_for_space()
        timed("restore", "saved")
        cluster.restores += 1
    finally:
        shutil.rmtree(cluster.folder / "saved", ignore_errors=True)
    run.verify(acks)


PHASES = [
    Phase("trickle", trickle),
    Phase("benchmarks", benchmarks),
    Phase("flood", flood),
    Phase("stalled", stalled_subscribers),
    Phase("stalled-devices", stalled_devices),
    Phase("object", lambda run: transfer_object(run, run.options.sizes.object_mib)),
    Phase("large-object", lambda run: transfer_object(run, 2048), is_large=True),
    Phase("backup", backup_and_restore, is_large=True),
]
