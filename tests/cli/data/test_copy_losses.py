"""A copy keeps what only the target has, or refuses to go on."""

import pytest
import trio

from cli.data.test_copy_rejections import COPY, STREAM, TAGS, copying, is_copy
from trinamo.client.retries import is_read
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


async def test_a_user_who_may_only_scan_the_target_resumes_only_with_repair(autojump_clock):
    async with copying(items=3) as copier:
        await copier.open()
        copier.relay.reject("BatchGetItem", "AccessDeniedException")
        with pytest.RaisesGroup(pytest.RaisesExc(CopyFailed, match="may not send BatchGetItem .* --repair")):
            await (await copier.open()).scan()
        assert await copier.relay.ids("copy") == []
        await (await copier.open(repair=True)).scan()
        assert (await copier.relay.ids("copy"), copier.warnings) == (["i0", "i1", "i2"], [])


async def set_ttl(copier, name, attribute):
    if attribute:
        expiry = {"Enabled": True, "AttributeName": attribute}
        await copier.relay.ask("UpdateTimeToLive", {"TableName": name, "TimeToLiveSpecification": expiry})


@pytest.mark.parametrize("is_resumed", [False, True])
@pytest.mark.parametrize("ours", [None, "until"])
async def test_a_target_whose_ttl_would_delete_items_is_refused(autojump_clock, ours, is_resumed):
    async with copying(Tags=TAGS) as copier:
        await (copier.open() if is_resumed else copier.relay.ask("CreateTable", table("copy")))
        await set_ttl(copier, "orders", ours)
        await set_ttl(copier, "copy", "ends")
        copier.relay.clear()
        copier.relay.reject("DescribeTimeToLive", "ThrottlingException", times=6)
        with pytest.raises(CopyFailed, match="has TTL on ends, unlike the source"):
            await copier.open(repair=True)
        assert all(is_read(*each) for each in copier.relay.received)


@pytest.mark.parametrize(("ours", "theirs"), [("ends", "ends"), ("ends", None), (None, None)])
async def test_a_target_without_a_ttl_of_its_own_is_accepted(autojump_clock, ours, theirs):
    async with copying() as copier:
        await copier.relay.ask("CreateTable", table("copy"))
        await set_ttl(copier, "orders", ours)
        await set_ttl(copier, "copy", theirs)
        await copier.open()
        assert copier.warnings == []


async def test_only_a_target_that_somebody_else_has_created_must_show_its_ttl(autojump_clock):
    async with copying() as copier:
        copier.relay.reject("DescribeTimeToLive", "AccessDeniedException", chosen=is_copy)
        await copier.open()
        await copier.open()
        copier.progress.clear()
        with pytest.raises(CopyFailed, match="may not send DescribeTimeToLive to copy"):
            await copier.open()


@pytest.mark.parametrize(
    ("denied", "loss"),
    [("DescribeTimeToLive", "any TTL that orders has"), ("UpdateTimeToLive", "TTL on ends")],
)
async def test_a_copy_without_the_sources_ttl_is_incomplete_until_a_run_adds_it(autojump_clock, denied, loss):
    async with copying() as copier:
        await set_ttl(copier, "orders", "ends")
        copier.relay.reject(denied, "AccessDeniedException")
        [found] = await (await copier.open()).losses()
        assert found.startswith(f"lacks {loss}")
        copier.relay.clear()
        assert await (await copier.open()).losses() == []
        assert "ends" in str(await copier.relay.ask("DescribeTimeToLive", {"TableName": "copy"}))


async def test_nobody_is_told_to_add_a_local_index(autojump_clock):
    def keys(sort):
        return [{"AttributeName": "id", "KeyType": "HASH"}, {"AttributeName": sort, "KeyType": "RANGE"}]

    types = [{"AttributeName": name, "AttributeType": "S"} for name in ("id", "at", "size")]
    index = {"IndexName": "by-size", "KeySchema": keys("size"), "Projection": {"ProjectionType": "ALL"}}
    async with copying(
        KeySchema=keys("at"), AttributeDefinitions=types, LocalSecondaryIndexes=[index]
    ) as copier:
        await copier.relay.ask(
            "CreateTable", table("copy", KeySchema=keys("at"), AttributeDefinitions=types[:2])
        )
        [found] = await (await copier.open()).losses()
        assert found.startswith("lacks the index by-size")
        assert "--table orders=NEW" in found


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
