# What takes too long for each change. Random tests get another seed each night: the run's number.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  RAPID_SEED: ${{ github.run_number }}

jobs:
  fuzz:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/setup
        with:
          cache: fuzz
      - run: .ci/run fuzz
        env:
          FUZZ_TIME: 2m
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: failing-inputs
          path: "**/testdata/fuzz"

  planted:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/setup
        with:
          cache: planted
      - run: .ci/run planted

  ratios:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/setup
        with:
          cache: ratios
      - run: .ci/run ratios

  lasting:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/setup
        with:
          cache: lasting
      - run: .ci/run lasting

  storms:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/setup
        with:
          cache: storms
          servers: true
      - run: .ci/run alltests storms

  repeats:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/setup
        with:
          cache: repeats
      - run: .ci/run repeats

  newest:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/setup
        with:
          cache: newest
          go: stable # a dependency may ask for the newest Go
      - run: .ci/run newest

  chain:
    runs-on: ubuntu-24.04 # has PostgreSQL and Maven
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/setup
        with:
          cache: chain
          servers: true
      - run: .ci/run chain
