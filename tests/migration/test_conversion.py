"""`trinamo convert` moves a directory between the engines, and leaves it whole whatever goes wrong."""

import itertools
import os
import shlex
import shutil
import signal
import subprocess
import sys
import tomllib
from contextlib import closing
from pathlib import Path

import pytest
from packaging.requirements import Requirement

from cli.calls import error_of, output_of, run_in_process
from cli.conftest import use_server
from dynamodb.support.server import serving
from migration.directories import NAMES, assert_whole, files, unpack
from trinamo.cli import with_rocksdb
from trinamo.lsm import rocks
from trinamo.lsm.choice import open_in_directory
from trinamo.lsm.layout import FORMAT, FORMAT_KEY
from trinamo.lsm.row_memory import ROW_MEMORY, RowMemory
from trinamo.lsm.store_files import engine_of, find_stores
from trinamo.migration import conversion, exchange, recover
from trinamo.world import Family, disk_space

pytestmark = pytest.mark.rocksdb

NAME = "format8-killed"
EACH_FORMAT = [name for name in NAMES if name.endswith(("-killed", "-nodes"))] + ["format8-0.19.0"]


@pytest.fixture
def data(tmp_path):
    return unpack(NAME, tmp_path).path


def convert(path, *flags):
    ended = run_in_process("convert", str(path), *flags)
    assert ended.status == 0, ended
    return ended.stdout


def engines(path):
    return {engine_of(path / node) for node in find_stores(path)}


def rows(path):
    found = {}
    for node in find_stores(path):
        with closing(conversion._open(path / node)) as engine:
            found |= {(node, family): list(engine.scan(family, b"", b"\xff" * 9)) for family in Family}
    return found


def refusal(path, *flags):
    """Return the error of a conversion that must change no file."""
    before = files(path)
    ended = run_in_process("convert", str(path), *flags)
    assert (ended.status, ended.stdout) == (1, "")
    assert files(path) == before
    return ended.stderr.splitlines()[-1]


def hide_rocksdb(monkeypatch):
    monkeypatch.setattr(rocks, "IMPORT_ERROR", ModuleNotFoundError(name="rocksdict"))
    monkeypatch.setattr("trinamo.lsm.remedy.NEWEST_PYTHON", (3, 13))


@pytest.mark.slow
@pytest.mark.parametrize("name", EACH_FORMAT)
async def test_each_format_opens_whole_without_rocksdb(name, tmp_path, monkeypatch, autojump_clock):
    directory = unpack(name, tmp_path)
    entries = sorted(directory.path.iterdir())
    convert(directory.path)
    assert sorted(directory.path.iterdir()) == entries
    hide_rocksdb(monkeypatch)
    await assert_whole(directory)


def test_the_way_there_and_back_changes_no_row(data, tmp_path):
    (link := tmp_path / "a link").symlink_to(data)
    before = rows(data)
    assert "Converted" in convert(link)
    assert (engines(data), rows(data)) == ({"portable"}, before)
    assert "already uses the portable engine" in convert(link)
    convert(link, "--to", "rocksdb")
    assert (engines(data), rows(data), link.is_symlink()) == ({"rocksdb"}, before, True)


@pytest.mark.parametrize("name", [NAME, "format1-killed"])
def test_the_directory_of_a_node_keeps_its_mode_and_the_files_of_users(name, tmp_path):
    data = unpack(name, tmp_path).path
    store = data / "n1"
    (store / "more").mkdir(0o750)
    (store / "more/notes.txt").write_text("mine")
    (store / "more/notes.txt").chmod(0o400)
    (store / "link").symlink_to("more/notes.txt")
    store.chmod(0o700)
    for target, remnant in ("portable", "IDENTITY"), ("rocksdb", "PORTABLE"):
        convert(data, "--to", target)
        modes = [(store / each).stat().st_mode & 0o777 for each in (".", "more/notes.txt")]
        assert (modes, (store / "link").is_symlink(), (store / "link").read_text()) == (
            [0o700, 0o400],
            True,
            "mine",
        )
        assert not (store / remnant).exists()
        if target == "portable":
            assert sorted(os.listdir(store)) == ["CURRENT", "LOCK", "PORTABLE", "link", "more"]


@pytest.mark.parametrize("name", ["LOG", "CURRENT/notes.txt"])
def test_a_file_that_has_no_place_in_the_new_store_is_refused(data, name):
    convert(data)
    (data / "n2" / name).write_text("mine")
    assert f"{name} is not part of the store" in refusal(data, "--to", "rocksdb")


def test_only_the_nodes_that_have_data_are_reported(data):
    shutil.rmtree(data / "n2")
    assert convert(data).startswith("Converted n1, n3, n4 in ")


@pytest.mark.parametrize(("renames", "engine"), [(2, "rocksdb"), (3, "portable")])
def test_ctrl_c_says_which_engine_the_directory_has(data, monkeypatch, renames, engine):
    move, count = exchange._move, itertools.count(1)

    def move_and_interrupt(source, target):
        move(source, target)
        if next(count) == renames:
            raise KeyboardInterrupt

    monkeypatch.setattr(exchange, "_move", move_and_interrupt)
    ended = run_in_process("convert", str(data))
    assert (ended.status, engines(data)) == (130, {engine})
    assert ended.stderr.rstrip().endswith(f"and uses {conversion.TITLES[engine]}")


def test_a_copy_that_differs_is_not_used(data, monkeypatch):
    batches = conversion._batches
    monkeypatch.setattr(conversion, "_batches", lambda rows: (each[1:] for each in batches(rows)))
    assert "the copy of n1 differs" in refusal(data)


def test_data_beyond_the_memory_is_refused(data, monkeypatch):
    for name, value in vars(RowMemory()).items():  # other tests must not inherit the budget
        monkeypatch.setattr(ROW_MEMORY, name, value)
    monkeypatch.setenv("TRINAMO_PORTABLE_MEMORY", "64KiB")
    assert "would not fit: items take" in refusal(data)


def test_a_full_disk_leaves_no_copy(data, monkeypatch):
    def free_and_kept(directory):
        return 0 if directory.name == "n2" else 1 << 30, disk_space.SPACE_KEPT

    monkeypatch.setattr(disk_space, "free_and_kept", free_and_kept)
    assert "the disk is almost full" in refusal(data)


def test_a_damaged_store_is_refused_with_a_way_out(data):
    (data / "n2/CURRENT").unlink()
    assert "move it elsewhere" in refusal(data)


def test_a_store_behind_a_link_is_refused(data, tmp_path):
    (data / "n3").symlink_to((data / "n3").rename(tmp_path / "elsewhere"))
    assert "n3 is a link or a mount point" in refusal(data)


def test_a_newer_format_is_refused(data):
    with closing(open_in_directory(data / "n1", "rocksdb")) as engine:
        batch = engine.batch(Family.LOG)
        batch.put(FORMAT_KEY, (FORMAT + 1).to_bytes(4))
        engine.write(batch)
    assert f"n1 has format {FORMAT + 1}" in refusal(data)


def test_a_directory_without_data_is_refused(tmp_path):
    assert "it has no Trinamo data" in refusal(tmp_path)
    assert "does not exist" in error_of("convert", str(tmp_path / "missing"), status=2)


@pytest.mark.soak_cases("processes")
@pytest.mark.slow
@pytest.mark.parametrize("flags", [(), ("--processes",)], ids=["one process", "processes"])
def test_a_server_keeps_its_data_but_must_stop_first(tmp_path, monkeypatch, flags):
    data, flags = tmp_path / "data", ("--data", str(tmp_path / "data"), *flags)
    monkeypatch.setenv("TRINAMO_STORAGE_ENGINE", "rocksdb")
    with serving(*flags) as server:
        use_server(server, monkeypatch)
        output_of("table", "create", "orders", "id")
        output_of("item", "put", "orders", '{"id": "a"}')
        output_of("snapshot", "before")
        output_of("item", "put", "orders", '{"id": "b"}')
        assert "in use by another process" in error_of("convert", str(data), status=1)
        server.stop()
    convert(data)
    with serving(*flags) as server:
        use_server(server, monkeypatch)
        assert "in use by another process" in error_of("convert", str(data), "--to", "rocksdb", status=1)
        assert (engines(data), len(output_of("scan", "orders"))) == ({"portable"}, 2)
        output_of("restore", "before")
        server.stop()
    convert(data, "--to", "rocksdb")
    with serving(*flags) as server:
        use_server(server, monkeypatch)
        assert (engines(data), len(output_of("scan", "orders"))) == ({"rocksdb"}, 1)


def killed(path, moment, target):
    script = Path(__file__).with_name("killed_migration.py")
    ended = subprocess.run(
        [sys.executable, script, path, str(moment), target], capture_output=True, text=True, check=False
    )
    assert (ended.returncode, ended.stderr) == (0 if moment == -1 else -signal.SIGKILL, "")
    return ended.stdout.split()


@pytest.mark.parametrize("target", ["portable", "rocksdb"])
@pytest.mark.parametrize(
    "step",
    [pytest.param(None, marks=pytest.mark.slow), pytest.param(1, marks=pytest.mark.soak)],
    ids=["renames", "all"],
)
def test_a_kill_leaves_the_old_stores_or_the_new_ones(data, tmp_path, monkeypatch, target, step):
    if target == "rocksdb":
        convert(data)
    before, copy, seen = rows(data), tmp_path / "copy", set()
    calls = killed(shutil.copytree(data, copy), -1, target)
    renames = [moment for moment, call in enumerate(calls) if call == "rename"]
    for moment in range(len(calls)) if step else [*renames[-9:-4], len(calls) - 3]:
        shutil.rmtree(copy)
        killed(shutil.copytree(data, copy), moment, target)
        with monkeypatch.context() as patch:
            hide_rocksdb(patch)
            recover(copy)
        [engine] = engines(copy)
        seen.add(engine)
        assert (sorted(os.listdir(copy)), rows(copy)) == (sorted(os.listdir(data)), before), moment
    assert seen == {"portable", "rocksdb"}


@pytest.mark.slow
def test_a_single_node_ends_the_exchange_before_it_opens_its_store(data, monkeypatch):
    calls = killed(shutil.copytree(data, data.with_name("copy")), -1, "portable")
    renames = [moment for moment, call in enumerate(calls) if call == "rename"]
    killed(data, renames[-7], "portable")  # each of the four nodes takes two
    assert not (data / "n1").exists()
    hide_rocksdb(monkeypatch)
    addresses = "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0"
    assert "needs RocksDB" in error_of("node", "--id", "n1", *addresses, "--data", str(data), status=2)
    assert (find_stores(data), engines(data)) == (["n1", "n2", "n3", "n4"], {"rocksdb"})


@pytest.mark.slow
@pytest.mark.parametrize("command", [("dev", "--port", "0", "--data"), ("convert",)])
def test_the_error_without_rocksdb_has_a_command_that_converts(tmp_path, monkeypatch, command):
    """This Python takes the place of the one that uv provides."""
    data = unpack(NAME, tmp_path / "it's mine").path
    monkeypatch.chdir(data.parent)
    with monkeypatch.context() as patch:
        hide_rocksdb(patch)
        words = shlex.split(run_in_process(*command, "data").stderr.split("`")[1])
    script = words[words.index("--script") + 1 :]
    subprocess.run([sys.executable, *script], cwd=tmp_path, check=True, capture_output=True)
    assert engines(data) == {"portable"}


def ranges(requirements):
    return {each.name: each.specifier for each in map(Requirement, requirements)}


def project_ranges():
    project = Path(__file__).parents[2] / "pyproject.toml"
    return ranges(tomllib.loads(project.read_text())["project"]["dependencies"])


def script_ranges():
    block = Path(with_rocksdb.__file__).read_text().split("# ///")[1].removeprefix(" script")
    return ranges(tomllib.loads(block.replace("# ", ""))["dependencies"])


def test_the_script_for_another_python_has_the_ranges_of_the_project():
    assert script_ranges() == project_ranges()
