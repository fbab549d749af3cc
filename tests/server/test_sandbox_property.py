"""After any program and a reset, a client cannot tell a sandbox from a fresh one."""

import json
import random
import re
from contextlib import suppress

import pytest
import trio

from dynamodb.support.backing_up import database, defined, keys
from dynamodb.support.scaling import creation, named, policy
from server.test_processes import processes
from server.test_sandboxes import Client
from trinamo.model.requests.errors import ApiError
from trinamo.server.calls import call
from trinamo.server.init.source import Source
from trinamo.server.init.tables import InitialTable
from trinamo.server.launch.serve import _start_chaos

REGION = "us-east-1"
SCALING = "application-autoscaling:"
RECOVERY = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
EXPIRY = {"TimeToLiveSpecification": {"Enabled": True, "AttributeName": "expires"}}
STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}}
KEYS = "abcdefgh"
OF_A_TEST = "of-a-test"
TRANSIENT = ("InternalServerError", "ThrottlingException", "ProvisionedThroughputExceededException")
VARYING = re.compile(r"Time$|TableId|StreamLabel|StreamArn|BackupArn|ARN$|Alarms|RevisionId")


def declared(name, **more):
    return more | {
        "TableName": name,
        "KeySchema": keys("pk"),
        "AttributeDefinitions": defined("pk", "g"),
        "GlobalSecondaryIndexes": [
            {"IndexName": "idx", "KeySchema": keys("g"), "Projection": {"ProjectionType": "KEYS_ONLY"}}
        ],
        "BillingMode": "PAY_PER_REQUEST",
    }


def item(pk, g, size=0):
    return {"pk": {"S": pk}, "g": {"S": g}, "text": {"S": "x" * size}}


def initial(request, *updates, size=0):
    items = [item(pk, "seed", size) for pk in KEYS[:5]]
    return InitialTable(Source("tables"), request["TableName"], None, request, updates, items)


def target(table, most):
    return f"{SCALING}RegisterScalableTarget", named(table) | {"MinCapacity": 50, "MaxCapacity": most}


INITIAL = [
    initial(declared("plain")),
    initial(declared("large"), size=280_000),
    initial(declared("streamed", **STREAM)),
    initial(declared("recovered"), ("UpdateContinuousBackups", {"TableName": "recovered", **RECOVERY})),
    initial(creation("scaled", 50), target("scaled", 60)),
]
NAMES = [*(each.name for each in INITIAL), "added"]


def write(rng, name, text):
    """Return a write of items. `{account}` stands for the sandbox."""
    table = rng.choice([name, f"arn:aws:dynamodb:{REGION}:{{account}}:table/{name}"])
    pk, other = rng.sample(KEYS, 2)
    put, key = {"TableName": table, "Item": item(pk, text)}, {"TableName": table, "Key": {"pk": {"S": other}}}
    update = {"UpdateExpression": "SET g = :g", "ExpressionAttributeValues": {":g": {"S": text}}}
    statement = {"Statement": f"UPDATE \"{name}\" SET g = '{text}' WHERE pk = '{pk}'"}
    return rng.choice(
        [
            ("PutItem", put),
            ("DeleteItem", key),
            ("UpdateItem", key | update),
            (
                "BatchWriteItem",
                {"RequestItems": {table: [{"PutRequest": {"Item": item(each, text)}} for each in KEYS]}},
            ),
            ("TransactWriteItems", {"TransactItems": [{"Put": put}, {"Delete": key}]}),
            ("ExecuteStatement", statement),
            ("ExecuteTransaction", {"TransactStatements": [statement]}),
        ]
    )


def change(rng, name, text):
    table, arn = {"TableName": name}, f"arn:aws:dynamodb:{REGION}:{{account}}:table/{name}"
    return rng.choice(
        [
            ("DeleteTable", table),
            ("CreateTable", declared("added")),
            ("UpdateTable", table | STREAM),
            ("UpdateTimeToLive", table | EXPIRY),
            ("UpdateContinuousBackups", table | RECOVERY),
            ("CreateBackup", table | {"BackupName": text}),
            ("TagResource", {"ResourceArn": arn, "Tags": [{"Key": text, "Value": text}]}),
            target("scaled", rng.randrange(61, 99)),
            (f"{SCALING}PutScalingPolicy", policy("scaled")),
            (f"{SCALING}DeregisterScalableTarget", named("scaled")),
        ]
    )


def program(rng, text, share):
    """Write to about this share of the tables, and change some settings."""
    steps = [write(rng, name, text) for name in NAMES * 2 if rng.random() < share]
    steps += [change(rng, rng.choice(NAMES), text) for _ in range(rng.randrange(4))]
    rng.shuffle(steps)
    return steps


async def fast(cluster, request):
    """Send a request as the HTTP port does."""
    if request.operation in ("GetItem", "PutItem", "UpdateItem", "DeleteItem"):
        sender, receiver = trio.open_memory_channel(1)
        cluster.start_fast([(request, sender.send_nowait)])
        if (result := await receiver.receive()) is not None:
            return result
    return await cluster.handle(request)


async def send(box, operation, request, *, below_layers=False):
    engine = box.cluster.layers.engine if below_layers else lambda each: fast(box.cluster, each)
    parameters = json.loads(json.dumps(request).replace("{account}", box.id))
    return await call(engine, operation, parameters, (box.id, REGION), background=below_layers)


async def set_up(box, steps):
    """Nothing disturbs these requests, so they have the same effect in each sandbox."""
    for step in steps:
        with suppress(ApiError):
            await send(box, *step, below_layers=True)
        if box.cluster.config.mode == "realistic":
            await trio.sleep(1)


async def ask(box, operation, **request):
    for _ in range(50):
        try:
            return await send(box, operation, request)
        except ApiError as error:
            if error.code not in TRANSIENT:
                return {"error": error.code}
    raise AssertionError(f"{operation} keeps failing")


async def scan(box, name, **more):
    page = await ask(box, "Scan", TableName=name, **more)
    found = [(each["pk"]["S"], each["g"]["S"], len(str(each))) for each in page.get("Items", ())]
    if "LastEvaluatedKey" in page:
        found += await scan(box, name, **more | {"ExclusiveStartKey": page["LastEvaluatedKey"]})
    return sorted(found)


async def records(box, name):
    found = []
    for stream in (await ask(box, "ListStreams", TableName=name)).get("Streams", ()):
        arn = {"StreamArn": stream["StreamArn"]}
        for shard in (await ask(box, "DescribeStream", **arn))["StreamDescription"]["Shards"]:
            start = await ask(
                box, "GetShardIterator", **arn, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON"
            )
            for each in (await ask(box, "GetRecords", **start))["Records"]:
                found.append(str([each["dynamodb"].get(part) for part in ("OldImage", "NewImage")]))
    return set(found)


def constant(tree, account):
    if isinstance(tree, dict):
        return {name: constant(each, account) for name, each in tree.items() if not VARYING.search(name)}
    if isinstance(tree, list):
        return [constant(each, account) for each in tree]
    return tree.replace(account, "ACCOUNT") if isinstance(tree, str) else tree


async def observe(box, name):
    """Return what a client sees of a table, and the records of its streams and the size of its history."""
    seen = {"items": await scan(box, name), "index": await scan(box, name, IndexName="idx")}
    for operation in "DescribeTable", "DescribeTimeToLive", "DescribeContinuousBackups", "ListBackups":
        seen[operation] = await ask(box, operation, TableName=name)
    arn = f"arn:aws:dynamodb:{REGION}:{box.id}:table/{name}"
    seen["tags"] = await ask(box, "ListTagsOfResource", ResourceArn=arn)
    seen["policies"] = await ask(box, f"{SCALING}DescribeScalingPolicies", **named(name))
    if name == "scaled":
        seen["targets"] = await ask(box, f"{SCALING}DescribeScalableTargets", ServiceNamespace="dynamodb")
    tables = (await box.control("GET", "cluster"))["tables"]
    history = sum(
        each["history_bytes"] for each in tables if (each["account"], each["name"]) == (box.id, name)
    )
    return constant(seen, box.id), await records(box, name), history


async def of_fresh_sandbox(out, steps):
    box = await out.sandbox(advice=False)
    await set_up(box, steps)
    seen = {name: await observe(box, name) for name in NAMES}
    names = await ask(box, "ListTables")
    await box.delete()
    return names, seen


async def check(clusters, seed, tests):
    rng, out = random.Random(seed), Client(clusters[0])
    for cluster in clusters:
        cluster.sandboxes.initial_tables = INITIAL
    box = await out.sandbox(advice=rng.random() < 0.3)
    setups, expected = [], [await of_fresh_sandbox(out, [])]
    for steps in [target("scaled", 100), *program(rng, "file", 0.3)], program(rng, "suite", 0.2):
        await set_up(box, steps)
        await box.do("checkpoint")
        setups += steps
        expected.append(await of_fresh_sandbox(out, setups))
    for number in sorted([0, 1, 2] * tests, reverse=True):
        sender = Client(rng.choice(clusters), id_=box.id)
        for step in (steps := program(rng, OF_A_TEST, 0.6)):
            with suppress(ApiError):
                await send(sender, *step, below_layers=rng.random() < 0.25)
        await box.do("reset", checkpoint=number)
        report = await box.control("GET", f"sandboxes/{box.id}")
        assert (report["requests"], report["usage"]["totals"]["requests"], report["findings"]) == (0, 0, [])
        names, tables = expected[number]
        assert await ask(sender, "ListTables") == names, steps
        for name in rng.sample(NAMES, len(NAMES) - 1):  # one table may stay pending
            seen, changes, history = await observe(sender, name)
            fresh, fresh_changes, fresh_history = tables[name]
            assert seen == fresh, (name, number, steps)
            # A checkpoint keeps neither the records nor the history of its setup.
            assert changes <= fresh_changes if number else changes == fresh_changes, (name, number, steps)
            assert history <= fresh_history, (name, number, steps)


FLAGS = {
    "default": {"nodes": 3},
    "shared": {"shared": True},
    "one_account": {"one_account": True},
    "realistic": {"nodes": 3, "mode": "realistic"},
    "throttling": {"throttling": True},
    "partitions": {"nodes": 4, "partitions": 2, "spread_leaders": True},
    "chaos": {"chaos_rate": 0.3},
    "advice": {"advice": True},
    "auth": {"auth": {}},
    "data": {},
}


@pytest.mark.soak_cases("0-advice", "0-partitions", "0-throttling", "0-realistic", "0-chaos", "0-auth")
@pytest.mark.slow
@pytest.mark.parametrize("flag", FLAGS)
@pytest.mark.parametrize("seed", [0, *(pytest.param(each, marks=pytest.mark.soak) for each in range(1, 10))])
async def test_a_sandbox_is_like_a_fresh_one_after_a_reset(
    autojump_clock, frozen_wall_clock, tmp_path, flag, seed
):
    async with database(seed=seed, data=tmp_path if flag == "data" else None, **FLAGS[flag]) as db:
        if flag == "chaos":
            _start_chaos(db.cluster)
        if flag == "advice":
            db.cluster.advising.start()
        await check([db.cluster], f"{flag} {seed}", tests=2)


@pytest.mark.slow
async def test_a_sandbox_is_like_a_fresh_one_in_every_process():
    async with processes() as running:
        await check([each.cluster for each in running], 0, tests=1)
