"""A put of an object that was read erases nothing that the read left out, and no read shows a default for a stored value."""

import copy
import gc
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Annotated

import attrs
import pydantic
import pytest

from trinamo.client import Attr, Index, Key, NotAnAttribute, NotStored, Set, connect
from trinamo.client.calls import origins
from trinamo.testing import cluster

KEY = {"id": "van"}
ITEM = {**KEY, "depot": "west", "km": 900, "color": "red"}


@dataclass
class Car:
    id: str
    depot: str = ""
    km: int = 0


@attrs.frozen
class Slotted:
    id: str
    depot: str = ""
    km: int = 0


class Modeled(pydantic.BaseModel):
    id: str
    depot: str = ""
    km: int = 0


@dataclass
class Parked:
    id: str
    depot: str


@pytest.fixture
async def running(autojump_clock):
    async with cluster(nodes=1) as started, connect(started) as db:
        indexes = [Index("keys", {"depot": "S"}, "keys"), Index("whole", {"depot": "S"})]
        await db.table("cars").create({"id": "S"}, indexes=indexes)
        await db.table("cars").put(ITEM)
        yield started


@pytest.fixture
async def table(running):
    """The table, for a client that has never seen its description."""
    async with connect(running) as db:
        yield db.table("cars")


async def put_by(way, table, target, obj):
    if way == "transaction":
        async with table.client.transaction() as t:
            t.put(target, obj)
    else:
        await (
            target.put(obj) if way == "put" else target.batch_put([obj, type(obj)(id="new", depot="east")])
        )


@pytest.mark.parametrize("way", ["put", "batch", "transaction"])
@pytest.mark.parametrize("is_entity", [False, True])
@pytest.mark.parametrize(
    ("cls", "changed"),
    [
        (Car, lambda it: replace(it, km=1)),
        pytest.param(Slotted, lambda it: attrs.evolve(it, km=1), marks=pytest.mark.slow),
        pytest.param(Modeled, lambda it: it.model_copy(update={"km": 1}, deep=True), marks=pytest.mark.slow),
    ],
)
async def test_a_copy_keeps_undeclared_attributes_and_a_new_object_replaces_them(
    autojump_clock, table, cls, changed, is_entity, way
):
    target = table.entity(cls, key={"id": "{id}"}) if is_entity else table
    obj = changed(await target.scan(**({} if is_entity else {"into": cls})).first())
    await table.update(KEY, Set("color", "blue"))
    await put_by(way, table, target, obj)
    assert await table.get(KEY) == {**ITEM, "km": 1, "color": "blue"}
    await put_by(way, table, target, cls(id="van", depot="east"))
    assert await table.get(KEY) == {**KEY, "depot": "east", "km": 0}


async def test_an_object_keeps_them_through_several_puts_and_clients(autojump_clock, running, table):
    cars = table.entity(Car, key={"id": "{id}"})
    car = await cars.put(await cars.put(await cars.get(KEY)))
    async with connect(running) as other:
        await other.table("cars").put(copy.deepcopy(car))
    assert await table.get(KEY) == ITEM


async def test_a_copy_with_another_key_takes_nothing_along(autojump_clock, table):
    await table.put(replace(await table.get(KEY, into=Car), id="bus"))
    assert await table.get({"id": "bus"}) == {"id": "bus", "depot": "west", "km": 900}


async def test_a_small_number_as_the_key_still_marks_its_object(autojump_clock, table):
    @dataclass
    class Bay:
        number: int
        is_free: bool = True

    await (bays := table.client.table("bays")).create({"number": "N"})
    await bays.put({"number": 3, "roof": True})
    await bays.put(replace(await bays.get({"number": 3}, into=Bay), is_free=False))
    assert await bays.get({"number": 3}) == {"number": 3, "is_free": False, "roof": True}


async def test_nested_attributes_follow_their_elements(autojump_clock, table):
    @dataclass
    class Tire:
        place: str
        bar: int

    @dataclass
    class Fitted:
        id: str
        tires: list[Tire]
        spare: Tire

    def tire(place, bar):
        return {"place": place, "bar": bar, "serial": place.upper()}

    await table.put(
        {**KEY, "tires": [tire("left", 2), tire("right", 3), tire("rear", 4)], "spare": tire("trunk", 1)}
    )
    car = await table.get(KEY, into=Fitted)
    car.tires = [Tire("front", 9), car.tires[2], replace(car.tires[1], bar=5)]
    car.spare.bar = 6
    await table.put(car)
    tires = [{"place": "front", "bar": 9}, tire("rear", 4), tire("right", 5)]
    assert await table.get(KEY) == {**KEY, "tires": tires, "spare": tire("trunk", 6)}

    car = copy.deepcopy(await table.get(KEY, into=Fitted))
    car.tires, car.spare = [Tire("top", 4), replace(car.tires[1], bar=8)], Tire("roof", 6)
    await table.put(car)
    tires, spare = [{"place": "top", "bar": 4}, tire("rear", 8)], {"place": "roof", "bar": 6}
    assert await table.get(KEY) == {**KEY, "tires": tires, "spare": spare}


async def test_only_what_the_class_does_not_decide_is_kept(autojump_clock, table):
    class Rented(pydantic.BaseModel):
        id: str
        tags: set[str] = set()
        place: str = pydantic.Field(validation_alias=pydantic.AliasChoices("place", "depot"))
        color: str = pydantic.Field("", exclude=True)
        miles: int = 0
        age: Annotated[int, NotStored] = 0

        @pydantic.model_validator(mode="before")
        @classmethod
        def migrate(cls, item):
            return {**item, "miles": item["km"] // 2} if "km" in item else item

    await table.put({**ITEM, "tags": {"dirty"}, "age": 4, "owner": None})
    car = await table.get(KEY, into=Rented)
    await table.put(car.model_copy(update={"tags": set(), "miles": 7}))
    assert await table.get(KEY) == {**KEY, "place": "west", "color": "red", "miles": 7, "owner": None}
    with pytest.raises(NotAnAttribute, match=r"Rented\.color: .*Set"):
        await table.put(car.model_copy(update={"color": "green"}))
    assert (await table.update(KEY, Set("color", "green"), into=Rented)).color == "green"


async def test_a_whole_object_costs_no_read(autojump_clock, running, table):
    class Keyed(Modeled):
        color: str

        @pydantic.model_serializer(mode="wrap")
        def with_label(self, handler):
            return {**handler(self), "label": self.color.upper()}

    await table.put(await table.get(KEY, into=Keyed))
    car = await table.get(KEY, into=Keyed)
    fault = running.faults.throttle(operation="GetItem")
    await table.put(car)
    assert fault.fired == 0


async def test_the_marks_of_dropped_objects_are_forgotten(autojump_clock, table):
    load = table._loader(Car, None)
    kept = await table.get(KEY, into=Car)
    gc.collect()
    for number in range(20_000):
        load({"id": {"S": f"car {number}"}, "color": {"S": "red"}})
    assert len(origins._OWN_VALUES.by_id) < 5_000
    await table.put(kept)
    assert await table.get(KEY) == ITEM


async def test_a_read_that_lacks_a_field_is_rejected(autojump_clock, table):
    with pytest.raises(ValueError, match=r"attributes= does not return Car\.km"):
        await table.get(KEY, attributes=["id", "depot"], into=Car)
    for read in (
        table.query(Key("depot") == "west", index="keys", into=Car),
        table.scan(index="keys", into=Car),
    ):
        with pytest.raises(ValueError, match=r"the index keys does not return Car\.km.*Read dicts"):
            await read.all()
        assert await read.count() == 1
    assert await table.scan(index="whole", into=Car).all() == [Car("van", "west", 900)]


@pytest.mark.parametrize("part", [{"index": "keys"}, {"attributes": ["id", "depot"]}])
async def test_a_class_of_the_returned_fields_reads_them_and_erases_no_other(autojump_clock, table, part):
    [parked] = await table.scan(into=Parked, filter=Attr("depot") == "west", **part).all()
    await table.put(replace(parked, depot="east"))
    assert await table.get(KEY) == {**ITEM, "depot": "east"}


async def test_a_projection_may_name_each_field_of_a_nested_class(autojump_clock, table):
    @dataclass
    class Trip:
        id: str
        start: Parked
        stops: list[str] = field(default_factory=list)

    await table.put(Trip("van", Parked("a", "b"), ["c", "d"]))
    paths = ["id", "start.id", "start.depot", "stops"]
    assert (await table.get(KEY, attributes=paths, into=Trip)).stops == ["c", "d"]
    for wrong in [*paths[:2], "stops"], [*paths[:3], "stops[0]"]:
        with pytest.raises(ValueError, match="does not return"):
            await table.get(KEY, attributes=wrong, into=Trip)


async def test_an_object_whose_key_has_another_form_is_read_but_not_written(autojump_clock, table):
    @dataclass
    class Stop:
        id: datetime
        km: int = 0

    key = {"id": "2031-06-01T05:00:00+00:00"}
    await table.delete(KEY)
    await table.put(key)
    stops = table.entity(Stop, key={"id": "{id}"})
    [stop] = await stops.scan().all()
    for write in (
        lambda: stops.put(replace(stop, km=1)),
        lambda: stops.delete(stop),
        lambda: stops.update(stop, Set("km", 1), upsert=True),
        lambda: stops.batch_delete([stop]),
    ):
        with pytest.raises(ValueError, match="whose key has another form"):
            await write()
    with pytest.raises(ValueError, match="whose key has another form"):
        await table.put(await table.get(key, into=Stop))
    assert await table.scan().all() == [key]
