"""Chaos removes only the files that a repeat has created in `tmp_path`."""

import pytest

from trinamo.testing.chaos_adapter.isolation.files import PATHS_MAX, NewFiles


@pytest.mark.parametrize("count", [2, PATHS_MAX + 1])
def test_no_old_file_is_removed_even_if_the_folder_is_too_large_to_list(tmp_path, count):
    old = {tmp_path / str(number) for number in range(count)}
    for path in old:
        path.touch()
    files = NewFiles(tmp_path)
    (tmp_path / "new").touch()
    files.remove()
    left = set(tmp_path.iterdir())
    assert not old - left
    assert tmp_path / "new" not in left or count > PATHS_MAX
