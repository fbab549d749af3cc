"""What `import trinamo.client` loads. No test measures how long it takes, since that depends on the machine."""

import json
import subprocess
import sys

import pytest

from client.old_anyio import ANYIO_VERSION

HEAVY = {"trio", "httpx", "asyncio", "cbor2", "httptools", "botocore", "pydantic", "ssl"}
MODULES_MAX = 140  # with the standard library's: 60 ms or so
if ANYIO_VERSION < (4, 15):
    MODULES_MAX += 70  # which that version loads before they are needed

PROGRAM = """
import json, sys
before = set(sys.modules)
from trinamo.client import *
print(json.dumps([name for name in sys.modules if name not in before]))
"""


def loaded() -> set[str]:
    """Return the modules that the import loads in a fresh process."""
    ended = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, check=True, timeout=60)
    return set(json.loads(ended.stdout))


def test_the_import_loads_neither_trio_nor_anything_that_only_some_targets_need() -> None:
    assert loaded() & HEAVY == set()


@pytest.mark.slow
def test_the_import_loads_few_modules() -> None:
    assert len(loaded()) <= MODULES_MAX
