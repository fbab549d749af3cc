"""`regions=True` keeps Regions apart, while all accounts still have the same tables."""

import boto3
import pytest

from templates.declaring import KEYED
from trinamo.testing import cluster, cluster_in_thread, mock_dynamodb
from trinamo.testing.clusters.running import RunningCluster

US, EU = "us-east-1", "eu-west-1"
BOOKS = {"TableName": "books", **KEYED}
ADD = {"TableName": "books", "ReplicaUpdates": [{"Create": {"RegionName": EU}}]}


def book(title):
    return {"isbn": {"S": "1"}, "title": {"S": title}}


def test_regions_are_apart_whatever_the_account_and_lost_writes_are_listed(tmp_path, monkeypatch):
    for name in ("AWS_REGION", "AWS_DEFAULT_REGION"):
        monkeypatch.delenv(name, raising=False)
    (tmp_path / "config").write_text("[default]\nregion = ap-south-1\n")
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
    with cluster_in_thread(nodes=1, shared=True, regions=True, account="111111111111") as running:
        running.load(BOOKS)
        keys = {"aws_access_key_id": "222222222222", "aws_secret_access_key": "any"}
        session = boto3.Session(**keys)
        own, us, eu = (session.client("dynamodb", each, endpoint_url=running.url) for each in (None, US, EU))
        assert [each.list_tables()["TableNames"] for each in (own, us, eu)] == [["books"], ["books"], []]
        with pytest.raises(ValueError, match="there is no global table books"):
            running.lost_writes("books")

        us.update_table(**ADD)
        arn = running.request("DescribeTable", {"TableName": "books"}, region=EU)["Table"]["TableArn"]
        assert arn == "arn:aws:dynamodb:eu-west-1:111111111111:table/books"
        with running.usage() as used:
            us.put_item(TableName="books", Item=book("draft"))
        assert (used.write_units, used.replicated_write_units) == (1, 1)

        running.faults.partition_regions(US, EU)
        us.put_item(TableName="books", Item=book("first"))
        eu.put_item(TableName="books", Item=book("second"))
        running.faults.clear()
        [write] = running.lost_writes("books")
        assert (write["lost"]["item"], write["won"]["region"]) == (book("first"), EU)
        assert RunningCluster(running.url, None, US).lost_writes("books") == [write]


async def test_shared_tables_cannot_pass_a_test_for_lost_writes(autojump_clock):
    async with cluster(nodes=1, shared=True) as running:
        await running.load(BOOKS)
        await running.request("UpdateTable", ADD)
        with pytest.raises(ValueError, match="see regions=True"):
            await running.lost_writes("books")


def test_regions_is_true_or_false():
    with pytest.raises(
        ValueError, match=r"regions of mock_dynamodb must be True or False, not \['eu-west-1'\]"
    ):
        mock_dynamodb(regions=[EU])
