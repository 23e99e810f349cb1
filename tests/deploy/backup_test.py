#!/usr/bin/env python3
"""The chart's backup CronJobs and alerts. tests/bramble/disaster.py runs the Jobs."""

import pathlib
import re
import subprocess
import tempfile
import unittest

import chart
import yaml
from pods import data_of
from upgrade_test import changed

USER = yaml.safe_load(chart.USER_VALUES)
ENABLED = changed(USER, "backup.enabled", True)


def documented_values():
    page = pathlib.Path(chart.ROOT, "docs", "scheduled-backups.md").read_text(encoding="utf-8")
    return USER | yaml.safe_load(re.search(r"(?s)```yaml\n(.*?)```", page)[1])


def steps(objects, name):
    pod = objects["CronJob", name]["spec"]["jobTemplate"]["spec"]["template"]["spec"]
    return {each["name"]: each for each in pod.get("initContainers", []) + pod["containers"]}


class Backup(unittest.TestCase):
    def test_a_backup_to_a_volume_reports_itself_and_keeps_the_volume(self):
        objects = chart.render(ENABLED)
        step, = steps(objects, "nats-backup").values()
        self.assertEqual((step["args"][:2], step["args"][-1]),
                         (["backup", "/backup/_G"], "--report"))
        claim = objects["PersistentVolumeClaim", "nats-backup"]
        self.assertEqual(claim["metadata"]["annotations"]["helm.sh/resource-policy"], "keep")
        self.assertEqual([objects["CronJob", name]["spec"]["suspend"]
                          for name in ("nats-backup", "nats-restore")], [False, True])
        jobs = [objects["CronJob", name]["spec"]["jobTemplate"]["spec"]
                for name in ("nats-backup", "nats-restore")]
        self.assertEqual([(job["backoffLimit"], job.get("activeDeadlineSeconds")) for job in jobs],
                         [(2, 12 * 3600), (0, None)])

    def test_with_rclone_each_account_is_reported_after_the_upload(self):
        objects = chart.render(changed(documented_values(), "config.merge.accounts", {
            name: {"jetstream": "enabled", "users": [{"user": name, "password": f"secret{name}"}]}
            for name in "AB"}))
        backup = steps(objects, "nats-backup")
        self.assertEqual(list(backup),
                         ["fetch", "backup-0", "backup-1", "upload", "report-0", "report-1"])
        self.assertEqual(list(steps(objects, "nats-restore")), ["fetch", "restore-0", "restore-1"])
        self.assertEqual([steps(objects, name)["fetch"]["args"][0]
                          for name in ("nats-backup", "nats-restore")], ["fetch", "fetch-or-fail"])
        self.assertNotIn("--report", backup["backup-1"]["args"])
        for job in (backup, steps(objects, "nats-restore")):
            modes = [[each["name"] for each in step["env"] if each.get("value") == "/failures/list"]
                     for step in job.values()]
            self.assertEqual(modes, [["RUBUS_DEFER_FAILURES"]] * (len(job) - 1)
                             + [["RUBUS_COLLECT_FAILURES"]])
            for step in job.values():
                self.assertIn({"name": "failures", "mountPath": "/failures"}, step["volumeMounts"])
        self.assertEqual(data_of(objects["Secret", "nats-backup"])["1-NATS_PASSWORD"], "secretB")
        self.assertNotIn("secretB", str(backup))

    def test_values_that_cannot_work_are_refused(self):
        for path, value in (("backup.rclone.remote", "bucket"), ("backup.alertAfterHours", "1d"),
                            ("backup.deadlineHours", 0)):
            with self.assertRaisesRegex(chart.Refused, path):
                chart.render(changed(ENABLED, path, value))
        with self.assertRaisesRegex(chart.Refused, "needs config.jetstream.enabled"):
            chart.render({"backup": {"enabled": True}})

    def test_alerts_fire_for_an_old_or_missing_backup_or_a_vanished_stream_only(self):
        def case(values, *alerts, other=None, vanished=None):
            series = [{"series": f'rubus_backup_{name}{{job="messaging/nats", account="{of}"}}',
                       "values": samples} for name, of, samples in (
                ("age_seconds", "A", values), ("age_seconds", "B", other),
                ("vanished_streams", "A", vanished)) if samples]
            return {"interval": "1m", "input_series": series,
                    "promql_expr_test": [{
                        "expr": 'count by (alertname) (ALERTS{alertstate="firing"})',
                        "eval_time": "70m", "exp_samples": [
                            {"labels": f'{{alertname="{name}"}}', "value": 1} for name in alerts]}]}
        objects = chart.render(changed(ENABLED, "backup.alertAfterHours", 1))
        with tempfile.TemporaryDirectory() as folder:
            pathlib.Path(folder, "rules.yaml").write_text(yaml.safe_dump(
                {"groups": objects["PrometheusRule", "nats"]["spec"]["groups"][-1:]}))
            pathlib.Path(folder, "cases.yaml").write_text(yaml.safe_dump({
                "rule_files": ["rules.yaml"], "tests": [
                    case("0+60x50 0+60x30"), case("0+60x80", "NatsBackupOld"),
                    case(None, "NatsBackupMissing"), case("-900000+60x80", "NatsBackupOld"),
                    case("0 stale", "NatsBackupMissing"), case("0x80", other="0x80"),
                    case("0x80", "NatsBackupMissing", other="0 stale"),
                    case("0x80", vanished="1x30 0x50"),
                    case("0x80", "NatsBackupStreamVanished", vanished="0x30 1x50")]}))
            done = subprocess.run([chart.tool("promtool"), "test", "rules", "cases.yaml"],
                                  cwd=folder, text=True, capture_output=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
