"""Entities lose nothing in silence: defaults in updates, subclasses, bounds on times, and a class with two keys."""

import itertools
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, timedelta

import pytest

from client.stage import Place, everywhere
from trinamo.client import Add, Attr, Index, Key, Remove, Set

NOON = datetime(2026, 5, 4, 12, tzinfo=UTC)
SERIALS = itertools.count(1)


@pytest.fixture
def place(thread_cluster):
    """Entities do not depend on the transport."""
    return Place("asyncio", "tcp", thread_cluster)


@dataclass
class Card:
    owner: str
    plan: str = "free"
    credits: int = 100
    serial: int = field(default_factory=lambda: next(SERIALS))
    note: str | None = None
    tags: set[str] = field(default_factory=set)


@dataclass
class Visit:
    owner: str
    at: datetime
    day: date = NOON.date()


async def club(stage):
    table = stage.db.table("club")
    await table.create({"pk": "S", "sk": "S"}, indexes=[Index("plans", {"plan": "S"})])
    cards = table.entity(Card, key={"pk": "{owner}", "sk": "CARD"}, indexes={"plans": {"plan": "{plan}"}})
    return table, cards


async def owners(cards, plan):
    """Return the owners with a plan, by the attribute that is the key of the index."""
    return [card.owner for card in await cards.scan(filter=Attr("plan") == plan, consistent=True).all()]


@everywhere
async def test_an_upsert_stores_the_defaults_that_it_returns(stage):
    _, cards = await club(stage)
    card = await cards.update({"owner": "ann"}, Set("note", "new"), upsert=True)
    assert await cards.get(card, consistent=True) == card
    assert await owners(cards, "free") == ["ann"]
    paid = await cards.update(card, Set("plan", "paid"))
    assert await cards.update(card, Set("note", "new"), upsert=True) == paid


@everywhere
async def test_add_begins_at_the_default_of_a_missing_attribute(stage):
    table, cards = await club(stage)
    await table.put({"pk": "bob", "sk": "CARD"})  # from before the class had credits
    assert (await cards.update({"owner": "bob"}, Add("credits", -1))).credits == 99
    assert (await cards.update({"owner": "bob"}, Add("credits", -1))).credits == 98
    assert (await cards.update({"owner": "ann"}, Add("credits", 5), upsert=True)).credits == 105


@everywhere
async def test_a_removed_field_has_its_default_in_indexes_and_in_every_read(stage):
    _, cards = await club(stage)
    card = await cards.put(Card("ann", "paid", note="x", tags={"a"}))
    card = await cards.update(card, Remove("plan", "serial", "note", "tags"))
    assert card == Card("ann", serial=card.serial) == await cards.get(card, consistent=True)
    assert await owners(cards, "free") == ["ann"]


@everywhere
async def test_an_object_of_a_subclass_with_more_fields_is_rejected(stage):
    @dataclass
    class GoldCard(Card):
        lounge: str = "A"

    class PrintedCard(Card):
        pass

    _, cards = await club(stage)
    with pytest.raises(TypeError, match=r"would lose GoldCard\.lounge"):
        await cards.put(GoldCard("ann"))
    assert await cards.put(PrintedCard("ann", serial=1)) == Card("ann", serial=1)


@everywhere
async def test_a_key_takes_no_date_for_a_datetime_and_no_datetime_for_a_date(stage):
    table, _ = await club(stage)
    visits = table.entity(Visit, key={"pk": "{owner}", "sk": "V#{day}#{at}"})
    day = NOON.date()
    with pytest.raises(TypeError, match=r"at is a datetime.*2026-05-04 is a date"):
        visits.query(Key("at").between(day, day), owner="ann", day=day)
    with pytest.raises(TypeError, match=r"day is a date.* is a datetime"):
        visits.query(Key("day") >= NOON, owner="ann")


@everywhere
async def test_bounds_are_exact_although_a_time_format_drops_the_time_of_day(stage):
    table, _ = await club(stage)
    visits = table.entity(Visit, key={"pk": "V", "sk": "{at:%Y-%m-%d}#{owner}"})
    hours = {"a": -24, "b": -1, "c": 0, "d": 1, "e": 24}
    await visits.batch_put(Visit(owner, NOON + timedelta(hours=hour)) for owner, hour in hours.items())
    at = Key("at")
    for bound, expected in [
        (at > NOON, "de"),
        (at >= NOON, "cde"),
        (at < NOON, "ab"),
        (at <= NOON, "abc"),
        (at > NOON.date(), "e"),
        (at.between(NOON.date(), NOON.date()), "bcd"),
    ]:
        assert "".join(visit.owner for visit in await visits.query(bound, consistent=True).all()) == expected
    await table.put({"pk": "V", "sk": "2026-05-04#f"})  # only the key has its time, which is midnight
    assert [visit.owner for visit in await visits.query(at < NOON, consistent=True).all()] == list("abf")


@pytest.mark.parametrize("style", ["%d/%m/%Y", "%Y-%b", "%Y-%m-%d %I:%M", "%Y-%d"])
def test_a_time_format_that_does_not_sort_takes_no_bounds(place, style):
    async def scenario(stage):
        visits = stage.db.table("club").entity(Visit, key={"pk": "{owner}", "sk": f"{{at:{style}}}"})
        with pytest.raises(ValueError, match="do not sort by at"):
            visits.query(Key("at") >= NOON, owner="ann")

    place.run(scenario)


@everywhere
async def test_a_class_may_have_two_entities(stage):
    table, cards = await club(stage)
    table.entity(Card, key={"pk": "{owner}", "sk": "FORMER"})
    with pytest.raises(ValueError, match="Visit and Card can have the same key"):
        table.entity(Visit, key={"pk": "{owner}", "sk": "CARD"})
    again = table.entity(Card, key={"pk": "{owner}", "sk": "CARD"})  # as when a notebook's cell runs again
    assert await cards.put(Card("ann")) == await again.get(owner="ann", consistent=True)


@everywhere
async def test_an_upsert_writes_index_keys_that_come_from_the_primary_key(stage):
    table, _ = await club(stage)
    indexes = {"plans": {"plan": "OF#{owner}"}}
    visits = table.entity(Visit, key={"pk": "{owner}", "sk": "LAST"}, indexes=indexes)
    visit = await visits.update({"owner": "ann"}, Set("at", NOON), upsert=True)
    assert (await table.get(visits.key(visit), consistent=True))["plan"] == "OF#ann"


@everywhere
async def test_an_upsert_leaves_a_computed_field_to_the_constructor(stage):
    @dataclass
    class Bill:
        owner: str
        net: int
        gross: int = field(init=False, default=0)

        def __post_init__(self):
            self.gross = self.net * 2

    table, _ = await club(stage)
    bills = table.entity(Bill, key={"pk": "{owner}", "sk": "BILL"})
    assert (await bills.update({"owner": "ann"}, Set("net", 4), upsert=True)).gross == 8


@everywhere
async def test_batches_and_streams_leave_out_an_item_with_another_tag(stage):
    table = stage.db.table("club")
    await table.create({"pk": "S"}, stream="new_and_old")
    cards = table.entity(Card, key={"pk": "{owner}"}, tag={"type": "card"})
    visits = table.entity(Visit, key={"pk": "{owner}"}, tag={"type": "visit"})
    card = await cards.put(Card("ann"))
    await visits.batch_put([Visit("ann", NOON)], unchecked=True)
    assert await cards.batch_get([card], consistent=True) == []
    stream = cards.stream(start="oldest", poll_s=0.01)
    changes = [await anext(stream), await anext(stream)]
    assert [(change.old, change.new) for change in changes] == [(None, card), (card, None)]
