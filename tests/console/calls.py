"""Requests that a test sends through the page that is open, so with the account and Region that it shows."""

from typing import Any

from console.browser import Browser

# The first lines of a script that sends requests as a program would, past the console's gate.
PROGRAM = """
const { presentPlace } = await import("/console/session.js");
const { sendControl, sendOperation } = await import("/console/transport.js");
// chromedriver loses the message of an error whose `code` is no number.
const call = (...request) => sendOperation(presentPlace(), ...request).catch((error) => Promise.reject(new Error(error.message)));
const control = (...request) => sendControl(presentPlace(), ...request);
"""
BATCH = 25


def call(browser: Browser, operation: str, **parameters: Any) -> Any:
    """Return the answer to a request of the API."""
    return browser.script(PROGRAM + "return call(...arguments, { background: true })", operation, parameters)


def make_table(browser: Browser, name: str, **settings: Any) -> None:
    """Make a table with the key "id" and an index on "customer"."""
    index = {
        "IndexName": "by-customer",
        "KeySchema": [{"AttributeName": "customer", "KeyType": "HASH"}],
        "Projection": {"ProjectionType": "ALL"},
    }
    table = {
        "TableName": name,
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
        "AttributeDefinitions": [
            {"AttributeName": each, "AttributeType": "S"} for each in ("id", "customer")
        ],
        "GlobalSecondaryIndexes": [index],
        "BillingMode": "PAY_PER_REQUEST",
    }
    call(browser, "CreateTable", **table, **settings)


def put(browser: Browser, table: str, id_: str, **attributes: Any) -> None:
    call(browser, "PutItem", TableName=table, Item={"id": {"S": id_}, **attributes})


def put_all(browser: Browser, table: str, items: list[dict[str, Any]]) -> None:
    for start in range(0, len(items), BATCH):
        puts = [{"PutRequest": {"Item": item}} for item in items[start : start + BATCH]]
        assert not call(browser, "BatchWriteItem", RequestItems={table: puts})["UnprocessedItems"]
