#!/usr/bin/env python3
"""Every command refuses a large file of the wrong kind, with a short message and little memory."""

import os
import resource
import subprocess

from incident_case import IncidentCase, main

LARGE = 2 << 30
ADDRESS_SPACE = 10**9


class WrongFiles(IncidentCase):
    def files(self):
        for name, start in (("zeros", b""), ("log.scn", b"a line of a log\n" * 100_000),
                            ("json", b'{"a":'), ("recording", b"RUBUSREC")):
            with open(self.path(name), "wb") as file:
                file.write(start)
                file.truncate(LARGE)
            yield str(self.path(name))
        yield "/dev/zero"

    def refusal(self, binary, *arguments):
        """The exit code."""
        def limit():
            resource.setrlimit(resource.RLIMIT_AS, (ADDRESS_SPACE, ADDRESS_SPACE))

        done = subprocess.run([binary, *arguments], capture_output=True, text=True, check=False,
                              timeout=60, preexec_fn=limit)
        self.assertLess(len(done.stderr), 1000, arguments)
        self.assertIn(os.path.basename(arguments[-1]), done.stderr, arguments)
        return done.returncode

    def test_rubus_sim(self):
        for path in self.files():
            for command in (["run"], ["show"], ["timeline"], ["reconstruct"], ["replay"],
                            ["diverge", path]):
                self.assertEqual(self.refusal(os.environ["RUBUS_SIM"], *command, path), 2, command)

    def test_rubus(self):
        node = self.node().configure(cluster=None).start()
        publish = ["pub", "a", "b", "--tlsfirst", "--server", f"tls://127.0.0.1:{node.client_port}"]
        for path in self.files():
            for command in (["-t", "-c"], [*publish, "--creds"], [*publish, "--nkey"],
                            [*publish, "--tlsca"], [*publish, "--tlskey", path, "--tlscert"]):
                self.assertIn(self.refusal(node.binary, *command, path), (1, 2), command)


if __name__ == "__main__":
    main()
