"""The sweep lets one call fail and the next succeed, however many attempts the SDK makes."""

from contextlib import suppress

import pytest
from botocore.exceptions import ClientError

from testing.simulation.retries import table_with_retries
from testing.simulation.support import fails, plan_in, read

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
