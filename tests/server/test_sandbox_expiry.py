"""TTL deletes the items of one sandbox ahead of time."""

import pytest

from server.test_sandbox_triggers import opened
from server.test_sandboxes import NAMESPACES, item
from trinamo.gateway.control_errors import BadControlRequest

DAY_S = 86_400


async def fill(client, now, **days):
    specification = {"Enabled": True, "AttributeName": "expires"}
    await client.UpdateTimeToLive(TableName="notes", TimeToLiveSpecification=specification)
    for key, count in days.items():
        expires = {"N": str(int(now + count * DAY_S))}
        await client.PutItem(TableName="notes", Item=item(key) | {"expires": expires})


@pytest.mark.parametrize("settings", [*NAMESPACES, {"nodes": 3}], ids=str)
async def test_only_the_due_items_of_that_sandbox_expire_until_its_reset(autojump_clock, settings):
    async with opened(**settings) as (out, box, _):
        other, now = await out.sandbox(), out.cluster.wall_clock.now()
        for client in out, other, box:
            await fill(client, now, soon=1, later=3, ancient=-6 * 365)
        await box.do("checkpoint")
        assert await box.do("expire", at=int(now + DAY_S) - 1) == {"deleted": 0}
        assert await box.do("expire", at=int(now + DAY_S)) == {"deleted": 1}
        assert await box.notes(IndexName="by-g") == ["ancient", "initial", "later"]
        assert await box.do("expire", after="3650d") == {"deleted": 1}
        assert await box.notes() == ["ancient", "initial"]
        await box.do("reset")
        for client in out, other, box:
            assert await client.notes() == ["ancient", "initial", "later", "soon"]


async def test_a_bad_time_gets_one_line(autojump_clock):
    async with opened() as (_, box, _):
        for body, line in [
            ({"at": 1_800_000_000_000}, "at must be a time in seconds"),
            ({"after": "soon"}, "not a valid duration"),
            ({"at": 1, "after": 1}, "either at or after"),
        ]:
            with pytest.raises(BadControlRequest, match=line):
                await box.do("expire", **body)
