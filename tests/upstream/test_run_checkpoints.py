"""The checkpoints of a test run at another endpoint, which gets the writes again."""

from contextlib import asynccontextmanager

import pytest

from server.runs import Run, User
from trinamo.server.config import Config
from trinamo.server.remote import Remote
from trinamo.testing.in_process import serving
from upstream.relay import relayed


@asynccontextmanager
async def beside(setting, records):
    async with relayed() as relay:
        config = Config(
            nodes=1, shared=True, **{setting: Remote(target=relay.url, temporary=True, records=records)}
        )
        async with serving(config, None) as (served, _):
            yield User(served._cluster), await Run.begin(served._control_request), User(relay.engine)


@pytest.mark.slow
@pytest.mark.parametrize("setting", ["upstream", "compare"])
async def test_changes_are_applied_to_other_tables(autojump_clock, tmp_path, setting):
    async with beside(setting, tmp_path) as (user, run, endpoint):
        for name in "tab", "found", "unused":
            await user.create(name)
            await user.write(name, a="ended")
        await run.take()
        await user.write(b="own")
        await user.create("both")
        await user.write("both", b="own")
        own = await run.take(needed=["found"])
        await run.back(0, owns_cluster=True)
        for name in "both", "tab":
            await user.create(name)
            await user.write(name, a="base")
        await user.DeleteTable(TableName="tab")
        await run.apply(own, await run.take())
        expected = {"tab": {"b": "own"}, "found": {}, "both": {"a": "base", "b": "own"}}
        for owns_cluster in False, True:
            await user.write(c="test")
            await run.back(owns_cluster=owns_cluster)
            assert await user.tables() == expected
            prefixed = await endpoint.tables()
            assert {name.rpartition("-")[2]: items for name, items in prefixed.items()} == expected


async def test_changes_after_a_reset_replace_the_base(autojump_clock, tmp_path):
    async with beside("upstream", tmp_path) as (user, run, _):
        await user.create("ended")
        await run.take()
        await user.cluster.reset()
        await user.create()
        await user.write(a="own")
        await run.apply(await run.take(), 0)
        assert await user.tables() == {"tab": {"a": "own"}}
