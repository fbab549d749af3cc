"""`GET sandboxes/ID/tables` lists the tables that a sandbox has had since its last reset."""

import pytest

from server.test_sandbox_property import STREAM, declared
from server.test_sandbox_tables import sandbox
from trinamo.server.sandboxes import known_tables

pytestmark = pytest.mark.usefixtures("frozen_wall_clock")


async def known(box):
    return await box.cluster.sandboxes.known_tables(box.id)


async def test_pending_created_and_deleted_tables_are_known_until_the_reset(autojump_clock):
    async with sandbox() as box:
        at_first = await known(box)
        assert {"plain", "streamed"} <= set(at_first["tables"])
        assert {"plain", "streamed"} & set(at_first["streams"]) == {"streamed"}
        for name, more in {"kept": {}, "kept-stream": STREAM, "gone": {}, "gone-stream": STREAM}.items():
            await box.CreateTable(**declared(name) | more)
        for name in "gone", "gone-stream":
            await box.DeleteTable(TableName=name)
        later = await known(box)
        assert set(later["tables"]) - set(at_first["tables"]) == {
            "kept",
            "kept-stream",
            "gone",
            "gone-stream",
        }
        assert set(later["streams"]) - set(at_first["streams"]) == {"kept-stream", "gone-stream"}
        await box.do("reset")
        assert await known(box) == at_first


async def test_the_list_says_if_it_lacks_deleted_tables(autojump_clock, monkeypatch):
    monkeypatch.setattr(known_tables, "DELETED_MAX", 1)
    async with sandbox() as box:
        for name, is_complete in ("plain", True), ("streamed", False):
            await box.DeleteTable(TableName=name)
            assert (await known(box))["complete"] is is_complete
