"""The demo's service on a cluster in this process, in virtual time."""

import re
from dataclasses import replace
from decimal import Decimal
from pathlib import Path

import pytest
import trio

from demo.running import are_the_first_trades, stored_totals, stored_trades, totals_of
from trinamo.client import Policy, TransactionCanceled, connect
from trinamo.demo import service
from trinamo.demo.outages import PAUSE_S, keep_trying
from trinamo.demo.tables import Trade, create_tables
from trinamo.demo.totals import count_once, keep_totals
from trinamo.faults.steps import STEPS
from trinamo.testing import cluster

TRADE = Trade("ann", "09:30", "ACME", 7, Decimal("1.5"))


async def test_a_trade_that_is_delivered_twice_counts_once(autojump_clock):
    async with cluster(nodes=1) as running, connect(running) as db:
        await create_tables(db)
        await db.table("trades").put(TRADE)
        assert "0 counted so far" in await service.check_totals(db, [TRADE])
        await count_once(db, TRADE)
        await count_once(db, TRADE)
        assert await stored_totals(db) == {"ACME": (1, 7)}
        assert "the totals match" in await service.check_totals(db, [TRADE])
        assert "the totals differ" in await service.check_totals(db, [replace(TRADE, shares=8)])


async def test_another_cancellation_is_no_sign_that_a_trade_was_counted(autojump_clock):
    async with cluster(nodes=1) as running, connect(running) as db:
        await create_tables(db)
        await db.table("totals").put({"ticker": "ACME", "volume": "no number"})
        with pytest.raises(TransactionCanceled):
            await count_once(db, TRADE)


@pytest.mark.slow
async def test_totals_that_will_never_match_are_not_called_late(autojump_clock):
    async with cluster(nodes=1) as running, connect(running) as db:
        await create_tables(db)
        assert "the table lacks 1" in await service.check_totals(db, [TRADE])  # as after a restore
        await db.table("trades").put(TRADE)
        await count_once(db, TRADE)
        await db.table("totals").delete({"ticker": "ACME"})
        assert "the totals differ" in await service.check_totals(db, [TRADE])
        await db.table("totals").put({"ticker": "MINE"})
        assert "the totals differ" in await service.check_totals(db, [TRADE])


async def test_a_request_that_fails_at_shutdown_is_not_reported(autojump_clock):
    lines = []
    async with cluster(nodes=1) as running, connect(running, retries=Policy(tries_max=1)) as db:
        running.faults.fail_before(operation="CreateTable")
        for seconds, reports in (PAUSE_S / 2, 0), (PAUSE_S * 5, 1):
            with trio.move_on_after(seconds):
                await keep_trying(lambda: create_tables(db), lines.append)
            assert len(lines) == reports


@pytest.mark.slow
async def test_an_item_that_is_no_trade_is_named_and_skipped(autojump_clock):
    lines = []
    async with cluster(nodes=1) as running, connect(running) as db, trio.open_nursery() as nursery:
        await create_tables(db)
        nursery.start_soon(keep_totals, db, lines.append)
        await trio.sleep(1)
        await db.table("trades").put({"user": "bob", "time": "noon"})
        await db.table("trades").put(TRADE)
        await trio.sleep(5)
        assert await stored_totals(db) == {"ACME": (1, 7)}
        nursery.cancel_scope.cancel()
    [line] = lines
    assert "skipped" in line
    assert "'bob'" in line


@pytest.mark.slow
async def test_each_trade_counts_once_with_two_handlers_lost_responses_and_crashes(autojump_clock):
    """Without the client's retries, a repeated transaction has a new token. So only the handler can recognize it."""
    lines, loaded = [], trio.Event()
    async with (
        cluster(partitions=2) as running,
        connect(running) as db,
        connect(running, retries=Policy(tries_max=1)) as impatient,
        trio.open_nursery() as nursery,
    ):
        for operation in "PutItem", "TransactWriteItems":
            running.faults.lost_answer(operation=operation, probability=0.3, count=10, seed=1)
        nursery.start_soon(service.run, impatient, lines.append, loaded.set, 340)
        await loaded.wait()
        nursery.start_soon(keep_totals, impatient, lines.append)
        for node in "n1", "n2":
            await trio.sleep(4)
            await running.faults.crash(node)
        await trio.sleep(15)
        for node in "n1", "n2":
            await running.faults.restart(node)
        with trio.fail_after(600):
            while "the market has closed after 340 trades" not in lines or await counted(db) < 340:  # noqa: ASYNC110
                await trio.sleep(1)
        await trio.sleep(10)

        trades = await stored_trades(db)
        assert len(trades) == 340
        assert are_the_first_trades(trades)
        assert await stored_trades(db, "by-ticker") == trades
        assert await stored_totals(db) == totals_of(trades)
        nursery.cancel_scope.cancel()
    assert any("waiting for the cluster" in line and "TransactWriteItems" in line for line in lines)


@pytest.mark.slow
async def test_a_trade_counts_although_its_record_has_expired(autojump_clock):
    """The console's button "+1 day" is beside "Crash"."""
    lines = []
    async with cluster(nodes=1) as running, connect(running) as db, trio.open_nursery() as nursery:
        await create_tables(db)
        nursery.start_soon(keep_totals, db, lines.append)
        await trio.sleep(1)
        running.faults.fail_before(operation="GetRecords", count=8)
        await db.table("trades").put(TRADE)
        await db.table("trades").put(
            {"user": "bob", "time": "noon", "ticker": "ACME", "shares": "7", "price": 1}
        )
        await running.clock.advance("25h")
        await trio.sleep(30)
        assert await stored_totals(db) == {"ACME": (1, 7)}
        nursery.cancel_scope.cancel()
    assert "has caught up from the table" in lines[-1]
    assert "'bob'" in lines[-2]


@pytest.mark.slow
async def test_the_handler_goes_on_if_its_renewed_iterator_expires_too(autojump_clock):
    """As after a double click on the console's button "+1 hour"."""
    async with cluster(nodes=1) as running, connect(running) as db, trio.open_nursery() as nursery:
        await create_tables(db)
        nursery.start_soon(keep_totals, db, print)
        await trio.sleep(1)
        running.faults.delay(operation="GetRecords", ms=2000)
        for _ in range(3):
            await running.clock.advance("1h")
            await trio.sleep(2)
        await db.table("trades").put(TRADE)
        await trio.sleep(30)
        assert await stored_totals(db) == {"ACME": (1, 7)}
        nursery.cancel_scope.cancel()


@pytest.mark.slow
@pytest.mark.parametrize("step", STEPS)
async def test_the_totals_match_after_a_crash_at_a_step(step, autojump_clock):
    trades = [replace(TRADE, user=f"user-{number}", shares=number) for number in range(1, 13)]
    async with cluster() as running, connect(running) as db, trio.open_nursery() as nursery:
        await create_tables(db)
        nursery.start_soon(keep_totals, db, print)
        await trio.sleep(1)
        await db.table("trades").batch_put(trades[:6])
        fault = running.faults.crash_at(step)
        if step.startswith("split"):
            await running.split("trades")
        await keep_trying(lambda: db.table("trades").batch_put(trades[6:]), print)
        await trio.sleep(20)
        assert fault.crashed
        assert await stored_totals(db) == {"ACME": (12, 78)}
        nursery.cancel_scope.cancel()


async def counted(db):
    return len(await db.table("trades_counted").scan().all())


def test_the_source_is_a_short_example_of_the_public_client():
    source = "".join(path.read_text(encoding="utf-8") for path in Path(service.__file__).parent.glob("*.py"))
    assert source.count("\n") < 400
    assert set(re.findall(r"trinamo\.client\.(\w+)", source)) <= {"errors"}
    assert "boto" not in source
