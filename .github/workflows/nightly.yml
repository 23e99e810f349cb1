# Checks that take too long for every commit. Each is one command of the dev script that installs what it needs,
# so a failure can be reproduced locally with the same line.
name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  check:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - {name: fresh, command: ./dev fresh 12}
          - {name: fuzz, command: ./dev fuzz all --minutes 4}
          - {name: seeds, command: ./dev seeds "$GITHUB_RUN_NUMBER"}
          - {name: asan, command: ./dev sanitize address}
          - {name: tsan, command: ./dev sanitize thread}
          - {name: headers, command: ./dev build dev headers_alone}
          - {name: cross, command: ./dev cross}
          - {name: instructions, command: ./dev bench instructions}
          - {name: mutants, command: ./dev mutants}
          - name: metered
            command: >-
              ./dev metered &&
              ./dev metered --survey --tasks aged/ --seed "$GITHUB_RUN_NUMBER" &&
              ./dev mutants --metered
          - name: differential  # a run uses 5,000 consecutive seeds
            command: ./dev differential --seed "$((GITHUB_RUN_NUMBER * 10000))"
          - {name: upheaval, command: ./dev upheaval --seconds 300}
          - {name: upgrade, command: ./dev upgrade}
          - {name: backups, command: ./dev backups}
          - {name: programs, command: ./dev programs}
          - {name: home-assistant, command: ./dev home-assistant}
          - {name: console-month, command: ./dev console-month}
          - {name: artifacts, command: ./dev artifacts}
          - {name: bramble, command: ./dev bramble}
          # A hosted runner's disk is too small for three full 5 GiB volumes.
          - {name: soak, command: ./dev soak --minutes 60 --volume 1024}
          - name: recent-seaweedfs
            command: ./dev soak --minutes 60 --volume 1024 --seaweedfs 4.53
          - name: outages
            command: >-
              ./dev soak --short --phases filer-outage --minutes 10
              --mount-flag=-metadataFlushSeconds=1
    runs-on: ubuntu-latest
    container:
      image: debian:12
      options: --privileged --cgroupns=host  # checks create namespaces, mounts and cgroups
    timeout-minutes: 240
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends git ca-certificates sudo
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory "$PWD"
      - run: ${{ matrix.command }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.name }}-findings
          if-no-files-found: ignore
          path: |
            build/cross
            build/differential
            build/fuzz-findings
            build/sanitizer-reports
            build/simulation
            build/soak
