"""A caller is confirmed if it was not killed, has raised nothing, and its SDK has never given up."""

import asyncio
from contextlib import suppress
from functools import partial

import pytest
from botocore.exceptions import ClientError

from testing.simulation.retries import ten_attempts
from testing.simulation.support import Runner, add, fails, passes, read, table
from testing.simulation.test_clients import with_aiobotocore, with_pynamodb
from testing.simulation.test_common_faults import transact
from trinamo.client import Add, connect

URL = "http://127.0.0.1:0"


async def with_our_client():
    async with connect(URL) as db:
        await db.table("items").update({"id": "counter"}, Add("n", 1))


async def with_our_batch():
    async with connect(URL) as db:
        await db.table("items").batch_put({"id": each} for each in "abc")


def handler(work):
    try:
        if asyncio.iscoroutine(result := work()):
            asyncio.run(result)
    except Exception:  # noqa: BLE001
        return 503
    return 200


def outcome(work, token):
    """Return the result of a handler, and whether it is confirmed."""
    seen = []

    def test(sim):
        callers = sim.together(partial(handler, work), partial(read, "other"))
        assert callers.confirmed == [each for each in callers if each.confirmed]
        assert callers[1].confirmed
        seen.append((callers[0].result, callers[0].confirmed))

    assert "no request fits" not in passes(test, Runner(token))
    return seen[-1]


@pytest.mark.slow
@pytest.mark.parametrize("work", [add, with_pynamodb, with_aiobotocore, with_our_client, with_our_batch])
def test_only_a_failure_that_outlasts_the_retries_counts(work):
    assert outcome(work, "A1:throttle2") == (200, True)
    assert outcome(work, "A1:throttle99") == (503, False)
    assert outcome(work, "A1:fail_before99") == (503, False)


def claim():
    table.put_item(Item={"id": "name"}, ConditionExpression="attribute_not_exists(id)")


def add_twice():
    with suppress(ClientError):
        add(to=ten_attempts)
    add(to=ten_attempts)


async def impatient():
    await asyncio.wait_for(with_our_client(), 1)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("work", "token", "expected"),
    [
        (add, "A1:kill1", (None, False)),
        (
            lambda: add(to=ten_attempts),
            ",".join(f"A{number}:lost_answer" for number in range(1, 11)),
            (503, False),
        ),
        (with_our_client, "A1:lost_answer", (503, False)),
        (impatient, "A1:hold", (503, False)),
        (add_twice, "A1:throttle10", (200, False)),
        (claim, "A1:lost_answer", (503, True)),
    ],
    ids=["killed", "no response", "unknown outcome", "canceled", "a later success", "a failed condition"],
)
def test_the_ways_to_end(work, token, expected):
    assert outcome(work, token) == expected


@pytest.mark.slow
def test_the_loser_of_a_conflict_is_not_confirmed():
    def test(sim):
        callers = sim.together(partial(handler, transact), add)
        assert [each.name for each in callers.confirmed] == ["B"]

    passes(test, Runner("A1:transaction_conflict,B:late1000"))


def test_confirmed_does_not_read_the_error():
    report = fails(lambda sim: sim.together(partial(int, "x"), add).confirmed, ValueError)
    assert "does not read its .error" in report


def test_a_failure_names_a_caller_that_only_looks_successful():
    def test(sim):
        sim.together(partial(handler, add))
        assert read("counter")

    assert "given up on a request of A, which has returned" in fails(test, runner=Runner("A1:throttle10"))
