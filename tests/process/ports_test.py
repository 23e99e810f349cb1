"""The test kit never gives one port to two servers."""

import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import server_process as sp


class Ports(unittest.TestCase):
    def test_threads_that_draw_the_same_number_get_different_ports(self):
        draws = iter(sorted([*range(*sp.SPARE_PORTS)] * 8))
        with (mock.patch.object(sp.random, "randint", lambda *_: next(draws)),
              ThreadPoolExecutor(8) as pool):
            ports = list(pool.map(lambda _: sp.free_port(), range(400)))
        self.assertEqual(len(set(ports)), 400)


if __name__ == "__main__":
    unittest.main()
