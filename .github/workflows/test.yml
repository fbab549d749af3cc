# Tests every push: on Linux and macOS with the oldest and the newest Python, and with the lowest versions that pyproject.toml allows.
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
        python: ["3.11", "3.x"]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with: {python-version: "${{ matrix.python }}"}
      - run: .ci/run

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
