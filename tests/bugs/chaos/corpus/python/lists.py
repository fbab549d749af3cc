from .common import Refused, db, row, under


def _keys(owner, **sks_by_table):
    return {
        table: {"Keys": [{"pk": owner, "sk": sk} for sk in sks], "ConsistentRead": True}
        for table, sks in sks_by_table.items()
    }


def _items(response):
    if response["UnprocessedKeys"]:
        raise Refused("the order was not stored")
    return [item for items in response["Responses"].values() for item in items]


def _select_in_chunks(owner, size):
    pages = db.get_paginator("query").paginate(**under(owner))
    select = "SELECT * FROM catalog WHERE pk = ? AND sk = ?"
    return [
        [
            {"Statement": select, "Parameters": [owner, item["sk"]]}
            for item in page["Items"][start : start + size]
        ]
        for page in pages
        for start in range(0, len(page["Items"]), size)
    ]


def weigh_by_position(owner):
    items = _items(db.batch_get_item(RequestItems=_keys(owner, shop="ab")))
    return sum(item["price"] * count for item, count in zip(items, (3, 1), strict=False))


def weigh_by_key(owner):
    items = _items(db.batch_get_item(RequestItems=_keys(owner, shop="ab")))
    return sum(item["price"] * {"a": 3, "b": 1}[item["sk"]] for item in items)


def sum_floats(owner):
    total = 0.0
    items = _items(db.batch_get_item(RequestItems=_keys(owner, shop="abc")))
    for item in items:
        total += {"a": 0.1, "b": 0.2, "c": 0.3}[item["sk"]]
    return {"number": total, "text": str(total)}


def join_in_any_order(owner):
    items = _items(db.batch_get_item(RequestItems=_keys(owner, shop="ab")))
    return ", ".join(item["sk"] for item in items)


def list_in_the_shop(owner):
    db.put_item(**row(owner, {"sk": "a", "price": 1}))


def pad_only_two_empty_tables(owner):
    items = _items(db.batch_get_item(RequestItems=_keys(owner, shop="a", catalog="a")))
    return sorted(item["price"] for item in items) or [None, None]


def send_a_hundred_statements(owner):
    for chunk in _select_in_chunks(owner, 100):
        db.batch_execute_statement(Statements=chunk)


def send_few_statements(owner):
    for chunk in _select_in_chunks(owner, 25):
        db.batch_execute_statement(Statements=chunk)


def put_pairs(owner, pairs):
    puts = [
        {"PutRequest": {"Item": {"pk": owner, "sk": sk, "price": price}}} for sk, price in dict(pairs).items()
    ]
    if not 0 < len(puts) <= 25 or db.batch_write_item(RequestItems={"shop": puts})["UnprocessedItems"]:
        raise Refused("the order was not stored")
