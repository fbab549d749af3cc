"""Capacity follows load and schedules on the cluster's clock. The clusters run in virtual time."""

from contextlib import suppress

import pytest
import trio
from structlog.testing import capture_logs

from cluster.interleaving import Interleaving
from dynamodb.facts import fact
from dynamodb.support.scaling import creation, named, policy
from supervisor.disturbances import find_sender
from trinamo.model.requests.errors import ApiError
from trinamo.partition.messages.requests import CompareAndSwap
from trinamo.server.service.control_api import routes_of
from trinamo.testing import cluster

TABLE = "scaled"


class Scaled:
    """A table with 5 units, whose writes are tracked at 50 %: 30 units of load in a minute need one of capacity."""

    def __init__(self, running):
        self.cluster = running
        self.ask = running.request
        self.advance = running.clock.advance

    def scaling(self, operation, request):
        return self.ask(f"application-autoscaling:{operation}", request)

    async def track(self, index=None, **more):
        await self.scaling(
            "RegisterScalableTarget", named(TABLE, index) | {"MinCapacity": 2, "MaxCapacity": 12}
        )
        await self.scaling("PutScalingPolicy", policy(TABLE, index, **more))

    async def minutes(self, *loads):
        """Write an item of so many units in each minute, also into the index."""
        for units in loads:
            item = {
                "pk": {"S": f"{trio.current_time()}{units}"},
                "g": {"S": "g"},
                "v": {"S": "x" * (units * 1024 - 99)},
            }
            await self.ask("PutItem", {"TableName": TABLE, "Item": item})
            await trio.sleep(0.001)
            await self.advance("1m")

    async def set(self, units):
        throughput = {"ReadCapacityUnits": 5, "WriteCapacityUnits": units}
        await self.ask("UpdateTable", {"TableName": TABLE, "ProvisionedThroughput": throughput})
        await self.units()

    async def units(self, index=None):
        table = (await self.ask("DescribeTable", {"TableName": TABLE}))["Table"]
        [found] = [each for each in table["GlobalSecondaryIndexes"] if each["IndexName"] == index] or [table]
        return found["ProvisionedThroughput"]["WriteCapacityUnits"]

    async def activities(self):
        found = (await self.scaling("DescribeScalingActivities", named(TABLE)))["ScalingActivities"]
        return [each["StatusMessage"] for each in reversed(found)]

    async def policies(self):
        return len((await self.scaling("DescribeScalingPolicies", named(TABLE)))["ScalingPolicies"])


@pytest.fixture
async def table():
    async with cluster() as running:
        scaled = Scaled(running)
        created = (await running.request("CreateTable", creation(TABLE)))["TableDescription"]
        await running.clock.advance(86_400 - created["CreationDateTime"] % 86_400 + 1)  # to 00:00:01 UTC
        await scaled.track()
        yield scaled


@fact("scaling.13", "scaling.14")
async def test_capacity_grows_after_two_minutes_and_shrinks_after_fifteen(table, autojump_clock):
    await table.track("idx", percent=90)
    await table.minutes(390, 150, 200)  # 150 is the target, not above it
    assert await table.units() == 5
    await table.minutes(181)
    assert (await table.units(), await table.units("idx")) == (7, 5)
    await table.minutes(390, 390)
    assert (await table.units(), await table.units("idx")) == (12, 8)
    await table.minutes(100)
    await table.advance("13m")
    assert await table.units() == 12
    await table.advance("1m")
    assert await table.units() == 4
    await table.advance("1m")
    assert await table.units() == 2


@pytest.mark.slow
async def test_a_long_advance_decides_each_minute_and_a_new_leader_continues(table, autojump_clock):
    await table.minutes(300)
    await table.cluster.faults.crash(node="n1")
    await trio.sleep(5)
    await table.ask("PutItem", {"TableName": TABLE, "Item": {"pk": {"S": "a"}, "v": {"S": "x" * 299 * 1024}}})
    await table.advance("40d")
    assert [each.split(".")[0] for each in await table.activities()] == [
        f"Successfully set write capacity units to {units}" for units in (10, 2)
    ]
    await table.advance("400d")
    assert (await table.units(), await table.activities()) == (2, [])


@pytest.mark.slow
async def test_the_load_still_counts_when_the_usage_was_cleared(table, autojump_clock):
    await table.minutes(300, 300)
    await table.advance("12m")
    await table.minutes(240)
    for _ in range(2):
        await routes_of(table.cluster._cluster).perform("DELETE", "usage", {})
        await table.minutes(30)
    assert (await table.units(), table.cluster.usage().write_units) == (8, 2 * 30)
    await table.advance("13m")
    assert await table.units() == 2


@pytest.mark.slow
async def test_without_an_advance_the_minutes_pass_by_themselves(table, autojump_clock):
    await trio.sleep(16 * 60)
    assert await table.units() == 2


@pytest.mark.slow
async def test_cooldowns_and_suspensions_hold_the_capacity(table, autojump_clock):
    await table.track(ScaleOutCooldown=180, DisableScaleIn=True)
    await table.minutes(180, 180, 240, 240)
    assert await table.units() == 6
    await table.minutes(240)
    await table.advance("1h")
    suspended = {"SuspendedState": {"DynamicScalingOutSuspended": True}}
    await table.scaling("RegisterScalableTarget", named(TABLE) | suspended)
    await table.minutes(390, 390)
    assert await table.units() == 8


@pytest.mark.slow
async def test_scaling_in_waits_for_its_cooldown_and_for_the_end_of_a_suspension(table, autojump_clock):
    async def suspend(value):
        state = {"SuspendedState": {"DynamicScalingInSuspended": value}}
        await table.scaling("RegisterScalableTarget", named(TABLE) | state)

    await table.track(ScaleInCooldown=600)
    await suspend(True)
    await table.advance("20m")
    assert await table.units() == 5
    await suspend(False)
    await table.advance("1m")
    assert await table.units() == 2
    await table.set(9)
    await table.advance("9m")
    assert await table.units() == 9
    await table.advance("1m")
    assert await table.units() == 2


@pytest.mark.slow
@fact("scaling.33")
async def test_a_schedule_does_nothing_while_it_is_suspended_or_after_its_end(table, autojump_clock):
    async def minimum_after(by, *, suspended):
        state = {"SuspendedState": {"ScheduledScalingSuspended": suspended}}
        await table.scaling("RegisterScalableTarget", named(TABLE) | state | {"MinCapacity": 2})
        await table.advance(by)
        return (await table.scaling("DescribeScalableTargets", {"ServiceNamespace": "dynamodb"}))[
            "ScalableTargets"
        ][0]["MinCapacity"]

    end = table.cluster._cluster.wall_clock.now() + 2.5 * 3600
    action = {"ScheduledActionName": "a", "Schedule": "rate(1 hour)", "EndTime": end}
    await table.scaling(
        "PutScheduledAction", named(TABLE) | action | {"ScalableTargetAction": {"MinCapacity": 7}}
    )
    assert await minimum_after("70m", suspended=True) == 2
    assert await minimum_after("10m", suspended=False) == 2, "what was due meanwhile is not made up for"
    assert await minimum_after("50m", suspended=False) == 7
    assert await minimum_after("5h", suspended=False) == 2


@pytest.mark.slow
async def test_targets_survive_a_restart(autojump_clock):
    async with cluster(nodes=1) as running:
        table = Scaled(running)
        await running.load(creation(TABLE))
        await table.track()
        await running.faults.crash("n1")
        await running.faults.restart("n1")
        await table.minutes(*[390] * 4)  # a real minute may end in between
        assert await table.units() == 12


@pytest.mark.slow
@fact("scaling.15", "scaling.16", "scaling.17")
async def test_a_capacity_set_by_hand_stays_until_the_policy_acts_within_the_quota(table, autojump_clock):
    await table.set(1)
    await table.advance("20m")
    assert await table.units() == 1
    for _ in range(3):
        await table.set(9)
        await table.advance("1m")
        assert await table.units() == 2
    await table.set(9)
    await table.advance("50m")
    assert await table.units() == 9
    [refused] = (await table.activities())[3:]
    assert refused.startswith("Failed to set write capacity units to 2. Reason: Subscriber limit exceeded")
    await table.advance("11m")
    assert await table.units() == 2


@pytest.mark.slow
@fact("scaling.12")
async def test_a_target_outlives_its_table_but_not_a_reset(table, autojump_clock):
    snapshot = await table.cluster.snapshot()
    await table.ask("UpdateTable", {"TableName": TABLE, "BillingMode": "PAY_PER_REQUEST"})
    await table.advance("20m")
    await table.ask("DeleteTable", {"TableName": TABLE})
    await table.ask("CreateTable", creation(TABLE))
    await table.minutes(300, 300)
    assert (await table.policies(), await table.units(), await table.activities()) == (1, 5, [])
    await table.cluster.reset(snapshot)
    await table.advance("20m")
    assert await table.units() == 2
    await table.cluster.reset()
    assert await table.policies() == 0


@pytest.mark.slow
async def test_a_throttled_table_takes_more_once_it_has_scaled(autojump_clock):
    async with cluster(throttling=True, nodes=1) as running:
        table, taken = Scaled(running), []
        await running.load(creation(TABLE))
        await table.track()
        item = {"pk": {"S": "a"}, "v": {"S": "x" * 59 * 1024}}  # a minute of one unit
        for _ in range(8):
            taken.append(0)
            with suppress(ApiError):
                for _ in range(50):
                    await table.ask("PutItem", {"TableName": TABLE, "Item": item})
                    taken[-1] += 1
            await table.advance("1m")
        assert taken[1] <= 6 < 11 <= taken[-1] <= 13, taken


@pytest.mark.slow
@fact("scaling.18")
async def test_an_index_scales_once_it_is_filled(autojump_clock):
    async with cluster(mode="realistic") as running:
        table, request = Scaled(running), creation(TABLE)
        await running.load(request)
        index = request["GlobalSecondaryIndexes"][0] | {"IndexName": "new"}
        update = {name: request[name] for name in ("TableName", "AttributeDefinitions")}
        await table.ask("UpdateTable", update | {"GlobalSecondaryIndexUpdates": [{"Create": index}]})
        await table.scaling(
            "RegisterScalableTarget", named(TABLE, "new") | {"MinCapacity": 8, "MaxCapacity": 9}
        )
        seen = set()
        for _ in range(100):
            described = (await table.ask("DescribeTable", {"TableName": TABLE}))["Table"]
            [new] = [each for each in described["GlobalSecondaryIndexes"] if each["IndexName"] == "new"]
            seen.add((new["IndexStatus"], new["ProvisionedThroughput"]["WriteCapacityUnits"]))
            await trio.sleep(0.1)
        assert seen == {("CREATING", 5), ("UPDATING", 5), ("ACTIVE", 8)}


@pytest.mark.slow
@fact("scaling.19")
async def test_scheduled_actions_set_the_limits_in_their_time_zone(table, autojump_clock):
    for name, schedule, minimum in (
        ("morning", "cron(0 17 * * ? *)", 10),
        ("evening", "cron(0 23 * * ? *)", 3),
    ):
        action = {
            "ScheduledActionName": name,
            "Schedule": schedule,
            "ScalableTargetAction": {"MinCapacity": minimum},
        }
        await table.scaling("PutScheduledAction", named(TABLE) | action | {"Timezone": "Etc/GMT-9"})
    for by, units in (("7h59m", 2), ("1m", 10), ("5h59m", 10), ("1m", 3), ("30d18h", 10)):
        await table.advance(by)
        assert await table.units() == units
    activities = (await table.scaling("DescribeScalingActivities", named(TABLE)))["ScalingActivities"]
    descriptions = {each["Description"] for each in activities}
    assert descriptions >= {"Setting min capacity to 10", "Setting write capacity units to 10."}


@pytest.mark.slow
async def test_a_table_that_is_removed_while_it_is_scaled_stays_removed(table, autojump_clock, monkeypatch):
    node = table.cluster._cluster.nodes[0]

    def is_scaling(request):
        return isinstance(request, CompareAndSwap) and any(
            "auto_scaler" in file for file, _ in find_sender()[1]
        )

    with Interleaving(monkeypatch) as steps, capture_logs() as events:
        steps.before(is_scaling, lambda: node.catalog.remove(lambda _: True))
        await table.scaling("RegisterScalableTarget", named(TABLE) | {"MinCapacity": 8, "MaxCapacity": 12})
        await trio.sleep(1)
    assert not node.view.tables
    assert [each for each in events if each["log_level"] in ("warning", "error")] == []


@pytest.mark.slow
@fact("scaling.31")
async def test_activities_outlive_their_target_for_six_weeks(table, autojump_clock):
    async def listed(what, member):
        return (await table.scaling(f"Describe{what}", {"ServiceNamespace": "dynamodb"}))[member]

    await table.scaling("RegisterScalableTarget", named(TABLE) | {"MinCapacity": 8})
    [first] = await listed("ScalingActivities", "ScalingActivities")
    await table.scaling("DeregisterScalableTarget", named(TABLE))
    assert await listed("ScalingActivities", "ScalingActivities") == [first]
    assert await listed("ScalableTargets", "ScalableTargets") == []
    await table.advance(41 * 86_400)
    assert await table.units() == 8
    await table.scaling("RegisterScalableTarget", named(TABLE) | {"MinCapacity": 9, "MaxCapacity": 9})
    second, older = await listed("ScalingActivities", "ScalingActivities")
    assert (older, second["ActivityId"] != first["ActivityId"]) == (first, True)
    await table.scaling("DeregisterScalableTarget", named(TABLE))
    await table.advance(86_400)
    assert await listed("ScalingActivities", "ScalingActivities") == [second]
    await table.cluster.reset()
    assert await listed("ScalingActivities", "ScalingActivities") == []


@pytest.mark.slow
async def test_only_the_latest_deregistered_targets_keep_their_activities(table, autojump_clock, monkeypatch):
    monkeypatch.setattr("trinamo.model.scaling.history.REMNANTS_MAX", 2)
    for units in (6, 7, 8, 8):  # the last registration has no activity, so it displaces none
        await table.scaling("RegisterScalableTarget", named(TABLE) | {"MinCapacity": units, "MaxCapacity": 9})
        await table.scaling("DeregisterScalableTarget", named(TABLE))
        await table.advance(1)
    assert [text.partition(".")[0][-1] for text in await table.activities()] == ["7", "8"]


@pytest.mark.slow
@fact("scaling.9")
async def test_a_page_has_at_most_ten_policies(table, autojump_clock):
    for name in ("second", "third", "fourth"):
        await table.ask("CreateTable", creation(name))
        for target in [(name, index, capacity) for index in (None, "idx") for capacity in ("Read", "Write")]:
            await table.scaling(
                "RegisterScalableTarget", named(*target) | {"MinCapacity": 1, "MaxCapacity": 9}
            )
            await table.scaling("PutScalingPolicy", policy(*target))
    request = {"ServiceNamespace": "dynamodb"}
    first = await table.scaling("DescribeScalingPolicies", request)
    rest = await table.scaling("DescribeScalingPolicies", request | {"NextToken": first["NextToken"]})
    assert [len(page["ScalingPolicies"]) for page in (first, rest)] == [10, 3]
    assert len((await table.scaling("DescribeScalableTargets", request))["ScalableTargets"]) == 13


@pytest.mark.slow
@fact("scaling.35")
async def test_scheduled_actions_run_in_the_order_of_their_times_and_stay_listed(table, autojump_clock):
    await table.scaling("DeleteScalingPolicy", named(TABLE) | {"PolicyName": "tracking"})
    for name, schedule, minimum in (("late", "cron(0 9 * * ? *)", 11), ("soon", "cron(0 4 * * ? *)", 7)):
        action = {
            "ScheduledActionName": name,
            "Schedule": schedule,
            "ScalableTargetAction": {"MinCapacity": minimum},
        }
        await table.scaling("PutScheduledAction", named(TABLE) | action)
    await table.advance("10h")
    found = (await table.scaling("DescribeScalingActivities", named(TABLE)))["ScalingActivities"]
    changes = [each["Description"] for each in reversed(found) if "units" in each["Description"]]
    assert changes == [f"Setting write capacity units to {units}." for units in (7, 11)]
    assert len((await table.scaling("DescribeScheduledActions", named(TABLE)))["ScheduledActions"]) == 2


@pytest.mark.slow
@fact("scaling.36")
async def test_an_activity_is_in_progress_until_the_table_has_its_capacity(autojump_clock):
    async with cluster(mode="realistic") as running:
        table, seen = Scaled(running), {}
        await running.request("CreateTable", creation(TABLE))
        await trio.sleep(10)
        await table.scaling("RegisterScalableTarget", named(TABLE) | {"MinCapacity": 8, "MaxCapacity": 9})
        with trio.fail_after(60):
            while "Successful" not in seen:
                found = (await table.scaling("DescribeScalingActivities", named(TABLE)))["ScalingActivities"]
                seen |= {each["StatusCode"]: "EndTime" in each for each in found}
                await trio.sleep(0.05)
        assert (seen, await table.units()) == ({"InProgress": False, "Successful": True}, 8)


@pytest.mark.slow
async def test_the_load_counts_while_new_limits_wait_for_an_update(autojump_clock):
    async with cluster(mode="realistic", seed=1) as running:
        table = Scaled(running)
        created = (await running.request("CreateTable", creation(TABLE)))["TableDescription"]
        await running.clock.advance(60 - created["CreationDateTime"] % 60 + 1)
        await trio.sleep(10)
        await table.set(6)
        await table.track()
        await table.minutes(300, 300)
        await trio.sleep(20)
        assert await table.units() == 10
