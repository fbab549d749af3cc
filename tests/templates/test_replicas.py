"""Templates give global tables with real replicas."""

import pytest

from templates.declaring import KEYED, Project, resource
from trinamo.cli.serve.initial import read_init
from trinamo.model.requests.errors import ApiError
from trinamo.server.init.loader import InitialLoader
from trinamo.server.triggers.triggers import TriggerSpec
from trinamo.templates import Given
from trinamo.templates.initial_data import read_initial
from trinamo.testing import cluster
from trinamo.triggers import mapping_of

US, EU, AP = "us-east-1", "eu-west-1", "ap-south-1"
ITEM = {"isbn": {"S": "1"}}
ITEMS = {"tables": [], "items": {"books": [ITEM]}}
INDEX = {"IndexName": "again", "KeySchema": KEYED["KeySchema"], "Projection": {"ProjectionType": "ALL"}}


@pytest.fixture(autouse=True)
def _no_region(monkeypatch):
    for name in ("AWS_REGION", "AWS_DEFAULT_REGION"):
        monkeypatch.delenv(name, raising=False)


@pytest.fixture
async def running():
    async with cluster(nodes=1) as running:
        yield running


def template(*replicas, **properties):
    listed = [{"Region": each} if isinstance(each, str) else each for each in replicas]
    books = resource("books", Replicas=listed, **properties)
    return {"Resources": {"Books": {**books, "Type": "AWS::DynamoDB::GlobalTable"}}}


async def ask(running, region, operation, **parameters):
    return await running.request(operation, {"TableName": "books", **parameters}, region=region)


async def described(running, region):
    return (await ask(running, region, "DescribeTable"))["Table"]


async def replicas(running, region):
    return [each["RegionName"] for each in (await described(running, region)).get("Replicas", ())]


async def own_settings(running, region):
    table = await described(running, region)
    tags = await running.request("ListTagsOfResource", {"ResourceArn": table["TableArn"]}, region=region)
    backups = (await ask(running, region, "DescribeContinuousBackups"))["ContinuousBackupsDescription"]
    return (
        [tag["Value"] for tag in tags["Tags"]],
        table["DeletionProtectionEnabled"],
        backups["PointInTimeRecoveryDescription"]["PointInTimeRecoveryStatus"],
        table.get("TableClassSummary", {}).get("TableClass", "STANDARD"),
    )


async def test_each_replica_has_the_items_and_its_own_settings(running, capsys, autojump_clock):
    first = {
        "Region": US,
        "Tags": [{"Key": "site", "Value": "us"}],
        "TableClass": "STANDARD_INFREQUENT_ACCESS",
        "ReadOnDemandThroughputSettings": {"MaxReadRequestUnits": 50},
        "SSESpecification": {"KMSMasterKeyId": "of-us"},
    }
    second = {
        "Region": EU,
        "Tags": [{"Key": "site", "Value": "eu"}],
        "DeletionProtectionEnabled": "true",
        "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True},
        "SSESpecification": {"KMSMasterKeyId": "of-eu"},
        "GlobalSecondaryIndexes": [
            {
                "IndexName": "again",
                "ReadOnDemandThroughputSettings": {"MaxReadRequestUnits": "7"},
                "ContributorInsightsSpecification": {"Enabled": True},
            }
        ],
    }
    declared = template(
        second,
        first,
        GlobalSecondaryIndexes=[INDEX],
        SSESpecification={"SSEEnabled": True, "SSEType": "KMS"},
        WriteOnDemandThroughputSettings={"MaxWriteRequestUnits": 9},
        TimeToLiveSpecification={"Enabled": True, "AttributeName": "until"},
    )
    await running.load(declared, ITEMS)
    assert capsys.readouterr().err == ""
    assert await own_settings(running, US) == (["us"], False, "DISABLED", "STANDARD_INFREQUENT_ACCESS")
    assert await own_settings(running, EU) == (["eu"], True, "ENABLED", "STANDARD")
    us, eu = await described(running, US), await described(running, EU)
    assert us["OnDemandThroughput"] == {"MaxReadRequestUnits": 50, "MaxWriteRequestUnits": 9}
    assert eu["OnDemandThroughput"].get("MaxReadRequestUnits", -1) == -1
    assert eu["GlobalSecondaryIndexes"][0]["OnDemandThroughput"]["MaxReadRequestUnits"] == 7
    assert [each["SSEDescription"]["KMSMasterKeyArn"][-5:] for each in (us, eu)] == ["of-us", "of-eu"]
    insights = await ask(running, EU, "DescribeContributorInsights", IndexName="again")
    assert insights["ContributorInsightsStatus"] == "ENABLED"
    assert (await ask(running, EU, "DescribeTimeToLive"))["TimeToLiveDescription"]["AttributeName"] == "until"
    assert (await ask(running, EU, "Scan"))["Items"] == [ITEM]

    await ask(running, EU, "DeleteItem", Key=ITEM)
    await running.load(declared, ITEMS)
    assert (await ask(running, US, "Scan"))["Items"] == []
    assert "table books already exists, so the items" in capsys.readouterr().err


def scaled(kind, minimum):
    tracking = {"TargetTrackingScalingPolicyConfiguration": {"TargetValue": "70"}}
    settings = {f"{kind}CapacityAutoScalingSettings": {"MinCapacity": minimum, "MaxCapacity": 90, **tracking}}
    return {f"{kind}ProvisionedThroughputSettings": settings}


@pytest.mark.slow
async def test_a_provisioned_table_scales_its_writes_everywhere_and_its_reads_by_region(
    running, capsys, autojump_clock
):
    fixed = {"ReadProvisionedThroughputSettings": {"ReadCapacityUnits": 3}}
    reads = {US: scaled("Read", 10), EU: scaled("Read", "20"), AP: fixed}
    listed = [
        {"Region": region, **each, "GlobalSecondaryIndexes": [{"IndexName": "again", **each}]}
        for region, each in reads.items()
    ]
    writes = scaled("Write", 5)
    await running.load(
        template(*listed, BillingMode="PROVISIONED", GlobalSecondaryIndexes=[INDEX | writes], **writes)
    )
    assert capsys.readouterr().err == ""
    for region, read in (US, 10), (EU, 20), (AP, 3):
        table = await described(running, region)
        for each in table, *table["GlobalSecondaryIndexes"]:
            units = each["ProvisionedThroughput"]
            assert (units["ReadCapacityUnits"], units["WriteCapacityUnits"]) == (read, 5)
    scaling = (await ask(running, US, "DescribeTableReplicaAutoScaling"))["TableAutoScalingDescription"]
    assert [
        each["ReplicaProvisionedReadCapacityAutoScalingSettings"].get("MinimumUnits")
        for each in scaling["Replicas"]
    ] == [10, 20, None]


async def test_what_aws_would_refuse_is_left_out_with_a_line(running, capsys, autojump_clock):
    await running.load(template(US, "moon-1", EU), ITEMS)
    region = capsys.readouterr().err.splitlines()[-1]
    assert "Region moon-1 is not supported" in region
    assert region.endswith("table books gets no replica in moon-1")
    assert await replicas(running, US) == [EU]


@pytest.mark.slow
async def test_the_default_region_gets_a_separate_table_only_if_it_has_no_replica(
    running, capsys, autojump_clock
):
    await running.load(template(EU, AP), ITEMS)
    assert "has no replica in us-east-1, but is created there too" in capsys.readouterr().err
    assert [await replicas(running, each) for each in (US, EU, AP)] == [[], [AP], [EU]]
    for others, regions in ([US], [EU]), ([AP], [EU, None]):
        tables = read_initial([template(EU, *others)], Given({}, {"AWS_REGION": EU})).tables
        assert [table.region for table in tables] == regions
        assert [table.replicas.regions for table in tables] == [others, []][: len(regions)]


async def test_the_region_of_a_server_may_be_that_of_a_replica(running, autojump_clock):
    served = running._cluster
    tables = read_initial([template(US, EU)], Given({})).tables
    assert await InitialLoader(served.handle, served.clock, EU).load(tables) == [
        "created table books in us-east-1, and a replica in eu-west-1"
    ]


async def test_another_endpoint_gets_no_replicas(running, capsys, autojump_clock):
    served = running._cluster
    tables = read_initial([template(US, EU)], Given({})).tables
    await InitialLoader(served.handle, served.clock, US, is_remote=True).load(tables)
    assert capsys.readouterr().err.endswith("table books gets no replica in eu-west-1\n")
    assert await replicas(running, US) == []


def test_a_trigger_gets_each_write_of_a_global_table_once(tmp_path, monkeypatch):
    monkeypatch.setenv("AWS_REGION", EU)
    project = Project(tmp_path, {"t.json": template(EU, US)})
    spec = TriggerSpec("books", "http://127.0.0.1:1/", mapping_of())
    assert read_init([project.main], (), (), [spec], shared=False)[1] == [spec]


async def test_shared_tables_describe_their_replicas_and_keep_their_own_settings(autojump_clock, capsys):
    async with cluster(nodes=1, shared=True) as running:
        declared = template(EU, {"Region": US, "DeletionProtectionEnabled": True})
        await running.load(declared, ITEMS, parameters={"AWS::Region": EU})
        assert (await replicas(running, EU), await replicas(running, US)) == ([US], [EU])
        assert (await ask(running, AP, "Scan"))["Items"] == [ITEM]
        await ask(running, US, "DeleteTable")
        assert capsys.readouterr().err == ""

        await running.load(template(US, "us-east-2", "us-west-2", MultiRegionConsistency="STRONG"))
        assert "the strongly consistent replicas of table books are left out" in capsys.readouterr().err
        put = {"Put": {"TableName": "books", "Item": ITEM}}
        await running.request("TransactWriteItems", {"TransactItems": [put]})


@pytest.mark.slow
@pytest.mark.parametrize("tool", ["cloudformation", "terraform"])
@pytest.mark.parametrize("witnesses", [[], ["us-west-2"]])
async def test_a_strong_table_gets_its_regions_first_and_then_its_items(
    running, tmp_path, tool, witnesses, autojump_clock
):
    others = [each for each in ("us-east-2", "us-west-2") if each not in witnesses]
    listed = [{"Region": each} for each in witnesses]
    declared = template(US, *others, MultiRegionConsistency="STRONG", GlobalTableWitnesses=listed)
    if tool == "terraform":
        blocks = [f'replica {{\nregion_name = "{each}"\nconsistency_mode = "STRONG"\n}}' for each in others]
        blocks += [f'global_table_witness {{ region_name = "{each}" }}' for each in witnesses]
        lines = ['resource "aws_dynamodb_table" "books" {', 'name = "books"', "KEYS", *blocks, "}"]
        declared = Project(tmp_path, {"main.tf": "\n".join(lines)}).main
    await running.load(declared, ITEMS)
    table = await described(running, US)
    assert (table["MultiRegionConsistency"], await replicas(running, US)) == ("STRONG", others)
    assert [each["RegionName"] for each in table.get("GlobalTableWitnesses", ())] == witnesses
    assert (await ask(running, others[0], "Scan"))["Items"] == [ITEM]


async def test_the_custom_resource_of_cdk_adds_a_replica_unless_its_condition_is_false(
    running, capsys, autojump_clock
):
    def replica(region, condition):
        properties = {
            "ServiceToken": {"Fn::ImportValue": "x"},
            "TableName": {"Ref": "Books"},
            "Region": region,
        }
        return {"Type": "Custom::DynamoDBReplica", "Properties": properties, "Condition": condition}

    await running.load(
        {
            "Conditions": {"Yes": {"Fn::Equals": [1, 1]}, "No": {"Fn::Equals": [1, 2]}},
            "Resources": {"A": replica(EU, "Yes"), "B": replica(AP, "No"), "Books": resource("books")},
        }
    )
    assert (await replicas(running, US), capsys.readouterr().err) == ([EU], "")


TERRAFORM = """
    provider "aws" { region = "eu-west-1" }
    provider "aws" {
      alias = "india"
      region = "ap-south-1"
    }
    resource "aws_dynamodb_table" "books" {
      name = "books"
      KEYS
      tags = { team = "shop" }
      dynamic "replica" {
        for_each = ["us-east-1"]
        content {
          region_name = replica.value
          propagate_tags = true
          point_in_time_recovery = true
        }
      }
    }
    resource "aws_dynamodb_table_replica" "india" {
      provider = aws.india
      global_table_arn = aws_dynamodb_table.books.arn
      table_class_override = "STANDARD_INFREQUENT_ACCESS"
      deletion_protection_enabled = true
      tags = { team = "india" }
    }
    """


@pytest.mark.slow
async def test_terraform_has_replicas_as_blocks_and_as_resources(running, tmp_path, capsys, autojump_clock):
    await running.load(Project(tmp_path, {"main.tf": TERRAFORM}).main, ITEMS)
    assert (await replicas(running, EU), capsys.readouterr().err) == ([US, AP], "")
    assert await own_settings(running, US) == (["shop"], False, "ENABLED", "STANDARD")
    assert await own_settings(running, AP) == (["india"], True, "DISABLED", "STANDARD_INFREQUENT_ACCESS")
    assert (await ask(running, AP, "Scan"))["Items"] == [ITEM]
    with pytest.raises(ApiError, match="source region"):
        await ask(running, EU, "DeleteTable")


def test_a_state_names_a_replica_twice_and_a_plan_may_not_know_its_table(tmp_path):
    arn = "arn:aws:dynamodb:{}:111111111111:table/books".format
    table = {"name": "books", "hash_key": "isbn", "attribute": [{"name": "isbn", "type": "S"}]}
    table |= {"arn": arn(US), "replica": [{"region_name": EU, "kms_key_arn": ""}]}
    replica = {"arn": arn(EU), "global_table_arn": arn(US), "table_class_override": "STANDARD"}
    resources = [("aws_dynamodb_table_replica", replica), ("aws_dynamodb_table", table)]
    resources.append(("aws_dynamodb_table_replica", {"region": AP}))
    listed = [{"type": kind, "instances": [{"attributes": values}]} for kind, values in resources]
    initial = Project(tmp_path, {"terraform.tfstate": {"version": 4, "resources": listed}}).read()
    [only] = initial.tables[0].replicas.others
    assert only.action == {"RegionName": EU, "TableClassOverride": "STANDARD"}
    [note] = initial.notes
    assert "global_table_arn is not the ARN of a table" in note
