# Runs the targets of .ci/run, each in a job of its own, and "make nightly" once a day.
name: ci

on:
  pull_request:
  push:
    branches: [main]
  schedule:
    - cron: "17 2 * * *"

permissions:
  contents: read

jobs:
  make:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container:
      # .ci/install names Debian's packages. Tests make network namespaces, and mount file systems.
      image: golang:1.27-bookworm
      options: --privileged --init
    strategy:
      fail-fast: false
      matrix:
        target: >-
          ${{ fromJSON(github.event_name == 'schedule' && '["nightly"]' ||
          '["test", "lint", "test-long", "integration", "e2e", "deploy-test", "client-test"]') }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade tests and "make lint" need earlier releases
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: .ci/install
        if: matrix.target != 'test'
      - uses: azure/setup-helm@v4
        if: matrix.target == 'deploy-test'
      - run: make ${{ matrix.target }}
