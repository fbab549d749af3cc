"""A test finds the same data alone and after any other test (docs/design/test-data.md)."""

import itertools
import re
from pathlib import Path

import pytest

from dynamodb.support.server import serving
from testing.fresh_project import DEFAULT_ACCOUNT, pytest_run, write

pytestmark = pytest.mark.slow

KEYS = {"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test"}
FOR_TRINAMO = ["marker", "mock", "copy", "sharing"]
SWITCHED = ["moto", "local", "both", "fault"]
FILES = {
    "common.py": "common.py",
    "conftest.py": "shared_fixtures.py",
    "test_switched.py": "switched_checks.py",
    "test_fixtures.py": "fixture_checks.py",
    "test_module.py": "module_checks.py",
}


def with_all_pairs(kinds):
    """Return a short sequence in which each kind follows each kind."""
    order, left = [kinds[0]], set(itertools.product(kinds, kinds))
    while left:
        following = next((each for each in reversed(kinds) if (order[-1], each) in left), min(left)[0])
        left.discard((order[-1], following))
        order.append(following)
    return order


def run_in_order(folder, order, *arguments):
    source = Path(__file__).parent / "scopes_project"
    write(folder, {name: (source / file).read_text() for name, file in FILES.items()})
    printed = pytest_run(folder, *arguments, ORDER=" ".join(order), **KEYS)
    assert re.search(rf"^(=+ )?{len(order)} passed", printed, re.MULTILINE), printed
    assert " error" not in printed, printed


def test_each_kind_of_test_can_follow_each_other_kind(tmp_path):
    run_in_order(tmp_path, with_all_pairs(SWITCHED + FOR_TRINAMO), "--trinamo")


def test_a_fault_test_may_come_first(tmp_path):
    run_in_order(
        tmp_path, ["fault", "sharing", "copy", "sharing", "copy", "both", "fault", "local"], "--trinamo"
    )


@pytest.mark.parametrize("arguments", [(), ("--dynamodb-advice",)], ids=["server", "sandbox"])
def test_the_same_holds_on_a_running_server(tmp_path, arguments):
    order = ["marker", "sharing", "copy", "sharing", "mock", "marker", "marker", "copy"]
    with serving() as server:
        files = "--ignore=test_switched.py", f"-odynamodb_endpoint={server.url}", DEFAULT_ACCOUNT
        if arguments:  # a sandbox has its own account and keys
            order = [each for each in order if each in ("copy", "sharing")]
        run_in_order(tmp_path, order, *files, *arguments)
        assert server.view("cluster")["tables"] == []


HEAD = """
import os

import boto3
import pytest
from botocore.exceptions import ClientError

from tables import ids, names, put, table

DB = boto3.client("dynamodb")
"""
LATE_SESSION = """
@pytest.fixture(scope="session")
def prices(dynamodb_session):
    for name in "shop", "empty":
        try:
            DB.create_table(**table(name))
        except ClientError:
            pass
    put(DB, "shop", "both")
    put(DB, "shop", "price")


@pytest.fixture(scope="session")
def late():
    DB.create_table(**table("late"))
    put(DB, "shop", "late")
"""
EARLY_MODULE = """
@pytest.fixture(scope="module")
def cart(dynamodb_module):
    for name in "shop", "empty", "drafts":
        DB.create_table(**table(name))
        put(DB, name, "cart")
    put(DB, "shop", "both")


def test_cart(cart, dynamodb_url): ...


def test_total(cart, prices, dynamodb_url, request):
    assert ids(DB, "shop") == ["both", "cart", "price"]
    put(DB, "shop", "before")
    request.getfixturevalue("late")
    put(DB, "shop", "after")
    assert ids(DB, "shop") == ["after", "before", "both", "cart", "late", "price"]
"""
LATER_MODULE = """
@pytest.mark.parametrize("id_", "xy")
def test_only_the_session_is_left(prices, late, dynamodb_cluster, id_):
    assert {name: ids(DB, name) for name in names(DB)} == {"empty": [], "late": [], "shop": ["both", "late", "price"]}
    change = {"Put": {"TableName": "shop", "Item": {"id": {"S": id_}}}}
    DB.transact_write_items(TransactItems=[change], ClientRequestToken="the same in each test")
    assert id_ in ids(DB, "shop")
    dynamodb_cluster.reset()


@pytest.mark.dynamodb(mode="realistic")
def test_in_another_mode(prices): ...
"""


def test_a_fixture_keeps_only_its_own_writes_when_an_earlier_one_ends(tmp_path):
    files = {"conftest.py": LATE_SESSION, "test_a.py": EARLY_MODULE, "test_b.py": LATER_MODULE}
    write(tmp_path, {name: HEAD + text for name, text in files.items()})
    printed = pytest_run(tmp_path)
    assert "4 passed, 1 error" in printed, printed
    assert (
        "the mode in which it was prepared: settled, not realistic (the data is from dynamodb_session)"
        in printed
    )


STAGED = """
@pytest.fixture(scope="module")
def seeded():
    os.environ["STAGE"] = "test"
    put(DB, "notes-test", "seed")


def test_the_template_is_read_with_the_variables_of_the_fixture(seeded):
    assert (names(DB), ids(DB, "notes-test")) == (["notes-test"], ["seed"])
"""
RESTAGED = """
def test_before():
    assert ids(DB, "notes-test") == []
    os.environ["STAGE"] = "other"


def test_after_a_variable_has_changed():
    assert names(DB) == ["notes-other"]
    with open("serverless.yml", "r+") as file:
        text = file.read().replace("notes-", "edited-")
        file.seek(0)
        file.write(text)


def test_after_the_file_has_changed():
    assert names(DB) == ["edited-other"]
"""
SERVERLESS = """
service: notes
provider: {name: aws}
resources:
  Resources:
    Notes:
      Type: AWS::DynamoDB::Table
      Properties:
        TableName: notes-${env:STAGE}
        AttributeDefinitions: [{AttributeName: id, AttributeType: S}]
        KeySchema: [{AttributeName: id, KeyType: HASH}]
        BillingMode: PAY_PER_REQUEST
"""


def test_templates_are_read_again_when_they_or_their_variables_change(tmp_path):
    write(tmp_path, {"serverless.yml": SERVERLESS, "test_a.py": HEAD + STAGED, "test_b.py": HEAD + RESTAGED})
    printed = pytest_run(tmp_path, "-odynamodb_tables=serverless.yml", STAGE="dev")
    assert "4 passed in" in printed, printed


def run_file(folder, name, *arguments):
    write(folder, {"test_a.py": (Path(__file__).parent / "scopes_project" / name).read_text()})
    return pytest_run(folder, *arguments, **KEYS)


def test_a_test_finds_nothing_of_how_its_data_was_prepared(tmp_path):
    assert "\n8 passed in" in (printed := run_file(tmp_path, "preparation_checks.py")), printed


def test_motos_mock_leaves_the_data_of_a_class_and_of_other_threads_alone(tmp_path):
    assert "\n3 passed in" in (printed := run_file(tmp_path, "moto_checks.py", "--trinamo")), printed


AT_IMPORT = """
LOCAL = boto3.client("dynamodb", endpoint_url="http://localhost:8000")
LOCAL.create_table(**table("orders"))
put(LOCAL, "orders", "at import")


def test_a_fault_test_finds_the_table(dynamodb_faults):
    assert ids(LOCAL, "orders") == ["at import"]


def test_one_that_creates_it_begins_without_it(dynamodb_faults):
    fault = dynamodb_faults.throttle(operation="Scan", count=1)
    DB.create_table(**table("first"))
    DB.create_table(**table("orders"))
    assert (names(DB), ids(DB, "orders"), fault.fired) == (["first", "orders"], [], 1)
    with pytest.raises(ClientError, match="ResourceInUse"):
        DB.create_table(**table("orders"))


@pytest.mark.dynamodb(tables=[table("orders")])
def test_so_does_one_that_declares_tables():
    assert ids(DB, "orders") == []


def test_other_tests_still_have_it():
    assert ids(LOCAL, "orders") == ["at import"]
"""


def test_tables_that_are_created_at_import_give_way_to_those_of_a_test(tmp_path):
    write(tmp_path, {"test_a.py": HEAD + AT_IMPORT})
    assert "4 passed in" in (printed := pytest_run(tmp_path, "--trinamo", **KEYS)), printed
