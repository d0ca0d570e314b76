name: test
on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  # Everything but the weekly tests and the NixOS tests; the hosts are containers of this machine.
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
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
      - run: .ci/run

  # A Mac as the deployer and as a host. Tests that need Linux say so and skip.
  macos:
    runs-on: macos-15
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
        with:
          # With its security fixes; go.mod names the oldest Go that works.
          go-version: 1.27.x
          check-latest: true
      - run: make unit
      - uses: cachix/install-nix-action@f0447bf06aa65bf41cbcb8dc59be1676534b620c # v32.1.1
      - run: make build && tests/mac/deploy.sh bin/deploy-ssh

  lint:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
        with:
          # With its security fixes; go.mod names the oldest Go that works.
          go-version: 1.27.x
          check-latest: true
      - run: make lint

  # The package, the modules and the NixOS tests, in containers and in virtual machines.
  nix:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: cachix/install-nix-action@f0447bf06aa65bf41cbcb8dc59be1676534b620c # v32.1.1
        with:
          # A build with containers gets many user ids.
          extra_nix_config: |
            experimental-features = nix-command flakes auto-allocate-uids cgroups
            auto-allocate-uids = true
            extra-system-features = uid-range
      - run: nix flake check --no-build
      - run: make flake-check
