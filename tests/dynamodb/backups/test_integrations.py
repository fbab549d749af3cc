"""Point-in-time recovery, exports, imports, contributor insights, auto scaling and global tables."""

import re
import uuid
from collections.abc import Iterator
from typing import Any

import pytest
import trio

import trinamo.testing
from dynamodb.facts import fact
from dynamodb.support import backing_up, clients
from dynamodb.support.calls import RNF, VE, P, call, code_and_text, refusal
from dynamodb.support.clients import create_table
from dynamodb.support.server import Server, serving, wait_until
from trinamo.model.requests.errors import ApiError

RECOVERY = "PointInTimeRecoverySpecification"
ON, OFF = ({"PointInTimeRecoveryEnabled": enabled} for enabled in (True, False))
TNF = "TableNotFoundException"
ARN = "arn:aws:dynamodb:us-east-1:000000000000:table/"
NO_BUCKET = {
    "FailureCode": "S3NoSuchBucket",
    "FailureMessage": "The specified bucket does not exist (S3 is not configured: start with --s3 DIR or --s3 URL)",
}
WAIT_S = 20.0


@pytest.fixture(scope="module")
def server() -> Iterator[Server]:
    """A server in realistic mode, with a clock that may be advanced."""
    with serving("--mode", "realistic", "--nodes", "1") as running:
        yield running


@pytest.fixture(scope="module")
def db(server: Server) -> Any:
    return clients.connect(server.url)


def active(db: Any, name: str) -> str:
    create_table(db, name)
    described = "TableStatus"
    wait_until(
        lambda: db.describe_table(TableName=name)["Table"][described] == "ACTIVE",
        "the table is ACTIVE",
        WAIT_S,
    )
    return name


# --- point-in-time recovery


def recovery_of(client: Any, table: str) -> dict[str, Any]:
    backups = call(client, "DescribeContinuousBackups", {"TableName": table})["ContinuousBackupsDescription"]
    assert backups.pop("ContinuousBackupsStatus") == "ENABLED"
    found: dict[str, Any] = backups["PointInTimeRecoveryDescription"]
    return found


@fact("integrations.2", "integrations.3")
def test_point_in_time_recovery_is_enabled_and_disabled(client: Any, table: str) -> None:
    assert recovery_of(client, table) == {"PointInTimeRecoveryStatus": "DISABLED"}
    for specification, days in ((ON, 35), ({**ON, "RecoveryPeriodInDays": 3}, 3), (ON, 3)):
        request = {"TableName": table, RECOVERY: specification}
        answer = call(client, "UpdateContinuousBackups", request)["ContinuousBackupsDescription"]
        recovery = recovery_of(client, table)
        assert recovery["PointInTimeRecoveryStatus"] == "ENABLED"
        assert recovery["RecoveryPeriodInDays"] == days
        earliest = "EarliestRestorableDateTime"
        assert answer["PointInTimeRecoveryDescription"][earliest] == recovery[earliest]
    client.update_continuous_backups(TableName=table, PointInTimeRecoverySpecification=OFF)
    assert recovery_of(client, table) == {"PointInTimeRecoveryStatus": "DISABLED"}


@pytest.mark.slow
@fact("integrations.4", "integrations.5")
def test_the_restorable_times_follow_the_clock(server: Server, db: Any) -> None:
    table = active(db, "recovery")
    specification = {**ON, "RecoveryPeriodInDays": 1}
    db.update_continuous_backups(TableName=table, PointInTimeRecoverySpecification=specification)

    def times() -> tuple[float, float]:
        found = recovery_of(db, table)
        earliest, latest = (found[f"{which}RestorableDateTime"] for which in ("Earliest", "Latest"))
        return earliest.timestamp(), latest.timestamp()

    begin, latest = times()
    assert latest == begin
    server.change("clock", advance="1h")
    assert (times()[0], times()[1] >= begin + 55 * 60) == (begin, True)
    server.change("clock", advance="2d")
    earliest, latest = times()
    assert earliest >= begin + 86_400
    assert latest - earliest == pytest.approx(86_400 - 300)


@fact("integrations.6")
@pytest.mark.parametrize("operation", ["DescribeContinuousBackups", "UpdateContinuousBackups"])
def test_recovery_of_a_missing_table_is_refused(client: Any, operation: str) -> None:
    request = {"TableName": "no.such", **({RECOVERY: ON} if operation.startswith("Update") else {})}
    assert code_and_text(refusal(client, operation, request)) == (TNF, "Table not found: no.such")


# --- exports


@pytest.fixture
def export(client: Any, table: str) -> dict[str, Any]:
    """A request to export a table with point-in-time recovery."""
    client.update_continuous_backups(TableName=table, PointInTimeRecoverySpecification=ON)
    return {"TableArn": ARN + table, "S3Bucket": "no-such-bucket", "ClientToken": uuid.uuid4().hex}


@pytest.mark.slow
@fact("integrations.12", "integrations.13", "integrations.14", "tables.24")
def test_an_export_fails_because_its_bucket_is_missing(
    client: Any, table: str, export: dict[str, Any]
) -> None:
    answer = call(client, "ExportTableToPointInTime", export)["ExportDescription"]
    assert answer["ExportStatus"] == "IN_PROGRESS"
    assert answer["ExportTime"] <= answer["StartTime"]
    defaults = {"ExportFormat": "DYNAMODB_JSON", "S3SseAlgorithm": "AES256"}
    assert {name: answer[name] for name in (*export, *defaults)} == {**export, **defaults}
    assert answer["ExportArn"].startswith(f"{ARN}{table}/export/")
    found = call(client, "DescribeExport", {"ExportArn": answer["ExportArn"]})["ExportDescription"]
    assert found.pop("EndTime") >= answer["StartTime"]
    assert found == {**answer, "ExportStatus": "FAILED", **NO_BUCKET}
    listed = call(client, "ListExports", {"TableArn": ARN + table})["ExportSummaries"]
    assert listed == [
        {"ExportArn": found["ExportArn"], "ExportStatus": "FAILED", "ExportType": "FULL_EXPORT"}
    ]


@fact("integrations.16")
def test_a_repeated_token_is_no_new_export(client: Any, table: str, export: dict[str, Any]) -> None:
    first, again = (call(client, "ExportTableToPointInTime", export)["ExportDescription"] for _ in range(2))
    assert first["ExportArn"] == again["ExportArn"]
    code, _ = code_and_text(refusal(client, "ExportTableToPointInTime", {**export, "ExportFormat": "ION"}))
    assert code == "ExportConflictException"
    assert len(client.list_exports(TableArn=ARN + table)["ExportSummaries"]) == 1


def test_exports_are_listed_page_by_page(client: Any, table: str, export: dict[str, Any]) -> None:
    arns = [
        client.export_table_to_point_in_time(**{**export, "ClientToken": f"{table} {number}"})[
            "ExportDescription"
        ]["ExportArn"]
        for number in range(3)
    ]
    first = call(client, "ListExports", {"TableArn": ARN + table, "MaxResults": 2})
    rest = call(client, "ListExports", {"TableArn": ARN + table, "NextToken": first["NextToken"]})
    assert [each["ExportArn"] for page in (first, rest) for each in page["ExportSummaries"]] == arns[::-1]
    assert "NextToken" not in rest


@pytest.mark.slow
@fact("integrations.17")
@pytest.mark.parametrize(
    "times",
    [
        {"ExportTime": 1},
        {"ExportTime": 4_000_000_000},
        {"ExportType": "INCREMENTAL_EXPORT", "IncrementalExportSpecification": {"ExportFromTime": 1}},
    ],
)
def test_exports_of_other_times_are_refused(
    client: Any, export: dict[str, Any], times: dict[str, Any]
) -> None:
    code, _ = code_and_text(refusal(client, "ExportTableToPointInTime", {**export, **times}))
    assert code == "InvalidExportTimeException"


@pytest.mark.slow
@fact("integrations.17")
def test_an_increment_of_an_hour_is_accepted(server: Server, db: Any) -> None:
    table = active(db, "increment")
    db.update_continuous_backups(TableName=table, PointInTimeRecoverySpecification=ON)
    server.change("clock", advance="2h")
    latest = recovery_of(db, table)["LatestRestorableDateTime"].timestamp()
    increment = {"ExportFromTime": latest - 3600, "ExportToTime": latest}
    request = {
        "TableArn": ARN + table,
        "S3Bucket": "none",
        "ExportType": "INCREMENTAL_EXPORT",
        "IncrementalExportSpecification": increment,
    }
    answer = call(db, "ExportTableToPointInTime", request)["ExportDescription"]
    assert answer["IncrementalExportSpecification"]["ExportViewType"] == "NEW_AND_OLD_IMAGES"

    def status() -> str:
        found: str = db.describe_export(ExportArn=answer["ExportArn"])["ExportDescription"]["ExportStatus"]
        return found

    wait_until(lambda: status() == "FAILED", "the export has failed", WAIT_S)


@fact("integrations.10", "integrations.11", "integrations.15")
def test_exports_that_cannot_begin_are_refused(client: Any, table: str) -> None:
    def reported(operation: str, **request: Any) -> tuple[str, str]:
        return code_and_text(refusal(client, operation, request))

    assert reported("ExportTableToPointInTime", TableArn=ARN + table, S3Bucket="bucket") == (
        "PointInTimeRecoveryUnavailableException",
        f"Point in time recovery is not enabled for table '{table}'",
    )
    assert reported("ExportTableToPointInTime", TableArn=f"{ARN}no.such", S3Bucket="bucket") == (
        TNF,
        f"Table not found: {ARN}no.such",
    )
    unknown = f"{ARN}{table}/export/01234567890123-a1b2c3d4"
    code, text = reported("DescribeExport", ExportArn=unknown)
    assert (code, unknown in text) == ("ExportNotFoundException", True)


@pytest.mark.slow
def test_the_oldest_exports_are_forgotten(client: Any, table: str, export: dict[str, Any]) -> None:
    def begun(number: int, size: int) -> str:
        request = {
            **export,
            "ClientToken": f"{table} {number}",
            "S3SseAlgorithm": "KMS",
            "S3SseKmsKeyId": "alias/" + "k" * 2042,
            "S3Prefix": "p" * size,
        }
        arn: str = client.export_table_to_point_in_time(**request)["ExportDescription"]["ExportArn"]
        return arn

    arns = [begun(number, 948) for number in range(100)]
    kept = [each["ExportArn"] for page in pages(client, table) for each in page["ExportSummaries"]]
    assert 50 < len(kept) < 100
    assert kept == arns[-len(kept) :][::-1]

    code, text = code_and_text(
        refusal(client, "ExportTableToPointInTime", {**export, "ClientToken": "t" * 300_000})
    )
    assert (code, "characters" in text) == (VE, True)


def pages(client: Any, table: str) -> Iterator[dict[str, Any]]:
    request: dict[str, Any] = {"TableArn": ARN + table}
    while True:
        page = call(client, "ListExports", request)
        yield page
        if "NextToken" not in page:
            return
        request["NextToken"] = page["NextToken"]


# --- imports


def import_request(table: str, **parameters: Any) -> dict[str, Any]:
    return {
        "S3BucketSource": {"S3Bucket": "no-such-bucket", "S3BucketOwner": "000000000000"},
        "InputFormat": "CSV",
        "InputFormatOptions": {"Csv": {"Delimiter": ";"}},
        "ClientToken": uuid.uuid4().hex,
        "TableCreationParameters": {
            "TableName": table,
            "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
            "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
            "BillingMode": "PAY_PER_REQUEST",
            **parameters,
        },
    }


@fact("integrations.20", "integrations.23", "tables.24")
def test_an_import_fails_because_its_bucket_is_missing(client: Any, name: str) -> None:
    request = import_request(name)
    answer = call(client, "ImportTable", request)["ImportTableDescription"]
    assert answer["ImportStatus"] == "IN_PROGRESS"
    assert {member: answer[member] for member in request} == request
    assert answer["ImportArn"].startswith(f"{ARN}{name}/import/")
    found = call(client, "DescribeImport", {"ImportArn": answer["ImportArn"]})["ImportTableDescription"]
    assert found.pop("EndTime") >= answer["StartTime"]
    assert found == {**answer, "ImportStatus": "FAILED", "ProcessedSizeBytes": 0, **NO_BUCKET}
    [listed] = call(client, "ListImports", {"TableArn": ARN + name})["ImportSummaryList"]
    assert (listed["ImportArn"], listed["ImportStatus"]) == (answer["ImportArn"], "FAILED")
    assert name not in client.list_tables()["TableNames"]


@fact("integrations.21", "integrations.22", "integrations.24")
def test_imports_that_cannot_begin_are_refused(client: Any, table: str) -> None:
    assert code_and_text(
        refusal(client, "ImportTable", import_request("no.such", BillingMode="PROVISIONED"))
    ) == (
        VE,
        f"{P}ReadCapacityUnits and WriteCapacityUnits must both be specified when BillingMode is PROVISIONED",
    )
    assert "no.such" not in client.list_tables()["TableNames"]
    code, _ = code_and_text(refusal(client, "ImportTable", import_request(table)))
    assert code == "ResourceInUseException"
    unknown = f"{ARN}{table}/import/01234567890123-a1b2c3d4"
    code, text = code_and_text(refusal(client, "DescribeImport", {"ImportArn": unknown}))
    assert (code, unknown in text) == ("ImportNotFoundException", True)


@pytest.mark.slow
def test_a_reset_forgets_exports_and_imports(server: Server, db: Any) -> None:
    call(db, "ImportTable", import_request("forgotten"))
    assert db.list_imports()["ImportSummaryList"]
    server.change("reset")
    assert db.list_imports()["ImportSummaryList"] == []


# --- contributor insights


@fact("integrations.50", "integrations.51", "integrations.52")
def test_contributor_insights_are_enabled_and_disabled(client: Any, table: str) -> None:
    name = {"TableName": table}
    assert call(client, "DescribeContributorInsights", name) == {
        **name,
        "ContributorInsightsStatus": "DISABLED",
    }
    mode = "ACCESSED_AND_THROTTLED_KEYS"
    for action, more in (
        ("ENABLE", {}),
        ("ENABLE", {"ContributorInsightsMode": "THROTTLED_KEYS"}),
        ("DISABLE", {}),
    ):
        mode = more.get("ContributorInsightsMode", mode)
        request = {**name, "ContributorInsightsAction": action, **more}
        expected = {**name, "ContributorInsightsMode": mode}
        status = f"{action.removesuffix('E')}ING"
        assert call(client, "UpdateContributorInsights", request) == {
            **expected,
            "ContributorInsightsStatus": status,
        }
        described = call(client, "DescribeContributorInsights", name)
        assert described.pop("LastUpdateDateTime")
        described.pop("ContributorInsightsRuleList", None)
        assert described == {**expected, "ContributorInsightsStatus": f"{action}D"}


@fact("integrations.55", "integrations.150", "integrations.151")
def test_insights_name_their_rules_and_stay_as_they_are_when_asked_for_that(client: Any, table: str) -> None:
    def update(action: str, **more: str) -> tuple[str, list[str]]:
        answer = client.update_contributor_insights(TableName=table, ContributorInsightsAction=action, **more)
        described = client.describe_contributor_insights(TableName=table)
        rules = described.get("ContributorInsightsRuleList", [])
        pattern = f"DynamoDBContributorInsights-(...)-{re.escape(table)}-[0-9]{{13}}"
        return answer["ContributorInsightsStatus"], [re.sub(pattern, r"\1", rule) for rule in rules]

    assert update("DISABLE") == ("DISABLED", [])
    assert update("ENABLE", ContributorInsightsMode="THROTTLED_KEYS") == ("ENABLING", ["PKT", "SKT"])
    assert update("ENABLE") == ("ENABLING", ["PKC", "PKT", "SKC", "SKT"])
    assert update("ENABLE") == ("ENABLED", ["PKC", "PKT", "SKC", "SKT"])
    assert update("DISABLE") == ("DISABLING", [])


@pytest.mark.slow
@fact("integrations.51")
def test_in_realistic_mode_contributor_insights_take_time(db: Any) -> None:
    table = active(db, "insights")
    db.update_contributor_insights(TableName=table, ContributorInsightsAction="ENABLE")

    def status() -> str:
        found: str = db.describe_contributor_insights(TableName=table)["ContributorInsightsStatus"]
        return found

    wait_until(lambda: status() == "ENABLED", "contributor insights are enabled", WAIT_S)


@pytest.mark.slow
@fact("integrations.53")
def test_contributor_insights_are_listed_page_by_page(url: str) -> None:
    client = clients.connect(url, account="5" * 12)
    index = {
        "IndexName": "idx",
        "KeySchema": [{"AttributeName": "sk", "KeyType": "HASH"}],
        "Projection": {"ProjectionType": "ALL"},
    }
    create_table(client, "tab", GlobalSecondaryIndexes=[index])
    create_table(client, "tab.a")
    create_table(client, "tab.b")
    for subject in {"TableName": "tab", "IndexName": "idx"}, {"TableName": "tab"}, {"TableName": "tab.a"}:
        client.update_contributor_insights(**subject, ContributorInsightsAction="ENABLE")
    found: list[tuple[str, str | None, str]] = []
    request: dict[str, Any] = {"MaxResults": 1}
    while True:
        page = call(client, "ListContributorInsights", request)
        [summary] = page["ContributorInsightsSummaries"]
        found.append((summary["TableName"], summary.get("IndexName"), summary["ContributorInsightsStatus"]))
        if "NextToken" not in page:
            break
        request["NextToken"] = page["NextToken"]
    assert found == [("tab", None, "ENABLED"), ("tab", "idx", "ENABLED"), ("tab.a", None, "ENABLED")]
    assert len(call(client, "ListContributorInsights", {})["ContributorInsightsSummaries"]) == 3
    only = call(client, "ListContributorInsights", {"TableName": "tab.a"})["ContributorInsightsSummaries"]
    assert [each["TableName"] for each in only] == ["tab.a"]
    client.update_table(TableName="tab", GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": "idx"}}])
    client.describe_table(TableName="tab")  # waits for it
    assert "IndexName" not in str(call(client, "ListContributorInsights", {"TableName": "tab"}))


@fact("integrations.54")
def test_insights_of_a_missing_table_or_index_are_refused(client: Any, table: str) -> None:
    missing = (RNF, "Requested resource not found: Table: no.such not found")
    change = {"ContributorInsightsAction": "ENABLE"}
    for operation, more in (
        ("DescribeContributorInsights", {}),
        ("UpdateContributorInsights", change),
        ("ListContributorInsights", {}),
    ):
        assert code_and_text(refusal(client, operation, {"TableName": "no.such", **more})) == missing
    request = {"TableName": table, "IndexName": "idx", **change}
    assert code_and_text(refusal(client, "UpdateContributorInsights", request))[0] == RNF


@pytest.mark.usefixtures("frozen_wall_clock")
@fact("integrations.156")
async def test_insights_cannot_be_disabled_while_they_are_enabling(autojump_clock):
    def update(action):
        return db.UpdateContributorInsights(TableName="tab", ContributorInsightsAction=action)

    async with backing_up.database(mode="realistic") as db:
        await db.create()
        await update("ENABLE")
        assert await backing_up.refused(update("DISABLE")) == (
            "ValidationException",
            (
                "Table or Index is not in a valid state to update Key Access Insights:"
                " ContributorInsights Status must be ENABLED or FAILED to perform DISABLE operation."
            ),
        )
        await db.advance(2)
        assert (await update("DISABLE"))["ContributorInsightsStatus"] == "DISABLING"


# --- global tables


@fact("integrations.31")
def test_there_are_no_global_tables(client: Any) -> None:
    assert call(client, "ListGlobalTables", {}) == {"GlobalTables": []}
    for operation, more in (
        ("DescribeGlobalTable", {}),
        ("DescribeGlobalTableSettings", {}),
        ("UpdateGlobalTable", {"ReplicaUpdates": [{"Delete": {"RegionName": "eu-west-1"}}]}),
        ("UpdateGlobalTableSettings", {}),
    ):
        code, text = code_and_text(refusal(client, operation, {"GlobalTableName": "no.such", **more}))
        prefix = "" if operation.endswith("Settings") else "Global table not found: "
        assert code == "GlobalTableNotFoundException"
        assert text == f"{prefix}Global table with name: 'no.such' does not exist."


@pytest.mark.slow
@fact("integrations.152", "integrations.53")
async def test_insights_need_an_active_table_and_are_listed_past_a_hundred_tables_without(autojump_clock):
    keys = {
        "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
    }
    enable = {"TableName": "t100", "ContributorInsightsAction": "ENABLE"}
    async with trinamo.testing.cluster(nodes=1, mode="realistic") as cluster:
        for number in range(101):
            await cluster.request(
                "CreateTable", {"TableName": f"t{number:03}", "BillingMode": "PAY_PER_REQUEST", **keys}
            )
        with pytest.raises(ApiError, match="ValidationException: TableStatus must be ACTIVE"):
            await cluster.request("UpdateContributorInsights", enable)
        await trio.sleep(5)
        await cluster.request("UpdateContributorInsights", enable)
        first = await cluster.request("ListContributorInsights", {})
        second = await cluster.request("ListContributorInsights", {"NextToken": first["NextToken"]})
    assert first["ContributorInsightsSummaries"] == []
    assert [each["TableName"] for each in second.pop("ContributorInsightsSummaries")] == ["t100"]
    assert second == {}
