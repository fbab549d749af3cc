"""A copy keeps what only the target has, or says that it may be lost."""

import pytest
import trio

from cli.test_copy_rejections import COPY, STREAM, copying
from trinamo.copying.progress import CopyFailed
from upstream.engines import key, table

pytestmark = pytest.mark.slow


async def test_a_resumed_copy_keeps_and_reports_a_write_to_the_target(autojump_clock):
    async with copying(items=3) as copier:
        await copier.open()
        mine = key("i1") | {"note": {"S": "mine"}}
        await copier.relay.ask("PutItem", COPY | {"Item": mine})
        copy, counts = await copier.open(), []
        await copy.scan(counts.append)
        verdict = await copy.verify(repair=False)
        assert (verdict.differing, verdict.examples, sum(counts)) == (1, [key("i1")], 3)
        assert (await copier.relay.ask("GetItem", COPY | {"Key": key("i1"), "ConsistentRead": True}))[
            "Item"
        ] == mine
        assert (await copy.verify(repair=True)).differing == 0


async def test_a_user_who_may_only_scan_the_target_can_resume_and_is_warned(autojump_clock):
    async with copying(items=3) as copier:
        await copier.open()
        copier.relay.reject("BatchGetItem", "AccessDeniedException")
        await (await copier.open()).scan()
        assert await copier.relay.ids("copy") == ["i0", "i1", "i2"]
        assert ["may replace an item" in each for each in copier.warnings] == [True]


@pytest.mark.parametrize(
    ("ours", "theirs", "warns"),
    [
        (None, "ends", True),
        ("until", "ends", True),
        ("ends", "ends", False),
        ("ends", None, False),
        (None, None, False),
    ],
)
async def test_each_run_warns_of_a_ttl_that_only_the_target_has(autojump_clock, ours, theirs, warns):
    async with copying() as copier:
        await copier.relay.ask("CreateTable", table("copy"))
        for name, attribute in ("orders", ours), ("copy", theirs):
            if attribute:
                expiry = {"Enabled": True, "AttributeName": attribute}
                await copier.relay.ask(
                    "UpdateTimeToLive", {"TableName": name, "TimeToLiveSpecification": expiry}
                )
        await copier.open()
        await copier.open()
        assert sum("has TTL on ends, unlike the source" in each for each in copier.warnings) == 2 * warns


@pytest.mark.parametrize("is_replaced", [False, True])
async def test_nobody_is_told_to_delete_the_only_copy(autojump_clock, is_replaced):
    async with copying(items=2, **STREAM) as copier:
        copy = await copier.open(follow=True)
        await copy.scan()
        await copier.relay.ask("DeleteTable", {"TableName": "orders"})
        if is_replaced:
            await copier.relay.ask("CreateTable", table("orders", **STREAM))
            with pytest.raises(CopyFailed, match=r"only copy of those items: give --table orders=NEW$"):
                await copier.open(follow=True)
        with (
            trio.fail_after(60),
            pytest.raises(CopyFailed, match=r"^orders was deleted .* only copy of its items$"),
        ):
            await copy.follow(lambda: False)
