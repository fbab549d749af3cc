"""Reads that can miss a write, or return an expired item."""

import time

from app.common import (
    IF_NEW,
    Refused,
    attempts,
    change,
    consistent,
    db,
    key,
    put,
    update,
    with_email,
)
from transact import retry_conflicts, transact


def set_theme(table, user, theme):
    table.update_item(**change(user, "SET theme = :theme", theme=theme))
    return table.get_item(Key=key(user))["Item"]["theme"]


def set_theme_and_read_consistently(table, user, theme):
    table.update_item(**change(user, "SET theme = :theme", theme=theme))
    return table.get_item(**consistent(user))["Item"]["theme"]


def set_theme_and_return_values(table, user, theme):
    request = change(user, "SET theme = :theme", theme=theme)
    return retry_conflicts(lambda: table.update_item(**request, ReturnValues="ALL_NEW"))["Attributes"][
        "theme"
    ]


def award(table, player, bonus):
    score = table.get_item(Key=key(player))["Item"]["score"]
    table.update_item(**change(player, "SET score = :score", score=score + bonus))


def award_in_an_expression(table, player, bonus):
    transact(db, [update(table, player, "SET score = score + :bonus", bonus=bonus)])


def sign_up(table, user, email):
    if table.query(**with_email(email))["Items"]:
        raise Refused
    table.put_item(Item=key(user) | {"email": email})


def sign_up_with_a_marker(table, user, email):
    if not transact(
        db, [put(table, key(f"email#{email}"), **IF_NEW), put(table, key(user) | {"email": email})]
    ):
        raise Refused


def invite(table, invitation, email):
    if table.query(**with_email(email), Limit=2)["Count"] >= 2:
        raise Refused
    table.put_item(Item=key(invitation) | {"email": email})


def invite_with_a_counter(table, invitation, email):
    count = update(table, email, "ADD sent :one", "attribute_not_exists(sent) OR sent < :most", one=1, most=2)
    item = key(invitation) | {"email": email}
    result = transact(db, [count, put(table, item, **IF_NEW)])
    if not result and result.failed != [1]:
        raise Refused
    if not result:
        retry_conflicts(lambda: table.put_item(Item=item))


def welcome(table, email):
    for user in table.query(**with_email(email), Limit=1)["Items"]:
        if user["phase"] == "new":
            table.update_item(**change(user["pk"], "SET phase = :known", known="known"))
            table.put_item(Item=key(user["pk"], "gift"))
            return True
    return False


def welcome_with_a_lock(table, email):
    for user in table.query(**with_email(email), Limit=1)["Items"]:
        pk, is_same = user["pk"], "phase = :new AND email = :email"
        for _ in attempts():
            if (user.get("email"), user.get("phase")) != (email, "new"):
                return False
            known = update(table, pk, "SET phase = :known", is_same, known="known", new="new", email=email)
            if transact(db, [known, put(table, key(pk, "gift"))]):
                return True
            user = table.get_item(**consistent(pk)).get("Item", {})
        raise TimeoutError
    return False


def block(table, user):
    table.update_item(**change(user, "SET phase = :blocked", "attribute_exists(pk)", blocked="blocked"))


def subscribe(table, user, email):
    table.put_item(Item=key(user) | {"email": email})
    return table.query(**with_email(email), Limit=1)["Items"][0]


def subscribe_and_read_the_table(table, user, email):
    table.put_item(Item=key(user) | {"email": email})
    return table.get_item(**consistent(user)).get("Item")


def publish(table, replica, page, text):
    table.put_item(Item=key(page) | {"body": text})
    return replica.get_item(**consistent(page))["Item"]["body"]


def publish_to_a_strong_table(table, replica, page, text):
    table.put_item(Item=key(page) | {"body": text})
    return replica.get_item(**consistent(page))["Item"]["body"]


def publish_in_one_region(table, replica, page, text):
    table.put_item(Item=key(page) | {"body": text})
    return table.get_item(**consistent(page))["Item"]["body"]


def user_of(table, token):
    session = table.get_item(**consistent(token)).get("Item")
    return session and session["user"]


def user_of_live_session(table, token):
    session = table.get_item(**consistent(token)).get("Item")
    return session["user"] if session and session["expires"] > time.time() else None


def accept_offer(table, offer, user):
    if table.get_item(**consistent(offer)).get("Item") is None:
        raise Refused
    table.update_item(**change(offer, "SET buyer = :user", "attribute_exists(pk)", user=user))


def accept_live_offer(table, offer, user):
    if table.get_item(**consistent(offer)).get("Item") is None:
        raise Refused
    table.update_item(**change(offer, "SET buyer = :user", "expires > :now", user=user, now=int(time.time())))
