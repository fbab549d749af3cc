"""A TTL that a template lacks is one finding, however many lines write the attribute."""

import json
from pathlib import Path

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

APP = """
import boto3

db = boto3.resource("dynamodb", "us-east-1")

def invite(key):
    db.Table("invites").put_item(Item={"id": key, "purge": 4_000_000_000})

def remind(key):
    db.Table("invites").update_item(Key={"id": key}, UpdateExpression="SET purge = :at", ExpressionAttributeValues={":at": 4_100_000_000})

def log_in(key):
    db.Table("logins").put_item(Item={"id": key, "purge": 4_000_000_000})
"""
TESTS = """
import app, pytest
from tables import table

@pytest.mark.dynamodb(tables=[table("invites"), table("logins")])
@pytest.mark.parametrize("name", ["invite", "remind", "log_in"])
def test_write(name):
    for each in "invites", "logins":
        app.db.meta.client.update_time_to_live(TableName=each, TimeToLiveSpecification={"Enabled": True, "AttributeName": "purge"})
    getattr(app, name)("a")
"""
KEYED = {
    "BillingMode": "PAY_PER_REQUEST",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
}
RESOURCES = {
    name.title(): {"Type": "AWS::DynamoDB::Table", "Properties": {"TableName": name, **KEYED}}
    for name in ("invites", "logins")
}
# Both tables are on one line of the template, so their place does not tell them apart.
FILES = {"app.py": APP, "test_app.py": TESTS, "template.json": json.dumps({"Resources": RESOURCES})}
BASELINE = Path(__file__).with_name("missing_ttl_0.15.0.json")
"""Version 0.15.0 wrote it for this project, with an entry for each write."""


def check(folder, *flags, app=APP):
    write(folder, FILES | {"app.py": app})
    result = run(folder, "--dynamodb-chaos-only=table_mismatch", *flags)
    assert not result.failed, result.output
    return result


def test_each_table_has_one_finding_that_names_all_its_writes(tmp_path):
    result = check(tmp_path)
    assert [each.function for each in result.findings] == ["invite", "log_in"], result.output
    assert "app.py:10" in result.findings[0].text


def test_a_baseline_with_an_entry_for_each_write_hides_the_findings(tmp_path):
    result = check(tmp_path, f"--dynamodb-baseline={BASELINE}", "--dynamodb-fail-on-advice")
    assert "no findings; the baseline hides 2 findings" in result.output, result.output


@pytest.mark.soak_cases("writes0-left0")
@pytest.mark.parametrize(
    ("writes", "left"),
    [(["put_item"], ["remind"]), (["update_item"], ["invite"]), (["put_item", "update_item"], [])],
)
def test_a_comment_accepts_its_write_whether_or_not_that_is_the_first(tmp_path, writes, left):
    app = APP
    for method in writes:
        line = f'    db.Table("invites").{method}'
        app = app.replace(line, f"    # chaos: accept table_mismatch\n{line}")
    assert [each.function for each in check(tmp_path, app=app).findings] == [*left, "log_in"]
