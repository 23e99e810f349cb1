#!/usr/bin/env bash
# Brings in what the tests of deploy/ need: Helm, actionlint, promtool, the nats tool, bubblewrap
# and the types of Flux. It changes nothing when everything is there. All is
# put under ${RUBUS_TOOLS:-$HOME/.cache/rubus}; only Debian packages go into the system.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
tools=${RUBUS_TOOLS:-$HOME/.cache/rubus}
PATH=$tools/toolchain/bin:$PATH  # from ./dev setup
mkdir -p "$tools/bin"
exec 8>"$tools/.deploy.lock"
flock 8

say() { printf 'deploy setup: %s\n' "$*" >&2; }

find_go() {
  local candidate
  for candidate in "$tools/go/bin/go" "$(command -v go || true)" /usr/local/go/bin/go; do
    if [ -n "$candidate" ] && [ -x "$candidate" ]; then
      printf '%s\n' "$candidate"
      return 0
    fi
  done
  say "no go tool on PATH or in $tools/go/bin; ./dev test installs one"
  return 1
}

install_go_tool() {  # name of the binary, package, version; the binary holds the version it has
  local name=$1 package=$2 version=$3 go
  [ -x "$tools/bin/$name" ] && grep -aq "$(printf '\t')$version$(printf '\t')" "$tools/bin/$name" &&
    return 0
  go=$(find_go)
  say "go install $package@$version (minutes)"
  GOBIN=$tools/bin GOFLAGS= CGO_ENABLED=0 nice "$go" install -ldflags '-s -w' \
    "$package@$version" >&2
}

# The types of Flux and Kustomize, which read manifests strictly.
build_flux_check() {
  local source=$here/flux stamp=$tools/flux_check.stamp inputs go
  inputs=$(cat "$source"/main.go "$source"/go.* | sha256sum)
  [ -x "$tools/bin/flux_check" ] && [ "$(cat "$stamp" 2>/dev/null)" = "$inputs" ] && return 0
  go=$(find_go)
  say "building flux_check"
  (cd "$source" && CGO_ENABLED=0 nice "$go" build -mod=readonly -o "$tools/bin/flux_check" .) >&2
  printf '%s\n' "$inputs" >"$stamp"
}

# Debian has no Telegraf. With only the example's plugins, it compiles in about a minute.
build_telegraf() {
  local version=v1.37.2 tags=custom,inputs.nats_consumer,parsers.json,processors.regex go
  tags+=,processors.date,outputs.prometheus_client
  grep -aqs "telegraf$(printf '\t')$version" "$tools/bin/telegraf" &&
    grep -aq -- "-tags=$tags\$" "$tools/bin/telegraf" && return 0
  go=$(find_go)
  say "go install Telegraf $version"
  GOBIN=$tools/bin GOFLAGS='' CGO_ENABLED=0 nice "$go" install -tags "$tags" \
    -gcflags 'all=-N -l -dwarf=false' -ldflags '-s -w' \
    "github.com/influxdata/telegraf/cmd/telegraf@$version" >&2
}

as_root=()
[ "$(id -u)" -eq 0 ] || as_root=(sudo)

apt() {  # once more with new package lists
  local command=("${as_root[@]}" env DEBIAN_FRONTEND=noninteractive
    apt-get -o DPkg::Lock::Timeout=300)
  "${command[@]}" "$@" >&2 || { "${command[@]}" update >&2 && "${command[@]}" "$@" >&2; }
}

need_packages() {
  say "apt-get install $*"
  apt install -y --no-install-recommends "$@"
}

install_go_tool helm helm.sh/helm/v4/cmd/helm v4.3.2
install_go_tool actionlint github.com/rhysd/actionlint/cmd/actionlint v1.7.12
take_program() {  # out of the Debian package of its name, without the service that comes along
  [ -x "$tools/bin/$1" ] && return 0
  local place
  place=$(mktemp -d)
  (cd "$place" && apt download "$1" && dpkg-deb -x ./*.deb .)
  install -m 755 "$place/usr/bin/$1" "$tools/bin/$1"
  rm -rf "$place"
}

build_flux_check
build_telegraf
# bwrap plays the pods, which use curl and jq; shellcheck is asked by actionlint.
packages=()
for pair in bwrap:bubblewrap skopeo:skopeo shellcheck:shellcheck curl:curl jq:jq; do
  command -v "${pair%:*}" >/dev/null || packages+=("${pair#*:}")
done
[ ${#packages[@]} -eq 0 ] || need_packages "${packages[@]}"
take_program docker-registry
take_program prometheus
"$here/../interop/setup.sh" cli promtool python
