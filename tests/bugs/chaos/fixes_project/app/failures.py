"""Requests that fail, or that would fail without a mock."""

from contextlib import suppress

from app.common import (
    back_off,
    change,
    db,
    errors,
    key,
    update,
    without_retries,
)
from botocore.exceptions import ClientError
from transact import transact


def meter(table, tenant):
    with suppress(ClientError):
        without_retries.update_item(TableName=table.name, **change(tenant, "ADD calls :one", one=1))


def meter_with_backoff(table, tenant):
    codes = without_retries.exceptions
    for attempt in range(5):
        with suppress(codes.ThrottlingException, codes.ProvisionedThroughputExceededException):
            without_retries.update_item(TableName=table.name, **change(tenant, "ADD calls :one", one=1))
            return
        back_off(attempt)
    raise TimeoutError


def tier_of(table, tenant):
    try:
        item = without_retries.get_item(TableName=table.name, Key=key(tenant)).get("Item")
    except ClientError:
        return "free"
    return item["tier"] if item else "free"


def tier_of_with_retries(table, tenant):
    item = table.get_item(Key=key(tenant)).get("Item")
    return item["tier"] if item else "free"


def archive(table, note):
    with suppress(ClientError):
        table.update_item(**change(note, "SET archived = :yes", "attribute_exists(pk)", yes=True))


def archive_if_present(table, note):
    with suppress(errors.ConditionalCheckFailedException):
        table.update_item(**change(note, "SET archived = :yes", "attribute_exists(pk)", yes=True))


def _transfer(table, source, target, cents):
    debit = update(table, source, "SET balance = balance - :cents", "balance >= :cents", cents=cents)
    return [debit, update(table, target, "ADD balance :cents", cents=cents)]


def pay(table, source, target, cents):
    try:
        db.transact_write_items(TransactItems=_transfer(table, source, target, cents))
    except errors.TransactionCanceledException:
        return "insufficient funds"
    return "paid"


def pay_with_retries(table, source, target, cents):
    return "paid" if transact(db, _transfer(table, source, target, cents)) else "insufficient funds"


def like(table, film):
    db.transact_write_items(TransactItems=[update(table, film, "ADD likes :one", one=1)])


def like_with_retries(table, film):
    transact(db, [update(table, film, "ADD likes :one", one=1)])


def close(table, ticket):
    with suppress(ClientError):
        table.update_item(**change(ticket, "SET status = :closed", closed="closed"))


def close_with_a_placeholder(table, ticket):
    request = change(ticket, "SET #status = :closed", closed="closed")
    table.update_item(**request, ExpressionAttributeNames={"#status": "status"})


def greeting(table, user):
    item = table.get_item(Key=key(user), ProjectionExpression="nickname")["Item"]
    return f"{item['salutation']} {item['nickname']}"


def greeting_with_both_attributes(table, user):
    item = table.get_item(Key=key(user), ProjectionExpression="nickname, salutation")["Item"]
    return f"{item['salutation']} {item['nickname']}"
