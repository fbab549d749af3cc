"""Chaos explains the pages of a SELECT in PartiQL's terms."""

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

LIBRARY = """
def select(count, name="isbn"):
    marks = ", ".join("?" * count)
    values = [{"N": str(each)} for each in range(count)]
    return {"Statement": f"SELECT * FROM books WHERE {name} IN [{marks}]", "Parameters": values}

def one_key(db):
    return db.execute_statement(**select(1))["Items"]

def many_keys(db):
    return db.execute_statement(**select(12))["Items"]

def many_keys_with_limit(db):
    return db.execute_statement(**select(12), Limit=12)["Items"]

def no_keys(db):
    return db.execute_statement(**select(12, "shelf"))["Items"]

def loop(db):
    request, items = select(12), []
    while True:
        page = db.execute_statement(**request)
        items += page["Items"]
        if "NextToken" not in page:
            return items
        request["NextToken"] = page["NextToken"]
"""
TESTS = """
import boto3, library, pytest

@pytest.mark.parametrize("name", "one_key many_keys many_keys_with_limit no_keys loop".split())
def test(dynamodb, capsys, name):
    db = boto3.client("dynamodb")
    db.create_table(
        TableName="books",
        BillingMode="PAY_PER_REQUEST",
        KeySchema=[{"AttributeName": "isbn", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "isbn", "AttributeType": "N"}],
    )
    for isbn in "0", "1", "11":
        db.put_item(TableName="books", Item={"isbn": {"N": isbn}, "shelf": {"N": "1"}})
    getattr(library, name)(db)
    assert capsys.readouterr() == ("", "")
"""
EXPECTED = {
    "one_key": ("short_pages", False, "from 11 keys in the statement"),
    "many_keys": ("short_pages", True, "also has a cursor without chaos"),
    "many_keys_with_limit": ("short_pages", True, "also has a cursor without chaos"),
    "no_keys": ("empty_pages", False, "This matters from about"),
}


def test_each_faulty_statement_gets_its_own_explanation(tmp_path):
    write(tmp_path, {"library.py": LIBRARY, "test_library.py": TESTS})
    result = run(tmp_path, "--dynamodb-chaos-only=short_pages,empty_pages")
    assert len(result.findings) == len(EXPECTED), result.output
    assert result.failed <= {"test[many_keys]", "test[many_keys_with_limit]"}, result.output
    for name, (kind, is_confirmed, words) in EXPECTED.items():
        [found] = result.of(f"test[{name}]")
        assert (kind in found.kinds, found.confirmed) == (True, is_confirmed), found
        assert words in " ".join(found.text.split())
    assert "NextToken" in result.output
    assert "LastEvaluatedKey" not in result.output
