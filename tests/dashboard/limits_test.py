"""The console with bursts, large buckets, bad links and edits that remove data.

Usage: limits_test.py --server PATH [TEST]...
"""

import argparse
import json

from console_case import ConsoleCase, main, sp

# A link inside the page. Once the page has sent `link.trigger`, it calls `link.react`. While
# `link.isSlow`, a socket receives one byte every 5 ms. Timers run `link.speed` times as fast.
LINK = """window.link = {speed: 1};
const repeat = setInterval;
for (const name of ['setTimeout', 'setInterval']) {
  const start = window[name];
  window[name] = (action, ms = 0) => start(action, ms / link.speed);
}
window.WebSocket = class extends WebSocket {
  constructor(url) {
    super(url);
    let held = [];
    this.addEventListener('message', event => {
      if (link.isDown) this.close();
      else if (!event.isTrusted || !(link.isSlow || held.length)) return;
      else held = held.concat([...new Uint8Array(event.data)]);
      event.stopImmediatePropagation();
    });
    repeat(() => held.length && this.dispatchEvent(new MessageEvent('message',
      {data: new Uint8Array(held.splice(0, link.isSlow ? 1 : Infinity)).buffer})), 5);
  }
  send(data) {
    if (link.trigger && new TextDecoder().decode(data).includes(link.trigger)) {
      link.trigger = '';
      link.react();
    }
    super.send(data);
  }
}"""


class Limits(ConsoleCase):
    def burst(self, messages):
        self.client.send("".join(f"PUB {subject} {len(text)}\r\n{text}\r\n"
                                 for subject, text in messages))
        self.client.sync()

    def count(self, stream):
        return self.broker.api(f"STREAM.INFO.{stream}")["state"]["messages"]

    def test_live_rereads_stored_values_after_a_burst(self):
        self.stream("DOORS")
        self.store("doors.0", "closed")
        self.open("live?filter=doors.%3E&subject=doors.0", "History from DOORS")
        self.broker.propagate(self.node)
        self.burst([("doors.0", "closed")] * 3000 + [(f"doors.{n}", "ajar") for n in range(100)])
        self.browser.wait_for("the last values", "return document.querySelector('.tree')"
                              ".innerText.match(/ajar/g)?.length == 100")
        sp.wait_until(lambda: self.browser.text(".payload") == "ajar", "the last message")
        # The values may have arrived live, before the console has read them again.
        sp.wait_until(lambda: "out of date" not in self.browser.text("main"), "the warning's end")

    def test_live_warns_until_an_unstored_value_is_current(self):
        self.open("live?filter=loose.%3E", "No messages yet")
        self.broker.propagate(self.node)
        self.burst([("loose.a", "closed")] * 3000)
        self.sees("1 value may be out of date")
        sp.wait_until(lambda: self.client.pub("loose.a", "ajar").sync() and
                      "out of date" not in self.browser.text("main"), "the warning's end")

    def test_a_name_keeps_its_byte_order_mark(self):
        self.open("live?filter=*.marked", "No messages yet")
        self.broker.propagate(self.node)
        self.client.pub("\ufeffa.marked", "1").sync()
        self.row("\ufeffa.marked")

    def test_emptied_replicas_ask_first(self):
        self.stream("COPIES")
        self.open("edit-stream/COPIES")
        self.fill(num_replicas="")
        self.assertIn("--replicas=1", self.browser.text(".command"))
        self.click("Save")
        self.click("Cancel", "dialog button")
        self.assertEqual(self.config("COPIES")["num_replicas"], 3)

    def test_a_filter_on_an_interest_stream_asks_first(self):
        self.stream("WANTED", retention="interest")
        self.consumer("WANTED", "C", filter_subject="wanted.orders")
        self.store("wanted.orders", "1")
        self.open("edit-consumer/WANTED/C")
        self.fill(filter_subjects="wanted.order")
        for answer, subject in (("Cancel", "wanted.orders"), ("Change the filter", "wanted.order")):
            self.click("Save")
            self.click(answer, "dialog[open] button")
            sp.wait_until(lambda subject=subject: self.config("WANTED.C")["filter_subject"]
                          == subject, answer)

    def test_a_cut_history_has_the_newest_revisions(self):
        self.shell("nats kv add long --history 64")
        for number in range(1, 41):
            self.store("$KV.long.k", f"v{number}".ljust(200_000))
        self.open("kv/long?key=k", "History")
        self.assertEqual(self.browser.text("td button"), "40")
        self.sees("v39", " of 40.", "All revisions")

    def test_a_cut_key_list_says_so(self):
        self.shell("nats kv add many")
        self.burst((f"$KV.many.a.{n}", "1") for n in range(5000))
        self.store("$KV.many.b.only", "1")
        self.open("kv/many?filter=a.*", "a.199")
        self.assertIn("Showing the oldest 200", self.browser.text("main"))
        self.open("kv/many?filter=b.*", "b.only")
        self.assertNotIn("Showing", self.browser.text("main"))

    def test_a_key_shows_its_ttl(self):
        self.shell("nats kv add brief --marker-ttl 1m; nats kv create brief k v --ttl 1h")
        self.open("kv/brief?key=k", "History")
        self.assertIn("Saving removes the TTL", self.browser.text("main"))

    def test_a_double_click_publishes_once(self):
        self.stream("ONCE")
        self.open("publish?subject=once.a", "Payload")
        self.browser.run("document.forms[0].requestSubmit(); document.forms[0].requestSubmit()")
        self.sees("to once.a")
        self.browser.run("for (const each of document.querySelectorAll('form button')) each"
                         ".dispatchEvent(new MouseEvent('click', "
                         "{detail: 2, bubbles: true, cancelable: true}))")
        self.click("Request")
        self.sees("Response after")
        self.assertEqual(self.count("ONCE"), 2)

    def test_an_export_outlasts_an_outage(self):
        self.addCleanup(self.browser.before_pages(LINK))
        self.stream("KEPT")
        for text in "abc":
            self.store("kept.a", text)
        self.open("streams/KEPT", "Export JSON")
        self.browser.run("link.trigger = 'MSG.GET'; link.react = () => {"
                         "link.isDown = true; link.speed = 20;"
                         "setTimeout(() => { link.isDown = false; link.speed = 1 }, 50000) }")
        lines = self.downloaded("Export JSON", "KEPT.jsonl").splitlines()
        self.assertEqual([json.loads(each)["payload"] for each in lines], list("abc"))

    def test_a_slow_response_is_no_timeout(self):
        self.addCleanup(self.browser.before_pages(LINK))
        self.shell("nats kv add far")
        self.store("$KV.far.k", "distant".ljust(20_000))
        self.open("buckets", "far")
        self.browser.run("link.trigger = 'subjects_filter'; link.react = () => { link.speed = 4;"
                         "link.trigger = 'MSG.GET'; link.react = () => { link.isSlow = true;"
                         "setTimeout(() => { link.isSlow = false }, 8000) } }")
        self.click("far")
        self.assertIn("distant", self.row("k"))


if __name__ == "__main__":
    main(argparse.ArgumentParser())
