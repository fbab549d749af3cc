"""Somebody else changes the engine's tables at the same time, or the engine does not say whose a table is."""

import pytest
import trio
from structlog.testing import capture_logs

from upstream.engines import key, table
from upstream.relay import in_front_of, relayed

DENIED = "AccessDeniedException"
NAME = {"TableName": "orders"}


def put(id_):
    return {**NAME, "Item": key(id_)}


async def test_steady_writes_to_a_replaced_table_stop_within_a_second(autojump_clock, tmp_path):
    async with relayed() as relay, in_front_of(relay, tmp_path) as front:
        await front.call("CreateTable", table("orders"))
        await front.call("PutItem", put("first"))
        await relay.ask("DeleteTable", NAME)
        await relay.ask("CreateTable", table("orders"))
        codes = []
        for number in range(10):
            await trio.sleep(0.3)
            codes.append(await front.code("PutItem", put(str(number))))
        assert codes[3:] == [DENIED] * 7
        assert set(await relay.ids("orders")) <= {"0", "1", "2"}


@pytest.mark.slow
@pytest.mark.parametrize("found_by", ["write", "reset", "finish"])
@pytest.mark.parametrize(
    ("is_replaced", "late", "reported"), [(True, "bc", [2]), (True, "", []), (False, "bc", [])]
)
async def test_writes_that_may_have_reached_a_replaced_table_are_reported(
    autojump_clock, tmp_path, found_by, is_replaced, late, reported
):
    async with relayed() as relay, in_front_of(relay, tmp_path) as front:
        await front.call("CreateTable", table("orders"))
        await front.call("PutItem", put("a"))
        if is_replaced:
            await relay.ask("DeleteTable", NAME)
            await relay.ask("CreateTable", table("orders"))
        for each in late:
            await front.call("PutItem", put(each))
        await trio.sleep(2)
        with capture_logs() as logs:
            if found_by == "write":
                await front.code("PutItem", put("d"))
                await front.code("PutItem", put("e"))
            elif found_by == "reset":
                await front.reset()
            else:
                await front._cluster._cluster.engine.finish()
        assert [each["requests"] for each in logs if "table was replaced" in each["event"]] == reported


async def test_a_last_check_without_a_response_is_given_up_with_a_warning(autojump_clock, tmp_path):
    async with relayed() as relay, in_front_of(relay, tmp_path) as front:
        await front.call("CreateTable", table("orders"))
        for each in "ab":
            await front.call("PutItem", put(each))
        relay.on("DescribeTable", lambda _: trio.Event().wait())
        with capture_logs() as logs, trio.fail_after(3):
            await front._cluster._cluster.engine.finish()
        assert [each["tables"] for each in logs if "stopped checking" in each["event"]] == ["orders"]


async def test_writes_in_quick_succession_share_one_check_of_their_table(autojump_clock, tmp_path):
    async with relayed() as relay, in_front_of(relay, tmp_path) as front:
        await front.call("CreateTable", table("orders"))
        relay.clear()
        for number in range(10):
            await front.call("PutItem", put(str(number)))
        assert relay.count("DescribeTable") < 5


async def test_a_failed_check_also_ends_the_writes_that_an_earlier_check_allowed(autojump_clock, tmp_path):
    async with relayed() as relay, in_front_of(relay, tmp_path) as front:
        await front.call("CreateTable", table("orders"))
        await front.call("PutItem", put("first"))
        await relay.ask("DeleteTable", NAME)
        await relay.ask("CreateTable", table("orders"))
        assert await front.code("DeleteTable", NAME) == DENIED
        assert await front.code("PutItem", put("second")) == DENIED
        assert await relay.ids("orders") == []


@pytest.mark.slow
@pytest.mark.parametrize("code", ["ThrottlingException", DENIED])
@pytest.mark.parametrize(
    ("operation", "parameters"),
    [("PutItem", put("a")), ("DeleteTable", NAME), ("CreateTable", table("users"))],
)
async def test_no_change_is_forwarded_if_the_check_of_its_table_is_rejected(
    autojump_clock, tmp_path, code, operation, parameters
):
    async with relayed() as relay, in_front_of(relay, tmp_path) as front:
        await front.call("CreateTable", table("orders"))
        relay.clear()
        relay.reject("DescribeTable", code)
        assert await front.code(operation, parameters) == code
        assert relay.count(operation) == 0


async def test_an_arn_that_the_engine_will_not_describe_is_not_written_to(autojump_clock, tmp_path):
    """An engine may accept an ARN in PutItem and reject it in DescribeTable."""
    arn = "arn:aws:dynamodb:us-east-1:000000000000:table/orders"
    async with relayed() as relay, in_front_of(relay, tmp_path) as front:
        await relay.ask("CreateTable", table("orders"))
        relay.reject("DescribeTable", "ValidationException")
        assert await front.code("PutItem", {"TableName": arn, "Item": key()}) == "ValidationException"
        assert await relay.ids("orders") == []


async def test_a_write_with_an_invalid_table_name_gets_the_error_of_the_write(autojump_clock, tmp_path):
    async with relayed() as relay, in_front_of(relay, tmp_path) as front:
        assert await front.code("PutItem", {"TableName": "a b", "Item": key()}) == "ValidationException"
        assert relay.count("PutItem") == 1


async def test_a_table_that_is_being_deleted_gets_no_writes(autojump_clock, tmp_path):
    """Its name may belong to somebody else when the write arrives."""
    async with relayed() as relay, in_front_of(relay, tmp_path) as front:
        await front.call("CreateTable", table("orders"))
        relay.show_status("DELETING")
        assert await front.code("PutItem", put("a")) == "ResourceNotFoundException"
        assert relay.count("PutItem") == 0


async def test_a_table_that_somebody_else_created_first_is_theirs(autojump_clock, tmp_path):
    async with relayed() as relay, in_front_of(relay, tmp_path) as front:

        async def come_second(request):
            await relay.ask("CreateTable", request)
            return await relay.ask("CreateTable", request)

        relay.on("CreateTable", come_second)
        assert await front.code("CreateTable", table("orders")) == "ResourceInUseException"
        assert await front.code("PutItem", put("a")) == DENIED
        relay.clear()
        assert await front.reset() is None
        assert (relay.received, await relay.names()) == ([], ["orders"])


async def test_a_rejected_second_creation_does_not_disown_the_table(autojump_clock, tmp_path):
    """The first creation got no response, and the engine does not describe the table yet."""
    async with relayed() as relay, in_front_of(relay, tmp_path, temporary=True) as front:
        relay.hang_up("CreateTable", performed=True, times=1)
        assert await front.code("CreateTable", table("orders")) == "InternalServerError"
        relay.reject("DescribeTable", "ResourceNotFoundException", times=1)
        assert await front.code("CreateTable", table("orders")) == "ResourceInUseException"
        assert await front.reset() is None
        assert await relay.names() == []


async def test_a_table_is_not_created_if_it_cannot_be_recorded(autojump_clock, tmp_path, monkeypatch):
    def fail(_):
        raise OSError("No space left on device")

    async with relayed() as relay, in_front_of(relay, tmp_path) as front:
        with monkeypatch.context() as patch:
            patch.setattr("os.fsync", fail)
            status, body = await front.send("CreateTable", table("orders"))
        assert (status, "No space left on device" in str(body)) == (503, True)
        assert await relay.names() == []


async def test_a_backup_that_the_run_has_deleted_is_not_deleted_again(autojump_clock, tmp_path):
    async with relayed() as relay, in_front_of(relay, tmp_path) as front:
        await front.call("CreateTable", table("orders"))
        created = await front.call("CreateBackup", {**NAME, "BackupName": "nightly"})
        backup = {"BackupArn": created["BackupDetails"]["BackupArn"]}
        await front.call("DeleteBackup", backup)
        assert await front.code("DeleteBackup", backup) == DENIED
        assert await front.reset() is None
        assert relay.count("DeleteBackup") == 1


async def test_a_creation_that_returns_an_existing_table_does_not_make_it_ours(autojump_clock, tmp_path):
    """A repeated ImportTable does that."""
    async with relayed() as relay, in_front_of(relay, tmp_path) as front:
        theirs = await relay.ask("CreateTable", table("orders"))

        async def repeat(_):
            return theirs

        relay.on("CreateTable", repeat)
        await front.call("CreateTable", table("orders"))
        assert await front.code("PutItem", put("a")) == DENIED
        assert await front.reset() is None
        assert await relay.names() == ["orders"]
