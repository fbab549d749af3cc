import time
from uuid import uuid4

from .common import Refused, db


def _puts(owner):
    return {
        "shop": [
            {"PutRequest": {"Item": {"pk": owner, "sk": str(uuid4()), "title": title}}} for title in "ab"
        ]
    }


def _keys(owner):
    return {"shop": {"Keys": [{"pk": owner, "sk": sk} for sk in "ab"], "ConsistentRead": True}}


def _prices(response):
    return sum(item["price"] for item in response["Responses"].get("shop", []))


def _write(requests):
    unprocessed = db.batch_write_item(RequestItems=requests)["UnprocessedItems"]
    return unprocessed.get("shop", [])


def write_once(owner):
    db.batch_write_item(RequestItems=_puts(owner))


def resend_only_once(owner):
    if unprocessed := db.batch_write_item(RequestItems=_puts(owner))["UnprocessedItems"]:
        db.batch_write_item(RequestItems=unprocessed)


def ignore_what_a_helper_returns(owner):
    _write(_puts(owner))


def return_what_is_left(owner):
    return len(_write(_puts(owner)))


def resend_with_backoff(owner):
    unprocessed = _puts(owner)
    for attempt in range(5):
        if not (unprocessed := db.batch_write_item(RequestItems=unprocessed)["UnprocessedItems"]):
            return
        time.sleep(0.05 * 2**attempt)
    raise Refused("the order was not stored")


def read_once(owner):
    return _prices(db.batch_get_item(RequestItems=_keys(owner)))


def keep_the_last_part(owner):
    unprocessed = _keys(owner)
    while unprocessed:
        response = db.batch_get_item(RequestItems=unprocessed)
        unprocessed = response["UnprocessedKeys"]
    return _prices(response)


class Basket:
    def read_all_parts(self, owner, unprocessed=None):
        response = db.batch_get_item(RequestItems=unprocessed or _keys(owner))
        left = response["UnprocessedKeys"]
        return _prices(response) + (self.read_all_parts(owner, left) if left else 0)


def read_missing_items_once(owner):
    return _prices(db.batch_get_item(RequestItems=_keys(owner)))


def read_one_item_once(owner):
    return _prices(db.batch_get_item(RequestItems=_keys(owner)))


def read_one_item_until_done(owner):
    total, unprocessed = 0, _keys(owner)
    while unprocessed:
        response = db.batch_get_item(RequestItems=unprocessed)
        total, unprocessed = total + _prices(response), response["UnprocessedKeys"]
    return total
