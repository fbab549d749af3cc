"""`pytest --trinamo`, and `mock_dynamodb` beside moto. Plain moto is the oracle for how long data lives."""

import subprocess
import sys

import pytest

from testing.fresh_project import pytest_run, write
from testing.moto_project import FILES

pytestmark = pytest.mark.slow

KEYS = {"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test"}


def seen_in(folder, *arguments, **environment):
    """Run the project, and return what pytest prints and the notes of its tests."""
    notes = folder / "seen.txt"
    notes.unlink(missing_ok=True)
    printed = pytest_run(folder, "-s", "-W", "ignore", *arguments, SEEN=str(notes), **KEYS, **environment)
    assert " passed in" in printed, printed
    assert "failed" not in printed, printed
    return printed, notes.read_text().splitlines()


@pytest.fixture(scope="module")
def under_moto(tmp_path_factory):
    folder = tmp_path_factory.mktemp("project")
    write(folder, FILES)
    printed, seen = seen_in(folder, "-p", "no:trinamo")
    assert "price: 5.0;" in printed
    return folder, seen


def test_data_lives_as_long_as_under_moto(under_moto):
    folder, expected = under_moto
    printed, seen = seen_in(folder, "--trinamo")
    assert "price: 5;" in printed
    assert seen == expected


def test_data_lives_as_long_as_under_moto_4(tmp_path):
    old, folder = tmp_path / "moto4", tmp_path / "project"
    install = ["install", "-q", "--no-deps", "--no-compile", "--target", str(old), "moto==4.2.14"]
    subprocess.run([sys.executable, "-m", "pip", *install], check=True, capture_output=True)
    write(folder, FILES | {"conftest.py": "import moto\nassert moto.__version__ < '5'\n"})
    options = ["-o", f"pythonpath={old}"]
    _, expected = seen_in(folder, "-p", "no:trinamo", *options)
    printed, seen = seen_in(folder, "-o", "trinamo=true", *options)
    assert "price: 5;" in printed
    assert seen == expected
