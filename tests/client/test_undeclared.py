"""The client logs a put that can delete attributes which a read with `into=` has ignored."""

from dataclasses import dataclass, field
from typing import Annotated, TypedDict

import pydantic
import pytest

import trinamo.testing
from trinamo.client import NotStored, connect
from trinamo.client.calls import undeclared
from trinamo.client.calls.item_requests import ItemRequests
from trinamo.client.codec import losses

KEY = {"id": "a"}


@dataclass
class Narrow:
    id: str


@dataclass
class Other:
    size: int


@dataclass
class Derived:
    id: str
    color: Annotated[str, NotStored] = field(init=False, default="red")


@dataclass
class Delegating:
    id: str
    settings: dict[str, str] = field(default_factory=dict)

    def __getattr__(self, name):
        return self.settings[name]


class Closed(pydantic.BaseModel):
    id: str


class Open(pydantic.BaseModel, extra="allow"):
    id: str


class Mapped(TypedDict):
    id: str


@pytest.mark.slow
@pytest.mark.parametrize("in_bulk", [False, True])
@pytest.mark.parametrize(
    ("into", "count"),
    [(Narrow, 1), (Other | Narrow, 1), (Closed, 1), (Delegating, 1), (Open, 0), (Mapped, 0), (Derived, 0)],
)
async def test_a_put_after_a_read_names_the_ignored_attribute_once(
    autojump_clock, caplog, into, count, in_bulk
):
    losses.report.cache_clear()
    undeclared._classes.cache_clear()
    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as db:
        cars, copies = db.table("cars"), db.table("copies")
        for table in cars, copies:
            await table.create({"id": "S"})
        await cars.put(KEY | {"color": "red"})
        [car] = await cars.scan(into=into).all() if in_bulk else [await cars.get(KEY, into=into)]
        await copies.put(car)
        assert "'color'" not in caplog.text
        for _ in range(2):
            await (db.table("cars").batch_put([car]) if in_bulk else cars.put(car))
        assert caplog.text.count("'color'") == count


async def test_a_method_does_not_declare_an_attribute_of_its_name(autojump_clock, caplog):
    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as db:
        await (forms := db.table("forms")).create({"id": "S"})
        await forms.put(KEY | {"schema": 2, "json": "{}", "\x1b[2J": 1})
        await forms.put(await forms.get(KEY, into=Closed))
    assert r"Closed does not declare: '\x1b[2J', 'json', 'schema'." in caplog.text


async def test_an_attribute_that_the_put_writes_is_not_reported(autojump_clock, caplog):
    class Stamped(pydantic.BaseModel, extra="allow"):
        id: str

        @pydantic.model_validator(mode="before")
        @classmethod
        def without_stamp(cls, values):
            return {"id": values["id"]}

    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as db:
        await (letters := db.table("letters")).create({"id": "S"})
        await letters.put(KEY | {"stamp": 1, "seal": 1})
        letter = await letters.get(KEY, into=Stamped)
        letter.stamp = 2
        await letters.put(letter)
    assert "Stamped does not declare: 'seal'." in caplog.text


def test_attribute_names_that_are_data_are_not_all_remembered():
    load = ItemRequests("votes").loader(Narrow)
    for number in range(1_000):
        load({"id": {"S": "a"}, f"voter {number}": {"BOOL": True}})
    assert len(undeclared._classes("votes")[Narrow].seen) < 300
