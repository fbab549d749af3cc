"""What the commands do with a data directory across restarts."""

import pytest

from cli.calls import error_of, output_of
from cli.conftest import use_server
from dynamodb.support.server import serving

pytestmark = pytest.mark.slow


def test_git_ignores_only_a_directory_that_the_server_has_created(tmp_path):
    for data in tmp_path / "new" / "data", tmp_path:
        with serving("--data", str(data)):
            pass
    assert (tmp_path / "new/data/.gitignore").read_text(encoding="utf-8") == "*\n"
    assert not (tmp_path / ".gitignore").exists()


def test_the_id_of_a_snapshot_names_no_other_one_after_a_restart(tmp_path, monkeypatch):
    with serving("--data", str(tmp_path)) as server:
        use_server(server, monkeypatch)
        [before] = output_of("snapshot")
    with serving("--data", str(tmp_path)) as server:
        use_server(server, monkeypatch)
        output_of("snapshot")
        output_of("table", "create", "books", "id")
        assert "there is no snapshot" in error_of("restore", before, status=1)
        assert output_of("table", "list") == ['"books"']
