"""A node, a server or a plugin of another release gets one line that says so."""

import json
import re
import sys
import tomllib

import cbor2
import pytest
import trio
from structlog.testing import capture_logs

import last_release
import other_release
from actor.simulated import simulated
from dynamodb.support.server import serving
from testing.fresh_project import DEFAULT_ACCOUNT, pytest_run, python_run, write
from trinamo.base import LinkDown
from trinamo.base.release import RELEASE
from trinamo.cli.main import run
from trinamo.server.rpc import Processes
from trinamo.wire import encode_frame

TEST = """
import boto3, tables

def test_a(dynamodb_url):
    db = boto3.client("dynamodb")
    db.create_table(**tables.table("notes"))
    tables.put(db, "notes")
"""


def line(other, own):
    return rf"{other} has Trinamo [^,]+, but {own} has {RELEASE}: install the same version for both"


@pytest.fixture(scope="module")
def prefix(tmp_path_factory):
    return other_release.prefix(tmp_path_factory.mktemp("release"))


@pytest.fixture(scope="module")
def server(prefix):
    with serving(prefix=prefix) as running:
        yield running


def test_the_release_is_that_of_both_packages():
    project = tomllib.loads((last_release.ROOT / "pyproject.toml").read_text())["project"]
    package = json.loads((last_release.ROOT / "client/javascript/package.json").read_text())
    assert project["version"] == package["version"] == RELEASE


@pytest.mark.slow
@pytest.mark.parametrize("greeting", [[3], [4], [4, "extends"], [6, "extends", "expires"]])
@simulated
async def test_a_node_with_another_protocol_is_refused_and_named_once(network, greeting):
    version, *features = greeting
    process = Processes(network.world("n1"), {})
    process.set_nodes(["n1", "n2"])
    network.nursery.start_soon(process.run)
    await trio.sleep(0.1)
    other = network.world("n2").network
    with capture_logs() as logs:
        for _ in range(2):
            channel = await other.connect("n1")
            await channel.send(
                encode_frame(cbor2.dumps(["trinamo", version, "trinamo processes", "n2", *features]))
            )
            with pytest.raises(LinkDown):
                await channel.receive()
    assert [each["event"] for each in logs] == [
        f"n2 has a release of Trinamo that cannot work with {RELEASE}: stop all nodes, and start them with the same release"
    ]


@pytest.mark.slow
@pytest.mark.parametrize("flags", [[], ["--dynamodb-chaos"], ["--dynamodb-advice"]])
def test_the_plugin_refuses_the_server_before_it_changes_anything(server, tmp_path, flags):
    write(tmp_path, {"test_a.py": TEST})
    output = pytest_run(tmp_path, "-o", f"dynamodb_endpoint={server.url}", DEFAULT_ACCOUNT, *flags)
    assert re.search(line(f"the server at {server.url}", "pytest"), output), output
    assert flags or len(output.strip().splitlines()) <= 3, output
    shown = server.view("cluster")
    assert (shown["runs"], shown["tables"], server.view("sandboxes")["sandboxes"]) == ([], [], [])


@pytest.mark.slow
def test_a_command_warns_and_goes_on(server, capsys):
    assert not run(["nodes", f"--endpoint={server.url}"])
    output = capsys.readouterr()
    assert "n1" in output.out
    assert len(re.findall(line(f"the server at {server.url}", "this command"), output.err)) == 1


@pytest.mark.slow
def test_trinamo_run_takes_no_findings_from_another_plugin(prefix, tmp_path):
    write(tmp_path, {"test_a.py": TEST})
    command = *prefix, sys.executable, "-m", "pytest", "-q"
    output = python_run(tmp_path, "-m", "trinamo.cli.main", "run", "--chaos", "--", *command)
    assert len(re.findall(line("pytest", "trinamo run"), output)) == 1, output
