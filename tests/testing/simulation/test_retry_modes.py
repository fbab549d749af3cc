"""The sweep lets one call fail and the next succeed, however many attempts the SDK makes."""

from contextlib import suppress

import pytest
from botocore.exceptions import ClientError

from testing.simulation.retries import table_with_retries
from testing.simulation.support import fails, plan_in, read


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
