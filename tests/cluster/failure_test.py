#!/usr/bin/env python3
"""What a cluster does when a member dies or a link breaks, and how long that takes.

Usage: failure_test.py [--servers PATH,PATH…] [--shards N] [TEST]...
Times are printed as `measured …` lines. nats-server redials a configured route after 1 s (and up
to 100 ms more); Rubus has to be back in less than 1 s.
"""

import time

import cluster_case
from bus_client import ConnectionEnded, deliveries, sp, wait_interest
from cluster_case import ClusterCase
from tcp_link import TcpLink

MENDED_WITHIN_S = 1.0
CONTROL_MENDED_WITHIN_S = 2.5
# nats-server's own bound after a kill: 1.1 s of redial, then handshakes; the rest is this machine.
RESTARTED_WITHIN_S = 5.0


def measured(what, seconds):
    print(f"measured {what}: {seconds * 1000:.0f} ms", flush=True)
    return seconds


class Flow:
    """A publisher and a subscriber on two nodes; tells when messages pass again."""

    def __init__(self, publisher, subscriber, subject):
        self.publisher, self.subscriber, self.subject = publisher, subscriber, subject
        self.number = 0
        subscriber.sub(subject, f"flow.{subject}").sync()

    def passes(self):
        """Publishes one more; true once any message of this flow has arrived."""
        self.number += 1
        self.publisher.pub(self.subject, f"{self.number}").sync()
        inbox = self.subscriber.sync().inbox
        arrived = [message for message in inbox if message.subject == self.subject]
        for message in arrived:
            inbox.remove(message)
        return bool(arrived)

    def wait(self, what, deadline_s=sp.DEADLINE_S):
        started = time.monotonic()
        sp.wait_until(self.passes, what, deadline_s)
        return time.monotonic() - started


class Death(ClusterCase):
    def test_a_killed_node_comes_back_and_so_does_the_interest_both_ways(self):
        nodes = self.mesh(3)
        clients = self.clients(nodes)
        for victim in range(3):
            with self.subTest(victim=nodes[victim].name):
                self.kill_and_restart(nodes, clients, victim)

    def kill_and_restart(self, nodes, clients, victim):
        others = [client for client in clients if client is not clients[victim]]
        clients[victim].sub("gone", "gone")
        wait_interest(clients[victim], others[0])
        nodes[victim].kill()
        self.assertRaises((ConnectionEnded, OSError), clients[victim].sync)
        sp.wait_until(lambda: others[0].has_no_responders("gone"),
                      "the interest of the dead node to go")
        self.assert_bus_works(others[0], others[1])
        started = time.monotonic()
        nodes[victim].start()
        clients[victim] = nodes[victim].connect()
        for other in others:
            Flow(other, clients[victim], f"to.{id(other)}").wait("messages to the restarted node")
            Flow(clients[victim], other, f"of.{id(other)}").wait("messages of the restarted node")
        seconds = measured("interest after a restart", time.monotonic() - started)
        self.assertLess(seconds, RESTARTED_WITHIN_S)
        self.wait_mesh(nodes)
        clients[victim].sub("exactly", "once")
        for other in others:
            wait_interest(clients[victim], other)
            other.pub("exactly", "once")
        self.assertEqual([m.payload for m in deliveries(clients[victim], *others)
                          if m.subject == "exactly"], [b"once", b"once"])

    def test_a_node_that_ends_in_order_takes_only_its_own_interest_along(self):
        nodes = self.mesh(3)
        a, b, c = self.clients(nodes)
        b.sub("both", "1", "crew")
        c.sub("both", "1", "crew").sub("only", "2")
        for client in (b, c):
            wait_interest(client, a)
        nodes[2].server.stop()
        sp.wait_until(lambda: nodes[0].peers() == ["n2"], "the route to go")
        for number in range(50):
            a.pub("both", f"{number}")
        self.assertEqual(len(deliveries(b, a)), 50)
        self.assertTrue(a.has_no_responders("only"))

    def test_a_node_killed_again_and_again_is_taken_back_each_time(self):
        nodes = self.mesh(2)
        stays = nodes[0].connect()
        stays.sub("stays")
        for turn in range(4):
            nodes[1].kill()
            nodes[1].start()
            guest = nodes[1].connect()
            Flow(guest, stays, "stays").wait(f"messages after kill {turn + 1}")
            self.wait_mesh(nodes)
            guest.close()

    def test_the_seed_may_die_and_newcomers_join_through_any_other_node(self):
        nodes = self.mesh(3)
        nodes[0].kill()
        newcomer = self.node()
        newcomer.configure(routes=[nodes[1].url]).start()
        self.wait_mesh([nodes[1], nodes[2], newcomer])
        clients = self.clients([nodes[1], nodes[2], newcomer])
        self.assert_bus_works(clients[2], clients[0], clients[1])
        nodes[0].start()
        self.wait_mesh([*nodes, newcomer])

    def test_traffic_between_two_nodes_does_not_notice_the_death_of_a_third(self):
        nodes = self.mesh(3)
        a, b, c = self.clients(nodes)
        for client in (b, c):
            client.sub("steady")
            wait_interest(client, a)
        for number in range(500):
            a.pub("steady", f"{number}")
        nodes[2].kill()
        for number in range(500, 1000):
            a.pub("steady", f"{number}")
        self.assertEqual([m.payload for m in deliveries(b, a)],
                         [b"%d" % number for number in range(1000)])


class Links(ClusterCase):
    """Two nodes whose routes run through links of the test, whoever dials."""

    def linked_pair(self):
        nodes, links = [self.node(), self.node()], []
        for node in nodes:
            links.append(TcpLink(sp.free_port(), node.cluster_port))
            self.addCleanup(links[-1].close)
        for node, link in zip(nodes, links):
            routes = [f"nats-route://127.0.0.1:{links[0].port}"] if node is nodes[1] else []
            node.configure(routes=routes,
                           cluster=f'advertise: "127.0.0.1:{link.port}"').start()
        self.wait_mesh(nodes)
        self.assertGreater(sum(link.connections() for link in links), 0)
        return nodes, links

    def cut(self, nodes, links):
        for link in links:
            link.cut()
        for node in nodes:
            sp.wait_until(lambda: node.peers() == [],  # pylint: disable=cell-var-from-loop
                          "the route to be gone")

    def bound(self, nodes):
        return MENDED_WITHIN_S if all(n.is_rubus for n in nodes) else CONTROL_MENDED_WITHIN_S

    def test_a_route_is_back_soon_after_its_link_and_carries_what_it_carried(self):
        nodes, links = self.linked_pair()
        a, b = self.clients(nodes)
        flow = Flow(a, b, "flow")
        flow.wait("messages before the cut")
        for turn in range(4):
            self.cut(nodes, links)
            b.sync().take()  # what had passed before
            self.assertFalse(flow.passes())
            # Redials go on against the dead link for a while, at different phases each turn.
            sp.wait_until(lambda: turn == 0 or self.has_redialled(nodes),  # pylint: disable=W0640
                          "a redial")
            for link in links:
                link.mend()
            seconds = measured("messages after a mended link", flow.wait("messages to pass"))
            self.assertLess(seconds, self.bound(nodes))
        b.sub("exactly")
        wait_interest(b, a)
        a.pub("exactly", "once")
        self.assertEqual([m.payload for m in deliveries(b, a) if m.subject == "exactly"],
                         [b"once"])

    def has_redialled(self, nodes):
        """A new complaint about the dead link since the last look."""
        count = sum(node.server.log().count("rror trying to connect") for node in nodes)
        seen, self.complaints = getattr(self, "complaints", 0), count
        return count > seen

    def test_a_subscription_made_while_the_link_is_cut_counts_afterwards(self):
        nodes, links = self.linked_pair()
        a, b = self.clients(nodes)
        b.sub("old", "old").sub("older", "older")
        wait_interest(b, a)
        self.cut(nodes, links)
        self.assertTrue(a.has_no_responders("old"))
        b.sub("new", "new").unsub("older").sync()
        for link in links:
            link.mend()
        self.wait_mesh(nodes)
        wait_interest(b, a)
        a.pub("new", "1").pub("old", "2")
        self.assertEqual([m.payload for m in deliveries(b, a)], [b"1", b"2"])
        self.assertTrue(a.has_no_responders("older"))

    def test_a_link_cut_in_the_middle_of_traffic_doubles_and_reorders_nothing(self):
        nodes, links = self.linked_pair()
        a, b = self.clients(nodes)
        b.sub("numbers")
        wait_interest(b, a)
        got, number = [], 0
        for turn in range(3):
            for number in range(turn * 2000, turn * 2000 + 1000):
                a.pub("numbers", f"{number}")
            got += deliveries(b, a)
            self.assertEqual(int(got[-1].payload), number)
            for number in range(turn * 2000 + 1000, turn * 2000 + 2000):
                a.pub("numbers", f"{number}")
                if number % 1000 == 500:
                    for link in links:
                        link.cut()
            for link in links:
                link.mend()
            Flow(a, b, f"again.{turn}").wait("messages after the cut")
        got += deliveries(b, a)
        numbers = [int(m.payload) for m in got if m.subject == "numbers"]
        self.assertEqual(numbers, sorted(set(numbers)))


if __name__ == "__main__":
    cluster_case.main()
