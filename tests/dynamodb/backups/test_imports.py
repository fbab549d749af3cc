"""Imports from buckets in memory."""

import gzip
import json
import re
from compression import zstd

import pytest
import trio
from structlog.testing import capture_logs

from dynamodb.facts import fact
from dynamodb.support.calls import RNF, VE
from dynamodb.support.jobs import (
    ARN,
    EVERY_TYPE,
    INDEXED,
    data_folder,
    import_request,
    item,
    items,
    json_lines,
    with_bucket,
)
from trinamo.formats.records import RECORD_SIZE_MAX, BadRecord, InputFormat, Records
from trinamo.formats.streams import joined

IN_USE = "ResourceInUseException"
ONE = b'{"Item":{"a":{"S":"1"}}}'


def counts(done):
    return done["ImportStatus"], done["ProcessedItemCount"], done["ImportedItemCount"], done["ErrorCount"]


def read(content, name, **options):
    """Return the items of an object, with "bad" for a record that is skipped and "end" for one that ends it."""
    records = (each for each in Records(joined([content]), InputFormat(name, **options)) if each is not None)
    return [
        ("end" if each.is_last else "bad") if isinstance(each, BadRecord) else each["Item"]
        for each in records
    ]


@fact("imports.1", "imports.2", "imports.5", "imports.22", "imports.23")
async def test_an_import_is_complete_at_the_next_request(autojump_clock):
    table = [*items(250), {**item(250), "g": {"B": "AQ=="}}, EVERY_TYPE]
    content = json_lines([item(7, v="replaced"), *table])
    async with with_bucket(partitions=3) as jobs:
        jobs.objects["a"] = gzip.compress(content)
        request = import_request(table=INDEXED, InputCompressionType="GZIP")
        begun = (await jobs.ask("ImportTable", request))["ImportTableDescription"]
        described = (await jobs.ask("DescribeTable", {"TableName": "new"}))["Table"]
        assert (described["TableStatus"], described["TableId"]) == ("ACTIVE", begun["TableId"])
        assert re.fullmatch(rf"{ARN}new/import/\d{{14}}-[0-9a-f]{{8}}", begun["ImportArn"])
        assert counts(begun) == ("IN_PROGRESS", 0, 0, 0)
        assert begun["S3BucketSource"] == {**request["S3BucketSource"], "S3BucketOwner": "000000000000"}
        assert (
            begun["CloudWatchLogGroupArn"]
            == "arn:aws:logs:us-east-1:000000000000:log-group:/aws-dynamodb/imports:*"
        )
        assert begun["TableCreationParameters"] == request["TableCreationParameters"]
        assert begun.keys().isdisjoint({"InputFormatOptions", "ProcessedSizeBytes", "EndTime"})
        assert await jobs.scan("new") == table
        assert await jobs.scan("new", IndexName="by-g") == [table[250]]
        await jobs.ask("DeleteTable", {"TableName": "new"})
        done = await jobs.describe(begun["ImportArn"])
        assert (counts(done), done["ProcessedSizeBytes"]) == (("COMPLETED", 253, 253, 0), len(content))
        [listed] = (await jobs.ask("ListImports", {"TableArn": f"{ARN}new"}))["ImportSummaryList"]
        assert (len(listed), listed.items() <= done.items()) == (8, True)
        await jobs.moment(90 * 86_400)
        assert await jobs.ask("ListImports", {}) == {"ImportSummaryList": []}


@fact("imports.4", "imports.10")
async def test_a_table_cannot_be_used_while_it_is_imported(autojump_clock):
    name, unavailable = {"TableName": "new"}, "ContinuousBackupsUnavailableException"
    async with with_bucket(mode="realistic") as jobs:
        begun = await jobs.begin_import(ClientToken="t")
        assert begun["InputCompressionType"] == "NONE"
        assert (await jobs.ask("DescribeTable", name))["Table"]["TableStatus"] == "CREATING"
        for operation, request, code in [
            ("UpdateTable", {**name, "DeletionProtectionEnabled": True}, IN_USE),
            (
                "UpdateTimeToLive",
                {**name, "TimeToLiveSpecification": {"Enabled": True, "AttributeName": "t"}},
                IN_USE,
            ),
            ("DeleteTable", name, IN_USE),
            ("PutItem", {**name, "Item": item(1)}, RNF),
            ("TagResource", {"ResourceArn": f"{ARN}new", "Tags": [{"Key": "k", "Value": "v"}]}, RNF),
            ("CreateBackup", {**name, "BackupName": "early"}, unavailable),
            (
                "UpdateContinuousBackups",
                {**name, "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}},
                unavailable,
            ),
            ("ImportTable", import_request(), IN_USE),
            ("ImportTable", import_request(name="other", ClientToken="t"), "ImportConflictException"),
        ]:
            assert (await jobs.refusal(operation, request))[0] == code, operation
        source = {"S3Bucket": "another", "S3KeyPrefix": "other"}
        other = {"S3BucketSource": source, "InputFormat": "CSV", "InputCompressionType": "GZIP"}
        assert await jobs.begin_import(ClientToken="t", **other) == begun
        await jobs.ended(begun["ImportArn"])
        assert await jobs.scan("new") == []
        assert (await jobs.refusal("ImportTable", import_request(ClientToken="t")))[0] == IN_USE


@fact("imports.9", "imports.32")
async def test_wrong_options_are_refused(autojump_clock):
    async with with_bucket() as jobs:
        for given, text in [
            (
                {"InputFormatOptions": {"Csv": {}}},
                "InputFormatOptions for the given input format: DYNAMODB_JSON.",
            ),
            ({"InputFormatOptions": {"Csv": {"Delimiter": "x"}}}, "at 'inputFormatOptions.csv.delimiter'"),
            (
                {"InputFormatOptions": {"Csv": {"HeaderList": ["a,b"]}}},
                "at 'inputFormatOptions.csv.headerList",
            ),
            ({"ClientToken": ""}, "at 'clientToken'"),
            ({"ClientToken": "a$b"}, "at 'clientToken'"),
            ({"InputCompressionType": "ZIP"}, "enum value set: [ZSTD, NONE, GZIP]"),
        ]:
            code, message = await jobs.refusal("ImportTable", import_request(**given))
            assert (code, text in message) == (VE, True), message


@pytest.mark.slow
@fact("imports.7", "imports.12", "imports.13")
async def test_the_objects_are_those_of_a_plain_prefix_in_the_given_compression(autojump_clock):
    async with with_bucket() as jobs:
        for number, key in enumerate(["data/1.json", "data2/x.csv", "data.gz", "other/data"]):
            jobs.objects[key] = json_lines([item(number)])
        jobs.objects |= {
            "z/1": zstd.compress(json_lines(items(2))) * 2,
            "z/": b"",
            "g": gzip.compress(ONE + b"\n" + ONE),
        }
        jobs.objects["cut"] = jobs.objects["z/1"][:20]
        for number, (prefix, compression, expected) in enumerate(
            [
                ("data", "NONE", ("COMPLETED", 3, 3, 0)),
                ("data/1.json", "NONE", ("COMPLETED", 1, 1, 0)),
                ("none", "NONE", ("COMPLETED", 0, 0, 0)),
                ("z/", "ZSTD", ("COMPLETED", 4, 4, 0)),
                ("cut", "ZSTD", ("FAILED", 1, 0, 1)),
                ("data", "GZIP", ("FAILED", 3, 0, 3)),
                ("data", "ZSTD", ("FAILED", 3, 0, 3)),
                ("g", "NONE", ("FAILED", 1, 0, 1)),
            ]
        ):
            done = await jobs.import_(prefix=prefix, name=f"new{number}", InputCompressionType=compression)
            assert counts(done) == expected, (prefix, compression)
        jobs.objects |= dict.fromkeys((f"many/{number}" for number in range(50_001)), b"")
        assert (await jobs.import_(prefix="many"))["FailureCode"] == "S3ObjectsCountLimitExceeded"
        assert "new" not in (await jobs.ask("ListTables", {}))["TableNames"]


@fact("imports.11")
async def test_an_unknown_import_differs_from_an_invalid_arn(autojump_clock):
    unknown, invalid = (f"{ARN}{table}/import/01800000000000-ffee0011" for table in ("abc", "ab"))
    async with with_bucket() as jobs:
        assert await jobs.refusal("DescribeImport", {"ImportArn": unknown}) == (
            "ImportNotFoundException",
            f"Import not found: Import with arn: {unknown} doesn't exist",
        )
        assert await jobs.refusal("DescribeImport", {"ImportArn": invalid}) == (VE, "Invalid Import ARN")


@fact("imports.23", "imports.35")
@pytest.mark.parametrize(("compression", "pack"), [("NONE", bytes), ("GZIP", gzip.compress)])
async def test_blank_lines_and_empty_objects_are_no_items_and_no_errors(autojump_clock, compression, pack):
    content = b"\n" + json_lines(items(1)) + b" \t\r\n\n" + json_lines([item(1)])
    async with with_bucket() as jobs:
        jobs.objects |= {"empty": b"", "spaced": pack(content)}
        done = await jobs.import_(InputCompressionType=compression)
    assert (counts(done), done["ProcessedSizeBytes"]) == (("COMPLETED", 2, 2, 0), len(content))


@fact("imports.14", "imports.16")
@pytest.mark.parametrize("format_", ["DYNAMODB_JSON", pytest.param("ION", marks=pytest.mark.ion)])
async def test_an_export_is_imported(autojump_clock, format_):
    table = [*items(20), EVERY_TYPE]
    async with with_bucket(partitions=2) as jobs:
        await jobs.create(table)
        folder = data_folder(await jobs.export(ExportFormat=format_))
        options = {"InputFormat": format_, "InputCompressionType": "GZIP"}
        assert counts(await jobs.import_(prefix=folder, **options)) == ("COMPLETED", 21, 21, 0)
        assert await jobs.scan("new") == table
        whole = await jobs.import_(prefix=folder.removesuffix("data/"), name="whole", **options)
        assert counts(whole) == ("FAILED", 25, 21, 4)


@fact("imports.20", "imports.21", "imports.24")
async def test_bad_items_are_counted_and_the_good_ones_stay(autojump_clock):
    bad = [
        {"pk": {"S": "no sort key"}},
        {**item(1), "pk": {"N": "1"}},
        item(1, g="not binary"),
        {**item(1), "n": {"N": "x"}},
        {**item(1), "n": {"S": []}},
        {**item(1), "n": 5},
        item(1, large="x" * 410_000),
    ]
    async with with_bucket() as jobs:
        jobs.objects["a"] = json_lines(items(5)) + b"{broken\n" + json_lines([item(6)])
        jobs.objects["b"] = json_lines([*bad, item(9)])
        with capture_logs() as logged:
            done = await jobs.import_(table=INDEXED)
        assert (counts(done), done["FailureCode"]) == (("FAILED", 14, 6, 8), "ItemValidationError")
        assert done["FailureMessage"].startswith(
            "Some of the items failed validation checks and were not imported."
        )
        assert await jobs.scan("new") == [*items(5), item(9)]
    errors = [each for each in logged if each["event"] == "item not imported"]
    assert [(each["key"], each["itemIndex"]) for each in errors] == [
        ("a", 5),
        *(("b", at) for at in range(7)),
    ]
    assert errors[1]["reason"] == "One or more parameter values were invalid: Missing the key sk in the item"


@fact("imports.17", "imports.18")
async def test_csv_has_strings_except_for_keys(autojump_clock):
    async with with_bucket() as jobs:
        jobs.objects |= {"a1": b"pk,sk,g,n\r\nk1,1,AQ==,007\r\n", "a2": b"sk,pk,g\n2,k2,\n", "b": b"k3|3\n"}
        await jobs.import_(prefix="a", table=INDEXED, InputFormat="CSV")
        assert await jobs.scan("new") == [{**item(1, n="007"), "g": {"B": "AQ=="}}, item(2)]
        options = {"Csv": {"Delimiter": "|", "HeaderList": ["pk", "sk"]}}
        done = await jobs.import_(prefix="b", name="listed", InputFormat="CSV", InputFormatOptions=options)
        assert (done["InputFormatOptions"], await jobs.scan("listed")) == (options, [item(3)])


A = {"a": {"S": "1"}}


@pytest.mark.slow
@fact("imports.15", "imports.16", "imports.17", "imports.19")
@pytest.mark.parametrize(
    ("name", "content", "expected"),
    [
        ("DYNAMODB_JSON", ONE + ONE + b" " + ONE + b"\r\n\n" + ONE, [A] * 4),
        ("DYNAMODB_JSON", b"[" + ONE + b"]", ["end"]),
        ("DYNAMODB_JSON", ONE + b",\n" + ONE, [A, "end"]),
        ("DYNAMODB_JSON", ONE.replace(b":", b":\n"), ["end"]),
        ("DYNAMODB_JSON", json.dumps(A).encode() + b"\n" + ONE, ["end"]),
        ("DYNAMODB_JSON", ONE + b"\nnull\n" + ONE, [A, "end"]),
        ("DYNAMODB_JSON", ONE + b"\n\xff\n", [A, "end"]),
        pytest.param("DYNAMODB_JSON", b"[" * 5000, ["end"], id="deep"),
        pytest.param("ION", b'$ion_1_0 [{Item:{a:"1"}},\n{Item:{a:"1"}}]', [A, A], marks=pytest.mark.ion),
        pytest.param(
            "ION", b'{Item:{a:"1"}}\n{Item:{a:}}\n{Item:{a:"1"}}', [A, "end"], marks=pytest.mark.ion
        ),
        pytest.param("ION", b'{a:"1"}', ["end"], marks=pytest.mark.ion),
        pytest.param("ION", b'{Item:"1"}', ["end"], marks=pytest.mark.ion),
        ("CSV", b'a,b\n"x,""y""\n\nz",\n\n1,""', [{"a": {"S": 'x,"y"\n\nz'}}, A]),
        ("CSV", b"a\n1,2\n1", ["bad", A]),
        ("CSV", b'a\n1\n"x\\"y"\n1\n', [A, "end"]),
        ("CSV", b'a\n1\nx"y"\n1\n', [A, "end"]),
    ],
)
def test_objects_are_read_strictly(name, content, expected):
    assert read(content, name) == expected


@fact("imports.17")
@pytest.mark.parametrize("delimiter", ",;:|\t ")
def test_csv_has_six_delimiters(delimiter):
    content = f'a{delimiter}b\n"1"{delimiter}\n1{delimiter}'.encode()
    assert read(content, "CSV", delimiter=delimiter) == [A, A]


@pytest.mark.slow
def test_a_line_may_be_longer_than_any_item_but_a_value_may_not():
    large = {"a": {"S": "ü" * 150_000}}
    line = json.dumps({"Item": large}, ensure_ascii=False).encode()
    assert read(line * 30, "DYNAMODB_JSON") == [large] * 30
    assert read(b'{"Item":"' + b"x" * 3 * RECORD_SIZE_MAX, "DYNAMODB_JSON") == ["end"]
    assert read(b" " * 2 * RECORD_SIZE_MAX + b'{Item:{a:"1"}}', "ION") == ["end"]


async def test_an_import_of_a_table_named_like_a_kind_of_job_is_an_import(autojump_clock):
    async with with_bucket() as jobs:
        assert (await jobs.import_(name="export"))["ImportStatus"] == "COMPLETED"
        await trio.sleep(1)
        assert await jobs.ask("ListExports", {}) == {"ExportSummaries": []}
