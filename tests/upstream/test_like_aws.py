"""Initial tables and resets at an engine that has DynamoDB's delays and its rules for KMS keys."""

import re

import pytest
import trio

from trinamo.model.requests.errors import ApiError
from trinamo.server.remote import Remote
from trinamo.server.upstream.engine import open_engine
from trinamo.world import SystemClock
from upstream.engines import front, table
from upstream.relay import in_front_of, relayed

NAME = {"TableName": "orders"}
PITR = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
FOREIGN_KEY = {
    "Enabled": True,
    "SSEType": "KMS",
    "KMSMasterKeyId": "arn:aws:kms:us-east-1:444455556666:key/1",
}
KEY_ERRORS = {
    "AccessDeniedException": "KMS key access denied error: not authorized to perform: kms:DescribeKey",
    "ValidationException": "KMS validation error: the alias is not found",
}
TAGS_ARE_LOCKED = "Table tags are being updated: orders"


def fail(relay, operation, code, message, **when):
    async def respond(_):
        raise ApiError(code, message)

    relay.on(operation, respond, **when)


def reject_keys(relay, code="AccessDeniedException"):
    fail(relay, "CreateTable", code, KEY_ERRORS[code], chosen=lambda asked: "KMSMasterKeyId" in str(asked))


def for_seconds(seconds):
    end = trio.current_time() + seconds
    return lambda _: trio.current_time() < end


@pytest.mark.parametrize("code", KEY_ERRORS)
async def test_an_initial_table_with_an_unusable_key_gets_the_aws_managed_key(
    autojump_clock, tmp_path, capsys, code
):
    async with relayed() as relay, front(relay.url, tmp_path) as cluster:
        reject_keys(relay, code)
        await cluster.load(table("orders", SSESpecification=FOREIGN_KEY))
        encryption = (await relay.ask("DescribeTable", NAME))["Table"]["SSEDescription"]
        assert encryption["SSEType"] == "KMS"
        assert encryption["KMSMasterKeyArn"] != FOREIGN_KEY["KMSMasterKeyId"]
        assert re.findall(r"; (.*) of table orders is left out", capsys.readouterr().err) == ["the KMS key"]


async def test_an_invalid_initial_table_is_not_blamed_on_its_key(autojump_clock, tmp_path):
    async with relayed() as relay, front(relay.url, tmp_path) as cluster:
        reject_keys(relay)
        relay.reject("CreateTable", "ValidationException")
        with pytest.raises(ValueError, match="rejected by the relay"):
            await cluster.load(table("orders", SSESpecification=FOREIGN_KEY))


async def test_another_denial_costs_an_initial_table_no_setting(autojump_clock, tmp_path):
    async with relayed() as relay, front(relay.url, tmp_path) as cluster:
        relay.reject("CreateTable", "AccessDeniedException", times=1)
        with pytest.raises(ValueError, match="AccessDeniedException"):
            await cluster.load(table("orders", SSESpecification=FOREIGN_KEY))
        assert await relay.names() == []


async def test_an_initial_table_gets_pitr_when_it_is_old_enough(autojump_clock, tmp_path):
    async with relayed() as relay, front(relay.url, tmp_path) as cluster:
        relay.reject("UpdateContinuousBackups", "ContinuousBackupsUnavailableException", times=4)
        await cluster.load(table("orders", **PITR))
        assert "EarliestRestorableDateTime" in str(await relay.ask("DescribeContinuousBackups", NAME))


@pytest.mark.slow
async def test_a_fixture_is_written_again_although_pitr_and_tags_need_time(autojump_clock, tmp_path):
    async with relayed() as relay, in_front_of(relay, tmp_path, temporary=True) as cluster:
        arn = (await cluster.call("CreateTable", table("orders")))["TableDescription"]["TableArn"]
        await cluster.call("UpdateContinuousBackups", NAME | PITR)
        await cluster.call("TagResource", {"ResourceArn": arn, "Tags": [{"Key": "team", "Value": "a"}]})
        checkpoint = await cluster.checkpoint()
        relay.reject(
            "UpdateContinuousBackups", "ContinuousBackupsUnavailableException", chosen=for_seconds(3)
        )
        fail(relay, "TagResource", "LimitExceededException", TAGS_ARE_LOCKED, chosen=for_seconds(6))
        assert await cluster.return_to(checkpoint) is None
        assert "EarliestRestorableDateTime" in str(await cluster.call("DescribeContinuousBackups", NAME))
        assert (await cluster.call("ListTagsOfResource", {"ResourceArn": arn}))["Tags"]


async def start_import(relay, cluster, seconds):
    """Import a table that the engine does not know for some time."""
    is_early = for_seconds(seconds)

    async def begin(request):
        created = (await relay.ask("CreateTable", request["TableCreationParameters"]))["TableDescription"]
        return {
            "ImportTableDescription": {
                "ImportArn": f"{created['TableArn']}/import/1",
                "TableId": created["TableId"],
            }
        }

    async def describe(request):
        return {
            "ImportTableDescription": {"ImportStatus": "IN_PROGRESS" if is_early(request) else "COMPLETED"}
        }

    relay.on("ImportTable", begin)
    relay.on("DescribeImport", describe)
    relay.reject("DescribeTable", "ResourceNotFoundException", chosen=is_early)
    await cluster.call("ImportTable", {"TableCreationParameters": table("orders")})


@pytest.mark.slow
async def test_a_reset_waits_for_the_table_of_an_import(autojump_clock, tmp_path):
    async with relayed() as relay, in_front_of(relay, tmp_path) as cluster:
        await start_import(relay, cluster, 30)
        assert await cluster.reset() is None
        assert await relay.names() == []


@pytest.mark.slow
async def test_the_next_run_waits_for_the_import_of_a_crashed_run(autojump_clock, tmp_path):
    async with relayed() as relay:
        async with in_front_of(relay, tmp_path, temporary=True) as crashed:
            await start_import(relay, crashed, 30)
        async with in_front_of(relay, tmp_path, temporary=True):
            assert await relay.names() == []


@pytest.mark.slow
async def test_a_failed_import_is_forgotten(autojump_clock, tmp_path):
    async with relayed() as relay, in_front_of(relay, tmp_path) as cluster:
        await start_import(relay, cluster, 30)
        await relay.ask("DeleteTable", NAME)
        assert await cluster.reset() is None
        relay.clear()
        assert await cluster.reset() is None
        assert relay.received == []


@pytest.mark.slow
async def test_only_the_end_of_a_run_waits_for_a_tests_busy_table(autojump_clock, tmp_path):
    remote = {"temporary": True, "records": tmp_path}
    async with relayed() as relay, open_engine(Remote(target=relay.url, **remote), SystemClock()) as engine:
        await engine.send("CreateTable", table("orders"))
        relay.reject("DeleteTable", "ResourceInUseException", chosen=for_seconds(100))
        with trio.fail_after(15):
            assert [await engine.reset() for _ in range(3)] == [[]] * 3
        assert (engine.tables, len(await relay.names())) == ([], 1)
        assert await engine.finish() == []
        assert await relay.names() == []
