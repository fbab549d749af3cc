"""A result in a response or another wrapper gets the verdict of the bare result, unless a correct cache may return it."""

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

APP = """
import boto3

table = boto3.resource("dynamodb", "us-east-1").Table("kites")
client = table.meta.client
"""
ENSURE = """
def {name}(key):
    if not (item := table.get_item(Key={{"id": key}}).get("Item")):
        table.put_item(Item=(item := {{"id": key, "color": "white"}}))
    return {result}
"""
REGISTER = """
def {name}(key):
    update = {{"TableName": "kites", "Key": {{"id": key}}, "ConditionExpression": "attribute_not_exists(pilot)"}}
    update |= {{"UpdateExpression": "SET pilot = :me", "ExpressionAttributeValues": {{":me": "ann"}}}}
    try:
        client.transact_write_items(TransactItems=[{{"Update": update}}])
    except client.exceptions.TransactionCanceledException:
        return {result}
    return {{"ok": True}}
"""
SUITE = """
import pytest

import app, tables

pytestmark = pytest.mark.dynamodb(tables=[tables.table("kites")])
"""
# The functions of one body send the same requests. Each has its result, and whether its finding is confirmed.
CASES = {
    "ensure_bare": (ENSURE, "None", True),
    "warm_a_cache": (ENSURE, "{'statusCode': 204, 'headers': {'Vary': 'Origin'}}", False),
    "cache_in_a_header": (ENSURE, "{'statusCode': 302, 'headers': {'Location': item['color']}}", False),
    "cache_in_a_response": (ENSURE, "{'statusCode': 200, 'body': item['color']}", False),
    "declined_bare": (REGISTER, "False", False),
    "declined_in_a_wrapper": (REGISTER, "{'ok': False}", False),
    "declined_as_a_duplicate": (REGISTER, "{'ok': False, 'reason': 'the kite is taken'}", True),
}


@pytest.fixture(scope="module")
def kites(tmp_path_factory):
    app, suite = APP, SUITE
    for name, (body, result, _) in CASES.items():
        app += body.format(name=name, result=result)
        arrange = "app.table.put_item(Item={'id': 'a', 'color': 'red'})" if body is ENSURE else "pass"
        suite += f"\n\ndef test_{name}():\n    {arrange}\n    app.{name}('a')\n"
    write(folder := tmp_path_factory.mktemp("kites"), {"app.py": app, "test_kites.py": suite})
    return run(folder, "--trinamo", "--dynamodb-chaos-only=stale_reads,transaction_conflict")


@pytest.mark.parametrize("name", CASES)
def test_a_wrapper_does_not_decide_the_level(kites, name):
    assert any(found.confirmed for found in kites.of(f"test_{name}")) == CASES[name][2], kites.output
    assert kites.of(f"test_{name}")
