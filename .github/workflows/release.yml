# A tag of the library makes a draft of a release, with the archives. CONTRIBUTING.md has the steps around it.
name: Release

on:
  push:
    tags: ["v*"] # not those of the nested modules, such as cloud/v1.2.3

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  archives:
    needs: ci
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version: stable # it has the newest time zones; the job other-go has tested it
          check-latest: true # patch releases have the security fixes
          cache: false # a release is built from its sources alone
      - uses: goreleaser/goreleaser-action@v7
        with:
          version: "~> v2"
          args: release --clean
        env:
          GITHUB_TOKEN: ${{ secrets.GITHUB_TOKEN }}
          GORELEASER_CURRENT_TAG: ${{ github.ref_name }}
