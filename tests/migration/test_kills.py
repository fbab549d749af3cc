"""`kill -9` at any moment of a migration loses nothing."""

import shutil
import signal
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

import pytest
from trio.testing import MockClock

from migration.directories import assert_whole, files, rows, unpack
from trinamo.base import StorageError
from trinamo.lsm import RocksEngine
from trinamo.lsm.formats import MIGRATION_DIRECTORY
from trinamo.migration import migrate
from trinamo.world import Family

pytestmark = pytest.mark.rocksdb

NAME = "format1-killed"
NEVER = -1


def _run(path: Path, moment: int) -> list[str]:
    command = [sys.executable, str(Path(__file__).with_name("killed_migration.py")), str(path), str(moment)]
    ended = subprocess.run(command, capture_output=True, text=True, check=False)
    assert (ended.returncode, ended.stderr) == (0 if moment == NEVER else -signal.SIGKILL, "")
    return ended.stdout.split()


@pytest.fixture(scope="module")
def calls(tmp_path_factory: pytest.TempPathFactory) -> Sequence[str]:
    """The calls by which a whole migration changes the disk."""
    return _run(unpack(NAME, tmp_path_factory.mktemp("calls")).path, NEVER)


def _renames(calls: Sequence[str]) -> list[int]:
    """Return the moments before the list of nodes appears, and before each old store leaves and each new one comes."""
    moments = [moment for moment, call in enumerate(calls) if call == "rename"]
    assert len(moments) == 1 + 2 * 3
    return moments


def _assert_same_result(moments: Sequence[int], folder: Path) -> None:
    whole = unpack(NAME, folder / "whole").path
    migrate(whole, lambda _line: None)
    expected = rows(whole)
    for moment in moments:
        path = unpack(NAME, folder / "killed").path
        _run(path, moment)
        migrate(path, lambda _line: None)
        assert sorted(each.name for each in path.iterdir()) == ["n1", "n2", "n3"], moment
        assert rows(path) == expected, moment
        shutil.rmtree(folder / "killed")


@pytest.mark.slow
def test_a_kill_in_each_phase_changes_no_row_of_the_result(calls: Sequence[str], tmp_path: Path) -> None:
    renames = _renames(calls)
    _assert_same_result([calls.index("Rdict.write") + 4, renames[2], renames[4], len(calls) - 20], tmp_path)


@pytest.mark.soak
def test_a_kill_at_any_moment_changes_no_row_of_the_result(calls: Sequence[str], tmp_path: Path) -> None:
    _assert_same_result(range(len(calls)), tmp_path)


@pytest.mark.soak
@pytest.mark.parametrize("number", range(20))
async def test_after_a_kill_the_next_start_has_everything(
    number: int, calls: Sequence[str], tmp_path: Path, autojump_clock: MockClock
) -> None:
    spread = [step * (len(calls) - 1) // 12 for step in range(13)]
    directory = unpack(NAME, tmp_path)
    _run(directory.path, [*spread, *_renames(calls)][number])
    await assert_whole(directory)


@pytest.mark.slow
async def test_a_migration_that_is_killed_again_and_again_ends_whole(
    calls: Sequence[str], tmp_path: Path, autojump_clock: MockClock
) -> None:
    directory = unpack(NAME, tmp_path)
    _run(directory.path, _renames(calls)[4])
    _run(directory.path, 3)  # while it finishes the exchange
    await assert_whole(directory)


@pytest.mark.slow
def test_the_old_release_can_still_be_used_until_the_first_new_store_is_in_place(
    calls: Sequence[str], tmp_path: Path
) -> None:
    """So new stores that are complete must not be trusted at the next start."""
    path = unpack(NAME, tmp_path).path
    before = files(path)
    _run(path, _renames(calls)[1])
    assert {name: each for name, each in files(path).items() if MIGRATION_DIRECTORY not in name} == before
    for node in ("n1", "n2", "n3"):
        engine = RocksEngine(path / node)
        batch = engine.batch(Family.LOG)
        batch.put(b"h" + (1).to_bytes(8), (777).to_bytes(8) + bytes(8))  # it holds an election
        engine.write(batch)
        engine.close()
    migrate(path, lambda _line: None)
    assert rows(path)["n1", Family.LOG, b"h" + (1).to_bytes(8)].startswith((777).to_bytes(8))


@pytest.mark.slow
def test_a_store_that_appears_during_an_interrupted_exchange_is_not_overwritten(
    calls: Sequence[str], tmp_path: Path
) -> None:
    path = unpack(NAME, tmp_path).path
    _run(path, _renames(calls)[2])
    RocksEngine(path / "n1").close()
    before = files(path)
    with pytest.raises(StorageError, match="Directory not empty"):
        migrate(path, lambda _line: None)
    assert files(path) == before
