"""A request that stops waiting logs a warning, unless its response shows how far the work has come."""

import trio
from structlog.testing import capture_logs

from dynamodb.support.jobs import item, json_lines, with_bucket
from supervisor.splits import HeldRequests
from trinamo.partition.messages.history import Fill
from trinamo.server.control.wall_clock import WallClock
from trinamo.supervisor.tables.table_lifecycle import TableLifecycle

TTL = {"TableName": "tab", "TimeToLiveSpecification": {"Enabled": True, "AttributeName": "expires"}}


async def hang(*_):
    await trio.sleep_forever()


def warnings(logs):
    return [each["event"] for each in logs if each["log_level"] == "warning"]


async def test_an_advance_of_the_clock_warns_if_ttl_deletions_are_late(autojump_clock, monkeypatch):
    async with with_bucket() as jobs:
        await jobs.create(recovery=False)
        await jobs.ask("UpdateTimeToLive", TTL)
        with capture_logs() as logs:
            await jobs.cluster.wall_clock.advance(60)
            assert warnings(logs) == []
            monkeypatch.setattr(WallClock, "_delete_expired", hang)
            await jobs.cluster.wall_clock.advance(60)
        assert ["TTL" in each for each in warnings(logs)] == [True]


async def test_a_request_warns_if_its_change_does_not_take_effect(autojump_clock, monkeypatch):
    async with with_bucket() as jobs:
        await jobs.create(recovery=False)
        monkeypatch.setattr(TableLifecycle, "reconcile_table", hang)
        with capture_logs() as logs:
            await jobs.ask("DeleteTable", {"TableName": "tab"})
        assert [each["table"][-9:] for each in logs if each["log_level"] == "warning"] == ["table/tab"]


async def test_a_description_of_work_in_progress_does_not_warn(autojump_clock, monkeypatch):
    async with with_bucket() as jobs:
        jobs.objects["in"] = json_lines([item(1)])
        HeldRequests(monkeypatch, Fill)
        with capture_logs() as logs:
            described = await jobs.describe((await jobs.begin_import())["ImportArn"])
            table = (await jobs.ask("DescribeTable", {"TableName": "new"}))["Table"]
        assert (described["ImportStatus"], table["TableStatus"], warnings(logs)) == (
            "IN_PROGRESS",
            "CREATING",
            [],
        )
