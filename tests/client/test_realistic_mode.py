"""The client's waiters and the examples of its guide work with the delays and stale reads of AWS."""

import contextlib
import re
import runpy
from pathlib import Path

import pytest

import trinamo.testing
from trinamo.client import connect

DOCS = Path(__file__).resolve().parents[2] / "docs"
real_cluster = trinamo.testing.cluster


@contextlib.asynccontextmanager
async def lagging_cluster():
    """Realistic mode makes only some reads stale. With the faults, no example passes by luck."""
    async with real_cluster(nodes=1, mode="realistic") as cluster:
        cluster.faults.stale_reads(lag_ms=10_000)
        cluster.faults.index_lag(lag_ms=10_000)
        yield cluster


@pytest.mark.slow
def test_the_first_program_of_the_guide_reads_its_write(monkeypatch, capsys):
    program = re.search(r"```python\n(.*?)```", (DOCS / "client/guide.md").read_text(), re.DOTALL)[1]
    monkeypatch.setattr(trinamo.testing, "cluster", lagging_cluster)
    exec(program, {})
    assert capsys.readouterr().out == "open 9.95\n"


@pytest.mark.parametrize("example", ["use_a_plain_table", "use_entities"])
async def test_the_later_examples_of_the_guide_pass_their_assertions(example, autojump_clock):
    recipe = runpy.run_path(str(DOCS / "recipes/test_client_guide.py"))
    async with lagging_cluster() as cluster, connect(cluster) as db:
        await recipe[example](db)


async def test_alter_waits_for_a_new_vector_index(autojump_clock):
    index = {
        "IndexName": "similar",
        "VectorAttribute": {"AttributeName": "embedding"},
        "Dimensions": 3,
        "DistanceFunction": "EUCLIDEAN",
        "Projection": {"ProjectionType": "KEYS_ONLY"},
    }
    async with real_cluster(nodes=1, mode="realistic") as cluster, connect(cluster) as db:
        songs = db.table("songs")
        await songs.create({"title": "S"})
        await songs.alter(VectorIndexUpdates=[{"Create": index}])
        assert [each["IndexStatus"] for each in (await songs.describe())["VectorIndexes"]] == ["ACTIVE"]
