# Runs what a release leaves out: new seeds, and the soak tests on the oldest Python, which the test of the lowest versions needs.
name: weekly
on:
  schedule:
    - cron: "29 2 * * 0"
  workflow_dispatch:
permissions:
  contents: read

jobs:
  new-seeds:
    runs-on: ubuntu-latest
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/set-up
        with: {python: "3.13"}
      - run: tools/test-new-seeds 500

  soak:
    runs-on: ubuntu-latest
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0}
      - uses: ./.github/actions/set-up
        with: {python: "3.11"}
      - uses: actions/setup-node@v5
        with: {node-version: "24"}
      - uses: actions/setup-go@v6
        with: {go-version-file: docs/examples/go/go.mod, cache: false}
      - run: .ci/run --slow -m soak
