"""A folder's servers end with that folder. A cluster that lives on costs time, and meets the patches of later tests."""

from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]


def test_each_folder_with_a_package_fixture_is_a_package():
    """Without an `__init__.py`, pytest silently keeps such a fixture until the end of the session."""
    folders = [each.parent for each in TESTS.glob("*/conftest.py") if b'scope="package"' in each.read_bytes()]
    assert folders
    assert [each.name for each in folders if not (each / "__init__.py").exists()] == []
