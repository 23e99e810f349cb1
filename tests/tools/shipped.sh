# shellcheck shell=bash
# Sourced by ./dev: the build of the packages and the image, which the simulator trains (ADR 159).
: "${log:?}" "${jobs:?}"

configure_shipped() {  # architecture, generate or use
  local preset=release
  [ "$1" = "$(dpkg --print-architecture)" ] || preset=aarch64
  cmake --preset $preset -B "build/shipped-$1" -DRUBUS_IO=ON -DRUBUS_TESTS=OFF \
    -DRUBUS_PROFILE="$2" >"$log" || {
    cat "$log" >&2
    return 1
  }
}

# Changes with everything that a profile depends on.
training_digest() {
  {
    c++ --version
    dpkg-query -W 'libabsl-dev*' 'libxxhash-dev*'
    find CMakeLists.txt CMakePresets.json engine storage sim tests/unity tests/tools/toolchain.sh \
      -type f ! -name '*.md' ! -name '*.pyc' -print0 | sort -z | xargs -0 sha256sum
  } | sha256sum
}

run_training() {  # architecture; prints a digest of the counts
  local folder=build/shipped-$1 runner=(setarch -R)
  # Some releases of Abseil seed their tables with an address. Containers may forbid fixing it.
  "${runner[@]}" true 2>/dev/null || runner=()
  [ "$1" = "$(dpkg --print-architecture)" ] || runner+=(qemu-aarch64)
  find "$folder" -name '*.gcda' -delete
  "${runner[@]}" "$folder/rubus-train" >&2 || return 1
  find "$folder" -name '*.gcda' -print0 | sort -z | xargs -0 cat | sha256sum
}

# Both passes use one folder, because GCC identifies a local function by the path of its source.
build_shipped() {  # architecture, targets
  local folder=build/shipped-$1 digest first second
  digest=$(training_digest)
  if [ "$(cat "$folder/trained" 2>/dev/null)" != "$digest" ]; then
    say "training the profile for $1, which builds the engine twice"
    rm -f "$folder/trained"
    configure_shipped "$1" generate
    cmake --build "$folder" -j "$jobs" --target rubus_train >&2
    first=$(run_training "$1")
    second=$(run_training "$1")
    if [ "$first" != "$second" ]; then
      say "two training runs gave different profiles, so the build would not be reproducible"
      return 1
    fi
    echo "$digest" >"$folder/trained"
  fi
  configure_shipped "$1" use
  cmake --build "$folder" -j "$jobs" --target "${@:2}" >&2
}

command_shipped() {
  [ $# -eq 0 ] || refuse "shipped: takes no arguments, got '$1'"
  setup_build
  build_shipped "$(dpkg --print-architecture)" rubus
  say "build/shipped-$(dpkg --print-architecture)/rubus"
}
