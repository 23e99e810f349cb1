#!/usr/bin/env python3
"""Makes the container image of a server, without a container runtime: same input, same bytes.

Usage: oci.py --output FILE --version VERSION [--revision COMMIT] [--time SECONDS] ARCH=BINARY...
The file is an OCI layout for all given architectures (amd64, arm64). It holds the server, the C
library that the binary asks for, certificates of the public authorities and tzdata; no shell. What
it is called when it is imported into a node (`k3s ctr images import`) is
localhost/rubus:VERSION.
"""

import argparse
import gzip
import hashlib
import io
import json
import os
import re
import subprocess
import sys
import tarfile
import tempfile

USER = 65532
LAYER_BYTES_MAX = 25 << 20
TRIPLETS = {"amd64": "x86_64-linux-gnu", "arm64": "aarch64-linux-gnu"}
INTERPRETERS = {"amd64": "lib64/ld-linux-x86-64.so.2", "arm64": "lib/ld-linux-aarch64.so.1"}
AUTHORITIES = "/etc/ssl/certs/ca-certificates.crt"
ZONES = "/usr/share/zoneinfo"
LICENCES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "licences.py")
# Where a runtime mounts things, and where a server without a store_dir keeps its streams.
FOLDERS = {"dev": 0o755, "proc": 0o555, "sys": 0o555, "tmp": 0o1777}
TEXTS = {
    "etc/passwd": f"root:x:0:0::/:/none\nrubus:x:{USER}:{USER}::/:/none\n",
    "etc/group": f"root:x:0:\nrubus:x:{USER}:\n",
    "etc/nsswitch.conf": "hosts: files dns\n",
}


def needed_libraries(binary, triplet):
    """name -> path of all shared libraries that are loaded with it."""
    found, pending = {}, [binary]
    while pending:
        listed = subprocess.run(["readelf", "--dynamic", "--wide", pending.pop()], check=True,
                                capture_output=True, text=True).stdout
        for name in re.findall(r"\(NEEDED\).*\[(.*)\]", listed):
            if name not in found:
                found[name] = find_library(name, triplet)
                pending.append(found[name])
    return found


def check_pages(architecture, binary):
    """A Raspberry Pi 5 has pages of 16 KiB; what is aligned to less does not start there."""
    listed = subprocess.run(["readelf", "--program-headers", "--wide", binary],
                            capture_output=True, text=True, check=True).stdout
    alignments = [int(line.split()[-1], 16) for line in listed.splitlines()
                  if line.startswith("  LOAD")]
    if architecture == "arm64" and min(alignments) < 0x10000:
        sys.exit(f"{binary} needs pages smaller than 64 KiB")


def find_library(name, triplet):
    for folder in (f"/lib/{triplet}", f"/usr/lib/{triplet}", f"/usr/{triplet}/lib"):
        path = os.path.join(folder, name)
        if os.path.exists(path):
            return os.path.realpath(path)
    sys.exit(f"{name} for {triplet} is on no usual place")


def stripped(binary, triplet):
    with tempfile.NamedTemporaryFile() as file:
        subprocess.run([f"{triplet}-strip", "--strip-all", "-o", file.name, binary], check=True)
        return read(file.name)


def read(path):
    with open(path, "rb") as file:
        return file.read()


def zone_files() -> dict[str, tuple[int, bytes]]:
    """The zones that the server accepts, and tzdata.zi, whose first line names their release."""
    names = {os.path.relpath(os.path.join(folder, name), ZONES)
             for folder, _, found in os.walk(ZONES) for name in found}
    if "Europe/Paris" not in names:
        sys.exit(f"{ZONES} has no time zones; install tzdata")
    return {f"{ZONES[1:]}/{name}": (0o644, read(f"{ZONES}/{name}"))
            for name in names if name[0].isupper() or name == "tzdata.zi"}


def files_of(architecture, binary):
    """path -> (mode, content), or (None, target) for a link."""
    triplet = TRIPLETS[architecture]
    files = {path: (0o644, text.encode()) for path, text in TEXTS.items()}
    files["usr/bin/rubus"] = (0o755, stripped(binary, triplet))
    files["usr/bin/nats-server"] = (None, "rubus")
    files["etc/ssl/certs/ca-certificates.crt"] = (0o644, read(AUTHORITIES))
    # Where Debian's OpenSSL looks by default.
    files["usr/lib/ssl/cert.pem"] = (None, "../../../etc/ssl/certs/ca-certificates.crt")
    files["usr/lib/ssl/certs"] = (None, "../../../etc/ssl/certs")
    files.update(zone_files())
    interpreter = INTERPRETERS[architecture]
    files[interpreter] = (0o755, read(find_library(os.path.basename(interpreter), triplet)))
    for name, path in needed_libraries(binary, triplet).items():
        if name != os.path.basename(interpreter):
            files[f"lib/{triplet}/{name}"] = (0o644, read(path))
    files["usr/share/doc/rubus/copyright"] = (
        0o644, subprocess.check_output([sys.executable, LICENCES, "libc6", "libcrypt1", "tzdata"]))
    return files


def tar_of(files, time, folders=None):
    """Uncompressed, in the order of names; nothing of this machine gets in."""
    folders = dict(folders or {})
    for path in files:
        while path := os.path.dirname(path):
            folders[path] = 0o755
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w", format=tarfile.USTAR_FORMAT) as tar:
        for path in sorted(folders | files):
            entry = tarfile.TarInfo(path)
            entry.mtime = time
            if path in folders:
                entry.type, entry.mode = tarfile.DIRTYPE, folders[path]
                tar.addfile(entry)
                continue
            mode, content = files[path]
            if mode is None:
                entry.type, entry.linkname, entry.mode = tarfile.SYMTYPE, content, 0o777
                tar.addfile(entry)
            else:
                entry.mode, entry.size = mode, len(content)
                tar.addfile(entry, io.BytesIO(content))
    return buffer.getvalue()


class Layout:
    """The blobs of an OCI layout by their digests."""

    def __init__(self):
        self.blobs = {}

    def add(self, content, media_type, **more):
        """Its descriptor."""
        if not isinstance(content, bytes):
            content = json.dumps(content, separators=(",", ":")).encode()
        digest = hashlib.sha256(content).hexdigest()
        self.blobs[digest] = content
        return {"mediaType": media_type, "digest": f"sha256:{digest}", "size": len(content), **more}

    def write(self, path, index, time):
        files = {f"blobs/sha256/{digest}": (0o644, content)
                 for digest, content in self.blobs.items()}
        files["oci-layout"] = (0o644, b'{"imageLayoutVersion":"1.0.0"}')
        files["index.json"] = (0o644, json.dumps(index).encode())
        with open(path, "wb") as file:
            file.write(tar_of(files, time))


def add_image(layout, architecture, binary, about):
    check_pages(architecture, binary)
    layer = tar_of(files_of(architecture, binary), about.time, FOLDERS)
    compressed = gzip.compress(layer, 9, mtime=0)
    if len(compressed) > LAYER_BYTES_MAX:
        sys.exit(f"{architecture}: {len(compressed)} bytes are more than a Pi should have to fetch")
    created = subprocess.run(["date", "--utc", f"--date=@{about.time}", "+%FT%TZ"], check=True,
                             capture_output=True, text=True).stdout.strip()
    config = {
        "architecture": architecture, "os": "linux", "created": created,
        "config": {
            "User": f"{USER}:{USER}", "Entrypoint": ["/usr/bin/nats-server"], "WorkingDir": "/",
            "Env": ["PATH=/usr/bin"], "ExposedPorts": {"4222/tcp": {}, "6222/tcp": {},
                                                       "8222/tcp": {}},
            "StopSignal": "SIGUSR2",  # lame duck: clients are told before it leaves
            "Labels": {"org.opencontainers.image.title": "Rubus",
                       "org.opencontainers.image.version": about.version,
                       "org.opencontainers.image.revision": about.revision}},
        "rootfs": {"type": "layers",
                   "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}"]},
        "history": [{"created": created, "created_by": "deploy/image/oci.py"}]}
    kind = "application/vnd.oci.image"
    manifest = {"schemaVersion": 2, "mediaType": f"{kind}.manifest.v1+json",
                "config": layout.add(config, f"{kind}.config.v1+json"),
                "layers": [layout.add(compressed, f"{kind}.layer.v1.tar+gzip")]}
    print(f"{architecture}: {len(compressed) / 2**20:.1f} MiB compressed, "
          f"{len(layer) / 2**20:.1f} MiB unpacked")
    return layout.add(manifest, manifest["mediaType"],
                      platform={"architecture": architecture, "os": "linux"})


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--output", required=True)
    parser.add_argument("--version", required=True)
    parser.add_argument("--revision", default="")
    parser.add_argument("--time", type=int, default=0)
    parser.add_argument("binaries", nargs="+", metavar="ARCH=BINARY")
    about = parser.parse_args()
    layout = Layout()
    images = []
    for word in about.binaries:
        architecture, _, binary = word.partition("=")
        if architecture not in TRIPLETS or not binary:
            parser.error(f"{word!r} is not one of {', '.join(TRIPLETS)}, '=' and a file")
        images.append(add_image(layout, architecture, binary, about))
    kind = "application/vnd.oci.image.index.v1+json"
    index = {"schemaVersion": 2, "mediaType": kind, "manifests": images}
    named = layout.add(index, kind, annotations={
        "org.opencontainers.image.ref.name": about.version,
        "io.containerd.image.name": f"localhost/rubus:{about.version}"})
    layout.write(about.output, {"schemaVersion": 2, "manifests": [named]}, about.time)


if __name__ == "__main__":
    main()
