"""Transactions and writes to a journal are throttled without an effect while a required consumer of the feed lags."""

import pytest
import trio

from dynamodb.regions.test_strong_tables import A, B, strong_table
from dynamodb.support.regions import INDEXED, NAME, US, global_table, item
from trinamo.model.requests.errors import ApiError
from trinamo.partition.reads import feed_progress


@pytest.mark.parametrize("partitions", [1, 2])
async def test_a_transaction_is_throttled_while_a_gsi_lags(autojump_clock, monkeypatch, partitions):
    pks = "abcdefgh"
    puts = [{"Put": {"TableName": NAME, "Item": item(pk, "new")}} for pk in pks]
    async with global_table(settings=INDEXED, partitions=partitions) as table:
        table.faults.index_lag(lag_ms=60_000)
        await table.put(US, "a", "old")
        with monkeypatch.context() as patch:
            patch.setattr(feed_progress, "BACKLOG_ENTRIES_MAX", 0)
            with pytest.raises(ApiError) as caught:
                await table.cluster.request("TransactWriteItems", {"TransactItems": puts})
        assert caught.value.code == "TransactionCanceledException"
        assert "ThrottlingError" in caught.value.message
        assert await table.scan(US) == {"a": "old"}
        await table.cluster.request("TransactWriteItems", {"TransactItems": puts})  # no lock is left
        assert await table.scan(US) == dict.fromkeys(pks, "new")


@pytest.mark.slow
async def test_a_write_to_a_strong_table_is_throttled_while_its_journal_lags(autojump_clock, monkeypatch):
    async with strong_table() as table:
        await table.put(A, "a", "old")
        with monkeypatch.context() as patch:
            patch.setattr(feed_progress.FeedProgress, "find_lagging", lambda *_: "a split")
            code, _ = await table.refusal(A, "PutItem", Item=item("a", "new"))
        assert code == "ThrottlingException"
        await trio.sleep(1)
        assert await table.get(B, "a") == "old"
