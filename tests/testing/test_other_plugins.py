"""Installing Trinamo changes no suite that has a fixture of the same name from another plugin."""

import pytest

from testing.fresh_project import pytest_run, write

pytestmark = pytest.mark.slow

PLUGIN = """
from types import SimpleNamespace

import pytest


@pytest.fixture(scope="session", name="dynamodb")
def resource():
    return SimpleNamespace(Table=lambda name: "theirs")
"""
THEIRS = """
def test_theirs(dynamodb, request):
    assert dynamodb.Table("orders") == "theirs"
    assert "_dynamodb_run" not in request.fixturenames
"""
OURS = """
async def test_ours(dynamodb):
    assert dynamodb.table("orders").name == "orders"
"""
ADOPTED = "def test_new(dynamodb_url): ..."


@pytest.mark.parametrize(
    ("tests", "count"), [(THEIRS, 1), (THEIRS + ADOPTED, 2), (OURS, 1)], ids=["theirs", "beside ours", "ours"]
)
def test_a_project_gets_the_fixture_that_it_was_written_for(tmp_path, tests, count):
    write(tmp_path, {"loaded_first.py": PLUGIN, "test_a.py": tests})
    assert f"{count} passed in" in (printed := pytest_run(tmp_path, "-p", "loaded_first")), printed
