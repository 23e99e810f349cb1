"""Makes the process and cluster test harnesses importable, and adds pacing for long runs."""

import http.client
import os
import sys
import time
from contextlib import closing
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests" / folder) for folder in ("process", "cluster")]
import server_process as sp
from bus_client import BusClient, ConnectionEnded

__all__ = ["BusClient", "ConnectionEnded", "sp"]

TOOLS = Path(os.environ.get("RUBUS_TOOLS") or Path.home() / ".cache/rubus")
LOOPBACK = "127.0.0.1"
MIB = 1 << 20
DEADLINE_S = 120  # for steps whose duration is not under test
_started = time.monotonic()


class Unsupported(Exception):
    """This machine lacks a kernel feature or privilege that the run needs."""


def log(text):
    minutes, seconds = divmod(int(time.monotonic() - _started), 60)
    print(f"{minutes:02}:{seconds:02} {text}\n", end="", flush=True)


def pause(seconds):
    """Sets the rate of a workload or the length of a fault. Use poll() to wait for a result."""
    time.sleep(max(0, seconds))


def poll(condition, what, deadline_s=DEADLINE_S):
    """wait_until at a rate that does not use up a pod's CPU quota."""
    return sp.wait_until(lambda: condition() or pause(0.2), what, deadline_s)


def http_get(port, path, timeout=5):
    """(status, body); the status is None if no response arrives in time."""
    try:
        with closing(http.client.HTTPConnection(LOOPBACK, port, timeout=timeout)) as connection:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.read().decode(errors="replace").strip()
    except (OSError, http.client.HTTPException) as error:
        return None, repr(error)
