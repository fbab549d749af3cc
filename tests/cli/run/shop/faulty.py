"""A shop with one bug in each function. A comment `bug:` marks the line to blame, and names the behavior.

`result:` marks a bug that only the result of the call can confirm.
"""

import os
from contextlib import suppress

from adapter import Failure, item, send, values


class Refused(Exception):
    pass


def orders_of(user):
    page = send("Query", KeyConditionExpression="pk = :u", **values(u=user))  # result: short_pages
    return [each["sk"]["S"] for each in page["Items"]]


def open_orders():
    request, found = {"FilterExpression": "phase = :p", **values(p="open")}, []
    while True:
        page = send("Scan", **request)  # bug: empty_pages
        found += page["Items"]
        if not page["Items"] or "LastEvaluatedKey" not in page:
            return found
        request["ExclusiveStartKey"] = page["LastEvaluatedKey"]


def count_orders(user):
    start = {}
    while True:
        page = send("Query", KeyConditionExpression="pk = :u", **values(u=user), **start)  # bug: short_pages
        count = page["Count"]
        if "LastEvaluatedKey" not in page:
            return count
        start = {"ExclusiveStartKey": page["LastEvaluatedKey"]}


def import_products(names):
    puts = [{"PutRequest": {"Item": item(pk=name, sk="product")}} for name in names]
    send("BatchWriteItem", RequestItems={"shop": puts})  # result: unprocessed_items


def products(names):
    keys = [item(pk=name, sk="product") for name in names]
    response = send("BatchGetItem", RequestItems={"shop": {"Keys": keys}})  # result: unprocessed_keys
    return response["Responses"]["shop"]


def sign_up(email):
    query = {"IndexName": "by-email", "KeyConditionExpression": "email = :e", **values(e=email)}
    if send("Query", **query, Limit=1)["Items"]:  # bug: index_lag
        raise Refused
    send("PutItem", Item=item(pk=os.urandom(5).hex(), sk="user", email=email))


def take(product):
    key = item(pk=product, sk="product")
    stock = int(send("GetItem", Key=key, ConsistentRead=True)["Item"]["stock"]["N"])
    send("UpdateItem", Key=key, UpdateExpression="SET stock = :s", **values(s=stock - 1))  # bug: race


def redeem(coupon):
    key = item(pk=coupon, sk="coupon")
    if "used" in send("GetItem", Key=key, ConsistentRead=True)["Item"]:
        raise Refused
    send("UpdateItem", Key=key, UpdateExpression="SET used = :u", **values(u="yes"))  # result: race


def withdraw(user, amount):
    key = item(pk=user, sk="wallet")
    if int(send("GetItem", Key=key, ConsistentRead=True)["Item"]["cents"]["N"]) < amount:
        raise Refused
    update = {"TableName": "shop", "Key": key, "UpdateExpression": "ADD cents :a", **values(a=-amount)}
    send("TransactWriteItems", TransactItems=[{"Update": update}])  # bug: race


def add_address(user):
    if send("Query", KeyConditionExpression="pk = :u", **values(u=user), Limit=3)["Count"] >= 3:
        raise Refused
    send("PutItem", Item=item(pk=user, sk=os.urandom(5).hex()))  # bug: race


def credit(user, amount, payment):
    key = item(pk=user, sk="wallet")
    send("UpdateItem", Key=key, UpdateExpression="ADD cents :a", **values(a=amount))  # bug: lost_answer


def rename(user, name):
    key = item(pk=user, sk="user")
    send("UpdateItem", Key=key, UpdateExpression="SET known_as = :n", **values(n=name))
    return send("GetItem", Key=key)["Item"]["known_as"]["S"]  # bug: stale_reads


def audit(user):
    try:
        send("PutItem", Item=item(pk=user, sk="audit"))  # advice: swallowed_error
    except Failure:
        return


def describe(product, text):
    old = send("GetItem", Key=item(pk=product, sk="product"), ConsistentRead=True)["Item"]
    send("PutItem", Item=old | item(about=text))  # bug: race


def close_team(team):
    query = {"IndexName": "by-email", "KeyConditionExpression": "email = :e", **values(e=team)}
    if send("Query", **query, Limit=1)["Items"]:  # result: index_lag
        raise Refused
    delete_team(team)


def delete_team(team):
    send("DeleteItem", Key=item(pk=team, sk="team"))


def reserve_name(name):
    key = item(pk=name, sk="name")
    if "Item" in send("GetItem", Key=key, ConsistentRead=True):
        raise Refused
    send("PutItem", Item=key)  # result: race


def add_phone(user):
    query = {"KeyConditionExpression": "pk = :u", "ConsistentRead": True, **values(u=user)}
    if send("Query", **query, Limit=2)["Count"] >= 2:
        raise Refused
    send("PutItem", Item=item(pk=user, sk=os.urandom(5).hex()))  # bug: race


def ship_orders():
    page = send("Scan", FilterExpression="phase = :p", ConsistentRead=True, **values(p="open"))
    while True:
        for each in page["Items"]:
            send("PutItem", Item=item(pk="parcels", sk=each["pk"]["S"]))
        if "LastEvaluatedKey" not in page:
            return
        start = page["LastEvaluatedKey"]
        page = send("Scan", ConsistentRead=True, ExclusiveStartKey=start)  # bug: short_pages


def claim_gift(code):
    key = item(pk=code, sk="gift")
    if "Item" not in send("GetItem", Key=key, ConsistentRead=True):
        raise Refused
    send("DeleteItem", Key=key)  # advice: race


def order(user):
    for _ in range(3):
        with suppress(Failure):
            send("PutItem", Item=item(pk=user, sk=os.urandom(5).hex()))  # advice: lost_answer
            return
    raise Refused


def owner_of(session):
    found = send("GetItem", Key=item(pk=session, sk="session"), ConsistentRead=True)  # advice: expired_item
    return found["Item"]["holder"]["S"]
