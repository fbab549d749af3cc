"""Initial tables and resets at an engine that has DynamoDB's delays and its rules for KMS keys."""

import re

import pytest
import trio

from trinamo.model.requests.errors import ApiError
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
