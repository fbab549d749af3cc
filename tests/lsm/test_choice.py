"""Which engine runs, and what happens where rocksdict is missing or broken."""

import gc
import json
import os
import subprocess
import sys
from subprocess import PIPE

import pytest

from trinamo.base import StorageError
from trinamo.cli.main import run
from trinamo.lsm import DirectoryStorage, MemoryEngine, rocks
from trinamo.lsm.choice import VARIABLE
from trinamo.server.config import Config
from trinamo.testing import cluster_in_thread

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
def test_a_data_directory_is_refused_in_one_line_before_it_is_created(
    without_rocksdict, tmp_path, capsys, command
):
    try:
        assert run([*command, "--data", str(tmp_path / "data")]) == 2
    finally:
        gc.enable()
    [line] = capsys.readouterr().err.splitlines()
    assert "needs RocksDB" in line
    assert "pip install rocksdict" in line
    assert list(tmp_path.iterdir()) == []


def test_the_library_refuses_a_data_directory_too(without_rocksdict, tmp_path):
    with pytest.raises(ValueError, match="needs RocksDB"):
        Config(data=tmp_path / "data")
    with pytest.raises(StorageError, match="needs RocksDB"):
        DirectoryStorage(tmp_path / "data").open()
    assert list(tmp_path.iterdir()) == []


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


@pytest.mark.slow
def test_nodes_in_their_own_processes_run_without_rocksdict(tmp_path, capsys):
    assert use(start(tmp_path, MISSING, "--processes"), capsys) == ""


@pytest.mark.slow
def test_a_broken_package_is_reported_once_with_its_cause(tmp_path, capsys):
    broken = 'raise ImportError("libstdc++.so.6: no such file\\nsecond line")'
    errors = use(start(tmp_path, broken), capsys)
    assert errors.count("rocksdict cannot be imported, so the portable engine is used") == 1
    assert 'rocksdict.py", line 1' in errors

    with start(tmp_path, broken, "--data", "data") as refused:
        try:
            assert refused.stdout.readline() == ""
        finally:
            refused.terminate()
        [line] = refused.stderr.readlines()
    assert "cannot be imported (ImportError: libstdc++.so.6: no such file second line)" in line
    assert not (tmp_path / "data").exists()
