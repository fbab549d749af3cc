"""Numbers that are read back after an increment, and locks that are checked with a read."""

import time
from uuid import uuid4

from app.common import IF_NEW, Refused, at, change, db, load, row


def _count_and_read(pk):
    # chaos: accept unretried_conflict
    db.transact_write_items(TransactItems=[{"Update": change(pk, "ADD rounds :one", one=1)}])
    return int(load(pk)["rounds"])


def _is_taken(pk):
    return "Item" in db.get_item(**at(pk, "door"), ConsistentRead=True)


def number_by_reading_back(pk, title):
    number = _count_and_read(pk)
    db.put_item(**row(pk, {"sk": f"bill#{number}", "title": title}))


def stamp_by_reading_back(pk):
    number = _count_and_read(pk)
    db.put_item(**row(pk, {"sk": uuid4().hex, "place": number}))


def number_with_a_condition(pk, title):
    number = _count_and_read(pk)
    db.put_item(**row(pk, {"sk": f"bill#{number}", "title": title}), **IF_NEW)


def show_a_count(pk):
    return _count_and_read(pk)


def check_and_take_a_lock(pk, title):
    if _is_taken(pk):
        raise Refused("the name is taken")
    db.put_item(**row(pk, {"sk": "door"}))
    try:
        db.update_item(**change(pk, "SET title = :title", title=title))
    finally:
        db.delete_item(**at(pk, "door"))


def poll_and_take_a_lock(pk, title):
    while _is_taken(pk):
        time.sleep(0.01)
    db.put_item(**row(pk, {"sk": "door"}))
    try:
        db.update_item(**change(pk, "SET title = :title", title=title))
    finally:
        db.delete_item(**at(pk, "door"))


def skip_if_flagged(pk):
    if load(pk)["pending"]:
        return
    db.update_item(**change(pk, "SET pending = :yes", yes=True), ConditionExpression="attribute_exists(pk)")
    db.update_item(**change(pk, "SET pending = :no", no=False), ConditionExpression="attribute_exists(pk)")


def check_and_take_with_a_condition(pk, title):
    if _is_taken(pk):
        raise Refused("the name is taken")
    db.put_item(**row(pk, {"sk": "door"}), **IF_NEW)
    try:
        db.update_item(**change(pk, "SET title = :title", title=title))
    finally:
        db.delete_item(**at(pk, "door"))


def use_a_scratch_item(pk, title):
    if not _is_taken(pk):
        db.put_item(**row(pk, {"sk": "door"}))
    try:
        db.update_item(**change(pk, "SET title = :title", title=title))
    finally:
        db.delete_item(**at(pk, "door"))
