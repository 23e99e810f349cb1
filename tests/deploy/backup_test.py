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

    def test_with_rclone_each_account_is_reported_after_the_upload(self):
        objects = chart.render(changed(documented_values(), "config.merge.accounts", {
            name: {"jetstream": "enabled", "users": [{"user": name, "password": f"secret{name}"}]}
            for name in "AB"}))
        backup = steps(objects, "nats-backup")
        self.assertEqual(list(backup),
                         ["fetch", "backup-0", "backup-1", "upload", "report-0", "report-1"])
        self.assertEqual(list(steps(objects, "nats-restore")), ["fetch", "restore-0", "restore-1"])
        self.assertNotIn("--report", backup["backup-1"]["args"])
        self.assertEqual(data_of(objects["Secret", "nats-backup"])["1-NATS_PASSWORD"], "secretB")
        self.assertNotIn("secretB", str(backup))

    def test_values_that_cannot_work_are_refused(self):
        for path, value in (("backup.rclone.remote", "bucket"), ("backup.alertAfterHours", "1d")):
            with self.assertRaisesRegex(chart.Refused, path):
                chart.render(changed(ENABLED, path, value))
        with self.assertRaisesRegex(chart.Refused, "needs config.jetstream.enabled"):
            chart.render({"backup": {"enabled": True}})

    def test_alerts_fire_for_an_old_or_missing_backup_only(self):
        def case(values, *alerts):
            series = [{"series": 'rubus_backup_age_seconds{job="messaging/nats", account="A"}',
                       "values": values}]
            return {"interval": "1m", "input_series": series if values else [],
                    "promql_expr_test": [{
                        "expr": 'count by (alertname) (ALERTS{alertstate="firing"})',
                        "eval_time": "70m", "exp_samples": [
                            {"labels": f'{{alertname="{name}"}}', "value": 1} for name in alerts]}]}
        objects = chart.render(changed(ENABLED, "backup.alertAfterHours", 1))
        with tempfile.TemporaryDirectory() as folder:
            pathlib.Path(folder, "rules.yaml").write_text(yaml.safe_dump(
                {"groups": objects["PrometheusRule", "nats"]["spec"]["groups"][1:]}))
            pathlib.Path(folder, "cases.yaml").write_text(yaml.safe_dump({
                "rule_files": ["rules.yaml"], "tests": [
                    case("0+60x50 0+60x30"), case("0+60x80", "NatsBackupOld"),
                    case(None, "NatsBackupMissing")]}))
            done = subprocess.run([chart.tool("promtool"), "test", "rules", "cases.yaml"],
                                  cwd=folder, text=True, capture_output=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
