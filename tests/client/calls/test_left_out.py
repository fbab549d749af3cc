"""A put keeps what a read of its key has left out, and no read shows a default for a stored value."""

import copy
import uuid
from dataclasses import dataclass, field, make_dataclass, replace
from datetime import datetime
from typing import Annotated, Literal

import attrs
import pydantic
import pytest

from client.recorded import Requests
from trinamo.client import (
    Add,
    Attr,
    Converter,
    Index,
    Key,
    NotAnAttribute,
    NotStored,
    Schema,
    Set,
    VersionConflict,
    connect,
)
from trinamo.client.calls import known_tables, left_out
from trinamo.client.errors import NotAuthorized, take_advice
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
def requests():
    return Requests()


@pytest.fixture
async def running(autojump_clock):
    async with cluster(nodes=1) as started, connect(started) as db:
        start = known_tables.tick()
        indexes = [Index("keys", {"depot": "S"}, "keys"), Index("whole", {"depot": "S"})]
        await db.table("cars").create({"id": "S"}, indexes=indexes)
        await db.table("cars").put(ITEM)
        known_tables.forget_since(start)
        yield started


@pytest.fixture
async def table(running, requests):
    """The table, for a process that has never seen its description."""
    async with connect(running) as db:
        yield requests.watch(db).table("cars")


@pytest.fixture
async def other(running):
    async with connect(running) as db:
        yield db.table("cars")


async def put_by(way, table, target, obj, **options):
    if way == "transaction":
        async with table.client.transaction() as t:
            t.put(target, obj, **options)
    elif way == "put":
        await target.put(obj, **options)
    else:
        await target.batch_put([obj, type(obj)(id="new", depot="east")], **options)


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
async def test_each_object_with_a_read_key_keeps_undeclared_attributes_unless_it_replaces(
    autojump_clock, table, cls, changed, is_entity, way
):
    target = table.entity(cls, key={"id": "{id}"}) if is_entity else table
    obj = changed(await target.scan(**({} if is_entity else {"into": cls})).first())
    await table.update(KEY, Set("color", "blue"))
    await put_by(way, table, target, obj)
    assert await table.get(KEY) == {**ITEM, "km": 1, "color": "blue"}
    await put_by(way, table, target, cls(id="van", depot="east"))
    assert await table.get(KEY) == {**KEY, "depot": "east", "km": 0, "color": "blue"}
    await put_by(way, table, target, cls(id="van", depot="east"), replace=True)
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


@pytest.mark.parametrize("number", [-1, 7, 499, 7000])
async def test_only_the_key_that_was_read_keeps(autojump_clock, table, number):
    cls = make_dataclass("Bay", [("row", str), ("number", int), ("is_free", bool, True)])
    await (bays := table.client.table("bays")).create({"row": "S", "number": "N"})
    keys = [("a", number), ("b", number), ("a", number - 1), ("a", number + 2**61 - 1)]
    await bays.batch_put({"row": row, "number": each, "roof": True} for row, each in keys)
    await bays.get({"row": "a", "number": number}, into=cls)
    for key in keys:
        await bays.put(cls(*key))
    assert [(item["row"], item["number"]) async for item in bays.scan() if "roof" in item] == keys[:1]


@pytest.mark.parametrize("way", ["put", "transaction"])
async def test_a_put_that_keeps_is_one_request_and_loses_no_concurrent_write(
    autojump_clock, table, other, requests, way
):
    car = await table.get(KEY, into=Car)
    requests.meanwhile.append(lambda: other.update(KEY, Set("color", "blue"), Add("trips", 1)))
    sent = await requests.of(put_by(way, table, table, replace(car, km=1)))
    assert sent == ["UpdateItem" if way == "put" else "TransactWriteItems"]
    assert await table.get(KEY) == {**ITEM, "km": 1, "color": "blue", "trips": 1}


async def test_a_put_that_keeps_has_the_options_of_each_put(autojump_clock, running, table):
    cls = make_dataclass("Stored", [("id", str), ("depot", str | None), ("km", int)])
    car = await table.get(KEY, into=cls)
    old = await table.put(replace(car, depot=None), condition=Attr("km") == 900, returning="old")
    assert (old, await table.get(KEY)) == (ITEM, {**KEY, "km": 900, "color": "red"})
    await table.delete(KEY)
    lost = running.faults.lost_answer(operation="UpdateItem", count=1)
    await table.put(car)
    assert (await table.get(KEY), lost.fired) == ({**KEY, "depot": "west", "km": 900}, 1)


@pytest.mark.parametrize(
    "fields", [[], [("note", str | None, None)], [(f"part{n}", int, n) for n in range(500)]], ids=len
)
async def test_a_class_that_no_update_can_stand_for_keeps_too(autojump_clock, table, other, requests, fields):
    car = await table.get(KEY, into=make_dataclass("Odd", [("id", str), *fields]))
    requests.meanwhile.append(lambda: other.update(KEY, Add("km", 1)))
    await table.put(car)
    assert await table.get(KEY) == {**ITEM, **vars(car), "km": 901}
    requests.meanwhile.append(lambda: other.delete(KEY))
    await table.put(car)
    assert await table.get(KEY) == vars(car)


async def test_the_key_is_learned_once_and_only_for_a_class_that_leaves_something_out(
    autojump_clock, running, table, requests
):
    covering = make_dataclass("Painted", [("color", str, "")], bases=(Car,))
    await table.put({"id": "bus", "seats": 40})
    van = Key("id") == "van"
    assert await requests.of(table.query(van, into=covering).all()) == ["Query"]
    assert await requests.of(table.put(covering("van", "west", 900, "red"))) == ["PutItem"]
    assert await requests.of(table.query(van, into=Car).all()) == ["Query", "DescribeTable"]
    async with connect(running) as db:
        requests.watch(db)
        assert await requests.of(db.table("cars").query(van, into=Car).all()) == ["Query"]
        assert await requests.of(db.table("cars").put(Car("bus", "east"))) == ["PutItem"]
        assert await requests.of(db.table("cars").put(Car("van", "east"))) == ["UpdateItem"]


async def test_without_the_key_each_item_keeps(autojump_clock, table, requests):
    requests.denied = {"DescribeTable", "GetItem"}
    await table.put({"id": "bus", "seats": 40})
    for _ in range(2):
        [car] = await table.query(Key("id") == "van", into=Car).all()
    for each in replace(car, km=1), Car("bus", "east"), Car("new", "east"):
        await table.put(each)
    assert requests.sent.count("DescribeTable") == 1
    east = {"depot": "east", "km": 0}
    items = {item.pop("id"): item async for item in table.scan()}
    assert items == {
        "van": {"depot": "west", "km": 1, "color": "red"},
        "bus": {**east, "seats": 40},
        "new": east,
    }
    with pytest.raises(NotAuthorized) as caught:
        await table.batch_put([car])
    assert "replace=True" in take_advice(caught.value)[0]


async def test_a_role_without_updates_is_told_the_remedies(autojump_clock, table, requests):
    car, requests.denied = await table.get(KEY, into=Car), {"UpdateItem"}
    with pytest.raises(NotAuthorized) as caught:
        await table.put(car)
    assert "allow UpdateItem, or pass replace=True" in take_advice(caught.value)[0]


async def test_streams_schemas_and_old_items_count_as_reads(autojump_clock, table):
    await (trucks := table.client.table("trucks")).create({"id": "S"}, stream="new")
    await trucks.batch_put({"id": name, "color": "red"} for name in ("stream", "schema", "old", "unread"))
    cls = make_dataclass("Truck", [("id", str), ("km", int, 0)])
    await trucks.put({"id": "old", "color": "red"}, returning="old", into=cls)
    Schema(cls, key={"id": "{id}"}).load({"id": "schema", "color": "red"}, plain=True)
    changes = trucks.stream(into=cls)
    await changes.begin()
    await trucks.put({"id": "stream", "color": "blue"})
    await anext(changes)
    await trucks.batch_put(cls(name) for name in ("stream", "schema", "old", "unread"))
    assert [item["id"] async for item in trucks.scan() if "color" not in item] == ["unread"]


async def test_a_new_table_begins_without_reads_but_another_one_of_its_name_clears_none(
    autojump_clock, table, requests
):
    car = await table.get(KEY, into=Car)
    async with cluster(nodes=1) as second, connect(second) as db:
        requests.watch(db)
        await db.table("cars").create({"id": "S"})
        assert await requests.of(db.table("cars").put(car)) == ["PutItem"]
    assert await requests.of(table.put(car)) == ["UpdateItem"]
    await table.drop()
    await table.create({"id": "S"})
    assert await requests.of(table.put(car)) == ["PutItem"]


async def test_the_arn_of_a_table_is_the_same_table(autojump_clock, table):
    by_arn = table.client.table((await table.describe())["TableArn"])
    await by_arn.put(await table.get(KEY, into=Car))
    assert await table.get(KEY) == ITEM


@pytest.mark.slow
async def test_beyond_the_bound_each_item_of_that_class_keeps(autojump_clock, table, requests):
    cls, small = (make_dataclass(name, [], bases=(Car,)) for name in ("Large", "Small"))
    await table.get(KEY, into=small)
    load = table._loader(cls, None)
    for count, operation in (100_000, "PutItem"), (left_out.KEYS_MAX, "UpdateItem"):
        for number in range(count):
            load({"id": {"S": f"car {number}"}, "color": {"S": "red"}})
        assert await requests.of(table.put(cls("unread", "east"))) == [operation]
    assert not any(reads.by_key for reads in left_out.reads_of(table._requests.name, cls))
    await table.put({"id": "bus", "seats": 40})
    await table.get({"id": "bus"}, into=small)
    assert await requests.of(table.put(small("unread", "east"))) == ["PutItem"]


async def test_a_member_of_a_union_takes_nothing_from_another_member(autojump_clock, table):
    draft = make_dataclass("Draft", [("id", str), ("km", int)])
    sold = make_dataclass("Sold", [("id", str), ("km", int), ("buyer", str)])
    await table.get(KEY, into=draft | sold)
    await table.update(KEY, Set("buyer", "ann"))
    await table.put(draft("van", 900))
    assert await table.get(KEY) == ITEM


async def test_a_member_of_a_union_keeps_an_attribute_that_its_own_read_has_left_out(autojump_clock, table):
    plain = make_dataclass("Plain", [("id", str), ("depot", Literal["west"])])
    painted = make_dataclass("Painted", [("id", str), ("depot", Literal["east"]), ("color", str)])
    await table.put(await table.get(KEY, into=plain | painted))
    assert await table.get(KEY) == ITEM


@dataclass
class Tire:
    place: str
    bar: int


@dataclass
class Fitted:
    id: str
    tires: list[Tire]
    spare: Tire | None
    version: int = 0


def tire(place, bar):
    return {"place": place, "bar": bar, "serial": place.upper()}


FITTED = {**KEY, "tires": [tire("right", 3), tire("left", 2)], "spare": tire("trunk", 1), "version": 0}


@pytest.mark.parametrize("way", ["put", "transaction"])
async def test_nested_attributes_follow_unchanged_objects(autojump_clock, table, other, requests, way):
    await table.put(FITTED)
    car = await table.get(KEY, into=Fitted)
    car.tires = [Tire("front", 9), *reversed(car.tires)]
    requests.meanwhile.append(lambda: other.update(KEY, Set("spare.serial", "NEW")))
    await put_by(way, table, table, car)
    tires = [{"place": "front", "bar": 9}, tire("left", 2), tire("right", 3)]
    spare = {**tire("trunk", 1), "serial": "NEW"}
    assert await table.get(KEY) == {**FITTED, "tires": tires, "spare": spare}
    await put_by(way, table, table, replace(car, tires=car.tires[2:], spare=None))
    assert await table.get(KEY) == {**FITTED, "tires": [tire("right", 3)], "spare": None}


@pytest.mark.parametrize(
    ("change", "path"),
    [
        (lambda car: setattr(car.tires[1], "bar", 5), "tires[1].bar"),
        (lambda car: setattr(car.spare, "bar", 5), "spare.bar"),
    ],
)
async def test_a_changed_nested_object_is_refused_and_its_remedy_works(autojump_clock, table, change, path):
    await table.put(FITTED)
    change(car := await table.get(KEY, into=Fitted))
    for write in table.put(car), table.batch_put([Fitted("new", [], None), car]):
        with pytest.raises(NotAnAttribute) as caught:
            await write
        assert f'Set("{path}", ...)' in str(caught.value)
    assert await table.scan().all() == [FITTED]
    assert await table.update(KEY, Set(path, 5), into=Fitted) == car
    assert str(await table.get(KEY)).count("serial") == 3


async def test_one_of_two_elements_that_look_alike_is_not_removed(autojump_clock, table):
    await table.put({**FITTED, "tires": [tire("left", 2), {**tire("left", 2), "serial": "OTHER"}]})
    car = await table.get(KEY, into=Fitted)
    with pytest.raises(NotAnAttribute, match="Remove and the position"):
        await table.put(replace(car, tires=car.tires[1:]))


async def test_an_object_that_is_moved_elsewhere_is_refused_but_a_second_one_is_added(autojump_clock, table):
    await table.put(item := {**FITTED, "spare": None})
    car = await table.get(KEY, into=Fitted)
    with pytest.raises(NotAnAttribute, match=r"Fitted\.tires\[0\]: .*To move it"):
        await table.put(replace(car, tires=car.tires[1:], spare=car.tires[0]))
    await table.put(replace(car, tires=car.tires[:1], spare=car.tires[0]))
    assert await table.get(KEY) == {
        **item,
        "tires": [tire("right", 3)],
        "spare": {"place": "right", "bar": 3},
    }


@pytest.mark.parametrize(("bar", "places"), [(9, ["left", "right"]), (0, ["left"]), (1, ["right", "left"])])
async def test_a_set_of_an_element_loses_nothing_if_the_class_rearranges_its_list(
    autojump_clock, table, bar, places
):
    @dataclass
    class Sorted(Fitted):
        def __post_init__(self):
            self.tires = sorted((each for each in self.tires if each.bar), key=lambda each: each.bar)

    await table.put({**FITTED, "tires": [tire("right", 1), tire("left", 2)]})
    await table.update(KEY, Set("tires[0].bar", bar), into=Sorted)
    assert (await table.get(KEY))["tires"] == [tire(place, 2 if place == "left" else bar) for place in places]


async def test_an_outdated_version_conflicts_although_a_nested_object_differs(autojump_clock, table):
    await table.put(FITTED)
    cars = table.entity(Fitted, key={"id": "{id}"}, version="version")
    car = await cars.get(KEY)
    await cars.update(KEY, Set("spare.bar", 2))
    with pytest.raises(VersionConflict):
        await cars.put(car)


async def test_a_lost_response_repeats_a_put_that_keeps_nested_attributes(autojump_clock, running, table):
    await table.put(FITTED)
    car = await table.get(KEY, into=Fitted)
    lost = running.faults.lost_answer(operation="UpdateItem", count=1)
    await table.put(replace(car, tires=car.tires[1:]))
    assert ((await table.get(KEY))["tires"], lost.fired) == ([tire("left", 2)], 1)


async def test_elements_continue_though_their_class_sorts_generates_and_encrypts(autojump_clock, table):
    sealed = Converter(lambda text: f"{uuid.uuid4()}:{text}", lambda stored: stored.rpartition(":")[2])

    @dataclass
    class Numbered:
        place: Annotated[str, sealed]
        bar: int
        number: uuid.UUID = field(default_factory=uuid.uuid4)

    @dataclass
    class Sorted:
        id: str
        tires: list[Numbered]

        def __post_init__(self):
            self.tires.sort(key=lambda each: each.place)

    await table.put(FITTED)
    await table.put(car := await table.get(KEY, into=Sorted))
    assert [(each["bar"], each["serial"]) for each in (await table.get(KEY))["tires"]] == [
        (2, "LEFT"),
        (3, "RIGHT"),
    ]
    assert await table.get(KEY, into=Sorted) == car


class Lock(pydantic.BaseModel):
    name: str = "door"
    code: str | None = pydantic.Field(None, exclude=True)


@dataclass
class PlainLock:
    code: Annotated[str | None, pydantic.Field(exclude=True)] = None
    name: str = "door"


@pytest.mark.parametrize("value", [None, "new"])
@pytest.mark.parametrize(
    ("hint", "wrap", "find"),
    [
        (Lock, lambda lock: lock, lambda part: part),
        (PlainLock, lambda lock: lock, lambda part: part),
        (list[Lock], lambda lock: [lock], lambda part: part[0]),
        (dict[int, Lock], lambda lock: {"7": lock}, lambda part: part[7]),
    ],
    ids=["model", "dataclass", "list", "dict"],
)
async def test_a_changed_excluded_field_is_refused_at_any_depth(
    autojump_clock, table, hint, wrap, find, value
):
    cls = pydantic.create_model("Locked", __base__=Lock, id=str, lock=hint)
    item = {**KEY, "name": "door", "code": "outer", "lock": wrap({"name": "door", "code": "inner"})}
    await table.put(item)
    await table.put(await table.get(KEY, into=cls))
    for owner in (lambda car: car), (lambda car: find(car.lock)):
        owner(car := await table.get(KEY, into=cls)).code = value
        with pytest.raises(NotAnAttribute, match=r'code: .*excluded field.*Set\(".*code", \.\.\.\)'):
            await table.put(car)
    assert await table.get(KEY) == item


async def test_an_open_class_removes_the_attributes_that_its_object_has_lost(autojump_clock, table):
    cls = pydantic.create_model("Open", __config__={"extra": "allow"}, id=str, spare=Tire)
    await table.put({**ITEM, "spare": {"place": "trunk", "bar": 1}})
    await table.put(await table.get(KEY, attributes=["id", "spare"], into=cls))
    assert ITEM.items() <= (await table.get(KEY)).items()

    cls = make_dataclass("Extra", [("id", str), ("spare", Tire), ("rest", dict)])
    await table.put({**ITEM, "spare": tire("trunk", 1)})
    cars = table.entity(cls, key={"id": "{id}"}, extra="rest")
    await cars.put(replace(await cars.get(KEY), rest={"km": 1}))
    assert await table.get(KEY) == {**KEY, "spare": tire("trunk", 1), "km": 1}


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


async def test_a_nested_computed_field_is_no_undeclared_attribute(autojump_clock, table, requests):
    class Wheel(pydantic.BaseModel):
        bar: int

        @pydantic.computed_field
        def psi(self) -> int:
            return self.bar * 14

    cls = pydantic.create_model("Wheeled", id=str, wheels=list[Wheel])
    await table.put(cls(id="van", wheels=[Wheel(bar=2)]))
    car = await table.get(KEY, into=cls)
    car.wheels[0].bar = 3
    assert await requests.of(table.put(car)) == ["PutItem"]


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
    await stops.put(stop, replace=True)
    await table.delete(key)
    assert await stops.put(replace(stop, km=1)) == await stops.scan().first()


async def test_a_scan_finds_a_key_in_another_form_without_knowing_the_table(autojump_clock, table):
    cls = make_dataclass("Stop", [("id", datetime), ("km", int, 0)])
    await table.delete(KEY)
    await table.put({"id": "2031-06-01T05:00:00+00:00"})
    with pytest.raises(ValueError, match="whose key has another form"):
        await table.put(await table.scan(into=cls).first())
