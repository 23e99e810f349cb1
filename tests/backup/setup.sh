#!/usr/bin/env bash
# Installs rclone under ${RUBUS_TOOLS:-$HOME/.cache/rubus}, unless it is there.
set -euo pipefail

cd "$(dirname "${BASH_SOURCE[0]}")/../.."
tools=${RUBUS_TOOLS:-$HOME/.cache/rubus}
log=$tools/backup-setup.log
PATH=$PATH:$tools/bin
mkdir -p "$tools"
exec 8>"$tools/.backup.lock"
flock 8

say() { printf 'backup setup: %s\n' "$*" >&2; }

source tests/tools/install.sh
need_conda_packages rclone rclone
