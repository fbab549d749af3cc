"""The changes that led to one checkpoint of a test run, applied to another checkpoint."""

import random

import pytest

from dynamodb.support.backing_up import ALL, defined, keys
from server.runs import STREAM, in_sandbox, item, running, table
from trinamo.partition.reads import changed_keys
from trinamo.server.init.source import Source
from trinamo.server.init.tables import InitialTable

EAST, WEST = "us-east-1", "us-west-2"
PLACES = [(EAST, "tab"), (WEST, "tab"), (EAST, "streamed")]
INDEX = {"IndexName": "by-v", "KeySchema": keys("v"), "Projection": ALL}
REPLICA = {"TableName": "tab", "ReplicaUpdates": [{"Create": {"RegionName": WEST}}]}


def performed(steps, base):
    """The model: the same steps on other tables. A write keeps its table, and an existing table is not created again."""
    tables = {place: dict(items) for place, items in base.items()}
    for place, step in steps:
        if step == "drop":
            tables.pop(place, None)
        else:
            tables.setdefault(place, {}).update({} if step == "create" else [step])
    return {place: {pk: v for pk, v in items.items() if v is not None} for place, items in tables.items()}


async def write_randomly(rng, user, tables):
    steps = []
    for _ in range(rng.randint(1, 5)):
        region, name = place = rng.choice(PLACES)
        there, present = user.at(region=region), performed(steps, tables)
        is_new = (
            place,
            "create",
        ) in steps  # a table that comes and goes between two checkpoints leaves no trace
        if place in present and not is_new and rng.random() < 0.15:
            await there.DeleteTable(TableName=name)
            steps.append((place, "drop"))
            if rng.random() < 0.5:
                continue
        if place not in performed(steps, tables):
            await there.create(name, **(STREAM if name == "streamed" else {}))
            steps.append((place, "create"))
        pk, value = rng.choice("abcd"), rng.choice(["x", "x", "y", None])
        # Deleting an item that is not there changes nothing, so it is no change of other tables either.
        is_inherited = pk in tables.get(place, ()) and (place, "drop") not in steps
        if value is not None or is_inherited:
            await there.write(name, **{pk: value})
            steps.append((place, (pk, value)))
    return steps


async def check(user, expected):
    found = {region: await user.at(region=region).tables() for region in (EAST, WEST)}
    assert {(region, name): items for region in found for name, items in found[region].items()} == expected
    if (streamed := expected.get((EAST, "streamed"))) is not None:
        followed = {}
        for pk, old, new in await user.records("streamed"):
            assert followed.get(pk) == old
            followed[pk] = new
        assert {pk: value for pk, value in followed.items() if value is not None} == streamed


@pytest.mark.soak_cases("3", "4", "5", "6", "7")
@pytest.mark.parametrize("seed", [0, *(pytest.param(each, marks=pytest.mark.slow) for each in range(1, 8))])
async def test_changes_lead_to_the_same_tables_as_their_requests(autojump_clock, seed):
    rng = random.Random(seed)
    async with running(partitions=1 + seed % 2) as (user, run):
        states, parts = {0: {}}, {}
        for _ in range(25 if seed else 5):
            before = run.latest
            steps = await write_randomly(rng, user, states[before])
            parts[await run.take()] = steps
            states[run.latest] = performed(steps, states[before])
            part, base = rng.choice(list(parts)), rng.choice(list(states))
            states[await run.apply(part, base)] = performed(parts[part], states[base])
            await check(user, states[run.latest])


async def test_writes_count_only_for_the_table_of_their_region(autojump_clock):
    async with running() as (user, run):
        west = user.at(region=WEST)
        for each in user, west:
            await each.create()
        await west.write(a="base")
        base = await run.take()
        await west.write(a=None, b="ended")
        await run.take()
        await user.write(a="own", b="own")
        own = await run.take()
        await run.apply(own, base)
        assert (await user.items(), await west.items()) == ({"a": "own", "b": "own"}, {"a": "base"})
        await run.apply(own, 0)
        assert await west.tables() == {}


async def test_a_needed_table_stays_without_its_inherited_items(autojump_clock):
    async with running() as (user, run):
        for name in "tab", "other":
            await user.create(name)
            await user.write(name, a="ended")
        ended = await run.take()
        assert not (await run.send("checkpoints", after=ended, needed=["missing"]))["changed"]
        one, both = await run.take(needed=["tab"]), await run.take(needed=["*"])
        await run.apply(one, 0)
        assert await user.tables() == {"tab": {}}
        await run.apply(both, 0)
        assert await user.tables() == {"tab": {}, "other": {}}


async def test_an_identical_put_counts_even_if_the_written_keys_are_unknown(autojump_clock, monkeypatch):
    monkeypatch.setattr(changed_keys, "KEYS_MAX", 1)
    async with running() as (user, run):
        await user.create()
        await user.write(a="x", b="x", c="x")
        await run.take()
        await user.write(a="x", b="x")
        await run.apply(await run.take(), 0)
        assert await user.tables() == {"tab": {"a": "x", "b": "x"}}


async def test_what_a_return_writes_back_is_no_change(autojump_clock):
    async with running() as (user, run):
        await user.create()
        await user.write(a="ended")
        ended = await run.take()
        await user.write(a="test", b="test")
        await run.back()
        assert not (await run.send("checkpoints", after=ended))["changed"]


async def test_changes_may_span_several_checkpoints(autojump_clock):
    async with running() as (user, run):
        await user.create()
        await user.write(a="x", b="x", c="x")
        ended = await run.take()
        await user.write(a="x")
        await run.take()
        await user.write(b="x")
        await run.apply(await run.take(since=ended), 0)
        assert await user.tables() == {"tab": {"a": "x", "b": "x"}}


async def test_the_first_tables_of_a_later_account_are_no_change(autojump_clock):
    async with running() as (user, run):
        other = user.at("111111111111")
        await other.create()
        first = await run.take()
        await run.send("accounts", key=other.key)
        assert not (await run.send("checkpoints", after=first, since=0))["changed"]


async def test_an_added_index_has_the_items_of_the_base(autojump_clock):
    async with running() as (user, run):
        await user.create()
        await user.write(a="base")
        base = await run.take()
        await user.write(b="ended")
        await run.take()
        update = {"AttributeDefinitions": defined("v"), "GlobalSecondaryIndexUpdates": [{"Create": INDEX}]}
        await user.UpdateTable(TableName="tab", **update)
        await user.write(c="own")
        await run.apply(await run.take(), base)
        assert await user.items(IndexName="by-v") == {"a": "base", "c": "own"}


async def test_a_table_with_another_key_gets_no_items_of_the_base(autojump_clock):
    async with running() as (user, run):
        await user.create(key="v")
        await user.write(a="base")
        base = await run.take()
        await run.back(0)
        await user.create()
        await user.write(b="own")
        await run.apply(await run.take(), base)
        assert await user.items() == {"b": "own"}


@pytest.mark.slow
async def test_a_backup_belongs_to_the_changes_that_have_made_it(autojump_clock):
    async def backups():
        return {each["BackupName"]: each for each in (await user.ListBackups())["BackupSummaries"]}

    async with running() as (user, run):
        await user.create()
        await user.write(a="x")
        base = await run.take()
        await user.CreateBackup(TableName="tab", BackupName="ended")
        await run.take()
        await user.write(b="y")
        await user.CreateBackup(TableName="tab", BackupName="own")
        await run.apply(await run.take(), base)
        assert list(await backups()) == ["own"]
        arn = (await backups())["own"]["BackupArn"]
        await user.RestoreTableFromBackup(BackupArn=arn, TargetTableName="copy")
        assert await user.items("copy") == {"a": "x", "b": "y"}


@pytest.mark.slow
@pytest.mark.parametrize("replicating", ["base", "ended", "own"])
async def test_every_replica_gets_the_items_of_the_base_and_the_changes(autojump_clock, replicating):
    async with running() as (user, run):
        await user.create(**STREAM)
        taken = {}
        for part in "base", "ended", "own":
            await user.write(**{part: "x", "last": part})
            if part == replicating:
                await user.UpdateTable(**REPLICA)
            taken[part] = await run.take()
        await run.apply(taken["own"], taken["base"])
        west = user.at(region=WEST)
        assert await user.items() == await west.items() == {"base": "x", "own": "x", "last": "own"}
        await west.write(last="test")
        assert (await user.items())["last"] == "test"


@pytest.mark.slow
async def test_changes_keep_the_initial_items_and_records_of_a_sandbox(autojump_clock):
    initial = InitialTable(Source("tab"), "tab", None, table(**STREAM), (), [item("a", "x"), item("b", "x")])
    async with running() as outside:
        user, run = await in_sandbox(*outside, initial)
        await user.write(a="ended")
        ended = await run.take()
        await user.write(c="own")
        await run.apply(await run.take(), 0)
        assert await user.records() == [("a", None, "x"), ("b", None, "x"), ("c", None, "own")]
        await run.back(0)
        await user.write(c="own")
        await run.apply(await run.take(), ended)
        assert await user.items() == {"a": "ended", "b": "x", "c": "own"}
        assert len(await user.records()) == 4
