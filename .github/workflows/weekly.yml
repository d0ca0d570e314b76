# The tests that are too slow for every change. Each gets a machine of its own, because some need an idle one.
name: weekly
on:
  schedule:
    - cron: "23 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  make:
    strategy:
      fail-fast: false
      matrix:
        target: [test-all, soak, soak-data, boots, tofu, fuzz, properties, mutants, test-releases]
        suite: [trixie]
        include:
          # Its systemd and Nix are nearest to those of today's NixOS.
          - target: test-scenarios
            suite: forky
    env:
      RIG_SUITE: ${{ matrix.suite }}
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container:
      image: golang:1.27.4-bookworm@sha256:4fa7c968ba93f1635670522dbb01a2c78150443e1385746924566079f36570ea
      # Without an init, nothing reaps orphans, and tests take the zombies for running processes.
      options: --privileged --init
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          fetch-depth: 0 # tests/releases builds each release
      # The pinned image falls behind Go's fixes.
      - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
        with:
          go-version: 1.27.x
          check-latest: true
          cache: false
      # The runner's user owns the checkout and the home directory, but the steps run as root. git refuses such a checkout.
      - run: chown -R root:root "$GITHUB_WORKSPACE" "$HOME"
      # For the real PostgreSQL.
      - if: matrix.target == 'soak-data'
        uses: mamba-org/setup-micromamba@f457c30a868e4760d3a6fcea5f25dc655b8edf39 # v3.2.1
        with:
          init-shell: none
      - run: make deps
      - run: make ${{ matrix.target }}
        env:
          # Below our goal of 90%, so that an unlucky sample doesn't fail.
          MUTANTS: -sample 150 -goal 85
