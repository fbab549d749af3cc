"""What `trinamo.client` remembers about its reads ends with the test, or with the simulated run."""

import pytest

from testing.fresh_project import pytest_run, write

PROJECT = """
import asyncio
from dataclasses import dataclass

import pytest
import tables

from trinamo.client import Key, connect
from trinamo.testing import simulate

TABLES = [tables.table("notes")]
ITEM = {"id": "a", "color": "red"}


@dataclass
class Note:
    id: str
    text: str = ""


@dataclass
class Memo(Note):
    pass


def after_put(note, *, reads=False):
    async def main():
        async with connect("http://localhost:8000") as db:
            notes = db.table("notes")
            await notes.put(ITEM)
            if reads:
                await notes.query(Key("id") == "a", into=type(note)).all()
            await notes.put(note)
            return "color" in await notes.get({"id": "a"}, consistent=True)

    return asyncio.run(main())


@pytest.fixture(scope="module")
def memo():
    from trinamo.client import Schema

    return Schema(Memo, key={"id": "{id}"}).load(ITEM, plain=True)


@pytest.mark.dynamodb(tables=TABLES)
@pytest.mark.parametrize("time", [1, 2])
def test_a_put_keeps_only_after_this_tests_read(dynamodb_url, memo, time):
    assert not after_put(Note("a"))
    assert after_put(Note("a"), reads=True)
    assert after_put(memo)


@simulate(tables=TABLES, runs=3, faults=[])
def test_each_run_begins_alike(sim):
    assert not after_put(Note("a"))
    assert after_put(Note("a"), reads=True)
"""


@pytest.mark.slow
def test_no_put_depends_on_an_earlier_test_or_run(tmp_path):
    write(tmp_path, {"test_notes.py": PROJECT})
    output = pytest_run(tmp_path)
    assert "3 passed" in output, output
