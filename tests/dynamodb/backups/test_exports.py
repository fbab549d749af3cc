"""Exports into buckets in memory. `test_s3.py` has those to a directory and a server."""

import base64
import gzip
import hashlib
import json
import re
from decimal import Decimal

import pytest
import trio

from dynamodb.facts import fact
from dynamodb.support.calls import VE
from dynamodb.support.jobs import ARN, EVERY_TYPE, export_request, in_order, item, items, with_bucket
from supervisor.splits import record
from trinamo.cluster.view import Routes
from trinamo.model.backups.jobs import NewJob, with_job
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.keys import encode_put_key

BAD_TIME = "InvalidExportTimeException"
INVALID = "Invalid Request: "
DAY_S = 86_400


def md5(content):
    return base64.b64encode(hashlib.md5(content).digest()).decode()


def increment(begin, end=None, **more):
    period = {"ExportFromTime": begin, **({} if end is None else {"ExportToTime": end}), **more}
    return {"ExportType": "INCREMENTAL_EXPORT", "IncrementalExportSpecification": period}


@fact("exports.1", "exports.2", "exports.3", "exports.4", "exports.10", "exports.36")
async def test_an_export_is_complete_at_the_next_request(autojump_clock):
    async with with_bucket() as jobs:
        await jobs.create([EVERY_TYPE, item(1)])
        begun = await jobs.begin_export(ClientToken="t")
        start, arn = begun["StartTime"], begun["ExportArn"]
        assert re.fullmatch(f"{ARN}tab/export/{round(start * 1000):014}-[0-9a-f]{{8}}", arn)
        assert begun == {
            **export_request(ClientToken="t", ExportArn=arn, StartTime=start, ExportTime=start),
            "ExportFormat": "DYNAMODB_JSON",
            "ExportStatus": "IN_PROGRESS",
            "S3SseAlgorithm": "AES256",
            "TableId": record(jobs.cluster).table_id,
        }
        manifest = f"AWSDynamoDB/{arn[-23:]}/manifest-summary.json"
        assert manifest in jobs.objects
        done = await jobs.describe(arn)
        size = (await jobs.ask("DescribeTable", {"TableName": "tab"}))["Table"]["TableSizeBytes"]
        added = {
            "ExportManifest": manifest,
            "ItemCount": 2,
            "BilledSizeBytes": size,
            "EndTime": done["EndTime"],
        }
        assert done == {**begun, "ExportStatus": "COMPLETED", **added}
        assert jobs.exported(done) == [item(1), EVERY_TYPE]
        assert (record(jobs.cluster).holds, record(jobs.cluster).jobs) == ((), ())
        for key in ({}, {"S3SseKmsKeyId": "alias/mine"}):
            encrypted = await jobs.export(S3SseAlgorithm="KMS", **key)
            assert encrypted.items() >= {"ExportStatus": "COMPLETED", "S3SseAlgorithm": "KMS", **key}.items()
        assert await jobs.describe(arn) == done


@fact("exports.29", "exports.30", "exports.31", "exports.32", "exports.33", "exports.34", "exports.35")
@pytest.mark.parametrize("prefix", [None, "foo", "foo/"])
async def test_an_export_has_the_objects_of_dynamodb(autojump_clock, prefix):
    async with with_bucket(partitions=4) as jobs:
        await jobs.create(items(3))
        done = await jobs.export(S3Prefix=prefix)
        assert done.get("S3Prefix") == prefix
        folder = f"{'foo/' if prefix else ''}AWSDynamoDB/{done['ExportArn'][-23:]}/"
        first, *data, _, _, _, _ = names = [key.removeprefix(folder) for key in jobs.objects]
        assert (first, jobs.objects[folder + first], len(names)) == ("_started", b"", 9)
        assert all(re.fullmatch(r"data/[a-z0-9]{26}\.json\.gz", name) for name in data)
        for name in ("manifest-files", "manifest-summary"):
            assert jobs.objects[f"{folder}{name}.md5"].decode() == md5(jobs.objects[f"{folder}{name}.json"])
        table = record(jobs.cluster)
        for file, route in zip(jobs.files(done), table.partitions, strict=True):
            content = jobs.objects[file["dataFileS3Key"]]
            inside = [json.loads(line)["Item"] for line in gzip.decompress(content).splitlines()]
            etag = f"{hashlib.md5(hashlib.md5(content).digest()).hexdigest()}-1"
            assert [*file.values()][:3] == [len(inside), md5(content), etag]
            assert all(Routes(table).of(encode_put_key(table.spec.keys, each)) == route for each in inside)
        summary = jobs.summary(done)
        assert " ".join(summary) == (
            "version exportArn startTime endTime tableArn tableId exportTime s3Bucket s3Prefix s3SseAlgorithm"
            " s3SseKmsKeyId manifestFilesS3Key billedSizeBytes itemCount outputFormat exportType"
        )
        assert re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z", summary["exportTime"])
        shown = [
            summary[name] for name in ("version", "s3Prefix", "s3SseKmsKeyId", "itemCount", "exportType")
        ]
        assert shown == ["2020-06-30", prefix, None, 3, "FULL_EXPORT"]


@fact("exports.37")
@pytest.mark.ion
async def test_amazons_library_reads_an_export_in_ion(autojump_clock):
    from amazon.ion import simpleion

    async with with_bucket() as jobs:
        await jobs.create([EVERY_TYPE])
        done = await jobs.export(ExportFormat="ION")
        [line] = jobs.lines(done)
        assert jobs.files(done)[0]["dataFileS3Key"].endswith(".ion.gz")
    assert line.startswith(b"$ion_1_0 {Item:{")
    assert all(
        part in line for part in (b"sk:6d2", b"$dynamodb_NS::[-0.00000001,0.,103.,1d125]", b"{{AP8=}}")
    )
    read = simpleion.loads(line.decode())["Item"]
    assert (read["pk"], read["sk"], read["$1 x"]) == (EVERY_TYPE["pk"]["S"], Decimal(600), b"\0\xff")
    assert (read["null"].ion_type.name, bool(read["no"]), read["deep"]["l"][0]) == (
        "NULL",
        False,
        Decimal("1.5"),
    )
    assert [read[name].ion_annotations[0].text for name in ("ss", "bs")] == ["$dynamodb_SS", "$dynamodb_BS"]


@fact("exports.1", "exports.17")
async def test_an_export_has_the_items_of_its_time(autojump_clock):
    async with with_bucket() as jobs:
        await jobs.create(items(3, v="old"))
        created = record(jobs.cluster).created_at
        backups = (await jobs.ask("DescribeContinuousBackups", {"TableName": "tab"}))[
            "ContinuousBackupsDescription"
        ]
        earliest = backups["PointInTimeRecoveryDescription"]["EarliestRestorableDateTime"]
        then = await jobs.moment()
        await jobs.put(*items(5, v="new"))
        assert jobs.exported(await jobs.export(ExportTime=then)) == items(3, v="old")
        assert jobs.exported(await jobs.export(ExportTime=earliest)) == []
        for time, text in [
            (then + 60, "Export Time is invalid"),
            (then - 3600, "Export Time is invalid"),
            (int(created) - 1, "Export Time is invalid"),  # before the table existed
        ]:
            assert await jobs.refusal("ExportTableToPointInTime", export_request(ExportTime=time)) == (
                BAD_TIME,
                text,
            )


@pytest.mark.slow
@fact("exports.8", "exports.13")
async def test_an_export_outlives_its_table(autojump_clock):
    async with with_bucket(mode="realistic") as jobs:
        await jobs.create(items(3))
        arns = []
        for _ in range(2):
            arns.append((await jobs.begin_export())["ExportArn"])
            await trio.sleep(0.01)
        await jobs.put(item(3))
        listed = await jobs.ask("ListExports", {"TableArn": f"{ARN}tab"})
        running = {"ExportStatus": "IN_PROGRESS", "ExportType": "FULL_EXPORT"}
        assert listed == {"ExportSummaries": [{"ExportArn": arn, **running} for arn in arns[::-1]]}
        await jobs.ask("DeleteTable", {"TableName": "tab"})
        assert jobs.exported(await jobs.ended(arns[0])) == items(3)
        await trio.sleep(10)
        assert not any(each.is_retired for each in jobs.cluster.nodes[0].view.tables.values())
        await jobs.create()
        assert await jobs.ask("ListExports", {"TableArn": f"{ARN}tab"}) == {"ExportSummaries": []}
        await jobs.moment(89 * DAY_S)
        assert len((await jobs.ask("ListExports", {}))["ExportSummaries"]) == 2
        await jobs.moment(DAY_S)
        assert await jobs.ask("ListExports", {}) == {"ExportSummaries": []}


@pytest.mark.slow
@fact("exports.14", "exports.15")
async def test_a_token_counts_for_eight_hours(autojump_clock):
    async with with_bucket() as jobs:
        await jobs.create()
        first = await jobs.export(ClientToken="t")
        await jobs.moment(8 * 3600 - 60)
        assert await jobs.begin_export(ClientToken="t") == first
        assert await jobs.refusal(
            "ExportTableToPointInTime", export_request(ClientToken="t", S3Prefix="pre")
        ) == (
            "ExportConflictException",
            "Export conflict: Duplicate request detected with conflicting parameters",
        )
        assert (await jobs.import_(ClientToken="t", prefix="none"))["ImportStatus"] == "COMPLETED"
        await jobs.moment(60)
        assert (await jobs.export(ClientToken="t"))["ExportArn"] != first["ExportArn"]


@pytest.mark.slow
@fact("exports.11", "imports.7")
@pytest.mark.parametrize(("kind", "count"), [("export", 300), ("import", 50)])
def test_running_jobs_are_limited_and_never_forgotten(kind, count):
    def job(number):
        return NewJob(kind, {}, {}).begin(f"{ARN}export/", f"{number:08x}", 1.0)

    known = ()
    for number in range(count):
        known = with_job(known, job(number))
    assert len(known) == count
    with pytest.raises(ApiError, match=f"Only {count} {kind}s"):
        with_job(known, job(count))


@fact("exports.16", "exports.18", "exports.19", "exports.21", "exports.22", "exports.28", "imports.11")
async def test_wrong_requests_are_refused(autojump_clock):
    elsewhere, foreign = ARN.replace("us-east-1", "eu-west-1"), ARN.replace("000000000000", "111111111111")
    denied = ("AccessDeniedException", "Access is denied")
    period = {"IncrementalExportSpecification": {"ExportFromTime": 1}}
    on_key = {"ExpressionAttributeValues": {":k": {"S": "k"}}, "KeyConditionExpression": "pk = :k"}
    exports = [
        ({"TableArn": "tab"}, VE, "One or more parameter values were invalid: tableArn is not a valid ARN"),
        ({"TableArn": f"{ARN}tab/index/by-g"}, VE, f"{INVALID}Table ARN is invalid."),
        ({"TableArn": f"{foreign}tab"}, *denied),
        ({"TableArn": f"{elsewhere}tab"}, "TableNotFoundException", f"Table not found: {elsewhere}tab"),
        ({"S3SseKmsKeyId": "alias/a"}, VE, f"{INVALID}KMS Key Id is not supported for this encryption type"),
        (
            {"S3SseAlgorithm": "KMS", "S3SseKmsKeyId": "?"},
            VE,
            f"{INVALID}1 validation error detected: Value '?' at",
        ),
        ({"S3Bucket": "a" * 254 + "/"}, VE, "at 's3Bucket' failed"),
        ({"S3BucketOwner": "me"}, VE, "at 's3BucketOwner' failed"),
        ({"S3SseAlgorithm": "DES"}, VE, "at 's3SseAlgorithm' failed"),
        ({"ExportType": "HALF"}, VE, "at 'exportType' failed"),
        (
            increment(1, ExportViewType="NEW_IMAGES"),
            VE,
            "at 'incrementalExportSpecification.exportViewType' failed",
        ),
        (period, VE, f"{INVALID}Export Type expected to be Incremental Export when"),
        (
            {**period, "ExportType": "FULL_EXPORT"},
            VE,
            f"{INVALID}When Export Type is Full Export , Incremental",
        ),
        (
            {"ExportType": "INCREMENTAL_EXPORT"},
            VE,
            f"{INVALID}Incremental Export Specification expected when",
        ),
        (increment(None), VE, f"{INVALID}ExportFromTime must be provided in IncrementalExportSpecification"),
        (
            {"FilterSpecification": {}},
            VE,
            f"{INVALID}Invalid FilterSpecification: The specification can not be empty",
        ),
        ({"FilterSpecification": {"FilterExpression": "a = "}}, VE, "Invalid FilterExpression: Syntax error"),
        (
            {"FilterSpecification": {**on_key, "FilterExpression": "sk = :k"}},
            VE,
            "only contain non-primary key",
        ),
    ]
    id_ = "01234567890123-a1b2c3d4"
    unknown = f"{ARN}tab/export/{id_}"
    others = [
        (
            "DescribeExport",
            {"ExportArn": unknown},
            "ExportNotFoundException",
            2 * "Export not found: " + unknown,
        ),
        (
            "DescribeExport",
            {"ExportArn": f"{elsewhere}tab/export/{id_}"},
            "ExportNotFoundException",
            "Invalid export arn",
        ),
        ("DescribeExport", {"ExportArn": f"{ARN}tab/import/{id_}"}, VE, "Invalid Export ARN"),
        ("DescribeExport", {"ExportArn": f"{foreign}tab/export/{id_}"}, *denied),
        (
            "DescribeImport",
            {"ImportArn": f"{elsewhere}tab/import/{id_}"},
            "ImportNotFoundException",
            "not found",
        ),
        ("DescribeImport", {"ImportArn": unknown}, VE, "Invalid Import ARN"),
        ("DescribeImport", {"ImportArn": f"{foreign}tab/import/{id_}"}, *denied),
        (
            "ListExports",
            {"NextToken": "x"},
            VE,
            f"{INVALID}1 validation error detected: Value 'x' at 'nextToken'",
        ),
        ("ListExports", {"NextToken": "ab" * 8}, VE, f"{INVALID}Provided nextToken is invalid: {'ab' * 8}"),
    ]
    async with with_bucket() as jobs:
        await jobs.create()
        starts = [("ExportTableToPointInTime", export_request(**given), *error) for given, *error in exports]
        for operation, request, code, text in starts + others:
            refused = await jobs.refusal(operation, request)
            assert (refused[0], text in refused[1]) == (code, True), refused
        assert not jobs.objects


@pytest.mark.slow
@fact("exports.20")
async def test_wrong_periods_are_refused(autojump_clock):
    async with with_bucket() as jobs:
        await jobs.create(recovery=False, name="plain")
        await jobs.create()
        begin = await jobs.moment(2 * DAY_S)
        for request, text in [
            (
                {**increment(86_400), "TableArn": f"{ARN}plain"},
                "than the table creation time : 1970-01-02T00:00:00Z",
            ),
            (increment(begin, begin + 3 * DAY_S), "to time cannot be greater than the current time : 20"),
            (increment(begin, begin + 899), "export period to time is less than 15 minutes"),
            (
                increment(begin + 1000, begin),
                "from time should not be greater or equal to incremental export period to",
            ),
            (
                increment(begin, begin),
                "from time should not be greater or equal to incremental export period to",
            ),
            (increment(begin, begin + DAY_S + 1), "more than 24 hours"),
        ]:
            code, message = await jobs.refusal("ExportTableToPointInTime", export_request(**request))
            assert (code, text in message) == (BAD_TIME, True), message


@pytest.mark.slow
@fact("exports.27", "exports.28")
async def test_a_filter_chooses_items_and_attributes(autojump_clock):
    table = [item(number, pk, v=str(number % 2)) for number in range(6) for pk in "ab"]
    async with with_bucket(partitions=3) as jobs:
        await jobs.create(table)
        chosen = {
            "KeyConditionExpression": "pk = :a AND sk > :n",
            "FilterExpression": "#v = :v",
            "ProjectionExpression": "pk, sk",
            "ExpressionAttributeNames": {"#v": "v"},
            "ExpressionAttributeValues": {":a": {"S": "a"}, ":n": {"N": "1"}, ":v": {"S": "1"}},
        }
        done = await jobs.export(FilterSpecification=chosen)
        assert (done["FilterSpecification"], done["ItemCount"]) == (chosen, 2)
        assert jobs.exported(done) == [item(3, "a"), item(5, "a")]
        by_key = {"FilterExpression": "sk = :n", "ExpressionAttributeValues": {":n": {"N": "0"}}}
        assert jobs.exported(await jobs.export(FilterSpecification=by_key)) == table[:2]


@pytest.mark.slow
@fact("exports.38", "exports.39", "exports.40", "exports.41", "exports.42")
@pytest.mark.ion
async def test_an_incremental_export_has_the_net_changes_of_its_period(autojump_clock):
    from amazon.ion import simpleion

    def records(done):
        found = sorted(map(json.loads, jobs.lines(done)), key=lambda each: int(each["Keys"]["sk"]["N"]))
        return [int(each.pop("Metadata")["WriteTimestampMicros"]["N"]) for each in found], found

    async with with_bucket(partitions=2) as jobs:
        await jobs.create(items(250, v="old"))
        begin = await jobs.moment()
        await jobs.put(item(1, v="between"), item(300, v="new"), item(301))
        await jobs.put(item(1, v="new"))
        for number in (2, 301):
            await jobs.ask("DeleteItem", {"TableName": "tab", "Key": item(number)})
        await jobs.moment(900)
        await jobs.put(item(3, v="late"))
        late = await jobs.moment(900)
        await jobs.put(item(1, v="later"))

        done = await jobs.export(S3Prefix="pre", **increment(begin, begin + 900))
        times, found = records(done)
        assert found == [
            {"Keys": item(1), "OldImage": item(1, v="old"), "NewImage": item(1, v="new")},
            {"Keys": item(2), "OldImage": item(2, v="old")},
            {"Keys": item(300), "NewImage": item(300, v="new")},
        ]
        assert begin * 1e6 < times[2] <= times[0] <= times[1] < (begin + 5) * 1e6
        assert ("ExportTime" in done, done["ItemCount"], done["BilledSizeBytes"]) == (False, 3, 10_000_000)
        assert all(file["dataFileS3Key"].startswith("pre/AWSDynamoDB/data/") for file in jobs.files(done))
        summary = jobs.summary(done)
        assert (summary["version"], [*summary][6:8]) == ("2023-08-01", ["exportFromTime", "exportToTime"])
        assert [*summary.values()][-3:] == ["DYNAMODB_JSON", "NEW_AND_OLD_IMAGES", "INCREMENTAL_EXPORT"]

        _, found = records(await jobs.export(**increment(begin, begin + 900, ExportViewType="NEW_IMAGE")))
        assert [[*each] for each in found] == [["Keys", "NewImage"], ["Keys"], ["Keys", "NewImage"]]

        await jobs.moment()
        rest = await jobs.export(**increment(begin + 900))
        assert rest["IncrementalExportSpecification"]["ExportToTime"] == int(rest["StartTime"])
        (_, written), found = records(rest)
        assert in_order(each["NewImage"] for each in found) == [item(1, v="later"), item(3, v="late")]
        assert written < late * 1e6
        at = written / 1e6
        assert item(3) not in [
            each["Keys"] for each in records(await jobs.export(**increment(at - 900, at)))[1]
        ]
        assert item(3) in [each["Keys"] for each in records(await jobs.export(**increment(at, at + 900)))[1]]

        lines = jobs.lines(await jobs.export(ExportFormat="ION", **increment(begin, begin + 900)))
        read = [simpleion.loads(line.decode())["Record"] for line in lines]
        assert sorted(each["Metadata"]["WriteTimestampMicros"] for each in read) == sorted(times)
        assert ["Keys", "Metadata", "OldImage", "NewImage"] in [[*each] for each in read]


@pytest.mark.slow
async def test_an_incremental_export_reads_all_pages_of_old_images(autojump_clock):
    old = items(12, v="x" * 300_000)
    async with with_bucket() as jobs:
        await jobs.create(old)
        begin = await jobs.moment()
        await jobs.put(*items(6))
        for each in items(12)[6:]:
            await jobs.ask("DeleteItem", {"TableName": "tab", "Key": each})
        await jobs.moment(900)
        records = [
            json.loads(line) for line in jobs.lines(await jobs.export(**increment(begin, begin + 900)))
        ]
        assert in_order(each["Keys"] for each in records if "OldImage" in each) == items(12)
        assert in_order(each["OldImage"] for each in records) == old


@fact("exports.43")
async def test_a_prefix_has_3_characters_to_948_bytes(autojump_clock):
    async with with_bucket() as jobs:
        await jobs.create()

        def error(prefix, table):
            return jobs.refusal(
                "ExportTableToPointInTime", export_request(S3Prefix=prefix, TableArn=ARN + table)
            )

        for prefix in ("", "a/"):
            assert await error(prefix, "missing") == (
                VE,
                (
                    f"{INVALID}1 validation error detected: Value '{prefix}' at 's3Prefix' failed to satisfy constraint:"
                    " Member must have length greater than or equal to 3"
                ),
            )
        longest = "é" * 474
        assert await error(longest + "x", "tab") == (VE, f"{INVALID}S3 Prefix is too long")
        assert (await error(longest + "x", "missing"))[0] == "TableNotFoundException"
        for prefix in ("ab/", longest):
            assert (await jobs.export(S3Prefix=prefix))["ExportStatus"] == "COMPLETED"


@pytest.mark.slow
@fact("exports.44", "exports.45")
async def test_an_export_time_is_between_the_start_of_pitr_and_now(autojump_clock):
    async with with_bucket(mode="realistic") as jobs:
        before_table = await jobs.moment(2)
        await jobs.create(items(2), recovery=False)
        before_pitr = await jobs.moment(3600)
        enable = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
        await jobs.ask("UpdateContinuousBackups", {"TableName": "tab", **enable})
        await jobs.moment(3600)
        await jobs.put(item(2))
        recent = await jobs.moment()
        await jobs.put(item(3))
        described = (await jobs.ask("DescribeContinuousBackups", {"TableName": "tab"}))[
            "ContinuousBackupsDescription"
        ]
        assert described["PointInTimeRecoveryDescription"]["LatestRestorableDateTime"] < recent
        assert jobs.exported(await jobs.export(ExportTime=recent)) == items(3)
        for time, text in [
            (before_table, "Export Time is invalid"),
            (before_pitr, "Point in Time Recovery is not available for specified export time"),
        ]:
            assert await jobs.refusal("ExportTableToPointInTime", export_request(ExportTime=time)) == (
                BAD_TIME,
                text,
            )


@fact("exports.46")
async def test_images_have_sorted_attributes_and_sets(autojump_clock):
    async with with_bucket() as jobs:
        await jobs.create([item(1, zone="z", area="a")])
        begin = await jobs.moment()
        await jobs.put({"tags": {"SS": ["y", "x"]}, **item(1, area="b")})
        await jobs.moment(900)
        [line] = jobs.lines(await jobs.export(**increment(begin, begin + 900)))
    change = json.loads(line)
    assert [*change["OldImage"]] == ["area", "pk", "sk", "zone"]
    assert [*change["NewImage"]] == ["area", "pk", "sk", "tags"]
    assert change["NewImage"]["tags"] == {"SS": ["x", "y"]}
