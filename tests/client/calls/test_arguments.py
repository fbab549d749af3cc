"""An argument has its effect, or is rejected before anything is written."""

import base64
from dataclasses import dataclass

import pytest

import trinamo.testing
from project.api_parameters import members_of_botocore
from trinamo.client import Add, Attr, Index, Key, connect
from trinamo.client.calls.api_members import MEMBERS

KEY = {"shelf": {"S": "a"}, "at": {"N": "0"}}


@dataclass
class Book:
    shelf: str
    at: int
    copies: int = 0


@dataclass
class Loan:
    shelf: str


@pytest.fixture
async def books(autojump_clock):
    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as db:
        table = db.table("books")
        await table.create({"shelf": "S", "at": "N"})
        yield table


@pytest.mark.parametrize(
    ("method", "parameters", "message"),
    [
        (
            "put_item",
            {"TableName": "books", "Item": KEY, "conditionExpression": "attribute_exists(shelf)"},
            "PutItem has no parameter conditionExpression. Did you mean ConditionExpression?",
        ),
        (
            "transact_write_items",
            {"TransactItems": ({"Put": {"TableName": "books", "Item": KEY, "If": "a = b"}},)},
            "Put in TransactWriteItems has no parameter If. It takes ConditionExpression, ",
        ),
        (
            "batch_write_item",
            {"RequestItems": {"books": [{"PutRequest": {"Item": KEY, "ConditionExpression": "a = b"}}]}},
            "PutRequest in BatchWriteItem has no parameter ConditionExpression",
        ),
        (
            "batch_get_item",
            {"RequestItems": {"books": {"Keys": [KEY], "ConsistentReads": True}}},
            "Did you mean ConsistentRead?",
        ),
        ("describe_limits", {"TableName": "books"}, "It takes none"),
    ],
)
async def test_an_unknown_parameter_is_rejected_at_any_depth(
    autojump_clock, books, method, parameters, message
):
    with pytest.raises(TypeError, match=r"db\.call") as raised:
        await getattr(books.client, method)(**parameters)
    assert message in str(raised.value)
    assert await books.scan().all() == []


async def test_create_and_alter_reject_an_unknown_parameter(autojump_clock, books):
    other = books.client.table("other")
    with pytest.raises(TypeError, match="Did you mean DeletionProtectionEnabled"):
        await other.create({"id": "S"}, DeleteProtectionEnabled=True)
    assert not await other.exists()
    with pytest.raises(TypeError, match="Did you mean StreamViewType"):
        await books.alter(StreamSpecification={"StreamEnabled": True, "ViewType": "KEYS_ONLY"})


async def test_call_sends_a_parameter_of_a_newer_api(autojump_clock, books):
    await books.client.call("PutItem", {"TableName": "books", "Item": KEY, "Novelty": True})
    assert await books.scan().count() == 1


@pytest.mark.slow
def test_the_client_knows_each_parameter_of_botocore():
    for name, members in members_of_botocore().items():
        assert set(members) <= set(MEMBERS[name].split()), "run project.api_parameters"


async def test_an_index_cannot_change_the_type_of_a_key(autojump_clock, books):
    other = books.client.table("other")
    with pytest.raises(ValueError, match="id has the type 'S', but 'N' in the index by-id"):
        await other.create({"id": "S"}, indexes=[Index("by-id", {"kind": "S", "id": "N"})])
    assert not await other.exists()


async def test_a_transaction_rejects_the_keywords_of_the_other_kind_of_target(autojump_clock, books):
    db, key = books.client, {"shelf": "a", "at": 0}
    entity = books.entity(Book, key={"shelf": "{shelf}", "at": "{at}"})
    async with db.transaction() as t:
        with pytest.raises(TypeError, match=r"upsert=False is for entities.*exists\(\)"):
            t.update(books, key, Add("copies", 1), upsert=False)
        with pytest.raises(TypeError, match="of= is for tables"):
            t.update(entity, key, Add("copies", 1), of=Loan, upsert=True)
        for action in t.delete, t.check:
            with pytest.raises(TypeError, match="of= is for tables"):
                action(entity, key, of=Loan)
    with pytest.raises(TypeError, match="into= is for tables"):
        await db.transact_get((entity, key), into=Loan)
    assert await books.scan().all() == []

    async with db.transaction() as t:
        t.update(books, key, Add("copies", 1), upsert=True)
    assert await db.transact_get((entity, key), into=Book) == (Book("a", 0, 1),)


@pytest.mark.parametrize(("limit", "count", "odd"), [(0, 0, 0), (7, 7, 7), (15, 15, 10), (99, 20, 10)])
async def test_a_count_stops_at_the_limit(autojump_clock, books, limit, count, odd):
    await books.batch_put(Book("a", at, at % 2) for at in range(20))
    entity = books.entity(Book, key={"shelf": "{shelf}", "at": "{at}"})
    for reads in books, entity:
        assert await reads.scan(limit=limit).count() == count
        assert await reads.scan(limit=limit, page_size=3).count() == count
        assert await reads.query(Key("shelf") == "a", filter=Attr("copies") == 1, limit=limit).count() == odd


@pytest.mark.parametrize("size", [1, 2, 3])
async def test_a_page_token_has_the_key_of_the_last_item_and_none_that_the_filter_hides(
    autojump_clock, books, size
):
    await books.batch_put(Book("a", at, int(at % 7 == 3)) for at in range(70))
    results, token, found = books.scan(filter=Attr("copies") == 1, into=Book), None, []
    while True:
        page = await results.page(size, start=token)
        found += [book.at for book in page.items]
        if (token := page.token) is None:
            break
        assert f'"N":"{found[-1]}"' in base64.urlsafe_b64decode(token).decode()
    assert found == list(range(3, 70, 7))
