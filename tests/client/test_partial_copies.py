"""Python shares small integers, so such a key does not show which read an object was copied from."""

from dataclasses import dataclass, replace

import pytest

import trinamo.testing
from trinamo.client import Index, PartialObject, connect
from trinamo.client.codec import losses


@dataclass
class Crate:
    id: int
    depot: str
    grams: int = 0


async def test_a_whole_read_does_not_hide_a_copy_of_a_partial_object(autojump_clock, caplog):
    losses.report.cache_clear()
    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as db:
        table = db.table("crates")
        await table.create({"id": "N"}, indexes=[Index("depots", {"depot": "S"}, "keys")])
        crates = table.entity(Crate, key={"id": "{id}"}, indexes={"depots": {"depot": "{depot}"}})
        await crates.put(Crate(1, "north", 900))
        [partial] = await crates.index("depots", partial=True).query(depot="north").all()
        whole = await crates.get(id=1, consistent=True)
        with pytest.raises(PartialObject):
            await crates.put(replace(partial))
        await crates.put(replace(whole, grams=0))
        await crates.put(replace(whole, depot="south"))
        assert "partial index" not in caplog.text
        await crates.put(replace(partial, depot="south"))  # nothing tells which object this is a copy of
        assert "default of Crate.grams" in caplog.text


@pytest.mark.parametrize("number", [7, 7000])
async def test_a_new_object_with_the_key_of_a_partial_one_replaces_its_item(autojump_clock, caplog, number):
    losses.report.cache_clear()
    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as db:
        table = db.table("crates")
        await table.create({"id": "N"}, indexes=[Index("depots", {"depot": "S"}, "keys")])
        crates = table.entity(Crate, key={"id": "{id}"}, indexes={"depots": {"depot": "{depot}"}})
        await crates.put(Crate(number, "north", 900))
        [partial] = await crates.index("depots", partial=True).query(depot="north").all()
        await crates.put(Crate(partial.id, "north"))
        assert await crates.get(id=number, consistent=True) == Crate(number, "north")
        assert "default of Crate.grams" in caplog.text
