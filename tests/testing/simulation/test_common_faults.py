"""Each of AWS's common faults fails a faulty program, and passes its correction."""

import asyncio
import time
from contextlib import suppress
from functools import partial

import pytest
from botocore.exceptions import ClientError

from testing.simulation.retries import table_with_retries, ten_attempts
from testing.simulation.support import Runner, add, fails, passes, plan_in, read, table

pytestmark = pytest.mark.slow
db = table.meta.client
Rejected = db.exceptions.ConditionalCheckFailedException


def transact(id_="counter", **named):
    update = {"Key": {"id": id_}, "UpdateExpression": "ADD n :n", "ExpressionAttributeValues": {":n": 1}}
    db.transact_write_items(TransactItems=[{"Update": {"TableName": "items", **update}}], **named)


def conflicting(is_corrected, sim):
    def work():
        with suppress(db.exceptions.TransactionCanceledException):
            transact()
            return
        if is_corrected:
            work()

    sim.together(work, work)
    assert read("counter")["n"] == 2


def cached(is_corrected, sim):
    cache = [0]

    def work():
        add()
        count = read("counter")["n"]
        cache[0] = max(cache[0], count) if is_corrected else count

    sim.together(work, lambda: (time.sleep(3), work()))
    assert cache == [2]


def stages(is_corrected, sim):
    def work():
        for stage in (1, 2):
            guard = {"ConditionExpression": "NOT stage > :s", "ExpressionAttributeValues": {":s": stage}}
            ten_attempts.put_item(Item={"id": "job", "stage": stage}, **guard if is_corrected else {})

    sim.together(work)
    assert read("job")["stage"] == 2


def booking(is_corrected, sim):
    def book():
        try:
            table.put_item(Item={"id": "seat"})
        except ClientError:
            return is_corrected and read("seat") is not None
        return True

    assert sim.together(book)[0].result in (None, read("seat") is not None)


def claim(is_corrected, sim):
    def work():
        with suppress(Rejected if is_corrected else ClientError):
            table.put_item(Item={"id": "name"}, ConditionExpression="attribute_not_exists(id)")

    assert sim.together(work)[0].error or read("name")


def vote(is_corrected, sim):
    sim.together(transact if is_corrected else add)
    assert read("counter")["n"] == 1


def listing(is_corrected, sim):
    def count():
        pages = db.get_paginator("scan").paginate(TableName="items") if is_corrected else [table.scan()]
        return sum(each["Count"] for each in pages)

    for id_ in "abc":
        add(id_)
    assert sim.together(count)[0].result == 3


def session(is_corrected, sim):
    def is_valid():
        item = read("session")
        return item is not None and (not is_corrected or item["ends"] > time.time())

    db.update_time_to_live(
        TableName="items", TimeToLiveSpecification={"Enabled": True, "AttributeName": "ends"}
    )
    table.put_item(Item={"id": "session", "ends": int(time.time()) + 60})
    time.sleep(3600)
    assert not sim.together(is_valid)[0].result
    assert read("session") is None, "the test itself is not disturbed"


def refund(is_corrected, sim):
    def order():
        try:
            ten_attempts.get_item(Key={"id": "stock"}, ConsistentRead=True)
        except ClientError:
            (transact if is_corrected else add)("refunds")

    sim.together(order)
    assert (read("refunds") or {"n": 0})["n"] <= 1


@pytest.mark.parametrize(
    ("program", "faults", "plan", "text"),
    [
        (conflicting, ["transaction_conflict"], "1:transaction_conflict", "CONFLICTS with"),
        (cached, ["late_response"], "A2:late_response", "THE RESPONSE ARRIVES"),
        (stages, ["timeout"], "A1:timeout2", "after its sender has stopped waiting"),
        (booking, ["lost_answer", "fail_before"], "A1:lost_answer,A2:fail_before10", "SERVER ERROR"),
        (claim, ["fail_before"], "A1:fail_before10", "InternalServerError"),
        (vote, ["drop_reply"], "A1:drop_reply", "THE RESPONSE IS LOST"),
        (listing, ["short_pages"], "A1:short_pages1", "SHORT PAGE"),
        (session, ["late_ttl"], "late_ttl", "TTL IS LATE"),
        (refund, ["throttle", "drop_reply"], "A1:throttle10,A11:drop_reply", "THROTTLED"),
    ],
)
def test_the_sweep_finds_the_bug_and_passes_its_correction(program, faults, plan, text):
    report = fails(lambda sim: program(False, sim), faults=faults, runs=20)
    assert plan_in(report).endswith(plan)
    assert text in report
    assert text in fails(lambda sim: program(False, sim), runner=Runner(plan_in(report)))
    summary = passes(lambda sim: program(True, sim), faults=faults, runs=20)
    assert "one fault at each request" in summary
    assert "not tried" not in summary


@pytest.mark.parametrize(("size", "error"), [("", "ConnectionClosedError"), ("500", "InternalServerError")])
@pytest.mark.parametrize(("mode", "attempts"), [("legacy", 10), ("standard", 4)])
def test_a_lost_answer_is_a_closed_connection_or_a_500(size, error, mode, attempts):
    items = table_with_retries(mode=mode, total_max_attempts=attempts)

    def test(sim):
        assert type(sim.together(lambda: add(to=items))[0].error).__name__ == error
        assert read("counter")["n"] == attempts

    passes(test, Runner(",".join(f"A{number}:lost_answer{size}" for number in range(1, 11))))


def test_no_request_is_later_than_an_explicit_hold_s():
    assert "no request fits" in passes(lambda sim: stages(False, sim), Runner("A1:timeout2"), hold_s=40)


def read_in_transaction():
    db.transact_get_items(TransactItems=[{"Get": {"TableName": "items", "Key": {"id": "counter"}}}])


def in_batch():
    return db.batch_write_item(RequestItems={"items": [{"PutRequest": {"Item": {"id": "counter"}}}]})


def by_statement():
    db.execute_transaction(TransactStatements=[{"Statement": "UPDATE items SET m = 1 WHERE id = 'counter'"}])


@pytest.mark.parametrize(
    ("first", "second", "losers"),
    [
        (transact, lambda: (read("other"), table.put_item(Item={"id": "counter", "n": 7})), "AB"),
        (by_statement, add, "AB"),
        (read_in_transaction, add, "A"),
        (read_in_transaction, read_in_transaction, ""),
        (transact, partial(read, "counter"), ""),
        (transact, partial(transact, "other"), ""),
        (add, add, ""),
        (transact, in_batch, "A"),
        (lambda: (transact(), add()), partial(add, "other"), ""),
    ],
)
def test_only_simultaneous_requests_for_one_item_conflict(first, second, losers):
    rejected = set()

    def test(sim):
        add()
        rejected.update(
            each.name for each in sim.together(first, second) if "TransactionConflict" in str(each.error)
        )

    passes(test, faults=["conflict"], runs=8)
    assert rejected == set(losers)


def test_the_tasks_of_one_caller_conflict():
    body = b'{"TransactItems": [{"Put": {"TableName": "items", "Item": {"id": {"S": "a"}}}}]}'

    def test(sim):
        async def work():
            responses = await asyncio.gather(*(sim.call("TransactWriteItems", body) for _ in range(2)))
            assert [status for status, _ in responses] == [200, 200]

        sim.together(work)

    assert "CONFLICTS with A's" in fails(test, faults=["transaction_conflict"], runs=4)


def test_a_repeated_transaction_is_not_canceled_by_a_conflict():
    def test(sim):
        assert sim.together(transact, add)[0].error is None

    assert "no request fits" not in passes(test, Runner("A1:drop_reply,A2:transaction_conflict,B:late1000"))


def test_a_select_has_short_pages_and_a_small_limit_has_none():
    def work():
        assert table.scan(Limit=2)["Count"] == 2
        assert "NextToken" not in db.execute_statement(Statement="SELECT * FROM items")

    report = fails(lambda sim: (add("a"), add("b"), sim.together(work)), faults=["short_pages"])
    assert plan_in(report) == "A2:short_pages1"


def test_a_name_of_chaos_leads_to_the_fault_that_includes_it():
    assert "stale_reads includes it" in fails(lambda sim: None, ValueError, faults=["index_lag"])


@pytest.mark.parametrize(
    ("rival", "plan"),
    [(add, "A1:drop_reply,A2:transaction_conflict1"), (in_batch, "A1:transaction_conflict1")],
    ids=["the transaction has already committed", "a batch"],
)
def test_a_rival_that_a_transaction_cannot_reject(rival, plan):
    def test(sim):
        sim.together(transact, rival)
        raise AssertionError("shows the timeline")

    report = fails(test, runner=Runner(f"{plan},B:late1000"))
    assert "until another request uses its item" in report
    assert "CONFLICTS" not in report
