"""The console's plots, first page and exports against the stored readings of a home.

Usage: sensors_test.py --server PATH [--days N] [--within SECONDS] [--pictures FOLDER] [TEST]...
With --days 30 the stream has a million readings of 25 sensors. --within limits the time that the
whole history of one sensor may take to appear; use it on an idle machine.
"""

import argparse
import csv
import datetime
import itertools
import json
import re
import socket
import urllib.parse

from console_case import OPTIONS, BusClient, ConsoleCase, main, sp
from raw_client import RawClient
from readings import ROOMS, Readings

RETAINED = {
    "zigbee2mqtt/Küche/Tür 1.OG": '{"battery":97,"contact":true}',
    "zigbee2mqtt/Living room/lamp": '{"state":"ON","brightness":180}',
    "zigbee2mqtt/bridge/state": '{"state":"online"}',
    "tele/boiler/LWT": "Offline", "esphome/porch/lux/state": "412"}
# For each pixel column of the first plot, whether its line reaches the upper half, and whether
# it is there at all. Text and grid are grey.
PIXELS = """const canvas = document.querySelector('.graph canvas'), {width, height} = canvas;
  const {data} = canvas.getContext('2d').getImageData(0, 0, width, height);
  const tops = Array(width).fill(Infinity);
  let bottom = 0;
  for (let at = 0; at < data.length; at += 4) {
    if (data[at + 3] < 100 || data[at] - data[at + 1] < 100) continue;
    bottom = Math.floor(at / 4 / width);
    tops[at / 4 % width] = Math.min(tops[at / 4 % width], bottom);
  }
  const middle = (Math.min(...tops) + bottom) / 2;
  return [tops.map(top => top < middle), tops.map(top => top < Infinity)]"""
LABELS = """window.labels = {};
  const {prototype} = CanvasRenderingContext2D, {fillText} = prototype;
  prototype.fillText = function (text, x, y) {
    const size = this.measureText(text);
    labels[text] = x >= size.actualBoundingBoxLeft &&
      x + size.actualBoundingBoxRight <= this.canvas.width;
    fillText.call(this, text, x, y);
  }"""
STOPWATCH = """const began = performance.now(), label = arguments[1];
  location.hash = arguments[0];
  window.shares = new Set();
  const timer = setInterval(() => {
    const plot = document.querySelector('.graph');
    shares.add(document.querySelector('progress')?.value);
    if (plot?.ariaBusy != 'false' || plot.ariaLabel != label) return;
    window.took = (performance.now() - began) / 1000;
    clearInterval(timer);
  }, 10)"""


def runs(truths):
    return sum(is_true for is_true, _ in itertools.groupby(truths))


def iso(second):
    return datetime.datetime.fromtimestamp(second, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def overview(**plot):
    return "overview?" + urllib.parse.urlencode({"plot": urllib.parse.urlencode(plot)})


class Sensors(ConsoleCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.readings = Readings(OPTIONS.days, ROOMS if OPTIONS.days >= 30 else ROOMS[5:8])
        with BusClient(cls.node.port).sub("reply") as client:
            cls.readings.restore(client, "HOME", allow_direct=True)
        # An election would end a restore, so the replicas come afterwards.
        config = cls.broker.api("STREAM.INFO.HOME")["config"]
        cls.broker.api("STREAM.UPDATE.HOME", {**config, "num_replicas": 3})
        sp.wait_until(lambda: [each["current"] for each in cls.broker.api("STREAM.INFO.HOME")
                               ["cluster"].get("replicas", [])] == [True, True], "replicas", 300)
        device = cls.device(cls.addClassCleanup)
        for topic, payload in RETAINED.items():
            device.publish(topic, payload, retain=True)

    @classmethod
    def device(cls, add_cleanup):
        connection = socket.create_connection(("127.0.0.1", cls.broker.nodes[0].mqtt), 60)
        add_cleanup(connection.close)
        client = RawClient(connection, 5).send_connect("")
        assert client.expect(2).code == 0
        return client

    def plot_all(self, subject, field):
        self.open(overview(subject=subject, range="All"))
        self.plots(f"{field}, {len(self.readings.of[subject]):,}")
        return self.browser.run(PIXELS)

    def test_every_extreme_and_every_outage_is_drawn(self):
        high, present = self.plot_all("home.freezer", "celsius")
        self.assertEqual((runs(high), runs(present)), (14, 1))
        self.sees("min -18.6 · max 4")
        self.assertEqual(runs(self.plot_all("home.kettle", "watts")[0]), 6 * OPTIONS.days)
        self.assertEqual(runs(self.plot_all("home.pump", "value")[0]), 4 * OPTIONS.days)
        self.assertEqual(runs(self.plot_all("home.fridge", "temperature_C")[1]), 1)
        present = self.plot_all("home.garden", "celsius")[1]
        first, gap, second = [len(list(each)) for _, each in itertools.groupby(present)][1:4]
        self.assertAlmostEqual(gap / (first + gap + second), 1 / 6, delta=0.01)
        self.look("gap")

    def test_a_history_appears_in_time_with_and_without_direct_gets(self):
        label = f"Plot of celsius, {len(self.readings.of['home.freezer']):,} points"
        times = []
        for user, gets in (("admin", "direct"), ("reader", "single")):
            self.open("publish", "Payload")
            if user == "reader":
                self.log_in(user)
            self.browser.run("window.took = 0;" + STOPWATCH,
                             "#/live?subject=home.freezer&range=All", label)
            took = self.browser.wait_for(label, "return window.took", deadline_s=120)
            print(f"\n{label} in {took:.2f} s with {gets} gets")
            self.assertTrue(self.browser.run("return [...shares].some(at => at > 0 && at < 1)"))
            times.append(took)
        if OPTIONS.within:
            self.assertLess(max(times), OPTIONS.within)
        self.assertEqual(self.broker.api("STREAM.INFO.HOME")["state"]["consumer_count"], 0)

    def test_axis_labels_are_whole(self):
        self.addCleanup(self.browser.before_pages(LABELS))
        self.plot_all("home.meter", "value")
        self.browser.run("window.labels = {}")
        self.browser.shape(900, 800)
        labels = self.browser.wait_for("labels", "return Object.keys(labels).length && labels")
        self.assertTrue(any(re.fullmatch(r"12,\d{3},\d{3}", each) for each in labels), labels)
        self.assertTrue(all(labels.values()), labels)
        for value in ("20", "-3.4028235e38"):  # what a Modbus sensor reports when it fails
            self.store("home.broken", value)
        self.addCleanup(self.broker.api, "STREAM.PURGE.HOME", {"filter": "home.broken"})
        self.open(overview(subject="home.broken"), "min -3.4028235E38")
        self.browser.wait_for("a label", "return labels['-2E38']")

    def test_a_zoom_fetches_detail_and_stays_and_a_reconnect_fills_in(self):
        self.plot_all("home.hall.climate", "celsius")
        box = self.browser.run("return document.querySelector('.u-over').getBoundingClientRect()")
        self.browser.drag(*((box["x"] + box["width"] * at, box["y"] + 50) for at in (0.5, 0.52)))
        address = self.browser.wait_for("a zoom", "return location.hash.includes('from') && "
                                        "location.hash")
        plot = dict(urllib.parse.parse_qsl(urllib.parse.parse_qsl(address.split("?")[1])[0][1]))
        begin, end = (datetime.datetime.fromisoformat(plot[each]).timestamp()
                      for each in ("from", "to"))
        self.assertAlmostEqual((end - begin) / 86400 / OPTIONS.days, 0.02, delta=0.003)
        inside = sum(begin <= second <= end for second, _ in self.readings.of[plot["subject"]])
        self.plots(f"celsius, {inside:,}")
        self.store("home.hall.climate", '{"celsius":30,"humidity":40}')
        self.browser.wait_for("the reading",
                              "return /last seen \\d s/.test(document.body.innerText)")
        self.plots(f"celsius, {inside:,}")
        self.open("live?subject=home.new", "History from HOME")
        self.store("home.new", "1")
        self.plots("value, 1")
        self.addCleanup(self.broker.api, "STREAM.DELETE.QUEUE")
        self.stream("QUEUE", retention="workqueue")  # its plot relies on live messages
        self.store("queue.new", "1")
        self.fill(**{"with": "queue.new"})
        self.click("Add")
        self.plots("value and value, 2")
        self.addCleanup(self.broker.start)
        self.node.kill()
        self.sees("Reconnecting")
        for stream in ("HOME", "QUEUE"):
            self.broker.api(f"STREAM.INFO.{stream}")
            for value in range(17):
                self.store(f"{stream.lower()}.new", str(value))
        self.broker.start()
        self.plots("value and value, 36")

    def test_the_first_page_shows_every_sensor_with_its_age(self):
        self.open("live", "Tür 1.OG", "living room/climate", "412")
        self.assertRegex(self.row("esphome/porch/lux/state"), r"retained\s+412\s+\d+ (s|min)")
        self.assertRegex(self.row("greenhouse"), r"silent (7 h|3 d)")
        self.assertIn("silent", self.row("tele/boiler/LWT"))
        self.fill(search="KÜCHE")
        self.click("zigbee2mqtt/Küche/Tür 1.OG")
        self.sees('"contact": true', "retained", "Clear retained")
        self.plots("contact, 1")
        self.assertNotIn("Nmqtt", self.browser.text("main"))
        self.assertNotIn("greenhouse", self.browser.text(".tree"))
        self.fill(search="")
        self.click("greenhouse")
        self.sees("History from HOME", "last seen")
        self.fill(range="1 hour")
        self.sees("No readings in this range")
        self.fill(range="Custom")
        self.fill(**{"from": iso(self.readings.began)[:-1],
                     "to": iso(self.readings.began + 599)[:-1]})
        self.click("Show")
        self.plots("celsius, 10")
        self.look("silent")
        self.store("home.freezer", self.readings.of["home.freezer"][-1][1])
        self.readings.of["home.freezer"].append(self.readings.of["home.freezer"][-1])
        self.open("live?subject=home.freezer&range=30+days&with=home.cellar.climate+celsius"
                  if OPTIONS.days >= 30 else "live?subject=home.freezer")
        self.browser.wait_for("the plot", "return document.querySelector('.graph')?.ariaBusy == "
                              "'false' && document.body.innerText.includes('home/freezer')",
                              deadline_s=60)
        self.look("console", whole=False)  # the README's picture

    def test_series_share_a_plot_and_the_address_keeps_the_overview(self):
        self.open("overview", "No plots yet")
        self.open("live?subject=home.garden&range=All", "History from HOME")
        total = len(self.readings.of["home.garden"])
        self.plots(f"celsius, {total:,}")
        for name in ("home/kitchen/climate", "home/pump"):
            self.fill(**{"with": name})
            self.click("Add")
            total += len(self.readings.of[name.replace("/", ".")])
        self.plots(f"celsius and celsius and value, {total:,}")
        self.click("Pin to overview")
        self.click("kettle")
        self.sees("max 2,000")
        self.click("Pin to overview")
        self.click("Overview", "nav a")
        self.sees("Unpin")
        address = self.browser.run("return location.hash.slice(2)")
        self.setUp()
        self.open(address, "home/garden, home/kitchen/climate, home/pump", "max 2,000")
        self.plots(f"celsius and celsius and value, {total:,}")
        self.look("overview")
        self.click("Unpin")
        self.browser.wait_for("one plot", "return document.querySelectorAll('.graph').length == 1 "
                              "&& !location.hash.includes('garden')")

    def test_topics_are_published_with_qos_and_retain_and_cleared(self):
        topic = "zigbee2mqtt/Living room/v1.2/set"
        device = self.device(self.addCleanup).subscribe(topic, 2 | 8)  # 8: retain as published
        self.open("publish", "Payload")
        self.fill(subject=topic, payload="ON")
        self.click("Retain", "label")
        for qos in (0, 1, 2):
            self.fill(qos=str(qos))
            self.click("Publish")
            device.message(topic=topic, payload=b"ON", qos=qos, retain=True)
            self.sees("Published to" if qos else "Sent to")
        self.look("publish-mqtt")
        self.open("streams/%24MQTT_state", topic, "412")
        self.open("live?filter=zigbee2mqtt.%3E")
        self.click("v1.2/set")
        self.click("Clear retained")
        self.click("Clear", "dialog button")
        device.message(topic=topic, payload=b"")
        self.sees("(cleared)")
        subjects = self.broker.api("STREAM.INFO.$MQTT_state", {"subjects_filter": "retained.>"})
        self.assertEqual(len(subjects["state"]["subjects"]), len(RETAINED))
        self.log_in("reader")
        self.open("publish", "Payload")
        self.fill(subject=topic, payload="OFF")
        self.click("Publish")
        self.sees("refused the MQTT publish: not authorized")

    def test_a_search_pages_both_ways_and_exports_all_of_it(self):
        stored = self.readings.of["home.garden"]
        times = "return [...document.querySelectorAll('main:not(.stale) td.minor')].map(each => " \
                "each.textContent.replace(' ', 'T') + 'Z').join() == arguments[0]"

        def shows(readings):
            self.browser.wait_for("a page", times, ",".join(iso(each) for each, _ in readings))
        self.open("streams/HOME", "Export CSV")
        self.fill(subject="home/garden")
        self.click("Show")
        shows(stored[-25:])
        self.click("Earlier")
        shows(stored[-50:-25])
        self.click("Oldest")
        shows(stored[:25])
        self.click("Newest")
        shows(stored[-25:])
        table = self.downloaded("Export CSV", "HOME.csv")
        self.assertEqual([(each["time"], each["payload"], float(each["celsius"]), each["rain"])
                          for each in csv.DictReader(table.decode().splitlines())],
                         [(iso(second), text, json.loads(text)["celsius"], text.split(":")[2][:-1])
                          for second, text in stored])
        self.assertEqual(self.exported("HOME", "--topic", "home/garden"), table)
        outage = OPTIONS.days * 1440 // 3
        since, until = iso(stored[5][0]), iso(stored[outage + 10][0])
        self.fill(time=since[:-1], until=until[:-1])
        self.click("Show")
        shows(stored[5:30])
        self.click("Newest")
        shows(stored[outage - 15:outage + 10])
        self.look("search")
        lines = self.downloaded("Export JSON", "HOME.jsonl").splitlines()
        self.assertEqual([json.loads(each)["payload"] for each in lines],
                         [text for _, text in stored[5:outage + 10]])
        self.assertEqual(self.exported(  # the reader may not use direct gets
            "HOME", "--subject=home.garden", "--format=jsonl", "--since", since, "--until", until,
            "--user=reader", "--password=reader").splitlines(), lines)
        self.fill(time="2100-01-01T00:00", until="")
        self.click("Show")
        self.sees("No messages here")

    def test_a_copy_does_not_make_a_silent_sensor_look_alive(self):
        self.addCleanup(self.broker.api, "STREAM.DELETE.ARCHIVE")
        self.stream("ARCHIVE", sources=[{
            "name": "HOME", "filter_subject": "home.greenhouse",
            "opt_start_time": iso(self.readings.of["home.greenhouse"][-5][0])}])
        sp.wait_until(lambda: self.broker.api("STREAM.INFO.ARCHIVE")["state"]["messages"] == 5,
                      "the copies")
        self.store("archive.own", "only in the archive")
        self.open("live", "only in the archive", "greenhouse")
        self.assertRegex(self.row("greenhouse"), r"silent (7 h|3 d)")

    def test_times_are_local_and_an_hour_that_occurs_twice_is_kept(self):
        self.addCleanup(self.browser.devtools, "Emulation.setTimezoneOverride", timezoneId="")
        self.browser.devtools("Emulation.setTimezoneOverride", timezoneId="Europe/Berlin")
        for route, begin, end in (("live?subject=home.pump", "from", "to"),
                                  ("streams/HOME?subject=home.pump", "time", "until")):
            self.open(f"{route}&{begin}=2025-10-26T01:30:00Z", "home/pump", "in Europe/Berlin")
            self.assertEqual(self.value(begin), "2025-10-26T02:30")
            self.fill(**{end: "2025-10-26T04:00"})
            self.click("Show")
            query = urllib.parse.parse_qs(self.browser.run("return location.hash.split('?')[1]"))
            self.assertEqual(query[begin] + query[end],
                             ["2025-10-26T01:30:00.000Z", "2025-10-26T03:00:00.000Z"])

    def test_pins_of_another_tab_are_kept(self):
        self.open("live?subject=home.pump", "History from HOME")
        self.browser.run("""localStorage['rubus.overview'] = 'subject=home.meter';
            dispatchEvent(new StorageEvent('storage', {key: 'rubus.overview'}))""")
        self.click("Pin to overview")
        self.click("Overview", "nav a")
        self.sees("Unpin", "home/meter", "home/pump")


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("--days", type=int, default=3)
    parser.add_argument("--within", type=float)
    main(parser)
