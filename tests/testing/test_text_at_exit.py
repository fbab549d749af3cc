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
}
OBSERVER = """
import gc, sys
gc.callbacks.append(lambda phase, _: phase == "stop" and sys.is_finalizing() and print("frozen:", gc.get_freeze_count() > 10_000))
"""
OWNER = """
class Ids:
    def __init__(self):
        self.ids = self.count()
    def count(self, open=open):
        try:
            yield 1
        finally:
            open('log', 'wb').close()
next((owner := Ids()).ids)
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


def test_a_generator_in_a_cycle_is_not_resumed_at_exit(tmp_path):
    """Its cleanup could hang, or send a request that the plugin no longer redirects."""
    run(tmp_path, OWNER)
    assert not (tmp_path / "log").exists()


def test_objects_stay_frozen_if_none_can_write(tmp_path):
    assert "frozen: True" in run(tmp_path, OBSERVER)
