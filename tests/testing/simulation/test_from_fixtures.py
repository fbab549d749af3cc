"""Each run starts where the fixtures have ended, and creates only the tables that it uses."""

import time

import pytest

from testing.fresh_project import DEFAULT_ACCOUNT
from testing.simulation.support import ITEMS, Runner, add, fails, passes, plan_in, table
from testing.simulation.test_under_pytest import HERE, replay_commands, run_pytest, timelines
from trinamo.testing import cluster_in_thread

pytestmark = pytest.mark.slow

OTHER = {**ITEMS, "TableName": "other"}


@pytest.mark.soak_cases("trinamo")
@pytest.mark.parametrize("options", [["-W", "error"], ["--trinamo", "-n1"]], ids=["moto", "trinamo"])
def test_a_project_with_fixtures(tmp_path, options):
    """It has its own process, because the threads of other tests would prevent a fork."""
    (tmp_path / "test_it.py").write_text((HERE / "fixture_project.py").read_text())
    _, output = run_pytest(tmp_path, *options, AWS_ENDPOINT_URL="")
    assert "2 failed, 6 passed, 1 skipped" in output, output
    assert "the process of a run has ended with signal 9" in output
    assert output.count("not forked, because a fixture has started a thread") == 1
    [command] = replay_commands(output)
    _, again = run_pytest(tmp_path, *command, "--pdb", stdin="p f'seen {count}'\nc\n", AWS_ENDPOINT_URL="")
    assert "seen 2" in again
    assert timelines(again)[:2] == timelines(output)[:2] != []


def test_the_first_use_of_a_table_takes_no_time():
    def test(sim):
        time.sleep(100)
        began = time.time()
        sim.together(add)
        assert time.time() - began < 0.035
        time.sleep(100)
        client = table.meta.client
        assert client.list_tables()["TableNames"] == ["items", "other"]
        created = client.describe_table(TableName="other")["Table"]["CreationDateTime"]
        assert created.timestamp() == pytest.approx(began + 100, abs=1)

    passes(test, tables=[ITEMS, OTHER], runs=1)


def test_a_run_begins_at_the_time_that_all_tables_would_take():
    times = []
    for token in "undisturbed", "undisturbed,lazy":
        passes(lambda sim: times.append(time.time()), Runner(token), tables=[ITEMS, OTHER])
    assert len(set(times)) == 1


def test_an_unused_table_is_checked():
    wrong = {**OTHER, "AttributeDefinitions": [{"AttributeName": "no", "AttributeType": "S"}]}
    assert "table other" in fails(lambda sim: add(), ValueError, tables=[ITEMS, wrong])


def test_a_token_says_when_tables_are_created():
    def test(sim):
        time.sleep(100)
        created = table.meta.client.describe_table(TableName="items")["Table"]["CreationDateTime"]
        assert time.time() - created.timestamp() > 99

    token = plan_in(fails(test, tables=[ITEMS, OTHER]))
    fails(test, runner=Runner(token), tables=[ITEMS, OTHER])
    passes(test, Runner("undisturbed"), tables=[ITEMS, OTHER])


def test_faults_and_triggers_on_the_tables_of_fixtures(tmp_path):
    (tmp_path / "test_it.py").write_text((HERE / "combined_project.py").read_text())
    _, output = run_pytest(tmp_path, AWS_ENDPOINT_URL="")
    assert "5 failed, 5 passed" in output, output
    plans = [command[-1].partition("=")[2].partition("@")[0] for command in replay_commands(output)]
    assert plans == ["B1:transaction_conflict", "A1:kill1,aws", "late_ttl", "late_ttl", "A3:stale_reads1"]


IN_TWO_REGIONS = f"""
import boto3, pytest
from trinamo.testing import SimulationStopped, simulate

@pytest.fixture
def items(dynamodb_cluster):
    for region in "eu-west-1", "us-east-1":
        table = boto3.resource("dynamodb", region).create_table(**{ITEMS})
        table.put_item(Item=dict(id=region))
    yield table
    assert table.scan()["Count"] == 1

@simulate(runs=3)
def test_it(sim, items):
    assert items.scan()["Items"] == [dict(id="us-east-1")]
    sim.together(lambda: items.put_item(Item=dict(id="new")))

@pytest.mark.xfail(raises=SimulationStopped, strict=True)
@pytest.mark.parametrize(
    "use",
    [
        lambda cluster: cluster.reset(),
        lambda cluster: cluster.faults.add("throttle"),
        lambda cluster: cluster.request("ListTables", dict()),
        lambda cluster: cluster.load({OTHER}),
    ],
)
@simulate(runs=1)
def test_a_call_of_the_server(sim, items, dynamodb_cluster, use):
    use(dynamodb_cluster)
"""


def test_the_tables_of_fixtures_on_a_running_server(tmp_path):
    (tmp_path / "test_it.py").write_text(IN_TWO_REGIONS)
    with cluster_in_thread(nodes=1) as server:
        _, output = run_pytest(
            tmp_path, "--trinamo", f"-odynamodb_endpoint={server.url}", DEFAULT_ACCOUNT, AWS_ENDPOINT_URL=""
        )
    assert "1 passed, 4 xfailed in" in output, output
    assert "the fixtures have several tables named items" in output
