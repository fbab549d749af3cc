"""A faulty function and its fixed versions get the same calls, one after the other. `test_fixes.py` runs this file.

The calls reach every line of the faulty function, also those that its test in `checks.py` does not.
"""

import sys

import checks
import pytest
from app import failures, items, races, retries, stale_data
from app.common import Refused, key
from checks import SCHEMA, add_markers, db

SALES = [
    ({"Records": [{"eventID": id_, "dynamodb": {"Keys": {"pk": {"S": pk}}}}]},)
    for id_, pk in [("1", "sale"), ("2", "other"), ("3", "sale")]
]
SPENDING = {"ann": {"balance": 50}}, [("ann", 30), ("ann", 30), ("ann", 20)]
ADDING = {"ann": {"balance": 5, "score": 1}}, [("ann", 30), ("ann", 30)]
CLAIMING = {"a": {}}, [("a", "ann"), ("a", "ann"), ("a", "bob")]
CREATING = {}, [("a", "ann"), ("a", "ann"), ("a", "bob"), ("b", "bob")]
NUMBERING = {"receipts": {"latest": 4}, "invoices": {"latest": 4}}, [("ann",), ("bob",)]
INPUTS = {
    races.withdraw: SPENDING,
    races.spend: SPENDING,
    races.double: ({"ann": {"balance": 3, "version": 1}}, [("ann",)] * 2),
    races.issue_receipt: NUMBERING,
    races.add_label: ({"a": {"labels": set(range(19))}}, [("a", 19), ("a", 19), ("a", 20)]),
    races.remove_label: ({"a": {"labels": {1, 2}}}, [("a", 1), ("a", 1)]),
    races.attend: ({"a": {"guests": list(range(19))}}, [("a", 3), ("a", 19), ("a", 19), ("a", 20)]),
    races.comment: ({"a": {"remarks": list(range(18))}}, [("a", "Nice")] * 3),
    races.rate: (
        {"a": {"ratings": {str(number): 1 for number in range(19)}}},
        [("a", "ann", 5), ("a", "ann", 4), ("a", "bob", 3)],
    ),
    races.amend: ({"a": {"body": {}, "version": 1}}, [("a", "title", "Plan"), ("a", "state", "final")]),
    races.retitle: ({"a": {"title": "Draft", "body": "Hello"}}, [("a", "News")] * 2),
    races.pin: ({"a": {}}, [("a",), ("a",), ("missing",)]),
    races.register: CREATING,
    races.take_lease: ({"a": {"owner": "crashed", "ends": 1}}, CREATING[1]),
    races.earn: ({"ann": {"points": 950}}, [("ann", 30)] * 3),
    races.redeem: CLAIMING,
    races.assign: CLAIMING,
    races.tally_under_a_lock: ({"tally": {"points": 1}}, [(2,), {"lock": {"holder": "bob"}}, (4,)]),
    races.enroll: ({}, [("math", name) for name in ("ann", "ann", "bob", "eve", "eve", "joe")]),
    races.book_room: ({}, [("attic", 9, 11), ("attic", 10, 12), ("attic", 11, 12)]),
    stale_data.award: ADDING,
    stale_data.set_theme: ({}, [("ann", "dark"), ("ann", "light")]),
    stale_data.sign_up: ({}, [("ann", "a@x"), ("ann", "a@x"), ("bob", "a@x"), ("bob", "b@x")]),
    stale_data.invite: ({}, [(name, "a@x") for name in ("first", "first", "second", "third")]),
    stale_data.welcome: ({"ann": {"email": "a@x", "phase": "new"}}, [("a@x",), ("a@x",), ("b@x",)]),
    stale_data.subscribe: ({}, [("ann", "a@x")] * 2),
    retries.deposit: ADDING,
    retries.view: ({}, [("home",)] * 2),
    retries.debit: SPENDING,
    retries.admit: ({"gate": {"guests": 9}}, [("gate",)] * 2),
    retries.top_up: ADDING,
    retries.number_invoice: NUMBERING,
    retries.draw_ticket: ({}, [()] * 2),
    retries.log_hours: ({"a": {"hours": 1, "version": 1}}, [("a", 2)] * 2),
    retries.refund: ADDING,
    retries.credit: ADDING,
    retries.run_job: ({}, [("a",)] * 2),
    retries.count_sales: ({}, SALES),
    retries.audit_sales: ({}, SALES),
    retries.found_team: ({}, [("red", "ann"), ("blue", "ann")]),
    items.create_shop: ({}, [("a", "ann"), ("b", "bob")]),
    failures.pay: ({"ann": {"balance": 50}}, [("ann", "bob", 30)] * 2),
    failures.like: ({}, [("film",)] * 2),
}
"""The items to start with, and the arguments of each call. A dict among the calls has further items to put."""
ONLY_AFTER_A_FAULT = {retries.log_hours, retries.refund, retries.credit}
"""Their last lines run only if a request fails."""
BOOKKEEPING = {"request_id", "ids", "version"}


def twins():
    """Yield each faulty function with each of the fixed versions that `checks.py` names."""
    marks = (
        mark for test in vars(checks).values() for mark in getattr(test, "__dict__", {}).get("pytestmark", ())
    )
    for mark in (each for each in marks if each.name == "parametrize"):
        faulty, *fixed = (getattr(case, "values", [case])[0] for case in mark.args[1])
        # That version stores the owner under another name.
        yield from (
            (faulty, each) for each in fixed if faulty in INPUTS and each is not items.create_or_update_shop
        )


def outcome(name, function, stored, calls):
    table = db.create_table(TableName=name, **SCHEMA)
    if function is retries.count_sales_with_markers:
        add_markers(table)
    results = []
    for call in stored, *calls:
        if isinstance(call, dict):
            for pk, attributes in call.items():
                table.put_item(Item=key(pk) | attributes)
            continue
        try:
            results.append(function(table, *call))
        except Refused:
            results.append(Refused)
    return results, sorted(map(comparable, filter(is_data, table.scan()["Items"])))


def is_data(item):
    """A fix may add markers, counters and versions as items of their own."""
    return not item["pk"].startswith(("email#", "count#", "version#")) and "sent" not in item


def comparable(item):
    """Random keys and the clock differ from call to call."""
    varying = {"ends", "sk"} if item["pk"] in ("attic", "audit") else {"ends"}
    kept = {name: value for name, value in item.items() if name not in BOOKKEEPING | varying}
    ordered = {
        name: sorted(value.items()) if isinstance(value, dict) else value for name, value in kept.items()
    }
    return repr(
        sorted((name, sorted(value) if isinstance(value, set) else value) for name, value in ordered.items())
    )


@pytest.mark.parametrize(("faulty", "fixed"), list(twins()))
def test_the_results_and_items_are_the_same(dynamodb_url, faulty, fixed):
    code, tracer = faulty.__code__, sys.gettrace()
    unreached = {line for *_, line in code.co_lines() if line} - {code.co_firstlineno}

    def trace(frame, *_):
        if frame.f_code is not code:
            return None
        unreached.discard(frame.f_lineno)
        return trace

    sys.settrace(trace)
    try:
        expected = outcome("faulty", faulty, *INPUTS[faulty])
    finally:
        sys.settrace(tracer)
    assert outcome("fixed", fixed, *INPUTS[faulty]) == expected
    assert not unreached or faulty in ONLY_AFTER_A_FAULT
