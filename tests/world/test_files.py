"""Locks on open files. Windows runs these tests too."""

import sys

import pytest

from trinamo.world.files import remove_locked, try_lock


def test_a_lock_has_one_holder_until_its_file_is_closed(tmp_path):
    path = tmp_path / "a b"
    path.write_bytes(b"kept")
    with path.open("r+b", buffering=0) as first, path.open("r+b", buffering=0) as second:
        assert first.read(2) == b"ke"
        assert (try_lock(first), try_lock(second)) == (True, False)
        assert (first.read(), second.read()) == (b"pt", b"kept")
        first.close()
        assert try_lock(second)


def test_a_file_that_is_removed_while_another_holder_waits_gives_that_one_no_data(tmp_path):
    path = tmp_path / "a"
    path.write_bytes(b"tables")
    with path.open("r+b", buffering=0) as first, path.open("r+b", buffering=0) as second:
        assert try_lock(first)
        remove_locked(first, path)
        if try_lock(second):  # on Windows
            assert second.read() == b""
            remove_locked(second, path)
    assert not path.exists()


@pytest.mark.skipif(sys.platform == "win32", reason="earlier releases took no lock there")
def test_the_lock_of_an_earlier_release_counts(tmp_path):
    import fcntl

    with (tmp_path / "a").open("wb") as earlier, (tmp_path / "a").open("rb", buffering=0) as file:
        fcntl.flock(earlier, fcntl.LOCK_EX)
        assert not try_lock(file)
