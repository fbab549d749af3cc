"""Auto scaling of global tables, in virtual time."""

import pytest
from botocore.session import get_session

from dynamodb.facts import fact
from dynamodb.support.audit import mismatches
from dynamodb.support.regions import BY_V, EU, INDEXED, NAME, US, global_table, item
from dynamodb.support.scaling import named, policy

DESCRIBE, UPDATE = "DescribeTableReplicaAutoScaling", "UpdateTableReplicaAutoScaling"
VE, RNF = "ValidationException", "ResourceNotFoundException"
UNITS = {"ProvisionedThroughput": {"ReadCapacityUnits": 2, "WriteCapacityUnits": 2}}
DISABLED = {"AutoScalingDisabled": True, "ScalingPolicies": []}


def scaling(table, region, operation, request):
    return table.cluster.request(f"application-autoscaling:{operation}", request, region=region)


def update(minimum, maximum, **more):
    tracking = {"TargetTrackingScalingPolicyConfiguration": {"TargetValue": 60}}
    return {"MinimumUnits": minimum, "MaximumUnits": maximum, "ScalingPolicyUpdate": tracking | more}


def writes(settings):
    return {"ProvisionedWriteCapacityAutoScalingUpdate": settings}


def reads(region, settings):
    return {
        "ReplicaUpdates": [
            {"RegionName": region, "ReplicaProvisionedReadCapacityAutoScalingUpdate": settings}
        ]
    }


async def settings_of(table, capacity):
    replicas = (await table.call(US, DESCRIBE))["TableAutoScalingDescription"]["Replicas"]
    assert [each["RegionName"] for each in replicas] == [US, EU]
    return [each[f"ReplicaProvisioned{capacity}CapacityAutoScalingSettings"] for each in replicas]


async def maximums(table, capacity):
    return [each.get("MaximumUnits") for each in await settings_of(table, capacity)]


async def units(table, capacity):
    return [
        (await table.describe(each))["ProvisionedThroughput"][f"{capacity}CapacityUnits"] for each in (US, EU)
    ]


@pytest.fixture
async def table():
    """A table whose reads and writes are tracked at 50 %, between 2 and 9 units, and which then got a replica."""
    async with global_table(settings={"BillingMode": "PROVISIONED", **UNITS}) as regions:
        for capacity in ("Read", "Write"):
            limits = {"MinCapacity": 2, "MaxCapacity": 9}
            await scaling(regions, US, "RegisterScalableTarget", named(NAME, None, capacity) | limits)
            await scaling(regions, US, "PutScalingPolicy", policy(NAME, None, capacity))
        await regions.add(EU)
        yield regions


@fact("integrations.32", "scaling.21", "scaling.23", "scaling.26", "scaling.27", "scaling.28", "scaling.30")
async def test_writes_scale_alike_everywhere_and_reads_may_differ(table, autojump_clock):
    assert await maximums(table, "Read") == await maximums(table, "Write") == [9, 9]
    before = await table.call(EU, DESCRIBE)
    assert await table.call(EU, UPDATE, **writes(update(3, 20)), **reads(EU, update(4, 30))) == before
    assert (await units(table, "Write"), await units(table, "Read")) == ([3, 3], [2, 4])
    assert (await maximums(table, "Write"), await maximums(table, "Read")) == ([20, 20], [9, 30])
    for each in await settings_of(table, "Write"):
        assert each["AutoScalingRoleArn"].endswith("/AWSServiceRoleForApplicationAutoScaling_DynamoDBTable")
        names = [policy["PolicyName"] for policy in each["ScalingPolicies"]]
        assert names == [f"DynamoDBWriteCapacityUtilization:table/{NAME}"]
    await table.call(US, UPDATE, **reads(EU, {"AutoScalingDisabled": True}))
    assert (await settings_of(table, "Read"))[1] == DISABLED
    await scaling(table, US, "RegisterScalableTarget", named(NAME, None, "Read") | {"MaxCapacity": 15})
    assert await maximums(table, "Read") == [15, 15]
    await table.change("Delete", EU)
    assert len((await scaling(table, EU, "DescribeScalingPolicies", named(NAME)))["ScalingPolicies"]) == 1


@pytest.mark.slow
@fact("scaling.27")
async def test_load_in_one_region_scales_the_writes_of_all_once_and_only_its_own_reads(table, autojump_clock):
    for _ in range(4):  # a real minute may end in between
        await table.call(EU, "PutItem", Item=item("a", "x" * 390_000))
        for _ in range(3):
            await table.get(EU, "a")
        await table.cluster.clock.advance("1m")
    assert (await units(table, "Write"), await units(table, "Read")) == ([9, 9], [2, 9])
    await table.cluster.clock.advance("1h")
    assert await units(table, "Write") == await units(table, "Read") == [2, 2]
    for region in (US, EU):
        activities = (await scaling(table, region, "DescribeScalingActivities", named(NAME)))[
            "ScalingActivities"
        ]
        assert [each["Description"][-2] for each in activities] == ["2", "9"]


@pytest.mark.slow
@fact("scaling.29")
async def test_a_new_index_scales_its_writes(table, autojump_clock):
    creation = {"GlobalSecondaryIndexUpdates": [{"Create": BY_V | UNITS}]}
    await table.call(US, "UpdateTable", AttributeDefinitions=INDEXED["AttributeDefinitions"], **creation)
    answer = await table.call(US, DESCRIBE)
    for replica in answer["TableAutoScalingDescription"]["Replicas"]:
        [index] = replica["GlobalSecondaryIndexes"]
        scaled = index["ProvisionedWriteCapacityAutoScalingSettings"]
        tracking = scaled["ScalingPolicies"][0]["TargetTrackingScalingPolicyConfiguration"]
        assert (scaled["MinimumUnits"], scaled["MaximumUnits"], tracking) == (1, 10, {"TargetValue": 70})
        assert index["ProvisionedReadCapacityAutoScalingSettings"] == DISABLED
    shape = get_session().get_service_model("dynamodb").operation_model(DESCRIBE).output_shape
    assert mismatches(shape, answer) == []


@fact("scaling.24")
async def test_an_update_with_an_invalid_part_changes_nothing(table, autojump_clock):
    complete = update(1, 5)
    parts = [{name: value for name, value in complete.items() if name != left_out} for left_out in complete]
    for wrong in (*parts, complete | {"AutoScalingDisabled": True}, update(6, 5)):
        assert (await table.refusal(US, UPDATE, **writes(complete), **reads(EU, wrong)))[0] == VE
    assert (await table.refusal(US, UPDATE, **reads("sa-east-1", complete)))[0] == RNF
    of_index = {
        "GlobalSecondaryIndexUpdates": [{"IndexName": "nope", **writes({"AutoScalingDisabled": True})}]
    }
    in_replica = {"RegionName": EU, "ReplicaGlobalSecondaryIndexUpdates": [{"IndexName": "nope"}]}
    for unknown in of_index, {"ReplicaUpdates": [in_replica]}:
        code, text = await table.refusal(US, UPDATE, **writes(complete), **unknown)
        assert (code, "nope" in text) == (RNF, True)
    assert await maximums(table, "Write") == [9, 9]


@pytest.mark.slow
@fact("scaling.22", "scaling.25")
@pytest.mark.parametrize("shared", [False, True])
async def test_only_provisioned_global_tables_scale(shared, autojump_clock):
    async with global_table(shared=shared) as table:
        for operation in (DESCRIBE, UPDATE):
            assert await table.refusal(US, operation) == (
                RNF,
                f"Global table with name: '{NAME}' does not exist.",
            )
        await table.add(EU)
        assert (await table.refusal(US, UPDATE, **writes(update(1, 5))))[0] == VE
        await table.call(US, UPDATE, **writes({"AutoScalingDisabled": True}))
        assert await settings_of(table, "Write") == [DISABLED, DISABLED]


@pytest.mark.slow
@fact("scaling.37")
async def test_only_the_service_linked_role_can_be_passed(table, autojump_clock):
    role = "arn:aws:iam::000000000000:role/scaler"
    linked = update(3, 20) | {
        "AutoScalingRoleArn": (await settings_of(table, "Write"))[0]["AutoScalingRoleArn"]
    }
    own = linked | {"AutoScalingRoleArn": role}
    for request in (writes(own), writes(linked) | reads(EU, own)):
        code, text = await table.refusal(US, UPDATE, **request)
        assert code == VE
        assert f"is not authorized to perform: iam:PassRole on resource: {role} because" in text
    assert await maximums(table, "Write") == [9, 9]
    await table.call(US, UPDATE, **writes(linked))
    assert await maximums(table, "Write") == [20, 20]
