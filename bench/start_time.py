"""How long a server takes from exec to the first stored message that comes, and its memory then.

    start_time.py SERVER STORE_DIR STREAM SEQUENCE [STARTS]

The store is what an earlier run of the server left in STORE_DIR. It stays in the page cache: what a
disk takes to read it comes on top.
"""

import sys
import time

from kit import BusClient, memory_mib, sp


def main():
    binary, store, stream, sequence, *starts = sys.argv[1:]
    for _ in range(int(starts[0]) if starts else 5):
        port, begin = sp.free_port(), time.perf_counter()
        with (sp.Server(binary, ["-a", "127.0.0.1", "-p", port, "-js", "-sd", store]) as server,
              BusClient(server.port).sub("reply") as client):
            while b'"message"' not in client.pub(f"$JS.API.STREAM.MSG.GET.{stream}",
                                                 f'{{"seq":{sequence}}}',
                                                 reply="reply").message(60).payload:
                assert time.perf_counter() < begin + 60, "no message came"
                time.sleep(0.001)
            print(f"{(time.perf_counter() - begin) * 1000:.0f} ms, {memory_mib(server):.0f} MiB")
            server.stop()


if __name__ == "__main__":
    main()
