"""One cluster for all tests of commands that need one. It is emptied before each test."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack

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
def shared_server() -> Iterator[Callable[[], Server]]:
    """A function that returns the server. A reset keeps added nodes, so a server with other nodes is replaced."""
    with ExitStack() as stack:
        server = stack.enter_context(serving())

        def with_default_nodes() -> Server:
            nonlocal server
            if {node["id"] for node in server.view("cluster")["nodes"]} != {"n1", "n2", "n3"}:
                stack.close()
                server = stack.enter_context(serving())
            return server

        yield with_default_nodes


@pytest.fixture
def cluster(shared_server: Callable[[], Server], monkeypatch: pytest.MonkeyPatch) -> Server:
    """An empty cluster of three nodes without faults, which commands use by default."""
    server = shared_server()
    server.remove("faults")
    server.change("reset")
    use_server(server, monkeypatch)
    return server


def use_server(server: Server, patch: pytest.MonkeyPatch) -> None:
    """Make commands use a server by default, without credentials."""
    clear_settings(patch)
    for home in "HOME", "USERPROFILE":
        patch.setenv(home, "/nonexistent")
    patch.setenv("TRINAMO_URL", server.url)
