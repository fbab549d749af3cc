"""Chaos and the adviser share the check for a TTL that never expires."""

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

FILES = {
    "template.yaml": """
Resources:
  Carts:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: carts
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions: [{AttributeName: id, AttributeType: S}]
      KeySchema: [{AttributeName: id, KeyType: HASH}]
      TimeToLiveSpecification: {AttributeName: ends, Enabled: true}
""",
    "carts.py": """
import boto3

def store(id, ends):
    boto3.resource("dynamodb", "us-east-1").Table("carts").put_item(Item={"id": id, "ends": ends})
""",
    "test_carts.py": """
import pytest, carts

@pytest.mark.dynamodb(tables=["template.yaml"])
def test_store():
    carts.store("c1", 4_000_000_000_000)
""",
}


@pytest.fixture
def folder(tmp_path):
    write(tmp_path, FILES)
    return tmp_path


def test_both_flags_give_the_advice_once(folder):
    result = run(folder, "--dynamodb-chaos", "--dynamodb-advice")
    assert [(len(each.kinds), each.function) for each in result.findings] == [(1, "store")], result.output
    assert "never_expires" in result.output.partition("tried:")[2]
    assert result.output.count("is in milliseconds") == 1
    assert "2 times" not in result.output
    assert not result.failed


def test_a_baseline_of_the_adviser_hides_the_advice_of_chaos(folder):
    baseline = "--dynamodb-baseline=known.json"
    run(folder, "--dynamodb-advice", baseline, "--dynamodb-update-baseline")
    result = run(folder, "--dynamodb-chaos", baseline)
    assert not result.findings
    assert "the baseline hides 1 finding" in result.output
