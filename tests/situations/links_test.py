"""Leaf connections that meet permissions, imports or events. nats-server passes the same tests."""

import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "cluster"))
from cluster_case import ClusterCase, main, sp


def accounts(**settings):
    """Each account has a user of its own name."""
    blocks = [f"{name} {{ users: [{{user: {name}, password: {name}}}]\n{text} }}"
              for name, text in {"SYS": "", **settings}.items()]
    return "accounts {\n" + "\n".join(blocks) + "\n}\nsystem_account: SYS\n"


class Links(ClusterCase):
    def hub(self, top):
        self.leaf_port = sp.free_port()
        top += f"leafnodes {{ listen: 127.0.0.1:{self.leaf_port} }}"
        return self.node().configure(cluster=None, top=top)

    def leaves(self, top, count=1):
        """Their account A joins the hub as its user A."""
        url = f"nats://A:A@127.0.0.1:{self.leaf_port}"
        top += f'leafnodes {{ remotes: [{{url: "{url}", account: A}}] }}'
        nodes = [self.node() for _ in range(count)]
        return [node.configure(routes=[each.url for each in nodes], top=top,
                               cluster="" if count > 1 else None).start() for node in nodes]

    def first_arrivals(self, publisher, subjects, subscriber, sids):
        """Publishes until each subscription has a message, and returns all subjects received."""
        received = []

        def has_all():
            for subject in subjects:
                publisher.pub(subject).sync()
            received.extend(subscriber.sync().take())
            return {each.sid for each in received} == set(sids)
        sp.wait_until(has_all, f"messages for {sids}")
        return {each.subject for each in received}

    def test_a_subscription_wider_than_the_allow_list_gets_the_allowed_subjects(self):
        users = '{user: A, password: A, permissions: {subscribe: "t.*"}}, {user: B, password: B}'
        hub = self.hub(f"accounts {{ A {{ users: [{users}] }} }}\n").start()
        subscriber = self.leaves(accounts(A=""))[0].connect("A").sub("t.>")
        self.assertEqual(self.first_arrivals(hub.connect("B"), ["t.a.b", "t.a"], subscriber, "1"),
                         {"t.a"})

    def test_a_queue_group_gets_what_imports_bring_on_both_sides_of_a_link(self):
        hub = self.hub(accounts(A='exports: [{stream: "t.>"}]',
                                B='imports: [{stream: {account: A, subject: "t.>"}}]')).start()
        leaves = self.leaves(accounts(
            T='exports: [{stream: "e.>"}]',
            A='imports: [{stream: {account: T, subject: "e.>"}, prefix: t}]'), count=2)
        subscriber = hub.connect("B").sub("t.e.>", "1").sub("t.e.>", "2", "group")
        for number, leaf in enumerate(leaves):
            client = leaf.connect("T")
            sp.wait_until(lambda number=number, client=client: f"t.e.{number}" in (
                self.first_arrivals(client, [f"e.{number}"], subscriber, "12")), "a message")

    def test_the_dialling_side_announces_its_connection(self):
        hub = self.hub(accounts(A=""))
        events = self.leaves(accounts(A=""))[0].connect("SYS").sub("$SYS.ACCOUNT.A.CONNECT").sync()
        hub.start()
        self.assertEqual(json.loads(events.message().payload)["client"]["kind"], "Leafnode")

    def test_the_total_of_connz_follows_its_filters(self):
        hub = self.hub(accounts(A="", B="")).start()
        for user in "ABBB":
            hub.connect(user)
        for query, total in ("user=A", 1), ("user=nobody", 0), ("user=B&limit=1", 3):
            self.assertEqual(hub.server.get_json(f"/connz?auth=1&{query}")["total"], total)


if __name__ == "__main__":
    main()
