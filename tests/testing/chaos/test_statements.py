"""Chaos explains the pages of a SELECT in PartiQL's terms, and judges a statement as it does an expression."""

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write
from trinamo.bugs.findings import fixes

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


HOTEL = """
import uuid, boto3
db = boto3.client("dynamodb")
ROOM, OPEN = {"id": {"S": "attic"}, "sk": {"S": "room"}}, {"S": "open"}

def archive():
    version = db.get_item(TableName="rooms", Key=ROOM, ConsistentRead=True)["Item"]["version"]
    delete = "DELETE FROM rooms WHERE id = 'attic' AND sk = 'room' AND version = ?"
    insert = "INSERT INTO rooms VALUE {'id': 'attic', 'sk': 'archived', 'version': ?}"
    try:
        db.execute_transaction(TransactStatements=[{"Statement": each, "Parameters": [version]} for each in (delete, insert)])
    except db.exceptions.TransactionCanceledException:
        return "somebody has edited it"
    return "archived"

def book_by_statement():
    text = "SELECT * FROM rooms WHERE id = 'attic' AND stage = 'open'"
    if not db.execute_statement(Statement=text, ConsistentRead=True)["Items"]:
        db.put_item(TableName="rooms", Item=ROOM | {"sk": {"S": uuid.uuid4().hex}, "stage": OPEN})

def book_by_legacy_parameters():
    key, stage = ({"ComparisonOperator": "EQ", "AttributeValueList": [each]} for each in (ROOM["id"], OPEN))
    if not db.query(TableName="rooms", KeyConditions={"id": key}, QueryFilter={"stage": stage}, ConsistentRead=True)["Items"]:
        db.put_item(TableName="rooms", Item=ROOM | {"sk": {"S": uuid.uuid4().hex}, "stage": OPEN})
"""
HOTEL_TESTS = """
import hotel, pytest

@pytest.mark.parametrize("name", ["archive", "book_by_statement", "book_by_legacy_parameters"])
def test(dynamodb, name):
    hotel.db.create_table(
        TableName="rooms",
        BillingMode="PAY_PER_REQUEST",
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}, {"AttributeName": "sk", "KeyType": "RANGE"}],
        AttributeDefinitions=[{"AttributeName": each, "AttributeType": "S"} for each in hotel.ROOM],
    )
    hotel.db.put_item(TableName="rooms", Item=hotel.ROOM | {"version": {"N": "1"}})
    getattr(hotel, name)()
"""


@pytest.fixture(scope="module")
def hotel(tmp_path_factory):
    folder = tmp_path_factory.mktemp("hotel")
    write(folder, {"hotel.py": HOTEL, "test_hotel.py": HOTEL_TESTS})
    return run(folder, "--trinamo", "--dynamodb-chaos-only=race,transaction_conflict")


def test_a_delete_that_compares_a_version_is_an_optimistic_lock(hotel):
    assert "chaos examined 3 tests" in hotel.output
    assert not hotel.of("test[archive]"), hotel.output


@pytest.mark.parametrize("form", ["statement", "legacy_parameters"])
def test_a_filter_in_any_form_gets_the_fix_for_a_check(hotel, form):
    [race] = hotel.of(f"test[book_by_{form}]")
    assert fixes.INDEX_AS_GUARD in " ".join(race.text.split())
