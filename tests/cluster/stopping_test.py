"""A stopping server delivers its queued messages and announces its end. See ADR 168."""

import contextlib
import signal
import socket

from cluster_case import ClusterCase, main, sp

MESSAGES = 1000


class Stopping(ClusterCase):
    def test_a_slow_reader_that_also_writes_receives_its_backlog(self):
        for is_leaf in (False, True):
            port = sp.free_port()
            node = self.node().configure(top=f'leafnodes {{ listen: "127.0.0.1:{port}" }}').start()
            reader = self.enterContext(socket.socket())
            reader.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16384)
            reader.settimeout(sp.DEADLINE_S)
            reader.connect(("127.0.0.1", port if is_leaf else node.client_port))
            subscribe = b"LS+ z" if is_leaf else b"SUB z 1"
            reader.sendall(b'CONNECT {"name":"edge"}\r\n' + subscribe + b"\r\nPING\r\n")
            received = b""
            while b"PONG" not in received:
                received += reader.recv(4096) or self.fail(received)
            publisher = node.connect()
            for _ in range(MESSAGES):
                publisher.pub("z", "x" * 200)
            publisher.sync()
            node.server.signal(signal.SIGTERM)
            self.assertTrue(publisher.is_closed())
            while part := reader.recv(4096):
                received += part
                with contextlib.suppress(ConnectionError):
                    reader.sendall(b"PONG\r\n")
            self.assertEqual(received.count(b"MSG z"), MESSAGES)
            reader.close()
            self.assertEqual(node.server.wait_exit(), 0)

    def test_lame_duck_mode_ends_with_a_shutdown_event(self):
        nodes = self.mesh(2, top="""accounts { SYS { users: [{user: sys, password: sys}] } }
                                    system_account: SYS
                                    no_auth_user: sys""")
        watcher = nodes[0].connect().sub("$SYS.SERVER.*.SHUTDOWN").sync()
        sp.wait_until(lambda: "SHUTDOWN" in str(nodes[1].routez("?subs=1")), "the subscription")
        nodes[1].server.signal(signal.SIGUSR2)
        self.assertIn(nodes[1].name.encode(), watcher.message().payload)


if __name__ == "__main__":
    main()
