"""Results that have several pages."""

from app.common import (
    db,
    under,
)
from boto3.dynamodb.conditions import Attr


def total(table, cart):
    return sum(line["price"] for line in table.query(**under(cart))["Items"])


def total_in_a_loop(table, cart):
    request, cents = under(cart), 0
    while True:
        page = table.query(**request)
        cents += sum(line["price"] for line in page["Items"])
        if "LastEvaluatedKey" not in page:
            return cents
        request["ExclusiveStartKey"] = page["LastEvaluatedKey"]


def total_with_a_paginator(table, cart):
    pages = db.get_paginator("query").paginate(TableName=table.name, **under(cart))
    return sum(line["price"] for page in pages for line in page["Items"])


def costly(table, cart):
    request, found = under(cart) | {"FilterExpression": Attr("price").gt(15)}, []
    while True:
        page = table.query(**request)
        found += [line["sk"] for line in page["Items"]]
        if not page["Items"] or "LastEvaluatedKey" not in page:
            return found
        request["ExclusiveStartKey"] = page["LastEvaluatedKey"]


def costly_of_all_pages(table, cart):
    request, found = under(cart) | {"FilterExpression": Attr("price").gt(15)}, []
    while True:
        page = table.query(**request)
        found += [line["sk"] for line in page["Items"]]
        if "LastEvaluatedKey" not in page:
            return found
        request["ExclusiveStartKey"] = page["LastEvaluatedKey"]


def _select(table, cart, condition=""):
    statement = f'SELECT * FROM "{table.name}" WHERE pk = ? {condition}'
    return {"Statement": statement, "Parameters": [cart], "ConsistentRead": True}


def select_total(table, cart):
    return sum(line["price"] for line in db.execute_statement(**_select(table, cart))["Items"])


def select_total_in_a_loop(table, cart):
    request, cents = _select(table, cart), 0
    while True:
        page = db.execute_statement(**request)
        cents += sum(line["price"] for line in page["Items"])
        if "NextToken" not in page:
            return cents
        request["NextToken"] = page["NextToken"]


def select_costly(table, cart):
    request, found = _select(table, cart, "AND price > 15"), []
    while True:
        page = db.execute_statement(**request)
        found += [line["sk"] for line in page["Items"]]
        if not page["Items"] or "NextToken" not in page:
            return found
        request["NextToken"] = page["NextToken"]


def select_costly_of_all_pages(table, cart):
    request, found = _select(table, cart, "AND price > 15"), []
    while True:
        page = db.execute_statement(**request)
        found += [line["sk"] for line in page["Items"]]
        if "NextToken" not in page:
            return found
        request["NextToken"] = page["NextToken"]
