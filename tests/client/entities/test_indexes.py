"""Entities in GSIs that project only keys, or that have several key attributes."""

import itertools
from dataclasses import dataclass, make_dataclass, replace

import pytest

from client.stage import Place, everywhere
from trinamo.client import Attr, Index, Key, PartialObject, Set, ValidationError


@pytest.fixture
def place(thread_cluster):
    return Place("asyncio", "tcp", thread_cluster)


@dataclass
class Parcel:
    id: str
    depot: str
    grams: int = 0


async def parcels_of(stage, cls=Parcel, **more):
    table = stage.db.table("post")
    await table.create({"pk": "S"}, indexes=[Index("depots", {"gpk": "S", "gsk": "S"}, "keys")])
    return table.entity(
        cls, key={"pk": "P#{id}"}, indexes={"depots": {"gpk": "{depot}", "gsk": "{id}"}}, **more
    )


@pytest.mark.parametrize("slots", [False, True])
@pytest.mark.parametrize("way", ["put", "batch", "transaction"])
def test_a_put_of_a_partial_object_erases_nothing(place, slots, way):
    cls = make_dataclass("Parcel", [("id", str), ("depot", str), ("grams", int, 0)], slots=slots)

    async def scenario(stage):
        async def put(obj):
            if way == "transaction":
                async with stage.db.transaction() as t:
                    t.put(parcels, obj)
            else:
                await (parcels.put(obj) if way == "put" else parcels.batch_put([obj]))

        parcels = await parcels_of(stage, cls)
        await parcels.batch_put([cls("heavy", "north", 900), cls("light", "north")])
        heavy, light = await parcels.index("depots", partial=True).query(depot="north").all()
        for obj in heavy, replace(heavy, depot="south"), replace(heavy, grams=heavy.grams + 5):
            with pytest.raises(PartialObject, match="erase its stored grams"):
                await put(obj)
            assert await parcels.get(heavy) == cls("heavy", "north", 900)
        # These lose nothing, or replace the item on purpose.
        whole = await parcels.get(heavy)
        for obj in light, replace(whole, grams=0), cls("heavy", "west"):
            await put(obj)
            assert await parcels.get(obj) == obj

    place.run(scenario)


@pytest.mark.slow
@everywhere
async def test_a_keys_only_index_gives_whole_objects_in_its_order(stage):
    parcels = await parcels_of(stage, tag={"type": "parcel"})
    written = [Parcel(f"{n:03}", "north", n) for n in range(105)]
    await parcels.batch_put(written, unchecked=True)
    await stage.db.table("post").put({"pk": "P#001x", "gpk": "north", "gsk": "001x", "type": "letter"})
    index = parcels.index("depots", fetch=True)
    assert await index.query(depot="north", descending=True).all() == written[::-1]
    first = await index.query(depot="north").page(3)
    second = await index.query(depot="north").page(3, start=first.token)
    assert first.items + second.items == written[:6]
    assert await index.scan(filter=Attr("gsk") == "007").all() == [written[7]]
    for read in index.scan(filter=Attr("grams") > 3), index.query(depot="north", filter=Attr("grams") > 3):
        with pytest.raises(ValidationError, match="project"):
            await read.all()


@everywhere
async def test_a_fetch_leaves_out_what_a_lagging_index_still_has(stage):
    parcels = await parcels_of(stage)
    gone, moved, kept = written = [Parcel(name, "north", 1) for name in "abc"]
    await parcels.batch_put(written)
    await stage.fault("index_lag", table="post", lag_ms=60_000)
    await parcels.delete(gone)
    await parcels.update(moved, Set("depot", "south"))
    assert await parcels.index("depots", partial=True).query(depot="north").count() == 3
    assert await parcels.index("depots", fetch=True).query(depot="north").all() == [kept]


@dataclass
class Match:
    id: int
    cup: str
    year: int
    round: int
    court: str | None


@everywhere
async def test_a_gsi_has_several_key_attributes(stage):
    table = stage.db.table("cups")
    await table.create(
        {"pk": "S"}, indexes=[Index("plan", ({"cup": "S", "year": "N"}, {"round": "N", "at": "S"}))]
    )
    key = ({"cup": "{cup}", "year": "{year}"}, {"round": "{round}", "at": "COURT#{court}"})
    matches = table.entity(Match, key={"pk": "M#{id}"}, indexes={"plan": key})
    values = itertools.product((2025, 2026), (0, 2, 10), "ab")
    written = [Match(n, "open", *each) for n, each in enumerate(values)]
    await matches.batch_put([*written, Match(99, "open", 2025, 0, None)])

    def query(*conditions, **fields):
        return matches.index("plan").query(*conditions, cup="open", year=2025, **fields)

    assert await query(page_size=2).all() == written[:6]
    assert await query(round=0).all() == written[:2]
    assert await query(Key("round") > 0).all() == written[2:6]
    assert await query(Key("court") > "a", round=2).all() == [written[3]]
    moved = await matches.update(
        written[0], Set("court", "z"), Set("round", 2), Set("cup", "open"), Set("year", 2025)
    )
    page = await query(round=2, court="z").page(5)
    assert (page.items, page.scanned) == ([moved], 1)
    assert await matches.verify()
    with pytest.raises(ValueError, match="by court needs one value for"):
        query(court="a")
    with pytest.raises(TypeError, match="needs year"):
        matches.index("plan").query(cup="open")
