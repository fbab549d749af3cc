import time
from contextlib import suppress
from uuid import uuid4

from botocore.exceptions import ClientError

from .common import IF_NEW, Canceled, Refused, at, change, db, impatient, row


def _payment(owner, amount):
    debit = change(owner, "SET balance = balance - :amount", amount=amount)
    return [
        {"Update": debit | {"ConditionExpression": "balance >= :amount"}},
        {"Put": row(owner, {"sk": str(uuid4())})},
    ]


def reject_every_cancellation(owner, amount):
    try:
        db.transact_write_items(TransactItems=_payment(owner, amount))
    except Canceled:
        raise Refused("no credit for this order") from None


def ignore_a_cancellation(owner, amount):
    with suppress(Canceled):
        db.transact_write_items(TransactItems=_payment(owner, amount))
    return "paid"


def check_the_reasons(owner, amount):
    for _ in range(3):
        try:
            db.transact_write_items(TransactItems=_payment(owner, amount))
            return
        except Canceled as error:
            if error.response["CancellationReasons"][0]["Code"] == "ConditionalCheckFailed":
                raise Refused("no credit for this order") from None
        time.sleep(0.05)
    raise Refused("the order was not stored")


def pass_a_cancellation_on(owner, amount):
    db.transact_write_items(TransactItems=_payment(owner, amount))


def ignore_every_error(owner):
    with suppress(ClientError):
        db.delete_item(**at(owner))
    return "deleted"


def take_an_error_for_a_duplicate(owner):
    try:
        db.put_item(**row(owner, {}), **IF_NEW)
    except ClientError:
        raise Refused("the name is taken") from None


def respond_with_a_status(owner):
    try:
        db.put_item(**row(owner, {}), **IF_NEW)
    except ClientError:
        return {"statusCode": "500"}
    return {"statusCode": "201"}


def wrap_the_error(owner):
    try:
        impatient.put_item(**row(owner, {}))
    except ClientError as error:
        raise Refused("the order was not stored") from error


class Members:
    def take_an_error_for_absence(self, owner):
        try:
            return "Item" in impatient.get_item(**at(owner), ConsistentRead=True)
        except ClientError:
            return False
