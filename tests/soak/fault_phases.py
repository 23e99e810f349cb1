"""Phases that break something. The cluster must recover without a manual step."""

import contextlib
import os
import re
import time
from functools import partial

from client import AckLog
from harness import DEADLINE_S, MIB, BusClient, pause, poll
from runner import Phase
from traffic import Background
from volumes import takes_synced_write

RESUME_S = 10
COLD_START_S = 30
SPACE_RETURN_S = 20
ELECTIONS = ("leader changes",)


@contextlib.contextmanager
def bursts(run):
    """Keeps publishing in batches, so that a fault hits recent and unfinished writes."""
    def publish(client):
        run.events.publish(client, [os.urandom(run.events.size) for _ in range(10)])

    before = len(run.events.checksums)
    publisher = Background(run.cluster.client(timeout=2), publish, 0.03)
    try:
        poll(lambda: len(run.events.checksums) > before + 100, "acknowledged events")
        yield
    finally:
        publisher.stop()


def kill_leader(run):
    leader = run.cluster.leader(run.sensor.STREAM)
    run.cluster.make_leader(run.events.stream, leader)
    with bursts(run):
        leader.kill()
        try:
            run.figure("resumed after, s", run.sensor.wait_resumed(), RESUME_S)
        finally:
            leader.start()
        run.cluster.wait_healthy()


def kill_all(run):
    with bursts(run):
        start = time.monotonic()
        run.cluster.restart(run.cluster.pods)
        run.sensor.wait_resumed()
        run.figure("resumed after, s", time.monotonic() - start, COLD_START_S)


def check_core_messaging(cluster):
    assert (pod := cluster.service()), "no pod is ready, so core clients have lost the Service"
    with BusClient(pod.port) as client:
        assert client.sub("core").pub("core", "alive").message().payload == b"alive"


def outage(run, service, freeze=False):
    cluster = run.cluster
    with bursts(run):
        with (cluster.volumes.frozen if freeze else cluster.volumes.killed)(service):
            pause(run.options.sizes.outage_seconds)
            with run.reporting():
                check_core_messaging(cluster)
        start = time.monotonic()
        poll(lambda: all(takes_synced_write(pod.volume) for pod in cluster.pods),
             "SeaweedFS to accept writes")
        run.figure("mounts writable after, s", time.monotonic() - start)
        run.figure("then resumed after, s", run.sensor.wait_resumed(), RESUME_S)


def dead_mount(run):
    """Only a restart of the pod mounts the volume again, so the server must fail liveness."""
    pod = run.cluster.leader(run.sensor.STREAM)
    process = pod.process
    with bursts(run):
        run.cluster.volumes.kill_mount(pod.volume)
        run.figure("resumed after, s", run.sensor.wait_resumed(), RESUME_S)
    poll(lambda: pod.process is not process, f"{pod.name} to fail liveness", 2 * DEADLINE_S)


def store_mib(pod, known=None):
    """`known` keeps the sizes between calls, because hundreds of stat calls slow a FUSE mount."""
    total, known = 0, {} if known is None else known
    for folder, _, names in os.walk(pod.volume / "jetstream"):
        for name in names:
            with contextlib.suppress(FileNotFoundError):  # compaction deletes files meanwhile
                if (path := os.path.join(folder, name)) not in known:
                    known[path] = os.stat(path).st_size
                total += known[path]
    return total / MIB


def full_store(run, hits_quota=False):
    """Publishes until the cluster refuses, reads everything back, and purges."""
    cluster, acks = run.cluster, AckLog(run.stream(), 64 * 1024)
    before = max(map(store_mib, cluster.pods))
    with cluster.client(timeout=60) as client:
        progress, errors = time.monotonic(), {}
        while not any(re.search("insufficient .*resources", error) for error in errors):
            assert time.monotonic() - progress < DEADLINE_S, f"no clear refusal: {dict(errors)}"
            if errors := acks.publish_window(client):
                pause(0.2)
            else:
                progress = time.monotonic()
            accepted = len(acks.checksums) * acks.size // MIB
            assert accepted <= run.options.volume, "the cluster accepts more than its volumes hold"
        run.figure("accepted, MiB", accepted)
        # A SeaweedFS mount can count recent writes twice, so a fast publisher may hit the quota of
        # a small volume. Every write then fails until the mount's next check, a purge included.
        hits_quota = hits_quota or not all(takes_synced_write(pod.volume) for pod in cluster.pods)
        space_return_s = SPACE_RETURN_S + (cluster.volumes.USAGE_LAG_S if hits_quota else 0)
        with run.reporting():
            run.verify(acks)
        known = {}
        full = max(store_mib(pod, known) for pod in cluster.pods)
        # `before` can include files that an earlier phase had just deleted.
        goal = min(before + accepted / 2, full - accepted / 2)
        start = time.monotonic()
        cluster.api(f"STREAM.PURGE.{acks.stream}")
        for pod in cluster.pods:  # frequent listings would take much of SeaweedFS's CPU quota
            poll(lambda pod=pod: (store_mib(pod, known) < goal and store_mib(pod) < goal)
                 or pause(0.8), "the purged space to return")
        run.figure("space returned after, s", time.monotonic() - start, space_return_s)
        acks.checksums.clear()
        poll(lambda: not acks.publish_window(client), "the purged stream to accept messages")
        run.figure("accepting again after, s", time.monotonic() - start)
    run.verify(acks)


def full_volume(run):
    """Other files take half of each volume, so it fills before max_file_store is reached."""
    run.wait_for_space(0.6 * run.options.volume)
    with contextlib.ExitStack() as cleanup:
        for pod in run.cluster.pods:
            cleanup.callback((pod.volume / "ballast").unlink, missing_ok=True)
            run.cluster.volumes.occupy(pod.volume / "ballast", run.options.volume // 2)
        run.cluster.volumes.settle_usage()
        full_store(run, hits_quota=True)


def audit(run):
    """After a restart from disk, each pod in turn leads and serves every acknowledged message."""
    run.sensor.stop_publishing()
    with run.reporting():
        run.cluster.restart(run.cluster.pods)
    for acks in (run.sensor.acks, run.events) if run.events.checksums else (run.sensor.acks,):
        run.figure(f"acknowledged in {acks.stream}", len(acks.checksums))
        for pod in run.cluster.pods:
            with run.reporting():
                run.cluster.make_leader(acks.stream, pod)
                run.verify(acks, pod)


SEAWEEDFS = ("seaweedfs",)
PHASES = [
    Phase("kill-leader", kill_leader, ELECTIONS),
    Phase("volume-outage", partial(outage, service="volume"), ELECTIONS, SEAWEEDFS),
    Phase("kill-all", kill_all, ELECTIONS),
    Phase("filer-outage", partial(outage, service="filer"), ELECTIONS, SEAWEEDFS),
    Phase("master-outage", partial(outage, service="master"), ELECTIONS, SEAWEEDFS),
    Phase("volume-freeze", partial(outage, service="volume", freeze=True), ELECTIONS, SEAWEEDFS),
    Phase("dead-mount", dead_mount, (*ELECTIONS, "liveness kills"), SEAWEEDFS),
    Phase("full-store", full_store, ELECTIONS, is_large=True),
    Phase("full-volume", full_volume, ELECTIONS, ("seaweedfs", "loop"), is_large=True),
]
VACUUM = Phase("vacuum", lambda run: run.cluster.volumes.vacuum(), ELECTIONS, SEAWEEDFS)
AUDIT = Phase("audit", audit, ELECTIONS)
