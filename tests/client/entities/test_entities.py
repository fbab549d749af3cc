"""Entities in one table: keys, indexes, queries, versions, transactions, batches and streams."""

import enum
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from typing import Annotated

import attrs
import pydantic
import pytest

from client.stage import Place, Stage, everywhere
from trinamo.client import (
    Add,
    Attr,
    CannotLoad,
    ConditionalCheckFailed,
    EpochSeconds,
    Index,
    Key,
    OutcomeUnknown,
    Raw,
    Remove,
    Set,
    Sparse,
    TransactionCanceled,
    UnknownItem,
    ValidationError,
    VersionConflict,
)

NOON = datetime(2026, 5, 4, 12, tzinfo=UTC)


@pytest.fixture
def place(thread_cluster):
    """Entities do not depend on the transport."""
    return Place("asyncio", "tcp", thread_cluster)


class State(enum.Enum):
    OPEN = "open"
    DONE = "done"


@attrs.frozen
class Member:
    name: str
    points: int = 0
    version: int = 0


@dataclass(frozen=True)
class Task:
    name: str
    project: str
    rank: Decimal
    due: datetime = NOON
    state: State = State.OPEN
    helper: str | None = None


class Board:
    async def open(self, stage: Stage) -> "Board":
        self.table = stage.db.table("board")
        indexes = [Index("open", {"opk": "S", "osk": "S"}), Index("helped", {"hpk": "S", "hsk": "S"})]
        await self.table.create({"pk": "S", "sk": "S"}, indexes=indexes, stream="new_and_old")
        self.members = self.table.entity(Member, key={"pk": "M#{name}", "sk": "MEMBER"}, version="version")
        self.tasks = self.table.entity(
            Task,
            key={"pk": "M#{name}", "sk": "TASK#{project}#{rank}"},
            indexes={
                "open": Sparse(
                    {"opk": "OPEN#{project}", "osk": "{due}"}, when=lambda state: state is State.OPEN
                ),
                "helped": {"hpk": "H#{helper}", "hsk": "{project}"},
            },
        )
        return self


def task(project="web", rank=1, **more):
    return Task("ann", project, Decimal(rank), **more)


@everywhere
async def test_queries_select_by_the_fields_of_the_sort_key(stage):
    board = await Board().open(stage)
    ranks = ["-10", "-9.5", "0", "0.25", "9", "10", "1E+30"]
    numbered = [task("ann", rank) for rank in ranks]
    others = [task("ann lee"), task("ann#1"), task("anna"), task("bob")]
    await board.tasks.batch_put([*others, *numbered])
    await board.members.put(Member("ann"))

    async def found(*conditions, **fields):
        return await board.tasks.query(*conditions, name="ann", **fields).all()

    assert await found() == [*numbered, *others]
    assert await found(project="ann", descending=True) == numbered[::-1]
    assert await found(project="ann", rank=9) == [numbered[4]]
    assert await found(Key("project").begins_with("ann")) == [*numbered, *others[:3]]
    assert await found(Key("project") > "ann") == others
    assert await found(Key("project") <= "ann") == numbered
    assert await found(Key("rank").between(-10, 0), project="ann") == numbered[:3]
    assert await found((Key("rank") > 0) & (Key("rank") < 10), Key("project") == "ann") == numbered[3:5]
    assert await found(Key("rank") > 9, Key("rank") < 0, project="ann") == []
    assert await found(filter=Attr("state") == State.DONE) == []
    for arguments, message in [
        ({"name": "ann", "rank": 1}, "needs one value for project"),
        ({"project": "web"}, "needs name for the partition key"),
        ({"name": "ann", "state": State.OPEN}, "use filter="),
    ]:
        with pytest.raises((TypeError, ValueError), match=message):
            board.tasks.query(**arguments)


@everywhere
async def test_pages_and_counts_leave_out_the_items_of_others(stage):
    board = await Board().open(stage)
    tasks = [task(rank=rank, due=NOON - timedelta(days=rank)) for rank in range(7)]
    await board.tasks.batch_put(tasks)
    for each in tasks[:4]:
        key = board.tasks.key(each)
        await board.table.put({**key, "sk": key["sk"] + "#NOTE", "opk": "OPEN#web", "osk": str(each.due)})
    for results, expected in [
        (board.tasks.query(name="ann"), tasks),
        (board.tasks.scan(), tasks),
        (board.tasks.index("open").query(project="web"), tasks[::-1]),
    ]:
        pages = [await results.page(3)]
        while pages[-1].token:
            pages.append(await results.page(3, start=pages[-1].token))
        assert [page.items for page in pages] == [expected[:3], expected[3:6], expected[6:]]
        assert (await results.count(), await results.first()) == (7, expected[0])


@everywhere
async def test_a_query_of_several_entities_reports_unknown_items(stage):
    board = await Board().open(stage)
    ann = await board.members.put(Member("ann"))
    await board.tasks.batch_put([task("app"), task("web")])
    both = board.members | board.tasks
    assert await both.query(name="ann").all() == [ann, task("app"), task("web")]
    assert await both.query(name="ann", project="web").all() == [ann, task("web")]
    assert await board.members.unknown("raise").query(name="ann").all() == [ann]

    stranger = {"pk": "M#ann", "sk": "ZEBRA"}
    await board.table.put(stranger)
    with pytest.raises(UnknownItem, match=r"ZEBRA.* is not Member or Task") as raised:
        await both.query(name="ann").all()
    assert raised.value.item == stranger
    assert await both.unknown("skip").query(name="ann").count() == 3
    assert await both.unknown("keep").query(name="ann", descending=True).first() == stranger


@pytest.mark.slow
@everywhere
async def test_an_update_keeps_the_index_keys_as_a_put_would(stage):
    board = await Board().open(stage)
    current = await board.tasks.put(task())
    later = NOON + timedelta(hours=1)
    for changes, is_open, is_helped in [
        ([Set("helper", "bob")], True, True),
        ([Set("state", State.DONE)], False, True),
        ([Set("helper", None)], False, False),
        ([Set("state", State.OPEN), Set("due", later), Set("helper", "bob")], True, True),
        ([Remove("helper")], True, False),
        ([Set("state", "open"), Set("due", NOON)], True, False),
    ]:
        current = await board.tasks.update(current, *changes)
        assert await board.tasks.index("open").query(project="web").all() == [current] * is_open
        assert await board.tasks.index("helped").query(helper="bob").all() == [current] * is_helped
        updated = await board.table.get(board.tasks.key(current))
        await board.tasks.put(current)
        assert {"helper": None, **updated} == await board.table.get(board.tasks.key(current))


@everywhere
async def test_an_update_that_would_outdate_a_key_is_rejected(stage):
    board = await Board().open(stage)
    await board.tasks.put(task())
    for change, message in [
        (Set("state", State.OPEN), r'index open, which needs due: add Set\("due", ...\)'),
        (Set("due", NOON), r'add Set\("state", ...\)'),
        (Set("helper", Attr("name")), "DynamoDB would compute helper"),
        (Set("project", "app"), "Task.project is part of the primary key"),
        (Add("rank", 1), "Task.rank is part of the primary key"),
        (Set("state", "lost"), "Task.state"),
        (Set("due", None), "Task.due cannot be None"),
        (Set("opk", "x"), "opk is derived"),
        (Set("sate", "done"), "sate is not a field of Task"),
        (Raw("REMOVE due"), "takes Set, Remove, Add and Delete"),
    ]:
        with pytest.raises(ValueError, match=message):
            await board.tasks.update(task(), change)
    with pytest.raises(ConditionalCheckFailed):
        await board.tasks.update(task("none"), Set("helper", "bob"))
    with pytest.raises(TypeError, match=r"the key of Task is \(name, project, rank\), not \(name\)"):
        await board.tasks.get(name="ann")
    assert await board.tasks.scan().all() == [task()]


@everywhere
async def test_a_write_of_an_outdated_object_conflicts(stage):
    members = (await Board().open(stage)).members
    first = await members.create(Member("ann"))
    second = await members.put(attrs.evolve(first, points=5))
    assert (first.version, second) == (1, Member("ann", 5, 2))
    for write in (
        lambda: members.put(first),
        lambda: members.update(first, Add("points", 1)),
        lambda: members.delete(first),
        lambda: members.delete(name="ann", version=1),
    ):
        with pytest.raises(VersionConflict, match=r"M#ann.* has version 2, not version 1$") as raised:
            await write()
        assert (raised.value.expected, raised.value.found, raised.value.table) == (1, 2, "board")
    with pytest.raises(VersionConflict):
        await members.put(Member("ann"))
    for write in (members.create(Member("ann")), members.put(second, condition="points > points.x")):
        with pytest.raises(ConditionalCheckFailed) as raised:
            await write
        assert not isinstance(raised.value, VersionConflict)
    with pytest.raises(ValueError, match="version is set by the entity"):
        await members.update(second, Set("version", 9))

    third = await members.update({"name": "ann"}, Add("points", 1))
    assert third == Member("ann", 6, 3)
    await members.delete(third)
    with pytest.raises(VersionConflict, match="does not exist"):
        await members.put(third)
    assert await members.update({"name": "bob"}, Add("points", 2), upsert=True) == Member("bob", 2, 1)


@everywhere
async def test_a_lost_response_is_not_reported_as_a_conflict(stage):
    members = (await Board().open(stage)).members
    ann = await members.create(Member("ann"))
    await stage.fault("lost_answer", operation="PutItem", count=1)
    with pytest.raises(OutcomeUnknown):
        await members.put(ann)
    with pytest.raises(VersionConflict, match="an earlier attempt may have succeeded"):
        await members.put(ann)
    fault = await stage.fault("lost_answer", operation="TransactWriteItems", count=1)
    async with stage.db.transaction() as t:
        stored = t.put(members, Member("ann", 7, 2))
    assert fault.fired == 1
    assert await members.get(name="ann") == stored == Member("ann", 7, 3)


@everywhere
async def test_a_transaction_checks_versions_and_reads_objects(stage):
    board = await Board().open(stage)
    members, tasks = board.members, board.tasks
    async with stage.db.transaction() as t:
        ann = t.create(members, Member("ann"))
        t.put(tasks, task())
    async with stage.db.transaction() as t:
        t.update(members, ann, Add("points", 1))
        t.update(tasks, task(), Set("helper", "bob"))

    async def with_outdated(write):
        async with stage.db.transaction() as t:
            t.delete(tasks, task())
            write(t)

    for write in (
        lambda t: t.put(members, ann),
        lambda t: t.update(members, ann, Add("points", 1)),
        lambda t: t.delete(members, ann),
        lambda t: t.check(members, ann),
    ):
        with pytest.raises(VersionConflict, match="has version 2, not version 1") as raised:
            await with_outdated(write)
        assert isinstance(raised.value, TransactionCanceled)
        assert [type(reason) for reason in raised.value.reasons] == [type(None), VersionConflict]
    with pytest.raises(TransactionCanceled) as raised:
        await with_outdated(lambda t: t.check(members, {"name": "nobody"}))
    assert not isinstance(raised.value, VersionConflict)
    found = await stage.db.transact_get((members, {"name": "ann"}), (tasks, task()), (tasks, task("none")))
    assert found == (Member("ann", 1, 2), task(helper="bob"), None)


@everywhere
async def test_a_batch_skips_the_check_of_versions_only_on_request(stage):
    members = (await Board().open(stage)).members
    many = [Member(f"m{number:02}") for number in range(30)]
    for write in (members.batch_put, members.batch_delete):
        with pytest.raises(ValueError, match="a batch cannot check the version of Member"):
            await write(many)
    await members.batch_put(many, unchecked=True)
    await members.batch_delete(many[1:], unchecked=True)
    assert await members.batch_get([{"name": "m00"}, many[1]]) == [Member("m00", 0, 1)]


@everywhere
async def test_a_stream_has_the_changes_of_its_entities(stage):
    board = await Board().open(stage)
    ann = await board.members.put(Member("ann"))
    await board.tasks.put(task())
    await board.table.put({"pk": "M#ann", "sk": "ZEBRA"})
    await board.tasks.delete(task())
    stream = board.tasks.stream(start="oldest", poll_s=0.01)
    assert (await anext(stream)).new == task()
    removal = await anext(board.tasks.stream(start=stream.checkpoint, poll_s=0.01))
    assert (removal.kind, removal.old, removal.new) == ("remove", task(), None)

    both = (board.members | board.tasks).stream(start="oldest", poll_s=0.01)
    assert [(await anext(both)).new for _ in range(2)] == [ann, task()]
    with pytest.raises(UnknownItem):
        await anext(both)
    assert both.skip().key["sk"] == "ZEBRA"
    assert (await anext(both)).old == task()


@everywhere
async def test_items_with_keys_that_were_written_by_hand_are_objects(stage):
    @dataclass
    class Invoice:
        customer: int
        number: int

    board = await Board().open(stage)
    await board.table.put({"pk": "M#Ann Lee", "sk": "MEMBER", "points": 3})
    ann = await board.members.get(name="Ann Lee")
    assert ann == Member("Ann Lee", 3, 0)
    assert (await board.members.put(ann)).version == 1
    assert await board.table.scan().count() == 1

    await board.table.put({"pk": "C#7", "sk": "INVOICE#0042"})
    unpadded = board.table.entity(Invoice, key={"pk": "C#{customer}", "sk": "INVOICE#{number}"})
    with pytest.raises(CannotLoad, match=r"INVOICE#0042.* gives 'INVOICE#502_42'.* :06d"):
        await unpadded.query(customer=7).all()
    invoices = board.table.entity(Invoice, key={"pk": "C#{customer}", "sk": "INVOICE#{number:04d}"})
    assert await invoices.query(Key("number") > 9, customer=7).all() == [Invoice(7, 42)]


@everywhere
async def test_entities_with_the_same_keys_need_tags(stage):
    @dataclass
    class Cat:
        id: str
        age: int = 1

    @dataclass
    class Dog:
        id: str

    table = stage.db.table("pets")
    await table.create({"id": "S"})
    cats = table.entity(Cat, key={"id": "{id}"}, tag={"type": "cat"})
    with pytest.raises(ValueError, match="Dog and Cat can have the same key"):
        table.entity(Dog, key={"id": "{id}"})
    dogs = table.entity(Dog, key={"id": "{id}"}, tag={"type": "dog"})
    await dogs.put(Dog("rex#1"))
    assert await table.get({"id": "rex#1"}) == {"id": "rex#1", "type": "dog"}
    assert (await cats.get(id="rex#1"), await cats.scan().all()) == (None, [])
    for write in (
        cats.put(Cat("rex#1")),
        cats.delete(id="rex#1"),
        cats.update({"id": "rex#1"}, Set("age", 2)),
    ):
        with pytest.raises(ConditionalCheckFailed):
            await write
    assert await (cats | dogs).scan().all() == [Dog("rex#1")]


@everywhere
async def test_fields_can_be_keys_themselves_under_their_aliases(stage):
    class Reading(pydantic.BaseModel):
        sensor: str = pydantic.Field(alias="Sensor")
        at: Annotated[datetime, EpochSeconds]
        seen: datetime = NOON
        alarm: int | None = pydantic.Field(None, alias="Alarm")
        revision: int = pydantic.Field(0, alias="Rev")

    table = stage.db.table("readings")
    indexes = [Index("alarms", {"Alarm": "N", "gsk": "S"})]
    await table.create({"pk": "S", "at": "N"}, indexes=indexes)
    readings = table.entity(
        Reading,
        key={"pk": "{sensor}#{at:%Y-%m-%d}", "at": "{at}"},
        indexes={"alarms": {"Alarm": "{alarm}", "gsk": "{seen}"}},
        version="revision",
    )
    stored = [await readings.put(Reading(Sensor="s", at=NOON + timedelta(hours=hour))) for hour in range(3)]
    day = readings.query(sensor="s", at=NOON)
    assert await day.all() == stored
    hours = (Key("at") > NOON) & (Key("at") < stored[2].at)
    assert await readings.query(hours, sensor="s", at=NOON).all() == [stored[1]]

    late = await readings.update(stored[0], Set("Alarm", 3), Set("seen", NOON + timedelta(microseconds=5)))
    early = await readings.update(stored[1], Set("Alarm", 3), Set("seen", NOON))
    assert await readings.index("alarms").query(alarm=3).all() == [early, late]
    assert (await readings.update(late, Set("Alarm", None))).revision == 3
    assert await readings.index("alarms").query(alarm=3).all() == [early]


@everywhere
async def test_an_index_without_all_fields_is_read_only_on_request(stage):
    table = stage.db.table("board")
    await table.create({"pk": "S"}, indexes=[Index("ranking", {"gpk": "S", "score": "N"}, "keys")])
    ranking = {"gpk": "ALL", "score": "{points:native}"}
    members = table.entity(Member, key={"pk": "M#{name}"}, indexes={"ranking": ranking}, version="version")
    for name, points in {"ann": 10, "bob": 9, "cy": -1}.items():
        await members.put(Member(name, points))
    with pytest.raises(ValidationError, match="ALL_ATTRIBUTES"):
        await members.index("ranking").query().all()
    found = members.index("ranking", partial=True).query(Key("points") > -1)
    assert await found.all() == [Member("bob", 9), Member("ann", 10)]
    with pytest.raises(ValueError, match="DynamoDB would compute points"):
        await members.update({"name": "ann"}, Add("points", 1))


@everywhere
async def test_an_update_cannot_leave_an_object_without_a_required_field(stage):
    tasks = stage.db.table("board").entity(Task, key={"pk": "{name}", "sk": "{project}"})
    key = {"name": "ann", "project": "web"}
    with pytest.raises(ValueError, match=r'a new Task needs rank: add Set\("rank"'):
        await tasks.update(key, Set("helper", "bob"), upsert=True)
    with pytest.raises(ValueError, match="rank has no default"):
        await tasks.update(key, Remove("rank"))


@everywhere
async def test_a_declaration_that_cannot_work_is_rejected(stage):
    table, key = stage.db.table("board"), {"pk": "{name}", "sk": "X"}
    for options, message in [
        ({"key": {"name": "M#{name}"}}, "would replace the field name"),
        ({"key": key, "version": "edition"}, "the version edition is not a field"),
        ({"key": key, "indexes": {"i": {"pk": "{points}"}}}, "two templates for pk"),
        ({"key": key, "indexes": {"i": Sparse({"g": "X"}, when=lambda member: True)}}, "member is not"),
        ({"key": key, "indexes": {"i": Sparse({"sk": "X"}, when=lambda points: True)}}, "can be left out"),
        (
            {"key": {"pk": "{points}", "sk": "X"}, "indexes": {"i": {"sk": "X", "pk": "{points}"}}},
            "points:sorted",
        ),
    ]:
        with pytest.raises(ValueError, match=message):
            table.entity(Member, **options)
    with pytest.raises(TypeError, match="stores Member, not Task"):
        await table.entity(Member, key=key).put(replace(task(), name="bob"))
