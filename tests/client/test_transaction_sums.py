"""A transaction applies a sum to the stored item, whatever the program has done to its object."""

from contextlib import asynccontextmanager

import pydantic
import pytest

import trinamo.testing
from trinamo.client import Add, Attr, CannotLoad, Remove, Set, VersionConflict, connect

KEY = {"pk": "TAB#1"}


class Tab(pydantic.BaseModel):
    id: int = 1
    drinks: list[int] = [1, 20, 300]
    credit: int = pydantic.Field(100, ge=0)
    version: int = 0

    @pydantic.computed_field
    def total(self) -> int:
        return sum(self.drinks)


@asynccontextmanager
async def open_tab():
    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as db:
        table = db.table("tabs")
        await table.create({"pk": "S"})
        tabs = table.entity(Tab, key={"pk": "TAB#{id}"}, version="version")
        yield db, tabs, await tabs.put(Tab())


async def stored(db):
    item = await db.table("tabs").get(KEY, consistent=True)
    return item["credit"], item["total"], item["version"]


@pytest.mark.parametrize(
    ("applied", "change", "expected"),
    [
        ({"credit": 40}, Add("credit", -60), (40, 321, 2)),
        ({"credit": 40}, Set("credit", Attr("credit") - 60), (40, 321, 2)),
        ({"drinks": [1, 20, 300, 5]}, Set("drinks", Attr("drinks").append([5])), (100, 326, 2)),
        ({"drinks": [20, 300]}, Remove("drinks[0]"), (100, 320, 2)),
    ],
)
async def test_a_change_that_the_object_has_already_counts_once(autojump_clock, applied, change, expected):
    async with open_tab() as (db, tabs, tab):
        async with db.transaction() as t:
            t.update(tabs, tab.model_copy(update=applied), change)
        assert await stored(db) == expected


async def test_the_item_decides_between_a_rejection_and_a_conflict(autojump_clock):
    async with open_tab() as (db, tabs, stale):
        current = await tabs.update(stale, Add("credit", 50))
        for tab, amount, error in (stale, -120, VersionConflict), (current, -160, CannotLoad):
            with pytest.raises(error):
                async with db.transaction() as t:
                    t.update(tabs, tab, Add("credit", amount))
        assert await stored(db) == (150, 321, 2)


async def test_a_token_repeats_a_sum_whose_operand_changes_later(autojump_clock):
    async with open_tab() as (db, tabs, tab):
        for _ in range(2):
            async with db.transaction(token="once") as t:
                t.update(tabs, tab, Set("drinks", Attr("drinks").append(added := [5])))
                added.clear()
        assert await stored(db) == (100, 326, 2)
