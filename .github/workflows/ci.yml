name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      # Debian packages every program that the tests drive; on Ubuntu, Chromium is a snap.
      image: node:24-bookworm
      # --privileged lets tests create network namespaces and mount small file systems. --init reaps killed replicas.
      options: --privileged --init
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Trust the checkout
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Install the programs that the tests drive
        run: .ci/install-tools
      - name: Lint, check types and run the fast and slow tests
        run: .ci/run 2>&1 | tee "$RUNNER_TEMP/ci.log"
      - name: Fail if a test was skipped
        run: if grep '^SKIPPED ' "$RUNNER_TEMP/ci.log"; then exit 1; fi

  macos:
    runs-on: macos-15
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 24
      - run: npm ci && npm test
