"""A backfill changes each item once, and loses no write that comes between its read and its update."""

import contextlib
import copy
import dataclasses
import itertools
import operator
from decimal import Decimal

import pydantic
import pytest

import trinamo.testing
from client.stage import Stage, everywhere
from trinamo.client import (
    Add,
    Attr,
    BackfillIncomplete,
    Client,
    Index,
    Key,
    Raw,
    Remove,
    Set,
    Sparse,
    VersionConflict,
    connect,
)

PENDING = Attr("unit").missing()


def to_cents(item):
    return Set("price", item["price"] * 100), Set("unit", "cent")


@pytest.fixture
async def cluster():
    async with trinamo.testing.cluster(nodes=1) as running:
        yield running


@pytest.fixture
async def db(cluster):
    async with connect(cluster) as client:
        yield client


@pytest.fixture
async def table(db):
    table = db.table("prices")
    await table.create({"id": "S"}, indexes=[Index("by-group", {"gpk": "S"})])
    return table


async def fill(table, count, **more):
    await table.batch_put({"id": f"i{n}", "price": n + 1, **more} for n in range(count))


async def prices(table):
    return {item["id"]: item["price"] async for item in table.scan()}


class Overtaken:
    """A transport that lets another write arrive before each of the first updates."""

    def __init__(self, table, write, times):
        self.inner, self.write, self.times = table.client._transport, write, times
        self.updates = 0

    async def call(self, operation, parameters):
        self.updates += operation == "UpdateItem"
        if operation == "UpdateItem" and self.updates <= self.times:
            await self.write()
        return await self.inner.call(operation, parameters)


def overtaken(table, write, times=1):
    client = table.client
    return Client(Overtaken(table, write, times), client.environment, client.retries).table(table.name)


def updating(table, *changes):
    return lambda: table.update({"id": "i0"}, *changes)


@everywhere
async def test_each_item_is_changed_once_although_responses_are_lost(stage: Stage) -> None:
    table = stage.db.table("prices")
    await table.create({"id": "S"})
    await fill(table, 8, blob=b"\xff", tags={"b", "a"})
    await stage.fault("lost_answer", operation="UpdateItem", count=3)
    first = await table.backfill(to_cents, filter=PENDING)
    second = await table.backfill(to_cents, filter=PENDING)
    assert (first.scanned, first.changed, second.scanned, second.changed) == (8, 8, 8, 0)
    assert first.write_units == 8
    assert await prices(table) == {f"i{n}": 100 * (n + 1) for n in range(8)}
    assert (await table.get({"id": "i0"})).keys() == {"id", "price", "unit", "blob", "tags"}


async def test_an_update_that_was_not_performed_is_sent_again(autojump_clock, cluster, table):
    await fill(table, 3)
    cluster.faults.fail_before(operation="UpdateItem", count=5)
    result = await table.backfill(lambda item: None if "unit" in item else to_cents(item))
    assert (result.changed, await prices(table)) == (3, {"i0": 100, "i1": 200, "i2": 300})


@pytest.mark.parametrize(
    ("change", "total"),
    [(Set("price", 7), 7), (Set("discount", 1), 0), (Set("total", 9), 9), (Remove("fee"), -4)],
    ids=["a read value", "an absent one", "the filter's", "a removed one"],
)
async def test_a_write_to_what_the_change_depends_on_is_kept(autojump_clock, table, change, total):
    await fill(table, 1, fee=5)

    def add_total(item):
        return Set("total", item["price"] - item.get("discount", 0) + item.get("fee", 0) - 5)

    await overtaken(table, updating(table, change)).backfill(add_total, filter=Attr("total").missing())
    assert (await table.get({"id": "i0"}))["total"] == total


async def test_a_write_to_what_is_read_from_a_copy_is_kept(autojump_clock, table):
    await fill(table, 1, fee=5)

    def add_total(item):
        new = copy.deepcopy(item)
        return Set("total", sum(new[name] for name in new if name != "id"))

    await overtaken(table, updating(table, Set("price", 7))).backfill(
        add_total, filter=Attr("total").missing(), attributes=["price", "fee"]
    )
    assert (await table.get({"id": "i0"}))["total"] == 12


async def test_a_write_to_an_operand_of_the_changes_is_kept(autojump_clock, table):
    await fill(table, 1)
    rename = [Set("cost", Attr("price")), Remove("price")]
    await overtaken(table, updating(table, Add("price", 4))).backfill(rename, filter=Attr("price").exists())
    assert await table.scan().all() == [{"id": "i0", "cost": 5}]


async def test_a_busy_attribute_that_is_not_read_causes_no_conflict(autojump_clock, table):
    await fill(table, 1, views=0)
    busy = overtaken(table, updating(table, Add("views", 1)), times=100)
    await busy.backfill(to_cents, filter=PENDING)
    assert await table.scan().all() == [{"id": "i0", "price": 100, "unit": "cent", "views": 1}]


async def test_an_item_that_keeps_changing_is_listed(autojump_clock, table):
    await fill(table, 1)
    with pytest.raises(BackfillIncomplete, match=r"{'id': 'i0'}: other writes kept changing"):
        await overtaken(table, updating(table, Add("price", 1)), times=100).backfill(to_cents, filter=PENDING)
    assert await table.scan().all() == [{"id": "i0", "price": 41}]


async def test_a_deleted_item_does_not_return(autojump_clock, table):
    await fill(table, 1)
    deleting = overtaken(table, lambda: table.delete({"id": "i0"}))
    result = await deleting.backfill(Set("unit", "cent"), filter=PENDING)
    assert (result.changed, await table.scan().all()) == (0, [])


async def test_a_change_can_need_128_attributes_of_a_wider_item(autojump_clock, table):
    await fill(table, 1, **{f"other {n}": n for n in range(400)})

    def count_absent(count):
        return lambda item: Set("unit", sum(f"absent {n}" not in item for n in range(count)))

    with pytest.raises(BackfillIncomplete, match="needs 129 attributes"):
        await table.backfill(count_absent(127), filter=PENDING)
    await overtaken(table, updating(table, Set("absent 99", 1))).backfill(count_absent(126), filter=PENDING)
    assert (await table.get({"id": "i0"}))["unit"] == 125


async def test_all_attributes_that_a_function_lists_are_guarded(autojump_clock, table):
    width = 120
    await fill(table, 1, **{f"attribute {n}.x": [n, {"in": {n}}] for n in range(width)}, gone=None)

    def add_up(item):
        lists = (each for each in item.values() if isinstance(each, list))
        return Set("unit", sum(each[0] for each in lists)), Remove("gone")

    write = updating(table, Set(Attr.named("attribute 0.x"), [1000]))
    names = [*(f"attribute {n}.x" for n in range(width)), "price", "gone"]
    await overtaken(table, write).backfill(add_up, filter=PENDING, attributes=names)
    item = await table.get({"id": "i0"})
    assert (item["unit"], "gone" in item) == (1000 + sum(range(width)), False)


def discounted(item):
    return Set("unit", dict(item).get("discount", 0))


@pytest.mark.parametrize("guard", [{"attributes": ["price", "discount", "v"]}, {"version": "v"}], ids=repr)
async def test_a_listing_function_sees_an_attribute_that_is_added(autojump_clock, cluster, table, guard):
    await fill(table, 1, v=1)
    busy = overtaken(table, updating(table, Set("discount", 3), Add("v", int("version" in guard))))
    await busy.backfill(discounted, filter=PENDING, **guard)
    item = await table.get({"id": "i0"})
    assert (item["unit"], item["v"]) == (3, 3 if "version" in guard else 1)


def listing_quietly(item):
    with contextlib.suppress(Exception):
        len(item)
    return Set("unit", 1)


@pytest.mark.parametrize(
    ("function", "guard", "message"),
    [
        (discounted, {}, r"lists or copies .* with attributes=\[\.\.\.\], or .* with version="),
        (listing_quietly, {}, "lists or copies"),
        (lambda item: Set("unit", len(copy.copy(item))), {}, "lists or copies"),
        (lambda item: Set("unit", item), {}, "lists or copies"),
        (discounted, {"attributes": ["discount"]}, "an item also has fee, price: name all"),
    ],
)
async def test_a_function_may_list_only_named_attributes(autojump_clock, table, function, guard, message):
    await fill(table, 3, fee=1)
    before = await table.scan().all()
    with pytest.raises(ValueError, match=f"{message}.*Nothing was written$"):
        await table.backfill(function, filter=PENDING, **guard)
    assert await table.scan().all() == before


async def test_a_misspelled_version_changes_no_item(autojump_clock, table):
    await fill(table, 2, version=1)
    with pytest.raises(BackfillIncomplete, match=r"0 of 2 items changed(.|\n)*no number in verison"):
        await table.backfill(discounted, filter=PENDING, version="verison")


async def test_a_function_that_gives_the_same_value_again_needs_no_filter(autojump_clock, table):
    await fill(table, 2)
    runs = [await table.backfill(lambda item: Set("gpk", f"ID#{item['id']}")) for _ in range(2)]
    assert [each.changed for each in runs] == [2, 0]


async def test_a_product_keeps_its_38_digits(autojump_clock, table):
    await table.put({"id": "a", "price": Decimal("0." + "1" * 38)})
    await table.backfill(to_cents, filter=PENDING)
    assert await prices(table) == {"a": Decimal("11." + "1" * 36)}


async def test_a_function_may_print_its_item(autojump_clock, table, capsys):
    await fill(table, 1)
    await table.backfill(lambda item: print(item) or to_cents(item), filter=PENDING)
    assert capsys.readouterr().out == "{'id': 'i0', 'price': 1}\n"


@pytest.mark.parametrize(
    ("changes", "pending", "write", "result"),
    [
        (
            "SET quantity = if_not_exists(quantity, price) REMOVE price",
            "attribute_exists(price)",
            Raw("SET quantity = if_not_exists(quantity, price) + :n", values={":n": 1}),
            {"quantity": 2, "totals": {"hits": 0}},
        ),
        (
            Set("totals.likes", 0),
            Attr("totals.likes").missing(),
            Add("totals.hits", 1),
            {"totals": {"hits": 1, "likes": 0}},
        ),
        (
            [Add("price", 10), Set("unit", "a")],
            (Attr("unit") != "a") & (Attr("price") > 0),
            Add("price", 1),
            {"price": 12},
        ),
        (Set("cost", Attr("price")), Attr("cost") != Attr("price"), Add("price", 1), {"cost": 2}),
    ],
)
async def test_fixed_changes_take_one_update_of_a_busy_item(
    autojump_clock, table, changes, pending, write, result
):
    await fill(table, 1, totals={"hits": 0})
    busy = overtaken(table, updating(table, write), times=100)
    assert (await busy.backfill(changes, filter=pending)).changed == busy.client._transport.updates == 1
    assert result.items() <= (await table.get({"id": "i0"})).items()


async def test_fixed_changes_are_not_applied_to_a_value_that_would_stay_pending(autojump_clock, table):
    """At -50, the update would leave 50, and a second run would add again."""
    await fill(table, 1)
    with pytest.raises(BackfillIncomplete, match="a second run"):
        await overtaken(table, updating(table, Set("price", -50))).backfill(
            Add("price", 100), filter=Attr("price") < 100
        )
    assert await prices(table) == {"i0": -50}


async def test_fixed_changes_skip_an_item_that_has_left_the_filter(autojump_clock, table):
    await fill(table, 1)
    busy = overtaken(table, updating(table, Set("unit", "yen")))
    assert (await busy.backfill([Add("price", 1), Set("unit", "cent")], filter=PENDING)).changed == 0
    assert await table.scan().all() == [{"id": "i0", "price": 1, "unit": "yen"}]


async def test_fixed_changes_apply_once_although_responses_are_lost(autojump_clock, cluster, table):
    await fill(table, 4)
    cluster.faults.lost_answer(operation="UpdateItem", count=3)
    assert (await table.backfill([Add("price", 10), Set("unit", "cent")], filter=PENDING)).changed == 4
    assert await prices(table) == {f"i{n}": n + 11 for n in range(4)}


async def test_a_function_can_change_a_list_in_place(autojump_clock, table):
    await fill(table, 1, log=["a"])

    def append(item):
        item["log"].append("b")
        return Set("log", item["log"])

    await table.backfill(append, filter=Attr("log").size() == 1)
    assert (await table.get({"id": "i0"}))["log"] == ["a", "b"]


@pytest.mark.parametrize(
    "change",
    [
        lambda item: operator.setitem(item, "price", 100),
        lambda item: operator.delitem(item, "price"),
        lambda item: setattr(item, "price", 100),
        lambda item: item.update(price=100),
        lambda item: item.pop("price") and None,
        lambda item: operator.setitem(item["sizes"], "a", 100),
        lambda item: item["sizes"]["all"].append(2),
    ],
)
@pytest.mark.parametrize("returned", [None, [Set("unit", "cent"), Set("sizes.b", 2)]])
async def test_a_change_in_place_that_is_not_returned_is_refused(autojump_clock, table, change, returned):
    await fill(table, 2, sizes={"a": 1, "all": [1]})
    with pytest.raises(ValueError, match=r"changes its argument.*return changes.*Nothing was written$"):
        await table.backfill(lambda item: change(item) or returned, filter=PENDING)


async def test_an_item_has_no_fields(autojump_clock, table):
    await fill(table, 1)
    [failure] = (await table.backfill(lambda item: item.price, dry_run=True)).failures
    assert failure.error == "AttributeError: an item is a mapping, and has no .price"


async def unawaited(item): ...


@pytest.mark.parametrize(
    ("changes", "options", "message"),
    [
        (to_cents, {}, "a second run would change {'id': 'i.+'} again: give a filter"),
        (Set("unit", "cent"), {}, "a second run"),
        (Set("price", Attr("price")), {"filter": PENDING}, "a second run"),
        (lambda item: Set("price", item["price"] * 100), {"filter": Attr("price") < 200}, "a second run"),
        (lambda item: [Set("cost", item["price"]), Remove("price")], {}, "a second run"),
        (lambda item: Set("id", "x"), {"filter": PENDING}, "id is part of the primary key"),
        (Remove("id"), {"filter": Attr("none").exists()}, "id is part of the primary key"),
        (lambda item: {"unit": "cent"}, {"filter": PENDING}, "or None, not dict"),
        ([Set("unit", 1), Remove("unit")], {"filter": PENDING}, "changes are invalid: Two document paths"),
        (Raw("SET unit"), {"filter": PENDING}, "changes are invalid: Syntax error"),
        ([], {}, "at least one change"),
        (to_cents, {"filter": "price <"}, "filter is invalid"),
        (to_cents, {"rate": 0}, "rate must be above 0"),
        (to_cents, {"segments": 0}, "segments"),
        (unawaited, {}, "not async def"),
    ],
)
async def test_bad_input_gets_one_line_and_nothing_is_written(
    autojump_clock, table, changes, options, message
):
    await fill(table, 30)
    before = await table.scan().all()
    with pytest.raises((ValueError, TypeError), match=message) as raised:
        await table.backfill(changes, **options)
    assert "\n" not in str(raised.value)
    assert await table.scan().all() == before


async def test_a_repeatable_change_that_comes_late_is_listed(autojump_clock, table):
    await fill(table, 8)
    [*_, last] = await table.scan().all()

    def forgetful(item):
        return Add("price", 1) if item["id"] == last["id"] else to_cents(item)

    with pytest.raises(BackfillIncomplete, match=r"7 of 8 items changed, 1 failed(.|\n)*a second run"):
        await table.backfill(forgetful, filter=PENDING, segments=1, rate=20)
    assert await table.get({"id": last["id"]}) == last


async def test_the_items_that_cannot_be_changed_are_listed_by_a_dry_run_too(autojump_clock, table):
    items = {"good": "g", "number": 1, "empty": "", "large": "g"}
    await table.batch_put({"id": name, "group": group} for name, group in items.items())
    await table.put({"id": "lacking"})

    def add_key(item):
        return Set("gpk", item["group"]), Set("copy", "x" * (409_600 if item["id"] == "large" else 1))

    dry = await table.backfill(add_key, filter=Attr("gpk").missing(), dry_run=True)
    with pytest.raises(BackfillIncomplete) as raised:
        await table.backfill(add_key, filter=Attr("gpk").missing())
    for result in dry, raised.value.result:
        errors = {each.key["id"]: each.error for each in result.failures}
        assert (result.changed, result.failed, errors.keys()) == (
            1,
            4,
            {"number", "empty", "large", "lacking"},
        )
        assert errors["lacking"] == "KeyError: 'group'"
        assert errors["number"] == "the index by-group needs a value of type S in gpk, not N"


@pytest.fixture
async def keyed(db):
    table = db.table("keyed")
    await table.create({"id": "S"}, indexes=[Index("pairs", {"gpk": "S", "gsk": "S"})])
    return table


async def test_a_dry_run_checks_the_sizes_of_index_keys(autojump_clock, keyed):
    sizes = {"fits": (1024, 512), "partition": (1025, 1), "sort": (1, 513)}
    await keyed.batch_put({"id": name} for name in sizes)

    def add_keys(item):
        return [Set(name, "é" * size) for name, size in zip(("gpk", "gsk"), sizes[item["id"]], strict=True)]

    dry = await keyed.backfill(add_keys, filter=Attr("gpk").missing(), dry_run=True)
    assert {each.key["id"]: each.error for each in dry.failures} == {
        "partition": "the partition key of the index pairs would have 2,050 bytes, and the limit is 2,048",
        "sort": "the sort key of the index pairs would have 1,026 bytes, and the limit is 1,024",
    }
    with pytest.raises(BackfillIncomplete, match="1 of 3 items changed, 2 failed"):
        await keyed.backfill(add_keys, filter=Attr("gpk").missing())


async def test_the_summary_counts_the_items_that_got_half_of_an_index_key(autojump_clock, keyed):
    await keyed.batch_put([{"id": "a"}, {"id": "b"}, {"id": "c", "gsk": "x"}])
    result = await keyed.backfill(Set("gpk", "g"), filter=Attr("gpk").missing())
    assert result.summary.endswith(
        "the index pairs leaves out 2 of the changed items, which lack its other key attribute"
    )
    assert (await keyed.backfill(Set("unit", 1), filter=PENDING)).not_in_index == {}


async def test_the_list_of_failures_is_bounded(autojump_clock, table):
    await fill(table, 130)
    result = await table.backfill(lambda item: item["none"], dry_run=True)
    assert (result.failed, len(result.failures)) == (130, 100)


async def test_a_dry_run_writes_nothing_and_predicts_the_units(autojump_clock, db):
    table = db.table("sized")
    indexes = [Index("all", {"gpk": "S"}), Index("keys", {"group": "S"}, projection="keys")]
    await table.create({"id": "S"}, indexes=indexes)
    await table.batch_put(
        {"id": f"i{n}", "group": "a", "text": "x" * 500 * n, **({"gpk": "ab"[n % 2]} if n % 3 else {})}
        for n in range(12)
    )
    before = await table.scan().all()
    changes = [Set("gpk", "a"), Set("unit", "y" * 300)]
    dry = await table.backfill(changes, filter=PENDING, dry_run=True)
    assert await table.scan().all() == before
    real = await table.backfill(changes, filter=PENDING)
    assert (dry.changed, dry.read_units, dry.write_units) == (12, real.read_units, real.write_units)
    assert dry.write_units > 80
    assert [each.new["unit"] for each in dry.examples] == ["y" * 300] * 3
    assert str(dry).startswith("12 of 12 items would change (")


async def test_the_rate_is_kept_and_progress_is_reported(autojump_clock, table):
    await fill(table, 60)
    clock, seen = table.client.environment.monotonic, []
    begun = clock()
    await table.backfill(to_cents, filter=PENDING, rate=20, on_progress=seen.append)
    assert 2.9 < clock() - begun < 4
    assert len(seen) > 5
    assert all(one.scanned <= after.scanned for one, after in itertools.pairwise(seen))
    assert seen[0].changed < seen[-1].changed == 60


@pytest.mark.slow
async def test_a_throttled_backfill_slows_down_and_goes_on(autojump_clock, cluster, table, caplog):
    await fill(table, 60)
    fault = cluster.faults.throttle(operation="UpdateItem", seconds=60)
    cluster.faults.throttle(operation="Scan", count=15)
    counted = overtaken(table, None, times=0)
    assert (await counted.backfill(to_cents, filter=PENDING)).changed == 60
    assert 30 < counted.client._transport.updates - 60 < 200, fault
    [line] = [each.message for each in caplog.records if each.name == "trinamo.client"]
    assert line.startswith("the backfill of prices is throttled")


# -- entities


@dataclasses.dataclass
class Task:
    name: str
    owner: str
    points: Decimal = Decimal(1)
    state: str = "open"
    scaled: bool = False
    version: int = 0


def tasks_of(table, **indexes):
    return table.entity(Task, key={"id": "TASK#{name}"}, indexes=indexes, version="version")


BY_OWNER = {"by-group": Sparse({"gpk": "OWNER#{owner}"}, when=lambda state: state == "open")}


async def test_an_entity_writes_the_keys_that_verify_misses(autojump_clock, table):
    old = tasks_of(table)
    stale = await old.create(Task("a", "ann"))
    await old.create(Task("b", "bob", state="done"))
    await table.put({"id": "TASK#c", "name": "c", "owner": "cy", "state": "done", "gpk": "OWNER#cy", "x": 1})
    await table.put({"id": "OTHER#d", "owner": "dee"})
    tasks = tasks_of(table, **BY_OWNER)
    assert {each.kind for each in (await tasks.verify()).mismatches} >= {"key"}
    assert [(await tasks.backfill()).changed for _ in range(2)] == [2, 0]
    assert "key" not in {each.kind for each in (await tasks.verify()).mismatches}
    assert await table.scan(index="by-group", attributes=["name"]).all() == [{"name": "a"}]
    versions = {item["id"]: item.get("version") async for item in table.scan()}
    assert versions == {"TASK#a": 2, "TASK#b": 1, "TASK#c": 1, "OTHER#d": None}
    assert (await table.get({"id": "TASK#c"}))["x"] == 1
    with pytest.raises(VersionConflict):
        await old.put(stale)


async def test_an_entity_s_key_follows_a_concurrent_write_that_ignores_the_version(autojump_clock, table):
    await table.put({"id": "TASK#a", "name": "a", "owner": "ann"})
    busy = overtaken(table, lambda: table.update({"id": "TASK#a"}, Set("state", "done")))
    assert (await tasks_of(busy, **BY_OWNER).backfill()).changed == 0
    assert await table.query(Key("gpk") == "OWNER#ann", index="by-group").all() == []


async def test_the_version_protects_an_item_that_is_too_wide_for_a_condition(autojump_clock, table):
    await table.put({"id": "TASK#a", "name": "a", "owner": "ann"} | {f"other {n}": n for n in range(400)})
    busy = overtaken(table, lambda: tasks_of(table).update({"name": "a"}, Set("owner", "bob")))
    await tasks_of(busy, **BY_OWNER).backfill()
    assert await table.scan(attributes=["gpk", "version"]).all() == [{"gpk": "OWNER#bob", "version": 2}]


async def test_an_entity_s_changes_keep_its_keys_and_raise_its_version(autojump_clock, table):
    tasks = tasks_of(table, **{"by-group": {"gpk": "{owner}#{points}"}})
    await tasks.create(Task("a", "ann", Decimal("1.5")))

    def scale(task):
        return None if task.scaled else [Set("points", task.points * 100), Set("scaled", True)]

    assert [(await tasks.backfill(scale)).changed for _ in range(2)] == [1, 0]
    assert await tasks.get(name="a") == Task("a", "ann", Decimal(150), scaled=True, version=2)
    assert await tasks.verify()


@pytest.mark.parametrize("returned", [None, Set("scaled", True)])
async def test_a_change_of_an_object_that_is_not_returned_is_refused(autojump_clock, table, returned):
    tasks = tasks_of(table)
    await table.put({"id": "TASK#a", "name": "a", "owner": "ann"})

    def scale(task):
        task.points *= 100
        return returned

    with pytest.raises(
        ValueError, match=r"changes its argument's points.*return changes.*Nothing was written$"
    ):
        await tasks.backfill(scale, filter=Attr("scaled").missing())


async def test_a_change_of_an_object_that_is_returned_is_stored(autojump_clock, table):
    tasks = tasks_of(table, **BY_OWNER)
    await tasks.create(Task("a", "ann"))

    def promote(task):
        task.owner = task.owner.title()
        return Set("owner", task.owner)

    await tasks.backfill(promote, filter=Attr("owner") == "ann")
    assert await table.scan(attributes=["gpk"]).all() == [{"gpk": "OWNER#Ann"}]


async def test_a_wide_item_follows_a_writer_that_ignores_its_version(autojump_clock, table):
    await table.put({"id": "TASK#a", "name": "a", "owner": "ann"} | {f"other {n}": n for n in range(400)})
    busy = overtaken(table, lambda: table.update({"id": "TASK#a"}, Set("owner", "bob")))
    await tasks_of(busy, **BY_OWNER).backfill()
    assert await table.scan(attributes=["gpk"]).all() == [{"gpk": "OWNER#bob"}]


async def test_an_item_that_the_class_cannot_read_points_to_the_table(autojump_clock, table):
    await table.put({"id": "TASK#a", "name": "a"})
    with pytest.raises(BackfillIncomplete, match=r"owner.*Table\.backfill can change"):
        await tasks_of(table).backfill(Set("owner", "ann"), filter=Attr("owner").missing())


class Open(pydantic.BaseModel, extra="allow"):
    id: str
    total: int = 0


class Migrating(pydantic.BaseModel):
    id: str
    total: int = 0
    cost: int = 0

    @pydantic.model_validator(mode="before")
    @classmethod
    def read_fee(cls, item):
        return {"cost": item.get("fee", 0), **item}


@pytest.mark.parametrize(
    ("cls", "fee_of", "refusal"),
    [
        (Open, lambda obj: obj.model_extra.get("fee", 0), "attributes that Open does not declare"),
        (Migrating, lambda obj: obj.cost, "an item also has note"),
    ],
)
async def test_a_class_that_reads_undeclared_attributes_needs_their_names(
    autojump_clock, table, cls, fee_of, refusal
):
    await table.put({"id": "i0", "note": "x"})
    entity = overtaken(table, updating(table, Set("fee", 5))).entity(cls, key={"id": "{id}"})

    def add_up(obj):
        return None if obj.total else Set("total", 1 + fee_of(obj))

    with pytest.raises(ValueError, match=f"{refusal}.*attributes=.*Nothing was written"):
        await entity.backfill(add_up)
    await entity.backfill(add_up, attributes=["note", "fee"])
    assert (await table.get({"id": "i0"}))["total"] == 6


async def test_a_field_that_only_a_removed_key_has_held_is_stored(autojump_clock, table):
    await table.batch_put({"id": f"TASK#{name}", "gpk": "OWNER#ann"} for name in "ab")
    tasks = tasks_of(table, **BY_OWNER)
    await tasks.backfill(
        lambda task: [Set("scaled", True), Set("state", "done" if task.name == "a" else "open")],
        filter=Attr("scaled").missing(),
    )
    assert await table.get({"id": "TASK#a"}, attributes=["owner", "gpk"]) == {"owner": "ann"}
    assert await table.get({"id": "TASK#b"}, attributes=["owner", "gpk"]) == {"gpk": "OWNER#ann"}


class Line(pydantic.BaseModel):
    id: str
    count: int = pydantic.Field(le=500)
    scaled: bool = False

    @pydantic.computed_field
    def double(self) -> int:
        return 2 * self.count


async def test_an_entity_s_class_checks_and_completes_the_changes(autojump_clock, table):
    lines = table.entity(Line, key={"id": "{id}"})
    await lines.batch_put([Line(id="a", count=2), Line(id="b", count=9)])
    with pytest.raises(BackfillIncomplete, match="1 of 2 items changed, 1 failed"):
        await lines.backfill(
            lambda line: [Set("count", line.count * 100), Set("scaled", True)],
            filter=Attr("scaled") != True,  # noqa: E712
        )
    assert {item["id"]: item["double"] async for item in table.scan()} == {"a": 400, "b": 18}


@pytest.mark.parametrize(
    ("change", "message"), [(Set("name", "b"), "primary key"), (Set("version", 7), "set by the entity")]
)
async def test_an_entity_refuses_what_its_updates_refuse(autojump_clock, table, change, message):
    tasks = tasks_of(table)
    task = await tasks.create(Task("a", "ann"))
    with pytest.raises(ValueError, match=f"{message}.*Nothing was written"):
        await tasks.backfill(lambda _: change)
    assert await tasks.scan().all() == [task]
