"""Nothing in a test weakens chaos in silence, and failures that Trinamo causes name their remedy."""

import os

import pytest

from testing.chaos.chaos_runs import installed, run
from testing.fresh_project import pytest_run, python_run, write
from trinamo.bugs.chaos.coverage import Coverage
from trinamo.bugs.chaos.records.runs import Site

APP = """\
def launch(client):
    client.put_item(TableName="ships", Item={"id": {"S": "a"}, "crew": {"N": "1"}})
def hire(client):
    item = client.get_item(TableName="ships", Key={"id": {"S": "a"}}, ConsistentRead=True)["Item"]
    client.put_item(TableName="ships", Item=item | {"crew": {"N": str(int(item["crew"]["N"]) + 1)}})
def scrap(client, ids):
    client.delete_item(TableName="ships", Key={"id": {"S": next(ids)}})
import asyncio
loop = asyncio.new_event_loop()
def christen(client):
    async def once():
        if "Item" not in client.get_item(TableName="ships", Key={"id": {"S": "b"}}, ConsistentRead=True):
            client.put_item(TableName="ships", Item={"id": {"S": "b"}})
    loop.run_until_complete(once())
"""
SUITE = """
import boto3, pytest

import app, tables


@pytest.fixture
def client(dynamodb_url):
    (client := boto3.client("dynamodb")).create_table(**tables.table("ships"))
    return client


def test_usage(client, dynamodb_cluster):
    with dynamodb_cluster.usage() as used:
        app.launch(client)
    assert used.write_units == 1
    app.hire(client)


def test_generator(client):
    app.scrap(client, (each for each in "a"))


def test_shared_loop(client):
    app.christen(client)
"""
FAILING = """
import pytest
from moto.dynamodb.models import dynamodb_backends
from trinamo.testing import simulate


@pytest.fixture
def backend():
    return dynamodb_backends["123456789012"]["us-east-1"]


def test_by_fixture(backend):
    assert backend.tables


def test_by_name():
    dynamodb_backends["123456789012"]["us-east-1"].tables["ships"]


def test_unrelated():
    assert False


@simulate(runs=1)
def test_simulated(sim):
    pass
"""


def rerun_sites(output):
    _, _, rest = output.partition("  reran whole tests for 1 request site: ")
    reason, site, *_ = rest.splitlines()
    assert "use up an iterator" in reason
    return site.strip()


@pytest.mark.slow
def test_usage_hides_no_race_and_reruns_are_named(tmp_path):
    write(tmp_path, {"app.py": APP, "test_app.py": SUITE})
    result = run(tmp_path, "--dynamodb-chaos-only=race")
    assert [(each.kinds, each.confirmed) for each in result.findings] == [(["race"], True)], result.output
    assert result.failed == {"test_usage"}
    assert rerun_sites(result.output).startswith("DeleteItem at app.py:7")
    assert "did not finish 1 check: two callers cannot share one event loop" in result.output


HANDLERS = """
def handle(client):
    try:
        christen(client)
    except Exception:
        return 500
def launch_in_thread(client):
    async def launching():
        await asyncio.get_running_loop().run_in_executor(None, lambda: launch(client))
    asyncio.get_event_loop().run_until_complete(launching())
"""
HANDLER_TESTS = """
import asyncio
from trinamo.testing import simulate
asyncio.set_event_loop(asyncio.new_event_loop())
def test_handler_catches(client):
    assert app.handle(client) is None
def test_handler_has_thread(client):
    app.launch_in_thread(client)
@simulate(tables=[tables.table("ships")])
def test_handler_simulated(sim):
    client = boto3.client("dynamodb")
    sim.together(lambda: app.christen(client), lambda: app.christen(client))
"""


@pytest.mark.slow
def test_a_shared_loop_is_named_despite_a_handler_and_no_loop_fails_at_exit(tmp_path):
    write(tmp_path, {"app.py": APP + HANDLERS, "test_app.py": SUITE + HANDLER_TESTS})
    start = "import pytest; pytest.main()"  # in a new interpreter, which ends as usual
    output = python_run(tmp_path, "-B", "-c", start, "-v", "--dynamodb-chaos", "-k", "test_handler")
    assert "two callers cannot share one event loop" in output, output
    assert "give sim.together the handler's coroutine function" in output, output
    assert "Invalid file descriptor" not in output


@pytest.mark.parametrize("units", [("test", "call"), ("call", "test"), ("test", "test")])
def test_a_repeat_in_any_process_outweighs_reruns(units):
    merged, single = Coverage(), Coverage()
    for unit in units:
        for each in single, (worker := Coverage()):
            each.skip(sites := [Site((), "Scan", "ships")], "entry")
            each.note_examined(sites, unit)
        merged.merge(worker.tree())
    assert merged.rerun_only == single.rerun_only == ({} if "call" in units else {"Scan ships": "entry"})


@pytest.mark.slow
@pytest.mark.network
def test_blocked_sockets_and_moto_backends_name_their_remedy(tmp_path, request, monkeypatch):
    plugin = installed(request.config.cache, "pytest-socket", ["pytest-socket==0.7.0"])
    monkeypatch.setenv("PYTHONPATH", str(plugin), prepend=os.pathsep)
    write(tmp_path, {"test_app.py": FAILING})
    output = pytest_run(tmp_path, "--trinamo", "--disable-socket", "--tb=short")
    assert "4 failed" in output
    assert output.count("Read the items with boto3 instead") == 2
    assert "Run pytest with --allow-unix-socket" in output
