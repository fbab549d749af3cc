"""A library that lacks a private name is named with its version. The tests rename names in copies of the real libraries."""

import importlib.util
import re
import shutil
from importlib.metadata import version
from pathlib import Path

import pytest

from testing.fresh_project import pytest_run, python_run, write

pytestmark = pytest.mark.slow


def copy_with_renames(folder, package, *names):
    source = Path(importlib.util.find_spec(package).origin).parent
    shutil.copytree(source, folder / package, ignore=shutil.ignore_patterns("data", "_tests"))
    if (source / "data").exists():
        (folder / package / "data").symlink_to(source / "data")
    for path in (folder / package).rglob("*.py"):
        text, count = re.subn(rf"\b({'|'.join(names)})\b", r"\1_renamed", path.read_text())
        if count:
            path.write_text(text)


def line(library, name):
    return f"Trinamo does not support {library} {version(library)} (it has no {name}), so "


EVERY_NAME = """
import importlib, importlib.util
from trinamo.testing.patches import private_names, support

def test_names(dynamodb_url):
    for use in private_names.REQUIRED:
        support.require(use, RuntimeError)
    for module in sorted({path.partition(":")[0] for use in support._expected for path in use.paths}):
        if importlib.util.find_spec(module.partition(".")[0]):
            importlib.import_module(module)
    assert support.problems() == []
"""


def test_the_installed_libraries_have_every_name(tmp_path):
    """`tools/test-newest` runs this with all the drivers that have a sensor."""
    write(tmp_path, {"test_a.py": EVERY_NAME})
    output = pytest_run(tmp_path, "--trinamo", "--dynamodb-chaos", "-W", "ignore")
    assert "1 passed" in output, output
    assert "does not support" not in output, output


@pytest.mark.parametrize("name", ["name2fixturedefs", "_fixtureinfo"])
def test_a_changed_pytest_stops_only_a_project_that_uses_trinamo(tmp_path, name):
    copy_with_renames(tmp_path, "_pytest", name, "call_and_report")
    arguments = "-pno:trio", "-pno:anyio", "-Wignore", "test_a.py"
    write(
        tmp_path, {"test_a.py": "import sys\ndef test_a(tmp_path): assert 'trinamo.base' not in sys.modules"}
    )
    output = pytest_run(tmp_path, *arguments)
    assert "1 passed" in output, output
    assert "Trinamo" not in output

    write(tmp_path, {"test_a.py": "import pytest\n@pytest.mark.dynamodb\ndef test_a(dynamodb_url): ..."})
    output = pytest_run(tmp_path, *arguments)
    assert output.count(line("pytest", name)) == 1, output
    assert "INTERNALERROR" not in output


SEEDED = """
from trinamo.testing import simulate
from trinamo.world.scheduling import seeded_scheduler

for start in simulate(lambda sim: None), seeded_scheduler("1").__enter__:
    try:
        start()
    except RuntimeError as error:
        print(error)
"""


@pytest.mark.parametrize(("name", "count"), [("TheIOManager", 1), ("_ALLOW_DETERMINISTIC_SCHEDULING", 2)])
def test_a_changed_trio_is_named_by_the_features_that_need_the_name(tmp_path, name, count):
    copy_with_renames(tmp_path, "trio", name)
    lines = python_run(tmp_path, "-c", SEEDED).splitlines()
    assert [each.startswith(line("trio", name)) for each in lines] == [True] * count, lines


def test_a_name_that_is_read_with_a_default_is_reported_also_without_pytest(tmp_path):
    copy_with_renames(tmp_path, "botocore", "_proxy_config")
    script = "import boto3\nfrom trinamo.testing import mock_dynamodb\nwith mock_dynamodb(): ..."
    output = python_run(tmp_path, "-c", script)
    assert output == f"warning: {line('botocore', '_proxy_config')}it cannot route requests: update Trinamo\n"


DRIVERS = {
    "oracledb.py": "__version__ = '71.0'\nclass Cursor:\n    execute = executemany = print",
    "psycopg.py": "__version__ = '72.0'\nconnect = print",
    "asyncpg/__init__.py": "__version__ = '73.0'",
    "kafka/__init__.py": "",  # the project's own package
    "conftest.py": "import sys, unittest.mock\nsys.modules['duckdb'] = unittest.mock.MagicMock()",
    "test_a.py": "def test_a():\n    import asyncpg, duckdb, kafka, oracledb, psycopg",
}


@pytest.mark.parametrize("flag", ["-ra", "--disable-warnings"])
def test_a_sensor_reports_a_missing_method_class_or_module(tmp_path, flag):
    write(tmp_path, DRIVERS)
    output = pytest_run(tmp_path, "--dynamodb-chaos", flag)
    assert "1 passed" in output, output
    assert sorted(re.findall("does not support (.*), so chaos cannot see its side effects", output)) == [
        "asyncpg 73.0 (it has no asyncpg.connection)",
        "oracledb 71.0 (it has no callproc)",
        "psycopg 72.0 (it has no Connection)",
    ]


PSYCOPG = """
import asyncio, os, psycopg, pytest
from trinamo.testing.side_effects import contacts, drivers, files

def stop(contact):
    raise PermissionError(contact.text)

def connect_async(**named):
    asyncio.run(psycopg.AsyncConnection.connect(**named))

drivers.Drivers(files.Files()).install()
contacts.listeners.append(stop)
for connect in psycopg.connect, psycopg.Connection.connect, connect_async:
    with pytest.raises(PermissionError, match="uses psycopg"):
        connect(host=os.getcwd())  # a folder without a socket
"""


@pytest.mark.skipif(not importlib.util.find_spec("psycopg"), reason="only tools/test-newest installs psycopg")
def test_each_way_to_connect_with_psycopg_is_sensed(tmp_path):
    assert python_run(tmp_path, "-c", PSYCOPG) == ""
