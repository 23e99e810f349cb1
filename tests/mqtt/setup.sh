#!/usr/bin/env bash
# Installs Mosquitto and three MQTT clients under $RUBUS_TOOLS/mqtt, if they are missing.
set -euo pipefail

cd "$(dirname "${BASH_SOURCE[0]}")/../.."
tools=${RUBUS_TOOLS:-$HOME/.cache/rubus}
home=$tools/mqtt
log=$home/setup.log
mkdir -p "$home"
exec 9>"$home/.lock"
flock 9

say() { printf 'mqtt setup: %s\n' "$*" >&2; }
source tests/tools/install.sh

need_packages mosquitto-clients openssl
setup_python
setup_node
need_python_tools mqtt/venv paho-mqtt==2.2.0 nats-py==2.17.0

# Installing the broker's package would start a service, so only its libraries are installed.
if [ ! -x "$home/mosquitto" ] || [[ $(ldd "$home/mosquitto") == *"not found"* ]]; then
  scratch=$(mktemp -d)
  trap 'rm -rf "$scratch"' EXIT
  (cd "$scratch" && { apt-get download mosquitto ||
    { as_root apt-get update && apt-get download mosquitto; }; }) >&2
  mapfile -t libraries < <(dpkg-deb -f "$scratch"/*.deb Depends | grep -o '\blib[a-z0-9.+-]*')
  need_packages "${libraries[@]}"
  dpkg-deb -x "$scratch"/*.deb "$scratch/files"
  install "$scratch/files/usr/sbin/mosquitto" "$home/mosquitto"
fi

if ! cmp -s tests/mqtt/clients/package-lock.json "$home/installed-lock.json"; then
  cp tests/mqtt/clients/package{,-lock}.json "$home"
  (cd "$home" && npm ci --no-audit --no-fund --ignore-scripts --loglevel=error) >&2
  cp "$home/package-lock.json" "$home/installed-lock.json"
fi
