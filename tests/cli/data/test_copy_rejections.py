"""The copy of a table, between endpoints that reject requests, lose responses and send short pages."""

from contextlib import asynccontextmanager

import pytest
import trio

from trinamo.client import connect
from trinamo.client.calls.pace import Pace
from trinamo.client.errors import DynamoError
from trinamo.copying.definitions import find_table
from trinamo.copying.ledger import Ledger
from trinamo.copying.progress import CopyFailed
from trinamo.copying.table_copy import CopyPlan, TableCopy
from upstream.engines import key, puts, table
from upstream.relay import relayed
from upstream.test_like_aws import FOREIGN_KEY, KEY_ERRORS, reject_keys

STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
TAGS = [{"Key": name, "Value": "x"} for name in ("cost", "owner", "team")]
OPTIONAL = {"TableClass": "STANDARD_INFREQUENT_ACCESS", "DeletionProtectionEnabled": True}
COPY = {"TableName": "copy"}


class Copier:
    """Copies `orders` to `copy`. Each `open` is a new run with the same state file."""

    def __init__(self, relay, client):
        self.relay, self._client = relay, client
        self.warnings, self.progress, self._ledger = [], {}, Ledger()

    async def open(self, *, follow=False, rate=None, repair=False):
        plan = CopyPlan(
            self._client,
            Pace(self._client.environment, rate),
            1,
            follow,
            self.warnings.append,
            self._ledger,
            repair=repair,
        )
        return await TableCopy.open(await find_table(self._client, "orders"), "copy", plan, self.progress)

    async def described(self):
        return (await self.relay.ask("DescribeTable", COPY))["Table"]


@asynccontextmanager
async def copying(items=0, **settings):
    async with relayed() as relay, connect(relay.url) as client:
        await relay.ask("CreateTable", table("orders", **settings))
        if items:
            await relay.ask("BatchWriteItem", puts("orders", items))
        yield Copier(relay, client)


def is_copy(request):
    return "copy" in str(request)


# -- the table ------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("rejected", [["DeletionProtectionEnabled"], list(OPTIONAL)], ids=["one", "two"])
async def test_a_target_gets_all_settings_except_those_that_it_rejects(autojump_clock, rejected):
    async with copying(**OPTIONAL, **STREAM) as copier:
        copier.relay.reject(
            "CreateTable", "ValidationException", chosen=lambda asked: asked.keys() & rejected
        )
        await copier.open()
        assert sorted(each.rpartition(" ")[2] for each in copier.warnings) == sorted(rejected)
        assert (await copier.described())["StreamSpecification"] == STREAM["StreamSpecification"]


async def test_a_target_that_rejects_every_definition_fails_with_its_first_reason(autojump_clock):
    async with copying(**OPTIONAL) as copier:
        copier.relay.reject("CreateTable", "SerializationException", times=1)
        copier.relay.reject("CreateTable", "ValidationException")
        with pytest.raises(CopyFailed, match="the table copy: SerializationException"):
            await copier.open()


@pytest.mark.parametrize("code", KEY_ERRORS)
async def test_a_target_that_cannot_use_the_key_gets_the_aws_managed_key(autojump_clock, code):
    async with copying(SSESpecification=FOREIGN_KEY) as copier:
        reject_keys(copier.relay, code)
        await copier.open()
        assert (await copier.described())["SSEDescription"]["SSEType"] == "KMS"
        assert copier.warnings == ["copy in the target lacks a setting of the source: the KMS key"]


@pytest.mark.slow
@pytest.mark.parametrize("operation", ["DescribeTimeToLive", "UpdateTimeToLive", "ListTagsOfResource"])
async def test_a_throttle_costs_no_setting(autojump_clock, operation):
    async with copying(Tags=TAGS) as copier:
        expiry = {"Enabled": True, "AttributeName": "ends"}
        await copier.relay.ask("UpdateTimeToLive", {"TableName": "orders", "TimeToLiveSpecification": expiry})
        copier.relay.reject(operation, "ThrottlingException", times=8)
        await copier.open()
        assert "ends" in str(await copier.relay.ask("DescribeTimeToLive", COPY))
        assert copier.warnings == []


async def test_no_setting_is_dropped_because_of_an_unrelated_error(autojump_clock):
    async with copying(**OPTIONAL) as copier:
        copier.relay.reject("CreateTable", "AccessDeniedException", times=1)
        with pytest.raises(DynamoError, match="AccessDenied"):
            await copier.open()
        assert await copier.relay.names() == ["orders"]


async def test_a_copy_continues_if_the_response_to_its_creation_is_lost(autojump_clock):
    async with copying(items=2) as copier:
        copier.relay.hang_up("CreateTable", performed=True, times=1)
        await (await copier.open()).scan()
        assert await copier.relay.ids("copy") == ["i0", "i1"]


@pytest.mark.slow
async def test_a_copy_fails_if_its_creation_is_lost(autojump_clock):
    async with copying() as copier:
        copier.relay.hang_up("CreateTable")
        with trio.fail_after(300), pytest.raises(CopyFailed, match="did not create copy"):
            await copier.open()


@pytest.mark.slow
async def test_a_copy_waits_until_its_new_table_is_described_and_active(autojump_clock):
    async with copying(items=1) as copier:
        relay = copier.relay

        def since_creation(seconds):
            return lambda request: is_copy(request) and trio.current_time() < began + seconds

        began = trio.current_time()
        relay.reject("DescribeTable", "ResourceNotFoundException", chosen=since_creation(3))
        relay.show_status("CREATING", chosen=since_creation(8))
        relay.reject("BatchWriteItem", "ResourceNotFoundException", chosen=since_creation(8))
        await (await copier.open()).scan()
        assert await relay.ids("copy") == ["i0"]


async def test_a_table_that_somebody_else_created_first_is_not_written_to(autojump_clock):
    async with copying(items=2, Tags=TAGS) as copier:
        relay = copier.relay

        async def come_second(request):
            await relay.ask("CreateTable", request)
            await relay.ask("PutItem", {**COPY, "Item": key("theirs")})
            return await relay.ask("CreateTable", request)

        relay.on("CreateTable", come_second)
        with pytest.raises(CopyFailed, match="copy in the target has items"):
            await copier.open()
        assert relay.count("TagResource") == 0


async def test_a_target_with_an_empty_first_page_is_not_taken_for_empty(autojump_clock):
    async with copying() as copier:
        await copier.relay.ask("CreateTable", table("copy"))
        await copier.relay.ask("BatchWriteItem", puts("copy", 2))

        async def empty_page(request):
            return await copier.relay.ask("Scan", request | {"Limit": 1}) | {"Items": []}

        copier.relay.on("Scan", empty_page, times=1)
        with pytest.raises(CopyFailed, match="has items"):
            await copier.open()


async def test_a_target_with_another_key_is_rejected(autojump_clock):
    async with copying() as copier:
        numeric = [{"AttributeName": "id", "AttributeType": "N"}]
        await copier.relay.ask("CreateTable", table("copy", AttributeDefinitions=numeric))
        with pytest.raises(CopyFailed, match="with a different key schema"):
            await copier.open()


@pytest.mark.slow
async def test_a_copy_does_not_resume_from_a_replaced_source_or_without_a_stream_position(autojump_clock):
    async with copying(**STREAM) as copier:
        await copier.open()
        with pytest.raises(CopyFailed, match="was started without --follow"):
            await copier.open(follow=True)
        await copier.relay.ask("DeleteTable", {"TableName": "orders"})
        await copier.relay.ask("CreateTable", table("orders"))
        with pytest.raises(CopyFailed, match="is not a copy of the current source table"):
            await copier.open()


@pytest.mark.slow
async def test_a_copy_starts_over_if_its_target_was_deleted(autojump_clock):
    async with copying(items=2) as copier:
        await (await copier.open()).scan()
        await copier.relay.ask("DeleteTable", COPY)
        await (await copier.open()).scan()
        assert await copier.relay.ids("copy") == ["i0", "i1"]


# -- settings -------------------------------------------------------------------------------------------------


async def test_tags_on_later_pages_are_copied(autojump_clock):
    async with copying() as copier:

        async def one_tag(request):
            at = int(request.get("NextToken", 0))
            return {"Tags": [TAGS[at]]} | ({"NextToken": str(at + 1)} if at + 1 < len(TAGS) else {})

        copier.relay.on(
            "ListTagsOfResource", one_tag, chosen=lambda request: request["ResourceArn"].endswith("/orders")
        )
        await copier.open()
        arn = (await copier.described())["TableArn"]
        assert (await copier.relay.ask("ListTagsOfResource", {"ResourceArn": arn}))["Tags"] == TAGS


@pytest.mark.slow
@pytest.mark.parametrize(
    ("operation", "code", "status", "warning"),
    [
        ("TagResource", "AccessDeniedException", 400, "lacks a setting of the source: tags"),
        ("UpdateTimeToLive", "UnknownOperationException", 400, "lacks a setting of the source: TTL"),
        (
            "ListTagsOfResource",
            "AccessDeniedException",
            400,
            "may be lost, because ListTagsOfResource failed",
        ),
        (
            "DescribeContinuousBackups",
            "InternalFailure",
            500,
            "may be lost, because DescribeContinuousBackups",
        ),
        ("DescribeContinuousBackups", "UnknownOperationException", 400, None),
    ],
)
async def test_a_rejected_setting_is_a_warning(autojump_clock, operation, code, status, warning):
    async with copying(items=1, Tags=TAGS) as copier:
        expiry = {"Enabled": True, "AttributeName": "ends"}
        await copier.relay.ask("UpdateTimeToLive", {"TableName": "orders", "TimeToLiveSpecification": expiry})
        copier.relay.reject(operation, code, status=status)
        await (await copier.open()).scan()
        assert [warning in each for each in copier.warnings] == ([] if warning is None else [True])
        assert await copier.relay.ids("copy") == ["i0"]


# -- items ----------------------------------------------------------------------------------------------------


@pytest.mark.slow
async def test_the_next_run_resumes_at_the_page_that_the_target_rejected(autojump_clock):
    async with copying(items=7) as copier:
        relay = copier.relay
        relay.reject(
            "BatchWriteItem", "AccessDeniedException", chosen=lambda _: relay.count("BatchWriteItem") > 2
        )
        with pytest.RaisesGroup(DynamoError):
            await (await copier.open(rate=20)).scan()  # pages of two items
        assert len(await relay.ids("copy")) == 4
        relay.clear()
        copy = await copier.open(rate=20)
        await copy.scan()
        assert await relay.ids("copy") == await relay.ids("orders")
        assert (copy.progress.items, relay.count("BatchWriteItem")) == (7, 2)


@pytest.mark.slow
async def test_differences_on_every_page_and_in_every_batch_are_counted_and_repaired(autojump_clock):
    async with copying() as copier:
        relay, copy = copier.relay, await copier.open(rate=300)  # pages of 30 items, batches of 25
        for number in range(70):
            await relay.ask("PutItem", {"TableName": "orders", "Item": key(f"ours{number}")})
            await relay.ask("PutItem", {**COPY, "Item": key(f"theirs{number}")})
        verdict = await copy.verify(repair=False)
        assert (verdict.items, verdict.differing, len(verdict.examples)) == (70, 140, 3)
        assert (await copy.verify(repair=True)).differing == 0
        assert await relay.ids("copy") == await relay.ids("orders")


@pytest.mark.slow
@pytest.mark.parametrize("code", ["TrimmedDataAccessException", "ResourceNotFoundException"])
async def test_a_copy_that_has_missed_changes_fails(autojump_clock, code):
    async with copying(**STREAM) as copier:
        await copier.relay.ask("BatchWriteItem", puts("orders", 1))
        copy = await copier.open(follow=True)
        for operation in "GetShardIterator", "GetRecords":
            copier.relay.reject(operation, code)
        with trio.fail_after(60), pytest.raises(CopyFailed, match="changes of orders are lost"):
            await copy.follow(lambda: True)


@pytest.mark.slow
async def test_a_copy_fails_if_the_stream_that_it_follows_is_disabled(autojump_clock):
    async with copying(**STREAM) as copier:
        copy = await copier.open(follow=True)
        disabled = {"TableName": "orders", "StreamSpecification": {"StreamEnabled": False}}
        await copier.relay.ask("UpdateTable", disabled)
        with trio.fail_after(60), pytest.raises(CopyFailed, match="the stream of orders was disabled"):
            await copy.follow(lambda: False)


async def test_a_copy_does_not_begin_if_the_stream_is_disabled_while_it_is_read(autojump_clock):
    async with copying(items=1, **STREAM) as copier:
        relay = copier.relay

        async def disable_first(request):
            await relay.ask(
                "UpdateTable", {"TableName": "orders", "StreamSpecification": {"StreamEnabled": False}}
            )
            return await relay.ask("GetRecords", request)

        relay.on("GetRecords", disable_first, times=1)
        with pytest.raises(CopyFailed, match="the stream of orders was disabled"):
            await copier.open(follow=True)
        assert copier.progress == {}


async def test_a_copy_fails_if_its_new_table_is_deleted_at_once(autojump_clock):
    async with copying() as copier:
        relay = copier.relay

        async def delete_afterward(request):
            described = await relay.ask("DescribeTable", request)
            await relay.ask("DeleteTable", COPY)
            return described

        relay.on(
            "DescribeTable",
            delete_afterward,
            times=1,
            chosen=lambda request: is_copy(request) and relay.count("CreateTable"),
        )
        with pytest.raises(CopyFailed, match="copy was deleted in the target"):
            await copier.open()
