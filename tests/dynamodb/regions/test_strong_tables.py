"""Global tables with strong consistency."""

import json
from contextlib import asynccontextmanager

import pytest
import trio

from dynamodb.facts import fact
from dynamodb.support.regions import BY_V, INDEXED, NAME, global_table, item, key
from trinamo.gateway.caller import DEFAULT_ACCOUNT
from trinamo.gateway.database import Action, Put
from trinamo.gateway.usage_metrics import usage_metrics
from trinamo.model.regions import strong_updates
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.keys import encode_key_parameter
from trinamo.model.tables.specs import TableAddress
from trinamo.model.values.items import encode_item

A, B, C = "us-east-1", "us-east-2", "us-west-2"
STRONG = "global tables with MultiRegionConsistency set to STRONG"
CONFLICT = "ReplicatedWriteConflictException"
STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}}
ADD = {"Key": key("n"), "UpdateExpression": "ADD n :one", "ExpressionAttributeValues": {":one": {"N": "1"}}}


def updates(kind, *regions, witness=None):
    request = {"ReplicaUpdates": [{kind: {"RegionName": region}} for region in regions]}
    return request | ({"GlobalTableWitnessUpdates": [{kind: {"RegionName": witness}}]} if witness else {})


def making(*regions, witness=None):
    return updates("Create", *regions, witness=witness) | {"MultiRegionConsistency": "STRONG"}


@asynccontextmanager
async def strong_table(*, witness=False, **options):
    async with global_table(**options) as table:
        await table.call(A, "UpdateTable", **making(B, witness=C) if witness else making(B, C))
        for region in (A, B) if witness else (A, B, C):
            await table.wait_active(region)
        yield table


async def eventually(table, region, pk):
    found = (await table.call(region, "GetItem", Key=key(pk))).get("Item")
    return found and found["v"]["S"]


async def invalid(table, region=A, operation="UpdateTable", **request):
    code, text = await table.refusal(region, operation, **request)
    assert code == "ValidationException"
    return text


async def at_once(table, *calls):
    """Return the answer or the error of each call."""
    results = [None] * len(calls)

    async def send(at, region, operation, request):
        try:
            results[at] = await table.call(region, operation, **request)
        except ApiError as error:
            results[at] = error

    async with trio.open_nursery() as nursery:
        for at, call in enumerate(calls):
            nursery.start_soon(send, at, *call)
    return results


async def journals(table):
    return [
        each for each in (await table.cluster.describe())["hidden_partitions"] if each["purpose"] == "journal"
    ]


# -- data -------------------------------------------------------------------------------------------------------


@fact("strong.2")
@pytest.mark.parametrize("mode", ["settled", "realistic"])
async def test_strong_reads_and_conditions_see_the_newest_item_while_replicas_lag(mode, autojump_clock):
    async with strong_table(mode=mode) as table:
        table.faults.replication_lag(lag_ms=60_000)
        await table.put(A, "a", "1")
        assert [await table.get(region, "a") for region in (A, B, C)] == ["1"] * 3
        assert await table.scan(B, ConsistentRead=True) == {"a": "1"}
        batch = {NAME: {"Keys": [key("a")], "ConsistentRead": True}}
        assert (await table.call(C, "BatchGetItem", RequestItems=batch))["Responses"][NAME] == [
            item("a", "1")
        ]
        new = {"Item": item("a", "2"), "ConditionExpression": "attribute_not_exists(pk)"}
        assert (await table.refusal(C, "PutItem", **new))[0] == "ConditionalCheckFailedException"
        assert await eventually(table, B, "a") is None
        await trio.sleep(61)
        assert await eventually(table, B, "a") == "1"


@pytest.mark.slow
@fact("strong.3")
async def test_counter_loses_no_update_if_conflicts_are_repeated(autojump_clock):
    async with strong_table(nodes=3) as table:
        left, conflicts = [A, B, C] * 4, 0
        while left:
            results = await at_once(table, *((region, "UpdateItem", ADD) for region in left))
            assert {each.code for each in results if isinstance(each, ApiError)} <= {CONFLICT}
            left = [region for region, each in zip(left, results, strict=True) if isinstance(each, ApiError)]
            conflicts += len(left)
        assert conflicts
        for region in (A, B, C):
            assert (await table.call(region, "GetItem", Key=key("n")))["Item"]["n"] == {"N": "12"}
        results = await at_once(table, *[(B, "UpdateItem", ADD)] * 4)
        assert results == [{}] * 4, "writes of one Region do not conflict"


@pytest.mark.slow
@fact("strong.4")
async def test_each_kind_of_write_conflicts(autojump_clock):
    def batch(*keys):
        return {"RequestItems": {NAME: [{"PutRequest": {"Item": item(each, "1")}} for each in keys]}}

    async with strong_table(nodes=3) as table:
        for call in (
            ("PutItem", {"Item": item("n", "1")}),
            ("DeleteItem", {"Key": key("n")}),
            ("BatchWriteItem", batch("n")),
        ):
            await table.put(A, "n", "0")
            results = await at_once(table, (A, *call), (B, *call))
            (error,) = (each for each in results if isinstance(each, ApiError))
            assert (error.code, error.status) == (CONFLICT, 400)
            assert "being modified by a request in another Region" in error.message
        results = await at_once(
            table, (A, "BatchWriteItem", batch("n", "a")), (B, "BatchWriteItem", batch("n", "b"))
        )
        assert sorted((each["UnprocessedItems"] for each in results), key=len) == [
            {},
            batch("n")["RequestItems"],
        ]
        assert set(await table.scan(C)) == {"n", "a", "b"}


async def test_fault_makes_a_write_conflict(autojump_clock):
    async with strong_table() as table:
        table.faults.conflict(count=1)
        assert (await table.refusal(B, "PutItem", Item=item("a", "1")))[0] == CONFLICT
        assert await table.get(A, "a") is None


@pytest.mark.slow
@fact("strong.9")
async def test_write_is_paid_once_in_each_region_and_uses_its_capacity(autojump_clock):
    limit = {"OnDemandThroughput": {"MaxWriteRequestUnits": 1}}
    async with strong_table(witness=True, settings=limit, throttling=True) as table:
        await trio.sleep(10)
        await table.put(A, "a", "x" * (390 * 1024 - 100))  # more than any burst
        assert (await table.refusal(B, "PutItem", Item=item("b", "1")))[0] == "ThrottlingException"
        await table.shown()
        report = table.cluster.usage().report["tables"]
        units = [
            (each["region"], *map(each["totals"].get, ("write_units", "replicated_write_units")))
            for each in report
        ]
        assert units == [(A, 390, None), (B, 0, 390)]
        metrics = usage_metrics(table.cluster.usage().report)
        assert not [
            each for metric in metrics for each in metric.samples if "receiving_region" in each.labels
        ]


@pytest.mark.slow
async def test_journal_is_split_and_keeps_its_items(autojump_clock):
    async with strong_table() as table:
        items = {str(number): "1" for number in range(8)}
        for pk in items:
            await table.put(B, pk, "1")
        await table.cluster.split(NAME, region=f"{A}+{B}+{C}")
        assert len(await journals(table)) == 2
        assert await table.scan(C, ConsistentRead=True) == items
        for pk in items:
            await table.delete(C, pk)
        assert await table.scan(A) == {}


@pytest.mark.slow
@fact("strong.5")
@pytest.mark.parametrize("shared", [False, True])
async def test_transactions_are_refused(shared, autojump_clock):
    async with strong_table(shared=shared) as table:
        for operation, request in {
            "TransactWriteItems": {"TransactItems": [{"Put": {"TableName": NAME, "Item": item("a", "1")}}]},
            "TransactGetItems": {"TransactItems": [{"Get": {"TableName": NAME, "Key": key("a")}}]},
            "ExecuteTransaction": {
                "TransactStatements": [{"Statement": f"DELETE FROM {NAME} WHERE pk = 'a'"}]
            },
        }.items():
            text = await invalid(table, B, operation, **request)
            assert text == f"Transactions are not supported for {STRONG}."
        await table.call(B, "ExecuteStatement", Statement=f"INSERT INTO {NAME} VALUE {{'pk': 'b', 'v': '2'}}")
        assert await table.scan(A) == {"b": "2"}


@pytest.mark.slow
@fact("strong.1", "strong.10")
@pytest.mark.parametrize("alone", [A, C])
async def test_region_that_is_cut_off_only_reads_what_it_had(alone, autojump_clock):
    async with strong_table(settings=INDEXED) as table:
        one, other = (region for region in (A, B, C) if region != alone)
        await table.put(alone, "a", "1")
        table.faults.partition_regions([alone], [one, other])
        assert await table.get(one, "a") == "1"
        await table.put(one, "a", "2")
        await table.put(other, "b", "2")
        for operation, request in (
            ("PutItem", {"Item": item("c", "3")}),
            ("BatchWriteItem", {"RequestItems": {NAME: [{"DeleteRequest": {"Key": key("a")}}]}}),
            ("GetItem", {"Key": key("a"), "ConsistentRead": True}),
            ("Scan", {"ConsistentRead": True}),
            ("UpdateTable", {"DeletionProtectionEnabled": True}),
            (
                "UpdateContinuousBackups",
                {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}},
            ),
            ("UpdateTable", updates("Delete", one, other)),
        ):
            text = (
                f"Table {NAME} has strong consistency, and {alone} reaches neither of its other two Regions."
            )
            assert await table.refusal(alone, operation, **request) == ("ServiceUnavailable", text)
        await trio.sleep(5)
        assert await table.scan(alone) == await table.scan(alone, IndexName=BY_V["IndexName"]) == {"a": "1"}
        assert (await table.shown())["without_quorum"] == [alone]
        table.faults.clear()
        assert await table.scan(alone) == {"a": "2", "b": "2"}


@pytest.mark.slow
@fact("strong.11")
async def test_replica_and_witness_go_on_but_a_replica_alone_does_not(autojump_clock):
    async with strong_table(witness=True) as table:
        table.faults.region_outage(A)
        await table.put(B, "a", "1")
        table.faults.region_outage(C)
        assert (await table.refusal(B, "PutItem", Item=item("a", "2")))[0] == "ServiceUnavailable"
        assert await eventually(table, B, "a") == "1"
        table.faults.clear()
        table.cut(A, B)  # both reach the witness
        await table.put(A, "b", "2")
        assert await table.scan(A) == await table.scan(B) == {"a": "1", "b": "2"}


@pytest.mark.slow
@fact("strong.7", "strong.8")
async def test_streams_are_each_regions_own_and_have_the_same_records(autojump_clock):
    async with strong_table(settings=STREAM) as table:
        assert ["LatestStreamArn" in await table.describe(region) for region in (A, B, C)] == [
            True,
            False,
            False,
        ]
        await table.call(B, "UpdateTable", **STREAM)
        table.faults.partition_regions([B], [A, C])
        table.faults.region_outage("eu-west-1")
        for region, value in ((A, "1"), (C, "2"), (C, "2")):
            await table.put(region, "a", value)
        await table.delete(C, "a")
        await table.delete(A, "missing")
        table.faults.clear()
        assert (
            await table.events(A)
            == await table.events(B)
            == [("INSERT", "a"), ("MODIFY", "a"), ("REMOVE", "a")]
        )
        await table.call(A, "UpdateTable", StreamSpecification={"StreamEnabled": False})
        assert (await table.describe(B))["StreamSpecification"]["StreamEnabled"]


@pytest.mark.slow
async def test_control_api_shows_the_witness_the_lag_and_who_has_written(autojump_clock):
    async with strong_table(witness=True) as table:
        await table.put(A, "a", "1")
        table.faults.replication_lag(lag_ms=9000, from_=A, to=B)
        await table.put(A, "a", "2")
        await trio.sleep(2)
        shown = await table.shown()
        assert (shown["consistency"], shown["witness"], shown["without_quorum"]) == ("STRONG", C, [])
        assert [
            (each["from"], each["to"], each["writes"], each["lag_ms"] >= 2000) for each in shown["links"]
        ] == [
            (A, B, 1, True),
            (B, A, 0, False),
        ]
        assert [each["region"] for each in (await table.cluster.describe())["tables"]] == [A, B]


# -- making and ending --------------------------------------------------------------------------------------------


@pytest.mark.slow
@fact("strong.12", "strong.14", "strong.19")
@pytest.mark.parametrize("options", [{}, {"shared": True}, {"mode": "realistic"}], ids=str)
@pytest.mark.parametrize(("regions", "witness"), [((B, C), None), ((B,), C)])
async def test_table_is_made_and_ended_and_keeps_all_items(regions, witness, options, autojump_clock):
    async with global_table(**options) as table:
        for _ in range(2):
            answer = (await table.call(A, "UpdateTable", **making(*regions, witness=witness)))[
                "TableDescription"
            ]
            assert (answer["TableStatus"], answer["MultiRegionConsistency"]) == ("UPDATING", "STRONG")
            assert (answer["GlobalTableVersion"], answer["Replicas"]) == ("2019.11.21", [])
            for region in (A, *regions):
                await table.wait_active(region)
            described = await table.describe(B)
            assert described["MultiRegionConsistency"] == "STRONG"
            assert set(await table.replicas(B)) == {A, *regions} - {B}
            witnesses = witness and [{"RegionName": C, "WitnessStatus": "ACTIVE"}]
            assert described.get("GlobalTableWitnesses") == witnesses

            await table.put(B, "a", "1")
            await table.call(A, "UpdateTable", **updates("Delete", *regions, witness=witness))
            assert await table.get(A, "a") == "1"
            await table.delete(A, "a")
            await trio.sleep(5 if "mode" in options else 0)
            plain = await table.describe()
            assert plain["TableStatus"] == "ACTIVE"
            assert not {"MultiRegionConsistency", "GlobalTableWitnesses", "Replicas"} & set(plain)
            assert not await journals(table)
        await table.call(
            A, "TransactWriteItems", TransactItems=[{"Put": {"TableName": NAME, "Item": key("a")}}]
        )
        await table.call(A, "DeleteTable")


@pytest.mark.slow
async def test_writes_during_the_making_and_the_ending_are_kept_or_refused(autojump_clock):
    async with global_table(nodes=3) as table:
        done = {}

        async def write(pk, delay_s):
            await trio.sleep(delay_s)
            try:
                await table.put(A, pk, "1")
            except ApiError as error:
                assert error.status == 503  # noqa: PT017  # either is right
            else:
                done[pk] = "1"

        for name, request in (("making", making(B, C)), ("ending", updates("Delete", B, C))):
            async with trio.open_nursery() as nursery:
                for number in range(1, 20):
                    nursery.start_soon(write, f"{name} {number}", 0.0005 * number**2)
                await table.call(A, "UpdateTable", **request)
            assert any(pk.startswith(name) for pk in done)
            assert await table.scan(A, ConsistentRead=True) == await table.scan(A) == done


@pytest.mark.slow
async def test_replica_refuses_the_write_of_a_node_with_an_old_catalog(autojump_clock):
    async with global_table() as table:
        database = table.cluster._cluster.nodes[0].database
        plain = await database.tables.get(TableAddress(DEFAULT_ACCOUNT, A, NAME))
        await table.call(A, "UpdateTable", **making(B, C))
        write = Put(encode_key_parameter(plain.spec.keys, key("a")), encode_item(item("a", "1")), 5)
        with pytest.raises(ApiError, match="ServiceUnavailable"):
            await database.items.write(plain, write)
        with pytest.raises(ApiError, match="ServiceUnavailable"):
            await database.transactions.write([Action(plain, write)], None)
        assert await table.scan(A) == {}


@pytest.mark.slow
async def test_ending_waits_for_a_replica_that_lags(autojump_clock):
    async with strong_table() as table:
        table.faults.replication_lag(lag_ms=5000)
        await table.put(A, "a", "1")
        await table.call(B, "UpdateTable", **updates("Delete", A, C))
        assert "Replicas" not in await table.describe(B)
        assert await table.scan(B) == {"a": "1"}


@fact("strong.16", "strong.17")
async def test_witness_is_no_table(autojump_clock):
    async with global_table() as table:
        await table.call(A, "UpdateTable", **making("eu-south-2", witness=C))
        code, text = await table.refusal(C, "DescribeTable")
        assert (code, "+" in text) == ("ResourceNotFoundException", False)
        assert (await table.call(C, "ListTables"))["TableNames"] == []
        await table.create(C)
        await table.put(C, "a", "unrelated")
        assert await table.scan(A) == {}
        assert (await table.describe())["GlobalTableWitnesses"][0]["RegionName"] == C


@fact("strong.6", "strong.13", "strong.17", "strong.22", "strong.23", "strong.24")
async def test_making_is_refused(autojump_clock):
    count = f"Unsupported replica count for {STRONG}."
    witness = {"GlobalTableWitnessUpdates": [{"Create": {"RegionName": C}}]}
    async with global_table() as table:
        for request, text in (
            (making(B), count),
            (making(B, C, "eu-west-1"), count),
            (making(B, C, witness="eu-west-1"), count),
            (making(B, "us-west-1"), f"Unsupported Region(s) specified for {STRONG}: [us-west-1]."),
            (making(B, witness="moon"), f"Unsupported Region(s) specified for {STRONG}: [moon]."),
            (
                updates("Create", B, witness=C),
                "MultiRegionConsistency must be set as STRONG when GlobalTable",
            ),
            (making(B, witness=B), "Cannot target multiple regions with the same action"),
            (making(B, witness=A), "Cannot add a witness in the same region as an existing replica"),
            (making(B) | {name: 2 * each for name, each in witness.items()}, "'globalTableWitnessUpdates'"),
            (making(B) | {"GlobalTableWitnessUpdates": [{}]}, "There are no actions specified"),
            (witness, "At least one of ProvisionedThroughput"),
            ({"MultiRegionConsistency": "STRONG"}, "At least one of ProvisionedThroughput"),
            (making() | updates("Delete", B), "Only Replica Create actions are supported"),
            (making(B, C) | {"TableClass": "STANDARD"}, "must not also modify other fields"),
            (updates("Delete", B, C), "more than one create or delete replica actions"),
        ):
            assert text in await invalid(table, **request)
        await table.put(A, "a", "1")
        assert "Only empty tables" in await invalid(table, **making(B, C))
        await table.call(
            A, "UpdateTimeToLive", TimeToLiveSpecification={"Enabled": True, "AttributeName": "t"}
        )
        assert await invalid(table, **making(B, C)) == f"Time To Live is not supported for {STRONG}."
        await table.add("eu-west-1")
        assert await invalid(table, **making(B, C)) == count

        keys = [{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": "v", "KeyType": "RANGE"}]
        local = {"KeySchema": keys, "LocalSecondaryIndexes": [BY_V | {"KeySchema": keys}]}
        await table.create(B, AttributeDefinitions=INDEXED["AttributeDefinitions"], **local)
        text = await invalid(table, B, **making(C, "eu-west-2"))
        assert text == f"Local secondary indexes are not supported for {STRONG}."


@fact("strong.20")
async def test_account_has_a_limit(monkeypatch, autojump_clock):
    monkeypatch.setattr(strong_updates, "STRONG_TABLES_MAX", 1)
    async with strong_table() as table:
        await table.create("eu-west-1")
        code, _ = await table.refusal("eu-west-1", "UpdateTable", **making("eu-west-2", "eu-west-3"))
        assert code == "LimitExceededException"


@pytest.mark.slow
@fact("strong.6", "strong.18", "strong.25")
@pytest.mark.parametrize("shared", [False, True])
async def test_members_cannot_be_changed(shared, autojump_clock):
    only_one = f"Deletion of only one table replica is not supported for {STRONG}."
    further = updates("Create", "eu-west-1")
    async with strong_table(shared=shared) as table:
        assert await invalid(table, **further) == (
            "Cannot add replicas to a global table with strong MultiRegionConsistency"
        )
        assert await invalid(table, **further, MultiRegionConsistency="EVENTUAL") == (
            "MultiRegionConsistency parameter is unsupported on existing global table"
        )
        assert await invalid(table, **updates("Delete", B)) == only_one
        assert await invalid(table, C, "DeleteTable") == only_one
        assert "without these replicas: [eu-west-1]" in await invalid(
            table, **updates("Delete", B, "eu-west-1")
        )
        ttl = {"TimeToLiveSpecification": {"Enabled": True, "AttributeName": "t"}}
        assert (
            await invalid(table, B, "UpdateTimeToLive", **ttl)
            == f"Time To Live is not supported for {STRONG}."
        )
        leave = {"Disassociate": {"RegionName": A, "DisassociationMode": "WAIT_FOR_REPLICATION"}}
        assert "strong consistency" in await invalid(table, ReplicaUpdates=[leave])
    async with strong_table(witness=True, shared=shared) as table:
        text = await invalid(table, **updates("Delete", B))
        assert text == "Update table delete operation does not include all witnesses."
        text = await invalid(table, **updates("Delete", B, witness="eu-west-1"))
        assert text.endswith("Please retry the request without these witnesses: [eu-west-1].")


@pytest.mark.slow
@fact("strong.21")
async def test_local_settings_are_each_regions_own_and_indexes_are_everywhere(autojump_clock):
    async with strong_table() as table:
        arns = {region: (await table.describe(region))["TableArn"] for region in (A, B)}
        assert arns[B] == arns[A].replace(A, B)
        tags = [{"Key": "k", "Value": "v"}]
        await table.call(B, "TagResource", ResourceArn=arns[B], Tags=tags)
        await table.call(B, "UpdateTable", DeletionProtectionEnabled=True)
        recovery = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
        await table.call(B, "UpdateContinuousBackups", **recovery)
        allow = {"Effect": "Allow", "Principal": {"AWS": "111122223333"}, "Action": "dynamodb:GetItem"}
        policy = json.dumps({"Version": "2012-10-17", "Statement": [allow | {"Resource": arns[B]}]})
        await table.call(B, "PutResourcePolicy", ResourceArn=arns[B], Policy=policy)
        assert (await table.refusal(A, "GetResourcePolicy", ResourceArn=arns[A]))[
            0
        ] == "PolicyNotFoundException"
        for region, is_set in ((A, False), (B, True)):
            assert (
                bool((await table.call(region, "ListTagsOfResource", ResourceArn=arns[region]))["Tags"])
                is is_set
            )
            assert (await table.describe(region))["DeletionProtectionEnabled"] is is_set
            assert (
                "LatestRestorable" in str(await table.call(region, "DescribeContinuousBackups"))
            ) is is_set
        assert "protected against deletion" in await invalid(table, **updates("Delete", B, C))

        await table.put(A, "a", "1")
        definitions = {"AttributeDefinitions": INDEXED["AttributeDefinitions"]}
        await table.call(C, "UpdateTable", **definitions, GlobalSecondaryIndexUpdates=[{"Create": BY_V}])
        await table.put(B, "b", "2")
        for region in (A, B, C):
            assert await table.scan(region, IndexName=BY_V["IndexName"]) == {"a": "1", "b": "2"}


# -- resets, snapshots and backups --------------------------------------------------------------------------------


@pytest.mark.slow
async def test_region_that_is_reset_becomes_the_witness_and_a_second_one_ends_the_table(autojump_clock):
    async with strong_table() as table:
        await table.put(A, "a", "1")
        await table.reset(A)
        assert (await table.describe(B))["GlobalTableWitnesses"][0]["RegionName"] == A
        await table.put(B, "b", "2")
        await table.reset(B)
        await table.put(C, "c", "3")
        assert await table.scan(C, ConsistentRead=True) == {"a": "1", "b": "2", "c": "3"}
        assert "MultiRegionConsistency" not in await table.describe(C)
        assert not await journals(table)


@pytest.mark.slow
async def test_snapshot_restores_a_strong_table_even_if_a_region_lacked_writes(autojump_clock):
    async with strong_table() as table:
        table.faults.partition_regions([C], [A, B])
        await table.put(A, "a", "1")
        snapshot = await table.cluster.snapshot()
        await table.put(B, "a", "2")
        table.faults.clear()
        await table.cluster.restore(snapshot)
        await table.put(B, "b", "2")
        assert (await table.describe(C))["MultiRegionConsistency"] == "STRONG"
        assert await table.scan(C) == await table.scan(A, ConsistentRead=True) == {"a": "1", "b": "2"}
        assert len(await journals(table)) == 1


@pytest.mark.slow
async def test_backup_has_the_writes_of_all_regions_and_restores_a_plain_table(autojump_clock):
    async with strong_table() as table:
        await table.put(A, "a", "1")
        arn = (await table.call(B, "CreateBackup", BackupName="backup"))["BackupDetails"]["BackupArn"]
        await table.call(B, "RestoreTableFromBackup", BackupArn=arn, TargetTableName="copy")
        assert await table.scan(B, TableName="copy") == {"a": "1"}
        assert "Replicas" not in (await table.call(B, "DescribeTable", TableName="copy"))["Table"]


@pytest.mark.slow
async def test_a_replica_that_is_deleted_during_a_write_does_not_take_it(autojump_clock):
    async with strong_table(settings=STREAM, mode="realistic") as table:
        recovery = {"PointInTimeRecoveryEnabled": True}  # the last backup delays the deletion
        await table.call(A, "UpdateContinuousBackups", PointInTimeRecoverySpecification=recovery)
        database = table.node.database
        found = await database.tables.get(TableAddress(DEFAULT_ACCOUNT, A, NAME))
        await table.call(B, "UpdateTable", **updates("Delete", A, C))
        write = Put(encode_key_parameter(found.spec.keys, key("a")), encode_item(item("a", "1")), 5)
        with pytest.raises(ApiError, match="ResourceNotFound"):
            await database.items.write(found, write)
