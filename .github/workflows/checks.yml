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
  lints:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install
      - uses: Swatinem/rust-cache@v2
      - run: cargo fmt --all --check
      - run: cargo clippy --locked --workspace --all-targets
      - uses: actions/setup-python@v5
        with:
          python-version: "3.11"
      # tests/scripts/install-tools would ask for Debian's versions of these.
      - run: tests/scripts/apt-install kcat libfaketime nftables shellcheck strace
      - run: rm -rf target/tools && tests/scripts/install-tools
      - run: tests/scripts/lint
      - run: tests/manual/links
      - run: target/tools/bin/cargo-deny check advisories bans licenses sources

  linux:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install
      - uses: Swatinem/rust-cache@v2
      - run: cargo test --locked --workspace --no-fail-fast

  macos:
    runs-on: macos-15
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install
      - uses: Swatinem/rust-cache@v2
      - name: Add the tools and the loopback addresses that the tests use
        run: |
          brew install bash coreutils
          echo "$(brew --prefix coreutils)/libexec/gnubin" >> "$GITHUB_PATH"
          for host in {2..9}; do sudo ifconfig lo0 alias "127.0.0.$host"; done
      - run: tests/portable/posix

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
