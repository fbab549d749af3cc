"""Items with many values are decoded before the batch in which they are evaluated."""

import pytest
import trio
from trio.testing import MockClock

from cluster.clusters import HERE, running, spec
from trinamo.model.values import items
from trinamo.model.values.items import Item, encode_item
from trinamo.partition.evaluation.item_decoder import POSTPONED_MAX, UNUSED_MAX, ItemDecoder, Postponed

LARGE: Item = {"pk": {"S": "a"}, "x": {"L": [{"N": "1"}] * 30_000}}


def test_an_item_with_many_values_is_decoded_in_a_batch_of_its_own() -> None:
    decoder, encoded = ItemDecoder(), encode_item(LARGE)
    with pytest.raises(Postponed):
        decoder.decode(encoded)
    decoder.end_batch(postponed=True)
    assert decoder.decode(encoded) == LARGE
    assert decoder.decode(encode_item({"pk": {"S": "a"}})) == {"pk": {"S": "a"}}


def test_a_request_is_evaluated_in_the_end_although_its_item_changes_before_each_batch() -> None:
    decoder = ItemDecoder()
    changing = [encode_item({**LARGE, "n": {"N": str(number)}}) for number in range(POSTPONED_MAX + 1)]
    for encoded in changing[:-1]:
        with pytest.raises(Postponed):
            decoder.decode(encoded)
        decoder.end_batch(postponed=True)
    assert decoder.decode(changing[-1])["n"] == {"N": str(POSTPONED_MAX)}


@pytest.mark.slow
async def test_concurrent_updates_of_an_item_with_many_values_take_effect_once_each(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(items, "MANY_VALUES", 1_000)
    update = {
        "TableName": "tab",
        "Key": {"pk": {"S": "a"}},
        "UpdateExpression": "SET n = n + :one, x = :x",
        "ConditionExpression": "x = :x",
        "ExpressionAttributeValues": {":one": {"N": "1"}, ":x": {"L": [{"NULL": True}] * 6_000}},
    }
    async with running() as cluster:
        await cluster.nodes[0].database.tables.create(HERE, spec())
        item = {"pk": {"S": "a"}, "n": {"N": "0"}, "x": {"L": [{"NULL": True}] * 6_000}}
        await cluster.ask("PutItem", {"TableName": "tab", "Item": item})
        async with trio.open_nursery() as nursery:
            for _ in range(10):
                nursery.start_soon(cluster.ask, "UpdateItem", update)
        found = await cluster.ask("GetItem", {"TableName": "tab", "Key": {"pk": {"S": "a"}}})
    assert found["Item"]["n"] == {"N": "10"}


def test_decoded_items_are_kept_while_other_requests_are_served_first() -> None:
    decoder, encoded = ItemDecoder(), encode_item(LARGE)
    with pytest.raises(Postponed):
        decoder.decode(encoded)
    decoder.end_batch(postponed=True)
    decoder.end_batch(postponed=False)
    assert not decoder.evaluated
    assert decoder.decode(encoded) == LARGE
    decoder.end_batch(postponed=False)
    assert decoder.evaluated == [LARGE]


def test_items_that_no_request_uses_are_not_kept_for_ever() -> None:
    decoder = ItemDecoder()
    with pytest.raises(Postponed):
        decoder.decode(encode_item(LARGE))
    decoder.end_batch(postponed=True)
    for _ in range(UNUSED_MAX + 1):
        decoder.end_batch(postponed=False)
    assert decoder.evaluated == [LARGE]


@pytest.mark.slow
async def test_a_transaction_evaluates_each_item_with_many_values_in_a_batch_of_its_own(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(items, "MANY_VALUES", 1_000)
    count, batches = 5, 0
    end_batch = ItemDecoder.end_batch

    def count_postponed(decoder: ItemDecoder, *, postponed: bool) -> None:
        nonlocal batches
        batches += postponed
        end_batch(decoder, postponed=postponed)

    monkeypatch.setattr(ItemDecoder, "end_batch", count_postponed)
    large = {"x": {"L": [{"NULL": True}] * 6_000}}
    increment = {"UpdateExpression": "ADD n :one", "ExpressionAttributeValues": {":one": {"N": "1"}}}
    async with running() as cluster:
        await cluster.nodes[0].database.tables.create(HERE, spec())
        keys = [{"pk": {"S": str(number)}} for number in range(count)]
        for key in keys:
            await cluster.ask("PutItem", {"TableName": "tab", "Item": {**key, **large}})
        updates = [{"Update": {"TableName": "tab", "Key": key, **increment}} for key in keys]
        async with trio.open_nursery() as nursery:
            nursery.start_soon(cluster.ask, "TransactWriteItems", {"TransactItems": updates})
            for _ in range(10):  # small writes that arrive between the batches
                nursery.start_soon(
                    cluster.ask, "UpdateItem", {"TableName": "tab", "Key": {"pk": {"S": "x"}}, **increment}
                )
        found = await cluster.ask("Scan", {"TableName": "tab", "ProjectionExpression": "n"})
    assert batches >= 2 * count
    assert sorted(item["n"]["N"] for item in found["Items"]) == ["1"] * count + ["10"]
