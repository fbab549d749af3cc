import time

from .common import Failed, Refused, at, change, db, row


def open_a_task(owner):
    db.put_item(**row(owner, {"finished": False, "title": "Dr", "city": "Turin"}))


def drop_a_task(owner):
    db.delete_item(**at(owner))


def finish_blindly(owner):
    db.update_item(**change(owner, "SET finished = :yes", yes=True))


def finish_in_a_transaction(owner):
    update = change(owner, "SET finished = :yes", yes=True)
    db.transact_write_items(TransactItems=[{"Put": row(owner, {"sk": "log"})}, {"Update": update}])


def finish_if_it_exists(owner):
    try:
        db.update_item(
            **change(owner, "SET finished = :yes", yes=True), ConditionExpression="attribute_exists(pk)"
        )
    except Failed:
        raise Refused("no record for this customer") from None


def finish_or_clean_up(owner):
    old = db.update_item(**change(owner, "SET finished = :yes", yes=True), ReturnValues="ALL_OLD")
    if not old.get("Attributes"):
        db.delete_item(**at(owner))


def open_an_account(owner):
    db.put_item(**row(owner, {"sk": "ACCOUNT", "finished": False, "title": "Dr"}))


def edit_what_is_never_deleted(owner):
    db.update_item(**change(owner, "SET finished = :yes", yes=True) | at(owner, "ACCOUNT"))


def set_a_preference(owner, name):
    db.update_item(**change(owner, "SET #name = :yes", yes=True), ExpressionAttributeNames={"#name": name})


def expire_in_milliseconds(owner):
    db.put_item(**row(owner, {"expires": int(time.time() * 1000) + 60_000}))


def expire_by_a_string(owner):
    db.update_item(**change(owner, "SET expires = :end", end=str(int(time.time()) + 60)))


def expire_in_seconds(owner):
    db.put_item(**row(owner, {"expires": int(time.time()) + 60, "touched": int(time.time() * 1000)}))


def keep_the_ttl_of_a_seed(owner):
    db.update_item(**change(owner, "SET finished = :yes", yes=True))
