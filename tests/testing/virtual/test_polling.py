"""Callers that poll a table in the ways that published lock libraries do."""

import time
from contextlib import suppress

import pytest
from boto3.dynamodb.conditions import Attr
from botocore.exceptions import ClientError

from testing.simulation.retries import ten_attempts
from testing.simulation.support import fails, passes, plan_in, read, table

Taken = table.meta.client.exceptions.ConditionalCheckFailedException


@pytest.mark.slow
def test_a_loop_of_requests_without_a_sleep_outlasts_a_lease():
    def test(sim):
        began, tries = time.time(), []
        table.put_item(Item={"id": "job", "until": int(began) + 30})

        def acquire():
            while True:
                tries.append(1)
                with suppress(Taken):
                    table.delete_item(
                        Key={"id": "job"}, ConditionExpression=Attr("until").lte(int(time.time()))
                    )
                    return

        sim.together(acquire)
        assert time.time() - began == pytest.approx(30, abs=0.5)
        assert len(tries) < 250

    passes(test, runs=1)


def test_requests_with_other_keys_or_with_sleeps_are_not_slowed():
    def test(sim):
        began = time.time()
        for number in range(50):
            read(str(number))
        assert time.time() - began < 0.1
        for _ in range(30):
            read("job")
            time.sleep(1)
        assert time.time() - began < 30.2

    passes(test, runs=1)


def poll_in_three_steps(rounds):
    """Return whether the second step has succeeded. All steps share one line, as they do inside a library."""
    for _ in range(rounds):
        for attribute in ("expired", "free", "abandoned"):
            try:
                ten_attempts.delete_item(
                    Key={"id": "job"}, ConditionExpression=f"attribute_exists(is_{attribute})"
                )
            except ClientError as error:
                if attribute == "free" and type(error).__name__ != Taken.__name__:
                    return True
        table.meta.client.describe_table(TableName="items")
        time.sleep(1)
    return False


@pytest.mark.slow
def test_the_sweep_disturbs_each_step_of_a_polling_loop():
    def test(sim):
        assert not sim.together(lambda: poll_in_three_steps(1))[0].result

    assert plan_in(fails(test, faults=["throttle"], runs=12)) == "A2:throttle10"


@pytest.mark.slow
def test_the_sweep_does_not_grow_with_the_rounds_of_a_polling_loop():
    summary = passes(lambda sim: sim.together(lambda: poll_in_three_steps(6)), faults=["kill"], runs=11)
    assert "one fault at each request" in summary
