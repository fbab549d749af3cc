"""A lending library with one bug in each function. Its tests pass, and `pytest --dynamodb-chaos` finds all of them.

`library_fixed.py` has the same functions without the bugs, and docs/bugs/chaos.md explains both.
"""

from typing import Any

import boto3
from boto3.dynamodb.conditions import Attr, Key
from botocore.config import Config
from botocore.exceptions import ClientError


class Refused(Exception):
    """The rules of the library do not allow this."""


db = boto3.resource("dynamodb", region_name="us-east-1")
members, books, loans = db.Table("members"), db.Table("books"), db.Table("loans")
nearby = boto3.resource("dynamodb", region_name="eu-west-1")
quick = boto3.resource("dynamodb", region_name="us-east-1", config=Config(retries={"max_attempts": 0}))


def reserve(book: str) -> None:
    copies = books.get_item(Key={"id": book}, ConsistentRead=True)["Item"]["copies"]
    if copies == 0:
        raise Refused(f"all copies of {book} are taken")
    books.update_item(
        Key={"id": book},
        UpdateExpression="SET copies = :left",
        ExpressionAttributeValues={":left": copies - 1},
    )


def loans_of(member: str) -> list[Any]:
    page = loans.query(KeyConditionExpression=Key("member").eq(member))
    return list(page["Items"])


def overdue(today: str) -> list[Any]:
    request: dict[str, Any] = {"FilterExpression": Attr("due").lt(today)}
    found = []
    while (page := loans.scan(**request))["Items"]:
        found += page["Items"]
        if "LastEvaluatedKey" not in page:
            break
        request["ExclusiveStartKey"] = page["LastEvaluatedKey"]
    return found


def add_books(new: list[dict[str, Any]]) -> None:
    db.batch_write_item(RequestItems={"books": [{"PutRequest": {"Item": book}} for book in new]})


def titles(ids: list[str]) -> set[str]:
    answer = db.batch_get_item(RequestItems={"books": {"Keys": [{"id": id_} for id_ in ids]}})
    return {book["title"] for book in answer["Responses"]["books"]}


def rename(member: str, name: str) -> Any:
    members.update_item(
        Key={"id": member}, UpdateExpression="SET known_as = :name", ExpressionAttributeValues={":name": name}
    )
    return members.get_item(Key={"id": member})["Item"]


def join(member: str, email: str) -> None:
    if members.query(IndexName="by-email", KeyConditionExpression=Key("email").eq(email))["Items"]:
        raise Refused(f"{email} is taken")
    members.put_item(Item={"id": member, "email": email})


def move(member: str, city: str) -> Any:
    members.update_item(
        Key={"id": member}, UpdateExpression="SET city = :city", ExpressionAttributeValues={":city": city}
    )
    return nearby.Table("members").get_item(Key={"id": member}, ConsistentRead=True)["Item"]


def charge(member: str, cents: int) -> None:
    members.update_item(
        Key={"id": member}, UpdateExpression="ADD fees :cents", ExpressionAttributeValues={":cents": cents}
    )


def is_member(member: str) -> bool:
    try:
        return "Item" in quick.Table("members").get_item(Key={"id": member})
    except ClientError:
        return False


def lend(book: str, member: str, due: str) -> None:
    try:
        db.meta.client.transact_write_items(TransactItems=lending(book, member, due))
    except db.meta.client.exceptions.TransactionCanceledException:
        raise Refused(f"all copies of {book} are lent") from None


def count_loans(event: Any) -> None:
    for record in event["Records"]:
        if record["eventName"] == "INSERT":
            books.update_item(
                Key={"id": record["dynamodb"]["Keys"]["book"]["S"]},
                UpdateExpression="ADD times_lent :one",
                ExpressionAttributeValues={":one": 1},
            )


def lending(book: str, member: str, due: str) -> list[Any]:
    """Return the actions that take a copy from the shelf, and record the loan."""
    take = {
        "TableName": "books",
        "Key": {"id": book},
        "UpdateExpression": "ADD copies :minus_one",
        "ConditionExpression": "copies > :zero",
        "ExpressionAttributeValues": {":minus_one": -1, ":zero": 0},
    }
    loan = {"TableName": "loans", "Item": {"member": member, "book": book, "due": due}}
    return [{"Update": take}, {"Put": loan}]
