from contextlib import suppress
from datetime import UTC, datetime
from uuid import uuid4

from botocore.exceptions import ClientError

from .common import IF_NEW, Failed, Refused, change, db, impatient, load, row, successor, values


def add_atomically(owner, amount):
    db.update_item(**change(owner, "ADD balance :amount", amount=amount))


def add_in_a_transaction(owner, amount):
    db.transact_write_items(TransactItems=[{"Update": change(owner, "ADD balance :amount", amount=amount)}])


def add_with_a_request_id(owner, amount):
    nonce = str(uuid4())
    update = change(owner, "ADD balance :amount, notes :notes", amount=amount, notes={nonce}, nonce=nonce)
    with suppress(Failed):
        db.update_item(**update, ConditionExpression="NOT contains(notes, :nonce)")


def count_in_a_loop(owner):
    for _ in range(2):
        db.update_item(**change(owner, "ADD balance :one", one=1), ReturnValues="UPDATED_NEW")


def draw_a_number(owner):
    response = db.update_item(**change(owner, "ADD balance :one", one=1), ReturnValues="UPDATED_NEW")
    number = response["Attributes"]["balance"]
    db.put_item(**row(owner, {"sk": f"invoice#{number}"}))
    return number


def create_or_add(owner, amount):
    try:
        db.put_item(**row(owner, {"balance": amount}), **IF_NEW)
    except Failed:
        db.update_item(**change(owner, "ADD balance :amount", amount=amount))


def append_in_a_lock_loop(owner, text):
    while True:
        item = load(owner)
        with suppress(Failed):
            db.put_item(
                **successor(item, {"notes": f"{item['notes']}{datetime.now(UTC):%H:%M:%S.%f} {text}\n"})
            )
            return


def set_in_a_lock_loop(owner, title):
    while True:
        with suppress(Failed):
            db.put_item(**successor(load(owner), {"title": title}))
            return


def resend_with_a_new_key(owner):
    for _ in range(3):
        with suppress(ClientError):
            impatient.put_item(**row(owner, {"sk": str(uuid4())}))
            return
    raise Refused("the order was not stored")


def resend_with_the_same_key(owner):
    put = row(owner, {"sk": str(uuid4())})
    for _ in range(3):
        with suppress(ClientError):
            impatient.put_item(**put)
            return
    raise Refused("the order was not stored")


class History:
    def append_a_random_event(self, owner):
        notes = [{"nonce": str(uuid4()), "touched": datetime.now(UTC).isoformat()}]
        db.update_item(**change(owner, "SET notes = list_append(notes, :notes)", notes=notes))


def claim_and_work(owner):
    with suppress(Failed):
        db.put_item(**row(owner, {}), **IF_NEW)
        db.put_item(**row(owner, {"sk": "receipt"}))


def claim_with_a_token_and_work(owner):
    nonce = str(uuid4())
    condition = "attribute_not_exists(pk) OR nonce = :nonce"
    with suppress(Failed):
        db.put_item(**row(owner, {"nonce": nonce}), ConditionExpression=condition, **values(nonce=nonce))
        db.put_item(**row(owner, {"sk": "receipt"}))
