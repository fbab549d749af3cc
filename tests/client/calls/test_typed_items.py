"""Objects in the requests of a table: keys, conditions, updates, results and sparse indexes."""

import enum
import subprocess
import sys
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from fractions import Fraction
from typing import Annotated, Literal
from uuid import UUID

import pytest

from client.stage import Stage, everywhere
from trinamo.client import (
    Add,
    Attr,
    Converter,
    EpochSeconds,
    Index,
    Key,
    NotAnAttribute,
    OmitNone,
    Set,
    ValidationError,
    connect,
)

NOON = datetime(2026, 5, 4, 12, tzinfo=UTC)
HOUR = timedelta(hours=1)


class State(enum.Enum):
    NEW = "new"
    USED = "used"


@dataclass
class Visit:
    user: UUID
    at: Annotated[datetime, EpochSeconds]
    ends: Annotated[datetime | None, EpochSeconds] = None
    state: State = State.NEW
    seen: list[Annotated[datetime, EpochSeconds]] = field(default_factory=list)
    states: set[State] = field(default_factory=set)
    note: Annotated[str | None, OmitNone] = None
    kind: Literal["visit"] = "visit"


@dataclass
class Share:
    user: str
    at: int
    part: Fraction | None = None
    owner: str | None = None
    group: str | None = None
    kind: Literal["share"] = "share"


@everywhere
async def test_the_fields_of_into_convert_keys_conditions_and_updates(stage: Stage) -> None:
    table, user = await stage.orders(), UUID(int=1)
    key = {"user": user, "at": NOON}
    first = Visit(user, NOON, NOON, states={State.NEW}, note="x")
    await table.put(first)
    changes = (
        Set("ends", Attr("ends") + HOUR),
        Set("seen", Attr("seen").append([NOON])),
        Set("state", State.USED),
    )
    condition = Attr("ends").between(NOON, NOON + HOUR) & Attr("states").contains(State.NEW)
    second = await table.update(
        key, *changes, Set("states", set()), Set("note", None), condition=condition, into=Visit
    )
    assert second == Visit(user, NOON, NOON + HOUR, State.USED, [NOON])
    assert await table.get({"user": user, "at": 1777896000}) == {
        "user": str(user),
        "at": 1777896000,
        "ends": 1777899600,
        "state": "used",
        "seen": [1777896000],
        "kind": "visit",
    }
    found = table.query(
        (Key("user") == user) & (Key("at") >= NOON), filter=Attr("seen").contains(NOON), into=Visit
    )
    assert await found.all() == await table.batch_get([key], into=Visit) == [second]
    assert await table.put(first, condition=Attr("ends") > NOON, returning="old", into=Visit) == second
    async with stage.db.transaction() as t:
        t.update(table, key, Set("ends", NOON), condition=Attr("ends") == NOON, of=Visit)
    assert await table.delete(key, returning="old", into=Visit) == first
    with pytest.raises(NotAnAttribute, match=r"Visit\.states: DynamoDB does not allow empty sets"):
        await table.update(key, Add("states", set()), into=Visit)


@pytest.mark.slow
@everywhere
async def test_every_read_takes_a_union_and_the_converters_of_connect(stage: Stage) -> None:
    await stage.orders()
    both = [Share(str(UUID(int=1)), 1, Fraction(1, 3)), Visit(UUID(int=1), NOON)]
    keys = [{"user": UUID(int=1), "at": at} for at in (1, 1777896000)]
    async with connect(stage.target, converters={Fraction: Converter(str, Fraction)}) as db:
        table, into = db.table("orders"), Share | Visit
        async with db.transaction() as t:
            for each in both:
                t.put("orders", each)
        assert await table.query(Key("user") == UUID(int=1), into=into).all() == both
        assert await table.scan(into=into).all() == both
        assert await db.transact_get(*[("orders", key) for key in keys], into=into) == both
        assert [await table.get(key, into=into) for key in keys] == both


@pytest.mark.slow
@everywhere
async def test_none_in_an_index_key_is_left_out_by_a_client_that_did_not_create_the_table(
    stage: Stage,
) -> None:
    table = await stage.orders(indexes=[Index("owners", {"owner": "S", "group": "S"})])
    await stage.db.table("plain").create({"user": "S", "at": "N"})
    async with connect(stage.target) as db:
        await db.table("orders").put(Share("ann", 0))
    async with connect(stage.target) as db:
        await db.table("orders").batch_put([Share("ann", at) for at in range(1, 30)])
    for _ in range(2):  # a repeat with the same token meets the rejection again
        async with connect(stage.target) as db, db.transaction(token="once") as t:
            t.put("orders", Share("ann", 30))
            t.put("plain", Share("ann", 30))
    assert await table.scan().all() == [
        {"user": "ann", "at": at, "part": None, "kind": "share"} for at in range(31)
    ]
    assert (await stage.db.table("plain").get({"user": "ann", "at": 30}))["owner"] is None
    with pytest.raises(ValidationError, match="Type mismatch for Index Key owner"):
        await table.put({"user": "ann", "at": 1, "owner": 5})


@dataclass
class Gift:
    user: str
    at: int
    owner: str | None = "the bank"


@pytest.mark.slow
@everywhere
async def test_none_in_an_index_key_is_rejected_if_it_would_be_read_back_as_the_default(stage: Stage) -> None:
    table = await stage.orders(indexes=[Index("owners", {"owner": "S"})])
    with pytest.raises(NotAnAttribute, match=r"Gift\.owner: .* OmitNone"):
        await table.put(Gift("ann", 1, None))
    with pytest.raises(NotAnAttribute, match=r"Gift\.owner"):
        await table.batch_put([Gift("ann", 1, None)])
    await table.put(Gift("ann", 2))
    assert await table.scan(into=Gift).all() == [Gift("ann", 2)]


PROGRAM = """
from dataclasses import dataclass
from typing import Any, assert_type
from trinamo.client import Client, Key, Set, Stream

@dataclass
class A: ...
@dataclass
class B: ...

async def main(db: Client) -> None:
    table = db.table("t")
    assert_type(await table.get({}, into=A), A | None)
    assert_type(await table.get({}, into=A | B), A | B | None)
    assert_type(await table.query(Key("a") == 1, into=A | B).all(), list[A | B])
    assert_type(await table.scan(into=A | B).first(), A | B | None)
    assert_type(table.stream(into=A | B), Stream[A | B])
    assert_type(await table.batch_get([], into=A | B), list[A | B])
    assert_type(await db.transact_get((table, {}), into=A | B), list[A | B | None])
    assert_type(await table.update({}, Set("a", 1)), dict[str, Any])
    assert_type(await table.update({}, Set("a", 1), into=A | B), A | B)
    assert_type(await table.update({}, Set("a", 1), returning="old", into=A), A | None)
    assert_type(await table.put(A(), returning="old", into=A), A | None)
    assert_type(await table.delete({}, returning="old", into=A), A | None)
"""


@pytest.mark.slow
def test_mypy_knows_the_types_of_results(tmp_path) -> None:
    from mypy.options import COMPLETE_FEATURES

    if "TypeForm" not in COMPLETE_FEATURES:
        pytest.skip("this mypy does not know TypeForm, which a union in `into=` needs")
    command = [sys.executable, "-m", "mypy", "--strict", "--config-file", "", "-c", PROGRAM]
    ended = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=180, check=False)
    assert ended.returncode == 0, ended.stdout + ended.stderr
