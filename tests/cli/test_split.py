"""`trinamo split` says what has happened if the split takes long."""

import socket

from cli.calls import error_of


def test_a_split_that_takes_long_is_not_called_a_missing_cluster(monkeypatch):
    monkeypatch.setattr("trinamo.cli.admin.split.WAIT_S", 0.01)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        assert "the split is not complete after" in error_of("split", "orders", "--endpoint", url, status=1)
    assert "no cluster responds" in error_of("split", "orders", "--endpoint", url, status=1)
