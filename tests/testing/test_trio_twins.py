"""Trinamo installs Trio. anyio's plugin must not run a project's tests on it for that reason alone."""

import re

import pytest

from testing.fresh_project import pytest_run, write

pytestmark = pytest.mark.slow

TESTS = """
import pytest

@pytest.mark.anyio
async def test_plain(): pass

async def test_marked_late(): pass

@pytest.mark.anyio
@pytest.mark.parametrize("anyio_backend", ["trio"])
async def test_direct(): pass

@pytest.mark.anyio
@pytest.mark.parametrize("anyio_backend", ["trio"], indirect=True)
async def test_indirect(): pass
"""
LATE_MARK = """
def pytest_collection_modifyitems(items):
    for item in items:
        if item.name == "test_marked_late":
            item.add_marker("anyio")
"""
OWN_FIXTURE = """
import pytest

@pytest.fixture(params=["asyncio", "trio"])
def anyio_backend(request):
    return request.param
"""
ASKED = {"test_direct", "test_indirect"}
ALL = ASKED | {"test_plain", "test_marked_late"}


@pytest.mark.parametrize(
    ("files", "on_trio"),
    [
        ({"pyproject.toml": "[project]\ndependencies = ['trinamo']  # it brings trio"}, ASKED),
        ({"requirements.txt": "outcome==1.3.0\ntrinamo==0.20.0\ntrio==0.32.0\n"}, ASKED),
        ({"pyproject.toml": "[dependency-groups]\ndev = ['anyio[trio]']"}, ALL),
        ({"requirements/test.txt": "trio==0.32.0\n"}, ALL),
        ({"conftest.py": LATE_MARK + OWN_FIXTURE}, ASKED | {"test_plain"}),
    ],
    ids=["a comment", "pip freeze", "an extra", "a requirement", "its own fixture"],
)
def test_only_a_project_that_asks_for_trio_gets_it(tmp_path, files, on_trio):
    write(tmp_path, {"test_a.py": TESTS, "conftest.py": LATE_MARK} | files)
    printed = pytest_run(tmp_path, "-pno:trio", "-Wignore", "-rp")
    assert set(re.findall(r"PASSED \S+::(\w+)\[trio\]", printed)) == on_trio, printed
    assert printed.count("[asyncio]") == 2, printed
