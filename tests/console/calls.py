"""Requests that a test sends through the page that is open, so with the account and Region that it shows."""

from typing import Any

from console.browser import Browser

# chromedriver loses the message of an error whose `code` is no number.
_CALL = """
const { call } = await import("/console/api.js");
return call(arguments[0], arguments[1], { background: true }).catch((error) => Promise.reject(new Error(error.message)));
"""


def call(browser: Browser, operation: str, **parameters: Any) -> Any:
    """Return the answer to a request of the API."""
    return browser.script(_CALL, operation, parameters)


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
