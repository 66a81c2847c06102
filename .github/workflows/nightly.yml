name: Nightly

on:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 150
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
          # The upgrade test builds the previous release from the history.
          fetch-depth: 0
      - name: Trust the checkout
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Install the programs that the tests drive
        run: .ci/install-tools
      - name: Run the nightly tests and fresh seeds
        run: .ci/nightly 2>&1 | tee "$RUNNER_TEMP/ci.log"
      - name: Fail if a test was skipped
        run: if grep '^SKIPPED ' "$RUNNER_TEMP/ci.log"; then exit 1; fi

  supported-nodes:
    strategy:
      fail-fast: false
      matrix:
        # The oldest version that package.json accepts, and the newest release.
        node: [22.13.0, latest]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 24
      - run: npm ci
      - run: .ci/try-node ${{ matrix.node }}

  # The npm package has no lock file, so its users get the newest versions of indirect dependencies.
  updated-packages:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: node:24-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Trust the checkout
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Install the programs that the tests drive
        run: .ci/install-tools
      - run: npm update
      - run: .ci/run

  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 24
      # --include=prod overrides the include=dev of .npmrc.
      - run: npm audit --omit=dev --include=prod
