#!/usr/bin/env bash
# Makes the Debian package of a server that is built already: same input, same bytes.
# Usage: deb.sh ARCH BINARY VERSION FOLDER [SIMULATOR]
# ARCH is amd64 or arm64, SOURCE_DATE_EPOCH dates it.
set -euo pipefail
umask 022

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
architecture=$1 binary=$2 version=$3 out=$4
declare -A triplets=([amd64]=x86_64-linux-gnu [arm64]=aarch64-linux-gnu)
triplet=${triplets[$architecture]}
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-0}
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
chmod 755 "$root"

install -D -m 755 "$binary" "$root/usr/bin/rubus"
"$triplet-strip" --strip-all "$root/usr/bin/rubus"
if [ $# -ge 5 ]; then
  install -m 755 "$5" "$root/usr/bin/rubus-sim"
  "$triplet-strip" --strip-all "$root/usr/bin/rubus-sim"
fi
install -D -m 644 "$here/rubus.service" "$root/usr/lib/systemd/system/rubus.service"
install -m 644 -t "$root/usr/lib/systemd/system" "$here"/rubus-backup.{service,timer}
install -D -m 644 "$here/rubus.conf" "$root/etc/rubus/rubus.conf"
doc=$root/usr/share/doc/rubus
install -D -m 644 -t "$doc" "$here/../../README.md" "$here/../example.conf"
install -D -m 644 -t "$doc/docs" "$here"/../../docs/*.md
install -D -m 644 -t "$doc/docs/charts" "$here"/../../docs/charts/*.svg
python3 "$here/../licences.py" >"$doc/copyright"
gzip -9n <"$here/../../CHANGELOG.md" >"$doc/changelog.gz"

# The newest symbols of the C library that it asks for say which release it needs.
libc=$(readelf --version-info --wide "$root"/usr/bin/* | grep -o 'GLIBC_[0-9.]*' |
  sort -uV | tail -n 1)
# dpkg sorts 1.0.0~rc1 below 1.0.0, but 1.0.0-rc1 above it.
debian_version=$(tr - '~' <<<"$version")
install -d "$root/DEBIAN"
cat >"$root/DEBIAN/control" <<TEXT
Package: rubus
Version: $debian_version
Architecture: $architecture
Maintainer: Rubus maintainers <rubus@localhost>
Depends: libc6 (>= ${libc#GLIBC_}), libcrypt1, init-system-helpers, tzdata
Recommends: ca-certificates, tzdata-legacy
Section: net
Priority: optional
Installed-Size: $(du -sk --apparent-size "$root/usr" | cut -f 1)
Description: NATS-compatible message broker
 Any NATS client can talk to it; it takes the configuration files and the command line of
 nats-server. Streams are kept on the disk before they are acknowledged.
TEXT
echo /etc/rubus/rubus.conf >"$root/DEBIAN/conffiles"
(cd "$root" && find usr -type f -print0 | sort -z | xargs -0 md5sum) >"$root/DEBIAN/md5sums"
install -m 755 "$here/postinst" "$here/prerm" "$here/postrm" "$root/DEBIAN/"

find "$root" -print0 | xargs -0 touch --no-dereference --date="@$SOURCE_DATE_EPOCH"
mkdir -p "$out"
dpkg-deb --root-owner-group -Zxz --build "$root" "$out/rubus_${version}_$architecture.deb"
