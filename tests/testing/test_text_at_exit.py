"""Frozen objects lose no text that Python would write at exit."""

import pytest

from testing.fresh_project import python_run, write

pytestmark = pytest.mark.slow

WRITERS = {
    "open file": "log = open('log', 'w')\nlog.write('kept')",
    "file of an exit handler": """
import atexit
@atexit.register
def save():
    global log
    log = open('log', 'w')
    log.write('kept')
""",
    "finalizer": """
class Log:
    def __del__(self, open=open):
        with open('log', 'wb') as file:
            file.write(b'kept')
log = Log()
""",
    "coroutine": """
import asyncio
async def session(open=open):
    try:
        await asyncio.sleep(0)
    finally:
        with open('log', 'wb') as file:
            file.write(b'kept')
(opened := session()).send(None)
""",
}
OBSERVER = """
import gc, sys
gc.callbacks.append(lambda phase, _: phase == "stop" and sys.is_finalizing() and print("frozen:", gc.get_freeze_count() > 10_000))
"""
LAST_WORDS = """
import sys
def session(write=sys.__stdout__.write):
    try:
        yield
    finally:
        write('last words')
next(opened := session())
"""
TEST = "import boto3\ndef test_it():\n    boto3.client('dynamodb', 'us-east-1').list_tables()"


def run(folder, module):
    """A forked process would not exit as Python does."""
    write(
        folder,
        {"app.py": f"{module}\ndef work(): pass", "conftest.py": "from app import work", "test_it.py": TEST},
    )
    output = python_run(folder, "-c", "import pytest; pytest.main(['--trinamo'])", PYTHONUNBUFFERED="")
    assert "1 passed" in output, output
    return output


@pytest.mark.parametrize("writer", WRITERS)
def test_a_module_writes_its_text_at_exit(tmp_path, writer):
    run(tmp_path, WRITERS[writer])
    assert (tmp_path / "log").read_bytes() == b"kept"


def test_text_that_is_printed_at_exit_reaches_a_pipe(tmp_path):
    assert run(tmp_path, LAST_WORDS).endswith("last words")


def test_objects_stay_frozen_if_none_can_write(tmp_path):
    assert "frozen: True" in run(tmp_path, OBSERVER)
