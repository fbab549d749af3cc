"""One cluster for all tests of commands that need one. It is emptied before each test."""

import os
from collections.abc import Iterator

import pytest

from dynamodb.support.server import Server, serving


@pytest.fixture(scope="package")
def shared_server() -> Iterator[Server]:
    with serving() as running:
        yield running


@pytest.fixture
def cluster(shared_server: Server, monkeypatch: pytest.MonkeyPatch) -> Server:
    """An empty cluster without faults, which commands use by default."""
    shared_server.remove("faults")
    shared_server.change("reset")
    use_server(shared_server, monkeypatch)
    return shared_server


def use_server(server: Server, patch: pytest.MonkeyPatch) -> None:
    """Make commands use a server by default, without credentials."""
    for name in [name for name in os.environ if name.startswith(("AWS_", "TRINAMO_"))]:
        patch.delenv(name)
    patch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    for home in "HOME", "USERPROFILE":
        patch.setenv(home, "/nonexistent")
    patch.setenv("TRINAMO_URL", server.url)
