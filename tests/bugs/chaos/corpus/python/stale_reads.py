import time
from uuid import uuid4

from .common import IF_NEW, Failed, Refused, at, change, db, indexed, row, successor


def set_balance(owner, amount):
    db.update_item(**change(owner, "SET balance = :amount ADD notes :notes", amount=amount, notes={"set"}))


def write_and_read_back(owner, title):
    db.update_item(**change(owner, "SET title = :title", title=title))
    return db.get_item(**at(owner))["Item"]["title"]


def read_back_consistently(owner, title):
    db.update_item(**change(owner, "SET title = :title", title=title))
    return db.get_item(**at(owner), ConsistentRead=True)["Item"]["title"]


def poll_until_visible(owner):
    db.put_item(**row(owner, {"nonce": str(uuid4())}))
    while "Item" not in db.get_item(**at(owner)):
        time.sleep(0.5)


def only_show(owner):
    return db.get_item(**at(owner))["Item"]["balance"]


def guard_with_a_stale_read(owner):
    if "Item" in db.get_item(**at(owner)):
        return False
    db.put_item(**row(owner, {"balance": 0}))
    return True


def stale_read_with_a_lock(owner, title):
    item = db.get_item(**at(owner)).get("Item")
    if not item:
        raise Refused("no record for this customer")
    db.put_item(**successor(item, {"title": title}))


def copy_elsewhere(owner):
    balance = db.get_item(**at(owner))["Item"]["balance"]
    db.put_item(**row(owner, {"sk": "summary", "balance": balance}))


def unique_by_index(owner):
    if db.query(**indexed(owner), Limit=1)["Items"]:
        raise Refused("the name is taken")
    db.put_item(**row(owner, {"sk": str(uuid4()), "email": owner}))


def log_a_failed_lookup(owner):
    found = db.query(**indexed(owner), Limit=1)["Items"]
    if not found:
        db.put_item(**row(owner, {"sk": str(uuid4()), "touched": int(time.time())}))
        raise Refused("no record for this customer")
    return found[0]["sk"]


class Directory:
    def insert_and_list(self, owner):
        db.put_item(**row(owner, {"sk": str(uuid4()), "email": owner}))
        return [item["sk"] for item in db.query(**indexed(owner), Limit=5)["Items"]]


def obey_a_setting(owner):
    if "Item" in db.get_item(**at(owner, "closed") | {"TableName": "catalog"}):
        raise Refused("the order was not stored")
    db.put_item(**row(owner, {}))


def get_or_create(owner):
    try:
        db.put_item(**row(owner, {"balance": 0}), **IF_NEW)
    except Failed:
        return db.get_item(**at(owner)).get("Item")["balance"]
    return 0


def get_or_create_with_an_assert(owner):
    try:
        db.put_item(**row(owner, {"balance": 0}), **IF_NEW)
    except Failed:
        item = db.get_item(**at(owner)).get("Item")
        assert item
        return item["balance"]
    return 0


def get_or_create_consistently(owner):
    try:
        db.put_item(**row(owner, {"balance": 0}), **IF_NEW)
    except Failed:
        return db.get_item(**at(owner), ConsistentRead=True)["Item"]["balance"]
    return 0


def get_or_create_or_refuse(owner):
    try:
        db.put_item(**row(owner, {"balance": 0}), **IF_NEW)
    except Failed:
        if item := db.get_item(**at(owner)).get("Item"):
            return item["balance"]
        raise Refused("no record for this customer") from None
    return 0
