"""The sweep lets one call fail and the next succeed, however many attempts the SDK makes."""

import itertools
import time
from contextlib import suppress

import pytest
from botocore.exceptions import ClientError

from testing.simulation.retries import table_with_retries
from testing.simulation.support import fails, passes, plan_in, read

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(("fault", "attempts"), [("throttle", 4), ("fail_before", 3), ("throttle", 10)])
def test_a_swallowed_error_is_found_before_another_write(fault, attempts):
    table = table_with_retries(mode="standard", total_max_attempts=attempts)

    def handle():
        with suppress(ClientError):
            table.put_item(Item={"id": "order"})
        table.put_item(Item={"id": "receipt"})

    def test(sim):
        sim.together(handle)
        assert read("order") or not read("receipt")

    assert plan_in(fails(test, faults=[fault], runs=8)) == f"A1:{fault}{attempts}"


@pytest.mark.parametrize(
    ("fault", "mode", "attempts"),
    [("throttle", "legacy", 11), ("fail_before", "standard", 11), ("throttle", "standard", 21)],
)
def test_a_swallowed_error_is_found_after_more_than_ten_attempts(fault, mode, attempts):
    table = table_with_retries(mode=mode, total_max_attempts=attempts)

    def handle():
        with suppress(ClientError):
            table.put_item(Item={"id": "order"})
        table.put_item(Item={"id": "receipt"})

    def test(sim):
        sim.together(handle)
        assert read("order") or not read("receipt")

    assert plan_in(fails(test, faults=[fault], runs=10)).startswith(f"A1:{fault}")


@pytest.mark.parametrize("tries", [2, 3, 9])
def test_a_swallowed_error_is_found_after_a_loop_whose_tries_have_new_tokens(tries):
    client = table_with_retries(mode="standard", total_max_attempts=4).meta.client

    def put(id_):
        client.transact_write_items(TransactItems=[{"Put": {"TableName": "items", "Item": {"id": id_}}}])

    def handle():
        for _ in range(tries):
            with suppress(ClientError):
                put("order")
                break
        put("receipt")

    def test(sim):
        sim.together(handle)
        assert read("order") or not read("receipt")

    assert plan_in(fails(test, faults=["fail_before"], runs=10)).startswith("A1:fail_before")


@pytest.mark.parametrize(("hold_s", "limit_s"), [(None, 300), (20, 20)])
def test_a_long_series_ends_in_time_for_a_backoff_without_a_cap(hold_s, limit_s):
    table, waits = table_with_retries(total_max_attempts=1), []

    def handle():
        began = time.monotonic()
        for attempt in itertools.count():
            with suppress(ClientError):
                table.put_item(Item={"id": "order"})
                break
            time.sleep(0.01 * 2**attempt)
        waits.append(time.monotonic() - began)

    passes(lambda sim: sim.together(handle), faults=["throttle"], runs=5, hold_s=hold_s)
    assert limit_s < max(waits) < 2 * limit_s + 1


def test_the_shortened_faults_take_no_runs_from_the_rest_of_the_sweep():
    table = table_with_retries(mode="standard", total_max_attempts=3)

    def handle():
        has_read = False
        with suppress(ClientError):
            has_read = bool(table.get_item(Key={"id": "ban"}, ConsistentRead=True))
        for name in "ab":
            with suppress(ClientError):
                table.put_item(Item={"id": name})
        return has_read

    def test(sim):
        assert sim.together(handle)[0].result

    assert plan_in(fails(test, faults=["fail_before"], runs=5)).startswith("A1:fail_before")
