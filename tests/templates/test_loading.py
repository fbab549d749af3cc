"""Declared tables are created with all their settings, in the right Regions, and the user is told."""

import json

import pytest
from botocore.configloader import raw_config_parse

from templates.declaring import Project, resource
from trinamo.cli.serve.auth_file import read_credentials
from trinamo.cli.serve.initial import read_init
from trinamo.gateway.http.sigv4 import Secret
from trinamo.server.triggers.triggers import read_trigger
from trinamo.testing import cluster


@pytest.fixture(autouse=True)
def _no_region(monkeypatch):
    for name in ("AWS_REGION", "AWS_DEFAULT_REGION"):
        monkeypatch.delenv(name, raising=False)


async def test_all_properties_of_a_table_have_their_effect(tmp_path):
    statement = {"Effect": "Deny", "Principal": "*", "Action": "dynamodb:GetItem", "Resource": "*"}
    tags = [{"Key": "owner", "Value": "team@example.com"}]
    books = resource(
        "books",
        DeletionProtectionEnabled="true",
        SSESpecification={"SSEEnabled": True, "KMSMasterKeyId": "alias/books"},
        Tags=tags,
        TableClass="STANDARD_INFREQUENT_ACCESS",
        OnDemandThroughput={"MaxReadRequestUnits": "50"},
        ProvisionedThroughput={"ReadCapacityUnits": 0, "WriteCapacityUnits": 0},
        PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True, "RecoveryPeriodInDays": 7},
        ContributorInsightsSpecification={"Enabled": True},
        ResourcePolicy={"PolicyDocument": {"Statement": [statement]}},
        TimeToLiveSpecification={"AttributeName": "due", "Enabled": "false"},
    )
    async with cluster(nodes=1) as running:
        await running.load({"Resources": {"Books": books}})

        async def ask(operation):
            return await running.request(operation, {"TableName": "books"})

        table = (await ask("DescribeTable"))["Table"]
        assert (table["DeletionProtectionEnabled"], table["SSEDescription"]["Status"]) == (True, "ENABLED")
        assert table["TableClassSummary"]["TableClass"] == "STANDARD_INFREQUENT_ACCESS"
        assert table["OnDemandThroughput"]["MaxReadRequestUnits"] == 50
        backups = (await ask("DescribeContinuousBackups"))["ContinuousBackupsDescription"]
        assert backups["PointInTimeRecoveryDescription"]["RecoveryPeriodInDays"] == 7
        assert (await ask("DescribeContributorInsights"))["ContributorInsightsStatus"] == "ENABLED"
        assert (await ask("DescribeTimeToLive"))["TimeToLiveDescription"]["TimeToLiveStatus"] == "DISABLED"
        policy = await running.request("GetResourcePolicy", {"ResourceArn": table["TableArn"]})
        assert json.loads(policy["Policy"]) == {"Version": "2008-10-17", "Statement": [statement]}
        assert await running.request("ListTagsOfResource", {"ResourceArn": table["TableArn"]}) == {
            "Tags": tags
        }


REGIONAL = {"Resources": {"Books": resource({"Fn::Sub": "books-${AWS::Region}"})}}


@pytest.mark.slow
async def test_tables_are_in_the_region_of_the_file_or_else_of_the_environment_and_in_the_default_one(
    monkeypatch, capsys
):
    monkeypatch.setenv("AWS_REGION", "ap-south-1")
    service = {
        "service": "s",
        "provider": {"region": "eu-north-1"},
        "resources": {"Resources": {"Maps": resource("maps")}},
    }
    async with cluster(nodes=1) as running:
        await running.load(REGIONAL, service, {"Resources": {}})
        found = {
            region: (await running.request("ListTables", {}, region=region))["TableNames"]
            for region in ("ap-south-1", "eu-north-1", "us-east-1")
        }
    assert found == {
        "ap-south-1": ["books-ap-south-1"],
        "eu-north-1": ["maps"],
        "us-east-1": ["books-us-east-1", "maps"],
    }
    assert capsys.readouterr().err == "trinamo: the declaration declares no table\n"


async def test_where_regions_share_their_tables_the_environment_changes_no_name(monkeypatch):
    monkeypatch.setenv("AWS_REGION", "ap-south-1")
    async with cluster(nodes=1, shared=True) as running:
        await running.load(REGIONAL)
        assert (await running.request("ListTables", {}))["TableNames"] == ["books-us-east-1"]


def test_a_template_that_does_not_know_the_region_of_the_environment_works_in_the_default_one(tmp_path):
    books = resource({"Fn::FindInMap": ["Names", {"Ref": "AWS::Region"}, "books"]})
    project = Project(
        tmp_path,
        {"t.json": {"Mappings": {"Names": {"us-east-1": {"books": "books"}}}, "Resources": {"B": books}}},
    )
    initial = project.read(environment={"AWS_DEFAULT_REGION": "ap-south-1"})
    assert [(table.name, table.region) for table in initial.tables] == [("books", None)]
    assert initial.notes[0].endswith("has no ap-south-1, books; the tables are only in us-east-1")


def test_triggers_follow_their_table_into_its_regions_and_need_the_url_of_their_function(tmp_path, capsys):
    functions = {
        "count": {"events": [{"stream": {"arn": {"Fn::GetAtt": "Books.StreamArn"}, "batchSize": 3}}]}
    }
    service = {"service": "s", "provider": {"region": "eu-north-1"}, "functions": functions}
    path = Project(
        tmp_path, {"s.json": {**service, "resources": {"Resources": {"Books": resource("books")}}}}
    ).main
    assert read_init([path], [], [], [], shared=False)[1] == []
    assert "count receives changes from books only with --function count=URL" in capsys.readouterr().err
    _, specs = read_init(
        [path], [], ["count=http://127.0.0.1:1/"], read_trigger("books=http://127.0.0.1:2/"), shared=False
    )
    assert [(spec.url[-2], spec.region, spec.mapping.batch_size) for spec in specs] == [
        ("2", None, 100),
        ("2", "eu-north-1", 100),
        ("1", "eu-north-1", 3),
        ("1", None, 3),
    ]
    with pytest.raises(
        ValueError, match=r"--function cuont: no function .* with a stream event source are count$"
    ):
        read_init([path], [], ["cuont=http://127.0.0.1:1/"], [], shared=False)


def test_files_of_triggers_and_keys_may_come_from_windows(tmp_path):
    path, encoding = tmp_path / "file", "utf-8-sig"
    path.write_text('{"Table": "books", "Function": "http://127.0.0.1:1/"}', encoding)
    assert [spec.table for spec in read_trigger(str(path))] == ["books"]
    for text in (
        "[a]\r\naws_access_key_id = ann\r\naws_secret_access_key = s3\r\n",
        "User name,Password,Access key ID,Secret access key,Console login link\r\nAnn,,ann,s3,https://example.com\r\n\r\n",
        '"Access Key Id";"Secret Access Key"\r\n"ann";"s3"',
    ):
        path.write_text(text, encoding)
        assert list(read_credentials(path)) == ["ann"]


async def test_each_region_gets_the_whole_items_and_a_reset_removes_protected_tables(monkeypatch):
    monkeypatch.setenv("AWS_REGION", "ap-south-1")
    item = {"isbn": {"S": "1"}, "parts": {"L": [{"M": {"scan": {"B": "AAE="}, "pages": {"NS": ["7"]}}}]}}
    protected = {"Resources": {"Books": resource("books", DeletionProtectionEnabled=True)}}
    async with cluster(nodes=1) as running:
        await running.load(protected, {"items": {"books": [item]}})
        for region in ("ap-south-1", "us-east-1"):
            assert (await running.request("Scan", {"TableName": "books"}, region=region))["Items"] == [item]
        await running.reset()
        for region in ("ap-south-1", "us-east-1"):
            assert (await running.request("ListTables", {}, region=region))["TableNames"] == []


async def test_where_regions_share_their_tables_one_that_replaces_another_is_named(capsys):
    services = [
        {
            "service": "s",
            "provider": {"region": region},
            "resources": {"Resources": {"B": resource("books", **more)}},
        }
        for region, more in (("eu-north-1", {}), ("eu-west-2", {"TableClass": "STANDARD"}))
    ]
    async with cluster(nodes=1, shared=True) as running:
        await running.load(*services)
    assert "table books of eu-north-1 is left out" in capsys.readouterr().err


def test_quotes_and_comments_are_part_of_a_key_as_for_botocore(tmp_path):
    path = tmp_path / "credentials"
    path.write_text('[a]\n# Ann\naws_access_key_id = "ann"\naws_secret_access_key = s3 ; new # today\n')
    profile = raw_config_parse(str(path))["a"]
    assert profile == {"aws_access_key_id": '"ann"', "aws_secret_access_key": "s3 ; new # today"}
    assert read_credentials(path) == {
        profile["aws_access_key_id"]: Secret(profile["aws_secret_access_key"], None)
    }


S3_POLICY = {"Statement": [{"Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "Resource": "*"}]}
OF_S3 = {"ResourcePolicy": {"PolicyDocument": S3_POLICY}}
STREAM = {"StreamViewType": "KEYS_ONLY"}


def with_replicas(*replicas):
    return {
        **resource("books", Replicas=replicas, StreamSpecification=STREAM),
        "Type": "AWS::DynamoDB::GlobalTable",
    }


@pytest.mark.parametrize(
    "books",
    [
        resource("books", **OF_S3),
        resource("books", StreamSpecification=STREAM | OF_S3),
        with_replicas({"Region": "us-east-1"}, {"Region": "eu-west-1", **OF_S3}),
    ],
    ids=["table", "stream", "replica"],
)
def test_a_resource_policy_that_dynamodb_rejects_is_left_out_with_a_note(tmp_path, books):
    initial = Project(tmp_path, {"t.json": {"Resources": {"Books": books}}}).read()
    [note] = initial.notes
    assert "Invalid policy document" in note
    assert note.endswith("table books is left out")
    assert "s3:GetObject" not in repr(initial.tables)


def test_the_policy_of_a_stream_may_have_actions_of_streams(tmp_path):
    statement = S3_POLICY["Statement"][0] | {"Action": "dynamodb:GetRecords"}
    stream = STREAM | {"ResourcePolicy": {"PolicyDocument": {"Statement": [statement]}}}
    initial = Project(
        tmp_path, {"t.json": {"Resources": {"Books": resource("books", StreamSpecification=stream)}}}
    ).read()
    assert (initial.notes, [operation for operation, _ in initial.tables[0].updates]) == (
        [],
        ["PutResourcePolicy"],
    )
