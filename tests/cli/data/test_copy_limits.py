"""The copy of a table into a target that limits index keys, the size of requests, or capacity."""

import orjson
import pytest

from cli.data.test_copy_rejections import COPY, STREAM, copying
from trinamo.client.errors import NotAuthorized, ValidationError
from trinamo.copying.progress import CopyFailed
from upstream.engines import key, table

TYPES = [*table("")["AttributeDefinitions"], {"AttributeName": "shelf", "AttributeType": "S"}]
INDEX = {
    "IndexName": "by-shelf",
    "KeySchema": [{"AttributeName": "shelf", "KeyType": "HASH"}],
    "Projection": {"ProjectionType": "ALL"},
}
ADD_INDEX = {"AttributeDefinitions": TYPES, "GlobalSecondaryIndexUpdates": [{"Create": INDEX}]}
ORDERS = {"TableName": "orders"}
NULL = {"NULL": True}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("value", "follow"),
    [(NULL, False), (NULL, True), ({"S": ""}, False), ({"N": "1"}, True), ({"S": "é" * 1025}, False)],
)
async def test_an_item_that_is_older_than_its_index_arrives_by_the_advised_steps(
    autojump_clock, value, follow
):
    async with copying(items=3, **STREAM) as copier:
        ask = copier.relay.ask
        await ask("PutItem", ORDERS | {"Item": key("old") | {"shelf": value}})
        await ask("UpdateTable", ORDERS | ADD_INDEX)
        with pytest.RaisesGroup(pytest.RaisesExc(CopyFailed, match=r'"old".* shelf .* delete by-shelf')):
            await (await copier.open(follow=follow)).scan()
        assert "old" not in await copier.relay.ids("copy")
        await ask(
            "UpdateTable", COPY | {"GlobalSecondaryIndexUpdates": [{"Delete": {"IndexName": "by-shelf"}}]}
        )
        copy = await copier.open(follow=follow)
        await copy.scan()
        assert "copy in the target lacks a setting of the source: the index by-shelf" in copier.warnings
        await ask("UpdateTable", COPY | ADD_INDEX)
        verdict = await copy.verify(repair=False)
        assert (verdict.items, verdict.differing, copy.undone) == (4, 0, 0)


async def test_an_expired_item_with_an_invalid_index_key_does_not_stop_the_copy(autojump_clock):
    async with copying(items=2) as copier:
        ends = {"N": f"{copier.relay.engine.wall_clock.now() - 86_400:.0f}"}
        await copier.relay.ask("PutItem", ORDERS | {"Item": key("old") | {"shelf": NULL, "ends": ends}})
        await copier.relay.ask("UpdateTable", ORDERS | ADD_INDEX)
        copy = await copier.open()
        copy.expiry = "ends"  # without deletions by the cluster
        await copy.scan()
        assert await copier.relay.ids("copy") == ["i0", "i1"]
        assert sum("leaves out expired items" in each for each in copier.warnings) == 1
        assert (await copy.verify(repair=False)).differing == 0


async def test_another_rejection_keeps_the_error_of_the_target(autojump_clock):
    async with copying(items=2, AttributeDefinitions=TYPES, GlobalSecondaryIndexes=[INDEX]) as copier:
        copier.relay.reject("BatchWriteItem", "ValidationException")
        with pytest.RaisesGroup(pytest.RaisesExc(ValidationError, match="rejected by the relay")):
            await (await copier.open()).scan()


async def test_only_items_that_were_read_back_are_called_repaired(autojump_clock):
    async def ignore(_):
        return {}

    async with copying(items=2) as copier:
        copy = await copier.open()
        copier.relay.on("BatchWriteItem", ignore, times=1)
        assert [(await copy.verify(repair=True)).differing for _ in range(2)] == [2, 0]
        assert ["repaired" in each for each in copier.warnings] == [False, True]


@pytest.mark.slow
@pytest.mark.parametrize("follow", [False, True])
async def test_no_batch_exceeds_the_default_limit_of_nginx(autojump_clock, follow):
    async with copying(**STREAM) as copier:
        for number in range(10):  # each of these characters takes six bytes in JSON
            await copier.relay.ask(
                "PutItem", ORDERS | {"Item": key(str(number)) | {"text": {"S": "\x02" * 20_000}}}
            )
        counts = []
        await (await copier.open(follow=follow)).scan(counts.append)
        assert max(len(orjson.dumps(request)) for _, request in copier.relay.received) < 1 << 20
        assert len(await copier.relay.ids("copy")) == sum(counts) == 10
        assert copier.relay.count("PutItem") == 0


@pytest.mark.slow
async def test_the_progress_moves_within_a_throttled_page_and_resumes_there(autojump_clock):
    async with copying(items=25) as copier:
        relay, counts = copier.relay, []
        await relay.ask("PutItem", ORDERS | {"Item": key("last")})

        async def write_five(request):
            writes = request["RequestItems"]["copy"]
            await relay.ask("BatchWriteItem", {"RequestItems": {"copy": writes[:5]}})
            return {"UnprocessedItems": {"copy": writes[5:]}}

        relay.on("BatchWriteItem", write_five, times=5)
        relay.reject("BatchWriteItem", "AccessDeniedException", times=1)
        with pytest.RaisesGroup(NotAuthorized):
            await (await copier.open()).scan(counts.append)
        assert (counts, copier.progress["copy"].items) == ([5] * 5, 25)
        await (await copier.open()).scan(counts.append)
        assert len(await relay.ids("copy")) == sum(counts) == 26
