"""Chaos notices the files that native code writes, and tells them from scratch files and from the writes of others."""

import re
import subprocess
import sys
from contextlib import closing

import pytest

from testing.chaos_runs import copy_project, run
from trinamo.testing.side_effects.changed_files import FOLDER_ENTRIES_MAX, ChangedFiles
from trinamo.testing.side_effects.files import Files

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform != "linux", reason="needs /proc")]


@pytest.fixture(scope="module")
def chaos(tmp_path_factory):
    folder = tmp_path_factory.mktemp("archive")
    copy_project(folder, {"archive.py": "archive.py", "test_archive.py": "archive_checks.py"})
    for name in "exports/daily", "crowded", "conflicts", ".cache", "temporary":
        (folder / name).mkdir(parents=True)
    for number in range(3 * FOLDER_ENTRIES_MAX):
        (folder / f"crowded/{number}").write_text("old")
    (folder / "temporary/older").write_text("of another program")
    return run(folder, "--trinamo", "--dynamodb-chaos", "-v", TMPDIR=str(folder / "temporary"))


def count(chaos, pattern):
    return len(list(chaos.folder.glob(pattern)))


def test_a_native_write_is_named_and_not_repeated(chaos):
    assert count(chaos, "exports/daily/*") == count(chaos, "crowded/*-*") == 1
    assert re.search(r"test_export\S+ writes to exports/daily/\S+ through native code", chaos.output)


def test_repeats_end_when_one_reaches_a_native_write(chaos):
    assert count(chaos, "conflicts/*") == 1, chaos.output


@pytest.mark.parametrize("test", ["test_allowed", "test_log_and_cache", "test_scratch"])
def test_harmless_files_do_not_hide_a_race(chaos, test):
    assert any("race" in each.kinds for each in chaos.of(test)), chaos.output


def test_repeats_leave_no_scratch_files(chaos):
    assert count(chaos, "temporary/left-*") == 2  # the test itself runs twice


def test_an_older_or_growing_file_is_no_scratch_file(chaos):
    assert (chaos.folder / "temporary/outbox").read_text() == "sent\n"
    assert not chaos.of("test_lasting[older-w]")


def test_the_write_of_another_process_does_not_count(tmp_path):
    program = "input(); open('theirs', 'w').write('x' * 100_000); print(flush=True)"
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "bufsize": 0}
    with (
        closing(ChangedFiles(str(tmp_path), Files())) as changed,
        subprocess.Popen([sys.executable, "-c", program], cwd=tmp_path, **pipes) as other,
    ):
        mark = changed.mark()
        other.stdin.write(b"\n")
        other.stdout.readline()
        (tmp_path / "ours").write_text("x")
        assert changed.since(mark) == [str(tmp_path / "ours")]
