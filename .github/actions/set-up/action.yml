name: set-up
description: Installs Python, and restores the .venv of tools/test from the cache.
inputs:
  python:
    description: The version of Python.
    default: "3.14"
runs:
  using: composite
  steps:
    - id: python
      uses: actions/setup-python@v6
      with: {python-version: "${{ inputs.python }}"}
    - uses: actions/cache@v5
      with:
        path: .venv
        key: venv-${{ runner.os }}-${{ runner.arch }}-${{ steps.python.outputs.python-version }}-${{ hashFiles('pyproject.toml', 'requirements.lock', 'tools/environment.py', 'tools/trinamo/testing/routing/startup.*') }}
