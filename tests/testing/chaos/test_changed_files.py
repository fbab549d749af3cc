"""Chaos notices the files that native code writes, and tells them from scratch files and from the writes of others."""

import os
import re
import socket
import subprocess
import sys
from contextlib import closing, contextmanager

import pytest

from testing.chaos.chaos_runs import copy_project, run
from testing.fresh_project import python_run
from trinamo.testing.side_effects.changed_files import ChangedFiles
from trinamo.testing.side_effects.files import Files
from trinamo.testing.side_effects.listings import ENTRIES_MAX, FOLDER_ENTRIES_MAX, Listings
from trinamo.testing.side_effects.scratch import ScratchFiles

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform != "linux", reason="needs /proc")]

FUTURE = 4_000_000_000

# Chaos cannot repeat the call of an async generator, so it reruns these tests.
GENERATORS = """
import archive

async def overwrite(counts):
    yield archive.overwrite_on_conflict(counts)

async def copy(counts):
    yield archive.with_dated_copy_and_error_file(counts)
"""
IN_GENERATORS = """
import asyncio, pytest, steps
from test_archive import counts

@pytest.mark.parametrize("step", [steps.overwrite, steps.copy])
def test_step(dynamodb, counts, step):
    async def consume():
        return [each async for each in step(counts)]
    asyncio.run(consume())
"""


@pytest.fixture(scope="module")
def chaos(tmp_path_factory):
    folder = tmp_path_factory.mktemp("archive")
    copy_project(folder, {"archive.py": "archive.py", "test_archive.py": "archive_checks.py"})
    for name in "exports/daily", "crowded", "conflicts", "partly", ".cache", "temporary/work":
        (folder / name).mkdir(parents=True)
    for number in range(3 * FOLDER_ENTRIES_MAX):
        (folder / f"crowded/{number}").write_text("old")
    (folder / "temporary/older").write_text("of another program")
    for name in "report", "precious", "last-error", "work/page":
        (folder / "temporary" / name).write_text("of an earlier run")
    os.utime(folder / "temporary/precious", (FUTURE, FUTURE))
    return run(folder, "--trinamo", "--dynamodb-chaos", "-v", TMPDIR=str(folder / "temporary"))


def count(chaos, pattern):
    return len(list(chaos.folder.glob(pattern)))


def test_a_native_write_is_named_and_not_repeated(chaos):
    assert count(chaos, "exports/daily/*") == count(chaos, "crowded/*-*") == 1
    assert re.search(r"test_export\S+ writes to exports/daily/\S+ through native code", chaos.output)


def test_repeats_end_when_one_reaches_a_native_write(chaos):
    assert count(chaos, "conflicts/*") == 1, chaos.output


@pytest.mark.parametrize(
    "test", ["test_allowed", "test_log_and_cache", "test_scratch", "test_earlier_run", "test_native_scratch"]
)
def test_harmless_files_do_not_hide_a_race(chaos, test):
    assert any("race" in each.kinds for each in chaos.of(test)), chaos.output


def test_a_comment_does_not_allow_the_native_write_of_another_call(chaos):
    assert count(chaos, "partly/*") == 1


def test_a_repeat_neither_deletes_an_older_file_nor_appends_to_that_of_its_test(chaos):
    assert (chaos.folder / "temporary/precious").exists()
    assert (chaos.folder / "temporary/own").read_text() == "sent\n"


def test_a_repeat_does_not_overwrite_an_older_file_that_the_test_leaves_alone(chaos):
    assert (chaos.folder / "temporary/last-error").read_text() == "of an earlier run"
    assert re.search(r"last-error at \S+ which chaos stopped", chaos.output)


@pytest.mark.soak_cases("new processes")
@pytest.mark.parametrize(
    "command",
    [
        ("pytest", "-v", "--trinamo", "--dynamodb-chaos"),
        (
            "trinamo.cli.main",
            "run",
            "-v",
            "--chaos",
            "--chaos-only=swallowed_error",
            "--",
            sys.executable,
            "-m",
            "pytest",
        ),
    ],
    ids=["one process", "new processes"],
)
def test_a_rerun_overwrites_only_the_files_of_the_ordinary_run_and_leaves_no_others(tmp_path, command):
    copy_project(tmp_path, {"archive.py": "archive.py", "test_archive.py": "archive_checks.py"})
    (tmp_path / "steps.py").write_text(GENERATORS)
    (tmp_path / "test_steps.py").write_text(IN_GENERATORS)
    temporary = tmp_path / "temporary"
    temporary.mkdir()
    for name in "copy", "last-error":
        (temporary / name).write_text("of an earlier run")
        os.utime(temporary / name, (FUTURE, FUTURE))
    output = python_run(tmp_path, "-m", *command, "test_steps.py", TMPDIR=str(temporary))
    files = {each.name: each.read_text() for each in temporary.iterdir() if each.is_file()}
    assert (temporary / "work/page").exists()
    assert files == {"copy": "draft", "last-error": "of an earlier run"}, output
    assert set(re.findall(r"writes to temporary/([\w-]+)", output)) == {"last-error"}, output


@pytest.mark.parametrize("place", [".", "work"])
def test_a_rerun_may_not_delete_an_older_file_that_another_program_has_just_written(
    tmp_path, monkeypatch, place
):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    (tmp_path / "work").mkdir()
    older, new = tmp_path / place / "older", tmp_path / place / "new"
    older.touch()
    scratch = ScratchFiles()
    scratch.allow()
    scratch.on_existing_folder(str(tmp_path / "work"))
    scratch.is_rerun, scratch.phase_began_ns = True, older.stat().st_mtime_ns
    for path in older, new:
        path.write_text("written during the test")
        scratch.on_remove(str(path))
    assert str(older) not in scratch
    assert str(new) in scratch


def test_repeats_leave_no_scratch_files(chaos):
    assert count(chaos, "temporary/left-*") == 2  # the test itself runs twice


def test_an_older_or_growing_file_is_no_scratch_file(chaos):
    assert (chaos.folder / "temporary/outbox").read_text() == "sent\n"
    assert (chaos.folder / "temporary/older").read_text() == "of another programsent\n"
    assert not chaos.of("test_lasting[older-w]")


@contextmanager
def other_process(folder, statement):
    """Yield a function that makes another process run a statement."""
    program = f"import sys\nfor _ in sys.stdin: {statement}; print(flush=True)"
    ours, theirs = socket.socketpair()  # unlike a pipe, it does not add to our count of written bytes
    with (
        theirs,
        subprocess.Popen([sys.executable, "-c", program], cwd=folder, stdin=theirs, stdout=theirs),
        ours,
    ):
        yield lambda: (ours.send(b"\n"), ours.recv(1))


@pytest.mark.parametrize(
    ("statement", "begins_early"),
    [
        ("open('theirs', 'w').truncate(100_000_000)", False),
        ("file = open('theirs', 'ab', 0); file.write(b'x')", False),
        ("open('theirs', 'a').write('x')", True),
    ],
    ids=["more than we wrote", "kept open", "also before the tests"],
)
def test_the_write_of_another_process_does_not_count(tmp_path, statement, begins_early):
    (tmp_path / "theirs").write_text("old")
    (tmp_path / "ours").touch()
    with (
        closing(ChangedFiles(str(tmp_path), Files())) as changed,
        other_process(tmp_path, statement) as write,
    ):
        if begins_early:
            write()
        changed.ignore_changing_files()
        mark = changed.mark()
        write()
        with (tmp_path / "ours").open("wb", buffering=0) as ours:
            ours.write(b"x")
            assert changed.since(mark) == [str(tmp_path / "ours")]


def test_a_file_of_another_worker_does_not_count_if_python_explains_our_writes(chaos):
    assert (chaos.folder / "of_another_worker").exists()
    assert any("race" in each.kinds for each in chaos.of("test_beside_a_worker")), chaos.output


def test_a_new_file_is_found_beyond_the_listed_part_of_a_large_project(tmp_path):
    (model := tmp_path / "model").touch()
    for number in range(2 * ENTRIES_MAX):
        (folder := tmp_path / f"assets{number // 400}").mkdir(exist_ok=True)
        os.link(model, folder / str(number))
        os.utime(folder, (0, 0))
    (exports := tmp_path / "var/data/exports").mkdir(parents=True)
    with closing(ChangedFiles(str(tmp_path), Files())) as changed:
        for path in exports / "first", exports / "day=2/second":
            mark = changed.mark()
            path.parent.mkdir(exist_ok=True)
            path.write_text("x")
            assert changed.since(mark) == [str(path)]
    assert len(Listings(str(tmp_path)).with_new_files(mark.time_ns)) < ENTRIES_MAX + FOLDER_ENTRIES_MAX
