"""The lending library of `library_faulty.py`, without its bugs."""

import time
from contextlib import suppress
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
    books.update_item(
        Key={"id": book},
        UpdateExpression="SET copies = :left",
        ConditionExpression="copies = :seen",
        ExpressionAttributeValues={":left": copies - 1, ":seen": copies},
    )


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
    with books.batch_writer() as batch:
        for book in new:
            batch.put_item(Item=book)


def titles(ids: list[str]) -> set[str]:
    left, found = {"books": {"Keys": [{"id": id_} for id_ in ids]}}, set()
    for attempt in range(8):
        answer = db.batch_get_item(RequestItems=left)
        found |= {book["title"] for book in answer["Responses"]["books"]}
        if not (left := answer["UnprocessedKeys"]):
            return found
        time.sleep(0.05 * 2**attempt)
    raise TimeoutError("the table is too busy")


def rename(member: str, name: str) -> Any:
    members.update_item(
        Key={"id": member}, UpdateExpression="SET known_as = :name", ExpressionAttributeValues={":name": name}
    )
    return members.get_item(Key={"id": member}, ConsistentRead=True)["Item"]


def join(member: str, email: str) -> None:
    try:
        members.put_item(
            Item={"id": f"email#{email}", "holder": member},
            ConditionExpression=Attr("id").not_exists() | Attr("holder").eq(member),
        )
    except errors.ConditionalCheckFailedException:
        raise Refused(f"{email} is taken") from None
    members.put_item(Item={"id": member, "email": email})


def move(member: str, city: str) -> Any:
    members.update_item(
        Key={"id": member}, UpdateExpression="SET city = :city", ExpressionAttributeValues={":city": city}
    )
    return members.get_item(Key={"id": member}, ConsistentRead=True)["Item"]


def charge(member: str, cents: int, notice: str) -> None:
    with suppress(errors.ConditionalCheckFailedException):  # this notice is charged already
        members.update_item(
            Key={"id": member},
            UpdateExpression="ADD fees :cents, notices :notices",
            ConditionExpression=~Attr("notices").contains(notice),
            ExpressionAttributeValues={":cents": cents, ":notices": {notice}},
        )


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
        if record["eventName"] == "INSERT":
            with suppress(errors.ConditionalCheckFailedException):  # this record is counted already
                books.update_item(
                    Key={"id": record["dynamodb"]["Keys"]["book"]["S"]},
                    UpdateExpression="ADD times_lent :one, events :events",
                    ConditionExpression=~Attr("events").contains(record["eventID"]),
                    ExpressionAttributeValues={":one": 1, ":events": {record["eventID"]}},
                )
