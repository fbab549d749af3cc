# Tests every push: on Linux and macOS with the oldest Python and the newest that has RocksDB, and with the lowest versions that
# pyproject.toml allows. The newest Python runs the quick tests on the portable engine.
name: test
on: [push, pull_request]
permissions:
  contents: read

jobs:
  locked:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest]
        python: ["3.11", "3.14"]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with: {python-version: "${{ matrix.python }}"}
      - run: .ci/run

  portable:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with: {python-version: "3.x"}
      - run: PYTHON=python3 TRINAMO_STORAGE_ENGINE=portable tools/test

  lowest:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with: {python-version: "3.11"}
      - run: pip install uv && uv venv --seed .venv
      - run: uv pip install --resolution lowest-direct --editable . --group dev
      # tests/project would set up the locked versions again.
      - run: .venv/bin/pytest --numprocesses auto -m "not soak and not slow" --ignore tests/project
