"""The limits of what a class's own code may do to conditions and updates."""

from dataclasses import dataclass
from typing import Annotated

import pydantic
import pytest

from client.stage import Place
from trinamo.client import Add, Attr, CannotLoad, ConditionalCheckFailed, Index, Remove, Set, VersionConflict
from trinamo.client.calls.item_requests import ItemRequests

KEY = {"pk": "ID#{id}"}


@pytest.fixture
def run(thread_cluster):
    def with_table(check):
        async def scenario(stage):
            table = stage.db.table("edges")
            await table.create({"pk": "S"}, indexes=[Index("gsi", {"gpk": "S"}, "keys")])
            await check(table)

        Place("asyncio", "tcp", thread_cluster).run(scenario)

    return with_table


class Forms(pydantic.BaseModel):
    scaled: Annotated[int, pydantic.PlainSerializer(lambda tons: tons * 1000)] = 0
    text: Annotated[int, pydantic.PlainSerializer(str)] = 0


@pytest.mark.parametrize(("name", "sent"), [("scaled", [{"N": "5000"}]), ("text", [{"S": "5"}, {"N": "5"}])])
def test_the_plain_form_matches_only_if_it_is_read_as_the_same_value(name, sent):
    request = ItemRequests("t", code="on").make(filter=Attr(name) == 5, of=Forms)
    assert list(request["ExpressionAttributeValues"].values()) == sent


def test_a_missing_attribute_does_not_satisfy_the_rest_of_a_condition(run):
    @dataclass
    class Door:
        id: str
        gpk: str | None = None
        is_open: bool = False

    async def check(table):
        doors = table.entity(Door, key=KEY, indexes={"gsi": {"gpk": "{gpk}"}})
        await doors.put(Door("1", "a"))
        condition = Attr("gpk").is_in(["a", None]) & Attr("is_open").is_in([True])
        assert await doors.scan(filter=condition, consistent=True).all() == []

    run(check)


def test_an_update_cannot_make_the_class_derive_another_key(run):
    @dataclass
    class Page:
        id: str
        title: str

        def __post_init__(self):
            self.id = self.title.lower()

    async def check(table):
        pages = table.entity(Page, key=KEY)
        page = await pages.put(Page("", "Home"))
        with pytest.raises(CannotLoad, match="a primary key cannot change"):
            await pages.update(page, Set("title", "Away"))
        assert await pages.get(page, consistent=True) == page

    run(check)


class Cart(pydantic.BaseModel):
    id: str = "1"
    prices: list[int] = []
    fee: int = pydantic.Field(0, ge=0)
    version: int = 0

    @pydantic.computed_field
    def total(self) -> int:
        return sum(self.prices) + self.fee


def test_removed_positions_are_those_of_the_old_list(run):
    async def check(table):
        carts = table.entity(Cart, key=KEY, version="version")
        await carts.update(await carts.put(Cart(prices=[1, 20, 300])), Remove("prices[0]", "prices[1]"))
        assert (await table.get({"pk": "ID#1"}, consistent=True))["total"] == 300

    run(check)


def test_a_transaction_derives_from_the_item_and_not_from_a_partial_object(run):
    async def check(table):
        carts = table.entity(Cart, key=KEY, indexes={"gsi": {"gpk": "ALL"}}, version="version")
        await carts.put(Cart(prices=[50]))
        [partial] = await carts.index("gsi", partial=True).query().all()
        partial.version = 1
        async with table.client.transaction() as t:
            t.update(carts, partial, Set("fee", 2))
        assert (await table.get({"pk": "ID#1"}, consistent=True))["total"] == 52

    run(check)


def test_a_guarded_sum_is_left_to_its_condition(run):
    async def check(table):
        carts = table.entity(Cart, key=KEY, version="version")
        await carts.put(Cart(fee=3))
        async with table.client.transaction() as t:
            t.update(carts, Cart(version=1), Add("fee", -1), condition=Attr("fee") > 0)
        assert (await carts.get(id="1", consistent=True)).fee == 2

    run(check)


def test_a_passed_check_does_not_disprove_an_earlier_attempt(run):
    async def check(table):
        carts = table.entity(Cart, key=KEY, version="version")
        other = await carts.put(Cart(id="2"))

        async def order():
            async with table.client.transaction() as t:
                t.put(carts, Cart())
                t.check(carts, other)

        await order()
        with pytest.raises(VersionConflict, match="may have succeeded"):
            await order()

    run(check)


@pytest.mark.slow
def test_a_condition_that_is_too_long_for_all_forms_is_rejected(run):
    class Row(pydantic.BaseModel):
        pk: str
        text: Annotated[int, pydantic.PlainSerializer(str)]

    async def check(table):
        await table.put(Row(pk="a", text=399))
        lists = [Attr("text").is_in(range(start, start + 100)) for start in range(0, 400, 100)]
        condition = lists[0] | lists[1] | lists[2] | lists[3]
        with pytest.raises(ValueError, match="Use shorter lists"):
            table.scan(filter=condition, into=Row)
        assert (await table.scan(filter=lists[3], into=Row, consistent=True).first()).pk == "a"

    run(check)


def test_a_none_that_a_validator_made_permits_no_write(run):
    blank_is_none = Annotated[str | None, pydantic.BeforeValidator(lambda text: text or None)]

    class User(pydantic.BaseModel):
        id: str = "1"
        token: blank_is_none = None
        codes: list[blank_is_none] = [None]

    async def check(table):
        users, token = table.entity(User, key=KEY), Attr("token")
        user = await users.put(User())
        matches = [token == "", token.is_in(["", "a"]), ~(token != ""), Attr("codes").contains("")]
        for condition in [*matches, token != "", ~(token == "")]:
            with pytest.raises(ConditionalCheckFailed):
                await users.delete(user, condition=condition)
        assert await users.scan(filter=token == "", consistent=True).all() == [user]
        await users.delete(user, condition=token.is_in([None]))

    run(check)
