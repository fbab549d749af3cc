# Tests with the newest releases of other libraries every week, because Trinamo uses some of their private names.
name: newest
on:
  schedule:
    - cron: "17 5 * * 1"
  workflow_dispatch:
permissions:
  contents: read

jobs:
  newest:
    strategy:
      fail-fast: false
      matrix:
        python: ["3.14", "3.15"]
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with: {python-version: "${{ matrix.python }}"}
      - uses: actions/setup-node@v5
        with: {node-version: "26"}
      - run: pip install uv
      - run: tools/test-newest
