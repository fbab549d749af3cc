"""Writes that replace an item, or make it grow."""

from app.common import (
    IF_NEW,
    change,
    db,
    errors,
    has_failed_condition,
    key,
    put,
)


def create_shop(table, shop, owner):
    table.put_item(Item=key(shop) | {"owner": owner})
    return {"statusCode": 201}


def create_shop_if_new(table, shop, owner):
    try:
        table.put_item(Item=key(shop) | {"owner": owner}, **IF_NEW)
    except errors.ConditionalCheckFailedException:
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
    try:
        db.transact_write_items(
            TransactItems=[
                put(table, key(blog) | {"owner": owner}, **IF_NEW),
                put(table, key(owner, blog), **IF_NEW),
            ]
        )
    except errors.TransactionCanceledException as error:
        if has_failed_condition(error):
            return {"statusCode": 409}
        raise
    return {"statusCode": 201}


def follow(table, author, reader):
    table.update_item(**change(author, "ADD followers :new", new={reader}))


def follow_with_an_item(table, author, reader):
    table.put_item(Item=key(author, f"follower#{reader}"))


def follow_up_to_a_limit(table, author, reader):
    table.update_item(
        **change(author, "ADD followers :new", "size(followers) < :most", new={reader}, most=1000)
    )
