"""Initial tables that a sandbox gets at their first use, its generations, and requests that must leave it alone."""

from contextlib import asynccontextmanager

import attrs
import pytest
import trio

from dynamodb.support.backing_up import database
from permissions.requests import allow, policy
from server.test_sandbox_property import (
    EXPIRY,
    INITIAL,
    REGION,
    SCALING,
    STREAM,
    ask,
    declared,
    initial,
    item,
    scan,
    send,
)
from server.test_sandboxes import Client, code_of
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.http.protocol import DYNAMODB, ApiRequest
from trinamo.partition.reads import changed_keys
from trinamo.server.init.tables import InitialReplica, InitialReplicas
from trinamo.server.launch.serve import _start_chaos
from trinamo.server.sandboxes.generation import Generation

pytestmark = pytest.mark.usefixtures("frozen_wall_clock")

SEEDS = list("abcde")
PLAIN = {"TableName": "plain"}


@asynccontextmanager
async def sandbox(tables=INITIAL, **settings):
    async with database(seed=1, **settings) as db:
        db.cluster.sandboxes.initial_tables = tables
        yield await Client(db.cluster).sandbox(advice=False)


async def keys_of(box, table="plain", **more):
    return [each[0] for each in await scan(box, table, **more)]


def created(box):
    return {each.spec.name: each.table_id for each in box.cluster.nodes[0].view.owned_by(box.id)}


def arn(box, table="plain"):
    return f"arn:aws:dynamodb:{REGION}:{box.id}:table/{table}"


async def test_only_used_tables_are_created_and_a_reset_keeps_them(autojump_clock):
    async with sandbox() as box:
        async with trio.open_nursery() as nursery:
            for pk in "xy":
                nursery.start_soon(send, box, "PutItem", PLAIN | {"Item": item(pk, "g")})
        assert await keys_of(box) == [*SEEDS, "x", "y"]
        assert await box.ListTables(ExclusiveStartTableName="large", Limit=2) == {
            "TableNames": ["plain", "recovered"],
            "LastEvaluatedTableName": "recovered",
        }
        await keys_of(box, "recovered")
        await box.do("checkpoint")
        assert created(box).keys() == {"plain", "recovered"}
        for table in "plain", "streamed":
            await box.PutItem(TableName=table, Item=item("z", "g"))
        kept = created(box)
        await box.do("reset")
        assert created(box) == kept


@pytest.mark.slow
async def test_a_pending_table_exists_for_every_kind_of_first_request(autojump_clock):
    async with sandbox([each for each in INITIAL if each.name != "large"]) as box:
        assert (await Client(box.cluster).Scan(TableName=arn(box)))["Count"] == 5
        assert (await send(box, "Scan", {"TableName": "scaled"}, below_layers=True))["Count"] == 5
        assert await code_of(box.CreateTable(**declared("recovered"))) == "ResourceInUseException"
        assert len((await box.ListStreams())["Streams"]) == 1


async def test_a_deleted_initial_table_returns_only_with_a_reset_to_before_its_deletion(autojump_clock):
    async with sandbox() as box:
        await box.DeleteTable(**PLAIN)
        await box.do("checkpoint")
        await box.do("reset")
        assert await code_of(box.Scan(**PLAIN)) == "ResourceNotFoundException"
        await box.do("reset", checkpoint=0)
        assert await keys_of(box) == SEEDS


async def test_a_pending_table_can_be_restored_to_a_time_before_its_first_use(autojump_clock):
    async with sandbox() as box:
        before = box.cluster.wall_clock.now() + 1
        await box.cluster.wall_clock.advance(30)  # as time passes; the route would create the table
        await box.PutItem(TableName="recovered", Item=item("z", "g"))
        await box.RestoreTableToPointInTime(
            SourceTableName="recovered", TargetTableName="copy", RestoreDateTime=before
        )
        await trio.sleep(1)
        assert await keys_of(box, "copy") == SEEDS


@pytest.mark.slow
async def test_initial_items_are_older_than_a_fault_or_a_change_of_the_clock(autojump_clock):
    async with database() as db:
        expiring = item("a", "g") | {"expires": {"N": str(int(db.cluster.wall_clock.now()) + 60)}}
        table = initial(declared("timed"), ("UpdateTimeToLive", {"TableName": "timed", **EXPIRY}))
        db.cluster.sandboxes.initial_tables = [INITIAL[0], attrs.evolve(table, items=[expiring])]
        box = await Client(db.cluster).sandbox()
        await box.control("POST", "clock", advance="1h")
        assert await keys_of(box, "timed") == []
        await box.control("POST", "faults", verb="stale_reads", sandbox=box.id, lag_ms=60_000)
        assert await keys_of(box) == SEEDS


async def test_a_lag_for_all_accounts_does_not_begin_at_the_first_use(autojump_clock):
    async with sandbox(INITIAL[:1]) as first:
        await first.control("POST", "faults", verb="index_lag", lag_ms=1_000)
        box = await first.sandbox()
        await trio.sleep(3)
        assert await keys_of(box, IndexName="idx") == SEEDS


@pytest.mark.slow
@pytest.mark.parametrize("verb", ["replica_lag", "replication_lag"])
async def test_a_lag_between_regions_does_not_delay_the_seeds(autojump_clock, verb):
    replicas = InitialReplicas([InitialReplica("us-west-2", {"RegionName": "us-west-2"}, ())])
    async with sandbox([attrs.evolve(initial(declared("plain", **STREAM)), replicas=replicas)]) as box:
        await box.control("POST", "faults", verb=verb, lag_ms=50_000)
        with trio.fail_after(5):
            assert (await Client(box.cluster, box.key, "us-west-2").Scan(**PLAIN))["Count"] == len(SEEDS)


@pytest.mark.slow
async def test_a_table_is_replaced_if_a_write_below_the_layers_may_still_reach_it(autojump_clock):
    async with sandbox(nodes=3) as box:
        await keys_of(box)
        await box.control("POST", "faults", verb="delay", sandbox=box.id, ms=1_000)
        with trio.move_on_after(0.1):
            await box.cluster.ask("PutItem", {"TableName": arn(box), "Item": item("z", "g")}, account=box.id)
        await box.do("reset", keep=True)
        await box.do("reset")
        assert created(box) == {}


@pytest.mark.slow
async def test_a_snapshot_of_a_sandbox_has_its_pending_tables_and_outlasts_a_reset(autojump_clock):
    async with sandbox([INITIAL[0], INITIAL[2]]) as box:
        await box.PutItem(TableName="streamed", Item=item("z", "g"))
        snapshot = await box.control("POST", "snapshot", account=box.id)
        await box.do("reset")
        await box.control("POST", "restore", **snapshot)
        assert (await keys_of(box), await keys_of(box, "streamed")) == (SEEDS, [*SEEDS, "z"])


@pytest.mark.slow
@pytest.mark.parametrize("strong", [False, True])
async def test_a_global_table_is_created_and_reset_in_all_its_regions(autojump_clock, strong):
    others = [InitialReplica(each, {"RegionName": each}, ()) for each in ("us-east-2", "us-west-2")]
    table = attrs.evolve(initial(declared("plain", **STREAM)), replicas=InitialReplicas(others, strong))
    async with sandbox([table]) as box:
        far = Client(box.cluster, box.key, "us-west-2")
        assert (await far.ListTables())["TableNames"] == ["plain"]
        await far.PutItem(**PLAIN, Item=item("y", "g"))
        await box.do("checkpoint")
        for number, expected in (1, [*SEEDS, "y"]), (0, SEEDS):
            await far.PutItem(**PLAIN, Item=item("z", "g"))
            await box.do("reset", checkpoint=number)
            assert await keys_of(box) == expected
            assert (await far.Scan(**PLAIN))["Count"] == len(expected)


@pytest.mark.slow
async def test_a_reset_undoes_more_than_a_megabyte_and_more_keys_than_a_partition_remembers(
    autojump_clock, monkeypatch
):
    async with sandbox() as box:
        before = await scan(box, "large")
        for keys_max in 100, 2:
            monkeypatch.setattr(changed_keys, "KEYS_MAX", keys_max)
            for pk in "abcdez":
                await box.PutItem(TableName=arn(box, "large"), Item=item(pk, "g", 300_000))
            await box.do("reset")
            assert ("large" in created(box)) == (keys_max == 100)
            assert await scan(box, "large") == before


@pytest.mark.slow
async def test_a_refused_reset_changes_nothing_and_a_new_leader_forgets_no_write(autojump_clock):
    async with sandbox(nodes=3) as box:
        box.cluster.sandboxes.on_report.append((reports := []).append)
        await box.PutItem(**PLAIN, Item=item("z", "g"))
        await box.control("POST", "faults", verb="throttle", sandbox=box.id, operation="GetItem")
        for node in "n1", "n2":
            await box.cluster.faults.crash(node)
        with pytest.raises(BadControlRequest, match="the reset failed"):
            await box.do("reset")
        for node in "n1", "n2":
            await box.cluster.faults.restart(node)
        await trio.sleep(5)
        assert await keys_of(box) == [*SEEDS, "z"]
        assert reports == [report := await box.do("reset")]
        assert (len(report["faults"]), report["usage"]["totals"]["requests"]) == (1, 2)
        assert await keys_of(box) == SEEDS


@pytest.mark.slow
async def test_every_replica_has_the_items_after_a_reset_or_restore(autojump_clock):
    async def reads():
        return [await keys_of(box, **index) for index in [{}, {"IndexName": "idx"}] * 6]

    async with sandbox(INITIAL[:1], nodes=3, mode="realistic") as box:
        assert await reads() == [SEEDS] * 12
        snapshot = await box.control("POST", "snapshot", account=box.id)
        for undo in lambda: box.do("reset"), lambda: box.control("POST", "restore", **snapshot):
            await box.PutItem(**PLAIN, Item=item("z", "g"))
            await trio.sleep(1)
            await undo()
            assert await reads() == [SEEDS] * 12


@pytest.mark.slow
async def test_random_chaos_remembers_no_write_of_the_last_test(autojump_clock):
    async with sandbox(chaos_rate=0.4) as box:
        _start_chaos(box.cluster)
        for _ in range(25):
            assert await ask(box, "GetItem", **PLAIN, Key={"pk": {"S": "z"}}) == {}
            for text in "one", "two":
                await ask(box, "PutItem", **PLAIN, Item=item("z", text))
            await box.do("reset")


async def test_the_token_of_the_setup_is_free_in_the_first_test_too(autojump_clock):
    async with sandbox() as box:
        for pk, step in ("x", "checkpoint"), ("y", "reset"), ("z", "reset"):
            await box.TransactWriteItems(
                TransactItems=[{"Put": PLAIN | {"Item": item(pk, "g")}}], ClientRequestToken="same"
            )
            assert pk in await keys_of(box)
            await box.do(step)


def start_fast(box, account, operation, **parameters):
    """Return the list that gets the result."""
    request, results = ApiRequest(operation, DYNAMODB, parameters, account, REGION), []
    box.cluster.start_fast([(request, results.append)])
    return results


async def test_requests_keep_the_fast_path_unless_they_need_a_layer(autojump_clock):
    def is_fast(account, table="plain"):
        return start_fast(box, account, "GetItem", TableName=table, Key={"pk": {"S": "a"}}) != [None]

    async with sandbox() as box:
        advised, outside = await box.sandbox(), "0" * 12
        await Client(box.cluster).CreateTable(**declared("plain"))
        for client in box, advised, Client(box.cluster):
            await client.Scan(**PLAIN)
        assert [is_fast(each) for each in (box.id, outside, advised.id)] == [True, True, False]
        assert not any(is_fast(each, arn(advised)) for each in (box.id, outside))
        assert (await box.do("reset"))["requests"] == 2
        await box.control("POST", "acting", policy=policy(allow()))
        assert not is_fast(box.id)


async def test_a_query_on_the_fast_path_is_not_a_write_that_a_reset_must_undo(autojump_clock, monkeypatch):
    async with sandbox() as box:
        await box.Scan(**PLAIN)
        begin, written = Generation.begin, []
        monkeypatch.setattr(
            Generation, "begin", lambda self, names: written.extend(names) or begin(self, names)
        )
        query = {"KeyConditionExpression": "pk = :a", "ExpressionAttributeValues": {":a": {"S": "a"}}}
        [result] = start_fast(box, box.id, "Query", **PLAIN, **query)
        assert b'"Count":1' in result
        assert not written


@pytest.mark.slow
async def test_a_reset_waits_for_a_write_on_the_fast_path_and_holds_back_the_next(autojump_clock):
    async with sandbox(nodes=3) as box:
        await keys_of(box)
        for node in "n2", "n3":
            await box.cluster.faults.crash(node)
        first = start_fast(box, box.id, "PutItem", **PLAIN, Item=item("y", "g"))
        async with trio.open_nursery() as nursery:
            nursery.start_soon(box.do, "reset")
            await trio.sleep(0.01)
            assert (first, start_fast(box, box.id, "PutItem", **PLAIN, Item=item("z", "g"))) == ([], [None])
            for node in "n2", "n3":
                await box.cluster.faults.restart(node)
        assert first not in ([], [None])
        assert await keys_of(box) == SEEDS


@pytest.mark.parametrize("shared", [False, True])
async def test_acting_for_a_sandbox_affects_no_other_client(autojump_clock, shared):
    async with sandbox(shared=shared) as box:
        other, only_scans = await box.sandbox(), policy(allow() | {"Action": "dynamodb:Scan"})
        for each in box, other:
            await each.ListTables()
            await box.control("POST", "acting", policy=only_scans, account=each.id)
        await Client(box.cluster).ListTables()
        await box.control("DELETE", "acting", account=other.id)
        await other.ListTables()
        assert await code_of(box.ListTables()) == "AccessDeniedException"
        await box.do("reset")
        assert (await box.control("GET", "permissions"))["refusals"] == []
        await box.delete()
        assert (await box.control("GET", "permissions"))["acting"] == []


@pytest.mark.slow
async def test_the_reset_of_a_region_and_a_restore_of_the_cluster_leave_a_sandbox_alone(autojump_clock):
    async with sandbox() as box:
        out = Client(box.cluster)
        snapshot = await out.control("POST", "snapshot")
        await box.PutItem(TableName="scaled", Item=item("z", "g"))
        await box.ExportTableToPointInTime(TableArn=arn(box, "recovered"), S3Bucket="bucket")
        for path, body in ("reset", {"region": REGION}), ("restore", snapshot):
            await out.CreateTable(**declared("plain"))
            await out.control("POST", path, **body)
            assert (await out.ListTables())["TableNames"] == []
        assert (await out.control("GET", "usage"))["totals"]["requests"] == 1
        assert await keys_of(box, "scaled") == [*SEEDS, "z"]
        assert len((await box.ListExports())["ExportSummaries"]) == 1
        assert (await ask(box, f"{SCALING}DescribeScalableTargets", ServiceNamespace="dynamodb"))[
            "ScalableTargets"
        ]
