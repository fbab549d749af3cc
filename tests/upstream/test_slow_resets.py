"""A reset at an engine that is busy, slow or silent removes everything and writes the fixtures again, or says what is wrong."""

import pytest
import trio
from structlog.testing import capture_logs

from trinamo.gateway.control_errors import BadControlRequest
from upstream.engines import key, puts, table
from upstream.relay import in_front_of, relayed

NAME = {"TableName": "orders"}


async def with_backup(front):
    await front.call("CreateTable", table("orders"))
    created = await front.call("CreateBackup", {**NAME, "BackupName": "nightly"})
    return {"BackupArn": created["BackupDetails"]["BackupArn"]}


async def remains(relay):
    return await relay.names(), (await relay.ask("ListBackups", {}))["BackupSummaries"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("operation", "code"),
    [
        ("DeleteTable", "LimitExceededException"),
        ("DescribeTable", "ThrottlingException"),
        ("DeleteBackup", "BackupInUseException"),
    ],
)
async def test_a_reset_tries_again_while_the_engine_is_busy(autojump_clock, tmp_path, operation, code):
    async with relayed() as relay, in_front_of(relay, tmp_path) as front:
        await with_backup(front)
        relay.reject(operation, code, times=3)
        assert await front.reset() is None
        assert await remains(relay) == ([], [])


@pytest.mark.slow
async def test_a_table_that_stays_busy_is_named_and_removed_by_the_next_reset(autojump_clock, tmp_path):
    async with relayed() as relay, in_front_of(relay, tmp_path) as front:
        for name in "orders", "users":
            await front.call("CreateTable", table(name))
        relay.reject("DeleteTable", "ResourceInUseException", chosen=lambda request: request == NAME)
        with trio.fail_after(300):
            failure = await front.reset()
        assert "orders was not removed: rejected by the relay; these are gone: users" in failure
        assert await relay.names() == ["orders"]
        relay.clear()
        assert await front.reset() is None
        assert await relay.names() == []


@pytest.mark.slow
async def test_a_reset_accepts_that_somebody_else_has_removed_things(autojump_clock, tmp_path):
    async with relayed() as relay, in_front_of(relay, tmp_path) as front:
        await relay.ask("DeleteBackup", await with_backup(front))
        await front.call("CreateTable", table("users"))
        await relay.ask("DeleteTable", {"TableName": "users"})

        async def come_second(request):
            await relay.ask("DeleteTable", request)
            return await relay.ask("DeleteTable", request)

        relay.on("DeleteTable", come_second)
        assert await front.reset() is None
        relay.clear()
        assert await front.reset() is None
        assert relay.received == []


async def never_respond(_):
    await trio.sleep_forever()


@pytest.mark.slow
async def test_a_reset_stops_at_a_silent_engine_and_names_all_that_is_left(autojump_clock, tmp_path):
    async with relayed() as relay, in_front_of(relay, tmp_path) as front:
        backup = await with_backup(front)
        await front.call("CreateTable", table("users"))
        relay.clear()
        relay.on("DescribeTable", never_respond)
        failure = await front.reset()
        assert len(relay.received) == 1  # each further request would wait as long
        for name in "orders", "users", backup["BackupArn"]:
            assert f"{name} was not removed" in failure
        relay.clear()
        assert await front.reset() is None
        assert await remains(relay) == ([], [])


def delete_slowly(relay, seconds):
    """Let the engine describe a table as DELETING for some time, as DynamoDB does."""
    deleted_at = []

    async def begin(_):
        deleted_at.append(trio.current_time() + seconds)
        return {}

    async def end(request):
        await relay.ask("DeleteTable", request)
        return await relay.ask("DescribeTable", request)

    relay.on("DeleteTable", begin)
    relay.on("DescribeTable", end, chosen=lambda _: deleted_at and trio.current_time() >= deleted_at[0])
    relay.show_status("DELETING", chosen=lambda _: deleted_at)


@pytest.mark.slow
async def test_a_reset_returns_when_the_name_of_a_table_is_free(autojump_clock, tmp_path):
    async with relayed() as relay, in_front_of(relay, tmp_path) as front:
        await front.call("CreateTable", table("orders"))
        delete_slowly(relay, 5)
        assert await front.reset() is None
        assert await relay.names() == []


@pytest.mark.slow
async def test_a_reset_fails_if_a_deletion_does_not_end_in_time(autojump_clock, tmp_path):
    async with relayed() as relay, in_front_of(relay, tmp_path) as front:
        await front.call("CreateTable", table("orders"))
        delete_slowly(relay, 200)
        assert "orders was not removed" in (await front.reset() or "")
        assert await front.reset() is None
        assert (await relay.names(), relay.count("DeleteTable")) == ([], 1)


async def test_a_crashed_runs_table_that_cannot_be_removed_is_left_to_a_later_run(autojump_clock, tmp_path):
    async with relayed() as relay:
        async with in_front_of(relay, tmp_path, temporary=True) as crashed:
            await crashed.call("CreateTable", table("orders"))
        relay.reject("DeleteTable", "AccessDeniedException", times=1)
        with capture_logs() as events:
            async with in_front_of(relay, tmp_path, temporary=True):
                assert len(await relay.names()) == 1
        assert any("orders was not removed" in each.get("reason", "") for each in events)
        async with in_front_of(relay, tmp_path, temporary=True):
            assert await relay.names() == []


# -- the data of fixtures -------------------------------------------------------------------------------------


async def fixture_of(front):
    await front.call("CreateTable", table("orders"))
    await front.call("BatchWriteItem", puts("orders", 3))
    return await front.checkpoint()


async def ids(front):
    return sorted(each["id"]["S"] for each in (await front.call("Scan", NAME))["Items"])


def process_only(relay, count, **when):
    async def respond(request):
        [(name, writes)] = request["RequestItems"].items()
        if count:
            await relay.ask("BatchWriteItem", {"RequestItems": {name: writes[:count]}})
        return {"UnprocessedItems": {name: writes[count:]} if writes[count:] else {}}

    relay.on("BatchWriteItem", respond, **when)


@pytest.mark.slow
async def test_a_fixture_is_written_again_despite_throttling_and_unprocessed_items(autojump_clock, tmp_path):
    async with relayed() as relay, in_front_of(relay, tmp_path, temporary=True) as front:
        checkpoint = await fixture_of(front)
        await front.call("DeleteItem", {**NAME, "Key": key("i2")})
        relay.reject("BatchWriteItem", "ProvisionedThroughputExceededException", times=2)
        process_only(relay, 1)
        assert await front.return_to(checkpoint) is None
        assert await ids(front) == ["i0", "i1", "i2"]


async def test_items_that_the_engine_left_unprocessed_are_not_part_of_a_fixture(autojump_clock, tmp_path):
    async with relayed() as relay, in_front_of(relay, tmp_path, temporary=True) as front:
        process_only(relay, 2, times=1)
        checkpoint = await fixture_of(front)
        assert await front.return_to(checkpoint) is None
        assert await ids(front) == ["i0", "i1"]


async def test_a_batch_of_which_nothing_was_processed_is_not_part_of_a_fixture(autojump_clock, tmp_path):
    async with relayed() as relay, in_front_of(relay, tmp_path, temporary=True) as front:
        process_only(relay, 0, times=1)
        checkpoint = await fixture_of(front)
        assert await front.return_to(checkpoint) is None
        assert await ids(front) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("disturb", "reason"),
    [
        (lambda relay: process_only(relay, 0), "unprocessed"),
        (lambda relay: relay.reject("BatchWriteItem", "ThrottlingException"), "ThrottlingException"),
        (lambda relay: relay.hang_up("BatchWriteItem", times=1), "may have been performed"),
    ],
    ids=["unprocessed", "throttled", "no response"],
)
async def test_a_reset_fails_if_a_fixture_cannot_be_written_again(autojump_clock, tmp_path, disturb, reason):
    async with relayed() as relay, in_front_of(relay, tmp_path, temporary=True, answer_s=5) as front:
        checkpoint = await fixture_of(front)
        disturb(relay)
        with trio.fail_after(60):
            failure = await front.return_to(checkpoint)
        assert "was not written again" in failure
        assert reason in failure


@pytest.mark.slow
async def test_the_items_of_a_fixture_wait_until_their_table_is_active(autojump_clock, tmp_path):
    async with relayed() as relay, in_front_of(relay, tmp_path, temporary=True) as front:
        checkpoint = await fixture_of(front)
        active_at = trio.current_time() + 10

        def is_early(_):
            return trio.current_time() < active_at

        relay.show_status("CREATING", chosen=is_early)
        relay.reject("BatchWriteItem", "ResourceNotFoundException", chosen=is_early)
        assert await front.return_to(checkpoint) is None
        assert await ids(front) == ["i0", "i1", "i2"]


@pytest.mark.slow
async def test_a_reset_warns_if_the_table_of_a_fixture_does_not_become_active(autojump_clock, tmp_path):
    async with relayed() as relay, in_front_of(relay, tmp_path, temporary=True) as front:
        await front.call("CreateTable", table("orders"))
        checkpoint = await front.checkpoint()
        relay.show_status("CREATING")
        with trio.fail_after(300), capture_logs() as events:
            assert await front.return_to(checkpoint) is None
        assert [each["table"] for each in events if each["log_level"] == "warning"] == ["orders"]


@pytest.mark.slow
async def test_a_fixture_that_is_too_large_for_the_history_is_rejected(autojump_clock, tmp_path, monkeypatch):
    monkeypatch.setattr("trinamo.server.upstream.history.SIZE_MAX", 3000)
    async with relayed() as relay, in_front_of(relay, tmp_path, temporary=True) as front:
        checkpoint = await fixture_of(front)
        await front.call("PutItem", {**NAME, "Item": key("large") | {"text": {"S": "x" * 3000}}})
        await front.call("PutItem", {**NAME, "Item": key("small")})
        with pytest.raises(BadControlRequest, match="so much data of a fixture"):
            await front.checkpoint()
        assert await front.return_to(checkpoint) is None
        assert await front.return_to(await front.checkpoint()) is None
        assert await ids(front) == ["i0", "i1", "i2"]
