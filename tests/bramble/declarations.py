#!/usr/bin/env python3
"""Declared streams under Flux: install, change, a refused change, and a loss of all volumes.

Usage: declarations.py --server PATH. The restore follows docs/scheduled-backups.md.
"""

import contextlib
import json
import time

from flux import Follower
from kubelet import Kubelet, bramble, pods_of
from plane import Plane, chart
from pods import server_argument

READINGS = {"name": "READINGS", "subjects": ["sensors.>"], "max_bytes": "1GiB", "max_age": "30d",
            "num_replicas": 3, "consumers": [
                {"durable_name": "worker", "metadata": {"rubus.dead_letter": "failed"}}]}
DECLARED = {
    "streams": [READINGS, {"name": "FAILED", "subjects": ["failed"], "num_replicas": 3}],
    "buckets": [{"bucket": "config", "history": 5, "num_replicas": 3}]}
VALUES = "values.apply.declarations"
SERVERS = pods_of("-disk")[1:]


def account(user: str) -> dict:
    return {"jetstream": "enabled", "users": [{"user": user, "password": f"{user}-secret"}]}


def with_readings(**fields: object) -> dict:
    return DECLARED | {"streams": [READINGS | fields, *DECLARED["streams"][1:]]}


class Declarations(Follower):
    def __init__(self, plane: Plane, kubelet: Kubelet) -> None:
        super().__init__(plane, kubelet, "oci")
        self.began = time.monotonic()

    def commit(self, settings: dict) -> None:
        """Sets these paths in the HelmRelease's spec."""
        def change(release: dict) -> None:
            for path, value in settings.items():
                chart.put(release["spec"], path.split("."), value)
        self.change({"release.yaml": change})

    def report(self, text: str) -> None:
        print(f"{time.monotonic() - self.began:.0f} s: {text}", flush=True)

    def nats(self, *words: str) -> str:
        return self.kubelet.pod("nats-box").execute("nats", "--timeout=30s", *words)

    def info(self, *words: str) -> dict:
        return json.loads(self.nats(*words, "--json"))

    def revisions(self) -> list[str]:
        """Helm's description of each revision."""
        history = chart.helm("history", "nats", "--namespace=nats", "--output=json",
                             environment={"KUBECONFIG": self.plane.config})
        return [each["description"] for each in json.loads(history)]

    def run_job(self, kind: str, name: str) -> tuple[str, str]:
        """Runs a CronJob's Job once, and returns its pod's phase and log."""
        job = json.loads(self.plane.kubectl("create", "job", f"--from=cronjob/nats-{kind}", name,
                                            "--dry-run=client", "--output=json"))
        job["spec"]["backoffLimit"] = 0
        self.plane.kubectl("create", "-f", "-", given=json.dumps(job))
        pod, = self.kubelet.wait(lambda: [
            each for each in self.kubelet.api.list("Pod")
            if each["metadata"]["labels"].get("job-name") == name
            and each["status"]["phase"] in ("Succeeded", "Failed")], f"the Job {name}")
        return pod["status"]["phase"], self.kubelet.pods[pod["metadata"]["uid"]].log()

    def install(self) -> None:
        self.push("0.1.0")
        release = chart.read_yaml(f"{self.files}/release.yaml")
        spec = release["spec"]
        spec["maxHistory"] = 0  # keeps every revision, so that they can be counted
        spec["values"]["config"]["merge"] = {"accounts": {"HOME": account("home")}}
        spec["values"] |= {
            "apply": {"declarations": {"HOME": DECLARED}},
            "backup": {"enabled": True, "schedule": "0 0 31 2 *", "args": [
                "--keep-last", 1, "--keep-daily", 0, "--keep-weekly", 0]},
            "natsBox": {"contexts": {"default": {"merge": account("home")["users"][0]}}}}
        with open(f"{self.files}/release.yaml", "w", encoding="utf-8") as file:
            json.dump(release, file)
        self.follow("charts", "0.1.0")
        self.kubelet.wait(lambda: self.kubelet.ready() == sorted(pods_of("-disk")), "the servers")
        self.says("True", "install succeeded")
        config = self.info("stream", "info", "READINGS")["config"]
        assert (config["max_bytes"], config["num_replicas"]) == (1 << 30, 3), config
        self.nats("pub", "sensors.a", "reading {{Count}}", "--count=50", "--jetstream")
        self.nats("consumer", "next", "READINGS", "worker", "--count=20")
        self.nats("kv", "put", "config", "unit", "celsius")
        self.report("installed, with the declared streams")

    def change_with_a_new_account(self) -> None:
        """The servers learn of the account only after the Job's first attempt."""
        self.commit({f"{VALUES}.HOME": with_readings(max_age="60d"),
                     f"{VALUES}.SHED": {"streams": [{"name": "DOOR"}]},
                     "values.config.merge.accounts.SHED": account("shed")})
        self.kubelet.wait(lambda: any(each["status"]["phase"] == "Failed"
                                      for each in self.kubelet.api.list("Pod")), "a failed login")
        for name in SERVERS:
            self.kubelet.pod(name).update_volumes(self.kubelet.objects)
        self.says("True", "upgrade succeeded")
        assert self.info("stream", "info", "READINGS")["config"]["max_age"] == 60 * 86400 * 10**9
        self.nats("stream", "info", "DOOR", "--user=shed", "--password=shed-secret")
        self.report("changed, with a new account in the same commit")

    def wait_for_repeated(self, refusal: str) -> None:
        """Until the HelmRelease shows the refusal, and still does after two more attempts."""
        self.says("False", refusal)
        failures = self.release()["status"].get("failures", 0)  # Flux omits a count of zero
        self.kubelet.wait(lambda: self.release()["status"].get("failures", 0) >= failures + 2,
                          "two more attempts", 120)
        self.says("False", refusal)

    def refuse(self, upgrade: dict, rollbacks: int) -> None:
        """Flux keeps trying, but must store no more revisions."""
        before = len(self.revisions())
        self.commit({"upgrade": upgrade,
                     f"{VALUES}.HOME": with_readings(max_msgs=10, description=str(upgrade))})
        self.wait_for_repeated("max_msgs: unset -> 10 removes 40 messages")
        failed, *later = self.revisions()[before:]
        assert "post-upgrade hooks failed" in failed, failed
        assert [each.split()[0] for each in later] == ["Rollback"] * rollbacks, later
        stream = self.info("stream", "info", "READINGS")
        assert (stream["state"]["messages"], stream["config"]["max_msgs"]) == (50, -1), stream
        self.report(f"refused with {upgrade}: the HelmRelease names the cause; "
                    f"rollbacks: {rollbacks}")

    def refused_changes(self) -> None:
        recommended = self.release()["spec"]["upgrade"]
        self.refuse({"strategy": recommended["strategy"] | {"retryInterval": "3s"}}, rollbacks=0)
        self.commit({f"{VALUES}.HOME": DECLARED})
        self.says("True", "upgrade succeeded")
        for retries in (3, -1):
            self.refuse({"remediation": {"retries": retries}}, rollbacks=1)
        self.commit({"upgrade": recommended,
                     f"{VALUES}.HOME": with_readings(max_msgs=45, allow_data_loss=True)})
        self.says("True", "upgrade succeeded")
        assert self.info("stream", "info", "READINGS")["state"]["messages"] == 45
        self.report("a corrected commit is applied")

    def uninstall(self) -> None:
        self.plane.kubectl("delete", "helmrelease", "nats")
        self.kubelet.wait(lambda: not self.kubelet.ready(), "the end of all pods")

    def refused_install(self) -> None:
        """Over the volumes of an earlier release, with remediation by uninstalling."""
        recommended = self.release()["spec"]["install"]
        self.uninstall()
        self.commit({"install": {"remediation": {"retries": -1}},
                     f"{VALUES}.HOME": with_readings(max_msgs=5)})
        self.wait_for_repeated("max_msgs: 45 -> 5 removes 40 messages")
        assert not self.plane.kubectl("get", "statefulsets", "--output=name")
        self.commit({"install": recommended, f"{VALUES}.HOME": DECLARED})
        self.says("True", "install succeeded")
        assert self.info("stream", "info", "READINGS")["state"]["messages"] == 45
        self.report("a refused install is not repeated, and its correction finds the messages")

    def lose_volumes(self) -> None:
        """The backup's volume stands for storage elsewhere."""
        def claims() -> set[str]:
            return {each["metadata"]["uid"] for each in self.kubelet.api.list(
                "PersistentVolumeClaim") if each["metadata"]["name"].startswith("data-")}
        lost = claims()
        self.plane.kubectl("delete", "pvc", "--wait=false", *(f"data-{name}" for name in SERVERS))
        self.plane.kubectl("delete", "pod", "--ignore-not-found", *SERVERS)
        self.kubelet.wait(lambda: not lost & claims(), "the end of the claims")

    def restore(self, lost: str) -> None:
        """Loses the "volumes", or the "release" too. That is also the name of a new consumer."""
        phase, log = self.run_job("backup", f"before-{lost}")
        assert phase == "Succeeded" and "vanished" not in log, log
        saved = self.info("consumer", "info", "READINGS", "worker")["ack_floor"]["stream_seq"]
        if lost == "release":
            self.uninstall()
        self.lose_volumes()
        self.commit({"values.backup.suspend": True, f"{VALUES}.HOME": with_readings(
            consumers=[*READINGS["consumers"], {"durable_name": lost}])})
        self.says("True", "succeeded")
        assert self.info("stream", "info", "READINGS")["state"]["last_seq"] == 0
        phase, log = self.run_job("backup", f"too-early-{lost}")
        assert phase == "Failed" and log.count("nothing was saved") == 2, log
        self.report(f"lost the {lost}; a backup of the empty declared streams is refused")
        phase, log = self.run_job("restore", f"restore-{lost}")
        assert phase == "Succeeded", log
        assert lost not in self.info("consumer", "ls", "READINGS")
        self.commit({"values.backup.suspend": False})
        self.says("True", "upgrade succeeded")
        assert lost in self.info("consumer", "ls", "READINGS")
        assert self.info("stream", "info", "READINGS")["state"]["messages"] == 45
        assert saved >= 20 and f"str seq: {saved + 1} " in self.nats(
            "consumer", "next", "READINGS", "worker")
        assert self.nats("kv", "get", "config", "unit", "--raw").strip() == "celsius"
        self.report("restored; one consumer continues, and the one declared later is back")

    def run(self) -> None:
        self.install()
        servers = self.server_pods()
        self.change_with_a_new_account()
        self.refused_changes()
        assert self.server_pods() == servers, "a server was restarted"
        self.refused_install()
        self.restore("release")
        self.restore("volumes")

    def server_pods(self) -> set[str]:
        return {self.kubelet.api.get("Pod", name)["metadata"]["uid"] for name in SERVERS}


if __name__ == "__main__":
    with (bramble("nats", server_argument()) as cluster,
          contextlib.closing(Declarations(*cluster)) as declarations):
        declarations.run()
