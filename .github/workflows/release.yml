# A tag v1.2.3 makes image, packages and chart, and pushes them to the registry of whoever owns the
# repository. The chart names the image that was pushed with it.
name: release
on:
  push:
    tags: ["v*"]

permissions:
  contents: write
  packages: write

jobs:
  test:
    uses: ./.github/workflows/test.yml
    permissions:
      contents: read

  release:
    needs: test
    runs-on: ubuntu-latest
    container: debian:12
    timeout-minutes: 180  # the engine is built twice for each architecture
    env:
      GH_TOKEN: ${{ github.token }}
    defaults:
      run:
        shell: bash
    steps:
      - name: Install what checkout and pushing need
        run: |
          apt-get update
          apt-get install -y --no-install-recommends git ca-certificates sudo skopeo gh
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - name: Compare the tag with the version of the binary
        run: |
          if [ "$(./dev version)" != "${GITHUB_REF_NAME#v}" ]; then
            echo "Run ./dev version ${GITHUB_REF_NAME#v} and commit before tagging" >&2
            exit 1
          fi
      - name: Build
        run: |
          git config --global --add safe.directory "$PWD"
          ./dev image "${GITHUB_REF_NAME#v}"
          ./dev package "${GITHUB_REF_NAME#v}"
          ./dev setup
          tests/deploy/setup.sh
      - name: Push image and chart
        run: |
          export PATH=$PATH:$HOME/.cache/rubus/bin
          skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          version=${GITHUB_REF_NAME#v}
          deploy/push.sh "ghcr.io/${GITHUB_REPOSITORY_OWNER,,}" "$version" "build/rubus-$version.tar"
      - name: Release the packages
        run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes build/rubus_*.deb
