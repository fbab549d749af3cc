import time
from uuid import uuid4

from botocore.exceptions import ClientError

from .common import IF_NEW, Canceled, Refused, change, db, row


def _one_more(owner):
    return [{"Update": change(owner, "ADD visits :one", one=1)}]


def _is_conflict(error):
    return any(
        each["Code"] == "TransactionConflict" for each in error.response.get("CancellationReasons", ())
    )


def count_without_a_retry(owner):
    db.transact_write_items(TransactItems=[{"Put": row(owner, {"sk": str(uuid4())})}, *_one_more(owner)])


def subtract_by_statement(owner, amount):
    statement = "UPDATE shop SET balance = balance - ? WHERE pk = ? AND sk = '-'"
    db.execute_transaction(TransactStatements=[{"Statement": statement, "Parameters": [amount, owner]}])


def count_or_respond_with_500(owner):
    try:
        db.transact_write_items(TransactItems=_one_more(owner))
    except ClientError:
        return {"statusCode": "500"}
    return {"statusCode": "200"}


def count_or_wrap_any_error(owner):
    try:
        db.transact_write_items(TransactItems=_one_more(owner))
    except ClientError as error:
        raise Refused("the order was not stored") from error


def count_or_respond_with_409(owner):
    try:
        db.transact_write_items(TransactItems=_one_more(owner))
    except ClientError as error:
        return {"statusCode": "409" if _is_conflict(error) else "500"}
    return {"statusCode": "200"}


def count_or_wrap_a_conflict(owner):
    try:
        db.transact_write_items(TransactItems=_one_more(owner))
    except Canceled as error:
        raise Refused("the order was not stored") from error


def count_for_a_caller(owner):
    db.transact_write_items(TransactItems=_one_more(owner))


def count_with_a_retry(owner):
    for attempt in range(5):
        try:
            return count_for_a_caller(owner)
        except Canceled as error:
            if not _is_conflict(error):
                raise
        time.sleep(0.05 * 2**attempt)
    raise Refused("the order was not stored")


def count_the_messages_of_a_queue(owner, event):
    for _ in event["Records"]:
        db.transact_write_items(TransactItems=_one_more(owner))


def raise_a_version_in_a_transaction(owner, seen):
    update = change(owner, "SET revision = revision + :one", one=1, seen=seen)
    db.transact_write_items(TransactItems=[{"Update": update | {"ConditionExpression": "revision = :seen"}}])


def create_two_items_at_once(owner):
    db.transact_write_items(TransactItems=[{"Put": row(owner, {"sk": sk}) | IF_NEW} for sk in "ab"])
