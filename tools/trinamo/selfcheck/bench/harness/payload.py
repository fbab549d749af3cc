"""The requests of the benchmarks. They are rendered completely before a measurement begins.

The headers are those that boto3 sends, with a signature of the right form that differs between requests, so a server has as
many bytes to read as from the SDK. Items are orders of about 500 bytes of DynamoDB JSON. These are the tables:

    bench               orders by id
    bench.1 to bench.4  the same, for transactions over several tables
    bench.flat          notes by id, with five scalar attributes
    bench.collections   orders by customer and number
    bench.indexed       orders by id, with a global index by customer and a stream
    bench.trades        trades by user and time, with a global index by ticker and a stream
    bench.events        trades with a note, by user and time
"""

import hashlib
import json
import time
from collections.abc import Iterator, Mapping
from typing import Any

TABLE = "bench"
PARTS = tuple(f"{TABLE}.{number}" for number in range(1, 5))
FLAT = "bench.flat"
COLLECTIONS = "bench.collections"
INDEXED = "bench.indexed"
BY_CUSTOMER = "by-customer"
TRADES = "bench.trades"
EVENTS = "bench.events"
BY_TICKER = "by-ticker"
TICKERS = tuple(f"{first}{second}X" for first in "ABCDE" for second in "NORT")
# Enough keys that concurrent requests rarely use the same one; few enough to render and store them within a second.
KEYS = 2048
# The orders of a customer, by default.
ORDERS = 64
QUERY_LIMIT = 20
BATCH_ITEMS = 25
TRANSACTION_ITEMS = 10
# The generator replaces this with a new number in each request, which is like a time in nanoseconds. So every write changes
# its item, and no server can skip work: SQLite does not write equal rows again, and streams leave out equal items.
TOKEN = "1000000000000000001"

CREATE_TABLE: dict[str, Any] = {
    "TableName": TABLE,
    "AttributeDefinitions": [{"AttributeName": "order_id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "order_id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}
CREATE_COLLECTIONS = {
    "TableName": COLLECTIONS,
    "AttributeDefinitions": [
        {"AttributeName": "customer", "AttributeType": "S"},
        {"AttributeName": "order_number", "AttributeType": "N"},
    ],
    "KeySchema": [
        {"AttributeName": "customer", "KeyType": "HASH"},
        {"AttributeName": "order_number", "KeyType": "RANGE"},
    ],
    "BillingMode": "PAY_PER_REQUEST",
}
INDEX_BY_CUSTOMER = {
    "IndexName": BY_CUSTOMER,
    "KeySchema": [{"AttributeName": "customer", "KeyType": "HASH"}],
    "Projection": {"ProjectionType": "ALL"},
}
CUSTOMER = {"AttributeName": "customer", "AttributeType": "S"}
CREATE_INDEXED = {
    **CREATE_TABLE,
    "TableName": INDEXED,
    "AttributeDefinitions": [*CREATE_TABLE["AttributeDefinitions"], CUSTOMER],
    "GlobalSecondaryIndexes": [INDEX_BY_CUSTOMER],
    "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"},
}
CREATE_TRADES: dict[str, Any] = {
    "TableName": TRADES,
    "AttributeDefinitions": [
        {"AttributeName": "user", "AttributeType": "S"},
        {"AttributeName": "at", "AttributeType": "N"},
        {"AttributeName": "ticker", "AttributeType": "S"},
    ],
    "KeySchema": [
        {"AttributeName": "user", "KeyType": "HASH"},
        {"AttributeName": "at", "KeyType": "RANGE"},
    ],
    "GlobalSecondaryIndexes": [
        {
            "IndexName": BY_TICKER,
            "KeySchema": [
                {"AttributeName": "ticker", "KeyType": "HASH"},
                {"AttributeName": "at", "KeyType": "RANGE"},
            ],
            "Projection": {"ProjectionType": "ALL"},
        }
    ],
    "BillingMode": "PAY_PER_REQUEST",
    "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"},
}
CREATE_EVENTS = {
    **CREATE_TABLE,
    "TableName": EVENTS,
    "AttributeDefinitions": CREATE_TRADES["AttributeDefinitions"][:2],
    "KeySchema": CREATE_TRADES["KeySchema"],
}
# Answers with an item are larger than this, and empty ones are smaller.
ITEM_ANSWER_SIZE_MIN = 400

TARGETS = {
    "put": "PutItem",
    "put-indexed": "PutItem",
    "trade": "PutItem",
    "get": "GetItem",
    "put-flat": "PutItem",
    "get-flat": "GetItem",
    "update": "UpdateItem",
    "update-return": "UpdateItem",
    "query": "Query",
    "query-1": "Query",
    "batch": "BatchWriteItem",
    "transact": "TransactWriteItems",
    "transact-get": "TransactGetItems",
    "transact-2": "TransactWriteItems",
    "transact-10": "TransactWriteItems",
    "put-new": "PutItem",
    "partiql": "ExecuteStatement",
}
OPERATIONS = tuple(TARGETS)
# The tables, by the puts that fill them. `append` and `put-parts` are not measured.
TABLES: dict[str, tuple[Mapping[str, Any], ...]] = {
    "put": (CREATE_TABLE,),
    "put-flat": ({**CREATE_TABLE, "TableName": FLAT},),
    "append": (CREATE_COLLECTIONS,),
    "put-indexed": (CREATE_INDEXED,),
    "trade": (CREATE_TRADES,),
    "put-new": (CREATE_EVENTS,),
    "put-parts": tuple({**CREATE_TABLE, "TableName": name} for name in PARTS),
}

_HEAD = """\
POST / HTTP/1.1\r
Host: {host}\r
Accept-Encoding: identity\r
X-Amz-Target: DynamoDB_20120810.{operation}\r
Content-Type: application/x-amz-json-1.0\r
User-Agent: Boto3/1.44.5 md/Botocore#1.44.5 ua/2.1 os/linux#6.1 md/arch#x86_64 lang/python#3.11.7 md/pyimpl#CPython \
m/b,Z,D cfg/retry-mode#legacy Botocore/1.44.5\r
X-Amz-Date: {date}\r
Authorization: AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/{day}/us-east-1/dynamodb/aws4_request, \
SignedHeaders=content-type;host;x-amz-date;x-amz-target, Signature={signature}\r
amz-sdk-invocation-id: 5b0a7f0e-6c39-4d6c-9c43-4b0d5c2f1a77\r
amz-sdk-request: attempt=1\r
Content-Length: {length}\r
\r
"""


def token_prefix() -> str:
    """Return the first twelve digits of the tokens of a load that begins now. The other seven count its requests."""
    return str(time.time_ns())[:12]


def item(number: int) -> dict[str, dict[str, object]]:
    """Return the order with this number. It has attributes of most types, as real items do."""
    return {
        "order_id": {"S": f"order-{number:08d}"},
        "customer": {"S": f"customer-{number * 7919 % 100_003:06d}"},
        "placed_at": {"S": "2026-03-14T15:09:26.535Z"},
        "total": {"N": f"{number % 1000}.{number % 100:02d}"},
        "currency": {"S": "EUR"},
        "paid": {"BOOL": True},
        "tags": {"SS": ["express", "gift", "returning"]},
        "address": {
            "M": {"street": {"S": "12 Long Meadow Lane"}, "city": {"S": "Utrecht"}, "zip": {"S": "3511"}}
        },
        "lines": {"L": [line(number), line(number + 1)]},
        "note": {"S": f"leave with the neighbours, no. {TOKEN}"},
    }


def flat_item(number: int) -> dict[str, dict[str, object]]:
    """Return an item of about 400 bytes with five scalar attributes. Servers that decode items are fastest with these."""
    order = item(number)
    text: dict[str, object] = {"S": f"{TOKEN} " + "the parcel was left at the door. " * 8}
    return {name: order[name] for name in ("order_id", "customer", "total", "paid")} | {"note": text}


def trade(number: int) -> dict[str, dict[str, object]]:
    """Return the trade with this number. There are a thousand users, and no two trades at the same time."""
    return {
        "user": {"S": f"user-{number * 7919 % 1000:04d}"},
        "at": {"N": TOKEN},
        "ticker": {"S": TICKERS[number * 31 % len(TICKERS)]},
        "side": {"S": "buy" if number % 3 else "sell"},
        "quantity": {"N": str(number % 500 + 1)},
        "price": {"N": f"{20 + number % 180}.{number % 100:02d}"},
        "venue": {"S": "XAMS"},
        "order": {"S": f"order-{number:012d}"},
    }


def line(number: int) -> dict[str, object]:
    return {"M": {"sku": {"S": f"sku-{number % 977:05d}"}, "count": {"N": str(number % 9 + 1)}}}


def key(number: int) -> dict[str, dict[str, object]]:
    return {"order_id": item(number)["order_id"]}


def order(number: int, orders: int) -> dict[str, dict[str, object]]:
    """Return the order with this number, where each customer has `orders` orders."""
    return {**item(number), **order_key(number // orders, number % orders, orders)}


def order_key(customer: int, number: int, orders: int) -> dict[str, dict[str, object]]:
    return {"customer": {"S": f"customer-{orders}-{customer:06d}"}, "order_number": {"N": str(number)}}


def bodies(operation: str, items: int = KEYS, orders: int = ORDERS) -> Iterator[dict[str, Any]]:
    """One body for each of `items` keys, but no more queries than `KEYS`, and batches that have each key once."""
    if operation == "batch":
        for first in range(0, items, BATCH_ITEMS):
            batch = map(item, range(first, min(first + BATCH_ITEMS, items)))
            yield {"RequestItems": {TABLE: [{"PutRequest": {"Item": each}} for each in batch]}}
        return
    for number in range(min(items, KEYS) if TARGETS.get(operation) == "Query" else items):
        match operation:
            case "put":
                yield {"TableName": TABLE, "Item": item(number)}
            case "put-indexed":
                yield {"TableName": INDEXED, "Item": item(number)}
            case "get":
                yield {"TableName": TABLE, "Key": key(number)}
            case "partiql":
                yield {
                    "Statement": f"SELECT * FROM {TABLE} WHERE order_id = ?",
                    "Parameters": [key(number)["order_id"]],
                }
            case "put-flat":
                yield {"TableName": FLAT, "Item": flat_item(number)}
            case "get-flat":
                yield {"TableName": FLAT, "Key": key(number)}
            case "update":
                yield update(number)
            case "update-return":
                yield update(number) | {"ReturnValues": "ALL_NEW"}
            case "transact":
                yield transaction({"Put": {"TableName": TABLE, "Item": item(number)}})
            case "transact-get":
                yield {"TransactItems": [{"Get": {"TableName": TABLE, "Key": key(number)}}]}
            case "transact-2":
                yield transaction(*({"Put": {"TableName": name, "Item": item(number)}} for name in PARTS[:2]))
            case "transact-10":
                numbers = [
                    (number + items * each // TRANSACTION_ITEMS) % items for each in range(TRANSACTION_ITEMS)
                ]
                yield transaction(*({"Put": put_part(each)} for each in dict.fromkeys(numbers)))
            case "put-parts":
                yield put_part(number)
            case "trade":
                yield {"TableName": TRADES, "Item": trade(number)}
            case "put-new":
                yield {"TableName": EVENTS, "Item": trade(number) | {"note": {"S": "filled in full. " * 14}}}
            case "append":
                yield {"TableName": COLLECTIONS, "Item": order(number, orders)}
            case "query":
                yield query(number, items // orders, orders)
            case "query-1":
                yield query_of_one(number, orders)
            case _:
                raise ValueError(f"no such operation: {operation}")


def update(number: int) -> dict[str, Any]:
    """Return an UpdateItem of an order, with a condition."""
    return {
        "TableName": TABLE,
        "Key": key(number),
        "UpdateExpression": "SET note = :note ADD amendments :one",
        "ConditionExpression": "attribute_exists(order_id) AND paid = :paid",
        "ExpressionAttributeValues": {
            ":paid": {"BOOL": True},
            ":note": {"S": "ring twice, and leave it on the bench behind the house"},
            ":one": {"N": "1"},
        },
    }


def put_part(number: int) -> dict[str, Any]:
    """Return a PutItem of an order into one of `PARTS`."""
    return {"TableName": PARTS[number % len(PARTS)], "Item": item(number)}


def transaction(*actions: Mapping[str, object]) -> dict[str, Any]:
    return {"TransactItems": actions, "ClientRequestToken": TOKEN.zfill(36)}


def query(number: int, customers: int, orders: int) -> dict[str, Any]:
    """Return a Query for a few orders of a customer, beginning anywhere among them."""
    first = order_key(number % customers, number * 7919 % (orders - QUERY_LIMIT + 1), orders)
    return {
        "TableName": COLLECTIONS,
        "KeyConditionExpression": "customer = :customer AND order_number >= :first",
        "ExpressionAttributeValues": {":customer": first["customer"], ":first": first["order_number"]},
        "Limit": QUERY_LIMIT,
    }


def query_of_one(number: int, orders: int) -> dict[str, Any]:
    """Return a Query whose key condition selects only the order with this number."""
    selected = order_key(number // orders, number % orders, orders)
    return {
        "TableName": COLLECTIONS,
        "KeyConditionExpression": "customer = :customer AND order_number = :number",
        "ExpressionAttributeValues": {":customer": selected["customer"], ":number": selected["order_number"]},
    }


def answer_size_min(operation: str) -> int:
    """Return the smallest body size of a correct answer."""
    match operation:
        case "get" | "get-flat" | "transact-get" | "update-return" | "query-1" | "partiql":
            return ITEM_ANSWER_SIZE_MIN
        case "query":
            return QUERY_LIMIT * ITEM_ANSWER_SIZE_MIN
        case _:
            return 0


def render(target: str, body: Mapping[str, object], host: str) -> bytes:
    """Return the bytes of one HTTP request."""
    text = json.dumps(body).encode()
    date = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    signature = hashlib.sha256(text).hexdigest()
    head = _HEAD.format(
        host=host, operation=target, date=date, day=date[:8], signature=signature, length=len(text)
    )  # fmt: skip
    return head.encode() + text


def requests(operation: str, host: str, items: int = KEYS, orders: int = ORDERS) -> list[bytes]:
    return [render(TARGETS[operation], body, host) for body in bodies(operation, items, orders)]
