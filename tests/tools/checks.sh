# shellcheck shell=bash
# Sourced by ./dev: the linters, and the long checks that the nightly workflow runs.
: "${root:?}" "${tools:?}" "${log:?}"

number_option() {  # flag, default, arguments; prints the flag's value and refuses anything else
  local flag=$1 default=$2
  shift 2
  [ $# -gt 0 ] || set -- "$flag" "$default"
  [[ $# -eq 2 && $1 == "$flag" && $2 =~ ^[1-9][0-9]*$ ]] ||
    refuse "expected '$flag N' with a positive number, got '$*'"
  echo "$2"
}

with_tools_as_root() { as_root env "RUBUS_TOOLS=$tools" "PATH=$PATH" "$@"; }

command_lint() {
  setup_build
  setup_linters
  [[ " $* " == *" --build"[\ =]* ]] || cmake --preset dev >"$log"
  exec python3 tests/tidy/lint.py "$@"
}

command_seeds() {
  [[ ${1:-} =~ ^[0-9]+$ ]] || refuse "seeds: needs a batch number"
  local count
  count=$(number_option --count 5000 "${@:2}")
  setup_build
  build release rubus-sim component_simulation
  exec python3 tests/sim/seeds.py build/release build/simulation "$1" "$count"
}

command_metered() {
  [ $# -gt 0 ] || set -- --survey --tasks aged/ --seeds 1..3
  setup_build
  build metered rubus-sim
  exec build/metered/rubus-sim run --metered "$@"
}

# Reports go to files, because a test may kill a server without looking at its output.
sanitized_ctest() {  # preset, ctest arguments
  local reports=$root/build/sanitizer-reports/$1 failed=0
  rm -rf "$reports"
  mkdir -p "$reports"
  ASAN_OPTIONS=log_path=$reports/asan:${ASAN_OPTIONS:-} TSAN_OPTIONS=log_path=$reports/tsan \
    UBSAN_OPTIONS=log_path=$reports/ubsan:print_stacktrace=1 \
    ctest --test-dir "build/$1" -j 2 --output-on-failure --no-tests=error \
    "${@:2}" || failed=1
  if [ -n "$(ls "$reports")" ]; then
    head -n 60 "$reports"/* >&2
    say "sanitize: reports are in $reports"
    failed=1
  fi
  return $failed
}

command_sanitize() {
  [[ $* == address || $* == thread ]] || refuse "sanitize: needs 'address' or 'thread'"
  setup_build
  setup_test_packages
  if [ "$1" = thread ]; then  # only io/ starts threads
    build tsan io_test rubus
    sanitized_ctest tsan -R '^(io_test|accounts_2_shards|process_client_streams|cluster_streams)$'
  else  # the long seed ranges would exceed their time limits
    build asan-ubsan
    sanitized_ctest asan-ubsan -L '^(unit|prop|fuzz)$' -LE '^sim$'
    # Looking for uses of the stack after a return makes a simulation take 2.6 times as long.
    ASAN_OPTIONS=detect_stack_use_after_return=0 \
      sanitized_ctest asan-ubsan -L '^sim$' -E '_seeds$|^sim_jepsen$'
  fi
}

command_differential() {
  setup_build
  setup_control
  [[ " $* " =~ \ (--server|--help|-h)[\ =] ]] || build release rubus
  exec python3 tests/differential/differential.py --server "$root/build/release/rubus" "$@"
}

command_upheaval() {
  local seconds
  seconds=$(number_option --seconds 30 "$@")
  setup_build
  build release rubus
  RUBUS_SECONDS=$seconds python3 tests/cluster/upheaval_test.py \
    --servers "$root/build/release/rubus"
}

earlier_releases=(7ccc37e6ff98b30dbbed0b7db6f05e2e24276b13 268c6f26949e57b11670c82ae4a1a478024fb080
                  fa5b0ec4fdceca2132f21bce84447dc0f6b91c31)

build_release() {  # commit, path of the binary to make
  local tree=$root/build/previous-release
  git cat-file -e "$1" 2>/dev/null ||
    git fetch -q --depth 1 origin "$1" ||
    refuse "upgrade: this clone lacks commit $1; pass its server as --old BINARY"
  rm -rf "$tree"
  mkdir -p "$tree"
  git archive "$1" | tar -x -C "$tree"
  # Their sources were written for Debian's compiler, and warnings are errors.
  CC=/usr/bin/gcc CXX=/usr/bin/g++ "$tree/dev" build release rubus
  install -D "$tree/build/release/rubus" "$2"
  rm -rf "$tree"
}

command_upgrade() {
  local binaries=() release old new=$root/build/release/rubus
  setup_build
  if [ "${1:-}" = --old ]; then
    [ -x "${2:-}" ] || refuse "upgrade: --old needs a server binary"
    binaries=("$(readlink -f "$2")")
    shift 2
  else
    for release in "${earlier_releases[@]}"; do
      old=$tools/releases/$release/rubus
      [ -x "$old" ] || build_release "$release" "$old"
      binaries+=("$old")
    done
  fi
  build release rubus
  for old in "${binaries[@]}"; do
    say "upgrade from $old"
    RUBUS_OLD=$old python3 tests/upgrade/memory_streams_test.py --servers "$new"
    python3 tests/upgrade/rolling_upgrade.py --old "$old" --new "$new" "$@"
    if grep -q 'MQTT_state' "$old"; then  # 7ccc37e has neither MQTT nor sources
      RUBUS_OLD=$old python3 tests/upgrade/rolling_features.py --servers "$new"
    fi
  done
}

command_backups() {
  [ $# -eq 0 ] || refuse "backups: takes no arguments, got '$1'"
  local series part
  setup_build
  setup_control
  build release rubus
  for series in 2.11 2.12 2.14; do
    setup_old_peer $series
    for part in backup import; do
      say "$part with nats-server $series"
      RUBUS_PEER=$tools/nats-server-$series/nats-server \
        python3 "tests/backup/${part}_test.py" --servers build/release/rubus
    done
  done
  say "random histories of nights"
  tests/backup/setup.sh
  RUBUS_SEEDS=3-22 RUBUS_NIGHTS=30 python3 tests/backup/nights_test.py --servers build/release/rubus
}

command_programs() {
  local server=$root/build/release/rubus
  if [ "${1:-}" = --server ]; then
    [ -x "${2:-}" ] || refuse "programs: --server needs a server binary"
    server=$(readlink -f "$2")
    shift 2
  else
    setup_build
    build release rubus
  fi
  setup_python
  need_packages etcd-client
  refresh=no install_go_tool kine github.com/k3s-io/kine v0.17.6
  need_python_tools taskiq taskiq-nats==0.7.0 taskiq==0.13.0 nats-py==2.17.0
  python3 tests/programs/leader_changes.py --servers "$server" "$@"
}

command_home_assistant() {
  [ $# -eq 0 ] || refuse "home-assistant: takes no arguments, got '$1'"
  setup_build
  setup_test_packages
  setup_home_assistant
  need_packages libfaketime
  tests/mqtt/setup.sh
  build release rubus
  with_tools_as_root python3 tests/programs/home_assistant.py \
    --servers "$root/build/release/rubus" HomeAssistant
}

command_console_month() {
  setup_build
  setup_test_packages
  need_packages chromium chromium-driver
  [[ " $* " =~ \ (--server|--help|-h)[\ =] ]] || build release rubus
  python3 tests/dashboard/sensors_test.py --server build/release/rubus --days 30 "$@"
}

command_artifacts() {
  [ $# -eq 0 ] || refuse "artifacts: takes no arguments, got '$1'"
  local version=0.0.1 release
  command_package $version
  command_image $version
  need_packages debootstrap
  setup_control
  setup_yaml
  tests/deploy/setup.sh
  for release in 12 13; do
    as_root tests/deploy/package_life.sh $release \
      "build/rubus_${version}_$(dpkg --print-architecture).deb" build/life
  done
  with_tools_as_root python3 tests/deploy/image_life.py build/rubus-$version.tar
}

run_in_pods() {  # script of tests/soak, arguments
  setup_build
  setup_control
  setup_soak
  [[ ! " $* " =~ \ --seaweedfs[\ =]4.53\  ]] || setup_recent_seaweedfs
  [[ " ${*:2} " =~ \ (--server|--help|-h)[\ =] ]] || build release rubus
  with_tools_as_root python3 "tests/soak/$1" "${@:2}"
}

command_soak() { run_in_pods soak.py "$@"; }
