"""What chaos says about lookups of items that can expire."""

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

APP = """
import boto3, os, time

cache = boto3.resource("dynamodb", "us-east-1").Table("cache")

def store(key, hits=1, fresh=500, ttl=900):
    now = int(time.time())
    cache.put_item(Item={"id": key, "hits": hits, "fresh": now + fresh, "ends": now + ttl})
"""
LOOKUPS = {
    "evict": """
    if item and item["fresh"] > time.time():
        return item["hits"]
    if item:
        cache.delete_item(Key={"id": key})""",
    "evict_safely": """
    if item and item["fresh"] > time.time():
        return item["hits"]
    if item:
        same = boto3.dynamodb.conditions.Attr("fresh").eq(item["fresh"])
        cache.delete_item(Key={"id": key}, ConditionExpression=same)""",
    "count": """
    return 1 + (int(item["hits"]) if item and item["ends"] > time.time() else 0)""",
    "explain": """
    return "unknown" if not item else "live" if item["ends"] > time.time() + 1000 else "expired" """,
    "count_blindly": """
    return 1 + (int(item["hits"]) if item else 0)""",
    "consume": """
    if not item:
        raise LookupError(key)
    cache.delete_item(Key={"id": key})""",
    "memoize": """
    return int(item["hits"]) if item else store(key) or 1""",
    "fetch": """
    return item["hits"] if item else os.system("exit")""",
}
LOOKUP = """
def {name}(key):
    item = cache.get_item(Key={{"id": key}}, ConsistentRead=True).get("Item"){body}
"""
TESTS = """
import app, pytest
from tables import table

pytestmark = pytest.mark.dynamodb(tables=[table("cache")])

@pytest.mark.parametrize(("name", "fields"), [
    ("evict", {"fresh": -500}), ("evict", {}), ("evict_safely", {"fresh": -500}), ("evict_safely", {}),
    ("count", {"hits": 0}), ("count_blindly", {"hits": 0}), ("count_blindly", {}),
    ("explain", {}), ("consume", {}), ("memoize", {}), ("fetch", {}),
])
def test_lookup(name, fields):
    expiry = {"Enabled": True, "AttributeName": "ends"}
    app.cache.meta.client.update_time_to_live(TableName="cache", TimeToLiveSpecification=expiry)
    app.store(name, **fields)
    getattr(app, name)(name)
"""


def findings(folder, kind, *more):
    lookups = "".join(LOOKUP.format(name=name, body=body) for name, body in LOOKUPS.items())
    write(folder, {"app.py": APP + lookups, "test_app.py": TESTS})
    result = run(folder, f"--dynamodb-chaos-only={kind}", *more)
    assert not result.failed, result.output
    return {each.function for each in result.findings}


def test_only_code_that_trusts_an_expired_item_gets_advice(tmp_path):
    assert findings(tmp_path, "expired_item") == {"count_blindly", "consume", "memoize", "fetch"}


def test_a_lookup_that_deletes_a_renewed_item_gets_advice(tmp_path):
    assert findings(tmp_path, "race", "-k", "evict") == {"evict"}
