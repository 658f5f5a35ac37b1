# The steps of .ci/run as parallel jobs, tests on the other systems, and real builds for the released platforms.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    name: ${{ matrix.name }}
    runs-on: ${{ matrix.machine || 'ubuntu-24.04' }}
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: lint
            steps: files versions platforms lint workflows notices
          - name: tests
            steps: scripts tests benchmarks
            servers: true
          - name: elsewhere
            steps: allelsewhere
          - name: race
            steps: race
          - name: nested
            steps: nested
            servers: true
          - name: install
            steps: 32bit install
          - name: arm64
            steps: allarm64
            machine: ubuntu-24.04-arm
          - name: vulnerabilities
            steps: vulnerabilities
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the step install needs earlier commits
      - uses: ./.github/actions/setup
        with:
          cache: ${{ matrix.name }}
          servers: ${{ matrix.servers == true }}
      - run: .ci/run ${{ matrix.steps }}

  # Commits to a local folder depend on hard links and on syncing folders, which differ between systems.
  systems:
    name: tests on ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/setup
        with:
          cache: ${{ matrix.os }}
      # With CI set, tests that need Python would fail.
      - run: CI='' go test -timeout 30m . ./internal/testing/table ./internal/testing/cachedlog ./logstore/...
        shell: bash

  other-go:
    name: tests with Go ${{ matrix.go }}
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        go: ["1.27", stable] # the oldest that the README promises, and the newest
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/setup
        with:
          cache: go-${{ matrix.go }}
          go: ${{ matrix.go }}
      - run: CI='' go test -timeout 30m ./...
      - run: .ci/run build

  build:
    name: build ${{ matrix.goos }}/${{ matrix.goarch }}
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        goos: [linux, darwin, windows]
        goarch: [amd64, arm64]
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/setup
        with:
          cache: ${{ matrix.goos }}-${{ matrix.goarch }}
      - run: .ci/run build
        env:
          GOOS: ${{ matrix.goos }}
          GOARCH: ${{ matrix.goarch }}
