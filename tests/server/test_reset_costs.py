"""A reset reads and writes as much as the test has written, whatever the seeds."""

import pytest

from server.runs import running
from trinamo.world.spool import Spool


async def test_a_reset_finds_its_items_among_empty_and_full_partitions(autojump_clock):
    async with running(partitions=8) as (user, run):
        await user.create()
        seeds = dict.fromkeys("abcde", "seed")
        await user.write(**seeds)
        await run.take()
        table_id = await user.described("TableId")
        await user.write(**dict.fromkeys("abcdefghijklmnop", "test"))
        await run.back()
        assert (await user.items(), await user.described("TableId")) == (seeds, table_id)


@pytest.mark.slow
async def test_a_reset_reads_little_of_a_large_checkpoint(autojump_clock, monkeypatch):
    def counted(spool, start, end):
        for record in read(spool, start, end):
            sizes.append(len(record))
            yield record

    read, sizes, text = Spool.read, [], "x" * 300_000
    async with running() as (user, run):
        await user.create()
        await user.write(**{f"k{number}": text for number in range(70)})
        await run.take()
        table_id = await user.described("TableId")
        monkeypatch.setattr(Spool, "read", counted)
        for _ in range(2):
            sizes.clear()
            await user.write(k7="test", new="test")
            await run.back()
        assert await user.described("TableId") == table_id
        assert 0 < sum(sizes) < 3_000_000
        found = [await user.GetItem(TableName="tab", Key={"pk": {"S": key}}) for key in ("k7", "new")]
        assert [each.get("Item", {}).get("v") for each in found] == [{"S": text}, None]
