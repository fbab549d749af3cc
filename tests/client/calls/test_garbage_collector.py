"""A large read does not start the garbage collector again and again, and leaves its settings as they were."""

import gc
from dataclasses import dataclass

import pytest

from dynamodb.support.server import serving
from trinamo.client import CannotLoad, connect

THRESHOLDS = (500, 9, 8)


@pytest.fixture
def collections():
    """The generations that were collected, with thresholds that the program has set."""
    seen, before = [], gc.get_threshold()

    def note(phase, details):
        if phase == "start":
            seen.append(details["generation"])

    gc.set_threshold(*THRESHOLDS)
    gc.callbacks.append(note)
    yield seen
    gc.callbacks.remove(note)
    gc.set_threshold(*before)


@pytest.fixture
def url():
    """A server in another process, since one in this process would pause the collector too."""
    with serving() as server:
        yield server.url


@dataclass
class Numbered:
    id: int


@pytest.mark.slow
async def test_a_large_read_pauses_the_collector_and_resumes_it(url, collections):
    async with connect(url) as db:
        table = db.table("grids")
        await table.create({"id": "S"})
        await table.batch_put({"id": f"g{each}", "rows": [[[]]] * 2_000} for each in range(10))
        for read in table.scan().all, lambda: table.batch_get({"id": f"g{each}"} for each in range(10)):
            collections.clear()
            assert len(await read()) == 10
            assert len(collections) < 20  # the objects are enough for 200
            assert gc.get_threshold() == THRESHOLDS
        with pytest.raises(CannotLoad):
            await table.scan(into=Numbered).all()
        assert gc.get_threshold() == THRESHOLDS
