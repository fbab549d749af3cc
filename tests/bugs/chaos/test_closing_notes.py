"""A report that advises a transaction names the plain writes of the same items, and fits our own client."""

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

APP = """\
from trinamo.client import Add, OutcomeUnknown, Set


async def charge(table, user, cents):
    for _ in range(3):
        try:
            await table.update({"id": f"USER#{user}"}, Add("fees", cents))
            return
        except OutcomeUnknown:
            continue
    raise TimeoutError


async def rename(table, user, name):
    await table.update({"id": f"USER#{user}"}, Set("name", name))


async def stock(table, book):
    await table.put({"id": f"BOOK#{book}"})
"""
TESTS = """\
import asyncio

import pytest

import app
from trinamo.client import connect

SHOP = {
    "TableName": "shop",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}


@pytest.mark.dynamodb(tables=[SHOP])
@pytest.mark.parametrize("name, arguments", [("charge", ("ann", 70)), ("rename", ("bob", "Bo")), ("stock", ("emma",))])
def test_call(dynamodb_url, name, arguments):
    async def call():
        async with connect(dynamodb_url) as db:
            await getattr(app, name)(db.table("shop"), *arguments)

    asyncio.run(call())
"""


def test_the_report_names_the_writers_of_such_items_under_any_key(tmp_path):
    write(tmp_path, {"app.py": APP, "test_app.py": TESTS})
    result = run(tmp_path, "--trinamo", "--dynamodb-chaos-only=lost_answer")
    (finding,) = result.findings
    for text in (" ".join(each.split()) for each in (result.output, finding.text)):
        assert "the same ClientRequestToken in each attempt" in text
        assert "Check app.py:15." in text
        assert "trinamo.client retries conflicts itself" in text
        assert "explain transact" not in text
