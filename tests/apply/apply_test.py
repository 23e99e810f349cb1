"""rubus apply and rubus declarations, against Rubus and nats-server. Argument: the binary."""
import json
import os
import pathlib
import subprocess
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/process"))
import server_process as sp

RUBUS = sys.argv.pop(1)
TOOLS = pathlib.Path(os.environ.get("RUBUS_TOOLS", os.path.expanduser("~/.cache/rubus"))) / "bin"
FILE = """
x-limits: &limits {max_bytes: 3MiB, max_age: 30d, max_msgs: 1e+06, num_replicas: REPLICAS}
streams:
  - {name: COPY, mirror: {name: R, opt_start_time: "2020-01-01T01:00:00.50+01:00"}}
  - {name: ALL, sources: [{name: R, subject_transforms: [{src: "r.>", dest: "all.>"}]}]}
  - <<: *limits
    name: R
    subjects: [r.>]
    max_consumers: 0
    metadata: {owner: me}
    consumers:
      - {durable_name: worker, filter_subjects: [r.a], backoff: [1s, 1m30s], max_deliver: 5}
      - {name: push, deliver_subject: out, ack_policy: none, ack_wait: 0}
---
buckets: [{bucket: config, history: 5, ttl: 1h}]
object_stores: [{bucket: firmware, max_bytes: 1MiB}]
---
buckets: [{bucket: marked, limit_marker_ttl: 1m, max_value_size: 1kB, compression: s2}]
streams:
  - name: MANY
    subjects: [many.>]
    description: "Kühlraum: #2"
    first_seq: 100
    discard: new
    discard_new_per_subject: true
    max_msgs_per_subject: 3
    persist_mode: default
    allow_atomic: true
    subject_transform: {src: many.>, dest: many.x.>}
    republish: {src: many.>, dest: seen.>, headers_only: false}
    consumer_limits: {inactive_threshold: 1d, max_ack_pending: 50}
    consumers:
      - {name: a, deliver_policy: by_start_time, opt_start_time: "2020-01-01T00:00:00Z",
         priority_groups: [g], priority_policy: pinned_client, sample_freq: 50%, max_deliver: -1}
      - {name: b, deliver_subject: to, flow_control: true, idle_heartbeat: 5s}
"""
SEALED = """
---
{name: S, sealed: true, max_age: 0, consumers: [{name: c}]}
"""
DEAD_LETTERS = """
---
streams:
  - name: JOBS
    subjects: [jobs]
    retention: workqueue
    consumers:
      - {name: workers, max_deliver: 5,
         metadata: {rubus.order_by: subject, rubus.dead_letter: failed}}
  - {name: FAILED, subjects: [failed.>]}
"""


def run(*words, given="", binary=RUBUS):
    done = subprocess.run([binary, *words], input=given, text=True, timeout=90, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return done.returncode, done.stdout


class Files(unittest.TestCase):
    def test_mistakes_are_named(self):
        bomb = "x-0: &a0 [a]\n" + "".join(
            f"x-{n}: &a{n} [{f'*a{n - 1},' * 9}]\n" for n in range(1, 12))
        for text, expected in [
                ("streams:\n- name: A\n  max_byte: 1",
                 "line 3: unknown key max_byte; the nearest known key is max_bytes"),
                ("name: A\nname: B", "line 2: duplicate key"),
                ("streams:\n\t- name: A", "not tabs"),
                ("name: A\ndescription: \x01", "line 2: control"),
                ('{"name": "A",\n"description": "\\ud83e"}', "line 2: found invalid Unicode"),
                (DEAD_LETTERS.replace("dead_letter", "dead_leter"),
                 "line 9: unknown key rubus.dead_leter; the nearest known key is rubus.dead_l"),
                ("name: A\nmetadata: {rubus.order_by: subject}", "unknown key rubus.order_by"),
                ("name: A\nmax_age: 3600", "duration"),
                ("name: A\nmax_bytes: 1e30", "size"),
                ("name: A\nmax_bytes: 9999999TiB", "size"),
                ("name: A\nstorage: 'file '", 'not "file "'),
                ("", "the file is empty"), ("# name: A\n---\n", "the file is empty"),
                ("```yaml\nname: A\n```", "Markdown fence"),
                ('{\n// why\n"name": "A"\n}', "a comment starts with #"),
                ("name: A\nmirror: {name: B, opt_start_time: 2026-01-31T12:00:00}", "with a zone"),
                ("name: A\nmirror: {name: B, opt_start_time: 2026-02-30T12:00:00Z}", "line 2: opt"),
                ("name: A\nmax_msgs: nan", "whole number"),
                ("name: A\nmax_bytes: nanGiB", "size"),
                ("name: A\nsubjects: ['a, b']", "line 2: invalid subject a, b"),
                ("name: A\nsubjects: [a.>]\n---\nname: B\nsubjects: [a.b]",
                 "line 5: subject a.b overlaps"),
                ("config: {name: A}\nstate: {}\nconsumers: []", "line 3: consumers belongs in"),
                ("name: KV_a\n---\nbuckets: [{bucket: a}]", "declared twice"),
                (bomb, "too large"), ("[" * 1000, "too deep")]:
            code, output = run("apply", "--check", "-", given=text)
            self.assertEqual(code, 2, text)
            self.assertIn(expected, output)

    def test_byte_order_mark_and_crlf(self):
        self.assertEqual(run("apply", "--check", "-", given="\ufeffstreams:\r\n- name: NO\r\n"),
                         (0, ""))

    def test_the_help_has_the_exit_codes_of_apply(self):
        text = run("apply", "--help")[1]
        self.assertIn("3 a change was refused", text)
        self.assertEqual(text.count("Exit codes"), 1)

    def test_the_chart_has_the_schema(self):
        stored = (ROOT / "deploy/chart/files/declarations.schema.json").read_text()
        self.assertEqual(json.loads(run("apply", "--schema")[1]), json.loads(stored))


class OneNode(unittest.TestCase):
    binary = RUBUS
    replicas = 1

    def launch(self):
        folder = self.enterContext(sp.Workspace())
        ports = [sp.free_port() for _ in range(self.replicas)]
        routes = [f"nats://127.0.0.1:{sp.free_port()}" for _ in ports]
        self.servers = {}
        for port, route in zip(ports, routes, strict=True):
            flags = ["-js", "-a", "127.0.0.1", "-p", port, "-n", f"n{port}",
                     "-sd", folder.file(str(port))]
            if self.replicas > 1:
                flags += ["--cluster_name", "c", "--cluster", route, "--routes", ",".join(routes)]
            self.servers[f"n{port}"] = self.enterContext(sp.Server(self.binary, flags))
        self.url = ",".join(f"nats://127.0.0.1:{port}" for port in ports)

    def start(self):
        self.launch()
        self.file = FILE.replace("REPLICAS", str(self.replicas))
        self.assertIn("create bucket config", self.apply(self.file))

    def rubus(self, *words, given="", code=0, binary=RUBUS):
        found, output = run(*words, "-s", self.url, given=given, binary=binary)
        self.assertEqual(found, code, output)
        return output

    def nats(self, *words):
        return self.rubus(*words, binary=TOOLS / "nats")

    def apply(self, text, *flags, code=0):
        return self.rubus("apply", "-", *flags, given=text, code=code)

    def info(self, name="R"):
        return json.loads(self.nats("stream", "info", name, "--json"))

    def fill(self):
        for _ in range(4):
            self.rubus("request", "r.a", "x")

    def test_a_second_run_changes_nothing(self):
        self.start()
        self.nats("kv", "put", "config", "a", "b")
        self.nats("object", "put", "firmware", __file__, "--no-progress")
        written = self.rubus("declarations")
        self.assertIn('- bucket: "config"', written)
        texts = (self.file, written, json.dumps(self.info()),
                 self.nats("consumer", "info", "R", "worker", "--json"))
        for text in texts:
            self.assertIn("Nothing differs", self.apply(text, "--dry-run"))
        self.start()
        self.apply(written, "--dry-run")

    def test_losses_are_refused(self):
        self.start()
        self.fill()
        for change, expected in [("max_msgs: 1", "removes 3 messages"),
                                 ("max_msgs_per_subject: 2", "removes 2 messages"),
                                 ("max_bytes: 10", "removes at least"),
                                 ("max_age: 1ms", "up to 4 messages"),
                                 ("retention: interest", "up to 4 messages"),
                                 ("sealed: true", "4 messages"),
                                 ("storage: memory", "not possible")]:
            text = f"streams: [{{name: NEW}}, {{name: R, {change}}}]"
            self.assertIn(expected, self.apply(text, code=3))
        self.assertNotIn("NEW", self.rubus("declarations"))
        self.assertIn("backoff", self.apply(
            "{name: R, consumers: [{name: worker, ack_wait: 5s}]}", code=3))
        self.apply("{name: R, max_age: 100s}", "--dry-run", code=4)
        self.assertIn("max_age: 30d -> 100s", self.apply("{name: R, max_age: 100s}"))
        self.assertEqual(self.info()["state"]["messages"], 4)
        self.apply("{name: R, max_msgs: 1, allow_data_loss: true}")
        sp.wait_until(lambda: self.info()["state"]["messages"] == 1, "the new limit")

    def test_a_work_queue_keeps_its_filter(self):
        self.start()
        text = ("{name: Q, subjects: [q.*], retention: workqueue,"
                " consumers: [{name: c, filter_subject: q.a}]}")
        self.apply(text)
        self.rubus("request", "q.a", "x")
        self.assertIn("up to 1 messages", self.apply(text.replace("q.a", "q.b"), code=3))
        self.apply(text.replace("q.a", "q.a, ack_wait: 1m"))
        self.apply(text.replace("q.a", "q.a, ack_wait: 60s"), "--dry-run")

    def test_consumers_and_buckets_keep_their_messages(self):
        self.start()
        queue = ("{name: Q, subjects: [q], retention: interest,"
                 " consumers: [{name: c, max_deliver: 5, inactive_threshold: 1h}]}")
        self.apply(queue)
        self.rubus("request", "q", "x")
        for value in "123":
            self.rubus("request", "$KV.config.a", value)
        for text, old, new, expected in [
                (queue, "deliver: 5", "deliver: 4", "max_deliver: 5 -> 4 can remove up to 1 "),
                (queue, "1h", "30m", "inactive_threshold: 1h -> 30m can remove up to 1 "),
                (self.file, "history: 5", "history: 1", "history: 5 -> 1 removes 2 messages"),
                (self.file, "ttl: 1h", "ttl: 100ms", "ttl: 1h -> 100ms removes up to 3 ")]:
            self.assertIn(expected, self.apply(text.replace(old, new), code=3))
            self.apply(text, "--dry-run")
        for text in (queue.replace("5", "6").replace("1h", "2h"),
                     queue.replace("5", "0").replace("1h", "0"),
                     queue.replace("name: c", "name: c, allow_data_loss: true"),
                     "{name: R, consumers: [{name: worker, max_deliver: 4}]}",
                     "buckets: [{bucket: config, history: 3, ttl: 1m}]"):
            self.assertIn("update", self.apply(text))
            self.apply(text, "--dry-run")
        self.assertIn("(history removes 2 messages)", self.apply(
            "buckets: [{bucket: config, history: 1, allow_data_loss: true}]"))
        self.assertEqual(self.info("KV_config")["state"]["messages"], 1)

    def test_indirect_losses_are_refused(self):
        self.start()
        self.apply("""streams:
          - {name: Q, retention: workqueue}
          - {name: I, retention: interest, consumers: [{name: c}]}
          - {name: FROM_I, sources: [{name: I}]}
          - {name: FULL, max_msgs: 1, discard: new}""")
        for subject in ("Q", "I", "FULL", "many.a", "many.a", "many.a"):
            self.rubus("request", subject, "x")
        sp.wait_until(lambda: self.info("FROM_I")["state"]["messages"] == 1, "the copy")
        for text, expected in [
                ("{name: R, consumers: [{name: worker, inactive_threshold: 1h}]}",
                 "can delete the consumer with its position"),
                ("{name: R, consumer_limits: {inactive_threshold: 1h}}", "can delete 2 consumers"),
                ("{name: NEW, sources: [{name: Q}]}", "1 messages from the workqueue stream Q"),
                ("{name: NEW, mirror: {name: Q}}", "1 messages from the workqueue stream Q"),
                ("{name: FULL, sources: [{name: Q}]}", "1 messages from the workqueue stream Q"),
                ("{name: FROM_I, subjects: [i], sources: []}", "from the interest stream I"),
                ("{name: FROM_I, allow_msg_ttl: true}", "can remove up to 1 messages"),
                ("{name: FULL, discard: old}", "lets new messages replace up to 1 "),
                ("{name: MANY, discard_new_per_subject: false}", "replace up to 3 ")]:
            self.assertIn(expected, self.apply(text, code=3))
            allowed = text.replace(", ", ", allow_data_loss: true, ", 1)
            self.apply(allowed.replace("worker", "worker, allow_data_loss: true"), "--dry-run",
                       code=4)
        self.apply("{name: FULL, discard: old, max_msgs: 2, sources: [{name: I}]}")

    def test_a_rejection_is_foreseen(self):
        self.start()
        self.nats("consumer", "add", "R", "brief", "--pull", "--ephemeral", "--defaults",
                  "--inactive-threshold", "1h")
        brief, = set(json.loads(self.nats("consumer", "ls", "R", "--json"))) - {"worker", "push"}
        for entry, expected in [
                ("{name: A, subjects: ['*.a']}", "overlaps with stream R"),
                ("{name: R, description: x}, {name: A, subjects: [r.a]}", "overlaps with stream R"),
                ("{name: R, subjects: [many.>]}, {name: MANY, subjects: [r.>]}", "swaps subjects"),
                ("{name: A, discard_new_per_subject: true}", "requires discard new"),
                ("{name: A, mirror_direct: true}", "needs a mirror"),
                ("{name: COPY, subjects: [c]}", "mirrors can not contain subjects"),
                ("{name: A, mirror: {name: KV_config}, mirror_direct: false}",
                 "servers set mirror_direct: true"),
                ("{name: A, subject_delete_marker_ttl: 1m, allow_rollup_hdrs: false}",
                 "servers set allow_rollup_hdrs: true"),
                ("{name: MANY, consumers: [{name: a, inactive_threshold: 0}]}",
                 "servers set inactive_threshold: 1d"),
                ("{name: R, consumers: [{name: worker, max_deliver: 1}]}", "length of backoff"),
                ("{name: R, consumer_limits: {max_ack_pending: 5}}", "of consumer R/worker"),
                ("{name: R, max_consumers: 1}", "2 consumers exceed"),
                ("{name: R, num_replicas: 2, placement: {tags: [a]}}", "in one run"),
                ("{name: R, retention: interest, placement: {tags: [a]}}", "in one run"),
                ("{name: A, retention: workqueue, consumers: [{name: a}, {name: b}]}",
                 "multiple non-filtered"),
                (f"{{name: R, consumers: [{{name: {brief}}}]}}", "an ephemeral consumer")]:
            self.assertIn(expected, self.apply(f"streams: [{{name: NEW}}, {entry}]", code=3))
        self.assertNotIn("NEW", self.rubus("declarations"))

    def test_changes_that_depend_on_each_other(self):
        self.start()
        self.fill()
        for text in [
                "{name: A, subjects: [], republish: {dest: seen.a.>}}",
                "{name: Q, subjects: [q.*], retention: workqueue, consumers: [{name: a}]}",
                ("{name: Q, consumers: [{name: b, filter_subject: q.b, max_batch: -1},"
                 " {name: a, filter_subject: q.a}]}"),
                "streams: [{name: A, subjects: [A, q.c]}, {name: Q, subjects: [q.a, q.b]}]",
                ("{name: Q, consumer_limits: {max_ack_pending: 5}, consumers: [{name: c,"
                 " filter_subject: q.d}, {name: a, max_ack_pending: 5},"
                 " {name: b, max_ack_pending: 4}]}"),
                "{name: MANY, consumers: [{name: a, priority_policy: none, priority_groups: []}]}",
                "streams: [{name: COPY, mirror_direct: true}, {name: R, allow_direct: true}]",
                "{name: MANY, republish: {}, subject_transform: {}}"]:
            self.apply(text)
            self.assertIn("Nothing differs", self.apply(text, "--dry-run"))
        self.assertNotIn("republish", self.info("MANY")["config"])
        self.rubus("request", "A", "x")
        output = self.apply(
            "{name: A, retention: interest, allow_data_loss: true, consumers: [{name: c}]}")
        self.assertLess(output.index("create consumer"), output.index("limits -> interest"))
        state = self.info("A")
        self.assertEqual((state["config"]["retention"], state["state"]["messages"]),
                         ("interest", 1))

    def test_an_interest_stream_gets_its_consumers_before_its_messages(self):
        self.start()
        self.fill()
        self.apply("{name: OLD, retention: interest}")
        entry = "retention: interest, sources: [{name: R}], consumers: [{name: c}]"
        text = f"streams: [{{name: OLD, {entry}}}, {{name: NEW, {entry}}}, name: X, name: Y]"
        self.apply(text)
        self.apply(text, "--dry-run")
        sp.wait_until(lambda: {self.info(name)["state"]["messages"] for name in ("OLD", "NEW")}
                      == {4}, "all messages in both streams")
        self.assertIn("can repeat up to 4", self.apply(
            "{name: ALL, sources: [{name: R, filter_subject: r.a}]}", code=3))
        self.apply("{name: ALL, sources: [{name: R, filter_subject: r.a, opt_start_seq: 5}]}")

    def test_an_unfinished_interest_stream_is_finished_without_a_loss(self):
        self.launch()
        text = "{name: I, retention: interest, consumers: [{name: c}]}"
        self.apply(text.replace("name: c", "name: c, metadata: {rubus.order_by: x}"), code=1)
        self.rubus("request", "I", "x")
        self.assertRegex(self.rubus("declarations"), 'retention: "?interest')
        self.apply(text)
        self.assertEqual(self.apply(text), "Nothing differs.\n")
        self.assertEqual(self.info("I")["state"]["messages"], 1)

    def test_a_subject_moves_between_consumers(self):
        self.launch()
        for kind in ("workqueue", "interest"):
            for first, second in (("ab", "c"), ("a", "bc"), ("ab", "c")):
                self.apply(json.dumps({
                    "name": kind, "subjects": [f"{kind}.*"], "retention": kind, "consumers": [
                        {"name": name, "filter_subjects": [f"{kind}.{each}" for each in letters],
                         "allow_data_loss": True} for name, letters in (("x", first), ("y", second))
                    ]}))
                self.rubus("request", f"{kind}.b", "x")
            self.assertEqual(self.info(kind)["state"]["messages"], 3)

    def test_omitted_values_are_listed(self):
        self.start()
        for text in (self.file, self.rubus("declarations")):
            self.assertEqual(self.apply(text), "Nothing differs.\n")
        text = self.file
        for removed in ("max_age: 30d, ", "metadata: {owner: me}", ", max_deliver: 5", "1h"):
            text = text.replace(removed, "")
        self.assertEqual(self.apply(text).replace("not declared, left alone: ", "").splitlines(), [
            'stream R: max_age: 30d, metadata: {"owner":"me"}', "bucket config: ttl: 1h",
            "consumer R/worker: max_deliver: 5", "Nothing differs."])

    def test_sealed_streams(self):
        self.start()
        self.fill()
        text = "{name: R, sealed: true, allow_data_loss: true}" + SEALED
        self.assertIn("max_age: 30d -> unset", self.apply(text))
        self.assertTrue(self.info()["config"]["sealed"] and self.info("S")["config"]["sealed"])
        written = self.rubus("declarations")
        for same in (text, written):
            self.apply(same, "--dry-run")
        for other in (self.file, "{name: NEW, sealed: true, max_age: 1h}"):
            self.assertIn("a sealed stream has max_age: 0", self.apply(other, code=3))
        self.assertIn("not possible", self.apply("{name: R, sealed: false}", code=3))
        self.assertIn("removes 3", self.apply("{name: R, max_msgs: 1}", code=3))
        self.start()
        self.apply(written)
        self.apply(written, "--dry-run")

    def test_dead_letters(self):
        self.start()
        self.apply(DEAD_LETTERS)
        self.apply(DEAD_LETTERS, "--dry-run")
        self.apply(self.rubus("declarations"), "--dry-run")
        self.rubus("request", "jobs", "x")
        self.nats("consumer", "next", "JOBS", "workers", "--term")
        sp.wait_until(lambda: self.info("FAILED")["state"]["messages"] == 1, "the dead letter")
        # An empty setting overrides the server's policies, so it has to stay.
        off = DEAD_LETTERS.replace("letter: failed", 'letter: ""')
        self.apply(off)
        self.apply(off, "--dry-run")
        self.assertIn('"rubus.dead_letter":""', self.rubus("declarations"))

    def test_json_escapes(self):
        self.start()
        description = "\U0001f976 \\ud83e\\udd76 \\\U0010ffff/\u00fc\u2028 \x7f\x85\x99\uffff\u20ac"
        config = {"name": "R", "description": description, "metadata": {"<<": "a"}}
        text = json.dumps(config, indent="\t")
        self.apply(text)
        self.assertEqual(self.info()["config"]["description"], description)
        for same in (text, json.dumps(config, ensure_ascii=False), self.rubus("declarations")):
            self.apply(same, "--dry-run")

    def test_other_spellings(self):
        self.start()
        self.apply("""{name: R, allow_direct: True, no_ack: FALSE, description: NULL, consumers: [
          {name: c, deliver_policy: by_start_time, opt_start_time: 2026-01-31 13:00:00+0100}]}""")
        self.assertNotIn("description", self.info()["config"])
        self.apply("{name: R, allow_direct: true, no_ack: false,"
                   " consumers: [{name: c, opt_start_time: 2026-01-31T12:00:00Z}]}", "--dry-run")

    def test_odd_streams_are_exported(self):
        self.start()
        for endpoint, body in [
                ("STREAM.CREATE.A", {"name": "A", "max_age": 2**63 - 1, "metadata": {"a": ""}}),
                ("STREAM.UPDATE.COPY", {"name": "COPY", "mirror_direct": True}),
                ("CONSUMER.CREATE.A.c", {"stream_name": "A", "config": {
                    "durable_name": "c", "backoff": [1, 1000, 2**53 + 1]}})]:
            answer = self.rubus("request", f"$JS.API.{endpoint}", json.dumps(body))
            self.assertNotIn("error", answer)
        written = self.rubus("declarations")
        self.apply(written, "--dry-run")
        self.launch()
        self.apply(written)
        self.assertEqual(self.rubus("declarations"), written)

    def test_restore_after_a_total_loss(self):
        backups = self.enterContext(sp.Workspace()).file("backups")
        self.start()
        self.fill()
        self.apply(DEAD_LETTERS + SEALED)
        self.rubus("backup", backups)
        self.start()
        self.apply(DEAD_LETTERS + SEALED)
        later = "{name: R, consumers: [{name: later}]}"
        self.apply(later)
        self.assertIn("nothing was saved", self.rubus("backup", backups, code=1))
        self.rubus("restore", backups)
        self.assertEqual(self.info()["state"]["messages"], 4)
        self.apply(self.file + DEAD_LETTERS + SEALED, "--dry-run")
        self.assertIn("create consumer R/later", self.apply(later))
        self.assertIn("R: exists, not", self.rubus("restore", backups, "--missing"))
        self.assertIn("nothing was restored", self.rubus("restore", backups, code=1))


class NatsServer(OneNode):
    binary = str(TOOLS / "nats-server")
    test_dead_letters = None
    test_an_unfinished_interest_stream_is_finished_without_a_loss = None


class ThreeNodes(OneNode):
    replicas = 3
    test_a_work_queue_keeps_its_filter = None
    test_restore_after_a_total_loss = None
    test_consumers_and_buckets_keep_their_messages = None
    test_json_escapes = None
    test_other_spellings = None
    test_odd_streams_are_exported = None
    test_indirect_losses_are_refused = None
    test_omitted_values_are_listed = None

    def test_leader_change(self):
        self.start()
        self.servers[self.info()["cluster"]["leader"]].kill()
        self.apply("{name: R, description: changed}", "--timeout", "1s")
        self.assertEqual(self.info()["config"]["description"], "changed")


if __name__ == "__main__":
    unittest.main()
