import json
import secrets
import time
from contextlib import suppress
from datetime import UTC, datetime
from decimal import Decimal
from uuid import uuid4

from .common import IF_NEW, Failed, Refused, at, change, db, load, row, successor, under


def read_and_add(owner, amount):
    balance = load(owner)["balance"] + amount
    db.update_item(**change(owner, "SET balance = :balance", balance=balance))
    return balance


def add_if_unchanged(owner, amount):
    seen = load(owner)["balance"]
    update = change(owner, "SET balance = :balance", balance=seen + amount, seen=seen)
    db.update_item(**update, ConditionExpression="balance = :seen")


def add_if_it_exists(owner, amount):
    update = change(owner, "SET balance = :balance", balance=load(owner)["balance"] + amount)
    db.update_item(**update, ConditionExpression="attribute_exists(pk)")


def add_to_a_string(owner, amount):
    balance = str(Decimal(load(owner)["balance"]) + Decimal(amount))
    db.update_item(**change(owner, "SET balance = :balance", balance=balance))
    return balance


def add_with_an_accept_comment(owner, amount):
    # chaos: accept race
    db.put_item(**row(owner, {"balance": load(owner)["balance"] + amount}))


def merge_and_put(owner, fields):
    db.put_item(**row(owner, load(owner) | fields))


def merge_with_a_lock(owner, fields):
    db.put_item(**successor(load(owner), fields | {"touched": datetime.now(UTC).isoformat()}))


def replace_a_map(owner, text):
    notes = load(owner)["notes"] | {secrets.token_urlsafe(6): text}
    db.update_item(**change(owner, "SET notes = :notes", notes=notes))


def set_a_map_key(owner, text):
    if not load(owner):
        raise Refused("no record for this customer")
    names = {"#key": secrets.token_urlsafe(6)}
    db.update_item(**change(owner, "SET notes.#key = :text", text=text), ExpressionAttributeNames=names)


def check_and_create(owner):
    if load(owner):
        raise Refused("the name is taken")
    db.put_item(**row(owner, {"nonce": str(uuid4())}))


def create_with_a_condition(owner):
    if load(owner):
        raise Refused("the name is taken")
    db.put_item(**row(owner, {"nonce": str(uuid4())}), **IF_NEW)


def count_and_insert(owner):
    if db.query(**under(owner), Limit=2)["Count"] >= 2:
        raise Refused("no seat is left")
    db.put_item(**row(owner, {"sk": str(uuid4())}))


def redeem_in_a_handler(owner):
    if load(owner)["spent"]:
        return {"statusCode": 409, "body": json.dumps({"reason": "no credit for this order"})}
    db.update_item(**change(owner, "SET spent = :spent", spent=True))
    return {"statusCode": 200, "body": json.dumps({"nonce": str(uuid4()), "touched": time.time()})}


def fill_a_cache(owner, amount):
    if item := load(owner):
        return {"price": item["price"], "cached": True}
    db.put_item(**row(owner, {"price": amount}))
    return {"price": amount, "cached": False}


def record_the_time(owner):
    if not load(owner):
        raise Refused("no record for this customer")
    db.update_item(
        **change(
            owner, "SET touched = :now, nonce = :nonce", now=int(time.time()), nonce=secrets.token_hex(3)
        )
    )


def _store(owner, attributes):
    db.put_item(**row(owner, attributes))


def add_through_a_helper(owner, amount):
    _store(owner, {"balance": load(owner)["balance"] + amount})


def append_through_a_helper(owner, text):
    _store(owner, {"notes": [*load(owner)["notes"], text]})


class Wallet:
    def __init__(self):
        self.client, self.receipts = db, []

    def spend_with_a_receipt(self, owner, amount):
        item = self.client.get_item(**at(owner), ConsistentRead=True)["Item"]
        receipt = {"nonce": str(uuid4()), "touched": time.time_ns() // 1_000_000}
        self.client.put_item(**row(owner, {"balance": item["balance"] - amount, **receipt}))
        self.receipts.append(receipt)
        return len(self.receipts)


def spend_under_a_random_tag(owner, amount):
    item = load(owner)
    if item["balance"] < amount:
        raise Refused("no credit for this order")
    text = "SET balance = balance - :amount, nonce = :nonce"
    update = change(owner, text, amount=amount, nonce=str(uuid4()), seen=item["nonce"])
    db.update_item(**update, ConditionExpression="nonce = :seen")


def lock_with_a_frozen_clock(owner, amount, now):
    item = load(owner)
    text = "SET balance = :balance, touched = :now"
    update = change(owner, text, balance=item["balance"] + amount, now=now, seen=item["touched"])
    db.update_item(**update, ConditionExpression="touched = :seen")


def _save_again(item):
    previous = load(item["pk"])
    db.put_item(**row(item["pk"], item))
    return previous


def edit_through_a_second_read(owner, title):
    _save_again(load(owner) | {"title": title})


def edit_one_of_a_collection(owner, title):
    head, *_ = db.query(**under(owner), Limit=5)["Items"]
    db.put_item(**row(owner, head | {"title": title}))


def start_after_a_failed_update(owner, text):
    name = secrets.token_urlsafe(6)
    update = change(owner, "SET #name = :text", text=text) | {"ExpressionAttributeNames": {"#name": name}}
    try:
        db.update_item(**update, ConditionExpression="attribute_exists(pk)")
    except Failed:
        db.put_item(**row(owner, {name: text}))


def begin_to_lock(owner, title):
    item = load(owner)
    if "revision" in item:
        db.put_item(**successor(item, {"title": title}))
    else:
        first = row(owner, item | {"title": title, "revision": 1})
        db.put_item(**first, ConditionExpression="attribute_not_exists(revision)")


def lock_with_a_history_item(owner, title):
    item = load(owner)
    number = item["revision"] + 1
    latest = row(owner, item | {"title": title, "revision": number})
    db.transact_write_items(
        TransactItems=[{"Put": latest}, {"Put": row(owner, {"sk": f"v{number}"}) | IF_NEW}]
    )


def edit_unless_closed(owner, title):
    db.put_item(
        **row(owner, load(owner) | {"title": title}), ConditionExpression="attribute_not_exists(spent)"
    )


def hide_an_item(owner):
    if load(owner).get("spent"):
        return {"statusCode": 404}
    db.update_item(**change(owner, "SET spent = :spent", spent=True))
    return {"statusCode": 200}


def archive_an_item(owner):
    if load(owner).get("phase") == "archived":
        raise Refused("no record for this customer")
    db.update_item(**change(owner, "SET phase = :phase", phase="archived"))


def move_to_the_bin(owner):
    if not load(owner):
        raise Refused("no credit for this order")
    db.transact_write_items(TransactItems=[{"Put": row(owner, {"sk": "bin"})}, {"Delete": at(owner)}])


def copy_and_delete(owner):
    if not (item := load(owner)):
        raise Refused("no credit for this order")
    db.put_item(**row(owner, item | {"sk": "bin"}))
    db.delete_item(**at(owner))


def discard(owner):
    db.delete_item(**at(owner))


def edit_what_was_checked(owner, title):
    if not load(owner):
        raise Refused("no record for this customer")
    db.update_item(**change(owner, "SET title = :title", title=title))


def edit_only_what_exists(owner, title):
    if not load(owner):
        raise Refused("no record for this customer")
    update = change(owner, "SET title = :title", title=title)
    db.update_item(**update, ConditionExpression="attribute_exists(pk)")


def edit_or_create(owner, title):
    if load(owner):
        db.update_item(**change(owner, "SET title = :title", title=title))
    else:
        db.put_item(**row(owner, {"title": title, "city": "Bern"}), **IF_NEW)


def delete_and_return(owner):
    if not (item := load(owner)):
        raise Refused("no record for this customer")
    db.delete_item(**at(owner))
    return item["title"]


def exchange_a_code(owner):
    if not load(owner):
        raise Refused("no credit for this order")
    db.put_item(**row(owner, {"sk": str(uuid4())}))
    db.delete_item(**at(owner))


def exchange_a_code_once(owner):
    if not load(owner):
        raise Refused("no credit for this order")
    code = at(owner) | {"ConditionExpression": "attribute_exists(pk)"}
    db.transact_write_items(TransactItems=[{"Put": row(owner, {"sk": str(uuid4())})}, {"Delete": code}])


def extend_a_set(owner, text):
    db.update_item(**change(owner, "SET notes = :notes", notes=set(load(owner)["notes"]) | {text}))


def drop_from_a_list(owner, text):
    notes = [note for note in load(owner)["notes"] if note != text]
    db.update_item(**change(owner, "SET notes = :notes", notes=notes))


def edit_a_nested_map(owner, text):
    notes = load(owner)["notes"]
    notes["drafts"]["latest"] = text
    db.update_item(**change(owner, "SET notes = :notes", notes=notes))


def edit_a_map_in_json(owner, text):
    notes = json.loads(load(owner)["notes"]) | {"latest": text}
    db.update_item(**change(owner, "SET notes = :notes", notes=json.dumps(notes)))


def begin_a_list(owner, text):
    notes = (load(owner) or {}).get("notes", [])
    db.put_item(**row(owner, {"notes": notes if text in notes else [*notes, text]}))


def drop_if_unchanged(owner, text):
    seen = load(owner)["notes"]
    update = change(owner, "SET notes = :notes", notes=[note for note in seen if note != text], seen=seen)
    db.update_item(**update, ConditionExpression="notes = :seen")


def replace_a_list(owner, text):
    previous = load(owner)["notes"]
    db.update_item(**change(owner, "SET notes = :notes", notes=[text]))
    return len(previous)


def move_a_point(owner, amount):
    point = load(owner)["notes"] | {"x": amount, "y": amount}
    db.update_item(**change(owner, "SET notes = :notes", notes=point))


def delete_an_empty_list(owner):
    item = load(owner)
    if item and not item["notes"]:
        db.delete_item(**at(owner))


def take_unless_another_holds(owner, name):
    if (load(owner) or {}).get("keeper", name) != name:
        raise Refused("the name is taken")
    db.put_item(**row(owner, {"keeper": name}))


def keep_the_lowest(owner, amount):
    if amount < load(owner)["price"]:
        db.update_item(**change(owner, "SET price = :amount", amount=amount))


def keep_the_lowest_by_a_condition(owner, amount):
    if amount < load(owner)["price"]:
        with suppress(Failed):
            update = change(owner, "SET price = :amount", amount=amount)
            db.update_item(**update, ConditionExpression="price > :amount")


def add_to_a_set_that_may_be_new(owner, text):
    update = change(owner, "ADD notes :notes SET title = :text", notes={text}, text=text)
    try:
        db.update_item(**update, ConditionExpression="attribute_exists(pk)")
    except Failed:
        db.update_item(**update)


def add_to_a_set_with_a_default(owner, text):
    try:
        db.update_item(
            **change(owner, "ADD notes :notes", notes={text}), ConditionExpression="attribute_exists(pk)"
        )
    except Failed:
        db.update_item(**change(owner, "ADD notes :notes SET title = :title", notes={text}, title="Dr"))


def begin_a_list_with_a_version(owner, text):
    item = load(owner) or {"notes": []}
    if text in item["notes"]:
        return
    notes = {"notes": [*item["notes"], text]}
    if "revision" in item:
        db.put_item(**successor(item, notes))
    else:
        db.put_item(
            **row(owner, notes | {"revision": 1}), ConditionExpression="attribute_not_exists(revision)"
        )


def slide_a_session(owner, now):
    if load(owner)["touched"] < now:
        db.update_item(**change(owner, "SET touched = :now", now=now))
