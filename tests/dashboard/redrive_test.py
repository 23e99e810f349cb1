#!/usr/bin/env python3
"""The console's Redrive button deletes a dead letter only once it is safe elsewhere."""

import argparse

from console_case import ConsoleCase, main, sp


class Redrive(ConsoleCase):
    def with_letter(self, name, flags="", **target):
        """The stream DEAD<name> has one dead letter of the consumer C of the stream <name>."""
        self.stream(name)
        self.stream(f"DEAD{name}", **target)
        self.store(f"{name.lower()}.a", "first job")
        self.shell(f"nats consumer add {name} C --pull --defaults {flags} --metadata "
                   f"rubus.dead_letter=dead{name.lower()}.x; nats consumer next {name} C --term")
        sp.wait_until(lambda: self.counts(name) == (1, 0), "a dead letter")
        self.open(f"consumers/{name}/C", "first job", "terminated")

    def counts(self, name):
        return (self.broker.api(f"STREAM.INFO.DEAD{name}")["state"]["messages"],
                self.broker.api(f"CONSUMER.INFO.{name}.C")["rubus"]["redriven"])

    def redrive(self):
        self.click("Redrive")
        self.click("Redrive", "dialog button")

    def test_a_new_message_with_the_sequence_of_a_letter_stays(self):
        self.with_letter("A")
        self.broker.api("STREAM.DELETE.DEADA")
        self.stream("DEADA")
        self.store("deada.x", "another")
        self.redrive()
        self.sees("DEADA no longer had 1")
        self.assertEqual(self.counts("A"), (1, 0))

    def test_a_consumer_in_memory_leaves_the_letter_in_its_stream(self):
        self.with_letter("B", "--memory")
        self.redrive()
        self.sees("DEADB keeps 1")
        self.assertEqual(self.counts("B"), (1, 1))

    def test_nothing_is_sent_from_a_stream_that_denies_deletions(self):
        self.with_letter("C", deny_delete=True)
        self.redrive()
        self.sees("DEADC has deny_delete")
        self.assertEqual(self.counts("C"), (1, 0))

    def test_it_waits_for_a_backup(self):
        self.with_letter("D")
        self.client.sub("_INBOX.rubus-backup", "marker")
        self.client.sub("$JS.API.CONSUMER.REDRIVE.D.C", "attempts")
        self.store("deadd.x", "the subscriptions are in place")
        self.redrive()
        for _ in range(2):
            self.client.message()
        self.assertEqual(self.counts("D"), (2, 0))
        self.client.unsub("marker")
        self.sees("Redrove 1 message.")
        self.assertEqual(self.counts("D"), (1, 1))


if __name__ == "__main__":
    main(argparse.ArgumentParser())
