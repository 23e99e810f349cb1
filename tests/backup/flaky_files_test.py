"""A read or a listing that ends early, as on a network volume, is not taken for the whole."""

import functools
import itertools
import os
import signal
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

from backup_case import PEER, main, rubus, sp
from generations_test import GenerationsCase

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "operator"))
from claims import Key, account_jwt, now, operator_jwt, user_jwt

EARLY_ENDS = """
#define _GNU_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>
static int ends(int file) {
  static int calls;
  char link[40], path[4096] = "";
  sprintf(link, "/proc/self/fd/%d", file);
  if (readlink(link, path, sizeof path - 1) < 0 || fnmatch(getenv("ENDS_PATH"), path, 0)) return 0;
  int number = calls++ - atoi(getenv("ENDS_AFTER"));
  return number >= 0 && number < atoi(getenv("ENDS_CALLS"));
}
ssize_t read(int file, void* bytes, size_t size) {
  return ends(file) ? 0 : syscall(SYS_read, file, bytes, size);
}
ssize_t pread(int file, void* bytes, size_t size, off_t at) {
  return ends(file) ? 0 : syscall(SYS_pread64, file, bytes, size, at);
}
struct dirent* readdir(DIR* folder) {
  struct dirent* (*next)(DIR*) = dlsym(RTLD_NEXT, "readdir");
  return ends(dirfd(folder)) ? NULL : next(folder);
}
"""


@functools.cache
def library():
    file = tempfile.NamedTemporaryFile(suffix=".so")  # noqa: SIM115  (the cache owns it)
    subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-", "-o", file.name], input=EARLY_ENDS,
                   text=True, check=True)
    return file


def ending_early(pattern, calls=1, after=0):
    """The environment of a program in which some reads of matching paths find nothing."""
    return os.environ | {
        "LD_PRELOAD": library().name, "ENDS_PATH": pattern, "ENDS_CALLS": str(calls),
        "ENDS_AFTER": str(after),
        "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}


class FlakyFiles(GenerationsCase):
    def run_flaky(self, pattern, *arguments, calls=1, code=0):
        actual, output, errors = sp.run_to_exit(rubus(), arguments,
                                                env=ending_early(pattern, calls))
        self.assertEqual(actual, code, output + errors)
        return output + errors

    def filled(self, binary):
        node, = self.servers(binary)
        client = node.connect()
        self.add_stream(client, "S")
        self.add_consumer(client, "S", "C")
        for _ in range(5):
            self.put(client, "S.a")
        return node

    def test_an_include_with_the_users_does_not_count_as_empty(self):
        self.workspace.file("users.conf", "authorization { user: u, password: p }")
        config = self.workspace.file("main.conf", "include users.conf")
        self.assertIn("ended before its size",
                      self.run_flaky("*/users.conf", "-t", "-c", config, code=1))

    def test_a_deleted_account_is_not_forgotten(self):
        operator, system, account = Key("O"), Key("A"), Key("A")
        Path(self.workspace.path, "jwt").mkdir()
        self.workspace.file(f"jwt/{account.public}.jwt.deleted", account_jwt(operator, account))
        config = self.workspace.file("main.conf", f"""listen: "127.0.0.1:-1"
            operator: {operator_jwt(operator, system_account=system.public)}
            resolver {{ type: full, dir: "{self.workspace.path}/jwt" }}""")
        self.assertIn("cannot use the resolver directory",
                      self.run_flaky("*.deleted", "-c", config, code=1))

    def test_a_reload_applies_revocations_beside_an_unreadable_file(self):
        operator, system, account, user = Key("O"), Key("A"), Key("A"), Key("U")
        Path(self.workspace.path, "jwt").mkdir()
        name = f"jwt/{account.public}.jwt"
        self.workspace.file(name, account_jwt(operator, account, top={"iat": now() - 50}))
        self.binary = rubus()
        node = self.node().configure(cluster=None, top=f"""
            operator: {operator_jwt(operator, system_account=system.public)}
            resolver {{ type: full, dir: "{self.workspace.path}/jwt" }}""").start()
        token = user_jwt(account, user, top={"iat": now() - 100}, bearer_token=True)

        def is_admitted():
            with socket.create_connection(("127.0.0.1", node.client_port), sp.DEADLINE_S) as link:
                link.sendall(f'CONNECT {{"verbose":false,"jwt":"{token}"}}\r\nPING\r\n'.encode())
                with link.makefile() as lines:
                    return lines.readline() and lines.readline() == "PONG\n"

        self.assertTrue(is_admitted())
        unreadable = Path(self.workspace.path, f"jwt/{Key('A').public}.jwt")
        unreadable.mkdir()
        os.utime(unreadable, (0, 0))  # the oldest file is read first
        unreadable.with_stem(Key("A").public).symlink_to("missing")
        self.workspace.file(name, account_jwt(operator, account, revocations={user.public: now()}))
        node.server.signal(signal.SIGHUP)
        sp.wait_until(lambda: not is_admitted(), "the revocation")

    def test_a_declaration_is_not_applied_in_part(self):
        file = self.workspace.file("streams.yaml", "streams: [{name: S}]")
        self.assertIn("ended before its size",
                      self.run_flaky("*.yaml", "apply", file, "--check", code=2))

    def test_a_store_that_is_listed_as_empty_is_not_begun_anew(self):
        node = self.filled(rubus())
        node.server.stop()
        self.assertIn("cannot list", self.run_flaky(
            "*/shard.0", "-js", "-sd", node.store, "-a", "127.0.0.1", "-p", "-1", calls=99,
            code=15))

    def test_repair_leaves_an_intact_store_alone(self):
        node = self.filled(rubus())
        node.server.stop()
        self.assertIn("intact", self.run_flaky("*/segment.1", "repair", node.store, calls=5))

    def test_recover_stops_at_an_unreadable_journal(self):
        node = self.filled(rubus())
        node.server.stop()
        self.assertIn("cannot be read", self.run_flaky(
            "*/segment.1", "recover", node.store, "--force", calls=10**6, code=1))

    def test_a_backup_keeps_the_generations_that_a_listing_missed(self):
        node = self.filled(rubus())
        self.run_tool("backup", node)
        first = self.manifests()[1]
        self.put(node.connect(), "S.b")
        self.run_tool("backup", node, env=ending_early("*/generations"))
        self.assertEqual(self.manifests()[1], first)
        self.run_tool("restore", node, "--verify", "--generation", "1")

    def test_an_import_misses_no_stream_message_or_consumer(self):
        old = self.filled(PEER)
        old.server.stop()
        for pattern, after in itertools.product(("*/streams", "*/msgs", "*/obs"), range(10)):
            new, = self.servers(rubus())
            code, output, errors = sp.run_to_exit(
                rubus(), ["import", old.store, "-s", f"127.0.0.1:{new.client_port}"],
                env=ending_early(pattern, after=after))
            new.kill()
            self.assertIn("changed during the import" if code != 0
                          else "S: imported: messages=5 last_seq=5 consumers=1", output + errors)


if __name__ == "__main__":
    main()
