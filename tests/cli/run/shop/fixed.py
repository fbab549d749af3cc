"""The shop of `faulty.py` without its bugs."""

import os
import time
from contextlib import suppress

from adapter import Failure, item, send, values


class Refused(Exception):
    pass


def _all(operation, **request):
    while True:
        page = send(operation, **request)
        yield from page["Items"]
        if "LastEvaluatedKey" not in page:
            return
        request["ExclusiveStartKey"] = page["LastEvaluatedKey"]


def _write(operation, **request):
    try:
        send(operation, **request)
    except Failure as failure:
        if failure.code in ("ConditionalCheckFailedException", "TransactionCanceledException"):
            raise Refused from None
        raise


def _transact(*actions):
    items = [{kind: {"TableName": "shop", **members}} for kind, members in actions]
    _write("TransactWriteItems", TransactItems=items)


def orders_of(user):
    return [each["sk"]["S"] for each in _all("Query", KeyConditionExpression="pk = :u", **values(u=user))]


def open_orders():
    return list(_all("Scan", FilterExpression="phase = :p", **values(p="open")))


def count_orders(user):
    return len(orders_of(user))


def import_products(names):
    left = {"shop": [{"PutRequest": {"Item": item(pk=name, sk="product")}} for name in names]}
    while left:
        left = send("BatchWriteItem", RequestItems=left)["UnprocessedItems"]


def products(names):
    keys = [item(pk=name, sk="product") for name in names]
    response = send("BatchGetItem", RequestItems={"shop": {"Keys": keys}})
    if response["UnprocessedKeys"]:
        raise Refused
    return response["Responses"]["shop"]


def sign_up(email):
    query = {"IndexName": "by-email", "KeyConditionExpression": "email = :e", **values(e=email)}
    if send("Query", **query, Limit=1)["Items"]:
        raise Refused
    claim = {"Item": item(pk=email, sk="email"), "ConditionExpression": "attribute_not_exists(pk)"}
    _transact(("Put", claim), ("Put", {"Item": item(pk=os.urandom(5).hex(), sk="user", email=email)}))


def take(product):
    key = item(pk=product, sk="product")
    stock = int(send("GetItem", Key=key)["Item"]["stock"]["N"])
    update = {"UpdateExpression": "SET stock = :s", "ConditionExpression": "stock = :seen"}
    _write("UpdateItem", Key=key, **update, **values(s=stock - 1, seen=stock))


def redeem(coupon):
    update = {"UpdateExpression": "SET used = :u", "ConditionExpression": "attribute_not_exists(used)"}
    _write("UpdateItem", Key=item(pk=coupon, sk="coupon"), **update, **values(u="yes"))


def withdraw(user, amount):
    key = item(pk=user, sk="wallet")
    if int(send("GetItem", Key=key, ConsistentRead=True)["Item"]["cents"]["N"]) < amount:
        raise Refused
    update = {"Key": key, "UpdateExpression": "ADD cents :a", "ConditionExpression": "cents >= :b"}
    _transact(("Update", update | values(a=-amount, b=amount)))


def add_address(user):
    if send("Query", KeyConditionExpression="pk = :u", **values(u=user), Limit=3)["Count"] >= 3:
        raise Refused
    count = {
        "Key": item(pk=f"count#{user}", sk="addresses"),
        "UpdateExpression": "ADD n :one",
        "ConditionExpression": "attribute_not_exists(n) OR n < :most",
    }
    _transact(
        ("Update", count | values(one=1, most=3)), ("Put", {"Item": item(pk=user, sk=os.urandom(5).hex())})
    )


def credit(user, amount, payment):
    update = {"Key": item(pk=user, sk="wallet"), "UpdateExpression": "ADD cents :a", **values(a=amount)}
    _transact(("Update", update))


def rename(user, name):
    key = item(pk=user, sk="user")
    send("UpdateItem", Key=key, UpdateExpression="SET known_as = :n", **values(n=name))
    return send("GetItem", Key=key, ConsistentRead=True)["Item"]["known_as"]["S"]


def audit(user):
    send("PutItem", Item=item(pk=user, sk="audit"))


def describe(product, text):
    send(
        "UpdateItem", Key=item(pk=product, sk="product"), UpdateExpression="SET about = :t", **values(t=text)
    )


def close_team(team):
    _write(
        "DeleteItem", Key=item(pk=team, sk="team"), ConditionExpression="members = :none", **values(none=0)
    )


def reserve_name(name):
    _write("PutItem", Item=item(pk=name, sk="name"), ConditionExpression="attribute_not_exists(pk)")


def add_phone(user):
    query = {"KeyConditionExpression": "pk = :u", "ConsistentRead": True, **values(u=user)}
    if (count := send("Query", **query, Limit=2)["Count"]) >= 2:
        raise Refused
    _write("PutItem", Item=item(pk=user, sk=f"phone {count}"), ConditionExpression="attribute_not_exists(pk)")


def ship_orders():
    for each in _all("Scan", FilterExpression="phase = :p", ConsistentRead=True, **values(p="open")):
        send("PutItem", Item=item(pk="parcels", sk=each["pk"]["S"]))


def claim_gift(code):
    _write("DeleteItem", Key=item(pk=code, sk="gift"), ConditionExpression="attribute_exists(pk)")


def order(user):
    new = item(pk=user, sk=os.urandom(5).hex())
    for _ in range(3):
        with suppress(Failure):
            send("PutItem", Item=new)
            return
    raise Refused


def owner_of(session):
    found = send("GetItem", Key=item(pk=session, sk="session"), ConsistentRead=True)["Item"]
    return found["holder"]["S"] if int(found["ends"]["N"]) > time.time() else None
