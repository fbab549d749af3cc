import fcntl
import os
import shutil

import pytest

from dynamodb.support.server import serving
from javascript.recorder import recording
from javascript.workspace import EXAMPLE, PROJECT, Project, install


@pytest.fixture(scope="session")
def workspace(tmp_path_factory):
    """All processes of pytest-xdist share one installation."""
    base = tmp_path_factory.getbasetemp()
    base = base.parent if "PYTEST_XDIST_WORKER" in os.environ else base
    folder = base / "javascript"
    with (base / "javascript.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / "node_modules/trinamo").exists():
            shutil.rmtree(folder, ignore_errors=True)
            install(folder)
    return folder


@pytest.fixture
def project(workspace):
    return Project(workspace, PROJECT)


@pytest.fixture
def example(workspace):
    return Project(workspace, EXAMPLE)


@pytest.fixture(scope="module")
def server():
    with serving("--init", str(PROJECT / "tables.json")) as running:
        yield running


@pytest.fixture
def recorder(server):
    server.change("reset")  # a failed test may have left sandboxes
    with recording(server.url) as running:
        yield running
    assert server.view("sandboxes") == {"sandboxes": []}
