import fcntl
import os
import shutil

import pytest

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
