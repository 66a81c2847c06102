# Builds a draft release for a tag such as v1.0.0: the executables, the two npm packages, and their checksums.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  executable:
    strategy:
      fail-fast: false
      matrix:
        include:
          - {system: linux-x64, runner: ubuntu-24.04}
          - {system: linux-arm64, runner: ubuntu-24.04-arm}
          - {system: macos-arm64, runner: macos-15}
          - {system: windows-x64, runner: windows-2025}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 20
    env:
      NAME: paxos-chat-${{ github.ref_name }}-${{ matrix.system }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - run: npm ci
      - name: Build the executable, signed ad hoc on macOS
        run: npm run executable
      - name: Check that its version is the tag's
        run: test "v$(dist/release/paxos-chat --version)" = "$GITHUB_REF_NAME"
      - name: Chat through it
        if: runner.os != 'Windows'
        run: .ci/try-executable dist/release/paxos-chat
      - name: Check that it refuses to start a replica, and points to WSL
        if: runner.os == 'Windows'
        run: |
          code=0
          dist/release/paxos-chat cluster 2> error.txt || code=$?
          cat error.txt
          test "$code" = 2
          grep -q WSL error.txt
      - name: Pack it with its licences
        working-directory: dist/release
        run: |
          if [ "$RUNNER_OS" = Windows ]; then
            7z a "../../$NAME.zip" paxos-chat.exe LICENSES.txt
          else
            tar czf "../../$NAME.tar.gz" paxos-chat LICENSES.txt
          fi
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.system }}
          path: ${{ env.NAME }}.*
          if-no-files-found: error

  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - run: npm ci
      - run: npm pack
      - run: npm run pack:node
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: paxos-chat-*.tgz
          if-no-files-found: error

  release:
    needs: [executable, packages]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          merge-multiple: true
      - run: sha256sum paxos-chat-* > SHA256SUMS
      - name: Create a draft release
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --verify-tag --generate-notes paxos-chat-* SHA256SUMS
