"""A batch may repeat a key."""

from decimal import Decimal

import pytest

import trinamo.testing
from trinamo.client import connect


@pytest.mark.parametrize(
    ("kind", "keys"),
    [
        ("S", ["a", "b", "a"]),
        ("N", [10, 2, Decimal("1.00E+1")]),
        ("N", [Decimal("1.5"), 2, Decimal("1.50")]),
        ("B", [b"a", b"b", bytearray(b"a")]),
    ],
)
async def test_a_repeated_key_is_read_once_and_its_last_write_wins(autojump_clock, kind, keys):
    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as db:
        table = db.table("scores")
        await table.create({"game": "S", "player": kind})
        many = [{"game": "go", "player": key} for key in keys * 40]
        await table.batch_put({**key, "score": score} for score, key in enumerate(many))
        found = await table.batch_get([*many, {"player": keys[0], "game": "go"}], consistent=True)
        assert sorted(item["score"] for item in found) == [118, 119]
        await table.batch_delete(many)
        assert await table.batch_get(many, consistent=True) == []
