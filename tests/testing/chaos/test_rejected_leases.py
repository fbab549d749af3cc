"""A read after a rejected write needs no check of its own if that write's condition has compared the item's time."""

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

APP = """
import boto3, time
from boto3.dynamodb.conditions import Attr

seats = boto3.resource("dynamodb", "us-east-1").Table("seats")
Rejected = seats.meta.client.exceptions.ConditionalCheckFailedException

def hold(key):
    now = int(time.time())
    seats.put_item(Item={"id": key, "guest": "ann", "held_until": now + 60, "purge": now + 900})
"""
CLAIM = """
def {name}(key):
    now = int(time.time())
    try:
        seats.put_item(Item={{"id": {key}, "guest": "bob"}}, ConditionExpression={condition})
    except Rejected:
        return seats.get_item(Key={{"id": key}}, ConsistentRead=True)["Item"]["guest"]
"""
CLAIMS = {
    "by_ttl": ("key", 'Attr("id").not_exists() | Attr("purge").lt(now)'),
    "by_own_deadline": ("key", 'Attr("id").not_exists() | Attr("held_until").lte(now)'),
    "by_existence": ("key", 'Attr("id").not_exists()'),
    "by_existence_of_ttl": ("key", 'Attr("purge").not_exists()'),
    "by_equal_time": ("key", 'Attr("held_until").eq(now)'),
    "by_other_item": ('"other"', 'Attr("purge").lt(now)'),
}
TESTS = f"""
import app, pytest
from tables import table

@pytest.mark.dynamodb(tables=[table("seats")])
@pytest.mark.parametrize("name", {list(CLAIMS)})
def test_claim(name):
    expiry = {{"Enabled": True, "AttributeName": "purge"}}
    app.seats.meta.client.update_time_to_live(TableName="seats", TimeToLiveSpecification=expiry)
    app.hold(name)
    assert getattr(app, name)(name) == "ann"
"""


def test_only_a_condition_that_compares_a_time_of_the_item_prevents_the_advice(tmp_path):
    claims = (CLAIM.format(name=name, key=key, condition=test) for name, (key, test) in CLAIMS.items())
    write(tmp_path, {"app.py": APP + "".join(claims), "test_app.py": TESTS})
    result = run(tmp_path, "--dynamodb-chaos-only=expired_item")
    assert not result.failed, result.output
    assert {each.function for each in result.findings} == CLAIMS.keys() - {"by_ttl", "by_own_deadline"}
