"""The timeline page in headless Chromium."""

import json

from incident_case import IncidentCase, main, sp

sp.PORT_FIRST, sp.PORT_LAST = 27500, 27599

SCENARIO = """scenario 2
nodes pi1 pi2 pi3
publish 10/s to EVENTS
publish 5/s to ORDERS
at 2s crash the leader of EVENTS for 3s
at 3s freeze a follower of EVENTS for 1s
run for 8s
expect publishing resumes within 100ms
"""
MARKUP = "</script><img src=x><!--@script@\x1b[2J"


class Page(IncidentCase):
    def open(self, *arguments, status=0):
        story = self.sim("timeline", *arguments, status=status)
        self.page.open(self.path("timeline.html").as_uri())
        self.assertEqual(self.page.log(), [])
        self.assertEqual(self.page.run("return performance.getEntriesByType('resource')"), [])
        return story

    def texts(self, selector):
        return self.page.run("return [...document.querySelectorAll(arguments[0])]"
                             ".map(node => node.textContent)", selector)

    def click(self, selector, drag=0):
        x, y = self.page.run(
            "const node = document.querySelector(arguments[0]);"
            "node.scrollIntoView({block: 'center'}); const box = node.getBoundingClientRect();"
            "return [box.x + box.width / 2, box.y + box.height / 2]", selector)
        for kind, at in (("mousePressed", x), ("mouseMoved", x + drag),
                         ("mouseReleased", x + drag)):
            self.page.devtools("Input.dispatchMouseEvent", type=kind, x=at, y=y, button="left",
                               clickCount=1)

    def view(self):
        words = self.page.text("#range").split()
        return float(words[0]), float(words[3])

    def check_scenario(self):
        self.open(self.workspace.file("test.scn", SCENARIO), status=1)
        self.assertEqual(self.texts("text.lane")[:3], ["pi1", "pi2", "pi3"])
        for shape in (".inject", ".stall", ".leadership", ".down", ".latency", "circle", ".event"):
            self.assertTrue(self.texts("#chart " + shape), shape)
        self.click("rect.down")
        self.assertIn("ended without a shutdown and was down for 3s", self.page.text("#detail"))
        self.click("rect.violation")
        self.assertIn("expect publishing resumes within 100ms", self.page.text("#detail"))

        _, end = self.view()
        self.click("#zoom-in")
        self.assertAlmostEqual(self.view()[0], end / 4, places=2)
        self.click("#chart", drag=100)
        self.assertLess(self.view()[0], end / 4 - 0.2)
        self.click("#reset")
        self.assertEqual(self.view(), (0, end))

        self.assertIn("EVENTS, term", self.page.text("#chart"))
        self.page.run("const list = document.getElementById('stream'); list.value = 'ORDERS';"
                      "list.dispatchEvent(new Event('change'))")
        self.assertIn("ORDERS, term", self.page.text("#chart"))
        self.assertNotIn("EVENTS, term", self.page.text("#chart"))
        self.assertEqual(self.page.log(), [])

    def check_seeds(self):
        self.open("--seed", 3, "--streams", "--nodes", 3, "--rounds", 1)
        self.assertTrue(self.texts("rect.leadership") and self.texts("rect.latency"))
        self.open("--seed", 3, "--clusters", "--nodes", 2, "--rounds", 1, "--canary", "duplicate",
                  status=1)
        self.assertEqual(len(self.texts("rect.violation")), 1)

    def check_names_stay_text(self):
        event = {"kind": "commit_stalled", "stream": MARKUP, "duration_us": 1_000_000}
        self.path("odd.json").write_text(json.dumps(
            {"incident_format": 1, "nodes": [{"name": MARKUP, "events": [event]}]}))
        self.assertNotIn("\x1b", self.open("odd.json"))
        self.assertEqual(self.texts("text.lane")[0], MARKUP)
        self.assertEqual(self.texts("img"), [])

    def test_page(self):
        self.page = self.browser()  # one for all: it is slow to start
        for check in (self.check_scenario, self.check_seeds, self.check_names_stay_text):
            with self.subTest(check.__name__):
                check()


if __name__ == "__main__":
    main()
