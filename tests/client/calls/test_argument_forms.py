"""A first guess gets an error that shows the right form. Unusual arguments that are valid keep working."""

import traceback
from contextlib import asynccontextmanager
from dataclasses import dataclass
from enum import StrEnum
from functools import reduce
from operator import or_
from types import MappingProxyType, SimpleNamespace

import pytest

import trinamo.testing
from trinamo.client import Attr, Index, Key, connect
from trinamo.testing import BadControlRequest
from trinamo.testing.clusters.running import RunningCluster

KEY = {"sku": "S"}
TEA = {"sku": "tea"}
BY_SHELF = Index("by-shelf", {"shelf": "S"})


@dataclass(frozen=True)
class Product:
    sku: str


@asynccontextmanager
async def shop():
    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as db:
        await db.table("stock").create(KEY)
        yield cluster, db, db.table("stock")


def printed(error):
    return "".join(traceback.format_exception_only(error))


async def test_unusual_keys_and_indexes_create_a_table(autojump_clock):
    alike = SimpleNamespace(name="by-shelf", key={"shelf": "S"}, projection="all", local=False)
    of_pair = Index("by-shelf", [{"shelf": "S"}, {"row": "N"}])
    async with shop() as (_, db, _):
        for number, indexes in enumerate([{"a": BY_SHELF}.values(), iter([BY_SHELF]), [alike], [of_pair]]):
            table = db.table(name=f"table{number}")
            await table.create(MappingProxyType(KEY), indexes=indexes)
            assert (await table.describe())["GlobalSecondaryIndexes"][0]["IndexName"] == "by-shelf"
        await db.table("plain").create(KEY, indexes={})


async def test_unusual_collections_are_batches(autojump_clock):
    async with shop() as (_, _, stock):
        for target in stock, stock.entity(Product, key={"sku": "{sku}"}):
            await target.batch_put({})
            for batch in {"tea": Product("tea")}.values(), dict.fromkeys([Product("tea")]):
                await target.batch_put(batch)
                assert len(await target.batch_get(batch)) == 1
                await target.batch_delete(batch)
                assert await target.get(Product("tea")) is None


async def test_unusual_names_and_operators_work(autojump_clock):
    class Exists:
        def __ror__(self, attribute):
            return attribute.exists()

    name = StrEnum("Tables", ["stock"]).stock
    async with shop() as (cluster, db, stock):
        async with db.transaction() as t:
            assert t.put(name, TEA) is None
        either = reduce(or_, [Attr("sku") | Exists(), ~(Attr("row") == 1)])
        assert await stock.scan(filter=either).all() == [TEA]
        assert len(await cluster.split(name, TEA)) == 2


async def test_a_wrong_key_or_index_shows_the_form(autojump_clock):
    async with shop() as (_, db, stock):
        new = db.table("new")
        for key, kind in ("sku", ValueError), ([("sku", "S")], ValueError), (Product, TypeError):
            with pytest.raises(kind, match=r'{"id": "S"}'):
                await new.create(key)
        for indexes, kind in (
            ({"by-sku": KEY}, AttributeError),
            ([KEY], AttributeError),
            (BY_SHELF, TypeError),
        ):
            with pytest.raises(kind, match=r"\[Index\("):
                await new.create(KEY, indexes=indexes)
        with pytest.raises(ValueError, match=r'{"id": "S"}'):
            await new.create(KEY, indexes=[Index("by-shelf", "shelf")])
        for key in "tea", 7, ("tea", 7), [("sku", "tea")]:
            for method in stock.get, stock.delete, stock.update:
                with pytest.raises(TypeError, match=r'key.*{"id": "a"}'):
                    await method(key)


async def test_a_class_or_table_in_the_wrong_place_shows_the_form(autojump_clock):
    async with shop() as (cluster, db, stock):
        with pytest.raises(TypeError, match=r"into=User.*table\.entity"):
            db.table("stock", Product)
        with pytest.raises(BadControlRequest, match=r"name of a table.*not <Table stock>"):
            await cluster.split(stock)


async def test_a_batch_of_one_dict_shows_the_form(autojump_clock):
    async with shop() as (_, _, stock):
        for target in stock, stock.entity(Product, key={"sku": "{sku}"}):
            for method in target.batch_put, target.batch_get, target.batch_delete:
                with pytest.raises(TypeError, match=r'a list, such as \[{"id": "a"}\]'):
                    await method(TEA)


@pytest.mark.parametrize(
    "guess",
    [
        lambda: Key("sku") == "tea" & Key("at") > 1,
        lambda: Attr("row") > 1 | Attr("tags").size() > 1,
        lambda: Attr("row") > 1 & Attr("sku").exists(),
        lambda: Attr("sku").exists() & Attr("row") > 1,
        lambda: (Key("sku") == "tea") & Key("at") > 1,
        lambda: Attr("row") == Attr("shelf") | Attr("row") > 1,
        lambda: ~Attr("row") == 1,
    ],
)
def test_a_condition_without_parentheses_shows_the_form(guess):
    with pytest.raises(TypeError, match=r"parentheses, as in \(Attr"):
        guess()


async def test_an_awaited_write_of_a_transaction_shows_the_form(autojump_clock):
    async def awaited(target):
        async with db.transaction() as t:
            await t.put(target, Product("tea"))

    async def mistyped():
        async with db.transaction() as t:
            t.put(stock, TEA)
            raise TypeError("the order awaits payment")

    async with shop() as (_, db, stock):
        for target in stock, stock.entity(Product, key={"sku": "{sku}"}):
            with pytest.raises(TypeError) as raised:
                await awaited(target)
            assert "t.put(...) without await" in printed(raised.value)
        with pytest.raises(TypeError) as raised:
            await mistyped()
        assert "t.put" not in printed(raised.value)
        assert await stock.get(TEA) is None


async def test_a_split_on_a_running_server_shows_the_form(thread_cluster):
    async with connect(thread_cluster) as db:
        with pytest.raises(TypeError, match=r"name of a table.*not <Table stock>"):
            RunningCluster(thread_cluster.url, None, "us-east-1").split(db.table("stock"))
