"""What a test run needs of the control API to leave a running server as it was; and the account of a shared cluster."""

import json

import pytest

from trinamo.testing import cluster_in_thread


def table(name):
    return {
        "TableName": name,
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
        "BillingMode": "PAY_PER_REQUEST",
    }


def test_a_reset_can_return_to_a_snapshot_and_removes_nothing_if_that_is_gone():
    with cluster_in_thread() as cluster:

        def control(method, name, **body):
            headers = {"Content-Type": "application/json"}
            return cluster.send(method, f"/_trinamo/{name}", headers, json.dumps(body).encode()).status

        cluster.load(table("before"))
        snapshot = cluster.snapshot()
        for _ in range(2):
            cluster.load(table("after"))
            cluster.clock.advance("1d")
            assert control("POST", "reset", snapshot=snapshot) == 200
            assert cluster.request("ListTables", {})["TableNames"] == ["before"]
            assert cluster.clock.advance(0) == 0
        assert control("DELETE", f"snapshot/{snapshot}") == 200
        assert control("POST", "reset", snapshot=snapshot) == 400
        assert cluster.request("ListTables", {})["TableNames"] == ["before"]


@pytest.mark.slow
def test_a_shared_cluster_has_the_given_account_in_its_arns():
    with cluster_in_thread(shared=True, account="123456789012") as cluster:
        streamed = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
        created = cluster.request("CreateTable", table("notes") | streamed)["TableDescription"]
        assert created["TableArn"] == "arn:aws:dynamodb:us-east-1:123456789012:table/notes"
        assert cluster.request("DescribeStream", {"StreamArn": created["LatestStreamArn"]})
    with pytest.raises(ValueError, match="account needs shared"), cluster_in_thread(account="123456789012"):
        pass
