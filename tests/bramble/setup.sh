#!/usr/bin/env bash
# Brings in what ./dev bramble needs besides the tools of tests/deploy: Kubernetes, etcd and kubectl
# as conda-forge packs them, and Flux' controllers. It changes nothing when everything is there. All
# is put under ${RUBUS_TOOLS:-$HOME/.cache/rubus}.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
tools=${RUBUS_TOOLS:-$HOME/.cache/rubus}
programs=(etcd kube-apiserver kube-controller-manager kube-scheduler kubectl)

say() { printf 'bramble setup: %s\n' "$*" >&2; }

missing() {
  local name
  for name in "${programs[@]}"; do
    [ -x "$tools/bin/$name" ] || command -v "$name" >/dev/null || return 0
  done
  return 1
}

if missing; then
  command -v micromamba >/dev/null || {
    say "put these on PATH, or install micromamba, which gets them: ${programs[*]}"
    exit 1
  }
  say "micromamba create: Kubernetes and etcd"
  micromamba create -y -q -p "$tools/kubernetes" -c conda-forge --override-channels \
    "kubernetes-server>=1.34" "kubernetes-client>=1.34" etcd >&2
  for name in "${programs[@]}"; do
    ln -sf "../kubernetes/bin/$name" "$tools/bin/$name"
  done
fi

"$here/../backup/setup.sh"

# The kinds of objects that Prometheus' operator adds and the chart makes, and Flux with its own.
if ! cmp -s "$here/flux.mod" "$tools/crds/flux.mod"; then
  PATH=$tools/go/bin:$PATH:/usr/local/go/bin
  place=$(mktemp -d)
  trap 'rm -rf "$place"' EXIT
  cp "$here/flux.mod" "$place/go.mod"
  cd "$place"
  say "go build: Flux' controllers (five minutes)"
  GOBIN=$tools/bin GOFLAGS=-mod=mod CGO_ENABLED=0 nice go install \
    -gcflags 'all=-N -l -dwarf=false' -ldflags '-s -w' tool
  folder_of() { go mod download -json "$1" | sed -n 's/^.*"Dir": "\(.*\)".*$/\1/p'; }
  mkdir -p crds/flux crds/prometheus
  cp "$(folder_of github.com/fluxcd/helm-controller)"/config/crd/bases/*.yaml \
    "$(folder_of github.com/fluxcd/source-controller)"/config/crd/bases/*.yaml crds/flux
  operator=$(folder_of github.com/prometheus-operator/prometheus-operator@v0.88.0)
  cp "$operator"/example/prometheus-operator-crd/*_{podmonitors,prometheuses,prometheusrules}.yaml \
    crds/prometheus
  cp "$here/flux.mod" crds
  rm -rf "$tools/crds"
  mv crds "$tools/crds"
fi
