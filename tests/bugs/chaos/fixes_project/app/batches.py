"""Requests for several items."""

from itertools import count

from app.common import (
    Refused,
    back_off,
    db,
    key,
    put,
)


def _puts(table, skus):
    return {table.name: [{"PutRequest": {"Item": key(sku)}} for sku in skus]}


def _gets(table, skus):
    return {table.name: {"Keys": [key(sku) for sku in skus], "ConsistentRead": True}}


def _chunks(values, size):
    distinct = list(dict.fromkeys(values))
    return [distinct[start : start + size] for start in range(0, len(distinct), size)]


def stock(table, skus):
    db.batch_write_item(RequestItems=_puts(table, skus))


def stock_in_chunks(table, skus):
    for chunk in _chunks(skus, 25):
        left, attempts = _puts(table, chunk), count()
        while left := db.batch_write_item(RequestItems=left)["UnprocessedItems"]:
            back_off(next(attempts))


def stock_with_a_helper(table, skus):
    with table.batch_writer() as batch:
        for sku in dict.fromkeys(skus):
            batch.put_item(Item=key(sku))


def prices(table, skus):
    found = db.batch_get_item(RequestItems=_gets(table, skus))["Responses"][table.name]
    return {item["pk"]: item["price"] for item in found}


def _all_items(table, skus):
    for chunk in _chunks(skus, 100):
        left = _gets(table, chunk)
        for attempt in count():
            response = db.batch_get_item(RequestItems=left)
            yield from response["Responses"][table.name]
            if not (left := response["UnprocessedKeys"]):
                break
            back_off(attempt)


def prices_in_chunks(table, skus):
    return {item["pk"]: item["price"] for item in _all_items(table, skus)}


def price_list(table, skus):
    return {sku: item["price"] for sku, item in zip(skus, _all_items(table, skus), strict=False)}


def price_list_by_key(table, skus):
    by_key = {item["pk"]: item for item in _all_items(table, skus)}
    return {sku: by_key[sku]["price"] for sku in skus if sku in by_key}


def _scanned(table):
    pages = db.get_paginator("scan").paginate(TableName=table.name, ConsistentRead=True)
    return [item for page in pages for item in page["Items"]]


def newest(table):
    return _scanned(table)[-1]["pk"]


def newest_after_sorting(table):
    return sorted(_scanned(table), key=lambda item: item["added"])[-1]["pk"]


def hold(table, skus):
    db.transact_write_items(TransactItems=[put(table, key(sku)) for sku in skus])


def hold_up_to_a_limit(table, skus):
    distinct = list(dict.fromkeys(skus))
    if len(distinct) > 100:
        raise Refused
    if distinct:
        db.transact_write_items(TransactItems=[put(table, key(sku)) for sku in distinct])


def save_contact(table, contact, topics, email=None):
    item = key(contact) | {"topics": set(topics)}
    table.put_item(Item=item if email is None else item | {"email": email})


def save_contact_without_empty_values(table, contact, topics, email=None):
    optional = {"topics": set(topics), "email": email}
    table.put_item(Item=key(contact) | {name: value for name, value in optional.items() if value})
