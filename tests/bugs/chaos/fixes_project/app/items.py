"""Writes that replace an item, or make it grow."""

import time

from app.common import IF_NEW, Refused, change, consistent, db, errors, key, new_id, put
from transact import transact


def create_shop(table, shop, owner):
    table.put_item(Item=key(shop) | {"owner": owner})
    return {"statusCode": 201}


def create_shop_if_new(table, shop, owner):
    request_id = new_id()
    try:
        table.put_item(Item=key(shop) | {"owner": owner, "request_id": request_id}, **IF_NEW)
    except errors.ConditionalCheckFailedException:
        if table.get_item(**consistent(shop)).get("Item", {}).get("request_id") != request_id:
            return {"statusCode": 409}
    return {"statusCode": 201}


def create_or_update_shop(table, shop, owner):
    table.update_item(**change(shop, "SET keeper = :owner", owner=owner))
    return {"statusCode": 201}


def create_blog(table, blog, owner):
    table.put_item(Item=key(blog) | {"owner": owner})
    table.put_item(Item=key(owner, blog))
    return {"statusCode": 201}


def create_blog_in_a_transaction(table, blog, owner):
    writes = [put(table, key(blog) | {"owner": owner}, **IF_NEW), put(table, key(owner, blog), **IF_NEW)]
    return {"statusCode": 201 if transact(db, writes) else 409}


def follow(table, author, reader):
    table.update_item(**change(author, "ADD followers :new", new={reader}))


def follow_with_an_item(table, author, reader):
    table.put_item(Item=key(author, f"follower#{reader}"))


def follow_up_to_a_limit(table, author, reader):
    try:
        table.update_item(
            **change(
                author,
                "ADD followers :new",
                "attribute_not_exists(followers) OR size(followers) < :most",
                new={reader},
                most=1000,
            )
        )
    except errors.ConditionalCheckFailedException:
        raise Refused from None


def finish(table, task):
    table.update_item(**change(task, "SET done = :yes", yes=True))


def finish_if_it_exists(table, task):
    try:
        table.update_item(**change(task, "SET done = :yes", "attribute_exists(pk)", yes=True))
    except errors.ConditionalCheckFailedException:
        raise Refused from None


def open_session(table, token):
    table.put_item(Item=key(token) | {"expires": int(1000 * time.time()) + 3_600_000})


def open_session_in_seconds(table, token):
    table.put_item(Item=key(token) | {"expires": int(time.time()) + 3600})
