#!/usr/bin/env python3
"""Backups to S3 under traffic, the loss of the release with all volumes, and the restore.

Usage: disaster.py --server PATH. The steps are those of docs/scheduled-backups.md.
"""

import json
import os
import pathlib
import socket
import subprocess

from bramble import NAMESPACE, STREAMS, Story, changed
from kubelet import bramble, pods_of
from plane import chart
from pods import install, server_argument, sp

RCLONE = os.path.join(chart.TOOLS, "rclone", "bin", "rclone")
REMOTE = "offsite:backups/nats"


def start_s3(folder):
    """SeaweedFS in one process on loopback, and the environment that rclone needs for it."""
    folder.mkdir()
    (folder / "users.json").write_text(json.dumps({"identities": [{
        "name": "backup", "credentials": [{"accessKey": "id", "secretKey": "secret"}],
        "actions": ["Admin", "Read", "Write", "List"]}]}))
    ports = {f"{service}.port{kind}": sp.free_port()
             for service in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")}
    server = sp.Server(os.path.join(chart.TOOLS, "seaweedfs", "bin", "weed"), [
        "-logtostderr=true", "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-s3",
        "-s3.ip.bind=127.0.0.1", "-s3.config=users.json", "-s3.port.iceberg=0",
        "-master.peers=none", "-master.telemetry=false", "-master.volumeSizeLimitMB=64",
        "-volume.max=50", "-filer.localSocket=filer.socket", "-s3.localSocket=s3.socket",
        *(f"-{name}={port}" for name, port in ports.items())], cwd=folder)
    settings = {"TYPE": "s3", "PROVIDER": "SeaweedFS", "ACCESS_KEY_ID": "id",
                "SECRET_ACCESS_KEY": "secret", "ENDPOINT": f"http://127.0.0.1:{ports['s3.port']}"}
    environment = {f"RCLONE_CONFIG_OFFSITE_{key}": value for key, value in settings.items()}
    return server, ports["s3.port"], environment


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Disaster(Story):
    def tell(self):
        install(RCLONE, os.path.join(self.kubelet.tools_of("rclone"), "rclone"))
        # rclone's image has awk. Debian's is a link through /etc, which a pod does not see.
        install("/usr/bin/awk", os.path.join(self.kubelet.tools_of("rclone"), "awk"))
        server, port, self.environment = start_s3(pathlib.Path(self.plane.folder, "s3"))
        values = STREAMS | {"promExporter": {"enabled": True}, "backup": {
            "enabled": True, "schedule": "0 0 31 2 *", "args": ["--keep-last", 2],
            "rclone": {"remote": REMOTE, "env": self.environment}}}
        with server:
            self.plane.restrict()
            self.upgrade(values)
            self.settle(pods_of("-disk"), "the first release")
            self.kubelet.wait(lambda: is_listening(port), f"the S3 server:\n{server.log()}", 60)
            before, live = self.back_up_under_traffic()
            self.lose_everything()
            self.upgrade(changed(values, "backup.suspend", True))
            self.settle(pods_of("-disk"), "the second release")
            self.run_job("restore", "restore")
            assert self.snapshot() == before, (self.snapshot(), before)
            assert self.stream("LIVE")["state"]["messages"] >= live
            self.wait_replicas("EVENTS", 3)
            assert "str seq: 21 " in self.nats("consumer", "next", "EVENTS", "READER")
            print("restored: the messages are back, and the consumer continues", flush=True)
            self.run_job("backup", "third")
            assert self.generations_in("generations") == [2, 3]
            assert self.generations_in("streams/LIVE") == [2, 3]
            assert self.generations_in("streams/EVENTS") == [1, 3], "2 still refers to 1"
            print("the new release continues the generations in the bucket", flush=True)

    def back_up_under_traffic(self):
        self.nats("stream", "add", "EVENTS", "--subjects=events", "--replicas=3", "--defaults")
        self.nats("consumer", "add", "EVENTS", "READER", "--pull", "--defaults")
        self.nats("pub", "events", "event {{Count}}", "--count=50", "--jetstream")
        self.nats("consumer", "next", "EVENTS", "READER", "--count=20")
        self.kubelet.wait(lambda: self.snapshot()["ack_floor"] == 20, "the acknowledgements")
        with self.publishing(LIVE=3):
            self.run_job("backup", "first")
            live = self.stream("LIVE")["state"]["messages"]
            self.run_job("backup", "second")
        assert self.generations_in("streams/EVENTS") == [1], "an unchanged stream was copied"
        self.kubelet.wait(lambda: "rubus_backup_age_seconds{" in self.kubelet.pod(
            "nats-disk-0").get(7777, "/metrics"), "the metric", 30)
        return self.snapshot(), live

    def lose_everything(self):
        self.helm("uninstall", "nats")
        self.plane.kubectl("delete", "jobs,pvc", "--all", "--wait=false")
        self.kubelet.wait(lambda: not self.api.list("Pod")
                          and not self.api.list("PersistentVolumeClaim"), "an empty namespace")

    def run_job(self, kind, name):
        self.plane.kubectl("create", "job", f"--from=cronjob/nats-{kind}", name)

        def phases():
            return {each["status"]["phase"] for each in self.api.list("Pod")
                    if each["metadata"]["labels"].get("job-name") == name} & {"Succeeded", "Failed"}
        self.kubelet.wait(phases, f"the Job {name}")
        assert phases() == {"Succeeded"}, "\n".join(pod.log() for pod in self.kubelet.pods.values())

    def generations_in(self, folder):
        names = subprocess.check_output([RCLONE, "lsf", "-R", "--files-only", "--config=/dev/null",
                                         f"{REMOTE}/_G/{folder}"], env=self.environment, text=True)
        return sorted({int(name.split("-")[0]) for name in names.split()})

    def snapshot(self):
        consumer = json.loads(self.nats("consumer", "info", "EVENTS", "READER", "--json"))
        return {"messages": self.stream("EVENTS")["state"]["messages"],
                "last": json.loads(self.nats("stream", "get", "EVENTS", "50", "--json")),
                **{key: consumer[key]["stream_seq"] for key in ("delivered", "ack_floor")}}


if __name__ == "__main__":
    with bramble(NAMESPACE, server_argument()) as cluster:
        Disaster(*cluster).tell()
