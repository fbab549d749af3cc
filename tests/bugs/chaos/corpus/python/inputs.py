import json

from .common import Refused, db, load, row, successor, under


def _puts(owner, names):
    return [{"Put": row(f"{owner} copy", {"sk": name})} for name in names]


def _names(owner):
    return [
        item["sk"] for page in db.get_paginator("query").paginate(**under(owner)) for item in page["Items"]
    ]


def put_all_at_once(owner, names):
    if names:
        db.transact_write_items(TransactItems=_puts(owner, set(names)))


def put_all_without_a_check_for_none(owner, names):
    if len(names) > 100:
        raise Refused("the order was not stored")
    db.transact_write_items(TransactItems=_puts(owner, set(names)))


def put_the_first_hundred(owner, names):
    if names:
        db.transact_write_items(TransactItems=_puts(owner, set(names[:100])))


def put_all_in_chunks(owner, names):
    puts = _puts(owner, set(names))
    for start in range(0, len(puts), 100):
        db.transact_write_items(TransactItems=puts[start : start + 100])


def reject_unfit_input(owner, names):
    if not 0 < len(names) == len(set(names)) <= 100:
        raise Refused("the order was not stored")
    db.transact_write_items(TransactItems=_puts(owner, names))


def store_an_optional_key(owner, email):
    db.put_item(**row(owner, {} if email is None else {"email": email}))


def leave_out_an_empty_key(owner, email):
    db.put_item(**row(owner, {"email": email} if email else {}))


def copy_a_range_at_once(owner):
    if names := _names(owner):
        db.transact_write_items(TransactItems=_puts(owner, names))


def copy_a_range_in_chunks(owner):
    put_all_in_chunks(owner, _names(owner))


def copy_a_range_into_one_item(owner):
    db.put_item(**row(f"{owner} copy", {"notes": _names(owner)}))


def copy_the_top_of_a_range(owner):
    db.put_item(**row(f"{owner} copy", {"notes": _names(owner)[:500]}))


def extend_a_string(owner, text):
    item = load(owner)
    db.put_item(**successor(item, {"notes": item["notes"] + text}))


def extend_a_capped_string(owner, text):
    item = load(owner)
    db.put_item(**successor(item, {"notes": (item["notes"] + text)[-50_000:]}))


def extend_a_list_in_a_map(owner, text):
    item = load(owner)
    db.put_item(**successor(item, {"notes": {"lines": [*item["notes"]["lines"], text]}}))


def extend_a_list_in_json(owner, text):
    item = load(owner)
    lines = [*json.loads(item["notes"])["lines"], text]
    db.put_item(**successor(item, {"notes": json.dumps({"lines": lines})}))


def extend_a_capped_list_in_json(owner, text):
    item = load(owner)
    db.put_item(**successor(item, {"notes": json.dumps([*json.loads(item["notes"]), text][-500:])}))
