"""The console in Chromium, against three servers.

Usage: console_test.py --server PATH [--pictures FOLDER] [TEST]...
"""

import argparse
import contextlib
import http.client
import json
import math
import os
import subprocess
import sys
import threading
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "mqtt"))
from brokers import TOOLS, BusClient, Rubus, sp
from browser import Browser

USERS = """no_auth_user: admin
authorization { users: [{user: admin, password: secret}, {user: guest, password: guest-secret,
  permissions {publish: ["$JS.API.STREAM.LIST"], subscribe: ["_INBOX.>", "public.>"]}}] }"""
TAB, ENTER, DOWN = "\ue004", "\ue007", "\ue015"
FOCUSED = "return (document.activeElement.name || document.activeElement.innerText).slice(0, 40)"
MARKUP = "<img/src=x/onerror=window.hit=1>"
CLICK = """const found = [...document.querySelectorAll(arguments[1])].find(each =>
  each.textContent == arguments[0] && !each.closest('.stale')); found?.click(); return !!found"""
TYPE = """const input = document.querySelector(`main:not(.stale) [name="${arguments[0]}"]`);
  if (!input) return false; input.value = arguments[1];
  for (const kind of ['input', 'change']) input.dispatchEvent(new Event(kind, {bubbles: true}));
  return true"""


class ConsoleCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = Rubus(cls.enterClassContext(contextlib.ExitStack()), OPTIONS.server, 3,
                           top=USERS,
                           websocket="no_tls: true, console: true, console_hosts: own.test")
        cls.node = cls.broker.nodes[1]
        cls.browser = Browser(sp.free_port())
        cls.addClassCleanup(cls.browser.close)

    def setUp(self):
        self.client = self.enterContext(BusClient(self.broker.nodes[0].port)).sub("reply")
        self.browser.shape(1280, 800)
        self.browser.open("about:blank")
        self.browser.log()

    def store(self, subject, payload):
        self.assertIn(b'"seq"', self.client.pub(subject, payload, reply="reply").message().payload)

    def stream(self, name, **config):
        self.broker.api(f"STREAM.CREATE.{name}", {
            "name": name, "subjects": [f"{name.lower()}.>"], "num_replicas": 3, **config})

    def shell(self, command):
        return subprocess.check_output(["bash", "-ec", command], text=True, timeout=30, env={
            "PATH": f"{TOOLS}/bin:{os.environ['PATH']}", "HOME": str(self.broker.folder),
            "NATS_URL": f"nats://127.0.0.1:{self.node.port}"}, stderr=subprocess.STDOUT)

    def open(self, route, *texts):
        self.browser.open(f"http://127.0.0.1:{self.node.websocket}/console#/{route}")
        self.sees(*texts)

    def sees(self, *texts):
        self.browser.wait_for(str(texts), "return !document.querySelector('.stale') && arguments[0]"
                              ".every(each => document.body.innerText.includes(each))", texts,
                              deadline_s=3 * sp.DEADLINE_S)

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
        sp.wait_until(path.exists, name)
        return path.read_bytes()

    def look(self, name):
        """Every view fits a phone, and breaks no rule of the page's policy."""
        for suffix, width, dark in (("-phone", 390, True), ("", 1280, False)):
            self.browser.shape(width, 800, dark=dark, phone=dark)
            self.browser.wait_for("no sideways scrolling",
                                  "return document.documentElement.scrollWidth == arguments[0]"
                                  " - (innerWidth - document.documentElement.clientWidth)", width)
            if OPTIONS.pictures:
                self.browser.picture(f"{OPTIONS.pictures}/{name}{suffix}.png")
        self.assertEqual([each for each in self.browser.log() if each[0] == "SEVERE"], [])


class Console(ConsoleCase):
    def test_live_tree_and_plot(self):
        self.stream("HOME")
        rooms = ("attic", "freezer", "hall", "kitchen", "living/%20room")
        for step in range(60):
            for at, room in enumerate(rooms):
                self.store(f"home.{room}.climate", json.dumps({
                    "celsius": round(19 + at + math.sin(step / 9) + math.sin(step) / 9, 1),
                    "humidity": 40 + at + step % 3}))
            if OPTIONS.pictures:  # gives the plot a time axis
                threading.Event().wait(0.5)
        self.open("live?filter=home.%3E&subject=home.hall.climate", "History from HOME",
                  "kitchen", '"humidity"')
        points = "return document.querySelector('.graph').ariaLabel == 'Plot of celsius, %d points'"
        self.browser.wait_for("the history", points % 60)
        self.store("home.hall.climate", '{"celsius": 21.5, "humidity": 44}')
        self.browser.wait_for("a live point", points % 61)
        self.fill(naming="MQTT topics")
        self.sees("living room", "/s")
        self.look("console")
        self.fill(filter="home/living room/#")
        self.click("Watch")
        self.sees("Choose a subject", "living room")
        self.assertNotIn("kitchen", self.browser.text("main"))

    def test_the_keyboard_keeps_its_place(self):
        self.stream("KEYS")
        for value in "12":
            self.store("keys.a", value)
        self.open("streams/KEYS", "keys.a")
        self.tab_to("1")
        self.browser.press(ENTER, TAB)
        self.assertEqual(self.browser.run(FOCUSED), "Plot")
        self.browser.press(ENTER)
        self.sees("History from KEYS")
        self.tab_to("range")
        self.browser.press(DOWN)
        self.browser.wait_for("the focus", "return location.hash.includes('30+days') && "
                              "!document.querySelector('.stale') && document.activeElement.name")
        self.assertEqual(self.browser.run(FOCUSED), "range")
        self.open("streams/KEYS", "keys.a")
        self.tab_to("Delete")
        self.browser.press(ENTER)
        self.sees("This removes KEYS")
        self.assertEqual(self.browser.run(FOCUSED), "Cancel")
        self.browser.run("history.back()")
        self.browser.wait_for("the dialog to close", "return !document.querySelector('dialog')")

    def test_browsing_disturbs_no_work_queue_and_text_stays_text(self):
        self.stream("QUEUE", retention="workqueue")
        for subject, payload in (("a", '{"id":12345678901234567890}'), ("b", "=1+1"),
                                 (MARKUP[:-1], MARKUP), ("c", b"\x00\xff")):
            self.store(f"queue.{subject}", payload)
        self.open("streams/QUEUE", MARKUP, "00 ff", "No consumers")
        self.click("1")
        self.sees('"id": 12345678901234567890')
        self.look("stream")
        rows = self.downloaded("Export CSV", "QUEUE.csv").decode().splitlines()
        self.assertEqual((len(rows), rows[2][-7:], rows[4][-15:]),
                         (5, "\"'=1+1\"", '"base64","AP8="'))
        self.open("streams/QUEUE?subject=queue.b&time=2020-01-01T00:00", "=1+1")
        self.assertEqual(len(self.downloaded("Export JSON", "QUEUE.jsonl").splitlines()), 1)
        state = self.broker.api("STREAM.INFO.QUEUE")["state"]
        self.assertEqual((state["messages"], state["consumer_count"]), (4, 0))
        self.assertIsNone(self.browser.run("return window.hit"))
        self.assertEqual(self.browser.run(
            "try { document.body.innerHTML = '<b>' } catch (error) { return error.name }"),
            "TypeError")

    def test_publish_and_request(self):
        self.client.sub("echo", "2").sync()
        self.broker.propagate(self.broker.nodes[0])
        self.open("publish")
        self.fill(subject="echo", headers="Unit: C", payload="it's $HOME {{Count}}")
        self.click("Publish")
        self.sees("Published to echo")
        self.shell(self.browser.text(".command"))
        for _ in range(2):
            message = self.client.message()
            self.assertEqual((message.payload, b"Unit: C" in message.headers),
                             (b"it's $HOME {{Count}}", True))
        self.click("Request")
        self.client.pub(self.client.message().reply, "an answer").sync()
        self.sees("an answer")
        self.look("publish")

    def test_keys_and_objects(self):
        content = os.urandom(300_000)
        (self.broker.folder / "source").write_bytes(content)
        self.shell("nats kv add cfg --history 5; nats kv put cfg mode first; nats object add files;"
                   f"nats object put files {self.broker.folder}/source --name fw.bin --no-progress")
        self.open("buckets", "cfg", "files")
        self.click("cfg")
        self.click("mode")
        self.sees("History")
        self.fill(value="second")
        self.click("Save")
        self.sees("Stored revision 2", "first", "second")
        self.assertEqual(self.shell("nats kv get cfg mode --raw"), "second")
        self.look("keys")
        self.shell("nats kv put cfg mode third")
        self.click("Save")
        self.sees("mode has changed since you opened it")
        self.shell("printf '\\xff\\x00' | nats kv put cfg blob >/dev/null")
        self.open("kv/cfg?key=blob", "ff 00")
        self.click("Save")
        self.sees("This replaces the binary value")
        self.click("Cancel", "dialog button")
        self.assertEqual(self.shell("nats kv get cfg blob --raw | wc -c").strip(), "2")
        self.open("objects/files", "fw.bin")
        self.assertEqual(self.downloaded("Download", "fw.bin"), content)

    def test_forms_match_their_commands_and_removals_ask_first(self):
        self.open("edit-stream")
        self.fill(name="FORM", subjects="form.>", max_age="30d", num_replicas="3", max_bytes="3M")
        self.look("form")
        command = self.browser.text(".command")
        self.click("Save")
        self.sees("Stream FORM")
        self.shell(command.replace("FORM", "TWIN").replace("form", "twin"))
        for name in ("FORM", "TWIN"):
            config = self.broker.api(f"STREAM.INFO.{name}")["config"]
            self.assertEqual((config["max_age"], config["num_replicas"], config["max_bytes"]),
                             (30 * 864 * 10**11, 3, 3 << 20))
        self.click("New consumer")
        self.fill(**{"max_deliver": "3", "name": "C", "rubus.order_by": "2,3"})
        self.shell(self.browser.text(".command").replace("FORM", "TWIN"))
        self.click("Save")
        self.sees("in order by 2,3")
        self.assertEqual(self.broker.api("CONSUMER.INFO.TWIN.C")["rubus_settings"]["order_by"],
                         "2,3")
        self.click("Edit")
        self.fill(**{"rubus.order_by": ""})
        self.shell(self.browser.text(".command").replace("FORM", "TWIN"))
        self.assertNotIn("rubus_settings", self.broker.api("CONSUMER.INFO.TWIN.C"))
        for text in "abc":
            self.store("form.x", text)
        self.open("edit-stream/FORM", "Edit stream")
        self.fill(max_msgs="2")
        self.click("Save")
        self.sees("FORM holds 3 messages")
        self.click("Lower the limits", "dialog button")
        for answer, left in (("Cancel", 2), ("Purge", 0)):
            self.click("Purge")
            self.sees("This removes 2 messages")
            self.click(answer, "dialog button")
            sp.wait_until(lambda left=left: self.broker.api("STREAM.INFO.FORM")["state"]["messages"]
                          == left, answer)
        self.sees("Removed 2 messages")
        self.click("Delete")
        self.click("Delete", "dialog button")
        self.sees("New stream", "TWIN")
        self.assertNotIn("FORM", self.broker.api("STREAM.NAMES")["streams"])
        self.look("streams")

    def test_a_lagging_consumer(self):
        self.stream("JOBS")
        self.stream("DEAD")
        for key in "abb":
            self.store(f"jobs.{key}", f"job of {key}")
        self.shell("nats consumer add JOBS C --pull --wait 1h --defaults --metadata rubus.order_by="
                   "subject --metadata rubus.dead_letter=dead.jobs; nats consumer next JOBS C "
                   "--term; nats consumer next JOBS C --no-ack")
        sp.wait_until(lambda: self.broker.api("STREAM.INFO.DEAD")["state"]["messages"], "a letter")
        self.client.pub("$JS.API.CONSUMER.MSG.NEXT.JOBS.C", '{"no_wait":true}', reply="reply")
        self.client.message()
        self.open("consumers/JOBS/C", "1 blocked key", "jobs.b", "job of a", "terminated")
        self.look("consumer")
        self.click("Redrive")
        self.click("Redrive", "dialog button")
        self.sees("Redrove 1 message", "None.")
        self.assertIn("job of a", self.shell("nats consumer next JOBS C"))
        self.click("Pause")
        self.shell(self.browser.text("dialog .command"))
        self.click("Cancel", "dialog button")
        self.open("consumers/JOBS/C?again", "It is paused")
        self.click("Resume")
        self.click("Resume", "dialog button")
        self.click("Pause")
        self.click("Pause", "dialog button")
        self.sees("It is paused")
        self.click("Reset")
        self.click("Reset", "dialog button")
        sp.wait_until(lambda: self.broker.api("CONSUMER.INFO.JOBS.C")["num_ack_pending"] == 0,
                      "the reset")

    def test_a_restricted_user_and_a_server_that_dies(self):
        self.open("login", "Inbox prefix")
        self.fill(user="guest", password="wrong")
        self.click("Log in")
        self.sees("Login failed")
        self.fill(password="guest-secret")
        self.click("Log in")
        self.sees("logged in as guest", "Enter a filter that your user may")
        self.open("publish", "Payload")
        self.fill(subject="private")
        self.click("Publish")
        self.sees("Permissions Violation for Publish")
        self.open("live?filter=public.%3E", "No messages yet")
        self.node.kill()
        self.sees("Reconnecting")
        self.broker.start()
        self.sees("Connected")
        sp.wait_until(lambda: self.client.pub("public.x", "back again").sync() and
                      "back again" in self.browser.text("main"), "messages after the restart")
        self.assertNotIn("secret", self.browser.run(
            "return location.href + JSON.stringify([localStorage, sessionStorage])"))
        self.click("Log out", "header button")
        self.sees("Log in")
        self.assertNotIn("guest", self.browser.text("header"))

    def test_a_flood_is_sampled(self):
        self.open("live?filter=flood.%3E", "No messages yet")
        is_over = threading.Event()

        def flood():
            for first in range(0, 10**9, 2000):
                self.client.send("".join(f"PUB flood.{each % 100_000} 2\r\n42\r\n"
                                         for each in range(first, first + 2000)))
                self.client.sync()
                if is_over.wait(0.02):
                    return
        thread = threading.Thread(target=flood)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(is_over.set)
        self.sees("This is a sample", "below")
        self.assertEqual([each.server.get_json("/varz")["slow_consumers"]
                          for each in self.broker.nodes], [0, 0, 0])

    def test_other_sites_are_refused(self):
        def status(port, host, path="/", **headers):
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port)) as connection:
                connection.request("GET", path, headers={"Host": f"{host}:{port}", **headers})
                return connection.getresponse().status
        port, monitor = self.node.websocket, self.node.monitor
        upgrade = {"Upgrade": "websocket", "Connection": "Upgrade", "Sec-WebSocket-Version": "13",
                   "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ=="}
        for host, origin, expected in (
                ("localhost", f"http://localhost:{port}", 101), ("localhost", "null", 403),
                ("own.test", f"https://own.test:{port}", 101),
                ("localhost", "http://localhost:1", 403), ("127.0.0.1", "http://other.test", 403),
                ("rebound.test", f"http://rebound.test:{port}", 403)):
            self.assertEqual(status(port, host, Origin=origin, **upgrade), expected, origin)
        self.assertEqual([status(each, host) for each in (port, monitor)
                          for host in ("[::1]", "rebound.test")], [200, 403, 200, 403])
        self.assertEqual(status(monitor, "localhost", "/connz", Origin="http://other.test"), 403)
        metrics = sp.free_port()
        with contextlib.ExitStack() as cleanup:
            Rubus(cleanup, OPTIONS.server, top=f'prometheus {{ listen: "127.0.0.1:{metrics}" }}',
                  websocket="no_tls: true, console: true")
            self.assertEqual(status(metrics, "scraped.test", "/metrics"), 200)
        self.open("live", "Live subjects")
        self.click("Dashboard", "nav a")
        self.sees("Connections")
        self.click("Buckets", "nav a")
        self.sees("Object stores")


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("--server", required=True)
    parser.add_argument("--pictures")
    OPTIONS, rest = parser.parse_known_args()
    unittest.main(argv=[sys.argv[0], "-v", *rest])
