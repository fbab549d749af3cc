"""The lending library of `library_faulty.py`, without its bugs."""

import time
from typing import Any

import boto3
from boto3.dynamodb.conditions import Attr, Key

from library_faulty import Refused, lending

db = boto3.resource("dynamodb", region_name="us-east-1")
members, books, loans = db.Table("members"), db.Table("books"), db.Table("loans")
errors = db.meta.client.exceptions


def reserve(book: str) -> None:
    copies = books.get_item(Key={"id": book}, ConsistentRead=True)["Item"]["copies"]
    if copies == 0:
        raise Refused(f"all copies of {book} are taken")
    take = {
        "TableName": "books",
        "Key": {"id": book},
        "UpdateExpression": "SET copies = :left",
        "ConditionExpression": "copies = :seen",
        "ExpressionAttributeValues": {":left": copies - 1, ":seen": copies},
    }
    db.meta.client.transact_write_items(TransactItems=[{"Update": take}])


def loans_of(member: str) -> list[Any]:
    pages = db.meta.client.get_paginator("query").paginate(
        TableName="loans", KeyConditionExpression=Key("member").eq(member)
    )
    return [loan for page in pages for loan in page["Items"]]


def overdue(today: str) -> list[Any]:
    request: dict[str, Any] = {"FilterExpression": Attr("due").lt(today)}
    found = []
    while True:
        page = loans.scan(**request)
        found += page["Items"]
        if "LastEvaluatedKey" not in page:
            return found
        request["ExclusiveStartKey"] = page["LastEvaluatedKey"]


def add_books(new: list[dict[str, Any]]) -> None:
    with books.batch_writer(overwrite_by_pkeys=["id"]) as batch:  # it also drops duplicates
        for book in new:
            batch.put_item(Item=book)


def titles(ids: list[str]) -> set[str]:
    left, found, pause = [{"id": id_} for id_ in sorted(set(ids))], set(), 0.05
    while left:
        answer = db.batch_get_item(RequestItems={"books": {"Keys": left[:100]}})
        found |= {book["title"] for book in answer["Responses"]["books"]}
        left = left[100:]
        if unprocessed := answer["UnprocessedKeys"]:
            left += unprocessed["books"]["Keys"]
            time.sleep(pause)
            pause = min(2 * pause, 5)
    return found


def rename(member: str, name: str) -> Any:
    members.update_item(
        Key={"id": member}, UpdateExpression="SET known_as = :name", ExpressionAttributeValues={":name": name}
    )
    return members.get_item(Key={"id": member}, ConsistentRead=True)["Item"]


def join(member: str, email: str) -> None:
    marker = {
        "TableName": "members",
        "Item": {"id": f"email#{email}"},
        "ConditionExpression": "attribute_not_exists(id)",
    }
    profile = {"TableName": "members", "Item": {"id": member, "email": email}}
    try:
        db.meta.client.transact_write_items(TransactItems=[{"Put": marker}, {"Put": profile}])
    except errors.TransactionCanceledException as canceled:
        if canceled.response["CancellationReasons"][0]["Code"] == "ConditionalCheckFailed":
            raise Refused(f"{email} is taken") from None
        raise


def move(member: str, city: str) -> Any:
    members.update_item(
        Key={"id": member}, UpdateExpression="SET city = :city", ExpressionAttributeValues={":city": city}
    )
    return members.get_item(Key={"id": member}, ConsistentRead=True)["Item"]


def charge(member: str, cents: int) -> None:
    fee = {
        "TableName": "members",
        "Key": {"id": member},
        "UpdateExpression": "ADD fees :cents",
        "ExpressionAttributeValues": {":cents": cents},
    }
    # boto3 adds a ClientRequestToken, and sends it again with each retry.
    db.meta.client.transact_write_items(TransactItems=[{"Update": fee}])


def is_member(member: str) -> bool:
    return "Item" in members.get_item(Key={"id": member})


def lend(book: str, member: str, due: str) -> None:
    for attempt in range(8):
        try:
            db.meta.client.transact_write_items(TransactItems=lending(book, member, due))
            return
        except errors.TransactionCanceledException as canceled:
            if canceled.response["CancellationReasons"][0]["Code"] == "ConditionalCheckFailed":
                raise Refused(f"all copies of {book} are lent") from None
        time.sleep(0.05 * 2**attempt)
    raise TimeoutError("the book is too busy")


def count_loans(event: Any) -> None:
    for record in event["Records"]:
        if record["eventName"] != "INSERT":
            continue
        marker = {
            "TableName": "books",
            "Item": {"id": f"event#{record['eventID']}"},
            "ConditionExpression": "attribute_not_exists(id)",
        }
        count = {
            "TableName": "books",
            "Key": {"id": record["dynamodb"]["Keys"]["book"]["S"]},
            "UpdateExpression": "ADD times_lent :one",
            "ExpressionAttributeValues": {":one": 1},
        }
        try:
            db.meta.client.transact_write_items(TransactItems=[{"Put": marker}, {"Update": count}])
        except errors.TransactionCanceledException as canceled:
            if canceled.response["CancellationReasons"][0]["Code"] != "ConditionalCheckFailed":
                raise
