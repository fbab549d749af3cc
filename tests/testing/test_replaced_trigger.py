"""A test's trigger replaces a fixture's renewed trigger of the same name. Its handler gets each record once."""

import pytest

from testing.test_triggers import Recorder, put, table
from trinamo.testing import cluster
from trinamo.triggers import mapping_of


@pytest.mark.slow
@pytest.mark.parametrize("is_same_handler", [True, False])
async def test_the_handler_gets_an_earlier_write_once(autojump_clock, is_same_handler):
    async with cluster(nodes=1) as running:
        await running.request("CreateTable", table())
        first = Recorder()
        renewed = await running._start_trigger(
            "orders", first, mapping_of(), None, "it", None, gives_way=True
        )
        await put(running, "a")
        await renewed.caught_up()
        second = first if is_same_handler else Recorder()
        await (
            await running.trigger("orders", second, name="it", starting_position="TRIM_HORIZON")
        ).caught_up()
        assert second.taken == ["a"]
