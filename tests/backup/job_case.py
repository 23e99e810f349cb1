"""The steps of the chart's backup Job, on a small volume, with a shifted clock and real rclone."""

import contextlib
import functools
import os
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import backup_case
from backup_case import TOOLS
from generations_test import GenerationsCase

SCRIPT = Path(__file__).resolve().parents[2] / "deploy/chart/files/rclone.sh"
RCLONE = Path(os.environ.get("RUBUS_RCLONE", TOOLS / "rclone/bin/rclone"))
SKIPPED = 77
DAY_S = 86400
MONDAY_NOON = 2_209_118_400  # January 2, 2040
ONLY_LAST = ("--keep-last=1", "--keep-daily=0", "--keep-weekly=0")
# It does not allocate, because a sanitizer's allocator reads the clock.
SHIFTED_CLOCK = """
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t clock, struct timespec* time) {
  int result = syscall(SYS_clock_gettime, clock, time);
  if (clock == CLOCK_REALTIME) time->tv_sec += atoll(getenv("CLOCK_SHIFT"));
  return result;
}
"""


@functools.cache
def clock_library():
    library = tempfile.NamedTemporaryFile(suffix=".so")  # noqa: SIM115  (the cache owns it)
    subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-", "-o", library.name], input=SHIFTED_CLOCK,
                   text=True, check=True)
    return library


def on_day(day):
    """The environment of a program whose clock shows this many days after a Monday noon."""
    return os.environ | {
        "LD_PRELOAD": clock_library().name,
        "CLOCK_SHIFT": str(int(MONDAY_NOON + day * DAY_S - time.time())),
        "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}


def flip_a_bit(path, at=None):
    content = bytearray(path.read_bytes())
    content[len(content) // 2 if at is None else at] ^= 1
    path.write_bytes(content)


def files_in(folder):
    return {str(path.relative_to(folder)): path.read_bytes() for part in ("generations", "streams")
            for path in (folder / part).rglob("*") if path.is_file()}


class JobCase(GenerationsCase):
    def setUp(self):
        super().setUp()
        self.volume = Path(self.workspace.path, "volume")
        self.volume.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=8m", "tmpfs", self.volume], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", self.volume], check=True)
        self.folder = self.volume / "_G"
        self.remote = Path(self.workspace.path, "remote")
        self.offsite = self.remote / "_G"
        refusing = self.enterContext(socket.socket())
        refusing.bind(("127.0.0.1", 0))
        self.unreachable = f":webdav,url='http://127.0.0.1:{refusing.getsockname()[1]}':backups"
        self.rclone_env = {"PATH": f"{RCLONE.parent}:/usr/bin:/bin", "RCLONE_CONFIG": "/dev/null",
                           "RCLONE_RETRIES": "1"}

    def leave_space(self, size):
        """Another file fills the volume, except for this many bytes; with None, it is removed."""
        filler = self.volume / "filler"
        filler.unlink(missing_ok=True)
        if size is not None:
            with contextlib.suppress(OSError), filler.open("wb", 0) as file:
                while True:
                    file.write(bytes(1 << 20))
            os.truncate(filler, max(0, filler.stat().st_size - size))

    def rclone(self, action, remote=None, status=0):
        done = subprocess.run(["sh", SCRIPT, action, self.volume, remote or self.remote],
                              env=self.rclone_env, text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=200, check=False)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def night(self, node, *flags):
        self.rclone("fetch")
        self.run_tool("backup", node, *flags)
        self.rclone("upload")


def main():
    if "RUBUS_OWN_MOUNTS" not in os.environ:
        unshare = ["unshare", "--mount", *(["--map-root-user"] if os.geteuid() != 0 else [])]
        if subprocess.run([*unshare, "true"], check=False).returncode != 0:
            print("skipped: this user cannot create a mount namespace")
            sys.exit(SKIPPED)
        os.execvpe("unshare", [*unshare, sys.executable, *sys.argv],
                   {**os.environ, "RUBUS_OWN_MOUNTS": "1"})
    backup_case.main()
