#!/usr/bin/env bash
# Installs, upgrades and purges the Debian package in a new Debian that has nothing else: it runs
# there, its unit is sound, a changed configuration stays, and nothing is left in the end.
# Usage, as root: package_life.sh 12|13 PACKAGE.deb PLACE
set -euo pipefail

release=$1 package=$2 place=$3
root=$place/$release
declare -A names=([12]=bookworm [13]=trixie)

say() { printf 'Debian %s: %s\n' "$release" "$*" >&2; }
fail() {
  say "FAILED: $*"
  exit 1
}
inside() { chroot "$root" /usr/bin/env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin LANG=C "$@"; }
files() { (cd "$root" && find etc usr lib var/lib -xdev -not -path '*/dpkg/*' \
  -not -path '*/deb-systemd-helper*' | sort); }

if [ ! -x "$root/usr/bin/dpkg" ]; then
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' | head -n 1)
  say "debootstrap"
  mkdir -p "$place"
  debootstrap --variant=minbase --include=systemd,init-system-helpers,tzdata "${names[$release]}" \
    "$root" "$mirror" >"$place/$release.log" 2>&1 || fail "debootstrap, see $place/$release.log"
fi

# The same package with a higher number, for the upgrade.
next=$(mktemp -d)
trap 'rm -rf "$next"' EXIT
dpkg-deb --raw-extract "$package" "$next/tree"
sed -i 's/^Version: .*/&+next/' "$next/tree/DEBIAN/control"
dpkg-deb --root-owner-group -Znone --build "$next/tree" "$root/next.deb" >/dev/null
cp "$package" "$root/first.deb"

inside dpkg --purge rubus >/dev/null 2>&1 || true  # of a run that failed
mkdir -p "$root/var/lib/private"
files >"$next/before"
inside dpkg --install /first.deb >"$next/log" 2>&1 || { cat "$next/log" >&2 && fail "install"; }
inside rubus -t -c /etc/rubus/rubus.conf >/dev/null || fail "its own configuration"
inside rubus-sim run --seeds 1..1 >/dev/null || fail "the simulator"
inside systemd-analyze verify /lib/systemd/system/rubus.service || fail "the unit"
inside systemd-analyze security --offline=true --threshold=20 rubus.service >"$next/security" ||
  { tail -n 3 "$next/security" >&2 && fail "the unit is exposed"; }
say "$(tail -n 1 "$next/security")"
[ -L "$root/etc/systemd/system/multi-user.target.wants/rubus.service" ] || fail "not enabled"

echo '# mine' >>"$root/etc/rubus/rubus.conf"
inside dpkg --install /next.deb >"$next/log" 2>&1 || { cat "$next/log" >&2 && fail "upgrade"; }
grep -q '# mine' "$root/etc/rubus/rubus.conf" || fail "the upgrade lost the configuration"

mkdir -p "$root/var/lib/private/rubus"
inside dpkg --remove rubus >"$next/log" 2>&1 || fail "remove"
[ -d "$root/var/lib/private/rubus" ] || fail "removing took the streams"
inside dpkg --purge rubus >"$next/log" 2>&1 || { cat "$next/log" >&2 && fail "purge"; }
files >"$next/after"
diff "$next/before" "$next/after" >&2 || fail "something is left"
say "installed, upgraded, removed and purged"
