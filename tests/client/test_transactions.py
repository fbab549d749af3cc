"""Transactions: all writes of a block together, once, or none of them."""

import pytest
import trio

import trinamo.testing
from client.stage import Place, Stage, everywhere
from trinamo.client import (
    Add,
    Attr,
    ConditionalCheckFailed,
    Policy,
    Set,
    Table,
    TransactionCanceled,
    TransactionConflict,
    Unreachable,
    ValidationError,
    connect,
)
from trinamo.client.errors import IdempotentParameterMismatch

ORDER = {"user": "ann", "at": 1}
TEA = {"sku": "tea"}


async def shop(stage: Stage, left: int) -> tuple[Table, Table]:
    """Return the tables of orders and of stock, with some tea."""
    stock = stage.db.table("stock")
    await stock.create({"sku": "S"})
    await stock.put({**TEA, "left": left})
    return await stage.orders(), stock


async def sell(stage: Stage, count: int) -> None:
    """Put an order, and take its tea from the stock."""
    async with stage.db.transaction() as t:
        t.put("orders", ORDER)
        t.update("stock", TEA, Add("left", -count), condition=Attr("left") >= count)
        t.check("stock", {"sku": "milk"}, Attr("sku").missing())


@everywhere
async def test_all_writes_are_performed_together(stage: Stage) -> None:
    orders, stock = await shop(stage, left=5)
    await orders.put({**ORDER, "at": 2})
    async with stage.db.transaction() as t:
        t.put(orders, {**ORDER, "count": 2}, condition=Attr("user").missing())
        t.update(stock, TEA, Add("left", -2), Set("sold", True), condition=Attr("left") >= 2)
        t.delete("orders", {**ORDER, "at": 2}, condition=Attr("user").exists())
        t.check("stock", {"sku": "milk"}, Attr("sku").missing())
        assert await orders.get(ORDER) is None, "nothing is written before the end"
    assert await orders.scan().all() == [{**ORDER, "count": 2}]
    assert await stock.scan().all() == [{**TEA, "left": 3, "sold": True}]


@pytest.mark.slow
@everywhere
async def test_failed_conditions_are_reported_with_their_actions(stage: Stage) -> None:
    orders, stock = await shop(stage, left=1)
    await stock.put({"sku": "milk"})
    with pytest.raises(TransactionCanceled) as canceled:
        await sell(stage, 2)
    ordered, tea, milk = canceled.value.reasons
    assert ordered is None
    assert isinstance(tea, ConditionalCheckFailed)
    assert tea.item == {**TEA, "left": 1}
    assert isinstance(milk, ConditionalCheckFailed)
    assert milk.item == {"sku": "milk"}
    assert (milk.code, milk.message) == ("ConditionalCheckFailed", "The conditional request failed")
    assert canceled.value.__notes__ == [
        "reasons[1]: Update in stock {'sku': 'tea'}: ConditionalCheckFailed: The conditional request failed",
        "reasons[2]: ConditionCheck in stock {'sku': 'milk'}: ConditionalCheckFailed: The conditional request failed",
    ]
    assert await orders.get(ORDER) is None


@pytest.mark.slow
@everywhere
async def test_nothing_is_sent_if_the_block_raises_or_is_empty(stage: Stage) -> None:
    orders, _ = await shop(stage, left=1)
    sent = await stage.fault("fail_before", operation="TransactWriteItems", count=1)

    async def fail() -> None:
        async with stage.db.transaction() as t:
            t.put(orders, ORDER)
            raise KeyError("a bug")

    with pytest.raises(KeyError, match="a bug"):
        await fail()
    async with stage.db.transaction() as t:
        pass
    assert sent.fired == 0
    with pytest.raises(RuntimeError, match="within its `async with` block"):
        t.put(orders, ORDER)
    with pytest.raises(RuntimeError, match="within its `async with` block"):
        stage.db.transaction().put(orders, ORDER)


@pytest.mark.slow
@everywhere
async def test_a_transaction_whose_answer_is_lost_counts_once(stage: Stage) -> None:
    _, stock = await shop(stage, left=9)
    for verb in ("fail_before", "fail_after", "drop_reply"):
        fault = await stage.fault(verb, operation="TransactWriteItems", count=2)
        async with stage.db.transaction() as t:
            t.update(stock, TEA, Add("left", -1))
        assert fault.fired == 2
    assert await stock.get(TEA) == {**TEA, "left": 6}


@pytest.mark.slow
@everywhere
async def test_conflicts_are_retried(stage: Stage) -> None:
    orders, stock = await shop(stage, left=9)
    conflict = await stage.fault("conflict", operation="TransactWriteItems", table="stock", count=2)
    await sell(stage, 1)
    assert conflict.fired == 2
    assert await stage.db.transact_get((stock, TEA), (orders, ORDER)) == [{**TEA, "left": 8}, ORDER]


@pytest.mark.slow
def test_conflicts_are_raised_after_the_last_attempt(place: Place) -> None:
    async def scenario(stage: Stage) -> None:
        await shop(stage, left=9)
        conflict = await stage.fault("conflict", table="stock", key={"sku": {"S": "tea"}})
        with pytest.raises(TransactionConflict):
            await sell(stage, 1)
        assert conflict.fired == 3

    place.run(scenario, retries=Policy(tries_max=3, pause_s=0.001))


@pytest.mark.slow
@everywhere
async def test_blocks_with_the_same_token_count_once(stage: Stage) -> None:
    _, stock = await shop(stage, left=9)
    for _ in range(2):
        async with stage.db.transaction(token="order-7") as t:
            t.update(stock, TEA, Add("left", -1))
    assert await stock.get(TEA) == {**TEA, "left": 8}
    with pytest.raises(IdempotentParameterMismatch):
        async with stage.db.transaction(token="order-7") as t:
            t.update(stock, TEA, Add("left", -2))


@everywhere
async def test_items_of_several_tables_are_read_together(stage: Stage) -> None:
    orders, stock = await shop(stage, left=5)
    await orders.put(ORDER)
    assert await stage.db.transact_get((orders, ORDER), ("stock", {"sku": "milk"}), (stock, TEA)) == [
        ORDER,
        None,
        {**TEA, "left": 5},
    ]
    with pytest.raises(ValidationError, match="multiple operations on one item"):
        await stage.db.transact_get((stock, TEA), (stock, TEA))
    with pytest.raises(TransactionCanceled) as canceled:
        await stage.db.transact_get((stock, TEA), (stock, ORDER))
    [note] = canceled.value.__notes__
    assert note.endswith("ValidationError: The provided key element does not match the schema")


async def test_wrong_calls_are_errors_before_a_request_is_sent() -> None:
    async def put(count: int) -> None:
        async with db.transaction() as t:
            for number in range(count):
                t.put("stock", {"sku": str(number)})

    async with connect("http://127.0.0.1:1", retries=Policy(tries_max=1)) as db:
        with pytest.raises(Unreachable):
            await put(100)
        with pytest.raises(ValueError, match="at most 100 writes"):
            await put(101)
        with pytest.raises(TypeError, match="takes pairs"):
            await db.transact_get("stock", TEA)  # type: ignore[call-overload]  # on purpose


@pytest.mark.parametrize("busy_s", [18, 60])
async def test_conflicts_are_retried_until_a_deadline(autojump_clock: object, busy_s: int) -> None:
    async def write() -> None:
        async with db.transaction() as t:
            t.put("stock", TEA)

    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster) as db:
        await db.table("stock").create({"sku": "S"})
        cluster.faults.transaction_conflict(seconds=busy_s)
        begun = trio.current_time()
        if busy_s < 20:
            await write()
        else:
            with pytest.raises(TransactionConflict):
                await write()
        assert 0 <= trio.current_time() - begun - min(busy_s, 20) < 1.1
