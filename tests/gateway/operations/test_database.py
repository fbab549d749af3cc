"""The contract of `Database`, which every implementation must meet."""

import struct
from collections.abc import AsyncIterator

import attrs
import pytest

from cluster.clusters import running
from gateway.operations.memory import MemoryDatabase
from trinamo.expressions import CheckedExpression
from trinamo.gateway.database import (
    Action,
    Check,
    Database,
    Delete,
    KeyRange,
    Put,
    RangeRead,
    Row,
    StoredItem,
    Table,
    Token,
    Update,
    VectorSearch,
    Written,
)
from trinamo.model.requests.errors import ApiError, table_exists
from trinamo.model.requests.token_content import TokenContent
from trinamo.model.tables.keys import KeyAttribute, KeySchema, encode_put_key
from trinamo.model.tables.specs import (
    BillingMode,
    IndexSpec,
    Projection,
    TableAddress,
    TableSpec,
    TableStatus,
    VectorIndexSpec,
    with_creation_time,
)
from trinamo.model.tables.update_table import TableUpdate
from trinamo.model.values.items import Item, decode_item, encode_item
from trinamo.model.values.sizes import item_size

KEYS = KeySchema(KeyAttribute("pk", "S"), KeyAttribute("sk", "N"))
ADDRESS = TableAddress("000000000000", "us-east-1", "tab")
SPEC = TableSpec("tab", KEYS.attributes, KEYS, BillingMode.PAY_PER_REQUEST)
ABSENT = CheckedExpression("attribute_not_exists(pk)", None, None)
EVERYTHING = KeyRange(b"", None)


@pytest.fixture(params=["memory", "1 node", "3 nodes"])
async def database(request: pytest.FixtureRequest) -> AsyncIterator[Database]:
    if request.param == "memory":
        yield MemoryDatabase()
        return
    async with running(nodes=int(request.param[0]), partitions=1) as cluster:
        yield cluster.nodes[0].database


@pytest.fixture
async def table(database: Database) -> Table:
    await database.tables.create(ADDRESS, SPEC)
    return await database.tables.get(ADDRESS)


def _item(sk: int, **attributes: dict[str, object]) -> Item:
    return {"pk": {"S": "a"}, "sk": {"N": str(sk)}, **attributes}


def _put(item: Item, condition: CheckedExpression | None = None) -> Put:
    return Put(encode_put_key(KEYS, item), encode_item(item), item_size(item), condition, return_old=True)


async def test_a_table_is_created_described_listed_and_deleted(
    database: Database, autojump_clock: object
) -> None:
    created = await database.tables.create(ADDRESS, SPEC)
    assert created.status is TableStatus.CREATING
    assert (created.address, created.spec) == (ADDRESS, with_creation_time(SPEC, created.created_at))
    with pytest.raises(ApiError, match="Table already exists: tab"):
        await database.tables.create(ADDRESS, SPEC)
    assert (await database.tables.get(ADDRESS)).status is TableStatus.ACTIVE
    assert (await database.tables.describe(ADDRESS)).table_id == created.table_id
    assert await database.tables.list_names(ADDRESS.account, ADDRESS.region, None, 10) == ["tab"]
    assert (await database.tables.delete(ADDRESS)).status is TableStatus.DELETING
    with pytest.raises(ApiError, match=r"Requested resource not found$"):
        await database.tables.get(ADDRESS)


@pytest.mark.slow
async def test_an_update_is_pending_and_then_in_force(
    database: Database, table: Table, autojump_clock: object
) -> None:
    def alter(spec: TableSpec, now: float) -> TableUpdate:
        assert now >= table.created_at
        return TableUpdate(attrs.evolve(spec, deletion_protection=True), attrs.evolve(spec, table_class="x"))

    updating = await database.tables.update(ADDRESS, alter)
    assert updating.status is TableStatus.UPDATING
    assert updating.spec == attrs.evolve(table.spec, deletion_protection=True)
    # This waits for the first update.
    again = await database.tables.update(ADDRESS, lambda spec, _: TableUpdate(spec, None))
    assert again.status is TableStatus.ACTIVE
    assert again.spec == attrs.evolve(table.spec, table_class="x")
    assert (await database.tables.get(ADDRESS)).spec == again.spec


@pytest.mark.slow
async def test_a_refused_update_changes_nothing(
    database: Database, table: Table, autojump_clock: object
) -> None:
    def refuse(spec: TableSpec, now: float) -> TableUpdate:
        raise table_exists(spec.name)

    with pytest.raises(ApiError, match="Table already exists"):
        await database.tables.update(ADDRESS, refuse)
    assert (await database.tables.describe(ADDRESS)).status is TableStatus.ACTIVE


@pytest.mark.slow
async def test_settings_change_without_an_update(
    database: Database, table: Table, autojump_clock: object
) -> None:
    changed = await database.tables.change_settings(
        ADDRESS, lambda spec, _: attrs.evolve(spec, time_to_live="x")
    )
    assert (changed.status, changed.spec.time_to_live) == (TableStatus.ACTIVE, "x")
    assert (await database.tables.describe(ADDRESS)).spec == changed.spec


@pytest.mark.slow
async def test_a_missing_table_is_not_changed(database: Database, autojump_clock: object) -> None:
    with pytest.raises(ApiError, match="Table: tab not found"):
        await database.tables.update(ADDRESS, lambda spec, _: TableUpdate(spec, None))
    with pytest.raises(ApiError, match="Table: tab not found"):
        await database.tables.change_settings(ADDRESS, lambda spec, _: spec)


@pytest.mark.slow
async def test_each_account_and_region_has_its_own_tables(
    database: Database, table: Table, autojump_clock: object
) -> None:
    for other in (ADDRESS._replace(region="eu-west-1"), ADDRESS._replace(account="1" * 12)):
        assert await database.tables.list_names(other.account, other.region, None, 10) == []
        with pytest.raises(ApiError, match="Table: tab not found"):
            await database.tables.describe(other)


@pytest.mark.slow
async def test_names_are_listed_in_order_after_a_name(database: Database, autojump_clock: object) -> None:
    for name in ("bb", "a.", "B-"):
        await database.tables.create(ADDRESS._replace(name=name), attrs.evolve(SPEC, name=name))
    assert await database.tables.list_names(ADDRESS.account, ADDRESS.region, None, 2) == ["B-", "a."]
    assert await database.tables.list_names(ADDRESS.account, ADDRESS.region, "a.", 2) == ["bb"]


@pytest.mark.slow
async def test_a_read_returns_the_last_write(
    database: Database, table: Table, autojump_clock: object
) -> None:
    put = _put(_item(1, x={"B": "AA=="}))
    assert await database.items.get(table, put.key, consistent=True) is None
    assert await database.items.write(table, put) == Written(True, 0, put.size)
    assert await database.items.get(table, put.key, consistent=True) == StoredItem(put.item, put.size)
    assert await database.items.write(table, put) == Written(True, put.size, put.size, put.item)
    assert await database.items.write(table, Delete(put.key, return_old=True)) == Written(
        True, put.size, 0, put.item
    )
    assert await database.items.write(table, Delete(put.key, return_old=True)) == Written(True, 0, 0)


@pytest.mark.slow
async def test_a_false_condition_changes_nothing_and_returns_the_item(
    database: Database, table: Table, autojump_clock: object
) -> None:
    first, second = _put(_item(1)), _put(_item(1, x={"S": "x"}), ABSENT)
    await database.items.write(table, first)
    assert await database.items.write(table, second) == Written(False, first.size, second.size, first.item)
    assert await database.items.get(table, first.key, consistent=True) == StoredItem(first.item, first.size)


@pytest.mark.slow
async def test_an_update_creates_an_item_and_then_changes_it(
    database: Database, table: Table, autojump_clock: object
) -> None:
    key = encode_put_key(KEYS, _item(1))
    add = CheckedExpression("ADD n :one", None, {":one": {"N": "1"}})
    for expected in ("1", "2"):
        await database.items.write(table, Update(key, _item(1), add))
        stored = await database.items.get(table, key, consistent=True)
        assert stored is not None
        assert decode_item(stored.item) == _item(1, n={"N": expected})


@pytest.mark.slow
async def test_results_of_a_batch_are_in_the_order_of_its_keys(
    database: Database, table: Table, autojump_clock: object
) -> None:
    puts = [_put(_item(sk)) for sk in (3, 1)]
    assert await database.items.write_many(table, puts) == [Written(True, 0, put.size) for put in puts]
    keys = [puts[1].key, encode_put_key(KEYS, _item(2)), puts[0].key]
    found = await database.items.get_many(table, keys, consistent=True)
    assert [getattr(stored, "item", None) for stored in found] == [puts[1].item, None, puts[0].item]


@pytest.mark.slow
@pytest.mark.parametrize("forward", [True, False])
async def test_slices_together_cover_the_range(
    database: Database, table: Table, forward: bool, autojump_clock: object
) -> None:
    puts = [_put(_item(sk)) for sk in range(10)]
    await database.items.write_many(table, puts)
    rest: KeyRange | None = KeyRange(puts[2].key, puts[9].key)
    items = []
    while rest is not None:
        read = RangeRead(rest, size_max=1 << 20, forward=forward, consistent=True)
        piece = await database.items.read(table, read)
        items += [row.item for row in piece.rows]
        rest = piece.rest
    expected = [put.item for put in puts[2:9]]
    assert items == (expected if forward else expected[::-1])


@pytest.mark.slow
async def test_a_slice_ends_at_its_count_or_after_the_item_that_exceeds_its_size(
    database: Database, table: Table, autojump_clock: object
) -> None:
    puts = [_put(_item(sk)) for sk in range(1, 6)]
    await database.items.write_many(table, puts)
    one = await database.items.read(
        table, RangeRead(EVERYTHING, size_max=1 << 20, count_max=1, consistent=True)
    )
    assert [row.item for row in one.rows] == [puts[0].item]
    assert one.rest is not None
    two = await database.items.read(table, RangeRead(EVERYTHING, size_max=puts[0].size, consistent=True))
    assert len(two.rows) == 2
    assert two.rest == EVERYTHING.after(two.rows[-1].key, forward=True)


SORT = KeyAttribute("n", "N")
LOCAL = attrs.evolve(
    SPEC,
    attributes=(*KEYS.attributes, SORT),
    local_indexes=(
        IndexSpec("other", (KEYS.partition,), (KeyAttribute("s", "S"),), Projection("ALL")),
        IndexSpec("by-n", (KEYS.partition,), (SORT,), Projection("KEYS_ONLY")),
    ),
)


@pytest.mark.slow
@pytest.mark.parametrize("fetch_items", [True, False])
@pytest.mark.parametrize("forward", [True, False])
async def test_a_local_index_returns_entries_or_items_in_its_order(
    database: Database, fetch_items: bool, forward: bool, autojump_clock: object
) -> None:
    await database.tables.create(ADDRESS, LOCAL)
    table = await database.tables.get(ADDRESS)
    items = [_item(sk, n={"N": str(sk * 7 % 10)}, x={"S": "x" * sk}) for sk in range(10)]
    written = await database.items.write_many(table, [_put(item) for item in items])
    assert all(one is not None and one.collection_size for one in written)
    items.sort(key=lambda item: int(item["n"]["N"]), reverse=not forward)
    entries = [{name: item[name] for name in ("pk", "sk", "n")} for item in items]
    read = RangeRead(
        EVERYTHING,
        size_max=1 << 20,
        forward=forward,
        consistent=True,
        index="by-n",
        fetch_items=fetch_items,
    )
    rest: KeyRange | None = EVERYTHING
    rows: list[Row] = []
    while rest is not None:
        piece = await database.items.read(table, attrs.evolve(read, keys=rest))
        rows += piece.rows
        rest = piece.rest
    assert [decode_item(row.item) for row in rows] == (items if fetch_items else entries)
    assert [row.size for row in rows] == [item_size(entry) for entry in entries]
    assert [row.fetched_size for row in rows] == [item_size(item) if fetch_items else 0 for item in items]
    size_max = rows[0].size + rows[0].fetched_size
    first = await database.items.read(table, attrs.evolve(read, size_max=size_max))
    assert len(first.rows) == 2, "the row that brings the sum above the size is the last"


@pytest.mark.slow
async def test_an_update_cannot_give_an_index_key_another_type(
    database: Database, autojump_clock: object
) -> None:
    await database.tables.create(ADDRESS, LOCAL)
    table = await database.tables.get(ADDRESS)
    assert table.indexes is not None
    wrong = CheckedExpression("SET n = :v", None, {":v": {"S": "x"}})
    key = encode_put_key(KEYS, _item(1))
    with pytest.raises(ApiError, match="Index Key n Expected: N Actual: S IndexName: by-n"):
        await database.items.write(table, Update(key, _item(1), wrong, index_keys=table.indexes.keys))
    assert await database.items.get(table, key, consistent=True) is None


async def test_a_transaction_is_performed_as_a_whole_or_not_at_all(
    database: Database, table: Table, autojump_clock: object
) -> None:
    puts = [_put(_item(1)), _put(_item(2))]
    items = [(table, put.key) for put in puts]
    check = Check(_put(_item(3)).key, ABSENT)
    actions = [*(Action(table, put) for put in puts), Action(table, check)]
    written = await database.transactions.write(actions, None)
    sizes = [(each.old_size, each.new_size) for each in written.results if isinstance(each, Written)]
    assert (written.committed, sizes) == (True, [(0, puts[0].size), (0, puts[1].size), (0, 0)])

    impossible = table_exists("x")
    refused = await database.transactions.write(
        [Action(table, Delete(puts[0].key)), impossible, Action(table, _put(_item(2), ABSENT))], None
    )
    assert (refused.committed, refused.results[1]) == (False, impossible)
    met = [each.condition_met for each in refused.results if isinstance(each, Written)]
    assert met == [True, False]
    expected = [StoredItem(put.item, put.size) for put in puts]
    assert await database.transactions.read([*items, (table, check.key)]) == [*expected, None]


@pytest.mark.slow
async def test_a_transaction_with_a_known_token_has_no_effect(
    database: Database, table: Table, autojump_clock: object
) -> None:
    token, put = Token(ADDRESS.account, ADDRESS.region, "t", TokenContent(b"p" * 16)), _put(_item(1))
    assert not (await database.transactions.write([Action(table, put)], token)).repeated
    await database.items.write(table, Delete(put.key))
    again = await database.transactions.write([Action(table, put)], token)
    assert (again.committed, again.repeated) == (True, True)
    assert again.results == [Written(True, 0, put.size)]
    upgraded = token._replace(content=TokenContent(b"p" * 16, "N", "T"))  # release 0.11 stored no options
    assert (await database.transactions.write([Action(table, put)], upgraded)).repeated
    assert await database.items.get(table, put.key, consistent=True) is None
    with pytest.raises(ApiError, match="IdempotentParameterMismatchException"):
        await database.transactions.write(
            [Action(table, Delete(put.key))], token._replace(content=TokenContent(b"d" * 16))
        )


@pytest.mark.slow
async def test_the_nearest_entries_of_a_vector_index_are_found(
    database: Database, autojump_clock: object
) -> None:
    filtered = KeyAttribute("n", "N")
    index = VectorIndexSpec("vec", "v", 2, "EUCLIDEAN", (filtered,), None, Projection("KEYS_ONLY"))
    await database.tables.create(ADDRESS, attrs.evolve(SPEC, vector_indexes=(index,)))
    table = await database.tables.get(ADDRESS)
    for sk in range(60):
        vector: dict[str, object] = {"L": [{"N": str(sk)}, {"N": "0"}]}
        await database.items.write(table, _put(_item(sk, v=vector, n={"N": str(sk % 2)}, x={"S": "x"})))
    await database.items.wait_for_index(table, "vec")
    assert table.indexes is not None
    [made] = table.indexes.vector
    odd = CheckedExpression("n = :n", None, {":n": {"N": "1"}})
    search = VectorSearch(made, EVERYTHING, struct.pack("<2f", 30, 0), odd, count_max=4)
    found = [decode_item(entry) for entry in await database.items.find_nearest(table, search)]
    assert {entry["sk"]["N"] for entry in found} >= {"27", "29", "31", "33"}
    assert {entry["n"]["N"] for entry in found} == {"1"}
    assert all(entry.keys() == {"pk", "sk", "n", "v"} for entry in found)
