import base64
import json
import threading
from uuid import uuid4

from .common import OPEN, Refused, at, db, row, under

_CACHE = threading.local()  # chaos does not look into the objects of libraries


def _total(items):
    return sum(item["price"] for item in items)


def add_entry(owner, amount):
    db.put_item(**row(owner, {"sk": str(uuid4()), "price": amount, "pending": True, "notes": "n" * 99}))


def sum_one_page(owner):
    return _total(db.query(**under(owner))["Items"])


def count_one_page(owner):
    return db.query(**under(owner), Select="COUNT")["Count"]


def filter_one_page(owner):
    return _total(db.query(**under(owner), **OPEN)["Items"])


def delete_one_page(owner):
    for item in db.query(**under(owner))["Items"]:
        db.delete_item(**at(owner, item["sk"]))


def scan_a_fixed_table(owner):
    return _total(db.scan(TableName="catalog", ConsistentRead=True)["Items"])


def filter_a_fixed_table(owner):
    return _total(db.scan(TableName="catalog", ConsistentRead=True, **OPEN)["Items"])


def query_a_fixed_range(owner):
    return _total(db.query(**under(owner))["Items"])


def delete_an_empty_range(owner):
    for item in db.query(**under(owner) | {"TableName": "catalog"})["Items"]:
        db.delete_item(**at(owner, item["sk"]) | {"TableName": "catalog"})


def limit_with_a_filter(owner):
    return db.query(**under(owner), **OPEN, Limit=1)["Count"] > 0


def stop_at_an_empty_page(owner):
    found, cursor = [], None
    while True:
        page = db.query(**under(owner, cursor), **OPEN)
        found += page["Items"]
        cursor = page.get("LastEvaluatedKey")
        if not cursor or not page["Items"]:
            return _total(found)


def keep_the_last_page(owner):
    cursor = None
    while True:
        page = db.query(**under(owner, cursor))
        if not (cursor := page.get("LastEvaluatedKey")):
            return _total(page["Items"])


def continue_without_the_filter(owner):
    page = db.query(**under(owner), **OPEN)
    found = page["Items"]
    while cursor := page.get("LastEvaluatedKey"):
        page = db.query(**under(owner, cursor))
        found += page["Items"]
    return _total(found)


def read_and_count_all_pages(owner):
    found, cursor, rounds = [], None, 0
    while cursor or not rounds:
        page = db.query(**under(owner, cursor), **OPEN)
        found, cursor, rounds = found + page["Items"], page.get("LastEvaluatedKey"), rounds + 1
    return {"price": _total(found), "rounds": rounds}


def use_the_paginator(owner):
    return sum(_total(page["Items"]) for page in db.get_paginator("query").paginate(**under(owner)))


def return_the_position(owner):
    page = db.query(**under(owner), **OPEN, Limit=5)
    key = page.get("LastEvaluatedKey")
    return {
        "price": _total(page["Items"]),
        "cursor": key and base64.b64encode(json.dumps(key).encode()).decode(),
    }


def reject_a_second_page(owner):
    page = db.query(**under(owner))
    if "LastEvaluatedKey" in page:
        raise Refused("no seat is left")
    return _total(page["Items"])


def take_the_top_three(owner):
    return _total(db.query(**under(owner), ScanIndexForward=False)["Items"][:3])


def fill_a_page_of_two(owner):
    page = db.query(**under(owner))
    items = page["Items"]
    while len(items) < 2 and "LastEvaluatedKey" in page:
        page = db.query(**under(owner, page["LastEvaluatedKey"]))
        items += page["Items"]
    if "LastEvaluatedKey" not in page:
        db.query(**under(owner), Limit=1)  # as a paginator does to learn the attributes of a key
    return len(items[:2])


def check_existence(owner):
    return db.query(**under(owner))["Count"] > 0


def delete_until_empty(owner):
    while items := db.query(**under(owner))["Items"]:
        for item in items:
            db.delete_item(**at(owner, item["sk"]))


class Reader:
    def __init__(self):
        self.cursor = None

    def keep_the_position(self, owner):
        page = db.query(**under(owner, self.cursor))
        self.cursor = page.get("LastEvaluatedKey")
        return _total(page["Items"])


def repeat_an_empty_first_page(owner):
    items = []
    while True:
        page = db.query(**under(owner))
        items += page["Items"]
        if "LastEvaluatedKey" not in page:
            return _total(items)


def add_a_role(owner):
    db.put_item(**row(owner, {"sk": "guest"}))


def count_the_roles(owner):
    return len(db.query(**under(owner))["Items"])


def save_the_position_unseen(owner):
    page = db.query(**under(owner), **OPEN, Limit=5)
    _CACHE.position = page.get("LastEvaluatedKey")
    return _total(page["Items"])
