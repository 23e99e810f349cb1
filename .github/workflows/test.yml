name: test
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    container:
      image: debian:12
      options: --privileged --cgroupns=host  # tests create namespaces, mounts and cgroups
    timeout-minutes: 120
    steps:
      - name: Install git, which checkout needs for the history
        run: apt-get update && apt-get install -y --no-install-recommends git ca-certificates sudo
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - name: Trust the checkout
        run: git config --global --add safe.directory "$PWD"
      - name: Test
        run: ./dev test
