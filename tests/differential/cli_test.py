"""Every `nats` command for streams, consumers, KV, objects, counters and accounts succeeds.

The same list passes with --servers nats-server. Backups have tests of their own.
"""

import os
import shlex
import subprocess

import deployment  # noqa: F401  (puts the cluster harness on the path)
from cluster_case import main
from streams_test import StreamCase

# A command, and after "=>" a text that it must print.
COMMANDS = """
stream add S --subjects s.> --replicas REPLICAS --defaults
pub -J s.a one --count 5
stream ls --names => S
stream report => File
stream find --replicas REPLICAS --names => S
stream info S => s.>
stream state S => Messages: 5
stream subjects S => s.a
stream edit S --description changed -f => changed
stream copy S T --subjects t.> => t.>
stream rmm S 2 -f
stream get S 3 => one
stream gaps S -f --json => 2
consumer add S C --pull --defaults
consumer edit S C --description changed -f => changed
consumer ls S --names => C
consumer find S --pull => C
consumer next S C => one
consumer info S C => Unprocessed Messages: 3
consumer state S C => Unprocessed Messages: 3
consumer reset S C --sequence 1 -f
consumer copy S C D => Unprocessed Messages: 4
consumer pause S C 1h -f
consumer resume S C -f
consumer report S => Pull
consumer rm S D -f
consumer add S P --pull --pinned-groups g --pinned-ttl 1h --defaults
request $JS.API.CONSUMER.MSG.NEXT.S.P '{"batch":1,"group":"g"}' => Nats-Pin-Id
consumer unpin S P g -f => Unpinned
sub --stream S --all --count 4 => one
sub --stream S --direct --all --count 4 => one
stream purge S --keep 1 -f => Messages: 1
stream seal T -f => Sealed: true
stream rm T -f
stream add N --subjects n.> --allow-counter --replicas REPLICAS --defaults
counter increment n.a 5 => 5
counter decrement n.a 2 => 3
counter get n.a => 3
counter view n.a => 3
counter list n.> => n.a
kv add K --history 5 --marker-ttl 1m --replicas REPLICAS
kv put K a one
kv update K a two 1
kv create K b three --ttl 1h
kv revert K a 1 --force
kv get K a --raw => one
kv history K a => two
kv ls K => b
kv edit K --history 3
kv info K => History Kept: 3
kv del K a -f
kv purge K b -f
kv compact K -f
kv add M --mirror K
kv add U --source K
kv del K -f
object add O --replicas REPLICAS
object put O input --name file --no-progress
object get O file -O output --no-progress
object info O file => SHA-256
object ls O => file
object edit O --description changed => changed
object del O file -f
object seal O -f => Sealed: true
account info => Streams: 5
account report connections => NATS CLI
account report statistics => Subscriptions
"""
CLUSTER_COMMANDS = """
stream cluster step-down S => New leader elected
consumer cluster step-down S C => New leader elected
stream cluster balance
consumer cluster balance S
"""


class Commands(StreamCase):
    def run_all(self, commands, replicas):
        self.workspace.file("input", "content")
        nats = [os.environ.get("NATS", "nats"), "--no-context", "--timeout", "20s",
                "-s", f"127.0.0.1:{self.nodes[-1].client_port}"]
        for line in filter(None, commands.replace("REPLICAS", str(replicas)).splitlines()):
            command, _, expected = line.partition(" => ")
            with self.subTest(command):
                done = subprocess.run(nats + shlex.split(command), cwd=self.workspace.path,
                                      capture_output=True, text=True, timeout=60)
                self.assertEqual(done.returncode, 0, done.stderr)
                self.assertIn(expected, done.stdout + done.stderr)

    def test_one_server(self):
        store = self.workspace.file("store")
        self.node().configure(cluster=None, top=f'jetstream {{ store_dir: "{store}" }}').start()
        self.run_all(COMMANDS, 1)

    def test_three_servers(self):
        self.stream_mesh()
        self.run_all(COMMANDS + CLUSTER_COMMANDS, 3)


if __name__ == "__main__":
    main()
