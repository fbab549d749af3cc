"""Each way of running a test honors each setting, or the summary names it in one line."""

import json
import re
import time
from types import SimpleNamespace

import pytest

from dynamodb.support.server import serving
from testing.fresh_project import DEFAULT_ACCOUNT, pytest_run, write
from trinamo.testing import cluster_in_thread
from trinamo.testing.plugin import pytest_addoption
from trinamo.testing.pytest_hooks.modes import DECISIONS, RunMode
from trinamo.testing.shared.options import MARK_KEYWORDS, Kind

ORDERS = {
    "TableName": "orders",
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "BillingMode": "PAY_PER_REQUEST",
    "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"},
}
ALLOW = {"Statement": {"Effect": "Allow", "Action": "dynamodb:*", "Resource": "*"}}
HEAD = f"""
import time
import boto3, pytest, tables
from trinamo.testing import simulate

ALLOW = {ALLOW}
db = boto3.client("dynamodb")
once = simulate(faults=[], runs=1)
BOOK = dict(id=dict(S="book"))

def put():
    tables.put(db, "orders")

def stock():
    return db.get_item(TableName="orders", Key=BOOK)["Item"]["stock"]["N"]

@pytest.fixture
def last_copy():
    db.put_item(TableName="orders", Item=dict(BOOK, stock=dict(N="1")))
"""
SEEDS = [
    {"id": {"S": "book"}, "stock": {"N": "1.0E2"}},
    {
        "id": {"S": "pen"},
        "m": {"M": {"N": {"NS": ["2.50", "1"]}, "l": {"L": [{"B": "AA=="}, {"NULL": True}]}}},
    },
]
WIDE = """
@pytest.fixture(scope="class")
def slow(dynamodb_class):
    dynamodb_class.faults.throttle(operation="DeleteItem")

class TestWide:
    def test_first(self, slow): put()
    def test_second(self, slow): put()
    def test_without(self): put()
"""
ENDED = "the fault throttle of the fixture slow ended with an earlier test, and is missing in TestWide::test_second."


def run(folder, suite, *options, **environment):
    """Return the output of a suite that passes with -W error, without the name of its file."""
    files = {"orders.json": json.dumps(ORDERS), "seed.json": json.dumps(SEEDS), "test_it.py": HEAD + suite}
    write(folder, files | {"pytest.ini": "[pytest]\ndynamodb_tables =\n orders.json\n orders=seed.json"})
    printed = pytest_run(folder, *options, **environment)
    assert re.search(r"^\d+ passed in ", printed, re.MULTILINE), printed
    return printed.replace("test_it.py::", "")


def notices(printed):
    return re.findall(r"^trinamo: (.* in [Tt]est.*)", printed, re.MULTILINE)


def without_data(printed):
    """Return the simulated tests whose summaries point to fixtures=True."""
    return re.findall(r"^(\S+) passed.*(?:\n  .*)*see fixtures=True", printed, re.MULTILINE)


def test_each_mode_has_a_decision_for_each_setting():
    defined = {f"{name}=" for name in (*MARK_KEYWORDS, *Kind._fields)}

    def define(name, *_, **__):
        defined.add(name)

    pytest_addoption(SimpleNamespace(addini=define, getgroup=lambda *_: SimpleNamespace(addoption=define)))
    with cluster_in_thread(nodes=1) as cluster:
        defined |= {f"cluster.{name}" for name in dir(cluster) if not name.startswith("_")}
    assert {name for name in DECISIONS if not name.startswith("server ")} == defined
    assert {len(row) for row in DECISIONS.values()} == {len(RunMode)}


SIMULATED = """
@pytest.fixture
def everything(dynamodb_cluster):
    cluster = dynamodb_cluster
    cluster.split("orders", {"id": "c"})
    cluster.credentials(ALLOW)
    cluster.clock.advance(5)
    cluster.faults.throttle(operation="DeleteItem")
    with cluster.acting_as(ALLOW), cluster.usage():
        yield
    cluster.least_policy()

@pytest.fixture
def nothing_lasting(dynamodb_cluster):
    dynamodb_cluster.faults.throttle()
    dynamodb_cluster.faults.clear()
    with dynamodb_cluster.acting_as(ALLOW), dynamodb_cluster.usage():
        stock()

@pytest.mark.usefixtures("everything")
@pytest.mark.dynamodb(nodes=3, throttling=True)
class TestInherited:
    @once
    def test_it(self, sim): sim.together(put)

@pytest.mark.dynamodb(nodes=3, mode="settled", throttling=False)
@simulate(faults=[], runs=1, nodes=3)
def test_no_loss(sim, nothing_lasting): sim.together(put)

"""
OWN_SETTINGS = """
@pytest.fixture(scope="module")
def role(dynamodb_module):
    with dynamodb_module.acting_as(ALLOW):
        yield

@pytest.fixture
def slow(dynamodb_faults): dynamodb_faults.throttle(operation="DeleteItem")

@pytest.fixture
def indirect(slow): pass

@once
def test_fixture(sim, indirect): sim.together(put)

@pytest.mark.dynamodb(nodes=3, throttling=True)
@once
def test_marker(sim): sim.together(put)

@once
def test_wide_fixture(sim, role): sim.together(put)
"""


@pytest.mark.slow
def test_a_simulated_test_fails_if_it_asks_for_what_simulate_ignores(tmp_path):
    run(tmp_path, "def test_files(): pass")
    write(tmp_path, {"test_it.py": HEAD + OWN_SETTINGS})
    printed = pytest_run(tmp_path)
    assert "3 failed in" in printed, printed
    reasons = re.findall(r"^simulate ignores (.*): remove that", printed, re.MULTILINE)
    assert reasons == ["the fault throttle", "nodes=3 and throttling=True", "acting_as()"]


@pytest.mark.slow
def test_the_summary_names_what_simulate_ignores_and_what_a_reset_has_ended(tmp_path):
    printed = run(tmp_path, WIDE + SIMULATED, "--dynamodb-usage")
    methods = "split", "credentials", "clock.advance", "acting_as", "usage", "least_policy"
    assert set(notices(printed)) == {
        ENDED,
        *(f"simulate ignores {name}() in TestInherited::test_it." for name in methods),
        "simulate ignores the fault throttle in TestInherited::test_it.",
        "simulate ignores nodes=3 in TestInherited::test_it.",
        "simulate ignores throttling=True in TestInherited::test_it.",
        "simulate ignores --dynamodb-usage in TestInherited::test_it and 1 more.",
    }
    assert without_data(printed) == []


CHANGED = """
runs = []

@pytest.fixture
def sold_out():
    db.delete_item(TableName="orders", Key=BOOK)

@pytest.fixture
def expiring():
    db.update_time_to_live(TableName="orders", TimeToLiveSpecification={"Enabled": True, "AttributeName": "t"})

@simulate(faults=[], runs=3)
def test_needs_it(sim, last_copy):
    runs.append(sim.together(put))
    assert (stock(), len(runs)) == ("1", 1)

@simulate(faults=[], runs=1, tables=[tables.table("locks")])
def test_needs_it_beside_its_own_table(sim, last_copy):
    sim.together(put)
    assert stock() == "1"

@once
def test_replaced(sim, last_copy, tmp_path):
    (tmp_path / "only once").mkdir()
    runs.append(sim.together(put))
    assert time.gmtime().tm_year == 2023

def test_that_run_was_in_this_process():
    assert len(runs) == 2

@once
def test_deleted(sim, sold_out): sim.together(put)

@once
def test_ttl(sim, expiring): sim.together(put)

@simulate(faults=[], runs=1, tables=["orders=other.csv"])
def test_own_seed(sim): sim.together(put)

@pytest.fixture
def expired(dynamodb_cluster):
    dynamodb_cluster.clock.advance(0)
    assert tables.ids(db, "orders") == []

@pytest.mark.dynamodb(tables=["ttl.json", "orders=expired.csv"], types={"t": "N"})
@once
def test_expired_seed(sim, expired): sim.together(put)
"""


@pytest.mark.slow
def test_simulate_sees_what_a_fixture_has_changed_in_seeds(tmp_path):
    write(tmp_path, {"other.csv": "id,stock\nbook,7\n"})
    properties = ORDERS | {"TimeToLiveSpecification": {"Enabled": True, "AttributeName": "t"}}
    del properties["StreamSpecification"]
    template = {"Resources": {"Orders": {"Type": "AWS::DynamoDB::Table", "Properties": properties}}}
    write(tmp_path, {"ttl.json": json.dumps(template), "expired.csv": f"id,t\nold,{time.time() - 3600:.0f}"})
    printed = run(tmp_path, CHANGED)
    assert without_data(printed) == ["test_replaced", "test_deleted", "test_ttl"]
    assert notices(printed) == []


@pytest.fixture(scope="module")
def url():
    with cluster_in_thread(nodes=1) as cluster:
        yield cluster.url


KEYS = {"AWS_ACCESS_KEY_ID": "app", "AWS_SECRET_ACCESS_KEY": "secret", "AWS_DEFAULT_REGION": "us-east-1"}


@pytest.mark.slow
def test_simulate_starts_from_its_fixtures_during_a_comparison(tmp_path, url):
    suite = "@once\ndef test_it(sim, last_copy): assert stock() == '1'"
    printed = run(tmp_path, suite, f"--dynamodb-compare={url}", **KEYS)
    assert notices(printed) == ["simulate ignores --dynamodb-compare in test_it."]


TRIGGERED = """
events = []

@pytest.fixture(scope="module")
def audit(dynamodb_module):
    return dynamodb_module.trigger("orders", events.append, starting_position="LATEST", batch_size=2, batching_window_s=300)

def test_hasty(audit): put()

def test_patient(audit):
    for name in "bc":
        tables.put(db, "orders", name)
    audit.caught_up()
    assert len(events) == 1

def test_without(): put()
"""


@pytest.mark.slow
def test_an_upstream_names_the_mode_and_the_records_that_a_trigger_loses(tmp_path, url):
    options = f"--dynamodb-upstream={url}", "-o", "dynamodb_mode=realistic"
    printed = run(tmp_path, TRIGGERED, *options, **KEYS)
    assert notices(printed) == [
        "an upstream ignores dynamodb_mode = realistic in test_hasty and 2 more.",
        "the trigger of the fixture audit had records left, which a reset drops: call caught_up() in test_hasty.",
    ]


@pytest.mark.slow
def test_a_running_server_names_the_seed_and_the_data_that_simulate_lacks(tmp_path, url):
    suite = "@once\ndef test_changed(sim, last_copy): put()\n@once\ndef test_same(sim): put()"
    printed = run(
        tmp_path, WIDE + suite, "-o", f"dynamodb_endpoint={url}", DEFAULT_ACCOUNT, "--dynamodb-seed=0"
    )
    assert notices(printed) == [
        "a running server ignores --dynamodb-seed in TestWide::test_first and 2 more.",
        "simulate ignores --dynamodb-seed in test_changed and 1 more.",
        ENDED,
    ]
    assert without_data(printed) == ["test_changed"]


@pytest.mark.slow
def test_a_request_at_import_does_not_cost_the_sandbox_in_silence(tmp_path, url):
    write(tmp_path, {"conftest.py": "import boto3; boto3.client('dynamodb').list_tables()"})
    printed = run(
        tmp_path,
        "def test_it(): put()",
        "-o",
        f"dynamodb_endpoint={url}",
        DEFAULT_ACCOUNT,
        "--dynamodb-advice",
    )
    [notice] = notices(printed)
    assert "came before the sandbox" in notice
    assert "send it in a fixture" in pytest_run(
        tmp_path, f"-odynamodb_endpoint={url}", DEFAULT_ACCOUNT, "-n2"
    )
    assert "needs dynamodb_account" in pytest_run(tmp_path, f"-odynamodb_endpoint={url}", "--dynamodb-advice")


@pytest.mark.slow
def test_the_sandboxes_of_all_workers_share_one_line_for_each_setting(tmp_path, url):
    keys = "[app]\naws_access_key_id = app\naws_secret_access_key = secret\npolicy = allow.json"
    write(tmp_path, {"keys": keys, "allow.json": json.dumps(ALLOW), "orders.json": json.dumps(ORDERS)})
    flags = "--auth", str(tmp_path / "keys"), "--control-token", "token", "--trigger", "orders=" + url
    with serving("--init", str(tmp_path / "orders.json"), *flags) as server:
        options = "-n2", "-o", f"dynamodb_endpoint={server.url}", "-o", "dynamodb_account=111111111111"
        suite = "def test_a(): put()\ndef test_b(): put()"
        printed = run(tmp_path, suite, *options, TRINAMO_CONTROL_TOKEN="token", **KEYS)
    lost = "dynamodb_account = 111111111111", "the policies of --auth", "the server's trigger on orders"
    assert notices(printed) == [
        f"{RunMode.SANDBOX.value} ignores {each} in test_a and 1 more." for each in lost
    ]


MIXED = """
import boto3, moto, tables

def write():
    client = boto3.client("dynamodb")
    client.create_table(**tables.table("orders"))
    tables.put(client, "orders")

def test_fixture(dynamodb_url): write()

@moto.mock_aws
def test_moto(): write()
"""


@pytest.mark.slow
def test_usage_lists_a_test_that_restarts_the_cluster(tmp_path):
    write(tmp_path, {"test_it.py": MIXED})
    assert "all 2 tests" in pytest_run(tmp_path, "--trinamo", "--dynamodb-usage", **KEYS)


CONFLICTS = """
@pytest.mark.dynamodb(transaction_conflicts=True)
def test_marked(): put()

def test_plain(): put()
"""


@pytest.mark.slow
def test_transaction_conflicts_work_at_a_server_or_are_named(tmp_path, url):
    with serving("--transaction-conflicts") as server:
        endpoint = "-o", f"dynamodb_endpoint={server.url}"
        for option in DEFAULT_ACCOUNT, "--dynamodb-advice":
            printed = run(tmp_path, CONFLICTS, *endpoint, option)
            assert "2 passed" in printed
            assert notices(printed) == []
        printed = run(tmp_path, CONFLICTS, *endpoint, "--dynamodb-chaos")
    assert notices(printed) == [
        f"{RunMode.COPY.value} ignores the server's --transaction-conflicts in test_plain."
    ]
    printed = pytest_run(tmp_path, "-rs", "--dynamodb-compare", url)
    assert "a comparison ignores transaction_conflicts=True" in printed
    assert "1 passed, 1 skipped in" in printed
