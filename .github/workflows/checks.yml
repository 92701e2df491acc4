# Checks each push and pull request, and each release before it is built. This file is checked with actionlint, and has never run.
name: checks

on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call:

permissions:
  contents: read

env:
  CARGO_INCREMENTAL: 0

jobs:
  # The same command as .ci/run. The other jobs do only what it cannot.
  tests:
    runs-on: ubuntu-24.04
    container:
      # The installers pin packages of Debian 12.
      image: rust:1.100.1-bookworm
      # Tests create namespaces, mounts and cgroups, and leave killed processes for init to reap.
      options: --privileged --cgroupns host --init
      volumes:
        # New loop devices appear only in the host's /dev.
        - /dev:/dev
        # Nodes keep their data here, which must be a real file system and not the container's overlay.
        - /tmp
        - /usr/local/lib/android:/unused/android
        - /usr/share/dotnet:/unused/dotnet
    timeout-minutes: 150
    steps:
      - name: Free disk space, since the builds and installs need about 15 GB
        run: find /unused -mindepth 2 -delete
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version: "1.27"
          cache: false
      - uses: actions/setup-node@v4
        with:
          node-version: "26"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: "25"
      - uses: stCarolas/setup-maven@v5
        with:
          maven-version: 3.10.3
      - name: Install Python and GCC, of which Debian has older versions
        run: |
          tests/scripts/conda-install /opt/tools "python=$(cat .python-version)" gcc=16 gxx=16
          echo /opt/tools/bin >> "$GITHUB_PATH"
      - name: Install what tests/run does not install itself
        run: |
          git config --global --add safe.directory '*'
          rustup toolchain install
          tests/scripts/apt-install e2fsprogs iproute2 procps
      - run: tests/run
      - name: Check the dependencies for security advisories
        run: target/tools/bin/cargo-deny check advisories
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs
          path: target/logs

  macos:
    runs-on: macos-15
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install
      - uses: Swatinem/rust-cache@v2
      - run: cargo test --locked --workspace

  windows:
    runs-on: windows-2025
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install
      - uses: Swatinem/rust-cache@v2
      - run: cargo build --locked --package highwater-client --features json,opentelemetry,protobuf,registry

  compose:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - run: tests/scripts/apt-install kcat
      - run: tests/compose/cluster
