"""Fixed values for faults that random sequences found, and for options that they do not set."""

import json

import deployment  # noqa: F401  (puts the cluster harness on the path)
from cluster_case import main, sp
from streams_test import StreamCase


class Regressions(StreamCase):
    def start(self, top="", user=None):
        top += f'\njetstream {{ store_dir: "{self.workspace.file("store")}" }}'
        self.client = self.node().configure(cluster=None, top=top).start().connect(user)

    def crash(self):
        self.nodes[0].kill()
        self.nodes[0].start().server.wait_for("JetStream is ready")
        self.client = self.nodes[0].connect()

    def api(self, subject, **body):
        return self.ask(self.client, subject, json.dumps(body))

    def put(self, subject, header="Color: red"):
        headers = f"NATS/1.0\r\n{header}\r\n\r\n".encode()
        return json.loads(self.request(self.client, subject, "x", headers, sp.DEADLINE_S).payload)

    def filled(self, replicas=1, **fields):
        config = self.create(self.client, replicas=replicas, **fields)["config"]
        for key in ("a", "b", "c.d", "e"):
            self.put("s." + key)
        self.api("CONSUMER.CREATE.S.C", stream_name="S",
                 config={"durable_name": "C", "ack_policy": "explicit"})
        return config

    def fetch(self):
        return self.request(self.client, "$JS.API.CONSUMER.MSG.NEXT.S.C", wait_s=sp.DEADLINE_S)

    def start_batches(self, **fields):
        self.start()
        self.create(self.client, replicas=1, allow_batched=True, **fields)
        self.client.sub("batch.>", "batch")

    def batch(self, control, replies, header="Color: red"):
        """Publishes one message of a fast batch, and returns that many replies."""
        self.client.pub("s.a", "x", reply=f"batch.{control}.$FI",
                        headers=f"NATS/1.0\r\n{header}\r\n\r\n".encode())
        return [json.loads(self.client.message().payload) for _ in range(replies)]

    def assert_subjects(self, *expected):
        """Now, and after replaying the log."""
        for _ in range(2):
            state = self.api("STREAM.INFO.S", subjects_filter=">")["state"]
            self.assertEqual(tuple(state["subjects"]), expected)
            self.crash()

    def test_quotes_in_names_stay_text_in_a_publish_ack(self):
        self.start()
        self.api('STREAM.CREATE.a"b', name='a"b', subjects=["s"], allow_atomic=True)
        ack = self.put("s", 'Nats-Batch-Id: c"d\r\nNats-Batch-Sequence: 1\r\nNats-Batch-Commit: 1')
        self.assertEqual(ack, {"stream": 'a"b', "seq": 1, "batch": 'c"d', "count": 1})

    def test_a_removal_reaches_a_consumer_whose_filter_has_changed(self):
        self.start()
        self.filled()
        self.fetch()
        self.api("CONSUMER.CREATE.S.C", stream_name="S",
                 config={"durable_name": "C", "ack_policy": "explicit", "filter_subject": "s.e"})
        self.api("STREAM.MSG.DELETE.S", seq=1)
        info = self.ask(self.client, "CONSUMER.INFO.S.C")
        self.assertEqual((info["num_ack_pending"], info["num_pending"]), (0, 1))

    def declare(self, *subjects, **fields):
        return self.api("CONSUMER.CREATE.S.C", stream_name="S", config={
            "durable_name": "C", "ack_policy": "explicit", "filter_subjects": subjects, **fields})

    def widen_after_an_idle_pull(self, retention):
        """Returns the number of messages that are pending, now and after replaying the log."""
        self.start()
        self.create(self.client, replicas=1, retention=retention)
        self.declare("s.quiet")
        self.put("s.busy")
        self.put("s.busy")
        idle = self.request(self.client, "$JS.API.CONSUMER.MSG.NEXT.S.C",
                            '{"batch":1,"expires":1000000}', wait_s=sp.DEADLINE_S)
        self.assertIn(b"408", idle.headers)
        self.put("s.busy")
        pending = self.declare("s.quiet", "s.busy")["num_pending"]
        self.crash()
        return pending, self.ask(self.client, "CONSUMER.INFO.S.C")["num_pending"]

    def test_a_new_filter_starts_after_the_last_idle_pull(self):
        self.assertEqual(self.widen_after_an_idle_pull("limits"), (1, 1))

    def test_a_new_filter_skips_no_job_of_a_work_queue(self):
        self.assertEqual(self.widen_after_an_idle_pull("workqueue"), (3, 3))

    def test_a_pull_that_gets_a_redelivery_is_not_idle(self):
        self.start()
        self.create(self.client, replicas=1)
        self.declare("s.quiet")
        self.put("s.quiet")
        self.request(self.client, self.fetch().reply, "-NAK", wait_s=sp.DEADLINE_S)
        self.put("s.busy")
        self.fetch()
        self.assertEqual(self.declare("s.quiet", "s.busy")["num_pending"], 1)

    def test_a_new_filter_starts_after_the_last_heartbeat(self):
        self.start()
        self.create(self.client, replicas=1)
        self.put("s.busy")
        listener = self.nodes[0].connect()
        listener.sub("out", "out")
        push = {"deliver_subject": "out", "idle_heartbeat": 100_000_000}
        self.declare("s.quiet", **push)
        self.assertIn(b"Idle Heartbeat", listener.message().headers)
        self.assertEqual(self.declare("s.quiet", "s.busy", **push)["num_pending"], 0)

    def test_an_ack_removes_a_job_that_a_reset_has_passed(self):
        self.start()
        self.filled(retention="workqueue")
        jobs = self.fetch(), self.fetch()
        self.api("CONSUMER.RESET.S.C", seq=4)
        for job, ack in zip(jobs, ("+ACK", "+TERM"), strict=True):
            self.request(self.client, job.reply, ack, wait_s=sp.DEADLINE_S)
        self.assert_subjects("s.c.d", "s.e")

    def test_a_full_account_acknowledges_what_an_interest_stream_discards(self):
        self.start("accounts { A { jetstream: {max_file: 10}, users: [{user: a, password: a}] } }",
                   "a")
        self.create(self.client, replicas=1, retention="interest")
        self.declare("s.wanted")
        self.assertEqual(self.put("s.other"), {"stream": "S", "seq": 1})
        self.assertEqual(self.put("s.wanted")["error"]["err_code"], 10002)

    def test_a_full_account_copies_what_an_interest_stream_discards(self):
        self.start("accounts { A { jetstream: {max_file: 10, max_mem: 1M}, "
                   "users: [{user: a, password: a}] } }", "a")
        self.create(self.client, "O", replicas=1, storage="memory")
        self.put("o.other")
        self.create(self.client, replicas=1, retention="interest", sources=[{"name": "O"}])
        self.ask(self.client, "STREAM.INFO.S", until=lambda info: info["state"]["last_seq"] == 1)

    def test_equal_inboxes_of_two_accounts_get_their_own_replies(self):
        self.start("accounts { A { jetstream: on, users: [{user: a, password: a}] }\n"
                   "B { jetstream: on, users: [{user: b, password: b}] } }", "a")
        for client in (self.client, self.nodes[0].connect("b")):
            client.sub("inbox").pub("$JS.API.INFO", reply="inbox")
            self.assertIn(b"account_info", client.message().payload)

    def test_lower_limits_delete_nothing_under_discard_new(self):
        self.start()
        config = self.filled(discard="new", max_msgs_per_subject=1)
        self.api("STREAM.UPDATE.S", **config | {"max_msgs": 2})
        self.assertEqual(self.put("s.b")["seq"], 5)
        self.assertIn("error", self.put("s.new"))
        self.assert_subjects("s.a", "s.b", "s.c.d", "s.e")

    def test_a_switch_to_interest_removes_only_acknowledged_messages(self):
        self.start()
        config = self.filled()
        self.fetch()
        self.request(self.client, self.fetch().reply)
        self.api("STREAM.UPDATE.S", **config | {"retention": "interest"})
        self.assert_subjects("s.a", "s.c.d", "s.e")

    def test_a_stream_survives_an_update_of_first_seq(self):
        self.start()
        self.api("STREAM.UPDATE.S", **self.filled() | {"first_seq": 100})
        self.nodes[0].server.stop()  # saves a checkpoint
        self.crash()
        self.assert_subjects("s.a", "s.b", "s.c.d", "s.e")
        self.assertEqual(self.put("s.a")["seq"], 5)

    def test_keep_and_rollup_expand_wildcards(self):
        self.start()
        self.filled(allow_rollup_hdrs=True)
        self.assertEqual(self.api("STREAM.PURGE.S", filter="s.*", keep=2)["purged"], 1)
        self.put("s.*", "Nats-Rollup: sub")
        self.assert_subjects("s.*", "s.c.d")

    def test_the_id_of_a_skipped_message_survives_a_crash(self):
        self.start()
        self.create(self.client, replicas=1, retention="interest")
        self.put("s.a", "Nats-Msg-Id: 1")
        self.crash()
        self.assertTrue(self.put("s.a", "Nats-Msg-Id: 1")["duplicate"])

    def test_a_key_expires_before_the_marker_ttl_with_a_history_of_one(self):
        self.start()
        self.filled(max_msgs_per_subject=1, subject_delete_marker_ttl=3600 * 10**9)
        self.put("s.a", "Nats-TTL: 1s")
        sp.wait_until(lambda: self.api("STREAM.INFO.S")["state"]["last_seq"] == 6, "the marker")

    def test_redeliveries_follow_the_order_of_naks(self):
        self.start()
        self.filled()
        for message in reversed([self.fetch(), self.fetch()]):
            self.request(self.client, message.reply, "-NAK")
        self.assertEqual([self.fetch().subject, self.fetch().subject], ["s.b", "s.a"])

    def test_a_fast_batch_refuses_an_invalid_gap_mode_or_sequence(self):
        self.start_batches()
        for control in ("maybe.1.2", "ok.0.2", "ok.1.1", "ok.1.3", "ok.2.0", f"ok.{2**64 - 1}.1"):
            (reply,) = self.batch(f"b.10.{control}", 1)
            self.assertEqual(reply.get("error", {}).get("err_code"), 10206, control)

    def test_the_size_of_a_message_is_checked_before_its_fast_batch(self):
        self.start()
        self.create(self.client, replicas=1, allow_batched=True, max_msg_size=10)
        self.client.sub("batch.>", "batch")
        for control in ("unknown.10.ok.2.1", "invalid.10.ok.2.0"):
            self.assertEqual(self.batch(control, 1)[0]["error"]["err_code"], 10054, control)

    def test_a_retry_in_a_fast_batch_is_a_duplicate_despite_its_condition(self):
        self.start_batches()
        retried = "Nats-Msg-Id: 1\r\nNats-Expected-Last-Subject-Sequence: 0"
        self.put("s.a", retried)
        self.assertEqual(self.batch("b.10.fail.1.0", 1, retried)[0].get("type"), "ack")
        self.assertEqual(self.batch("b.10.fail.2.2", 1),
                         [{"stream": "S", "seq": 2, "batch": "b", "count": 2}])

    def test_an_invalid_ttl_is_refused_before_a_wrong_sequence(self):
        self.start()
        self.create(self.client, replicas=1, allow_msg_ttl=True)
        reply = self.put("s.a", "Nats-TTL: soon\r\nNats-Expected-Last-Sequence: 7")
        self.assertEqual(reply["error"]["err_code"], 10165)

    def test_a_repeated_sequence_ends_a_fast_batch(self):
        self.start_batches()
        self.batch("b.10.ok.1.0", 1)
        self.batch("b.10.ok.2.1", 0)
        self.assertEqual(self.batch("b.10.ok.2.1", 2), [
            {"type": "gap", "last_seq": 3, "seq": 2},
            {"stream": "S", "seq": 2, "batch": "b", "count": 2}])

    def test_a_ping_reveals_lost_messages_of_a_fast_batch(self):
        self.start_batches()
        gap = {"type": "gap", "last_seq": 2, "seq": 3}
        self.batch("a.2.fail.1.0", 1)
        self.assertEqual(self.batch("a.2.fail.2.4", 2),
                         [gap, {"stream": "S", "seq": 1, "batch": "a", "count": 1}])
        self.batch("b.2.ok.1.0", 1)
        self.assertEqual(self.batch("b.2.ok.2.4", 2), [gap, {"type": "ack", "seq": 2, "msgs": 2}])

    def test_an_oversized_message_after_a_gap_leaves_its_fast_batch_unchanged(self):
        self.start_batches(max_msg_size=50)
        self.batch("b.10.fail.1.0", 1)
        (reply,) = self.batch("b.10.fail.3.2", 1, "Color: " + "red" * 20)
        self.assertEqual(reply["error"]["err_code"], 10054)
        self.assertEqual(self.batch("b.10.fail.2.2", 1),
                         [{"stream": "S", "seq": 2, "batch": "b", "count": 2}])

    def test_a_cumulative_ack_of_a_redelivery_passes_no_pending_delivery(self):
        self.start()
        self.create(self.client, replicas=1)
        self.put("s.a")
        self.put("s.b")
        self.api("CONSUMER.CREATE.S.C", stream_name="S",
                 config={"durable_name": "C", "ack_policy": "all"})
        first, second = self.fetch(), self.fetch()
        self.request(self.client, first.reply, "-NAK")
        for message, expected in ((self.fetch(), (1, 1)), (second, (3, 2))):
            self.request(self.client, message.reply)
            floor = self.api("CONSUMER.INFO.S.C")["ack_floor"]
            self.assertEqual((floor["consumer_seq"], floor["stream_seq"]), expected)

    def test_the_reply_to_a_new_filter_omits_the_pull_that_it_ended(self):
        self.start()
        self.create(self.client, replicas=1, retention="interest")
        config = {"durable_name": "C", "ack_policy": "explicit", "max_ack_pending": 1}
        self.api("CONSUMER.CREATE.S.C", stream_name="S", config=config)
        self.put("s.a")
        self.put("s.a")
        worker = self.nodes[0].connect().sub("pull", "1")
        worker.pub("$JS.API.CONSUMER.MSG.NEXT.S.C", '{"batch":9,"no_wait":true}', reply="pull")
        worker.message()
        self.assertEqual(self.api("CONSUMER.INFO.S.C")["num_waiting"], 1)
        updated = self.api("CONSUMER.CREATE.S.C", stream_name="S",
                           config=config | {"filter_subject": "s.none"})
        self.assertEqual(updated["num_waiting"], 0)

    def test_flow_acks_keep_their_interval_after_a_gap(self):
        self.start_batches()
        self.batch("b.2.ok.1.0", 1)
        self.assertEqual(self.batch("b.2.ok.5.1", 2)[1], {"type": "ack", "seq": 4, "msgs": 2})
        self.assertEqual(self.batch("b.2.ok.6.1", 1), [{"type": "ack", "seq": 6, "msgs": 2}])

    def test_a_refused_message_of_a_fast_batch_is_not_acknowledged(self):
        self.start_batches()
        wrong = "Nats-Expected-Stream: OTHER"
        (reply,) = self.batch("a.1.fail.1.2", 1, wrong)
        self.assertEqual((reply.get("stream"), reply["error"]["err_code"]), ("S", 10060))
        self.batch("b.1.ok.1.0", 2)
        self.batch("b.1.ok.2.1", 1, wrong)
        error, end = self.batch("b.1.ok.3.2", 2, wrong)
        self.assertEqual((error["type"], end["count"]), ("err", 2))

    def test_a_duplicate_does_not_set_the_last_sequence_of_a_fast_batch(self):
        self.start_batches()
        same = "Nats-Msg-Id: 1"
        self.batch("a.10.ok.1.0", 1, same)
        self.batch("a.10.ok.2.1", 0)
        self.assertEqual(self.batch("a.10.ok.3.2", 1, same),
                         [{"stream": "S", "seq": 2, "batch": "a", "count": 3}])
        self.assertEqual(self.batch("b.10.fail.1.2", 1, same),
                         [{"stream": "S", "seq": 1, "duplicate": True, "batch": "b", "count": 1}])

    def test_scoped_acks_and_max_ha_assets_in_a_cluster(self):
        nodes = self.stream_mesh(top="feature_flags { js_ack_fc_v2: true }",
                                 store="limits { max_ha_assets: 1 }")
        self.client = nodes[0].connect()
        self.filled(replicas=3)
        for node in nodes:
            self.client = node.connect()
            reply = self.fetch().reply
            self.assertRegex(reply, r"^\$JS\.ACK\._\.szMpdrwD\.S\.C(\.\d+){5}$")
            self.request(self.client, reply)
        self.assertEqual(self.api("CONSUMER.INFO.S.C")["ack_floor"]["stream_seq"], 3)
        refused = self.api("STREAM.CREATE.T", name="T", num_replicas=3)
        self.assertEqual(refused["error"]["err_code"], 10005)
        self.create(self.client, "T", 1)


if __name__ == "__main__":
    main()
