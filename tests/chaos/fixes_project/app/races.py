"""Writes that depend on a read."""

from app.common import Refused, change, consistent, db, errors, has_failed_condition, key, put, under, update


def withdraw(table, account, cents):
    balance = table.get_item(**consistent(account))["Item"]["balance"]
    if balance < cents:
        raise Refused
    table.update_item(**change(account, "SET balance = :left", left=balance - cents))


def withdraw_in_a_loop(table, account, cents):
    while True:
        balance = table.get_item(**consistent(account))["Item"]["balance"]
        if balance < cents:
            raise Refused
        write = update(
            table, account, "SET balance = :left", "balance = :seen", left=balance - cents, seen=balance
        )
        try:
            db.transact_write_items(TransactItems=[write])
            return
        except errors.TransactionCanceledException as error:
            if not has_failed_condition(error):
                raise


def withdraw_in_an_expression(table, account, cents):
    try:
        db.transact_write_items(
            TransactItems=[
                update(table, account, "SET balance = balance - :cents", "balance >= :cents", cents=cents)
            ]
        )
    except errors.TransactionCanceledException as error:
        if has_failed_condition(error):
            raise Refused from None
        raise


def add_label(table, photo, label):
    labels = table.get_item(**consistent(photo))["Item"]["labels"]
    table.update_item(**change(photo, "SET labels = :labels", labels=labels | {label}))


def add_one_label(table, photo, label):
    table.update_item(**change(photo, "ADD labels :new", "size(labels) < :most", new={label}, most=50))


def remove_label(table, photo, label):
    labels = table.get_item(**consistent(photo))["Item"]["labels"]
    table.update_item(**change(photo, "SET labels = :labels", labels=labels - {label}))


def remove_one_label(table, photo, label):
    table.update_item(**change(photo, "DELETE labels :old", old={label}))


def rate(table, film, user, stars):
    ratings = table.get_item(**consistent(film))["Item"]["ratings"]
    table.update_item(**change(film, "SET ratings = :ratings", ratings=ratings | {user: stars}))


def rate_with_one_key(table, film, user, stars):
    request = change(film, "SET ratings.#user = :stars", "size(ratings) < :most", stars=stars, most=500)
    table.update_item(**request, ExpressionAttributeNames={"#user": user})


def retitle(table, post, title):
    table.put_item(Item=table.get_item(**consistent(post)).get("Item") | {"title": title})


def retitle_with_a_version(table, post, title):
    item = table.get_item(**consistent(post)).get("Item")
    lock = {"ConditionExpression": "version = :seen", "ExpressionAttributeValues": {":seen": item["version"]}}
    db.transact_write_items(
        TransactItems=[put(table, item | {"title": title, "version": item["version"] + 1}, **lock)]
    )


def assign(table, ticket, agent):
    if "assignee" in table.get_item(**consistent(ticket)).get("Item"):
        return False
    table.update_item(**change(ticket, "SET assignee = :agent", agent=agent))
    table.put_item(Item=key(agent, ticket))
    return True


def assign_if_free(table, ticket, agent):
    claim = update(table, ticket, "SET assignee = :agent", "attribute_not_exists(assignee)", agent=agent)
    try:
        db.transact_write_items(TransactItems=[claim, put(table, key(agent, ticket))])
    except errors.TransactionCanceledException as error:
        if has_failed_condition(error):
            return False
        raise
    return True


def enroll(table, course, student):
    pages = db.get_paginator("query").paginate(TableName=table.name, **under(course))
    if sum(page["Count"] for page in pages) >= 3:
        raise Refused
    table.put_item(Item=key(course, student))


def enroll_with_a_count(table, course, student):
    count = update(
        table,
        f"count#{course}",
        "ADD taken :one",
        "attribute_not_exists(taken) OR taken < :most",
        one=1,
        most=3,
    )
    db.transact_write_items(TransactItems=[count, put(table, key(course, student))])
