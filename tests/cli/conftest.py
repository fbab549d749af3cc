"""One cluster for all tests of commands that need one. It is emptied before each test."""

from collections.abc import Iterator

import click
import pytest

from dynamodb.support.server import Server, serving
from own_settings import clear_settings
from trinamo.cli.main import trinamo

# click keeps the help option of a command's first context. A test that parses flags without the group would lose -h for all others.
_group = click.Context(trinamo, **trinamo.context_settings)
for _name in "dev", "run", "node":
    trinamo.get_command(_group, _name).get_help_option(_group)


@pytest.fixture(scope="package")
def shared_server() -> Iterator[Server]:
    with serving() as running:
        yield running


@pytest.fixture
def cluster(shared_server: Server, monkeypatch: pytest.MonkeyPatch) -> Iterator[Server]:
    """An empty cluster without faults, which commands use by default."""
    shared_server.remove("faults")
    shared_server.change("reset")
    use_server(shared_server, monkeypatch)
    yield shared_server
    # A reset keeps added nodes, so a later test would find its replicas on other nodes by chance.
    assert len(shared_server.view("cluster")["nodes"]) == 3, "add or remove nodes only in your own server"


def use_server(server: Server, patch: pytest.MonkeyPatch) -> None:
    """Make commands use a server by default, without credentials."""
    clear_settings(patch)
    for home in "HOME", "USERPROFILE":
        patch.setenv(home, "/nonexistent")
    patch.setenv("TRINAMO_URL", server.url)
