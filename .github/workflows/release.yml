# Builds a draft release for a tag such as v1.0.0: the executables, the two npm packages, and their checksums.
# A run that is started by hand builds the same files as artifacts, and makes no release.
# The jobs run no install scripts, so they use the Node project's own Node, and never fetch that of the package `node`.
name: Release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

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
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 20
    env:
      # The name of a branch may contain a slash.
      NAME: paxos-chat-${{ github.event_name == 'push' && github.ref_name || github.sha }}-${{ matrix.system }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Read the pinned version of Node
        id: pinned
        run: |
          version=$(jq --exit-status --raw-output .devDependencies.node package.json)
          echo "version=$version" >> "$GITHUB_OUTPUT"
      - uses: actions/setup-node@v7
        with:
          node-version: ${{ steps.pinned.outputs.version }}
      - run: npm ci --ignore-scripts
      - name: Build the executable, signed ad hoc on macOS
        run: npm run executable
      - name: Check that its version is the tag's
        if: github.event_name == 'push'
        run: test "v$(dist/release/paxos-chat --version)" = "$GITHUB_REF_NAME"
      - name: Chat through it
        run: .ci/try-executable dist/release/paxos-chat
      - name: Pack it with its licences
        working-directory: dist/release
        run: tar czf "../../$NAME.tar.gz" paxos-chat LICENSES.txt
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.system }}
          path: ${{ env.NAME }}.tar.gz
          if-no-files-found: error

  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 24
      - run: npm ci --ignore-scripts
      - run: npm pack
      - run: npm run pack:node
      - uses: actions/upload-artifact@v7
        with:
          name: packages
          path: paxos-chat-*.tgz
          if-no-files-found: error

  release:
    if: github.event_name == 'push'
    needs: [executable, packages]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          merge-multiple: true
      - run: sha256sum paxos-chat-* > SHA256SUMS
      - name: Create a draft release
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --verify-tag --generate-notes paxos-chat-* SHA256SUMS
