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


ROUTINE = """
import sys

from trinamo.base.log import Logger

if "configured" in sys.argv:
    import structlog

    structlog.configure(processors=[structlog.processors.JSONRenderer()])
log = Logger("supervisor")
log.info("worker failed")
log.bind(table="a").info("table not reconciled")
log.warning("stopped waiting")
"""


@pytest.mark.slow
@pytest.mark.parametrize(("project", "prints_retries"), [("plain", False), ("configured", True)])
def test_routine_retries_are_printed_only_if_the_project_configures_logging(project, prints_retries):
    """They depend on timing, so they would appear at random in the output of a user's tests."""
    ended = subprocess.run(
        [sys.executable, "-c", ROUTINE, project], capture_output=True, text=True, check=True
    )
    output = ended.stdout + ended.stderr
    assert "stopped waiting" in output
    assert ("worker failed" in output) == prints_retries
    assert ("table not reconciled" in output) == prints_retries
