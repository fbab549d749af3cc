"""The request log of a server shows the key, the index and the units of a request, also if nobody was reading the log."""

from contextlib import suppress

import boto3
import pytest
from botocore.exceptions import ClientError

from dynamodb.support.server import serving

pytestmark = pytest.mark.slow

KEY = {"placed": {"N": "1"}, "customer": {"S": "ada"}}
SHOWN = 'customer = "ada", placed = 1'
ITEM = {"note": {"S": "x" * 5000}, "state": {"S": "open"}, **KEY}
OTHER = KEY | {"placed": {"N": "2"}}
ORDERS = {"TableName": "orders"}
REQUESTS = [
    ("put_item", {**ORDERS, "Item": ITEM}, SHOWN, None, 10.0),
    (
        "put_item",
        {**ORDERS, "Item": KEY, "ConditionExpression": "attribute_not_exists(note)"},
        SHOWN,
        None,
        5.0,
    ),
    ("get_item", {**ORDERS, "Key": KEY}, SHOWN, None, 1.0),
    ("get_item", {**ORDERS, "Key": KEY, "ConsistentRead": True}, SHOWN, None, 2.0),
    (
        "query",
        {
            **ORDERS,
            "IndexName": "by-state",
            "KeyConditionExpression": "#s = :s",
            "ExpressionAttributeNames": {"#s": "state"},
            "ExpressionAttributeValues": {":s": {"S": "open"}},
        },
        'state = "open"',
        "by-state",
        1.0,
    ),
    (
        "execute_statement",
        {"Statement": "SELECT * FROM orders WHERE placed = 1 AND note <> 'a' AND customer = 'ada'"},
        SHOWN,
        None,
        1.0,
    ),
    (
        "transact_write_items",
        {
            "TransactItems": [
                {"Put": {**ORDERS, "Item": OTHER}},
                {"Delete": {**ORDERS, "Key": KEY | {"placed": {"N": "3"}}}},
            ]
        },
        'customer = "ada", placed = 2 and 1 more',
        None,
        4.0,
    ),
    ("get_item", {"TableName": "missing", "Key": {"id": {"B": b"\x01"}}}, "id = AQ==", None, None),
    # The fast path counts the units of indexes by itself, and the first put may not take that path.
    ("put_item", {**ORDERS, "Item": OTHER | {"state": {"S": "paid"}}}, SHOWN.replace("1", "2"), None, 2.0),
    ("delete_table", ORDERS, None, None, None),
]


def connect(server):
    keys = {"aws_access_key_id": "any", "aws_secret_access_key": "any"}
    return boto3.client("dynamodb", "us-east-1", endpoint_url=server.url, **keys)


def create_orders(dynamodb):
    types = {"customer": "S", "placed": "N", "state": "S"}
    index = {"IndexName": "by-state", "KeySchema": [{"AttributeName": "state", "KeyType": "HASH"}]}
    dynamodb.create_table(
        **ORDERS,
        KeySchema=[
            {"AttributeName": "customer", "KeyType": "HASH"},
            {"AttributeName": "placed", "KeyType": "RANGE"},
        ],
        AttributeDefinitions=[{"AttributeName": name, "AttributeType": each} for name, each in types.items()],
        GlobalSecondaryIndexes=[index | {"Projection": {"ProjectionType": "ALL"}}],
        BillingMode="PAY_PER_REQUEST",
    )


def send_all(dynamodb):
    create_orders(dynamodb)
    for method, parameters, *_ in REQUESTS:
        with suppress(ClientError):
            getattr(dynamodb, method)(**parameters)


def logged(server):
    rows = server.view("requests")["requests"][-len(REQUESTS) :]
    return [(row["key"], row["index"], row["units"]) for row in rows]


def test_requests_have_their_key_index_and_units_on_every_path():
    expected = [each[2:] for each in REQUESTS]
    with serving() as server:
        send_all(connect(server))
        assert logged(server) == expected
        server.change("advice")  # a layer turns the fast path off
        send_all(connect(server))
        assert logged(server) == expected


def test_requests_to_an_upstream_have_their_units():
    with serving() as engine, serving("--upstream", engine.url) as server:
        send_all(connect(server))
        put, _, get, _, query = logged(server)[:5]
        assert put == (None, None, 10.0)  # it does not know which attributes are the key
        assert get == ('placed = 1, customer = "ada"', None, 1.0)
        assert query == REQUESTS[4][2:]
