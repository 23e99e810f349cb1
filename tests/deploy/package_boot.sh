#!/usr/bin/env bash
# Boots the Debian that package_life.sh made, with its own systemd: the hardened unit starts with
# the package, a message outlives an upgrade, and a purge stops it. Nothing is changed there.
# Usage, as root, after package_life.sh: package_boot.sh 12|13 PLACE
# Needs systemd-nspawn (Debian's systemd-container).
set -euo pipefail

release=$1 root=$2/$1
say() { printf 'Debian %s, booted: %s\n' "$release" "$*" >&2; }
[ -f "$root/next.deb" ] || { say "package_life.sh comes first" && exit 2; }

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cat >"$work/run" <<'LIFE'
#!/bin/sh
exec >/life/log 2>&1
set -e
again() { timeout 10 sh -c 'until "$@"; do sleep 0.1; done' sh "$@"; }  # until the server listens
tell() {
  systemctl kill --signal KILL rubus  # nothing waits for a server that hangs
  journalctl --no-pager --unit rubus --lines 40
}
trap '[ $? = 0 ] || tell' EXIT
dpkg --install /first.deb
again rubus stream add KEPT --subjects kept
rubus pub kept 'before the upgrade'
systemctl reload rubus
dpkg --install /next.deb
systemctl is-active rubus
again rubus stream get KEPT 1 | grep 'before the upgrade'
dpkg --remove rubus
dpkg --install /next.deb
again rubus stream get KEPT 1 | grep 'before the upgrade'
dpkg --purge rubus
if systemctl cat rubus 2>/dev/null || pidof rubus; then exit 1; fi
LIFE
chmod +x "$work/run"

# There is no network that its unit could wait for. systemd 257 wants to be told twice that this
# machine may still have the first version of cgroups.
boot=(systemd-nspawn --directory "$root" --volatile=overlay --bind "$work:/life"
  --register=no --keep-unit --private-network --console=pipe --boot
  systemd.mask=systemd-networkd-wait-online.service SYSTEMD_CGROUP_ENABLE_LEGACY_FORCE=1
  systemd.run=/life/run systemd.show_status=0)
# It leaves traces in /run, and would want systemd to run on this machine, too.
unshare --mount sh -c 'mount -t tmpfs tmpfs /run && exec "$@"' sh "${boot[@]}" \
  </dev/null >&2 || { cat "$work/log" >&2 && say FAILED && exit 1; }
say "started, reloaded, upgraded and purged"
