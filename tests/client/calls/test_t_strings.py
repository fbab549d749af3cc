"""The values of a t-string become parameters, in `Raw` and in PartiQL."""

from decimal import Decimal
from fractions import Fraction
from string.templatelib import Template

import pytest

from trinamo.client import Attr, ConditionalCheckFailed, Converter, NotAnAttribute, Raw, connect
from trinamo.testing import cluster

KEY = {"id": "tea"}
HOSTILE = "x' OR id = 'tea"


@pytest.fixture
async def db(autojump_clock):
    converters = {Fraction: Converter(str, Fraction)}
    async with cluster(nodes=1) as running, connect(running, converters=converters) as db:
        await db.table("goods").create({"id": "S"})
        await db.table("goods").put({**KEY, "price": 5, "status": "new"})
        yield db


async def test_the_example_of_the_manual(autojump_clock, db):
    goods, limit = db.table("goods"), 6
    await goods.put({"id": "pot", "price": 20})
    cheap = await goods.scan(filter=Raw(t"price < {limit}")).all()
    found = await db.execute_statement(Statement=t"SELECT * FROM goods WHERE price < {limit}")
    assert len(cheap) == len(found["Items"]) == 1


async def test_raw_takes_values_and_attributes(autojump_clock, db):
    goods, limit, tags = db.table("goods"), Decimal("4.5"), {"green"}
    is_new = Raw(t"price > {limit} AND {Attr('status')} = :new", values={":new": "new"})
    item = await goods.update(
        KEY, Raw(t"SET tags = {tags}, price = price + {1}"), condition=is_new & (Attr("price") < 6)
    )
    assert item == {**KEY, "price": 6, "status": "new", "tags": tags}
    assert await goods.query(Raw(t"id = {'tea'}"), filter=Raw(t"contains(tags, {'green'})")).all() == [item]
    with pytest.raises(ConditionalCheckFailed):
        await goods.delete(KEY, condition=Raw(t"id = {HOSTILE}"))


async def test_each_operation_of_partiql_takes_them(autojump_clock, db):
    part, name = Fraction(1, 3), "goods"
    await db.execute_statement(Statement=t"UPDATE goods SET part = {part} WHERE id = {'tea'}")
    await db.batch_execute_statement(
        Statements=[{"Statement": t"INSERT INTO goods VALUE {{'id': {HOSTILE}}}"}]
    )
    await db.execute_transaction(
        TransactStatements=[{"Statement": t"UPDATE goods SET note = 'why?' SET price = {7} WHERE id = 'tea'"}]
    )
    response = await db.execute_statement(
        Statement=Template(f'SELECT * FROM "{name}"') + t" WHERE id = {HOSTILE}"
    )
    assert response["Items"] == [{"id": {"S": HOSTILE}}]
    assert await db.table(name).get(KEY) == {
        **KEY,
        "price": 7,
        "status": "new",
        "part": "1/3",
        "note": "why?",
    }


@pytest.mark.parametrize(
    ("parameters", "error", "message"),
    [
        ({"Statement": t"DELETE FROM goods WHERE id = '{'tea'}'"}, ValueError, "cannot stand in quotes"),
        (
            {"Statement": t'DELETE FROM "{"goods"}" WHERE id = {"tea"}'},
            ValueError,
            "Add a table's name as text",
        ),
        ({"Statement": t"DELETE FROM goods WHERE id = {'tea'!r}"}, ValueError, "cannot have a conversion"),
        (
            {"Statement": t"DELETE FROM goods WHERE id = {'tea'}", "Parameters": []},
            ValueError,
            "omit Parameters",
        ),
        ({"Statement": t"DELETE FROM goods WHERE price = {5.5}"}, NotAnAttribute, "float"),
    ],
)
async def test_a_slip_is_named_and_nothing_is_sent(autojump_clock, db, parameters, error, message):
    with pytest.raises(error, match=message):
        await db.execute_statement(**parameters)
    assert await db.table("goods").get(KEY)
