"""The traceback of a wrong key names the table, and its key attributes if the client has seen them."""

import pickle
import re
import traceback

import pytest

import trinamo.testing
from trinamo.client import DynamoError, Set, connect

KEY = {"ship": "S", "day": "N"}
SEEN = "ship (S), day (N)"
WRONG = {"ship": "ark", "dya": 1}
TYPED = {"ship": {"S": "ark"}}


async def transact(db, action, *arguments):
    async with db.transaction() as transaction:
        getattr(transaction, action)("voyages", *arguments)


def query(db, condition, **more):
    values = {"ExpressionAttributeValues": {":v": {"S": "ark"}}}
    return db.call("Query", {"TableName": "voyages", "KeyConditionExpression": condition, **values, **more})


MISTAKES = [
    lambda db: db.table("voyages").get(WRONG),
    lambda db: db.table("voyages").get({"ship": "ark", "day": "one"}),
    lambda db: db.table("voyages").put(WRONG),
    lambda db: db.table("voyages").put({"ship": "ark", "day": "one"}),
    lambda db: db.table("voyages").update(WRONG, Set("port", "Oslo")),
    lambda db: db.table("voyages").delete(WRONG),
    lambda db: db.table("voyages").batch_get([WRONG]),
    lambda db: db.table("voyages").batch_put([WRONG]),
    lambda db: db.table("voyages").batch_delete([WRONG]),
    lambda db: db.transact_get(("voyages", WRONG)),
    lambda db: transact(db, "delete", WRONG),
    lambda db: transact(db, "put", WRONG),
    lambda db: db.call(
        "TransactGetItems", {"TransactItems": [{"Get": {"TableName": "voyages", "Key": TYPED}}]}
    ),
    lambda db: db.call("ExecuteStatement", {"Statement": "DELETE FROM voyages WHERE ship = 'ark'"}),
    lambda db: db.call("Scan", {"TableName": "voyages", "ExclusiveStartKey": TYPED}),
    lambda db: query(db, "captain = :v"),
]


async def error_of(request):
    with pytest.raises(DynamoError) as raised:
        await request
    return raised.value


def printed(error):
    return "".join(traceback.format_exception_only(error))


async def test_each_operation_names_the_table_and_the_key_attributes_that_the_client_has_seen():
    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as db, connect(cluster) as other:
        await db.table("voyages").create(KEY)
        for number, mistake in enumerate(MISTAKES):
            informed, uninformed = await error_of(mistake(db)), await error_of(mistake(other))
            assert f"voyages, whose key was last seen as {SEEN}" in printed(informed), number
            assert "the request is for voyages: check" in printed(uninformed), number
            assert "voyages" not in str(informed), number
            assert len(informed.__notes__) == 1, "a second note would break patterns that end in $"
            assert printed(pickle.loads(pickle.dumps(informed))) == printed(informed)


async def test_patterns_for_the_end_of_the_message_still_match():
    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as db:
        await db.table("voyages").create(KEY)
        for request in db.table("voyages").get(WRONG), db.transact_get(("voyages", WRONG)):
            with pytest.raises(DynamoError, match=r"does not match the schema$") as raised:
                await request
            assert SEEN in printed(raised.value)


async def test_a_description_teaches_the_key_and_a_deletion_ends_that():
    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as db, connect(cluster) as other:
        table = db.table("voyages")
        await other.table("voyages").create(KEY)
        await table.describe()
        assert SEEN in printed(await error_of(table.get(WRONG)))
        await table.drop()
        await other.table("voyages").create({"id": "B"})
        assert SEEN not in printed(await error_of(table.get(WRONG)))


async def test_a_query_of_an_index_does_not_get_the_key_of_the_table():
    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as db:
        await db.table("voyages").create(KEY, indexes=[trinamo.client.Index("by-port", {"port": "S"})])
        text = printed(await error_of(query(db, "ship = :v", IndexName="by-port")))
        assert "the request is for the index by-port of voyages" in text
        assert SEEN not in text


async def test_another_invalid_request_gets_no_note():
    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as db:
        await db.table("voyages").create(KEY)
        assert not hasattr(await error_of(query(db, "ship = = :v")), "__notes__")


async def test_a_foreign_page_token_keeps_its_one_note():
    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as db:
        ships = db.table("ships")
        await ships.create({"id": "S"})
        await ships.batch_put([{"id": "a"}, {"id": "b"}])
        await db.table("voyages").create(KEY)
        page = await ships.scan().page(1)
        error = await error_of(db.table("voyages").scan().page(1, start=page.token))
        [note] = error.__notes__
        assert re.match("a page token", str(note))
