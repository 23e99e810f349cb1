#!/usr/bin/env python3
"""A message reaches each receiver once, through imports, mappings and leaf connections.

Usage: delivery_test.py [--hub PATH] [--leaf PATH] [--shards N] [TEST]...
"""

import base64
import itertools
import json
import os
import pathlib
import signal
import time

import leaf_case
from bus_client import deliveries, sp, wait_interest
from cluster_case import is_rubus
from leaf_case import LeafCase
from streams_test import StreamCase


def accounts(**settings):
    """Each account has one user, whose name and password are the account's name."""
    entries = (f"{name} {{ users: [{{user: {name}, password: {name}}}], {text} }}"
               for name, text in settings.items())
    return "accounts {\n" + "\n".join(entries) + "\n}\n"


def exports(kind, subject):
    return f'exports: [{{{kind}: "{subject}"}}]'


def imports(kind, account, subject, more=""):
    return f'imports: [{{{kind}: {{account: {account}, subject: "{subject}"}}, {more}}}]'


class SiteCase(LeafCase, StreamCase):
    def jetstream(self, node_name, domain):
        store = os.path.join(self.workspace.path, node_name)
        return f'jetstream {{ store_dir: "{store}", domain: {domain} }}\n'

    def house(self, hub, top, linked, count=1, name="house"):
        """Servers that join the hub with each account in `linked`. `top` may be a function of the
        server's name."""
        remotes = "\n".join(
            f'{{url: "nats://{each}:{each}@127.0.0.1:{hub.leaf_port}", account: {each}}}'
            for each in linked)
        nodes = [self.node(f"{name}{number}", binary=leaf_case.LEAF) for number in range(count)]
        for node in nodes:
            own = top(node.name) if callable(top) else top
            node.configure(top=f"{own}leafnodes {{ remotes: [{remotes}] }}", cluster_name=name,
                           routes=[each.url for each in nodes],
                           cluster="" if count > 1 else None).start()
        if count > 1:
            self.wait_mesh(nodes)
        for node in nodes:
            sp.wait_until(lambda node=node: self.leafs(hub).count(node.name) == len(linked)
                          == len(self.leafs(node)), f"{node.name} to join the hub")
        return nodes

    def count_copies(self, publisher, subject, subscribers, expected):
        """Publishes until the way is open, and then ten messages, each of which must arrive as
        often as expected. A last message shows that all copies before it have arrived. The payloads
        are new, because copies for other subscribers may outlast an earlier call."""
        def arrived(payload):
            return sum(message.payload == payload
                       for each in subscribers for message in each.sync().inbox)

        def is_open():
            probe = b"probe %d" % time.monotonic_ns()
            publisher.pub(subject, probe).sync()
            try:
                return sp.wait_until(lambda: arrived(probe) >= expected, "a probe", 1)
            except AssertionError:
                return False

        sp.wait_until(is_open, f"{subject} to arrive")
        payloads = [b"%d of %d" % (number, time.monotonic_ns()) for number in range(10)]
        for payload in payloads:
            publisher.pub(subject, payload)
        sp.wait_until(lambda: all(arrived(each) >= expected for each in payloads), "ten copies")
        sp.wait_until(is_open, f"{subject} to arrive again")
        self.assertEqual([arrived(each) for each in payloads], [expected] * 10)


class Imports(SiteCase):
    def test_a_stream_import_returns_to_the_leaf_server_in_another_account(self):
        hub = self.hub(top=accounts(A=exports("stream", "home.>"),
                                    B=imports("stream", "A", "home.>"))).start()
        (leaf,) = self.house(hub, accounts(A="", B=""), ["A", "B"])
        self.count_copies(leaf.connect("A"), "home.shed", [leaf.connect("B").sub("home.>")], 1)

    def test_idle_leaves_with_the_hubs_imports_add_no_copies(self):
        shared = accounts(A=exports("stream", "home.>"), B=imports("stream", "A", "home.>"))
        hub = self.hub(top=shared).start()
        subscriber = hub.connect("B").sub("home.>").sync()
        for name, count in (("shed", 1), ("house", 2)):
            self.house(hub, shared, "AB", count, name)
        self.count_copies(hub.connect("A"), "home.shed", [subscriber], 1)

    def test_all_shards_of_a_leaf_get_the_copy_of_the_hubs_import(self):
        shared = accounts(A=exports("stream", "home.>"), B=imports("stream", "A", "home.>"))
        (leaf,) = self.house(self.hub(top=shared).start(), shared, "AB")
        subscribers = [leaf.connect("B").sub("home.>").sync() for _ in range(4)]
        self.count_copies(leaf.connect("A"), "home.shed", subscribers, 8)

    def test_a_request_of_the_hub_runs_once_in_a_cluster(self):
        hub = self.hub(top=accounts(REMOTE="")).start()
        nodes = self.house(hub, accounts(HOME=exports("service", "garage.>"),
                                         REMOTE=imports("service", "HOME", "garage.>")),
                           ["REMOTE"], 3)
        # Each server of nats-server serves the group with its own member.
        serving = nodes if is_rubus(leaf_case.LEAF) else nodes[:1]
        workers = [node.connect("HOME").sub("garage.door", "1", "openers") for node in serving]
        self.count_copies(hub.connect("REMOTE"), "garage.door", workers, 1)

    def test_imports_that_form_a_cycle_end(self):
        for kind in ("service", "stream"):
            offer = exports(kind, "lamp.>")
            hub = self.hub(top=accounts(A=offer, B=imports(kind, "A", "lamp.>"))).start()
            (leaf,) = self.house(hub, accounts(A=imports(kind, "B", "lamp.>"), B=offer), "AB")
            if is_rubus(leaf_case.HUB) and is_rubus(leaf_case.LEAF):
                for node in (hub, leaf):
                    for account in "AB":
                        watchers = [each.connect(name).sub("lamp.porch")
                                    for each in (hub, leaf) for name in "AB"]
                        # Where an import starts, the other server is reached in two ways.
                        starts_import = ((node is hub) == (account == "A")) == (kind == "stream")
                        self.count_copies(node.connect(account), "lamp.porch", watchers,
                                          5 if starts_import else 4)
                        for watcher in watchers:
                            watcher.close()
                continue
            # nats-server passes on no path, so a copy may come back once.
            watcher, publisher = leaf.connect("B").sub("lamp.porch"), leaf.connect("B")
            wait_interest(watcher, hub.connect("B"))
            publisher.pub("lamp.porch", "toggle")
            copies = 0
            for account in "ABABAB":
                deliveries(leaf.connect(account), hub.connect(account))
                copies += len(deliveries(watcher, publisher))
            self.assertIn(copies, (1, 2, 3))

    def test_a_wildcard_that_is_wider_than_the_permission_gets_the_permitted_part(self):
        hub = self.hub(top='accounts { A { users: [{user: owner, password: owner}, {user: A, '
                           'password: A, permissions: {subscribe: "t.*"}}] } }').start()
        (leaf,) = self.house(hub, accounts(A=""), ["A"])
        subscriber, publisher = leaf.connect("A").sub("t.>"), hub.connect("owner")
        self.count_copies(publisher, "t.a", [subscriber], 1)
        subscriber.take()
        publisher.pub("t.a.b", "secret").pub("t.b", "open")
        seen = [subscriber.message()]
        while seen[-1].payload != b"open":
            seen.append(subscriber.message())
        self.assertNotIn("t.a.b", [message.subject for message in seen])


class Mappings(SiteCase):
    def test_a_cluster_maps_a_message_of_the_hub_once(self):
        hub = self.hub(top=accounts(A="")).start()
        halves = ('mappings: {job: [{destination: "job.a", weight: 50%}, '
                  '{destination: "job.b", weight: 50%}]}')
        nodes = self.house(hub, accounts(A=halves), ["A"], 3)
        workers = [node.connect("A").sub("job.*", "1", "crew") for node in nodes]
        self.count_copies(hub.connect("A"), "job", workers, 1)

    def test_a_push_consumer_of_the_hub_reaches_the_mappings_and_imports_of_a_cluster(self):
        hub = self.hub(top=self.jetstream("hub", "hub") + accounts(A="jetstream: enabled")).start()
        rules = imports("service", "B", "job") + ", mappings: {old: new}"
        nodes = self.house(hub, accounts(A=rules, B=exports("service", "job")), ["A"], 3)
        client = hub.connect("A")
        for name, account, subject in (("old", "A", "new"), ("job", "B", "job")):
            worker = nodes[0].connect(account).sub(subject)
            self.count_copies(client, name, [worker], 1)
            worker.inbox.clear()
            self.create(client, name, 1)
            self.ask(client, f"CONSUMER.CREATE.{name}", json.dumps(
                {"stream_name": name, "config": {"deliver_subject": name, "ack_policy": "none"}}))
            self.count_copies(client, f"{name}.a", [worker], 1)

    def test_every_server_of_a_cluster_gets_what_the_hub_returns_through_a_mapping(self):
        if not (is_rubus(leaf_case.HUB) and is_rubus(leaf_case.LEAF)):
            self.skipTest("nats-server passes on no path")
        renaming = 'imports: [{stream: {account: A, subject: new}, to: old}]'
        hub = self.hub(top=accounts(A=exports("stream", "new"), B=renaming)).start()
        rules = imports("stream", "A", "new") + ", mappings: {old: new}"
        nodes = self.house(hub, accounts(A=exports("stream", "new"), B=rules), "AB", 2)
        for node in nodes:
            self.count_copies(nodes[0].connect("A"), "new", [node.connect("B").sub("new")], 2)

    def test_imports_return_a_message_to_its_sender_under_the_mapped_name(self):
        if not (is_rubus(leaf_case.HUB) and is_rubus(leaf_case.LEAF)):
            self.skipTest("nats-server passes on no path")
        for kind, (first, second) in (("service", "BA"), ("stream", "AB")):
            rules = {first: exports(kind, "new"), second: imports(kind, first, "new")}
            rules["A"] += ", mappings: {old: new}"
            back = {second: exports(kind, "new"), first: imports(kind, second, "new")}
            hub = self.hub(top=accounts(**rules)).start()
            (leaf,) = self.house(hub, accounts(**back), "AB")
            self.count_copies(leaf.connect("A"), "old", [leaf.connect("A").sub("new")], 1)


class Groups(SiteCase):
    """One member of a queue group gets each message, whichever ways lead to the group."""

    PLAIN = accounts(A="", B="")
    A_TO_B = accounts(A=exports("stream", "t.>"), B=imports("stream", "A", "t.>"))
    B_TO_A = accounts(B=exports("stream", "t.>"), A=imports("stream", "B", "t.>"))

    def need_rubus_hub(self):
        if not is_rubus(leaf_case.HUB):
            self.skipTest("nats-server fails this as a hub")

    def test_a_member_behind_a_mapping_is_not_chosen_until_a_reload_removes_it(self):
        hub = self.hub(top=self.PLAIN).start()
        mapping = 'mappings: {"t.>": "u.>"}'
        (mapped,) = self.house(hub, accounts(A=mapping), "A", name="mapped")
        (plain,) = self.house(hub, self.PLAIN, "A")
        hidden, worker = (node.connect("A").sub("t.x", "1", "crew") for node in (mapped, plain))
        publisher = hub.connect("A")
        wait_interest(hidden, publisher)
        self.count_copies(publisher, "t.x", [worker], 1)

        def reload(old, new):
            file = pathlib.Path(mapped.file)
            file.write_text(file.read_text().replace(old, new))
            position = mapped.server.mark()
            mapped.server.signal(signal.SIGHUP)
            mapped.server.wait_for("Reloaded server configuration", after=position)
            wait_interest(hidden, publisher)

        reload('"t.>"', '"other.>"')
        sp.wait_until(lambda: publisher.pub("t.x").sync() and hidden.sync().take(), "a message")
        reload('"other.>"', '"t.>"')
        self.count_copies(publisher, "t.x", [worker], 1)

    def test_a_group_that_wants_both_names_of_a_mapped_message_gets_one(self):
        hub = self.hub(top=self.PLAIN).start()
        (leaf,) = self.house(hub, accounts(A='mappings: {"t.a": "t.b"}'), "A")
        workers = [node.connect("A").sub("t.>", "1", "crew") for node in (hub, leaf)]
        publisher = hub.connect("A")
        wait_interest(workers[1], publisher)
        for _ in range(10):
            publisher.pub("t.a")
        self.assertEqual(sum(len(deliveries(each, publisher)) for each in workers), 10)

    def test_a_leaf_cluster_that_maps_a_message_follows_the_choice_of_its_hub(self):
        if not is_rubus(leaf_case.LEAF):
            self.skipTest("each server of a nats-server cluster maps its own copy")
        hub = self.hub(top=self.PLAIN).start()
        house = self.house(hub, accounts(A='mappings: {"t.a": "t.b"}'), "A", count=3)
        workers = [node.connect("A").sub("t.>", "1", "crew") for node in (hub, *house[:2])]
        reader = house[1].connect("A").sub("t.*")
        publisher = hub.connect("A")
        for subscriber in (*workers[1:], reader):
            wait_interest(subscriber, publisher)
            wait_interest(subscriber, house[2].connect("A"))
        self.count_copies(publisher, "t.a", workers, 1)
        self.count_copies(publisher, "t.a", [reader], 1)

    def test_a_mapping_follows_the_hub_although_a_detour_leads_back_there(self):
        self.need_rubus_hub()
        hub = self.hub(top=self.A_TO_B).start()
        rules = imports("stream", "B", "t.b") + ', mappings: {"t.a": "t.b"}'
        house = self.house(hub, accounts(A=rules, B=exports("stream", "t.b")), "AB", 2)
        workers = [node.connect("A").sub("t.>", "1", "crew") for node in (hub, house[1])]
        publisher = hub.connect("A")
        wait_interest(workers[1], publisher)
        wait_interest(workers[1], house[0].connect("A"))
        self.count_copies(publisher, "t.a", workers, 1)

    def test_a_cycle_of_imports_takes_no_message_from_a_group(self):
        self.need_rubus_hub()
        hub = self.hub(top=self.A_TO_B).start()
        (cycle,) = self.house(hub, self.B_TO_A, "AB", name="cycle")
        (plain,) = self.house(hub, self.PLAIN, "A")
        worker = plain.connect("A").sub("t.x", "1", "crew")
        for node, account in itertools.product((hub, cycle), "AB"):
            self.count_copies(node.connect(account), "t.x", [worker], 1)

    def test_the_imports_of_two_leaves_serve_a_group_of_the_hub_once(self):
        hub = self.hub(top=self.PLAIN).start()
        leaves = [self.house(hub, self.A_TO_B, "AB", name=name)[0] for name in ("first", "second")]
        workers = [hub.connect("B").sub("t.x", "1", "crew")]
        for has_member_beside_publisher in (False, True):
            if has_member_beside_publisher:
                workers.append(hub.connect("A").sub("t.x", "1", "crew"))
            # A hub that drops paths gets none of its own messages back.
            for node in (hub, *leaves) if is_rubus(leaf_case.HUB) else leaves:
                publisher = node.connect("A")
                if node is not hub and has_member_beside_publisher:
                    wait_interest(workers[1], publisher)
                self.count_copies(publisher, "t.x", workers, 1)

    def test_the_imports_of_two_leaf_clusters_serve_a_group_of_the_hub_once(self):
        self.need_rubus_hub()
        hub = self.hub(top=self.PLAIN).start()
        worker = hub.connect("B").sub("t.x", "1", "crew").sync()
        reader = hub.connect("B").sub("t.x").sync()
        first, second = (self.house(hub, self.A_TO_B, "AB", 2, name) for name in ("one", "two"))
        for node in (hub, *first, second[1]):
            for subscriber, copies in ((reader, 2), (worker, 1)):
                self.count_copies(node.connect("A"), "t.x", [subscriber], copies)

    def test_a_leaf_that_repeats_an_import_in_another_way_adds_no_copy_for_a_group(self):
        self.need_rubus_hub()
        hub = self.hub(top=self.A_TO_B).start()
        renaming = accounts(A=exports("stream", "u.>") + ', mappings: {"t.>": "u.>"}',
                            B=imports("stream", "A", "u.>", 'to: "t.>"'))
        asking = accounts(A=imports("service", "B", "t.>"), B=exports("service", "t.>"))
        worker = hub.connect("B").sub("t.x", "1", "crew").sync()
        sites = (("shed", renaming, 1), ("house", renaming, 2), ("barn", asking, 1))
        for name, top, count in sites:
            for node in self.house(hub, top, "AB", count, name):
                for account in "AB":
                    wait_interest(hub.connect(account), node.connect(account))
                    wait_interest(node.connect(account), hub.connect(account))
            self.count_copies(hub.connect("A"), "t.x", [worker], 1)

    def test_a_group_at_the_start_of_a_cycle_adds_no_copy_for_a_subscriber_of_the_hub(self):
        if not (is_rubus(leaf_case.HUB) and is_rubus(leaf_case.LEAF)):
            self.skipTest("nats-server passes on no path")
        # A message goes from A to B here, to C at the hub, and to A and B here.
        renaming = 'imports: [{stream: {account: B, subject: "u.>"}, to: "t.>"}]'
        hub = self.hub(top=accounts(A=imports("stream", "B", "t.>"), B=exports("stream", ">"),
                                    C=renaming)).start()
        from_c = '{stream: {account: C, subject: "t.>"}}'
        house = self.house(hub, accounts(
            A=f'imports: [{from_c}, {{service: {{account: B, subject: "u.>"}}, to: "t.>"}}]',
            B=f'imports: [{from_c}], ' + exports("service", "u.>"),
            C=exports("stream", "t.>")), "ABC", 2)
        reader = hub.connect("B").sub("t.x").sync()
        # One of the two is not the server that runs the imports.
        workers = [node.connect("A").sub("t.x", "1", f"crew{number}").sync()
                   for number, node in enumerate(house)]
        publisher = house[0].connect("A")
        for account in "ABCABC":
            for node in house:
                wait_interest(node.connect(account), hub.connect(account))
                wait_interest(hub.connect(account), node.connect(account))
        for subscriber in (*workers, reader):
            self.count_copies(publisher, "t.x", [subscriber], 1)

    def test_a_mapped_message_reaches_a_group_of_the_hub_through_the_imports_of_two_leaves(self):
        self.need_rubus_hub()
        hub = self.hub(top=self.PLAIN).start()
        worker = hub.connect("A").sub("t.x", "1", "crew").sync()
        self.house(hub, self.B_TO_A, "AB", name="back")
        self.house(hub, accounts(A=exports("stream", "t.>") + ', mappings: {"u.>": "t.>"}',
                                 B=imports("stream", "A", "t.>")), "AB")
        self.count_copies(hub.connect("A"), "u.x", [worker], 1)

    def test_groups_of_one_name_behind_a_cluster_share_the_messages(self):
        self.need_rubus_hub()
        importer = imports("stream", "A", "t.>")
        hub = self.hub(top=accounts(A="", B="", C="")).start()
        workers = [hub.connect(account).sub("t.x", "1", "crew").sync() for account in "BC"]
        self.house(hub, accounts(A=exports("stream", "t.>"), B=importer, C=importer), "ABC", 2)
        publisher = hub.connect("A")
        sp.wait_until(lambda: publisher.pub("t.x").sync()
                      and all(len(each.sync().inbox) > 10 for each in workers), "both groups")

    def test_a_hub_that_permits_one_group_still_reaches_it_through_the_leaf(self):
        self.need_rubus_hub()
        limited = '{user: A, password: A, permissions: {subscribe: ["t.> crew", "$LDS.>"]}}'
        hub = self.hub(top="accounts { B { users: [{user: B, password: B}] }, A { users: ["
                           "{user: owner, password: owner}, " + limited + "] } }").start()
        worker = hub.connect("B").sub("t.x", "1", "crew").sync()
        self.house(hub, self.A_TO_B, "BA")
        self.count_copies(hub.connect("owner"), "t.x", [worker], 1)

    def test_a_worker_behind_a_mapping_gets_one_copy_if_the_hubs_permissions_name_a_group(self):
        hub = self.hub(top='accounts { A { users: [{user: A, password: A, '
                           'permissions: {subscribe: {deny: "other crew"}}}] } }').start()
        house = self.house(hub, accounts(A="mappings: {old: new}"), "A", count=3)
        worker = house[0].connect("A").sub("new", "1", "crew")
        for node in house[1:]:
            wait_interest(worker, node.connect("A"))
        self.count_copies(hub.connect("A"), "old", [worker], 1)
        at_hub = hub.connect("A").sub("new", "1", "crew")
        for node in house:
            wait_interest(at_hub, node.connect("A"))
        self.count_copies(hub.connect("A"), "old", [worker, at_hub], 1)


class Isolation(SiteCase):
    ISOLATE = "isolate_leafnode_interest: true"

    def assert_isolated(self, first, second, between):
        """Clients of the server between two sites reach both, and they do not reach each other."""
        for sender, other in ((first, second), (second, first)):
            up, down = f"{sender.name}.up", f"{sender.name}.down"
            listener = other.connect().sub(f"{sender.name}.*").sync()
            self.count_copies(between.connect(), down, [listener], 1)
            listener.inbox.clear()
            self.count_copies(sender.connect(), up, [between.connect().sub(up).sync()], 1)
            self.assertFalse(listener.sync().inbox)

    def test_a_subscriber_of_the_hub_does_not_join_its_sites(self):
        hub = self.hub(leafnodes=self.ISOLATE).start()
        self.assert_isolated(*(self.leaf(hub, name=name).start() for name in "ab"), hub)

    def test_sites_of_different_hub_servers(self):
        hubs = []
        for name in ("hub0", "hub1"):
            hubs.append(self.hub(name, leafnodes=f"{self.ISOLATE}, no_advertise: true", cluster="",
                                 routes=[each.url for each in hubs]).start())
        self.wait_mesh(hubs)
        self.assert_isolated(self.leaf(hubs[0], name="a").start(),
                             self.leaf(hubs[1], name="b").start(), hubs[0])

    def test_a_hub_that_is_a_leaf_node_too(self):
        top = self.hub("top").start()
        hub = self.hub(leafnodes=f"""{self.ISOLATE}
            remotes: [{{url: "nats://127.0.0.1:{top.leaf_port}"}}]""").start()
        self.assert_isolated(top, self.leaf(hub).start(), hub)


class Domains(SiteCase):
    def test_a_default_domain_takes_plain_requests_and_bucket_writes_to_the_hub(self):
        hub = self.hub(top=self.jetstream("hub", "hub") + accounts(A="jetstream: enabled")).start()
        (leaf,) = self.house(hub, accounts(A="") + "default_js_domain { A: hub }\n", "A")
        client = leaf.connect("A")
        self.create(client, "KV_B", 1, subjects=["$KV.B.>"])
        self.publish(client, "$KV.B.key", "value")
        self.assertEqual(self.ask(hub.connect("A"), "STREAM.INFO.KV_B")["state"]["messages"], 1)

    def test_a_cluster_stores_the_hubs_bucket_writes_in_order_and_confirms_its_acks(self):
        plain = accounts(A="jetstream: enabled")
        hub = self.hub(top=self.jetstream("hub", "hub") + plain).start()
        nodes = self.house(hub, lambda name: self.jetstream(name, "home") + plain, ["A"], 3)
        remote, local = hub.connect("A"), nodes[0].connect("A")
        self.create(local, "S", 3, subjects=["$KV.B.>"])
        self.create(remote, "S", 1)
        workers = self.clients(nodes, "A")
        for worker in workers:
            wait_interest(worker, remote)
        for number in range(60):
            remote.pub("$JS.home.API.$KV.B.key", str(number))
        remote.sync()
        sp.wait_until(lambda: self.ask(local, "STREAM.INFO.S")["state"]["messages"] >= 60, "puts")
        stored = [self.ask(local, "STREAM.MSG.GET.S", json.dumps({"seq": sequence}))["message"]
                  for sequence in range(1, 61)]
        self.assertEqual([int(base64.b64decode(each["data"])) for each in stored], list(range(60)))

        # The cluster's own stream has the same name, but not the consumer.
        self.ask(remote, "CONSUMER.CREATE.S.C", json.dumps(
            {"stream_name": "S", "config": {"durable_name": "C", "ack_policy": "explicit"}}))
        for worker in workers:
            self.publish(remote, "s.job", "job")
            job = self.request(worker, "$JS.hub.API.CONSUMER.MSG.NEXT.S.C", wait_s=sp.DEADLINE_S)
            self.assertIsNotNone(self.request(worker, job.reply, "+ACK", wait_s=sp.DEADLINE_S))

    def test_an_imported_ack_is_confirmed_beside_a_stream_of_the_same_name(self):
        exported = ('jetstream: enabled, exports: [{service: "$JS.ACK.>"}, '
                    '{service: "$JS.API.>", response_type: stream}]')
        imported = ('jetstream: enabled, imports: [{service: {account: A, subject: "$JS.ACK.>"}}, '
                    '{service: {account: A, subject: "$JS.API.>"}, to: "JS.A.>"}]')
        both = accounts(A=exported, B=imported)
        nodes = self.house(self.hub(top=accounts(A="")).start(),
                           lambda name: self.jetstream(name, "home") + both, ["A"], 3)
        owner = nodes[0].connect("A")
        self.create(owner, replicas=1)
        self.create(nodes[0].connect("B"), replicas=1)
        self.ask(owner, "CONSUMER.CREATE.S.C", json.dumps(
            {"stream_name": "S", "config": {"durable_name": "C", "ack_policy": "explicit"}}))
        for worker in self.clients(nodes, "B"):
            self.publish(owner, "s.job", "job")
            job = sp.wait_until(
                lambda worker=worker: self.request(worker, "JS.A.CONSUMER.MSG.NEXT.S.C"), "a job")
            self.assertIsNotNone(self.request(worker, job.reply, "+ACK", wait_s=sp.DEADLINE_S))

    def test_a_request_for_the_own_domain_stays_at_home(self):
        hub = self.hub(top=accounts(A="")).start()
        houses = [self.house(hub, self.jetstream(name, "home") + accounts(A="jetstream: enabled"),
                             ["A"], name=name)[0] for name in ("first", "second")]
        first, second = clients = self.clients(houses, "A")
        for client, subject in zip(clients, ("first", "second"), strict=True):
            self.create(client, replicas=1, subjects=[subject])
        wait_interest(second, first)
        self.assertIn(b"success", self.request(first, "$JS.home.API.STREAM.DELETE.S").payload)
        deliveries(second, first)
        self.assertIn("state", self.ask(second, "STREAM.INFO.S"))
        if houses[0].is_rubus:
            self.wait_log(houses[:1], 'also uses the domain "home"')

    def test_the_prefix_reaches_an_imported_api(self):
        api = 'exports: [{service: "$JS.API.>", response_type: stream}], jetstream: enabled'
        hub = self.hub(top=self.jetstream("hub", "house") + accounts(
            HOME=api, PANEL=imports("service", "HOME", "$JS.API.>"))).start()
        (leaf,) = self.house(hub, accounts(PANEL=""), ["PANEL"])
        home = hub.connect("HOME")
        self.create(home, replicas=1)
        self.ask(home, "CONSUMER.CREATE.S.C", json.dumps(
            {"stream_name": "S", "config": {"durable_name": "C", "ack_policy": "none"}}))
        for node in (hub, leaf):
            self.publish(home, "s.hall", node.name)
            panel = node.connect("PANEL")
            wait_interest(hub.connect("PANEL"), panel)
            info = self.request(panel, "$JS.house.API.STREAM.INFO.S", wait_s=sp.DEADLINE_S)
            self.assertIn("state", json.loads(info.payload))
            pulled = self.request(panel, "$JS.house.API.CONSUMER.MSG.NEXT.S.C",
                                  wait_s=sp.DEADLINE_S)
            self.assertEqual(pulled.payload, node.name.encode())


if __name__ == "__main__":
    leaf_case.main()
