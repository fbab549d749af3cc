from .common import IF_NEW, Failed, Refused, at, change, db, indexed, load, row, under


def _keys(owner, sks="ab"):
    return {"shop": {"Keys": [{"pk": owner, "sk": sk} for sk in sks], "ConsistentRead": True}}


def _complete(response):
    if response["UnprocessedKeys"]:
        raise Refused("the order was not stored")
    return response["Responses"]["shop"]


def _shown(page):
    return {
        "price": sum(item["price"] for item in page["Items"]),
        "cursor": page.get("LastEvaluatedKey", {}).get("sk"),
    }


def create_in_two_steps(owner):
    db.put_item(**row(owner, {}), **IF_NEW)
    db.put_item(**row(owner, {"sk": "wallet"}))


def create_the_guarded_item_last(owner):
    db.put_item(**row(owner, {"sk": "wallet"}))
    db.put_item(**row(owner, {}), **IF_NEW)


def pair_by_position(owner):
    items = _complete(db.batch_get_item(RequestItems=_keys(owner)))
    return {sk: item["price"] for sk, item in zip("ab", items, strict=False)}


def pair_after_sorting(owner):
    items = sorted(_complete(db.batch_get_item(RequestItems=_keys(owner))), key=lambda item: item["sk"])
    return {sk: item["price"] for sk, item in zip("ab", items, strict=False)}


def pair_by_key(owner):
    return {item["sk"]: item["price"] for item in _complete(db.batch_get_item(RequestItems=_keys(owner)))}


def pad_only_an_empty_batch(owner):
    items = sorted(_complete(db.batch_get_item(RequestItems=_keys(owner))), key=lambda item: item["sk"])
    return [item["price"] for item in items] or [None, None]


def pad_only_the_first_batch(owner):
    prices = []
    for sk in "ab":
        items = _complete(db.batch_get_item(RequestItems=_keys(owner, [sk])))
        prices = [*prices, *(item["price"] for item in items)] or [None]
    return prices


def pad_each_key(owner):
    prices = {item["sk"]: item["price"] for item in _complete(db.batch_get_item(RequestItems=_keys(owner)))}
    return [prices.get(sk) for sk in "ab"]


def list_the_existing_items(owner):
    return sorted(item["price"] for item in _complete(db.batch_get_item(RequestItems=_keys(owner))))


def create_blindly(owner):
    db.put_item(**row(owner, {"title": "Dr"}))
    return {"statusCode": "201"}


def issue_a_ticket(owner):
    db.put_item(**row(owner, {"title": "Dr"}))


def check_a_ticket(owner):
    if not (item := db.get_item(**at(owner)).get("Item")):
        raise Refused("no record for this customer")
    return item["title"]


def check_a_ticket_consistently(owner):
    if not (item := load(owner)):
        raise Refused("no record for this customer")
    return item["title"]


def page_with_half_a_key(owner, cursor):
    return _shown(db.query(**under(owner, cursor and {"sk": cursor})))


def page_with_the_whole_key(owner, cursor):
    return _shown(db.query(**under(owner, cursor and {"pk": owner, "sk": cursor})))


def remove_if_the_index_is_empty(owner):
    if db.query(**indexed(owner), Limit=1)["Count"]:
        raise Refused("the name is taken")
    db.delete_item(**at(owner))


def spend_after_a_check(owner, amount):
    if load(owner)["balance"] < amount:
        raise Refused("no credit for this order")
    db.transact_write_items(
        TransactItems=[{"Update": change(owner, "SET balance = balance - :amount", amount=amount)}]
    )


def spend_with_a_condition(owner, amount):
    if load(owner)["balance"] < amount:
        raise Refused("no credit for this order")
    update = change(owner, "SET balance = balance - :amount", amount=amount)
    db.transact_write_items(
        TransactItems=[{"Update": update | {"ConditionExpression": "balance >= :amount"}}]
    )


def skip_what_was_begun(owner):
    try:
        db.put_item(**row(owner, {}), **IF_NEW)
    except Failed:
        return
    db.put_item(**row(owner, {"sk": "wallet"}))
