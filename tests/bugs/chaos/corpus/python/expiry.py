import time

from .common import at, db


def trust_the_ttl(owner):
    item = db.get_item(**at(owner), ConsistentRead=True).get("Item")
    return item["title"] if item else None


def compare_the_ttl(owner):
    item = db.get_item(**at(owner), ConsistentRead=True).get("Item")
    return item["title"] if item and item["expires"] > time.time() else None


def compare_another_time(owner):
    item = db.get_item(**at(owner), ConsistentRead=True).get("Item")
    return item["title"] if item and item["touched"] < time.time() else None
