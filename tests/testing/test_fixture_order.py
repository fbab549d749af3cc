"""A failed test learns how the order of class, module and session fixtures has changed its data."""

import pytest

from testing.fresh_project import pytest_run, write

pytestmark = pytest.mark.slow

HEAD = """
import boto3
import pytest

from tables import ids, names, put, table

DB = boto3.client("dynamodb")
"""
SESSION = """
@pytest.fixture(scope="session")
def notes(dynamodb_session):
    DB.create_table(**table("notes"))
"""
ONLY_SESSION = """
def test_session(notes, dynamodb_url):
    assert ids(DB, "notes") == []
    put(DB, "notes", "left over")
"""
FIRST_WITHOUT_RESET = """
@pytest.fixture(scope="module")
def filled(notes):
    put(DB, "notes", "module")

def test_without_a_reset(filled):
    assert "module" in ids(DB, "notes")

@pytest.mark.parametrize("id_", "xy")
def test_with_a_reset(filled, dynamodb_url, id_):
    put(DB, "notes", id_)
    assert ids(DB, "notes") == ["module", id_]
"""
MODULE_FIRST = """
@pytest.fixture(scope="module")
def drafts(dynamodb_module):
    DB.create_table(**table("drafts"))

def test_module(drafts, dynamodb_url): ...

def test_both(drafts, notes, dynamodb_url): ...
"""
SEES_DRAFTS = """
def test_tables(notes, dynamodb_url):
    assert names(DB) == ["notes"]
"""


def run(folder, *modules, conftest=SESSION):
    files = {f"test_{number}.py": HEAD + text for number, text in enumerate(modules)}
    write(folder, {"conftest.py": HEAD + conftest, **files})
    return pytest_run(folder)


def test_a_failure_names_the_fixture_whose_data_was_discarded_and_a_fix_that_works(tmp_path):
    printed = run(tmp_path, ONLY_SESSION, FIRST_WITHOUT_RESET)
    assert "2 failed, 2 passed" in printed, printed
    assert "fixture filled: add the fixture dynamodb_url to test_1.py::test_without_a_reset" in printed
    printed = run(tmp_path, ONLY_SESSION, FIRST_WITHOUT_RESET.replace("(filled)", "(filled, dynamodb_url)"))
    assert "4 passed in" in printed, printed


def test_a_failure_names_the_ended_fixture_whose_data_remains(tmp_path):
    printed = run(tmp_path, MODULE_FIRST, SEES_DRAFTS)
    assert "1 failed, 2 passed" in printed, printed
    assert "the data of the fixture drafts remains, because notes was set up after it" in printed, printed


def test_a_session_fixture_with_autouse_keeps_no_data_of_a_module(tmp_path):
    autouse = SESSION.replace('"session"', '"session", autouse=True')
    printed = run(tmp_path, MODULE_FIRST, SEES_DRAFTS, "def test(dynamodb_url): 1 / 0", conftest=autouse)
    assert "1 failed, 3 passed" in printed, printed
    assert "remains" not in printed, printed


def test_a_fixture_before_the_first_snapshot_gets_no_note(tmp_path):
    printed = run(tmp_path, FIRST_WITHOUT_RESET + "def test_fails(filled, dynamodb_url): 1 / 0")
    assert "1 failed, 3 passed" in printed, printed
    assert "discarded" not in printed, printed
