"""Code under test with side effects."""

from adapter import item, send, values
from watcher import effect


def pay(user):
    send("PutItem", Item=item(pk=user, sk="payment"))
    effect("connects to bank:443")


def take(product):
    key = item(pk=product, sk="product")
    stock = int(send("GetItem", Key=key, ConsistentRead=True)["Item"]["stock"]["N"])
    send("UpdateItem", Key=key, UpdateExpression="SET stock = :s", **values(s=stock - 1))


def credit(user):
    send("UpdateItem", Key=item(pk=user, sk="wallet"), UpdateExpression="ADD cents :a", **values(a=5))


def profile(user):
    return send("GetItem", Key=item(pk=user, sk="user")).get("Item")


def orders(user):
    page = send("Query", KeyConditionExpression="pk = :u", **values(u=user))
    if "LastEvaluatedKey" in page:
        effect("starts sendmail")
    return page["Count"]


def ship(user):
    for each in send("Query", KeyConditionExpression="pk = :u", **values(u=user))["Items"]:
        effect(f"ships {each['sk']['S']}", allowed=True)


def audit(user):
    if send("Query", KeyConditionExpression="pk = :u", **values(u=user))["Count"] > 2:
        effect("pages an auditor", allowed=True)
