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
