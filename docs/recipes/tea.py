"""The program of test_transactions.py. `db` is a boto3 client that takes Python values."""

from transact import transact


def ordering(id, count):
    put = {
        "TableName": "orders",
        "Item": {"id": id, "tea": count},
        "ConditionExpression": "attribute_not_exists(id)",
    }
    take = {
        "TableName": "stock",
        "Key": {"id": "tea"},
        "UpdateExpression": "SET #left = #left - :count",
        "ConditionExpression": "#left >= :count",
        "ExpressionAttributeNames": {"#left": "left"},
        "ExpressionAttributeValues": {":count": count},
    }
    return [{"Put": put}, {"Update": take}]


def order_soon(db, id, count):
    """Return whether the order was placed. Conflicts and throttles are retried."""
    return bool(transact(db, ordering(id, count)))


def move(db, count):
    """Move tea from the stock into an order."""
    changes = [("stock", "tea", -count), ("orders", "a", count)]
    updates = [
        {
            "TableName": table,
            "Key": {"id": id},
            "UpdateExpression": "ADD #left :change",
            "ExpressionAttributeNames": {"#left": "left"},
            "ExpressionAttributeValues": {":change": change},
        }
        for table, id, change in changes
    ]
    transact(db, [{"Update": update} for update in updates])
