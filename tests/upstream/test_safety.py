"""The engine is somebody's real database."""

import pytest

import trinamo.testing
from trinamo.access.operations import OperationEffect
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.model.requests.operations import SERVICES
from trinamo.server.remote import Remote
from trinamo.server.service.control_api import routes_of
from trinamo.server.upstream import ownership
from trinamo.server.upstream.names import effect_of, tables_in
from upstream.engines import as_remote, error_of, front, ids, key, names, puts, scripted, table

ARN = "arn:aws:dynamodb:us-east-1:000000000000:table/"
MINE = {"Put": {"TableName": "mine", "Item": key("new")}}
S3 = {"S3Bucket": "bucket"}
KINESIS = {"TableName": "mine", "StreamArn": "arn:aws:kinesis:us-east-1:000000000000:stream/theirs"}
STATEMENTS = [
    "INSERT INTO theirs VALUE {'id': 'new'}",
    "update \"theirs\" set n = 1 where id = 'a'",
    "FROM theirs WHERE id = 'a' SET n = 1",
    f"DELETE FROM \"{ARN}theirs\" WHERE id = 'a'",
]
TO_THEIRS = [
    *(
        (operation, {"TableName": name})
        for name in ("theirs", f"{ARN}theirs")
        for operation in [
            "PutItem",
            "UpdateItem",
            "DeleteItem",
            "DeleteTable",
            "UpdateTable",
            "UpdateTimeToLive",
            "CreateBackup",
            "UpdateContinuousBackups",
            "UpdateContributorInsights",
        ]
    ),
    *(
        (operation, {"ResourceArn": f"{ARN}theirs{stream}", "TableName": "mine"})
        for stream in ("", "/stream/2026-01-01T00:00:00.000")
        for operation in ("TagResource", "UntagResource", "PutResourcePolicy", "DeleteResourcePolicy")
    ),
    ("BatchWriteItem", {"RequestItems": puts("mine", 1)["RequestItems"] | puts("theirs", 1)["RequestItems"]}),
    *(
        ("TransactWriteItems", {"TransactItems": [MINE, {action: {"TableName": "theirs"}}]})
        for action in ("Put", "Update", "Delete")
    ),
    *(("ExecuteStatement", {"Statement": text}) for text in STATEMENTS),
    (
        "BatchExecuteStatement",
        {"Statements": [{"Statement": "SELECT * FROM mine"}, {"Statement": STATEMENTS[0]}]},
    ),
    ("ExecuteTransaction", {"TransactStatements": [{"Statement": STATEMENTS[1]}]}),
    ("DeleteBackup", {"BackupArn": f"{ARN}mine/backup/01", "TableName": "mine"}),
]
BEYOND = [
    ("UpdateTable", {"TableName": "mine", "ReplicaUpdates": [{"Create": {"RegionName": "eu-west-1"}}]}),
    ("CreateTable", table("copy", GlobalTableSourceArn=f"{ARN}theirs")),
    ("CreateGlobalTable", {"GlobalTableName": "mine"}),
    ("UpdateGlobalTable", {"GlobalTableName": "mine"}),
    ("UpdateGlobalTableSettings", {"GlobalTableName": "mine"}),
    ("UpdateTableReplicaAutoScaling", {"TableName": "mine"}),
    ("ExportTableToPointInTime", {"TableArn": f"{ARN}mine", **S3}),
    ("StartBulkPutItems", {"TableName": "mine"}),
    ("CancelBulkOperation", {"BulkOperationArn": "any"}),
    *((f"{verb}KinesisStreamingDestination", KINESIS) for verb in ("Enable", "Disable", "Update")),
]
UNCLEAR = [
    ("PutItem", {"TableName": "mine", "tablename": "theirs", "Item": key()}),
    ("PutItem", {"TableName": ["theirs"], "Item": key()}),
    ("UpdateTable", {"TableName": "mine", "replicaUpdates": []}),
    ("DeleteBackup", {"BackupArn": ["any"]}),
    ("BatchWriteItem", {"RequestItems": [{"theirs": []}]}),
    ("BatchWriteItem", {"RequestItems": {f"table{n}": [] for n in range(101)}}),  # a DescribeTable for each
    ("TransactWriteItems", {"TransactItems": [{"put": {"TableName": "theirs"}}]}),
    ("TransactWriteItems", {"TransactItems": [[{"Put": {"TableName": "theirs"}}]]}),
    ("ExecuteStatement", {"Statement": "SELECT * FROM mine; DELETE FROM theirs WHERE id = 'a'"}),
    ("ExecuteStatement", {"Statement": "UPSERT INTO theirs VALUE {'id': 'new'}"}),
]


@pytest.fixture
def theirs(engine):
    engine.load(table("theirs"))
    engine.request("PutItem", {"TableName": "theirs", "Item": key()})


def test_every_operation_is_a_read_or_a_creation_or_is_tried_here():
    reads = {name for name in SERVICES if effect_of(name, {}) is OperationEffect.NONE}
    assert all(
        name.startswith(("Get", "BatchGet", "TransactGet", "Describe", "List", "Query", "S"))
        for name in reads
    )
    creations = {name for name in SERVICES if effect_of(name, {}) is OperationEffect.CREATION}
    assert reads | creations | {name for name, _ in TO_THEIRS + BEYOND} == SERVICES.keys()
    assert "StartBulkPutItems" not in reads
    assert effect_of("AnOperationOfNextYear", {}) is OperationEffect.BEYOND


@pytest.mark.parametrize(
    ("target", "is_loopback"),
    [
        ("http://localhost:8000", True),
        ("http://[::1]:8000", True),
        ("http://127.0.0.1.example.com", False),
        ("http://scylla:8000", False),
        ("https://10.0.0.1", False),
        ("aws://eu-west-1", False),
    ],
)
def test_only_loopback_may_be_written_without_leave(target, is_loopback):
    assert Remote(target=target).writes_anywhere is is_loopback
    assert Remote(target=target, allow_writes=True).writes_anywhere


@pytest.mark.parametrize(
    "target", ["", "aws://", "tcp://a:1", "localhost:8000", "http://a:b", "http://a/b", "http://u:hunter2@a"]
)
def test_an_invalid_target_is_refused_without_its_password(target):
    with pytest.raises(ValueError, match="aws://REGION") as refused:
        Remote(target=target)
    assert "hunter2" not in str(refused.value)


@pytest.mark.slow
@pytest.mark.usefixtures("theirs")
async def test_no_change_beyond_the_runs_tables_reaches_a_remote_engine(engine, tmp_path):
    async with front(as_remote(engine.url), tmp_path) as cluster:
        await cluster.load(table("mine"))
        operations = {operation for operation, _ in TO_THEIRS + BEYOND + UNCLEAR}
        arrivals = [engine.faults.fail_before(operation=operation) for operation in operations]
        for operation, request in TO_THEIRS + BEYOND:
            error = await error_of(cluster, operation, request)
            assert error.code == "AccessDeniedException", (operation, request, error)
            assert error.message.endswith("see --allow-writes")
        for operation, request in UNCLEAR:
            assert (await error_of(cluster, operation, request)).code == "ValidationException", request
        assert (
            await error_of(cluster, "DeleteTable", {"TableName": "none"})
        ).code == "ResourceNotFoundException"
        assert [each.matched for each in arrivals] == [0] * len(operations)


@pytest.mark.usefixtures("theirs")
async def test_a_run_reads_all_tables_and_writes_its_own(engine, tmp_path):
    async with front(as_remote(engine.url), tmp_path) as cluster:
        await cluster.load(table("mine"), table("theirs"))
        check = {"TableName": "theirs", "Key": key(), "ConditionExpression": "attribute_exists(id)"}
        await cluster.request("TransactWriteItems", {"TransactItems": [MINE, {"ConditionCheck": check}]})
        await cluster.request("PutItem", {"TableName": f"{ARN}mine", "Item": key()})
        assert (await cluster.request("ExecuteStatement", {"Statement": "SELECT * FROM theirs"}))[
            "Items"
        ] == [key()]
        assert ids(engine, "mine") == ["a", "new"]
    async with front(as_remote(engine.url), tmp_path, allow_writes=True) as cluster:
        await cluster.request("DeleteItem", {"TableName": "theirs", "Key": key()})
        await cluster.reset()
    assert (names(engine), ids(engine, "theirs")) == (["theirs"], [])


@pytest.mark.slow
@pytest.mark.usefixtures("theirs")
async def test_a_reset_removes_what_was_created_restored_imported_and_backed_up(engine, tmp_path):
    kept = engine.request("CreateBackup", {"TableName": "theirs", "BackupName": "kept"})["BackupDetails"]
    recovery = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
    engine.request("UpdateContinuousBackups", {"TableName": "theirs", **recovery})
    async with front(as_remote(engine.url), tmp_path) as cluster:
        await cluster.load(table("mine"))
        await cluster.request("CreateBackup", {"TableName": "mine", "BackupName": "mine"})
        await cluster.request(
            "RestoreTableFromBackup", {"TargetTableName": "restored", "BackupArn": kept["BackupArn"]}
        )
        await cluster.request(
            "RestoreTableToPointInTime",
            {"SourceTableName": "theirs", "TargetTableName": "earlier", "UseLatestRestorableTime": True},
        )
        source = {"S3BucketSource": S3, "InputFormat": "DYNAMODB_JSON", "ClientToken": "t"}
        await cluster.request("ImportTable", {**source, "TableCreationParameters": table("imported")})
        assert (await error_of(cluster, "CreateTable", table("theirs"))).code == "ResourceInUseException"
        assert [each["name"] for each in (await routes_of(cluster._cluster).perform("GET", "cluster", {}))["tables"]] == [
            "earlier", "imported", "mine", "restored",
        ]  # fmt: skip
        await cluster.reset()
    assert (names(engine), ids(engine, "theirs")) == (["theirs"], ["a"])
    assert [each["BackupName"] for each in engine.request("ListBackups", {})["BackupSummaries"]] == ["kept"]


@pytest.mark.slow
@pytest.mark.parametrize("temporary", [False, True])
async def test_a_table_that_somebody_has_created_again_is_theirs(engine, tmp_path, monkeypatch, temporary):
    monkeypatch.setattr(ownership, "CHECKED_S", 0.0)
    async with front(as_remote(engine.url), tmp_path, temporary=temporary) as cluster:
        await cluster.load(table("mine"))
        await cluster.request("PutItem", MINE["Put"])
        [name] = names(engine)
        engine.request("DeleteTable", {"TableName": name})
        engine.load(table(name))
        for operation in "PutItem", "DeleteTable":
            assert (await error_of(cluster, operation, MINE["Put"])).code == "AccessDeniedException"
        await cluster.reset()
    assert (names(engine), ids(engine, name)) == ([name], [])


async def test_the_id_of_a_table_is_checked_anew_before_it_is_deleted(engine, tmp_path, monkeypatch):
    monkeypatch.setattr(ownership, "CHECKED_S", 3600.0)
    async with front(as_remote(engine.url), tmp_path) as cluster:
        await cluster.load(table("mine"))
        await cluster.request("PutItem", MINE["Put"])
        engine.request("DeleteTable", {"TableName": "mine"})
        engine.load(table("mine"))
        assert (await error_of(cluster, "DeleteTable", {"TableName": "mine"})).code == "AccessDeniedException"
    assert names(engine) == ["mine"]


async def test_after_a_crash_between_record_and_creation_the_name_is_anybodys(engine, tmp_path):
    async with front(engine.url, tmp_path) as cluster:
        await cluster.load(table("mine"))
        engine.faults.fail_before(operation="CreateTable", count=1)
        await error_of(cluster, "CreateTable", table("orders"))
    engine.load(table("orders"))
    [record] = tmp_path.iterdir()
    assert b'"orders"' in record.read_bytes()
    record.write_bytes(record.read_bytes() + b'\n{"table":"ord')
    async with front(engine.url, tmp_path) as cluster:
        await cluster.reset()
    assert names(engine) == ["orders"]


@pytest.mark.slow
@pytest.mark.usefixtures("theirs")
async def test_the_next_temporary_run_removes_the_tables_of_a_crashed_one_but_not_of_a_live_one(
    engine, tmp_path
):
    async with front(engine.url, tmp_path, temporary=True) as live:
        await live.load(table("live"))
        async with front(engine.url, tmp_path, temporary=True) as crashed:
            await crashed.load(table("protected", DeletionProtectionEnabled=True))
            engine.faults.drop_reply(operation="CreateTable", count=1)
            await error_of(crashed, "CreateTable", table("unanswered"))
        assert len(names(engine)) == 4
        async with front(engine.url, tmp_path, temporary=True):
            assert [name.rpartition("-")[2] for name in names(engine)] == ["theirs", "live"]


@pytest.mark.slow
async def test_the_replicas_of_a_temporary_table_are_removed_with_it(tmp_path):
    stream = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}}
    async with (
        trinamo.testing.cluster(nodes=1) as engine,
        front(engine.url, tmp_path, temporary=True) as cluster,
    ):
        await cluster.load(table("orders", **stream))
        await cluster.request(
            "UpdateTable",
            {"TableName": "orders", "ReplicaUpdates": [{"Create": {"RegionName": "eu-west-1"}}]},
        )
        assert len((await engine.describe())["tables"]) == 2
        await cluster.reset()
        assert (await engine.describe())["tables"] == []


@pytest.mark.parametrize("is_remote", [False, True])
async def test_the_tables_of_a_run_that_has_ended_are_nobodys(engine, tmp_path, is_remote):
    url = as_remote(engine.url) if is_remote else engine.url
    async with front(url, tmp_path) as cluster:
        await cluster.load(table("orders"))
        stay, later = await cluster._cluster.engine.finish()
        assert stay == f"these tables stay at {url}: orders"
        assert ("resets in later runs will not remove them" in later, "--allow-writes" in later) == (
            True,
            is_remote,
        )
    async with front(url, tmp_path) as cluster:
        await cluster.reset()
    assert names(engine) == ["orders"]


async def test_a_reset_that_fails_says_so_and_keeps_the_record(engine, tmp_path):
    async with front(engine.url, tmp_path) as cluster:
        await cluster.load(table("orders", DeletionProtectionEnabled=True))
        with pytest.raises(BadControlRequest, match=r"orders was not removed: .*protected"):
            await cluster.reset()
        engine.request("UpdateTable", {"TableName": "orders", "DeletionProtectionEnabled": False})
        await cluster.reset()
    assert names(engine) == []


async def test_a_table_that_is_not_yet_described_or_still_created_is_removed_too(tmp_path):
    """DynamoDB's documentation allows both."""

    def error(code):
        return 400, b'{"__type":"x#%b"}' % code

    described = 200, b'{"Table":{"TableId":"1"}}'
    script = [
        ("DescribeTable", error(b"ResourceNotFoundException")),
        ("CreateTable", (200, b'{"TableDescription":{"TableId":"1"}}')),
        ("DescribeTable", error(b"ResourceNotFoundException")),
        ("DescribeTable", described),
        ("DeleteTable", error(b"ResourceInUseException")),
        ("DescribeTable", described),
        ("DeleteTable", (200, b"{}")),
    ]
    outcomes = (outcome for _, outcome in script)
    with scripted(lambda *_: next(outcomes)) as (url, received):
        async with front(as_remote(url), tmp_path, temporary=True) as cluster:
            await cluster.request("CreateTable", table("orders"))
            await cluster.reset()
    assert received[1:] == [operation for operation, _ in script]


@pytest.mark.parametrize(
    ("operation", "parameters"),
    [
        ("TransactWriteItems", {"TransactItems": [{"Put": {"TableName": "theirs"}}] * 101}),
        ("TransactWriteItems", {"TransactItems": [{"Get": {"TableName": "theirs"}}]}),
        ("ExecuteStatement", {"Statement": "SELECT * FROM mine", "TableName": "theirs"}),
        ("ExecuteStatement", {"Statement": "DELETE FROM theirs WHERE id = 'a'" + " " * 9_000}),
    ],
)
def test_a_table_counts_as_changed_if_only_another_engine_might_change_it(operation, parameters):
    assert set(tables_in(operation, parameters).changed) == {"theirs"}


def test_a_comment_cannot_hide_another_statement():
    hiding = "/* /* */ SELECT * FROM mine -- */ DELETE FROM theirs WHERE id = 'a'"
    named, changed, request = tables_in("ExecuteStatement", {"Statement": hiding})
    assert (named, changed) == (["mine"], [])
    assert request["Statement"].startswith("SELECT * FROM mine --")
