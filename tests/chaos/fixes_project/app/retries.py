"""Writes that are repeated, or that stop halfway."""

import uuid
from contextlib import suppress

from app.common import (
    IF_NEW,
    back_off,
    change,
    consistent,
    db,
    errors,
    has_failed_condition,
    key,
    put,
    update,
)
from botocore.exceptions import ClientError


def deposit(table, account, cents):
    table.update_item(**change(account, "ADD balance :cents", cents=cents))


def deposit_in_a_transaction(table, account, cents):
    db.transact_write_items(TransactItems=[update(table, account, "ADD balance :cents", cents=cents)])


def number_invoice(table, customer):
    number = table.update_item(**change("invoices", "ADD latest :one", one=1), ReturnValues="UPDATED_NEW")[
        "Attributes"
    ]["latest"]
    table.put_item(Item=key(f"invoice#{number}") | {"customer": customer})
    return number


def number_invoice_from_a_read(table, customer):
    latest = table.get_item(Key=key("invoices"))["Item"]["latest"]
    count = update(table, "invoices", "SET latest = :next", "latest = :seen", next=latest + 1, seen=latest)
    db.transact_write_items(TransactItems=[count])
    table.put_item(Item=key(f"invoice#{latest + 1}") | {"customer": customer})
    return latest + 1


def refund(table, account, cents):
    for attempt in range(3):
        with suppress(ClientError):
            table.update_item(**change(account, "ADD balance :cents", cents=cents))
            return
        back_off(attempt)
    raise TimeoutError


def refund_with_one_token(table, account, cents):
    credit, token = update(table, account, "ADD balance :cents", cents=cents), str(uuid.uuid4())
    for attempt in range(3):
        with suppress(ClientError):
            db.transact_write_items(TransactItems=[credit], ClientRequestToken=token)
            return
        back_off(attempt)
    raise TimeoutError


def run_job(table, job):
    try:
        table.put_item(Item=key(job), **IF_NEW)
    except errors.ConditionalCheckFailedException:
        return
    table.update_item(**change(job, "SET outcome = :done", done="done"))


def run_job_after_a_transaction(table, job):
    try:
        db.transact_write_items(TransactItems=[put(table, key(job), **IF_NEW)])
    except errors.TransactionCanceledException as error:
        if has_failed_condition(error):
            return
        raise
    table.update_item(**change(job, "SET outcome = :done", done="done"))


def run_job_with_a_request_id(table, job):
    request_id = str(uuid.uuid4())
    try:
        table.put_item(Item=key(job) | {"request_id": request_id}, **IF_NEW)
    except errors.ConditionalCheckFailedException:
        if table.get_item(**consistent(job))["Item"]["request_id"] != request_id:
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
        try:
            db.transact_write_items(
                TransactItems=[
                    put(table, key(event_id), **IF_NEW),
                    update(table, "totals", "ADD sales :one", one=1),
                ]
            )
        except errors.TransactionCanceledException as error:
            if not has_failed_condition(error):
                raise


def found_team(table, team, owner):
    table.put_item(Item=key(team) | {"owner": owner}, **IF_NEW)
    table.put_item(Item=key(owner, team))


def found_team_in_a_transaction(table, team, owner):
    db.transact_write_items(
        TransactItems=[put(table, key(team) | {"owner": owner}, **IF_NEW), put(table, key(owner, team))]
    )


def found_team_or_continue(table, team, owner):
    try:
        table.put_item(Item=key(team) | {"owner": owner}, **IF_NEW)
    except errors.ConditionalCheckFailedException:
        if table.get_item(**consistent(team))["Item"]["owner"] != owner:
            raise
    table.put_item(Item=key(owner, team))
