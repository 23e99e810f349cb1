# shellcheck shell=bash
# Sourced by install.sh: the compilers and interpreters that the project requires. See ADR 186.
#
# The machine's own are used if they are recent enough. Otherwise they come from conda-forge, and
# scripts in $toolchain/bin, which is first on the PATH, start them.
toolchain=${tools:?}/toolchain
export PATH=$toolchain/bin:$PATH

is_at_least() {  # version, command that prints one
  local found
  found=$("${@:2}" 2>/dev/null | grep -oE '[0-9]+(\.[0-9]+)*' | sed -n 1p) || return 1
  printf '%s\n' "$1" "$found" | sort --check=quiet --version-sort
}

add_command() {  # name, lines of shell; ccache needs an unchanged script to keep its time
  local file=$toolchain/bin/$1 text
  text=$(printf '%s\n' '#!/bin/sh' "${@:2}")
  [ "$(cat "$file" 2>/dev/null)" != "$text" ] || return 0
  install -D -m 755 <(echo "$text") "$file"
  hash -r
}

add_program() {  # name, path, leading arguments
  add_command "$1" "exec $(printf '%q ' "${@:2}")\"\$@\""
}

# A program that loads libstdc++ has to find the compiler's. Shipped ones get no path.
add_compiler() {  # name, folder of libstdc++, path, leading arguments
  add_command "$1" 'case " $* " in' \
    "  *' -'[cEx]' '* | *' -static-libstdc++ '*) ;;" \
    "  *' -o '*) set -- \"\$@\" -Wl,-rpath,$(printf %q "$2") ;;" 'esac' \
    "exec $(printf '%q ' "${@:3}")\"\$@\""
}

remove_default_rpath() { sed -i 's/ %{!static:-rpath [^}]*}//' "$1"/lib/gcc/*/*/specs; }

setup_python() {
  local version python probe='import ensurepip, sys; print(sys.executable)'
  version=$(<.python-version)
  [ ! -x "$toolchain/bin/python$version" ] || ! "$toolchain/bin/python3" -c '' || return 0
  if ! python=$("python$version" -c "$probe" 2>/dev/null); then
    need_conda_packages conda-python "python=$version"
    python=$tools/conda-python/bin/python3
  fi
  # The tests start Python hundreds of times, and a version manager's shim is slow.
  "$python" -m venv --clear "$toolchain"
  hash -r
}

# It comes without its dependencies, so that it finds only Debian's libraries.
setup_gcc() {
  local place=$tools/conda-gcc platform=linux-64 name
  ! is_at_least 16 c++ -dumpfullversion || return 0
  [ "$(uname -m)" = x86_64 ] || platform=linux-$(uname -m)
  need_conda_packages conda-gcc --no-deps {gcc,gxx}_impl_"$platform"=16 \
    lib{gcc,stdcxx}-devel_"$platform"=16 lib{gcc,stdcxx,gomp,sanitizer}=16 \
    {binutils,ld}_impl_"$platform"
  local prefix
  prefix=$place/bin/$(uname -m)-conda-linux-gnu
  remove_default_rpath "$place"
  for name in cc:gcc gcc:gcc c++:g++ g++:g++; do
    add_compiler "${name%:*}" "$place/lib" "$prefix-${name#*:}" --sysroot=/
  done
  for name in gcc-ar gcc-nm gcc-ranlib gcov; do
    add_program $name "$prefix-$name"
  done
}

setup_cmake() {
  local name
  ! is_at_least 4.4 cmake --version || return 0
  need_conda_packages conda-cmake cmake=4.4
  for name in cmake ctest; do
    add_program $name "$tools/conda-cmake/bin/$name"
  done
}

setup_node() {
  local name place=$tools/conda-node/bin
  ! is_at_least 26 node --version || ! command -v npm >/dev/null || return 0
  need_conda_packages conda-node nodejs=26
  for name in node npm; do
    add_program $name "$place/$name"
  done
}

# Clang would take the standard library of Debian's older GCC.
setup_clang() {
  local name libgcc library
  need_packages clang-22 libclang-rt-22-dev llvm-22
  libgcc=$(readlink -f "$(c++ -print-libgcc-file-name)")
  library=$(readlink -f "$(c++ -print-file-name=libstdc++.so.6)")
  for name in clang clang++; do
    add_compiler $name "${library%/*}" "/usr/bin/$name-22" --gcc-install-dir="${libgcc%/*}"
  done
}

# The newest GCC that conda-forge offers for x86-64 hosts and this target.
setup_cross_gcc() {
  local name prefix=$tools/conda-cross/bin/aarch64-conda-linux-gnu
  need_packages binutils-aarch64-linux-gnu libc6-dev:arm64
  need_conda_packages conda-cross gxx_impl_linux-aarch64=15
  remove_default_rpath "$tools/conda-cross"
  for name in gcc g++; do
    add_program "aarch64-linux-gnu-$name" "$prefix-$name" --sysroot=/ \
      -B/usr/lib/aarch64-linux-gnu -idirafter /usr/include/aarch64-linux-gnu
  done
}
