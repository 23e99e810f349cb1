#!/usr/bin/env python3
"""Schedules and connect times follow the time zone files of the system.

Usage: time_zones_test.py [--server PATH] [TEST]...
"""

import json
import os
import pathlib
import shutil
import sys
import time

import process_case
import server_process as sp
from process_case import ProcessCase

sys.path += [str(pathlib.Path(__file__).resolve().parents[1] / name)
             for name in ("cluster", "operator")]
import claims
from bus_client import BusClient

OFFSET_HOURS = 9


class TimeZones(ProcessCase):
    def start_in_new_country(self, configuration):
        """The system's only zone is one that no built-in table can know."""
        folder = pathlib.Path(self.workspace.path, "zones", "New")
        folder.mkdir(parents=True)
        shutil.copy("/usr/share/zoneinfo/Asia/Tokyo", folder / "Country")
        return self.start_with(configuration, env={**os.environ, "TZDIR": str(folder.parent)})[0]

    def test_a_schedule_runs_in_the_local_hour(self):
        server = self.start_in_new_country(f'jetstream {{ store_dir: "{self.workspace.path}" }}')
        client = self.enterContext(BusClient(server.port, headers=True)).sub("reply")

        def ask(subject, body="", headers=None):
            return json.loads(client.pub(subject, body, reply="reply", headers=headers)
                              .message().payload)

        def schedule(name, zone, hour):
            return ask(f"plan.{name}", "x", (
                f"NATS/1.0\r\nNats-Schedule: * * {hour % 24},{(hour + 1) % 24} * * *\r\n"
                f"Nats-Schedule-Time-Zone: {zone}\r\nNats-Schedule-Target: out.{name}\r\n\r\n"
            ).encode())

        def has_run(name):
            return "message" in ask("$JS.API.STREAM.MSG.GET.S",
                                    json.dumps({"last_by_subj": f"out.{name}"}))

        ask("$JS.API.STREAM.CREATE.S", json.dumps(
            {"name": "S", "subjects": ["plan.*", "out.*"], "allow_msg_schedules": True}))
        hour = time.gmtime().tm_hour
        self.assertEqual(schedule("unknown", "Europe/Paris", hour)["error"]["err_code"], 10223)
        self.assertNotIn("error", schedule("utc", "New/Country", hour))
        self.assertNotIn("error", schedule("local", "New/Country", hour + OFFSET_HOURS))
        sp.wait_until(lambda: has_run("local"), "the schedule for the local hour")
        self.assertFalse(has_run("utc"))

    def test_connect_times_are_local(self):
        operator, account, scope, user = map(claims.Key, "OAAU")

        def rights(hours, zone="New/Country"):
            start, end = (time.strftime("%H:%M:%S", time.gmtime(time.time() + 3600 * hours + shift))
                          for shift in (-600, 600))
            return {"times": [{"start": start, "end": end}], "times_location": zone,
                    "bearer_token": True}

        preload = claims.account_jwt(operator, account, signing_keys=[
            {"kind": "user_scope", "key": scope.public, "template": rights(OFFSET_HOURS)}])
        server = self.start_in_new_country(
            f'operator: "{claims.operator_jwt(operator)}"\nresolver: MEMORY\n'
            f'resolver_preload {{ {account.public}: "{preload}" }}')
        for token, is_admitted in (
                (claims.user_jwt(account, user, **rights(OFFSET_HOURS)), True),
                (claims.user_jwt(scope, user, scoped=True, issuer_account=account.public), True),
                (claims.user_jwt(account, user, **rights(0)), False),
                (claims.user_jwt(account, user, **rights(OFFSET_HOURS, "Asia/Tokyo")), False)):
            client = self.connect(server, {"jwt": token})
            client.send("PING\r\n")
            self.assertEqual("Violation" not in client.line(), is_admitted, claims.decode(token))


if __name__ == "__main__":
    process_case.main()
