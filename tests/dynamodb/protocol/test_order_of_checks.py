"""Of two errors in a request, the one that the operation checks first is reported. The orders are in `dynamodb.checks`."""

from collections.abc import Iterator
from contextlib import closing
from typing import Any

import pytest
from botocore.exceptions import ClientError
from botocore.parsers import create_parser
from botocore.serialize import create_serializer

from dynamodb.checks import (
    Check,
    Order,
    backups,
    batches,
    items,
    reading,
    searches,
    settings,
    statements,
    tables,
    transactions,
)
from dynamodb.facts import fact
from dynamodb.support import raw
from dynamodb.support.calls import TABLE, code_and_text, for_table
from dynamodb.support.compatibility import BULK_OPERATIONS
from trinamo.gateway.operations.registry import OPERATIONS

ORDERS = tuple(
    order
    for module in (items, reading, searches, batches, transactions, statements, tables, settings, backups)
    for order in module.ORDERS
)


@pytest.fixture(scope="module")
def indexed(client: Any) -> Iterator[str]:
    """A table like `standing` with the global index `gsi`, which has x as its key and projects y."""
    name = "checks.indexed"
    keys = [("pk", "HASH", "S"), ("sk", "RANGE", "N"), ("x", "HASH", "S")]
    client.create_table(
        TableName=name,
        KeySchema=[{"AttributeName": key, "KeyType": role} for key, role, _ in keys[:2]],
        AttributeDefinitions=[{"AttributeName": key, "AttributeType": code} for key, _, code in keys],
        GlobalSecondaryIndexes=[
            {
                "IndexName": "gsi",
                "KeySchema": [{"AttributeName": "x", "KeyType": "HASH"}],
                "Projection": {"ProjectionType": "INCLUDE", "NonKeyAttributes": ["y"]},
            }
        ],
        BillingMode="PAY_PER_REQUEST",
    )
    yield name
    client.delete_table(TableName=name)


@pytest.fixture(scope="module")
def searched(client: Any) -> Iterator[str]:
    """A table with the vector index `vectors`, whose HASH attribute is h."""
    name = "checks.searched"
    client.create_table(
        TableName=name,
        KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": each, "AttributeType": "S"} for each in ("pk", "h")],
        VectorIndexes=[
            {
                "IndexName": "vectors",
                "VectorAttribute": {"AttributeName": "v"},
                "SearchSchema": [{"AttributeName": "h", "SearchSchemaElementType": "HASH"}],
                "Projection": {"ProjectionType": "ALL"},
                "Dimensions": 2,
                "DistanceFunction": "EUCLIDEAN",
            }
        ],
        BillingMode="PAY_PER_REQUEST",
    )
    yield name
    client.delete_table(TableName=name)


@pytest.fixture(scope="module")
def provisioned(client: Any) -> Iterator[str]:
    """A table with the partition key pk, and 5 units of both capacities."""
    name = "checks.provisioned"
    client.create_table(
        TableName=name,
        KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "pk", "AttributeType": "S"}],
        ProvisionedThroughput={"ReadCapacityUnits": 5, "WriteCapacityUnits": 5},
    )
    yield name
    client.delete_table(TableName=name)


@pytest.fixture
def refusal(client, url, audit):
    """Send a request that must fail. Only botocore's encoding is used, because the rest of a client takes longer than the server."""
    serializer, parser = create_serializer("json", include_validation=False), create_parser("json")

    def send(operation, request):
        model = client.meta.service_model.operation_model(operation)
        body = serializer.serialize_to_request(request, model)["body"]
        answer = raw.ask(connection, body, raw.target(operation))
        assert answer.status >= 400, request
        response = {"status_code": answer.status, "headers": answer.headers, "body": answer.body}
        audit.check(model, response)
        return ClientError(parser.parse(response, None), operation)

    with closing(raw.connect(url)) as connection:
        yield send


def rows() -> list[Any]:
    return [
        pytest.param(
            order,
            check,
            marks=fact(*order.facts, *([check.fact] if check.fact else [])),
            id=f"{order.operation}-{order.table}-{check.name}",
        )
        for order in ORDERS
        for check in order.checks
    ]


@pytest.mark.slow
@pytest.mark.parametrize(
    "part",
    [
        pytest.param(slice(2), id="alone and with the next"),
        pytest.param(slice(None), id="all pairs", marks=pytest.mark.slow),
    ],
)
@pytest.mark.parametrize(("order", "check"), rows())
def test_the_error_of_the_earlier_check_is_reported(
    refusal: Any, request: pytest.FixtureRequest, order: Order, check: Check, part: slice
) -> None:
    table: str = request.getfixturevalue(order.table)
    reported, expected = {}, {}
    for name, invalid in list(order.requests(check).items())[part]:
        invalid = for_table(table, invalid)
        reported[name] = code_and_text(refusal(order.operation, invalid))
        text = check.expected_text(invalid)
        expected[name] = check.code, reported[name][1] if text is None else text.replace(TABLE, table)
    assert reported == expected


def test_every_operation_that_changes_something_has_an_order() -> None:
    """The others check their constraints, and then only whether the table or another resource exists."""
    changing = {name for name in OPERATIONS if not name.startswith(("Describe", "Get", "List"))}
    without = {"CreateGlobalTable", "DeleteTable", "UpdateGlobalTable", "UpdateGlobalTableSettings"}
    assert changing - {order.operation for order in ORDERS} - BULK_OPERATIONS == without


@pytest.mark.slow
def test_most_pairs_of_checks_can_be_combined() -> None:
    """The others change the same place, such as the text of an expression."""
    pairs = sum(len(order.checks) * (len(order.checks) - 1) // 2 for order in ORDERS)
    combined = sum(len(order.requests(check)) - 1 for order in ORDERS for check in order.checks)
    assert combined > 0.75 * pairs
