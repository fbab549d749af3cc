"""The errors for a user's mistakes are true, and name the fix."""

import inspect
import pickle
import traceback
from collections.abc import Iterable
from contextlib import AsyncExitStack, asynccontextmanager

import attrs
import pytest

import trinamo.testing
from trinamo.client import (
    Attr,
    Key,
    OutcomeUnknown,
    ResourceNotFound,
    Unprocessed,
    ValidationError,
    VersionConflict,
    connect,
)
from trinamo.client.errors import name_tables
from trinamo.client.results import encode_token

ANN = Key("user") == "ann"


@asynccontextmanager
async def notes():
    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as db:
        table = db.table("notes")
        await table.create({"user": "S", "at": "N"})
        await table.batch_put({"user": user, "at": at} for user in ("ann", "bob") for at in range(3))
        yield table


def printed(error):
    return "".join(traceback.format_exception_only(error))


async def test_a_wrong_keyword_names_the_right_one(autojump_clock):
    async with notes() as table:
        results = table.query(ANN)
        with pytest.raises(TypeError, match=r"\.all\(\)"):
            await results
        with pytest.raises(TypeError, match="async for"):
            list(results)
        with pytest.raises(TypeError, match="async with"):
            await connect("tcp://127.0.0.1:1")
        # Frameworks decide by these checks what to do with a returned value.
        assert not inspect.isawaitable(results)
        assert not isinstance(results, Iterable)
        with pytest.raises(TypeError, match='the type of id must be "S"'):
            await table.client.table("typed").create({"id": int})


async def test_connect_works_in_an_exit_stack_and_as_a_decorator(autojump_clock):
    with pytest.raises(TypeError, match="colour"):
        connect("tcp://127.0.0.1:1", colour="red")
    async with trinamo.testing.cluster(nodes=1) as cluster, AsyncExitStack() as stack:
        db = await stack.enter_async_context(connect(cluster))
        assert not await db.table("notes").exists()

        @connect(cluster)
        async def halved(number):
            return 1 / number

        assert (await halved(2), await halved(number=4), halved.__name__) == (0.5, 0.25, "halved")
        with pytest.raises(ZeroDivisionError):
            await halved(0)
        with pytest.raises(ValueError, match="pool_size"):
            await connect(cluster, pool_size=0)(halved)(1)


def test_an_error_that_is_told_its_table_twice_keeps_its_text():
    error = ResourceNotFound("ResourceNotFoundException", "gone", 400, {})
    for _ in range(2):
        name_tables(error, ["notes"])
    with pytest.raises(ResourceNotFound, match=r"gone$"):
        raise error


async def test_the_traceback_names_a_missing_table_and_the_text_stays(autojump_clock):
    async with notes() as table:
        with pytest.raises(ResourceNotFound, match=r"^\w+: Requested resource not found$") as missing:
            await table.client.table("source").get({"id": 1})
    assert "the request is for source" in printed(missing.value)
    assert printed(pickle.loads(pickle.dumps(missing.value))) == printed(missing.value)


@pytest.mark.slow
@pytest.mark.parametrize(
    "key",
    [
        {"user": {"S": "bob"}, "at": {"N": "1"}},
        {"user": {"S": "ann"}, "at": {"N": "0"}},
        {"user": {"S": "ann"}, "at": {"N": "one"}},
        {"user": {"S": "ann"}, "at": 1},
        {"id": {"S": "ann"}},
    ],
)
async def test_a_foreign_page_token_is_a_value_error_and_a_validation_error(autojump_clock, key):
    async with notes() as table:
        with pytest.raises(ValidationError) as rejected:
            await table.query(ANN & (Key("at") > 0)).page(1, start=encode_token([key]))
    assert isinstance(rejected.value, ValueError)
    assert rejected.value.table == "notes"


async def test_a_wrong_query_is_not_blamed_on_its_token(autojump_clock):
    async with notes() as table:
        token = (await table.query(ANN).page(1)).token
        with pytest.raises(ValidationError) as rejected:
            await table.query(ANN, index="missing").page(1, start=token)
    assert not isinstance(rejected.value, ValueError)


@attrs.frozen
class Seat:
    user: str
    at: int
    version: int = 0


@pytest.mark.slow
@pytest.mark.parametrize("way", ["create", "versioned put", "conditional put"])
@pytest.mark.parametrize("is_repeated", [False, True])
async def test_a_transaction_may_have_succeeded_only_if_no_action_disproves_it(
    autojump_clock, way, is_repeated
):
    async with notes() as table:
        seats = table.entity(Seat, key={"user": "{user}", "at": "{at}"}, version="version")

        async def book(at):
            async with table.client.transaction() as t:
                t.put(seats, Seat("eve", 0))
                if way == "create":
                    t.create(seats, Seat("eve", at))
                elif way == "versioned put":
                    t.put(seats, Seat("eve", at))
                else:
                    t.put(table, {"user": "eve", "at": at}, condition=Attr("user").missing())

        await book(1)
        with pytest.raises(VersionConflict) as conflict:
            await book(1 if is_repeated else 2)
    for error in conflict.value, conflict.value.reasons[0], pickle.loads(pickle.dumps(conflict.value)):
        assert ("may have succeeded" in str(error)) == is_repeated


@pytest.mark.parametrize(
    "error",
    [
        OutcomeUnknown("PutItem", "lost"),
        Unprocessed("notes", [{}]),
        ValidationError("Code", "no", 400, {"a": 1}),
    ],
)
def test_an_error_survives_pickle(error):
    loaded = pickle.loads(pickle.dumps(error))
    assert (type(loaded), str(loaded), vars(loaded)) == (type(error), str(error), vars(error))
