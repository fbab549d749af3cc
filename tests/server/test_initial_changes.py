"""`--init` with tables that exist: the differences that it names, and those that `--update-tables` applies."""

import json
import shlex
from contextlib import asynccontextmanager

import pytest
import trio

from dynamodb.support.backing_up import ALL, DAY_S, Db, database, defined, keys, units
from trinamo.model.requests.errors import ApiError
from trinamo.server.calls import call
from trinamo.server.init import review
from trinamo.server.init.loader import InitialLoader
from trinamo.server.init.review import Review
from trinamo.templates import Given
from trinamo.templates.initial_data import read_initial

US, EU, AP = "us-east-1", "eu-west-1", "us-east-2"
OTHER_ACCOUNT = "123456789012"
UNCHANGED = "table tab exists in us-east-1, and is not changed"
UPDATED = "table tab exists in us-east-1, and is updated"
DIFFERS = "table tab exists in us-east-1, and differs from its template"
PROVISIONED = {"BillingMode": "PROVISIONED", "ProvisionedThroughput": units(5, 5)}
TTL = {"TimeToLiveSpecification": {"AttributeName": "ends", "Enabled": True}}


def policy(action):
    statement = {"Effect": "Allow", "Principal": {"AWS": "000000000000"}, "Action": [action], "Resource": "*"}
    return {"PolicyDocument": {"Statement": [statement]}}


def index(name, *key, projection=ALL, **more):
    return {"IndexName": name, "KeySchema": keys(*key), "Projection": projection, **more}


def gsis(*indexes):
    return {"GlobalSecondaryIndexes": list(indexes)}


def include(*names):
    return {"ProjectionType": "INCLUDE", "NonKeyAttributes": list(names)}


def tags(**values):
    return {"Tags": [{"Key": key, "Value": value} for key, value in values.items()]}


def stream(view, **more):
    return {"StreamSpecification": {"StreamViewType": view, **more}}


def recovery(**more):
    return {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True, **more}}


def scaled(maximum, percent=50, schedule=None):
    names = {"ServiceNamespace": "dynamodb", "ResourceId": "table/tab"}
    target = names | {"ScalableDimension": "dynamodb:table:ReadCapacityUnits"}
    limits = {"MinCapacity": 20, "MaxCapacity": maximum}
    if schedule:
        action = {
            "ScheduledActionName": "up",
            "Schedule": schedule,
            "ScalableTargetAction": {"MinCapacity": 25},
        }
        limits["ScheduledActions"] = [action]
    metric = {"PredefinedMetricType": "DynamoDBReadCapacityUtilization"}
    tracking = {
        "PolicyName": "reads",
        "PolicyType": "TargetTrackingScaling",
        "ScalingTargetId": {"Ref": "Target"},
        "TargetTrackingScalingPolicyConfiguration": {
            "TargetValue": percent,
            "PredefinedMetricSpecification": metric,
        },
    }
    resources = {
        "Target": {"Type": "AWS::ApplicationAutoScaling::ScalableTarget", "Properties": target | limits},
        "Policy": {"Type": "AWS::ApplicationAutoScaling::ScalingPolicy", "Properties": tracking},
    }
    return PROVISIONED | {"others": resources}


def replicas(*listed, **more):
    return {"Replicas": [{"Region": each} if isinstance(each, str) else each for each in listed], **more}


def template(others=(), numbers=(), **properties):
    table = {"TableName": "tab", "KeySchema": keys("pk"), "BillingMode": "PAY_PER_REQUEST", **properties}
    keyed = [table, *table.get("GlobalSecondaryIndexes", ()), *table.get("LocalSecondaryIndexes", ())]
    names = dict.fromkeys(each["AttributeName"] for part in keyed for each in part["KeySchema"])
    table["AttributeDefinitions"] = [
        each | {"AttributeType": "N"} if each["AttributeName"] in numbers else each
        for each in defined(*names)
    ]
    kind = "GlobalTable" if "Replicas" in table else "Table"
    return {"Resources": {"Tab": {"Type": f"AWS::DynamoDB::{kind}", "Properties": table}, **dict(others)}}


class Starts:
    """Does what each start of a server does with its template. `told` has the lines of the last review."""

    def __init__(self, db, **loader):
        self.db, self.told, self._loader = db, [], loader

    async def start(self, properties, *, update=False, tell=None):
        cluster, self.told = self.db.cluster, []
        reviewing = Review(
            "http://127.0.0.1:1", cluster.wall_clock.now, update, tell=tell or self.told.extend
        )
        initial = read_initial([template(**properties)], Given({}), shared=cluster.config.shared)
        assert not [note for note in initial.notes if "left out" in note]
        loader = InitialLoader(cluster.handle, cluster.clock, US, review=reviewing, **self._loader)
        [line] = await loader.load(initial.tables)
        return line

    @property
    def subjects(self):
        return [
            line.strip().partition(": the table has ")[0] for line in self.told if ": the table has " in line
        ]

    async def run_command(self):
        """Send the request of the one AWS CLI command that was printed."""
        [words] = [shlex.split(line) for line in self.told if " aws dynamodb " in line]
        operation = words[words.index("dynamodb") + 1].title().replace("-", "")
        request = json.loads(words[words.index("--cli-input-json") + 1])
        await call(self.db.cluster.handle, operation, request, ("0" * 12, words[-1]))


@asynccontextmanager
async def starts(**settings):
    async with database(**settings) as db:
        yield Starts(db)


def reads(maximum):
    tracking = {"TargetTrackingScalingPolicyConfiguration": {"TargetValue": 60}}
    return {"MinCapacity": 2, "MaxCapacity": maximum, **tracking}


def scaled_replicas(*maxima):
    listed = [
        {
            "Region": region,
            "ReadProvisionedThroughputSettings": {"ReadCapacityAutoScalingSettings": reads(each)},
        }
        for region, each in zip((US, EU), maxima, strict=True)
    ]
    writes = {"WriteCapacityAutoScalingSettings": reads(9)}
    return replicas(*listed, BillingMode="PROVISIONED", WriteProvisionedThroughputSettings=writes)


VECTORS = {
    "IndexName": "near",
    "VectorAttribute": {"AttributeName": "v"},
    "Dimensions": 2,
    "DistanceFunction": "COSINE",
    "Projection": ALL,
}
INSIGHTS = {"ContributorInsightsSpecification": {"Enabled": True}}
CLASS = {"TableClass": "STANDARD_INFREQUENT_ACCESS"}
CHANGES = {
    "new GSIs": ({}, gsis(index("one", "g"), index("two", "h", "g")), ["the GSI one", "the GSI two"]),
    "removed GSI": (gsis(index("one", "g")), {}, ["the GSI one"]),
    "projection": (gsis(index("one", "g")), gsis(index("one", "g", projection=include("b", "a"))), ["the GSI one"]),
    "type of a GSI's key": (gsis(index("one", "h")), gsis(index("one", "h")) | {"numbers": "h"}, ["the GSI one"]),
    "vector index": ({}, {"VectorIndexes": [VECTORS]}, ["the vector index near"]),
    "to provisioned": (
        gsis(index("old", "g"), index("kept", "g")),
        PROVISIONED | gsis(*(index(name, "g", ProvisionedThroughput=units(2, 3)) for name in ("kept", "new"))),
        ["the GSI old", "the billing mode", "the GSI new"],
    ),
    "to on-demand": (scaled(30), {}, ["the auto scaling for reads", "the billing mode"]),
    "capacity": (
        PROVISIONED | gsis(index("one", "g", ProvisionedThroughput=units(1, 1))),
        PROVISIONED | {"ProvisionedThroughput": units(5, 7)} | gsis(index("one", "g", ProvisionedThroughput=units(2, 1))),
        ["the capacity", "the capacity of the GSI one"],
    ),
    "limits": (
        {"OnDemandThroughput": {"MaxReadRequestUnits": 9}},
        {"OnDemandThroughput": {"MaxWriteRequestUnits": 8}},
        ["the on-demand limit"],
    ),
    "warm": ({}, {"WarmThroughput": {"ReadUnitsPerSecond": 13_000}}, ["the warm throughput"]),
    "auto scaling": (
        scaled(30),
        scaled(40, 60, "rate(2 days)"),
        ["the auto scaling for reads", "the scaling policy for reads", "the scheduled action up for reads"],
    ),
    "new stream": ({}, stream("NEW_IMAGE", ResourcePolicy=policy("dynamodb:GetRecords")), ["the stream"]),
    "TTL": ({}, TTL, ["TTL"]),
    "other TTL": (TTL, {"TimeToLiveSpecification": {"AttributeName": "until", "Enabled": True}}, ["TTL"]),
    "longer PITR": (recovery(RecoveryPeriodInDays=3), recovery(), ["PITR"]),
    "class and key": ({}, CLASS | {"SSESpecification": {"SSEEnabled": True}}, ["the table class", "the KMS key"]),
    "protection": ({}, {"DeletionProtectionEnabled": True}, ["deletion protection"]),
    "tags": (tags(a="1", b="2", c="3"), tags(d="", c="3", b="4"), ["the tag a", "the tag b", "the tag d"]),
    "policy": (
        {"ResourcePolicy": policy("dynamodb:GetItem")},
        {"ResourcePolicy": policy("dynamodb:Query")},
        ["the resource policy"],
    ),
    "insights": (
        INSIGHTS | gsis(index("one", "g")),
        gsis(index("one", "g", **INSIGHTS)),
        ["Contributor Insights", "Contributor Insights of the GSI one"],
    ),
    "new replica": ({}, replicas(US, {"Region": EU, **tags(a="1"), **CLASS}), [f"the replica in {EU}"]),
    "settings of a replica": (
        replicas(US, {"Region": EU, **CLASS}),
        replicas(US, {"Region": EU, **recovery(), "ReadOnDemandThroughputSettings": {"MaxReadRequestUnits": 7}}),
        ["the read on-demand limit", "the table class", "PITR"],
    ),
    "auto scaling of a replica": (scaled_replicas(8, 8), scaled_replicas(8, 6), ["the auto scaling for reads"]),
}  # fmt: skip
QUICK = "new GSIs", "to provisioned", "tags"


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", [each if each in QUICK else pytest.param(each, marks=pytest.mark.slow) for each in CHANGES]
)
async def test_a_change_is_named_and_then_applied(autojump_clock, name):
    before, after, subjects = CHANGES[name]
    async with starts() as server:
        await server.start(before)
        await server.db.put("a", "b")
        assert (await server.start(before), server.told) == (UNCHANGED, [])
        for _ in range(2):  # the first start has changed nothing
            assert (await server.start(after), server.subjects) == (DIFFERS, subjects)
        assert "--update-tables" in server.told[-1]
        assert await server.start(after, update=True) == UPDATED, server.told
        assert (await server.start(after, update=True), server.told) == (UNCHANGED, [])
        assert sorted(await server.db.items("tab")) == ["a", "b"]
        fresh = Starts(server.db, account=OTHER_ACCOUNT)
        await fresh.start(after)
        assert (await fresh.start(after), fresh.told) == (UNCHANGED, [])


async def test_defaults_and_orders_are_no_difference(autojump_clock):
    one, two = index("one", "g", projection=include("a", "b")), index("two", "h")
    explicit = {
        "TableClass": "STANDARD",
        "DeletionProtectionEnabled": False,
        "SSESpecification": {"SSEEnabled": False},
        "TimeToLiveSpecification": {"AttributeName": "ends", "Enabled": False},
        **recovery(RecoveryPeriodInDays=35),
        **tags(b="2", a="1"),
        **gsis(two, one | {"Projection": include("b", "a")}),
    }
    async with starts() as server:
        await server.start(gsis(one, two) | tags(a="1", b="2") | recovery())
        assert (await server.start(explicit), server.told) == (UNCHANGED, [])


@pytest.mark.slow
async def test_what_auto_scaling_has_changed_is_no_difference(autojump_clock):
    declared = scaled(30, schedule="rate(1 day)")
    async with starts() as server:
        await server.start(declared)
        await server.db.advance(2 * DAY_S)
        assert (await server.db.table("tab"))["ProvisionedThroughput"]["ReadCapacityUnits"] == 25
        assert (await server.start(declared), server.told) == (UNCHANGED, [])
        await server.start(declared | {"ProvisionedThroughput": units(5, 6)}, update=True)
        found = (await server.db.table("tab"))["ProvisionedThroughput"]
        assert (found["ReadCapacityUnits"], found["WriteCapacityUnits"]) == (25, 6)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("before", "after", "loss"),
    [
        ({}, TTL, "deletes 1 expired item"),
        (recovery(), {}, "discards history"),
        (recovery(), recovery(RecoveryPeriodInDays=1), "discards history"),
        (stream("KEYS_ONLY"), {}, "unread records"),
        (stream("KEYS_ONLY"), stream("NEW_IMAGE"), "unread records"),
        (replicas(US, EU), replicas(US), f"deletes the table in {EU}"),
        (replicas(US, EU, AP, MultiRegionConsistency="STRONG"), {}, "deletes the table in"),
    ],
)
async def test_a_change_that_loses_data_is_left_to_a_command(autojump_clock, before, after, loss):
    async with starts() as server:
        await server.start(before)
        for name, age in ("expired", 60), ("too old for TTL", 9 * 365 * DAY_S), ("alive", -DAY_S):
            item = {"pk": {"S": name}, "ends": {"N": str(int(server.db.now - age))}}
            await server.db.PutItem(TableName="tab", Item=item)
        assert await server.start(after, update=True) == DIFFERS
        assert loss in "".join(server.told)
        assert (await server.start(before), server.told) == (UNCHANGED, [])
        await server.start(after, update=True)
        await server.run_command()
        await server.start(after, update=True)
        if "MultiRegionConsistency" not in before and "Replicas" not in before:
            assert await server.start(after) == UNCHANGED
        assert not [
            each for each in server.subjects if each != "the stream"
        ]  # a former replica keeps its stream


async def test_what_needs_a_new_table_is_never_applied_but_the_rest_is(autojump_clock):
    before = {"KeySchema": keys("pk", "sk"), **gsis(index("one", "sk"))}
    after = before | {"numbers": ["sk"], "LocalSecondaryIndexes": [index("near", "pk", "l")], **tags(a="1")}
    async with starts() as server:
        await server.start(before)
        assert (await server.start(after, update=True)).endswith("still differs from its template")
        assert server.subjects == ["the key", "the LSI near", "the GSI one"]
        assert "trinamo export tab" in "".join(server.told)
        assert await server.start(before | tags(a="1")) == UNCHANGED


@pytest.mark.slow
async def test_only_an_empty_table_becomes_strongly_consistent(autojump_clock):
    strong = replicas(US, EU, MultiRegionConsistency="STRONG", GlobalTableWitnesses=[{"Region": AP}])
    async with starts() as server:
        await server.start({})
        await server.db.put("a")
        assert (await server.start(strong, update=True), server.subjects) == (DIFFERS, ["the replicas"])
        await server.db.DeleteItem(TableName="tab", Key={"pk": {"S": "a"}})
        assert await server.start(strong, update=True) == UPDATED
        assert await server.start(strong) == UNCHANGED


@pytest.mark.slow
async def test_a_rejected_change_is_reported_and_the_others_are_applied(autojump_clock):
    async with starts() as server:
        for each in {}, CLASS, {}:  # DynamoDB allows two changes of the class in 30 days
            await server.start(each, update=True)
        await server.start(CLASS | tags(a="1"), update=True)
        assert server.subjects == ["the table class"]
        assert "The change was rejected: LimitExceededException" in server.told[-1]


@pytest.mark.slow
async def test_an_interrupted_update_is_resumed_with_progress(autojump_clock, monkeypatch):
    monkeypatch.setattr(review, "PROGRESS_INTERVAL_S", 0)
    # The length of a backfill is random. It can fit between two polls at the usual interval.
    monkeypatch.setattr(review, "POLL_MAX_S", review.POLL_MIN_S)
    after = gsis(index("one", "g"), index("two", "g"))

    def interrupt(lines):
        if any("the index one" in line for line in lines):
            scope.cancel()

    async with starts(mode="realistic") as server:
        await server.start({})
        await server.db.put(*map(str, range(300)))
        with trio.CancelScope() as scope:
            await server.start(after, update=True, tell=interrupt)
        assert scope.cancelled_caught
        assert await server.start(after, update=True) == UPDATED
        assert [line for line in server.told if "adding" in line] == [
            "table tab in us-east-1: adding the GSI two"
        ]
        assert any(
            "backfilling the index two: " in line and "of up to 300 items" in line for line in server.told
        )
        for name in "one", "two":
            assert len(await server.db.items("tab", IndexName=name)) == 300


@pytest.mark.slow
async def test_replicas_that_are_one_shared_table_are_no_difference(autojump_clock):
    declared = replicas(US, {"Region": EU, **tags(a="1")})
    async with starts(shared=True) as server:
        await server.start(replicas(US))
        assert await server.start(declared, update=True) == UPDATED
        assert (await server.start(declared), server.told) == (UNCHANGED, [])


async def test_ttl_is_not_enabled_for_an_item_that_expires_during_the_start(autojump_clock):
    async with starts() as server:
        await server.start({})
        item = {"pk": {"S": "a"}, "ends": {"N": str(int(server.db.now + 30))}}
        await server.db.PutItem(TableName="tab", Item=item)
        assert (await server.start(TTL, update=True), server.subjects) == (DIFFERS, ["TTL"])


async def test_the_commands_for_a_table_of_another_account_select_that_account(autojump_clock):
    async with starts() as server:
        other = Starts(server.db, account=OTHER_ACCOUNT)
        await other.start({})
        await other.start({"KeySchema": keys("id")})
        selections = [word for word in " ".join(other.told).split() if word.startswith("AWS_ACCESS_KEY_ID=")]
        assert selections == [f"AWS_ACCESS_KEY_ID={OTHER_ACCOUNT}"] * 3


@pytest.mark.slow
async def test_a_table_of_another_account_is_updated_there(autojump_clock):
    async with starts() as server:
        other = Starts(server.db, account=OTHER_ACCOUNT)
        for each in server, other:
            await each.start({})
        await other.start(gsis(index("one", "g")), update=True)
        assert other.told[0] == f"table tab in us-east-1 of account {OTHER_ACCOUNT}: adding the GSI one"
        assert "GlobalSecondaryIndexes" in await Db(server.db.cluster, OTHER_ACCOUNT).table("tab")
        assert await server.start({}) == UNCHANGED


async def test_an_upstream_is_only_read_and_what_it_lacks_is_named(autojump_clock):
    sent, told = set(), []

    async def upstream(request):
        sent.add(request.operation)
        if request.operation in ("DescribeContinuousBackups", "ListContributorInsights"):
            return ApiError("UnknownOperationException")
        return await db.cluster.handle(request)

    async with database() as db:
        await db.create()
        changed = template(KeySchema=keys("other"), **gsis(index("one", "g")), **recovery())
        reviewing = Review("http://127.0.0.1:1", lambda: 0, updates=True, tell=told.extend)
        loader = InitialLoader(upstream, db.cluster.clock, US, is_remote=True, review=reviewing)
        assert await loader.load(read_initial([changed], Given({})).tables) == [DIFFERS]
    assert not [each for each in sent if "Update" in each or "Delete" in each or each == "Scan"]
    rejection, unread, _, key, gsi, last = told
    assert "CloudFormation would reject" in rejection
    assert "PITR could not be compared" in unread
    assert (key.split(":")[0], gsi.split(":")[0]) == ("  the key", "  the GSI one")
    assert "never changes" in last
