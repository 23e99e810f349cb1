"""Written scenarios through the command line of rubus-sim."""

import pathlib

from incident_case import IncidentCase, main

# What the analysis must infer from the servers' events, without knowing the injected fault.
DIAGNOSES = {
    "boot-without-clock": "stepped its clock by 365d",
    "flapping-switch": "pi1 partition, pi2 partition, pi3 partition",
    "full-disk": "had a full disk",
    "isolated-leader": "was cut off from its peers",
    "leader-crash": "ended without a shutdown and was down for 4s",
    "lost-volume": "lost its data",
    "power-cut": "pi1 crash, pi2 crash, pi3 crash",
    "rolling-restart": "(leadership transfer)",
    "slow-sd-card": "EVENTS: no commits",
    "storage-outage": "could not use its store",
}


class Scenarios(IncidentCase):
    def run_text(self, text, *flags, status=0):
        return self.sim("run", self.workspace.file("test.scn", "scenario 2\n" + text), *flags,
                        status=status)

    def test_each_built_in_scenario_passes_and_is_diagnosed(self):
        self.assertEqual([line.split()[0] for line in self.sim("list").splitlines()],
                         list(DIAGNOSES))
        for name, diagnosis in DIAGNOSES.items():
            with self.subTest(name):
                story = self.sim("run", name)
                self.assertIn(diagnosis, story)
                self.assertRegex(story, r"ok +expect no acknowledged message lost: all \d{3} ")
                self.assertNotIn("no fault was recorded", story)
        self.assertIn('did you mean "power-cut"?', self.sim("run", "powercut", status=2))
        self.assertIn("power_off all", self.sim("show", "power-cut"))

    def test_each_expectation_can_fail(self):
        story = self.run_text("""
            publish 10/s to S
            at 1s power_off the leader of S for 3s
            run for 6s
            expect no leader change
            expect publishing resumes within 100ms
            expect publishing resumes within 100ms of recovery
            expect latency below 100ms""", status=1)
        self.assertEqual(story.count("\nFAILED  expect"), 4)
        self.assertIn("went silent, as in a power loss", story)
        story = self.run_text("""
            nodes 1
            publish 10/s to S
            at 950ms wipe n1 for 1s
            run for 2s
            expect a leader change
            expect publishing resumes within 1h
            expect no acknowledged message lost""", status=1)
        for text in ("0 occurred", "never resumed", "10 of 10 are lost"):
            self.assertRegex(story, f"\nFAILED .*{text}")

    def test_a_disk_that_ignores_fsync_loses_messages(self):
        text = """
            nodes 1
            publish 20/s to S
            at 2s power_off all for 1s
            run for 4s
            expect no acknowledged message lost"""
        self.run_text(text, "--seeds", "1..2")
        self.assertRegex(self.run_text(text, "--canary", "unsynced", status=1),
                         "are lost|cannot be read")

    def test_the_example_of_the_manual_passes(self):
        manual = pathlib.Path(__file__).parents[2] / "docs" / "scenarios.md"
        example = manual.read_text().split("```text\nscenario 2\n")[1].split("```")[0]
        self.assertIn("all 1750 were read back", self.run_text(example))

    def test_reading_back_does_not_overload_a_disk(self):
        for settings in ("disk 10ms\npublish 10/s to S\nrun for 3m",
                         "publish 300/s to S\nrun for 20s",
                         "nodes 1\ndisk 1s\npublish 100/s to S\npublish 9/s to T bytes=60000"):
            with self.subTest(settings):
                story = self.run_text(settings + "\nexpect no acknowledged message lost")
                self.assertRegex(story, r"all [1-9]\d+ were read back")

    def test_a_check_that_could_not_finish_says_so(self):
        story = self.run_text("""
            publish 10/s to S
            at 950ms wipe n1 and n2 for 1s
            run for 2s
            expect no acknowledged message lost""", status=1)
        self.assertRegex(story, r"\nUNKNOWN .*inconclusive: read 0 of 10 messages and none was")
        self.assertNotIn("FAILED", story)

    def test_five_nodes_ride_out_what_stalls_three(self):
        text = """
            nodes {0}
            publish 10/s to S replicas={0}
            at 1s crash a follower of S for 3s
            at 2s freeze a follower of S for 2s
            run for 6s
            expect latency below 500ms"""
        story = self.run_text(text.format(3), status=1)
        self.assertRegex(story, r"stall +S.* n\d crash, n\d paused")
        self.assertNotRegex(story, "cut off|could not reach|slow disk")
        self.run_text(text.format(5))

    def test_a_window_limits_the_reconstruction(self):
        text = self.sim("reconstruct", "lost-volume", "--from", "15s")
        self.assertIn("\nat 5s crash the leader of EVENTS for 3s\n", text)
        self.assertRegex(text, r"\npublish (19|20)/s to EVENTS replicas=3")
        self.assertNotIn("wipe", text)


if __name__ == "__main__":
    main()
