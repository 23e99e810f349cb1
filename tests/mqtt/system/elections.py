"""Connections outlast changes of the leader and the replicas of the state stream."""

import packets as p
from brokers import sp
from case import case5
from raw_client import equal


def step_down(t):
    t.broker.api("STREAM.LEADER.STEPDOWN.$MQTT_state")


@case5()
def election_repeats_nothing_on_a_connection(t):
    t.start(3)
    subscriber, publisher = t.persistent().subscribe(t / "a", 2), t.persistent("publisher")
    for qos in (1, 2):
        publisher.publish_all(((t / "a", text) for text in ("held", "done")), qos)
        held = subscriber.held(text="held")
        subscriber.message(text="done")
        publisher.send(*(t.encode.publish(t / "a", str(n), 1, 1000 + n) for n in range(20)))
        step_down(t)
        for n in range(20):
            equal(publisher.expect(p.PUBACK, 1000 + n).code, 0)
        publisher.publish(t / "a", "last")
        subscriber.complete(held)
        subscriber.receives(*map(str, range(20)), "last")


@case5()
def clean_subscribers_get_everything_once_across_elections(t):
    nodes = t.start(3)
    watchers = [t.connect(node=node, propagate=False).subscribe(t / "+") for node in nodes]
    for turn, node in enumerate(nodes):
        publisher, payloads = t.connect(node=node), [f"{turn}.{n}" for n in range(20)]
        publisher.send(*(t.encode.publish(t / "a", text, 1, 1 + n, retain=turn == 1)
                         for n, text in enumerate(payloads)))
        step_down(t)
        for watcher in watchers:
            watcher.receives(*payloads)


@case5()
def retained_messages_continue_after_an_election(t):
    t.start(3)
    topics = [t / str(n) for n in range(60)]
    t.connect().publish_all(((topic, "x" * 20_000) for topic in topics), retain=True)
    subscriber = t.connect(receive_maximum=1).subscribe(t / "#")
    first = subscriber.held(topic=topics[0])
    step_down(t)
    subscriber.complete(first)
    for topic in topics[1:]:
        subscriber.message(topic=topic, retain=True)
    subscriber.quiet()


@case5()
def server_that_joins_later_gets_a_replica(t):
    first, _, late = t.start(3)
    late.kill()
    t.persistent().subscribe(t / "a").disconnect()
    t.connect().publish(t / "a", "kept")
    t.broker.start()

    def has_three_replicas():
        cluster = t.broker.api("STREAM.INFO.$MQTT_state")["cluster"]
        return [replica["current"] for replica in cluster["replicas"]] == [True, True]
    sp.wait_until(has_three_replicas, "three current replicas")
    late.wait_healthy()
    first.kill()
    t.resume(node=late).receives("kept")


@case5()
def server_that_takes_no_replicas_serves_sessions(t):
    first, _, tagged = t.start(3)
    tagged.kill()
    tagged.config.write_text(f'{tagged.config.read_text()}server_tags: ["!jetstream"]\n')
    t.broker.start()

    def is_tag_known():
        try:
            t.broker.api("STREAM.CREATE.R", {"name": "R", "placement": {"tags": ["absent"]}})
        except AssertionError as refusal:
            return "exclude tag set" in str(refusal)
        return False

    def metadata(node):
        (groups,) = node.server.get_json("/raftz").values()
        return groups["_meta_"]
    sp.wait_until(is_tag_known, "the tag in the metadata")
    committed = max(metadata(node)["committed"] for node in t.broker.nodes)
    sp.wait_until(lambda: metadata(tagged)["applied"] >= committed, "the tag at its own server")
    t.persistent(node=tagged).subscribe(t / "a").disconnect()
    t.connect(node=first).publish(t / "a", "kept")
    t.resume(node=tagged).receives("kept")
    equal(t.broker.api("STREAM.INFO.$MQTT_state")["config"]["num_replicas"], 2)
