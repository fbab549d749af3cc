"""The guide's tests pass correct handlers and fail those that swallow an error, with both of botocore's default retries."""

import runpy
from contextlib import suppress
from pathlib import Path

import pytest
from botocore.exceptions import ClientError

from testing.simulation.retries import table_with_retries
from testing.simulation.support import fails, passes, plan_in

pytestmark = pytest.mark.slow
RECIPE = runpy.run_path(str(Path(__file__).parents[3] / "docs/recipes/test_counter.py"))
BY_STATUS, REDELIVERY = "test_an_accepted_vote_is_counted", "test_a_redelivered_vote_counts_once"
RUNS = 60  # as in the recipe
vote_once = RECIPE["vote_once"]
patterns = pytest.mark.parametrize("pattern", [BY_STATUS, REDELIVERY])


def swallows_throttle(polls, voter):
    with suppress(polls.meta.client.exceptions.ThrottlingException):
        vote_once(polls, voter)


def swallows_conflict(polls, voter):
    ballot = {"Item": {"id": voter}, "ConditionExpression": "attribute_not_exists(id)"}
    count = {
        "Key": {"id": "lunch"},
        "UpdateExpression": "ADD votes :n",
        "ExpressionAttributeValues": {":n": 1},
    }
    parts = [{"Put": {"TableName": "items", **ballot}}, {"Update": {"TableName": "items", **count}}]
    with suppress(polls.meta.client.exceptions.TransactionCanceledException):
        polls.meta.client.transact_write_items(TransactItems=parts)


def swallows_message(polls, voter):
    with suppress(Exception):
        vote_once(polls, voter)


def mistypes_its_logger(polls, voter):
    try:
        vote_once(polls, voter)
    except ClientError:
        loger.exception("the vote has failed")  # noqa: F821
        raise


@pytest.fixture(scope="module", params=["standard", pytest.param("legacy", marks=pytest.mark.soak)])
def polls(request):
    return table_with_retries(mode=request.param)


@pytest.fixture
def with_handler(pattern, polls, monkeypatch):
    function = RECIPE[pattern].__wrapped__

    def build(handler):
        def test(sim):
            polls.put_item(Item={"id": "lunch", "votes": 0})
            function(sim, polls)

        monkeypatch.setitem(function.__globals__, "vote_once", handler)
        return test

    return build


@pytest.mark.soak_cases("standard-test_a_redelivered_vote_counts_once")
@patterns
def test_a_correct_handler_passes_without_a_remark(with_handler):
    summary = passes(with_handler(vote_once), runs=RUNS)
    assert "one fault at each request" in summary
    assert "\n" not in summary


@pytest.mark.soak_cases(
    "standard-mistypes_its_logger-throttle-test_a_redelivered_vote_counts_once",
    "standard-swallows_conflict-transaction_conflict-test_a_redelivered_vote_counts_once",
    "standard-swallows_message-throttle-test_a_redelivered_vote_counts_once",
    "standard-swallows_throttle-throttle-test_a_redelivered_vote_counts_once",
)
@patterns
@pytest.mark.parametrize(
    ("handler", "fault"),
    [
        (swallows_throttle, "throttle"),
        (swallows_conflict, "transaction_conflict"),
        (swallows_message, "throttle"),
        (mistypes_its_logger, "throttle"),
    ],
)
def test_a_faulty_handler_fails(with_handler, handler, fault):
    assert fault in plan_in(fails(with_handler(handler), (AssertionError, NameError), runs=RUNS))
