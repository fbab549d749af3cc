"""Chaos repeats calls that use threads and other AWS services, with the oldest and the newest supported libraries."""

import hashlib
import subprocess
import sys

import pytest

from testing.adapter_project import FILES
from testing.chaos_runs import run
from testing.fresh_project import pytest_run, write
from trinamo.testing.routing.support import OLDEST

pytestmark = pytest.mark.slow

PINS = [
    "pytest==7.0.0",
    "pluggy==1.2.0",
    "moto==4.2.14",
    "pynamodb==5.5.1",
    "aiobotocore==2.6.0",
    "botocore==1.31.17",
]
NEEDED = ["boto3==1.28.17", "s3transfer==0.6.2", "urllib3==1.26.20", "py==1.11.0"]


def oldest_libraries(cache):
    """Return a folder that hides the installed versions. It is kept for later runs."""
    folder = cache.mkdir("oldest-" + hashlib.sha256(str(PINS + NEEDED).encode()).hexdigest()[:8])
    if not (folder / "complete").exists():
        pip = sys.executable, "-m", "pip", "install", "--quiet", "--no-deps", "--no-compile", "--upgrade"
        subprocess.run([*pip, "--target", folder, *PINS, *NEEDED], check=True)
        (folder / "complete").touch()
    return folder


def test_the_oldest_supported_versions_are_the_tested_ones():
    assert {f"{name}=={a}.{b}" for name, (a, b) in OLDEST.items()} == {pin.rpartition(".")[0] for pin in PINS}


@pytest.mark.parametrize("versions", ["newest", "oldest"])
def test_every_call_is_examined_and_leaves_no_trace(tmp_path, monkeypatch, cache, versions):
    if versions == "oldest":
        if sys.version_info >= (3, 12):
            pytest.skip("pytest 7.0 does not support this Python")
        monkeypatch.setenv("PYTHONPATH", str(oldest_libraries(cache)))
    write(tmp_path, FILES)
    without_plugins = "-pno:trio", "-pno:anyio", "-pno:xdist"
    depot = run(tmp_path, "--trinamo", "--dynamodb-chaos-only=race", "-W", "ignore", "-v", *without_plugins)
    assert ("pytest-7.0.0" in depot.output) == (versions == "oldest")
    marked = {line for line in FILES["depot.py"].splitlines() if line.endswith("# race")}
    assert {each.code for each in depot.findings if each.confirmed} == marked, depot.output
    assert "LookupError: its own failure" in depot.output
    assert "does not support" not in depot.output
    assert (tmp_path / "received").read_text() == "xx"  # one request in each of the two passes


@pytest.mark.parametrize(
    ("library", "line"),
    [
        (
            {"pynamodb/__init__.py": "__version__ = '4.4.0'", "conftest.py": "import pynamodb"},
            "warning: Trinamo does not support pynamodb 4.4.0: install pynamodb 5.5 or later",
        ),
        (
            {
                "moto/__init__.py": "",
                "moto/core/base_backend.py": "",
                "conftest.py": "import moto.core.base_backend",
            },
            "moto (it has no BaseBackend), so tables outlive their mock: update Trinamo",
        ),
        (
            {"conftest.py": "import _pytest.runner\ndel _pytest.runner.call_and_report"},
            "ERROR: Trinamo does not support this version of pytest (it has no call_and_report)",
        ),
    ],
    ids=["old", "changed", "pytest"],
)
def test_an_unsupported_library_is_named_in_one_line(tmp_path, library, line):
    write(tmp_path, {"test_a.py": "def test_a(): ...", **library})
    output = pytest_run(tmp_path, "--dynamodb-chaos")
    assert output.count(line) == 1, output
    assert "Traceback" not in output
