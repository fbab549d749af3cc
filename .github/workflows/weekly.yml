# Runs what a release leaves out: new seeds. It also runs the soak tests between releases.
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
      - run: tools/test-new-seeds 500

  soak:
    runs-on: ubuntu-latest
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0}
      - uses: ./.github/actions/set-up
      - uses: ./.github/actions/toolchains
        with: {shard: soak}
      - run: .ci/run --slow -m soak
