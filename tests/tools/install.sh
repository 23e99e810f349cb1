# shellcheck shell=bash
# Sourced by ./dev: installs the packages and tools that its commands need, if they are missing.
: "${tools:?}" "${log:?}"
source tests/tools/toolchain.sh

# ---- packages -----------------------------------------------------------------------------------

# shellcheck source=/dev/null
debian_version() { (. /etc/os-release && printf '%s' "${VERSION_ID:-0}"); }

as_root() {
  if [ "$(id -u)" -eq 0 ]; then "$@"; else sudo "$@"; fi
}

is_installed() { dpkg-query -W -f '${Status}' "$1" 2>/dev/null | grep -q 'install ok installed'; }

apt_install() {  # into the log; a dot now and then says that it goes on
  as_root env DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=300 \
    install -y -q --no-install-recommends "$@" 2>&1 | tee "$log" | {
    local count=0
    while read -r _; do
      ((++count % 20)) || printf . >&2
    done
    printf '\n' >&2
  }
}

need_packages() {  # installs those of the named Debian packages that are missing
  local name missing=()
  for name in "$@"; do
    is_installed "$name" || missing+=("$name")
  done
  [ ${#missing[@]} -eq 0 ] && return 0
  say "apt-get install ${missing[*]}"
  if ! apt_install "${missing[@]}"; then
    say "once more, with new package lists"
    as_root apt-get update -q >"$log" 2>&1 || say "apt-get update had errors, going on"
    apt_install "${missing[@]}" || {
      tail -n 20 "$log" >&2
      say "could not install: ${missing[*]}"
      return 1
    }
  fi
}

build_packages() {
  local boost="libboost-dev libboost-json-dev"
  # Debian 12's default Boost is 1.74, which has no Boost.JSON that we can use.
  [ "$(debian_version)" = 12 ] && boost="libboost1.81-dev libboost-json1.81-dev"
  # zlib: the static libcrypto of Debian 13 needs it.
  echo libc6-dev binutils ninja-build ccache pkg-config git "$boost" libabsl-dev libxxhash-dev \
    libzstd-dev zlib1g-dev libssl-dev libcrypt-dev librapidcheck-dev libgtest-dev libgmock-dev \
    libbenchmark-dev libsodium-dev libyaml-dev esbuild ca-certificates
}

setup_build() {
  local packages
  read -ra packages < <(build_packages)
  need_packages "${packages[@]}"
  setup_python
  setup_gcc
  setup_cmake
}

setup_test_packages() {
  need_packages openssl curl mold bindfs e2fsprogs mount
  setup_yaml
  setup_clang
  setup_node
  setup_clang_format
}

# Only version 14 formats as the tree is formatted. Debian 12 is the last that carries it; later
# ones take the same program from Python's packages.
setup_clang_format() {
  command -v clang-format-14 >/dev/null && return 0
  if [ "$(debian_version)" = 12 ]; then
    need_packages clang-format-14
    return
  fi
  need_python_tools clang-format clang-format==14.0.6 || return 1
  mkdir -p "$tools/bin"
  ln -sf ../clang-format/bin/clang-format "$tools/bin/clang-format-14"
}

# ---- Go tools: the control server and the CLI ---------------------------------------------------

go_is_recent() {  # Go 1.21 and newer fetch the toolchain that a module asks for by themselves
  local minor
  minor=$("$1" env GOVERSION 2>/dev/null | sed -n 's/^go1\.\([0-9]*\).*/\1/p')
  [ -n "$minor" ] && [ "$minor" -ge 21 ]
}

find_go() {  # prints the path of a recent enough go
  local candidate
  for candidate in "$(command -v go || true)" /usr/local/go/bin/go "$tools/go/bin/go"; do
    if [ -n "$candidate" ] && [ -x "$candidate" ] && go_is_recent "$candidate"; then
      printf '%s\n' "$candidate"
      return 0
    fi
  done
  return 1
}

# Debian 12 carries Go 1.19, too old to fetch a newer one by itself, but its `go mod download`
# brings any module, checked against the checksum database; a Go toolchain is one. What a newer
# go command would do after that (restore the go.mod names, make binaries executable) is done here.
bootstrap_go() {
  local old=$1 machine version=v0.0.1-go1.27.5 source file
  case $(uname -m) in
    x86_64) machine=linux-amd64 ;;
    aarch64) machine=linux-arm64 ;;
    *) say "no Go toolchain known for $(uname -m)" && return 1 ;;
  esac
  say "fetching a newer Go toolchain with $("$old" env GOVERSION)"
  local cache=$tools/go-bootstrap
  (cd / && GOFLAGS=-modcacherw GOPATH=$cache "$old" mod download \
    "golang.org/toolchain@$version.$machine") >"$log" 2>&1 || {
    tail -n 5 "$log" >&2
    return 1
  }
  source=$cache/pkg/mod/golang.org/toolchain@$version.$machine
  find "$source" -name _go.mod | while read -r file; do
    mv "$file" "$(dirname "$file")/go.mod"
  done
  chmod -R u+w "$source"
  chmod -R a+x "$source/bin" "$source/pkg/tool"
  rm -rf "$tools/go"
  mv "$source" "$tools/go"
  rm -rf "$cache"
}

setup_go() {
  find_go >/dev/null && return 0
  need_packages golang-go || return 1
  find_go >/dev/null && return 0
  bootstrap_go "$(command -v go)" && find_go >/dev/null
}

# The versions that conversations and tables were recorded with: a newer one may say other things,
# and a test run must not depend on the day.
nats_server_version=v2.15.4
nats_cli_version=v0.5.1
refresh=no  # yes: install the newest versions instead

install_go_tool() {  # name of the binary, module path, version, folder (optional)
  local name=$1 module=$2 version=$3 folder=${4:-$tools/bin} go
  # The binary holds the version it was made from.
  [ "$refresh" = no ] || version=latest
  [ "$version" != latest ] && [ -x "$folder/$name" ] &&
    grep -aq "^mod.*$(printf '\t')$version$(printf '\t')" "$folder/$name" && return 0
  setup_go || return 1
  go=$(find_go)
  say "go install $module@$version"
  mkdir -p "$folder"
  GOBIN=$folder GOFLAGS='' CGO_ENABLED=0 "$go" install "$module@$version" >"$log" 2>&1 || {
    tail -n 5 "$log" >&2
    return 1
  }
}

setup_old_peer() {  # 2.11, 2.12 or 2.14; installs $tools/nats-server-SERIES/nats-server
  local -A versions=([2.11]=v2.11.17 [2.12]=v2.12.15 [2.14]=v2.14.1)
  refresh=no install_go_tool nats-server github.com/nats-io/nats-server/v2 "${versions[$1]}" \
    "$tools/nats-server-$1"
}

setup_control() {
  local failed=no
  install_go_tool nats-server github.com/nats-io/nats-server/v2 $nats_server_version || failed=yes
  install_go_tool nats github.com/nats-io/natscli/nats $nats_cli_version || failed=yes
  if [ $failed = yes ]; then
    say "######################################################################################"
    say "# The control nats-server or the nats CLI could not be installed. ./dev test FAILS    #"
    say "# without them, it does not pass quietly. Install them into $tools/bin"
    say "######################################################################################"
    return 1
  fi
}

# ---- tools from PyPI and conda-forge ------------------------------------------------------------

need_python_tools() {  # environment name, pinned requirements; installs into $tools/NAME
  local place=$tools/$1 wanted
  shift
  wanted="$("${venv_python:-python3}" --version) $*"
  [ "$(cat "$place/installed" 2>/dev/null)" != "$wanted" ] || return 0
  say "pip install $*"
  { "${venv_python:-python3}" -m venv --clear "$place" &&
    "$place/bin/pip" install "$@"; } >"$log" 2>&1 || {
    tail -n 5 "$log" >&2
    return 1
  }
  echo "$wanted" >"$place/installed"
}

setup_yaml() {
  python3 -c 'import yaml' 2>/dev/null && return 0
  say "pip install PyYAML"
  python3 -m pip install -q --disable-pip-version-check PyYAML==6.0.5 >&2
}

need_conda_packages() {  # environment name, arguments of micromamba; installs into $tools/NAME
  local place=$tools/$1
  shift
  [ "$(cat "$place/installed" 2>/dev/null)" != "$*" ] || return 0
  setup_micromamba || return 1
  say "micromamba create: $*"
  micromamba create -y -q -p "$place" -c conda-forge --override-channels "$@" >&2 || return 1
  echo "$*" >"$place/installed"
}

setup_linters() {
  need_packages clang-tidy-22 shellcheck
  setup_node
  need_python_tools linters ruff==0.17.9 mypy==2.5.0
  local place=$tools/console-linters
  cmp -s io/console/package-lock.json "$place/installed" && return 0
  say "npm ci: TypeScript and oxlint"
  mkdir -p "$place"
  cp io/console/package.json io/console/package-lock.json "$place"
  (cd "$place" && npm ci --no-audit --no-fund --ignore-scripts --loglevel=error) >&2
  cp io/console/package-lock.json "$place/installed"
}

# Debian has no conda client. py-rattler, the conda project's library on PyPI, fetches one.
setup_micromamba() {
  command -v micromamba >/dev/null && return 0
  need_packages python3-venv ca-certificates || return 1
  venv_python=/usr/bin/python3 need_python_tools rattler py-rattler==0.30.2 || return 1
  say "installing micromamba from conda-forge"
  "$tools/rattler/bin/python" tests/tools/conda_install.py "$tools/micromamba" micromamba ||
    return 1
  mkdir -p "$tools/bin"
  ln -sf ../micromamba/bin/micromamba "$tools/bin/micromamba"
}

setup_valkey() { need_conda_packages valkey valkey-server; }

# It supports one version of Python, and pins its own libraries.
setup_home_assistant() {
  local place=$tools/home-assistant
  local wanted=(homeassistant==2026.12.2 paho-mqtt==2.1.0 aiohasupervisor==0.11.0)
  [ "$(cat "$place/installed" 2>/dev/null)" != "${wanted[*]}" ] || return 0
  setup_micromamba || return 1
  say "micromamba create and pip install: Home Assistant"
  micromamba create -y -q -p "$place" -c conda-forge --override-channels python=3.14 pip >&2
  "$place/bin/python" -m pip install -q --root-user-action ignore "${wanted[@]}" >&2
  echo "${wanted[*]}" >"$place/installed"
}

setup_soak() {
  need_packages iproute2 e2fsprogs mount && setup_yaml || return 1
  command -v fusermount >/dev/null || need_packages fuse3 || return 1
  need_conda_packages seaweedfs seaweedfs=4.09
}

# Its tags are no Go versions, and `go install` refuses a module that replaces a dependency.
setup_recent_seaweedfs() {
  local module=github.com/seaweedfs/seaweedfs@v0.0.0-20261109003541-7506e5f91cd6
  local program=$tools/seaweedfs-4.53/bin/weed go source
  [ ! -x "$program" ] || return 0
  setup_go
  go=$(find_go)
  say "go build: SeaweedFS 4.53 (five minutes)"
  source=$("$go" mod download -json $module | sed -n 's/^.*"Dir": "\(.*\)".*$/\1/p')
  (cd "$source" && GOFLAGS='' CGO_ENABLED=0 "$go" build -ldflags '-s -w' -o "$program" ./weed)
}
