"""The program of the README's finding. `book` has a race, which the tutorial fixes."""

import boto3


class SoldOut(Exception):
    pass


def shows():
    return boto3.resource("dynamodb").Table("shows")


def open_show(show: str, seats: int) -> None:
    shows().put_item(Item={"id": show, "seats": seats})


def book(show: str) -> int:
    """Book one seat, and return how many are left."""
    left = shows().get_item(Key={"id": show}, ConsistentRead=True)["Item"]["seats"] - 1
    if left < 0:
        raise SoldOut(show)
    shows().update_item(
        Key={"id": show},
        UpdateExpression="SET seats = :left",
        ExpressionAttributeValues={":left": left},
    )
    return int(left)
