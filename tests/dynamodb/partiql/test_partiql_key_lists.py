"""A SELECT that lists keys reads ten of them for each page."""

import pytest

from dynamodb.facts import fact
from dynamodb.support.calls import VE, call, item
from dynamodb.support.clients import create_table, load
from dynamodb.support.statements import every_page, execute, refused, request

SEATS = [*range(10), *range(20, 33)]
BY_SEAT = f"SELECT * FROM TABLE WHERE pk = 'a' AND sk IN {list(range(33))}"


@pytest.fixture(scope="module")
def seats(client):
    create_table(client, "partiql.seats", sort_type="N")
    load(client, "partiql.seats", [*map(item, SEATS), item(99, "z")])
    yield "partiql.seats"
    client.delete_table(TableName="partiql.seats")


def numbers(pages):
    return [int(each["sk"]["N"]) for page in pages for each in page["Items"]]


@fact("partiql.146")
@pytest.mark.parametrize(
    ("where", "sizes"),
    [
        (f"pk = 'a' AND sk IN {list(range(33))}", [10, 0, 10, 3]),
        (f"pk = 'a' AND sk IN {list(range(10))}", [10]),
        (f"pk IN {list('abcdefghijz')}", [23, 1]),
        (" OR ".join(f"pk = '{each}'" for each in "bcdefghijkz"), [0, 1]),
        (f"sk IN {list(range(33))}", [23]),
    ],
)
def test_a_page_reads_ten_keys_whatever_the_limit(client, seats, where, sizes):
    for limit in {}, {"Limit": 40}:
        pages = every_page(client, f"SELECT * FROM TABLE WHERE {where}", seats, **limit)
        assert [len(page["Items"]) for page in pages] == sizes
        assert not any("LastEvaluatedKey" in page for page in pages)


@pytest.mark.slow
@pytest.mark.parametrize("limit", [3, 10, 11])
def test_both_kinds_of_token_lead_to_each_item_once(client, seats, limit):
    assert numbers(every_page(client, BY_SEAT, seats, Limit=limit)) == SEATS
    assert numbers(every_page(client, f"{BY_SEAT} ORDER BY sk DESC", seats, Limit=limit)) == SEATS[::-1]


def test_a_token_of_version_0_9_still_continues(client, seats):
    after_seat_20 = "568k2QfIE8yzNyjIFwEDTDokaFCM98MpHKmxRb+xxiRogGnC7CW6wmEAAAODMAA="
    assert numbers([execute(client, BY_SEAT, seats, NextToken=after_seat_20)]) == list(range(21, 31))


def test_a_page_consumes_capacity_only_for_its_own_keys(client, seats):
    pages = every_page(client, BY_SEAT, seats, ConsistentRead=True, ReturnConsumedCapacity="TOTAL")
    assert [page["ConsumedCapacity"]["CapacityUnits"] for page in pages] == [10, 10, 10, 3]


def test_a_token_is_rejected_by_a_new_table_with_other_keys(client):
    create_table(client, "partiql.replaced", sort_type="N")
    token = execute(client, BY_SEAT, "partiql.replaced")["NextToken"]
    client.delete_table(TableName="partiql.replaced")
    create_table(client, "partiql.replaced", sort=None)
    error = refused(client, BY_SEAT, "partiql.replaced", NextToken=token)
    client.delete_table(TableName="partiql.replaced")
    assert error == (VE, "NextToken does not match request")


@pytest.mark.parametrize(
    ("operation", "member"),
    [("BatchExecuteStatement", "Statements"), ("ExecuteTransaction", "TransactStatements")],
)
def test_batches_and_transactions_have_no_pages(client, seats, operation, member):
    reads = [request(f"SELECT * FROM TABLE WHERE pk = 'a' AND sk = {each}", seats) for each in SEATS]
    responses = call(client, operation, {member: reads})["Responses"]
    assert [each["Item"] for each in responses] == list(map(item, SEATS))
