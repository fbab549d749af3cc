"""A failed setup names its cause."""

import pytest

from testing.fresh_project import pytest_run, write

pytestmark = pytest.mark.slow

SEEDED_BY_A_SCRIPT = """
import subprocess

import pytest


@pytest.fixture(scope="module")
def seeded():
    subprocess.run("exit 1", shell=True, check=True)


@pytest.mark.parametrize("number", [1, 2])
def test_a(seeded, number):
    pass
"""


def test_the_error_of_a_template_reaches_the_fixture_that_it_fails(tmp_path):
    write(tmp_path, {"stack.json": '{"Resources": ', "test_a.py": SEEDED_BY_A_SCRIPT})
    printed = pytest_run(tmp_path, "-odynamodb_tables=stack.json", "-rN")
    assert ["stack.json" in each for each in printed.split("ERROR at setup")[1:]] == [True, True], printed


ANYIO_TESTS = """
import asyncio

import pytest

pytestmark = pytest.mark.anyio


async def test_twin():
    await asyncio.sleep(0.001)


async def test_fine_on_both():
    pass


@pytest.mark.parametrize("anyio_backend", ["trio"])
async def test_asked_for():
    await asyncio.sleep(0.001)
"""


def test_a_failed_trio_twin_of_anyio_shows_the_fixture_that_removes_it(tmp_path):
    options = "-pno:trio", "-pno:xdist", "-Wignore", "-rN"
    write(tmp_path, {"test_a.py": ANYIO_TESTS})
    printed = pytest_run(tmp_path, *options, "--tb=short")
    assert "2 failed, 3 passed" in printed, printed
    assert printed.count("which Trinamo needs") == 1, printed
    fixture = printed.partition("conftest.py:\n\n")[2].splitlines()[:3]
    write(tmp_path, {"conftest.py": "\n".join(["import pytest", *fixture])})
    assert "2 passed, 1 deselected" in pytest_run(tmp_path, *options, "-k", "not asked_for")
