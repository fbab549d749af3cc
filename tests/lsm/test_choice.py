"""Which engine runs, and what happens where rocksdict is missing or broken."""

import gc
import json
import os
import subprocess
import sys
from contextlib import closing
from subprocess import PIPE

import pytest

from lsm.engines import put
from trinamo.base import StorageError
from trinamo.cli.main import run
from trinamo.lsm import DirectoryStorage, MemoryEngine, rocks
from trinamo.lsm.choice import VARIABLE
from trinamo.lsm.memory import is_portable
from trinamo.server.config import Config
from trinamo.testing import cluster_in_thread
from trinamo.world import Family

MISSING = 'raise ModuleNotFoundError("No module named \'rocksdict\'", name="rocksdict")'
SECONDS_MAX = 120
COMMANDS = (
    ["table", "create", "notes", "id"],
    ["item", "put", "notes", '{"id": "kept"}'],
    ["backup", "create", "notes"],
    ["scan", "notes"],
    ["nodes", "--json"],
)


@pytest.fixture(autouse=True)
def _nothing_is_chosen(monkeypatch):
    monkeypatch.delenv(VARIABLE, raising=False)


@pytest.fixture
def without_rocksdict(monkeypatch):
    monkeypatch.setattr(rocks, "IMPORT_ERROR", ModuleNotFoundError(name="rocksdict"))


def engines(cluster):
    return {node["storage_engine"] for node in cluster.describe()["nodes"]}


@pytest.mark.rocksdb
def test_rocksdb_is_used_unless_the_variable_says_otherwise(monkeypatch):
    with cluster_in_thread(nodes=1) as cluster:
        assert engines(cluster) == {"rocksdb"}
    monkeypatch.setenv(VARIABLE, "portable")
    with cluster_in_thread(nodes=1) as cluster:
        assert engines(cluster) == {"portable"}


def test_a_missing_package_is_no_reason_for_a_warning(without_rocksdict, capsys):
    assert MemoryEngine().is_portable
    assert capsys.readouterr() == ("", "")


@pytest.mark.parametrize(
    ("value", "error"),
    [("rocksdb", "=rocksdb needs RocksDB"), ("lmdb", " must be rocksdb or portable, not 'lmdb'")],
)
def test_an_engine_that_is_not_available_is_an_error(without_rocksdict, monkeypatch, value, error):
    monkeypatch.setenv(VARIABLE, value)
    with pytest.raises(ValueError, match=VARIABLE + error):
        Config()


@pytest.mark.parametrize(
    "command",
    [
        ["dev", "--port", "0"],
        ["dev", "--port", "0", "--processes"],
        ["node", "--id", "n1", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0"],
    ],
)
@pytest.mark.rocksdb
def test_a_directory_of_rocksdb_is_refused_in_one_line_and_not_changed(request, tmp_path, capsys, command):
    store_a_row(tmp_path / "n2")
    before = sorted(tmp_path.rglob("*"))
    request.getfixturevalue("without_rocksdict")
    try:
        assert run([*command, "--data", str(tmp_path)]) == 2
    finally:
        gc.enable()
    [line] = capsys.readouterr().err.splitlines()
    assert f"the existing data in {tmp_path} needs RocksDB" in line
    assert sys.executable in line, "a bare `pip` may belong to another environment"
    assert sorted(tmp_path.rglob("*")) == before


def test_the_remedy_on_a_python_without_a_wheel_is_another_python(without_rocksdict, monkeypatch):
    monkeypatch.setattr("trinamo.lsm.remedy.NEWEST_PYTHON", (3, 13))
    with pytest.raises(
        StorageError, match=r"uv run --python 'cpython>=3.14,<3.14' --script .*with_rocksdb.py'?`$"
    ):
        rocks.require_rocksdb()


def store_a_row(path):
    with closing(DirectoryStorage(path)) as storage:
        put(storage.open(), Family.DATA, (b"key", b"kept"))


@pytest.mark.slow
@pytest.mark.rocksdb
@pytest.mark.parametrize(("first", "later"), [("portable", ""), ("portable", "rocksdb"), ("", "portable")])
def test_a_directory_keeps_its_engine_also_for_replaced_and_new_stores(tmp_path, monkeypatch, first, later):
    monkeypatch.setenv(VARIABLE, first)
    store_a_row(tmp_path / "n2")
    monkeypatch.setenv(VARIABLE, later)
    with closing(DirectoryStorage(tmp_path / "n2")) as old, closing(DirectoryStorage(tmp_path / "n1")) as new:
        assert old.open().get(Family.DATA, b"key") == b"kept"
        assert is_portable(old.replace()) == is_portable(new.open()) == (first == "portable")


@pytest.mark.slow
@pytest.mark.rocksdb
@pytest.mark.parametrize("read_only", [False, True])
def test_rocksdb_takes_a_portable_store_neither_for_empty_nor_for_damaged(tmp_path, monkeypatch, read_only):
    """Releases up to 0.6.0 pass every store to RocksDB, and replace a damaged one."""
    monkeypatch.setenv(VARIABLE, "portable")
    store_a_row(tmp_path)
    with pytest.raises(StorageError, match="CURRENT: Is a directory") as refused:
        rocks.RocksEngine(tmp_path, read_only=read_only)
    assert type(refused.value) is StorageError
    with closing(DirectoryStorage(tmp_path)) as storage:
        assert storage.open().get(Family.DATA, b"key") == b"kept"


def start(folder, package, *flags):
    """Start `trinamo dev` where the source of rocksdict is `package`."""
    (folder / "rocksdict.py").write_text(package)
    path = os.pathsep.join(filter(None, [str(folder), os.environ.get("PYTHONPATH")]))
    command = [sys.executable, "-m", "trinamo.cli.main", "dev", "--port", "0", *flags]
    environment = os.environ | {"PYTHONPATH": path}
    return subprocess.Popen(command, cwd=folder, env=environment, stdout=PIPE, stderr=PIPE, text=True)


def use(server, capsys):
    """Use a server that has three nodes on the portable engine, stop it, and return its stderr."""
    try:
        url = server.stdout.readline().split()[2]
        for command in COMMANDS:
            assert run([*command, "--url", url]) == 0
    finally:
        server.terminate()
        _, errors = server.communicate(timeout=SECONDS_MAX)
    *_, item, one, two, three = map(str.strip, capsys.readouterr().out.splitlines())
    assert json.loads(item) == {"id": "kept"}
    assert {json.loads(node)["storage_engine"] for node in (one, two, three)} == {"portable"}
    return errors


@pytest.mark.soak_cases("flags0")
@pytest.mark.slow
@pytest.mark.parametrize("flags", [[], ["--data", "data"]])
def test_nodes_in_their_own_processes_run_without_rocksdict(tmp_path, capsys, flags):
    assert use(start(tmp_path, MISSING, "--processes", *flags), capsys) == ""


@pytest.mark.slow
@pytest.mark.rocksdb
def test_a_broken_package_is_reported_once_with_its_cause(tmp_path, capsys):
    broken = 'raise ImportError("libstdc++.so.6: no such file\\nsecond line")'
    errors = use(start(tmp_path, broken), capsys)
    assert errors.count("rocksdict cannot be imported, so the portable engine is used") == 1
    assert 'rocksdict.py", line 1' in errors

    store_a_row(tmp_path / "data/n1")
    with start(tmp_path, broken, "--data", "data") as refused:
        try:
            assert refused.stdout.readline() == ""
        finally:
            refused.terminate()
        [line] = refused.stderr.readlines()
    assert "cannot be imported (ImportError: libstdc++.so.6: no such file second line)" in line
    assert not (tmp_path / "data/n2").exists()
