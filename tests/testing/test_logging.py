"""What a cluster in a test logs if the project has not configured structlog."""

import subprocess
import sys

import pytest

PROGRAM = """
from trinamo.base.log import Logger

def fail(key):
    raise KeyError("failure")

try:
    fail("sec" + "ret")
except KeyError:
    Logger("gateway").exception("request failed")
"""


@pytest.mark.slow
def test_a_traceback_has_no_local_variables():
    """They have keys and whole requests, and drawing those would stop the cluster for minutes."""
    output = subprocess.run(
        [sys.executable, "-c", PROGRAM], capture_output=True, text=True, check=True
    ).stdout
    assert "request failed" in output
    assert "KeyError" in output
    assert "secret" not in output
