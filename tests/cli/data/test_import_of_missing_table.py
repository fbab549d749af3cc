"""`trinamo import` names the flag that creates a missing table."""

from cli.calls import error_of, run_in_process
from trinamo.testing import cluster_in_thread


def test_the_suggested_flag_creates_the_table(tmp_path):
    path = tmp_path / "rivers.csv"
    path.write_text("id,sea\nRhine,North Sea\n", encoding="utf-8")
    with cluster_in_thread(nodes=1) as cluster:
        command = "import", "rivers", str(path), "--endpoint", cluster.url
        line = error_of(*command, status=1)
        assert "ResourceNotFoundException" in line
        assert "--create id" in line
        assert run_in_process(*command, "--create", "id").status == 0
        assert run_in_process(*command).status == 0
