"""Clients without a Region reach the tables of `--init`, and see them as tables of us-east-1."""

import json
import sys
import urllib.request
from contextlib import closing, contextmanager
from pathlib import Path

import boto3
import pytest
from botocore.exceptions import ClientError

import warm
from cli.calls import run_in_process
from dynamodb.support.server import command, serving
from server.test_initial_changes import EU, US, template
from server.test_project_load import write

pytestmark = pytest.mark.slow

STREAM = {"StreamSpecification": {"StreamViewType": "NEW_IMAGE"}}
PROJECT = "--init", "stack.json", "--nodes", "1"
DATA = "--data", "data"
IN_US = f"arn:aws:dynamodb:{US}:000000000000:table/"


def client(server, region, service="dynamodb", key="any", secret="any"):
    keys = {"aws_access_key_id": key, "aws_secret_access_key": secret}
    return closing(boto3.client(service, region, endpoint_url=server.url, **keys))


def put(db, pk, table="tab"):
    db.put_item(TableName=table, Item={"pk": {"S": pk}})


def keys(db, table="tab"):
    return sorted(item["pk"]["S"] for item in db.scan(TableName=table)["Items"])


def create(db, name):
    table = template(TableName=name)["Resources"]["Tab"]["Properties"]
    db.create_table(**table)


@contextmanager
def both(*flags):
    with serving(*flags) as server, client(server, EU) as home, client(server, US) as default:
        yield server, home, default


@pytest.fixture(autouse=True)
def _terminal(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in "AWS_DEFAULT_REGION", "AWS_PROFILE", "TRINAMO_URL":
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("AWS_REGION", EU)
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
    write("stack.json", template(**STREAM))


@pytest.mark.parametrize("name", ["tab", "tab-${AWS::Region}"])
def test_a_client_without_a_region_uses_the_table_as_one_of_its_own(name):
    own, real = (name.replace("${AWS::Region}", region) for region in (US, EU))
    denial = {"Effect": "Deny", "Principal": "*", "Action": "dynamodb:DeleteItem"}
    denial["Resource"] = {"Fn::Sub": "arn:aws:dynamodb:${AWS::Region}:${AWS::AccountId}:table/" + name}
    policy = {"PolicyDocument": {"Version": "2012-10-17", "Statement": [denial]}}
    recovery = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
    write("stack.json", template(TableName={"Fn::Sub": name}, ResourcePolicy=policy, **STREAM, **recovery))
    Path("s3/bucket").mkdir(parents=True)
    flags = "--s3", "s3", "--trigger", f"{own}=http://127.0.0.1:9/"
    with both(*PROJECT, *flags) as (server, home, db), client(server, US, "dynamodbstreams") as streams:
        assert len(server.view("triggers")["triggers"]) == 1
        assert "a client uses" not in server.complaints()
        put(home, "a", real)
        put(db, "b", IN_US + own)
        create(db, "other")
        writes = [{"Put": {"TableName": each, "Item": {"pk": {"S": "c"}}}} for each in (own, "other")]
        db.transact_write_items(TransactItems=writes)
        assert keys(db, own) == keys(home, real) == ["a", "b", "c"]
        assert (db.list_tables()["TableNames"], home.list_tables()["TableNames"]) == (["other", own], [real])
        assert list(db.batch_get_item(RequestItems={own: {"Keys": [{"pk": {"S": "a"}}]}})["Responses"]) == [
            own
        ]
        assert server.complaints().count(f"reaches table {real} in {EU}") == 1

        table = db.describe_table(TableName=own)["Table"]
        assert (table["TableName"], table["TableArn"]) == (own, IN_US + own)
        db.tag_resource(ResourceArn=table["TableArn"], Tags=[{"Key": "team", "Value": "x"}])
        allowed = {"Effect": "Allow", "Action": "dynamodb:*", "Resource": IN_US + own}
        issued = server.change("credentials", policy={"Version": "2012-10-17", "Statement": [allowed]})
        with client(server, US, key=issued["AccessKeyId"], secret=issued["SecretAccessKey"]) as role:
            assert keys(role, own) == ["a", "b", "c"]
            with pytest.raises(ClientError, match="explicit deny"):
                role.delete_item(TableName=own, Key={"pk": {"S": "a"}})

        arn = table["LatestStreamArn"]
        assert [each["StreamArn"] for each in streams.list_streams(TableName=own)["Streams"]] == [arn]
        [shard] = streams.describe_stream(StreamArn=arn)["StreamDescription"]["Shards"]
        start = streams.get_shard_iterator(
            StreamArn=arn, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON"
        )
        page = streams.get_records(ShardIterator=start["ShardIterator"])
        assert [each["awsRegion"] for each in page["Records"]] == [US] * 3
        assert streams.get_records(ShardIterator=page["NextShardIterator"])["Records"] == []

        backup = db.create_backup(TableName=own, BackupName="nightly")["BackupDetails"]["BackupArn"]
        assert [each["BackupArn"] for each in db.list_backups(TableName=own)["BackupSummaries"]] == [backup]
        db.restore_table_from_backup(TargetTableName="restored", BackupArn=backup)
        db.restore_table_to_point_in_time(
            SourceTableName=own, TargetTableName="past", UseLatestRestorableTime=True
        )
        assert keys(db, "restored") == keys(db, "past") == ["a", "b", "c"]
        export = db.export_table_to_point_in_time(TableArn=IN_US + own, S3Bucket="bucket")[
            "ExportDescription"
        ]
        assert db.describe_export(ExportArn=export["ExportArn"])["ExportDescription"]["ItemCount"] == 3
        assert len(db.list_exports(TableArn=IN_US + own)["ExportSummaries"]) == 1

        with client(server, US, key="123456789012") as stranger:
            assert stranger.list_tables()["TableNames"] == []


def test_snapshots_resets_and_sandboxes_follow_the_alias():
    Path("tab.csv").write_text("pk\nseed\n")
    with both("--init", "stack.json", "--init", "tab.csv", "--processes") as (server, home, db):
        for region in US, "ap-south-1":
            box = server.change("sandboxes", region=region)
            signer = {"key": box["AccessKeyId"], "secret": box["SecretAccessKey"]}
            with client(server, region, **signer) as near, client(server, EU, **signer) as far:
                assert near.list_tables()["TableNames"] == ["tab"]
                put(near, "boxed", IN_US + "tab")
                assert keys(near) == keys(far) == ["boxed", "seed"]
                server.change(f"sandboxes/{box['id']}/reset")
                assert keys(near) == ["seed"]

        snapshot = server.change("snapshot", region=US)["id"]
        put(db, "later")
        server.change("reset", region=US)
        assert (db.list_tables()["TableNames"], keys(home)) == ([], ["later", "seed"])
        server.change("restore", id=snapshot)
        assert keys(db) == keys(home) == ["seed"]

        assert "trinamo reset --init" in run_in_process("reset", "--endpoint", server.url).stderr
        assert home.list_tables()["TableNames"] == []
        for _ in range(2):
            ended = run_in_process("reset", "--init", "--endpoint", server.url)
            assert (ended.status, ended.stderr, keys(db)) == (0, "", ["seed"])
            put(home, "gone")


def test_a_directory_keeps_its_region_and_its_aliases(monkeypatch):
    monkeypatch.delenv("AWS_REGION")
    Path("config").write_text(f"[default]\nregion = {EU}\n")
    with both(*PROJECT, *DATA) as (server, _, db):
        assert f"the Region is {EU}, from the profile default" in server.complaints()
        put(db, "a")
    Path("config").write_text("[default]\nregion = sa-east-1\n")
    with both(*PROJECT, *DATA) as (server, home, db):
        assert f"the Region is {EU}, from the data directory" in server.complaints()
        assert keys(db) == keys(home) == ["a"]
    for flags in DATA, (*PROJECT, *DATA, "--region", US), (*PROJECT, *DATA, "--region", "ap-south-1"):
        with both(*flags) as (server, _, db):
            assert keys(db) == ["a"]
    recorded = json.loads(Path("data/trinamo-project.json").read_text())
    assert recorded["region"] == "ap-south-1"


def test_a_table_that_the_directory_has_in_us_east_1_stays_separate(monkeypatch):
    monkeypatch.delenv("AWS_REGION")
    with both(*PROJECT, *DATA) as (_, _, db):
        put(db, "old")
    Path("data/trinamo-project.json").unlink()  # as in a directory of 0.6.0
    flags = *PROJECT, *DATA, "--region", EU, "--trigger", "tab=http://127.0.0.1:9/"
    with both(*flags) as (server, home, db):
        assert len(server.view("triggers")["triggers"]) == 2
        put(home, "new")
        assert "is separate" not in server.complaints()
        assert (keys(db), keys(home)) == (["old"], ["new"])
        db.delete_table(TableName="tab")
        assert "tab" not in db.list_tables()["TableNames"]
        assert server.complaints().count(f"is separate from the project's table in {EU}") == 1
    with both(*flags) as (server, _, db):
        assert keys(db) == ["new"]
        assert "no longer declared" not in server.complaints()


def test_clients_of_another_region_or_service_get_one_line():
    with serving(*PROJECT) as server, client(server, "localhost") as db:
        for _ in range(2):
            assert db.list_tables()["TableNames"] == []
            for service, operation in ("sts", "get_caller_identity"), ("sqs", "list_queues"):
                with client(server, EU, service) as other, pytest.raises(ClientError):
                    getattr(other, operation)()
        urllib.request.urlopen(server.url, timeout=10).close()
        local, sts, sqs = server.complaints().splitlines()[2:]
        assert f"Region localhost, which does not have the tables in {EU}" in local
        assert "for sts" in sts
        assert "for sqs" in sqs
        assert "AWS_ENDPOINT_URL_DYNAMODB" in sqs


@pytest.mark.parametrize("name", ["tab", "tab-${AWS::Region}"])
def test_a_deletion_through_an_alias_is_refused_with_the_tables_own_region(name):
    own, real = (name.replace("${AWS::Region}", region) for region in (US, EU))
    write("stack.json", template(TableName={"Fn::Sub": name}))
    with both(*PROJECT) as (_, home, db):
        put(home, "work", real)
        for table in own, IN_US + own:
            with pytest.raises(ClientError, match=f"ValidationException.*table {real} in {EU}"):
                db.delete_table(TableName=table)
        assert keys(home, real) == ["work"]


CLEAN_UP = f"""
import boto3, json
db = boto3.client("dynamodb", "{US}")
db.delete_table(TableName="tab")
db.create_table(**json.load(open("stack.json"))["Resources"]["Tab"]["Properties"])
print("tables:", db.list_tables()["TableNames"])
"""


@pytest.mark.parametrize(("flags", "printed"), [((), "tables: ['tab']"), (DATA, "is only an alias")])
def test_it_works_in_a_cluster_that_ends_with_its_tests(flags, printed):
    write("stack.json", template())
    words = command("run", *PROJECT, *flags, "--", sys.executable, "-c", CLEAN_UP)
    ended = warm.run(words, capture_output=True, text=True)
    assert printed in ended.stdout + ended.stderr, ended.stderr


def test_the_log_names_the_source_of_a_replica():
    write("stack.json", template(StreamSpecification={"StreamViewType": "NEW_AND_OLD_IMAGES"}))
    with both(*PROJECT) as (server, _, db):
        db.update_table(TableName="tab", ReplicaUpdates=[{"Create": {"RegionName": "us-west-2"}}])
        assert "start with --region us-east-1" in server.complaints()


def test_an_alias_with_another_name_survives_the_deletion_of_its_table():
    own, real = f"tab-{US}", f"tab-{EU}"
    write("stack.json", template(TableName={"Fn::Sub": "tab-${AWS::Region}"}))
    Path("s3/bucket").mkdir(parents=True)
    Path("s3/bucket/rows.csv").write_text("pk\nimported\n")
    with both(*PROJECT, "--s3", "s3") as (_, home, db):
        put(db, "saved", own)
        backup = db.create_backup(TableName=own, BackupName="nightly")["BackupDetails"]["BackupArn"]
        home.delete_table(TableName=real)
        create(db, own)
        put(db, "new", own)
        assert keys(db, own) == keys(home, real) == ["new"]

        home.delete_table(TableName=real)
        restored = db.restore_table_from_backup(TargetTableName=own, BackupArn=backup)
        assert restored["TableDescription"]["TableArn"] == IN_US + own
        assert keys(db, own) == keys(home, real) == ["saved"]

        home.delete_table(TableName=real)
        job = db.import_table(
            S3BucketSource={"S3Bucket": "bucket"},
            InputFormat="CSV",
            TableCreationParameters=template(TableName=own)["Resources"]["Tab"]["Properties"],
        )
        db.describe_import(ImportArn=job["ImportTableDescription"]["ImportArn"])
        assert keys(db, own) == keys(home, real) == ["imported"]
        assert (db.list_tables()["TableNames"], home.list_tables()["TableNames"]) == ([own], [real])


def test_settings_are_listed_under_the_name_of_the_alias():
    own = f"tab-{US}"
    write("stack.json", template(TableName={"Fn::Sub": "tab-${AWS::Region}"}))
    with both(*PROJECT) as (server, _, db), client(server, US, "application-autoscaling") as scaling:
        changed = db.update_contributor_insights(TableName=own, ContributorInsightsAction="ENABLE")
        [listed] = db.list_contributor_insights()["ContributorInsightsSummaries"]
        described = db.describe_contributor_insights(TableName=own)
        assert [each["TableName"] for each in (changed, listed, described)] == [own] * 3

        units = {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5}
        db.update_table(TableName=own, BillingMode="PROVISIONED", ProvisionedThroughput=units)
        target = {"ServiceNamespace": "dynamodb", "ScalableDimension": "dynamodb:table:ReadCapacityUnits"}
        scaling.register_scalable_target(**target, ResourceId=f"table/{own}", MinCapacity=1, MaxCapacity=9)
        found = scaling.describe_scalable_targets(**target, ResourceIds=[f"table/{own}"])
        assert [each["ResourceId"] for each in found["ScalableTargets"]] == [f"table/{own}"]


def test_a_replica_in_us_east_1_takes_the_place_of_the_alias():
    write("stack.json", template())
    with both(*PROJECT) as (_, home, db):
        put(home, "a")
        home.update_table(TableName="tab", ReplicaUpdates=[{"Create": {"RegionName": US}}])
        replicas = db.describe_table(TableName="tab")["Table"]["Replicas"]
        assert ([each["RegionName"] for each in replicas], keys(db)) == ([EU], ["a"])
        stream = db.describe_table(TableName="tab")["Table"]["LatestStreamArn"]
        assert stream.startswith(IN_US)


@pytest.mark.parametrize("override", [{}, {"TableClassOverride": "STANDARD_INFREQUENT_ACCESS"}])
def test_a_client_of_the_alias_can_ask_for_a_replica_in_the_region_of_the_table(override):
    write("stack.json", template())
    with both(*PROJECT) as (_, home, db):
        put(db, "a")
        response = db.update_table(
            TableName="tab", ReplicaUpdates=[{"Create": {"RegionName": EU} | override}]
        )
        table = response["TableDescription"]
        assert (table["TableArn"], table["TableStatus"]) == (IN_US + "tab", "UPDATING")
        [replica] = db.describe_table(TableName="tab")["Table"]["Replicas"]
        assert (replica["RegionName"], replica["ReplicaStatus"]) == (EU, "ACTIVE")
        assert replica.get("ReplicaTableClassSummary", {}).get("TableClass") == override.get(
            "TableClassOverride"
        )
        put(db, "b")
        assert keys(db) == keys(home) == ["a", "b"]


def test_the_usage_of_an_alias_is_that_of_its_table():
    write("stack.json", template(TableName={"Fn::Sub": "tab-${AWS::Region}"}))
    with both(*PROJECT) as (server, _, db):
        put(db, "a", f"tab-{US}")
        whole = server.view("usage")["tables"]
        assert len(whole) == 1
        for query in f"region={US}", f"table=tab-{US}", f"region={EU}":
            assert [each["table"] for each in server.view(f"usage?{query}")["tables"]] == [f"tab-{EU}"], query
        assert server.view(f"usage?region={US}&table=other")["tables"] == []


def test_only_the_account_of_init_may_reset_to_the_start(monkeypatch):
    accounts = "000000000000", "111111111111"
    profile = "[p{0}]\naws_access_key_id = {0}\naws_secret_access_key = any\n"
    Path("keys").write_text("".join(map(profile.format, accounts)))
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "any")
    with serving(*PROJECT, "--auth", "keys") as server:
        for account, status, tables in zip(accounts[::-1], (1, 0), (["own"], ["tab"]), strict=True):
            monkeypatch.setenv("AWS_ACCESS_KEY_ID", account)
            with client(server, US, key=account) as db:
                create(db, "own")
                ended = run_in_process("reset", "--init", "--endpoint", server.url)
                assert (ended.status, db.list_tables()["TableNames"]) == (status, tables), ended.stderr
