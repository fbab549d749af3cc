"""Correct code that looks like a bug, and whose tests fail under chaos."""

from adapter import item, send, values


def page_of(user):
    page = send("Query", KeyConditionExpression="pk = :u", **values(u=user))
    return page["Items"], page.get("LastEvaluatedKey")


def count_pages(user):
    request, count = {"KeyConditionExpression": "pk = :u", **values(u=user)}, 1
    while start := send("Query", **request).get("LastEvaluatedKey"):
        request["ExclusiveStartKey"], count = start, count + 1
    return count


def raw_page(user):
    return send(
        "Query", KeyConditionExpression="pk = :u", FilterExpression="phase = :p", **values(u=user, p="open")
    )


def first_order(user):
    return send("Query", KeyConditionExpression="pk = :u", **values(u=user))["Items"][0]["sk"]["S"]


def few_orders(user):
    # chaos: accept small_pages
    page = send("Query", KeyConditionExpression="pk = :u", **values(u=user))
    return len(page["Items"])


def profile(user):
    return send("GetItem", Key=item(pk=user, sk="user")).get("Item")


def ensure_settings(user):
    key = item(pk=user, sk="settings")
    if "Item" not in send("GetItem", Key=key, ConsistentRead=True):
        send("PutItem", Item=key | item(theme="light"))


def next_number():
    update = {"UpdateExpression": "ADD n :one", "ReturnValues": "UPDATED_NEW", **values(one=1)}
    return send("UpdateItem", Key=item(pk="numbers", sk="counter"), **update)["Attributes"]["n"]["N"]


def set_title(user, title):
    update = {"UpdateExpression": "SET title = :t ADD version :one", **values(t=title, one=1)}
    send("UpdateItem", Key=item(pk=user, sk="user"), **update)


def rate_of(currency):
    key = item(pk=currency, sk="cache")
    if "Item" in send("GetItem", Key=key, ConsistentRead=True):
        return "hit"
    send("PutItem", Item=key | item(rate=2))
    return "miss"


def add_card(user):
    count = send("Query", KeyConditionExpression="pk = :u", **values(u=user), Limit=3, ConsistentRead=True)[
        "Count"
    ]
    if count >= 3:
        raise OverflowError
    send("PutItem", Item=item(pk=user, sk=f"card {count}"), ConditionExpression="attribute_not_exists(pk)")


def try_import(name):
    response = send(
        "BatchWriteItem", RequestItems={"shop": [{"PutRequest": {"Item": item(pk=name, sk="a")}}]}
    )
    return response["UnprocessedItems"]


def log_in(email):
    query = {"IndexName": "by-email", "KeyConditionExpression": "email = :e", **values(e=email)}
    if not send("Query", **query, Limit=1)["Items"]:
        send("PutItem", Item=item(pk=email, sk="failed login"))
        raise PermissionError


def clear_cart(user):
    items = send("Query", KeyConditionExpression="pk = :u", **values(u=user), Limit=25)["Items"]
    left = {"shop": [{"DeleteRequest": {"Key": each}} for each in items]} if items else {}
    while left:
        left = send("BatchWriteItem", RequestItems=left)["UnprocessedItems"]
