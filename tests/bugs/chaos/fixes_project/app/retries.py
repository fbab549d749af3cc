"""Writes that are repeated, or that stop halfway."""

import time
from contextlib import suppress

from app.common import (
    IF_NEW,
    Refused,
    attempts,
    back_off,
    change,
    consistent,
    db,
    errors,
    if_same,
    key,
    new_id,
    put,
    update,
    without_retries,
)
from botocore.exceptions import ClientError, HTTPClientError
from transact import retry_conflicts, transact


def deposit(table, account, cents):
    table.update_item(**change(account, "ADD balance :cents", cents=cents))


def deposit_in_a_transaction(table, account, cents):
    transact(db, [update(table, account, "ADD balance :cents", cents=cents)])


def deposit_with_an_id(table, account, cents):
    request_id = new_id()
    is_new = "attribute_not_exists(ids) OR (NOT contains(ids, :id) AND size(ids) < :most)"
    request = change(
        account,
        "ADD balance :cents, ids :ids",
        is_new,
        cents=cents,
        ids={request_id},
        id=request_id,
        most=100,
    )
    try:
        retry_conflicts(lambda: table.update_item(**request))
    except errors.ConditionalCheckFailedException:
        if request_id not in table.get_item(**consistent(account))["Item"]["ids"]:
            raise


def view(table, page):
    table.update_item(**change(page, "ADD visits :one", one=1))


def view_in_a_transaction(table, page):
    transact(db, [update(table, page, "ADD visits :one", one=1)])


def debit(table, account, cents):
    try:
        table.update_item(
            **change(account, "SET balance = balance - :cents", "balance >= :cents", cents=cents)
        )
    except errors.ConditionalCheckFailedException:
        raise Refused from None


def debit_in_a_transaction(table, account, cents):
    write = update(table, account, "SET balance = balance - :cents", "balance >= :cents", cents=cents)
    if not transact(db, [write]):
        raise Refused


def admit(table, gate):
    try:
        table.update_item(**change(gate, "ADD guests :one", "guests < :most", one=1, most=10))
    except errors.ConditionalCheckFailedException:
        raise Refused from None


def admit_in_a_transaction(table, gate):
    if not transact(db, [update(table, gate, "ADD guests :one", "guests < :most", one=1, most=10)]):
        raise Refused


def top_up(table, account, cents):
    response = table.update_item(
        **change(account, "ADD balance :cents", cents=cents), ReturnValues="UPDATED_NEW"
    )
    return response["Attributes"]["balance"]


def top_up_from_a_read(table, account, cents):
    for _ in attempts():
        seen = table.get_item(**consistent(account))["Item"]["balance"]
        write = update(table, account, "SET balance = :new", "balance = :seen", new=seen + cents, seen=seen)
        if transact(db, [write]):
            return seen + cents
    raise TimeoutError


def log_hours(table, case, hours):
    for _ in attempts():
        item = table.get_item(**consistent(case))["Item"]
        with suppress(errors.ConditionalCheckFailedException):
            table.put_item(
                Item=item | {"hours": item["hours"] + hours, "version": item["version"] + 1}, **if_same(item)
            )
            return
    raise TimeoutError


def log_hours_in_a_transaction(table, case, hours):
    for _ in attempts():
        item = table.get_item(**consistent(case))["Item"]
        logged = item | {"hours": item["hours"] + hours, "version": item["version"] + 1}
        if transact(db, [put(table, logged, **if_same(item))]):
            return
    raise TimeoutError


def number_invoice(table, customer):
    number = table.update_item(**change("invoices", "ADD latest :one", one=1), ReturnValues="UPDATED_NEW")[
        "Attributes"
    ]["latest"]
    table.put_item(Item=key(f"invoice#{number}") | {"customer": customer})
    return number


def number_invoice_from_a_read(table, customer):
    for _ in attempts():
        seen = table.get_item(**consistent("invoices"))["Item"]["latest"]
        count = update(table, "invoices", "SET latest = :next", "latest = :seen", next=seen + 1, seen=seen)
        if transact(db, [count, put(table, key(f"invoice#{seen + 1}") | {"customer": customer})]):
            return seen + 1
    raise TimeoutError


def draw_ticket(table):
    table.update_item(**change("tickets", "ADD latest :one", one=1))
    return table.get_item(**consistent("tickets"))["Item"]["latest"]


def draw_ticket_with_gaps(table):
    # chaos: accept lost_answer
    response = table.update_item(**change("tickets", "ADD latest :one", one=1), ReturnValues="UPDATED_NEW")
    return response["Attributes"]["latest"]


def refund(table, account, cents):
    for attempt in range(3):
        with suppress(ClientError):
            without_retries.update_item(
                TableName=table.name, **change(account, "ADD balance :cents", cents=cents)
            )
            return
        back_off(attempt)
    raise TimeoutError


def refund_with_one_token(table, account, cents):
    credit, token = update(table, account, "ADD balance :cents", cents=cents), new_id()
    for _ in attempts():
        with suppress(ClientError, HTTPClientError):
            without_retries.transact_write_items(TransactItems=[credit], ClientRequestToken=token)
            return
    raise TimeoutError


def credit(table, account, cents):
    for attempt in range(3):
        with suppress(ClientError):
            without_retries.transact_write_items(
                TransactItems=[update(table, account, "ADD balance :cents", cents=cents)]
            )
            return
        back_off(attempt)
    raise TimeoutError


def run_job(table, job):
    try:
        table.put_item(Item=key(job), **IF_NEW)
    except errors.ConditionalCheckFailedException:
        return
    table.update_item(**change(job, "SET outcome = :done", done="done"))


def run_job_with_a_request_id(table, job):
    request_id = new_id()
    try:
        table.put_item(Item=key(job) | {"request_id": request_id}, **IF_NEW)
    except errors.ConditionalCheckFailedException:
        claim = table.get_item(**consistent(job))["Item"]
        # The fix of its `half_done` lets another attempt finish a job that has only been claimed.
        if claim["request_id"] != request_id and "outcome" in claim:
            return
    table.update_item(**change(job, "SET outcome = :done", done="done"))


def _sales(event):
    keys = ((record["eventID"], record["dynamodb"]["Keys"]["pk"]["S"]) for record in event["Records"])
    return [event_id for event_id, pk in keys if pk == "sale"]


def count_sales(table, event):
    for _ in _sales(event):
        table.update_item(**change("totals", "ADD sales :one", one=1))


def count_sales_with_markers(table, event):
    for event_id in _sales(event):
        marker = key(f"count_sales#{event_id}") | {"expires": int(time.time()) + 2 * 86_400}
        mark = {"Put": {"TableName": f"{table.name}.markers", "Item": marker, **IF_NEW}}
        transact(db, [mark, update(table, "totals", "ADD sales :one", one=1)])


def audit_sales(table, event):
    for _ in _sales(event):
        table.put_item(Item=key("audit", new_id()))


def audit_sales_by_event_id(table, event):
    for event_id in _sales(event):
        table.put_item(Item=key("audit", event_id))


def found_team(table, team, owner):
    table.put_item(Item=key(team) | {"owner": owner}, **IF_NEW)
    table.put_item(Item=key(owner, team))


def found_team_in_a_transaction(table, team, owner):
    if not transact(db, [put(table, key(team) | {"owner": owner}, **IF_NEW), put(table, key(owner, team))]):
        raise Refused
