"""Writes that depend on a read."""

import time
from contextlib import suppress

from app.common import (
    IF_NEW,
    Refused,
    attempts,
    change,
    consistent,
    db,
    errors,
    if_same,
    key,
    new_id,
    put,
    under,
    update,
)
from transact import retry_conflicts, transact


def _update_in_place(table, pk, expression, condition, names=None, **values):
    request = change(pk, expression, condition, **values)
    request |= {"ExpressionAttributeNames": names} if names else {}
    try:
        retry_conflicts(lambda: table.update_item(**request))
    except errors.ConditionalCheckFailedException:
        raise Refused from None


def withdraw(table, account, cents):
    balance = table.get_item(**consistent(account))["Item"]["balance"]
    if balance < cents:
        raise Refused
    table.update_item(**change(account, "SET balance = :left", left=balance - cents))


def withdraw_in_an_expression(table, account, cents):
    debit = update(table, account, "SET balance = balance - :cents", "balance >= :cents", cents=cents)
    if not transact(db, [debit]):
        raise Refused


def spend(table, account, cents):
    left = table.get_item(**consistent(account))["Item"]["balance"] - cents
    if left < 0:
        raise Refused
    table.update_item(**change(account, "SET balance = :left", left=left))
    return left


def spend_in_a_loop(table, account, cents):
    for _ in attempts():
        seen = table.get_item(**consistent(account))["Item"]["balance"]
        if seen < cents:
            raise Refused
        debit = update(
            table, account, "SET balance = balance - :cents", "balance = :seen", cents=cents, seen=seen
        )
        if transact(db, [debit]):
            return seen - cents
    raise TimeoutError


def double(table, account):
    balance = table.get_item(**consistent(account))["Item"]["balance"]
    table.update_item(**change(account, "SET balance = :twice", twice=2 * balance))


def double_with_a_version(table, account):
    for _ in attempts():
        item = table.get_item(**consistent(account))["Item"]
        doubled = item | {"balance": 2 * item["balance"], "version": item["version"] + 1}
        if transact(db, [put(table, doubled, **if_same(item))]):
            return
    raise TimeoutError


def _has_room(entries, entry):
    return entry in entries or len(entries) < 20


def add_label(table, photo, label):
    labels = table.get_item(**consistent(photo))["Item"]["labels"]
    if not _has_room(labels, label):
        raise Refused
    table.update_item(**change(photo, "SET labels = :labels", labels=labels | {label}))


def add_one_label(table, photo, label):
    has_room = "attribute_not_exists(labels) OR contains(labels, :label) OR size(labels) < :most"
    _update_in_place(table, photo, "ADD labels :new", has_room, new={label}, label=label, most=20)


def attend(table, party, guest):
    guests = table.get_item(**consistent(party))["Item"]["guests"]
    if not _has_room(guests, guest):
        raise Refused
    if guest not in guests:
        table.update_item(**change(party, "SET guests = :guests", guests=[*guests, guest]))


def attend_in_place(table, party, guest):
    append, is_new = (
        "SET guests = list_append(guests, :new)",
        "NOT contains(guests, :guest) AND size(guests) < :most",
    )
    try:
        _update_in_place(table, party, append, is_new, new=[guest], guest=guest, most=20)
    except Refused:
        if guest not in table.get_item(**consistent(party))["Item"]["guests"]:
            raise


def remove_label(table, photo, label):
    labels = table.get_item(**consistent(photo))["Item"]["labels"]
    table.update_item(**change(photo, "SET labels = :labels", labels=labels - {label}))


def remove_one_label(table, photo, label):
    retry_conflicts(lambda: table.update_item(**change(photo, "DELETE labels :old", old={label})))


def rate(table, film, user, stars):
    ratings = table.get_item(**consistent(film))["Item"]["ratings"]
    if not _has_room(ratings, user):
        raise Refused
    table.update_item(**change(film, "SET ratings = :ratings", ratings=ratings | {user: stars}))


def rate_with_one_key(table, film, user, stars):
    has_room = "attribute_exists(ratings.#user) OR size(ratings) < :most"
    _update_in_place(
        table, film, "SET ratings.#user = :stars", has_room, {"#user": user}, stars=stars, most=20
    )


def amend(table, document, name, text):
    body = table.get_item(**consistent(document))["Item"]["body"] | {name: text}
    current = table.get_item(**consistent(document))["Item"]
    transact(
        db, [put(table, current | {"body": body, "version": current["version"] + 1}, **if_same(current))]
    )


def amend_from_one_read(table, document, name, text):
    for _ in attempts():
        item = table.get_item(**consistent(document))["Item"]
        amended = item | {"body": item["body"] | {name: text}, "version": item["version"] + 1}
        if transact(db, [put(table, amended, **if_same(item))]):
            return
    raise TimeoutError


def comment(table, post, text):
    remarks = table.get_item(**consistent(post))["Item"]["remarks"]
    if len(remarks) >= 20:
        raise Refused
    table.update_item(**change(post, "SET remarks = :remarks", remarks=[*remarks, text]))


def comment_with_list_append(table, post, text):
    expression = "SET remarks = list_append(if_not_exists(remarks, :none), :new)"
    has_room = "attribute_not_exists(remarks) OR size(remarks) < :most"
    if not transact(db, [update(table, post, expression, has_room, new=[text], none=[], most=20)]):
        raise Refused


def retitle(table, post, title):
    table.put_item(Item=table.get_item(**consistent(post)).get("Item") | {"title": title})


def retitle_in_place(table, post, title):
    _update_in_place(table, post, "SET title = :title", "attribute_exists(pk)", title=title)


def pin(table, note):
    if "Item" not in table.get_item(**consistent(note)):
        raise Refused
    table.update_item(**change(note, "SET pinned = :yes", yes=True))


def pin_if_it_exists(table, note):
    request_id, expression = new_id(), "SET pinned = :yes, request_id = :id"
    try:
        _update_in_place(table, note, expression, "attribute_exists(pk)", yes=True, id=request_id)
    except Refused:
        if table.get_item(**consistent(note)).get("Item", {}).get("request_id") != request_id:
            raise


def discard(table, note):
    table.delete_item(Key=key(note))


def register(table, name, owner):
    if "Item" in table.get_item(**consistent(name)):
        raise Refused
    table.put_item(Item=key(name) | {"owner": owner})


def register_with_a_request_id(table, name, owner):
    request_id = new_id()
    try:
        table.put_item(Item=key(name) | {"owner": owner, "request_id": request_id}, **IF_NEW)
    except errors.ConditionalCheckFailedException:
        if table.get_item(**consistent(name)).get("Item", {}).get("request_id") != request_id:
            raise Refused from None


def take_lease(table, name, owner):
    lease = table.get_item(**consistent(name)).get("Item")
    if lease and lease["ends"] > time.time():
        raise Refused
    table.put_item(Item=key(name) | {"owner": owner, "ends": int(time.time()) + 3600})


def take_lease_if_free(table, name, owner):
    request_id, now = new_id(), int(time.time())
    try:
        table.put_item(
            Item=key(name) | {"owner": owner, "ends": now + 3600, "request_id": request_id},
            ConditionExpression="attribute_not_exists(pk) OR ends <= :now",
            ExpressionAttributeValues={":now": now},
        )
    except errors.ConditionalCheckFailedException:
        if table.get_item(**consistent(name)).get("Item", {}).get("request_id") != request_id:
            raise Refused from None


def earn(table, account, points):
    """No test reaches the cap, so the requests are those of a plain sum."""
    total = table.get_item(**consistent(account))["Item"]["points"] + points
    if total > 1000:
        total = 1000
    table.update_item(**change(account, "SET points = :total", total=total))


def earn_with_a_lock(table, account, points):
    for _ in attempts():
        seen = table.get_item(**consistent(account))["Item"]["points"]
        total = min(seen + points, 1000)
        if transact(
            db, [update(table, account, "SET points = :total", "points = :seen", total=total, seen=seen)]
        ):
            return
    raise TimeoutError


def redeem(table, coupon, user):
    if "spender" in table.get_item(**consistent(coupon))["Item"]:
        raise Refused
    table.update_item(**change(coupon, "SET spender = :user", user=user))


def redeem_with_a_request_id(table, coupon, user):
    request_id, is_unspent = new_id(), "attribute_exists(pk) AND attribute_not_exists(spender)"
    try:
        table.update_item(
            **change(coupon, "SET spender = :user, request_id = :id", is_unspent, user=user, id=request_id)
        )
    except errors.ConditionalCheckFailedException:
        if table.get_item(**consistent(coupon)).get("Item", {}).get("request_id") != request_id:
            raise Refused from None


def assign(table, ticket, agent):
    if "assignee" in table.get_item(**consistent(ticket)).get("Item"):
        return False
    table.update_item(**change(ticket, "SET assignee = :agent", agent=agent))
    table.put_item(Item=key(agent, ticket))
    return True


def assign_if_free(table, ticket, agent):
    claim = update(table, ticket, "SET assignee = :agent", "attribute_not_exists(assignee)", agent=agent)
    return bool(transact(db, [claim, put(table, key(agent, ticket))]))


def enroll(table, course, student):
    pages = db.get_paginator("query").paginate(TableName=table.name, Select="COUNT", **under(course))
    if sum(page["Count"] for page in pages) >= 3:
        raise Refused
    table.put_item(Item=key(course, student))


def enroll_with_a_count(table, course, student):
    has_room = "attribute_not_exists(taken) OR taken < :most"
    count = update(table, f"count#{course}", "ADD taken :one", has_room, one=1, most=3)
    result = transact(db, [count, put(table, key(course, student), **IF_NEW)])
    if not result and result.failed != [1]:
        raise Refused
    if not result:
        retry_conflicts(lambda: table.put_item(Item=key(course, student)))


def _overlaps(pages, start, end):
    return any(each["start"] < end and start < each["end"] for page in pages for each in page["Items"])


def book_room(table, room, start, end):
    if _overlaps(db.get_paginator("query").paginate(TableName=table.name, **under(room)), start, end):
        raise Refused
    table.put_item(Item=key(room, new_id()) | {"start": start, "end": end})


def book_room_with_a_version(table, room, start, end):
    for _ in attempts():
        seen = table.get_item(**consistent(f"version#{room}")).get("Item", {}).get("version", 0)
        if _overlaps(db.get_paginator("query").paginate(TableName=table.name, **under(room)), start, end):
            raise Refused
        is_unchanged = "attribute_not_exists(version) OR version = :seen"
        version = update(
            table, f"version#{room}", "SET version = :next", is_unchanged, next=seen + 1, seen=seen
        )
        if transact(db, [version, put(table, key(room, new_id()) | {"start": start, "end": end})]):
            return
    raise TimeoutError


def issue_receipt(table, customer):
    transact(db, [update(table, "receipts", "ADD latest :one", one=1)])
    number = table.get_item(**consistent("receipts"))["Item"]["latest"]
    table.put_item(Item=key(f"receipt#{number}") | {"customer": customer})
    return number


def issue_receipt_with_gaps(table, customer):
    # chaos: accept lost_answer
    response = table.update_item(**change("receipts", "ADD latest :one", one=1), ReturnValues="UPDATED_NEW")
    number = response["Attributes"]["latest"]
    table.put_item(Item=key(f"receipt#{number}") | {"customer": customer})
    return number


def issue_receipt_from_a_read(table, customer):
    for _ in attempts():
        seen = table.get_item(**consistent("receipts"))["Item"]["latest"]
        count = update(table, "receipts", "SET latest = :next", "latest = :seen", next=seen + 1, seen=seen)
        if transact(db, [count, put(table, key(f"receipt#{seen + 1}") | {"customer": customer})]):
            return seen + 1
    raise TimeoutError


def tag_and_reward(table, account, tag):
    table.update_item(**change(account, "ADD tags :new", new={tag}))
    balance = table.get_item(**consistent(account))["Item"]["balance"]
    table.update_item(**change(account, "SET balance = :more", more=balance + 7))


def tally_under_a_lock(table, points):
    if "Item" in table.get_item(**consistent("lock")):
        raise Refused
    table.put_item(Item=key("lock"))
    try:
        total = table.get_item(**consistent("tally"))["Item"]["points"]
        table.put_item(Item=key("tally") | {"points": total + points})
    finally:
        table.delete_item(Key=key("lock"))


def tally_under_a_real_lock(table, points):
    holder = new_id()
    mine = {"ExpressionAttributeValues": {":me": holder}}
    is_free = "attribute_not_exists(pk) OR holder = :me"
    try:
        table.put_item(Item=key("lock") | {"holder": holder}, ConditionExpression=is_free, **mine)
    except errors.ConditionalCheckFailedException:
        raise Refused from None
    try:
        total = table.get_item(**consistent("tally"))["Item"]["points"]
        table.put_item(Item=key("tally") | {"points": total + points})
    finally:
        with suppress(errors.ConditionalCheckFailedException):
            table.delete_item(Key=key("lock"), ConditionExpression="holder = :me", **mine)
