"""What the console's tests share: three servers, a Chromium, and a person's actions."""

import argparse
import contextlib
import os
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "mqtt"))
from brokers import TOOLS, BusClient, Rubus, sp
from browser import Browser

USERS = """no_auth_user: admin
authorization { users: [{user: admin, password: secret}, {user: guest, password: guest-secret,
  permissions {publish: ["$JS.API.STREAM.LIST"], subscribe: ["_INBOX.>", "public.>"]}},
  {user: reader, password: reader, permissions {publish: ["$JS.API.STREAM.LIST",
    "$JS.API.STREAM.NAMES", "$JS.API.STREAM.INFO.*", "$JS.API.STREAM.MSG.GET.*"]}}] }"""
POLICY = "policies: [{stream: EDITED, consumer: ruled, order_by: subject}]"
OPTIONS = argparse.Namespace()
TAB, ENTER, DOWN = "\ue004", "\ue007", "\ue015"
FOCUSED = "return (document.activeElement.name || document.activeElement.innerText).slice(0, 40)"
CLICK = """const found = [...document.querySelectorAll(arguments[1])].find(each =>
  each.textContent == arguments[0] && !each.closest('.stale')); found?.click(); return !!found"""
TYPE = """const input = document.querySelector(
  `:is(header, main:not(.stale)) [name="${arguments[0]}"]`);
  if (!input) return false; input.value = arguments[1];
  for (const kind of ['input', 'change']) input.dispatchEvent(new Event(kind, {bubbles: true}));
  return true"""

ROW = """return [...document.querySelectorAll('main:not(.stale) :is(td, td a)')].find(each =>
  each.textContent == arguments[0])?.closest('tr:not(:has([aria-busy]))')?.innerText"""


class ConsoleCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = Rubus(cls.enterClassContext(contextlib.ExitStack()), OPTIONS.server, 3,
                           top=USERS, jetstream=POLICY,
                           websocket="no_tls: true, console: true, console_hosts: own.test")
        cls.node = cls.broker.nodes[1]
        cls.browser = Browser(sp.free_port())
        cls.addClassCleanup(cls.browser.close)

    def setUp(self):
        self.client = self.enterContext(BusClient(self.broker.nodes[0].port)).sub("reply")
        self.browser.shape(1280, 800)
        self.browser.open("about:blank")
        self.browser.devtools("Storage.clearDataForOrigin", storageTypes="local_storage",
                              origin=f"http://127.0.0.1:{self.node.websocket}")
        self.browser.log()

    def store(self, subject, payload):
        self.assertIn(b'"seq"', self.client.pub(subject, payload, reply="reply").message().payload)

    def stream(self, name, **config):
        self.broker.api(f"STREAM.CREATE.{name}", {
            "name": name, "subjects": [f"{name.lower()}.>"], "num_replicas": 3, **config})

    def config(self, asset):
        return self.broker.api(f"{'CONSUMER' if '.' in asset else 'STREAM'}.INFO.{asset}")["config"]

    def consumer(self, stream, name, /, **config):
        self.broker.api(f"CONSUMER.CREATE.{stream}.{name}", {"stream_name": stream, "config": {
            "durable_name": name, "ack_policy": "explicit", **config}})

    def shell(self, command):
        return subprocess.check_output(["bash", "-ec", command], text=True, timeout=30, env={
            "PATH": f"{TOOLS}/bin:{os.environ['PATH']}", "HOME": str(self.broker.folder),
            "NATS_URL": f"nats://127.0.0.1:{self.node.port}"}, stderr=subprocess.STDOUT)

    def exported(self, *arguments):
        return subprocess.run(
            [OPTIONS.server, "stream", "export", *arguments, "-s", f"127.0.0.1:{self.node.port}"],
            capture_output=True, check=True, timeout=300).stdout

    def open(self, route, *texts):
        self.browser.open(f"http://127.0.0.1:{self.node.websocket}/console#/{route}")
        self.sees(*texts)

    def sees(self, *texts):
        self.browser.wait_for(str(texts), "return !document.querySelector('.stale') && arguments[0]"
                              ".every(each => document.body.innerText.includes(each))", texts,
                              deadline_s=3 * sp.DEADLINE_S)

    def plots(self, label):
        shown = ("const plot = document.querySelector('.graph'); "
                 "return plot?.ariaBusy == 'false' && plot.ariaLabel")
        try:
            self.browser.wait_for(label, shown + " == arguments[0]", f"Plot of {label} points",
                                  deadline_s=6 * sp.DEADLINE_S)
        except AssertionError as error:
            error.add_note(f"the finished plot: {self.browser.run(shown)}")
            raise

    def row(self, name):
        """The text of the table row that has a link or cell with this text."""
        return self.browser.wait_for(name, ROW, name)

    def value(self, name):
        return self.browser.run("return document.getElementsByName(arguments[0])[0].value", name)

    def log_in(self, user):
        self.open("login", "Inbox prefix")
        self.fill(user=user, password=user)
        self.click("Log in")
        self.sees(f"logged in as {user}")

    def click(self, text, within="main button, main a"):
        self.browser.wait_for(text, CLICK, text, within)

    def fill(self, **values):
        for name, value in values.items():
            self.browser.wait_for(name, TYPE, name, value)

    def tab_to(self, name):
        for _ in range(60):
            if self.browser.run(FOCUSED) == name:
                return
            self.browser.press(TAB)
        self.fail(f"the Tab key does not reach {name}")

    def downloaded(self, button, name):
        path = self.broker.folder / name
        self.browser.devtools("Browser.setDownloadBehavior", behavior="allow",
                              downloadPath=str(path.parent))
        self.click(button)
        # Chromium reserves the name with an empty file before it moves the download there.
        sp.wait_until(lambda: path.exists() and path.stat().st_size > 0, name, 12 * sp.DEADLINE_S)
        content = path.read_bytes()
        path.unlink()
        return content

    def look(self, name, whole=True):
        """Every view fits a phone, and breaks no rule of the page's policy."""
        for suffix, width, dark in (("-phone", 390, True), ("", 1280, False)):
            self.browser.shape(width, 800, dark=dark, phone=dark)
            self.browser.wait_for("no sideways scrolling",
                                  "return document.documentElement.scrollWidth == arguments[0]"
                                  " - (innerWidth - document.documentElement.clientWidth)", width)
            if OPTIONS.pictures:
                self.browser.picture(f"{OPTIONS.pictures}/{name}{suffix}.png", whole)
        self.assertEqual([each for each in self.browser.log() if each[0] == "SEVERE"], [])


def main(parser):
    parser.add_argument("--server", required=True, type=os.path.abspath)
    parser.add_argument("--pictures")
    _, rest = parser.parse_known_args(namespace=OPTIONS)
    unittest.main(argv=[sys.argv[0], "-v", *rest])
