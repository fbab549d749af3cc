"""The patches that only save time turn themselves off if botocore changes."""

import shutil
from pathlib import Path

import botocore
import pytest

from testing.fresh_project import pytest_run, write

pytestmark = pytest.mark.slow

TEST = """
import boto3

def test_it():
    assert list(boto3.resource("dynamodb", "us-east-1").tables.all()) == []
"""
RENAMED = {name: f"new_{name}" for name in ("list_api_versions", "accepts_kwargs", "extras_types")}
BY_KEYWORD = {
    "list_available_services(type_name)": "list_available_services(type_name=type_name)",
    "not accepts_kwargs(func)": "not accepts_kwargs(func=func)",
}


@pytest.mark.parametrize(("edits", "missing"), [(RENAMED, RENAMED), (BY_KEYWORD, ())], ids=["names", "calls"])
def test_a_test_passes_with_a_changed_botocore(tmp_path, edits, missing):
    original, changed = Path(botocore.__file__).parent, tmp_path / "libraries/botocore"
    shutil.copytree(original, changed, ignore=shutil.ignore_patterns("data"))
    (changed / "data").symlink_to(original / "data")
    for old, new in edits.items():
        files = [path for path in changed.glob("*.py") if old in path.read_text()]
        assert files, old
        for path in files:
            path.write_text(path.read_text().replace(old, new))
    write(tmp_path, {"test_a.py": TEST})
    output = pytest_run(tmp_path, "--trinamo", "test_a.py", PYTHONPATH=str(changed.parent))
    assert "1 passed" in output, output
    assert [name for name in RENAMED if name in output] == list(missing), output
