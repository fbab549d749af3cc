"""The buckets of clusters in tests."""

import socket

import pytest

from dynamodb.support.jobs import import_request, item, json_lines
from testing.fresh_project import pytest_run, write
from trinamo.s3.store import Bucket, StoreFailed
from trinamo.testing import cluster_in_thread
from trinamo.testing.clusters.moto_s3 import MotoStore


def imported(cluster):
    arn = cluster.request("ImportTable", import_request())["ImportTableDescription"]["ImportArn"]
    return cluster.request("DescribeImport", {"ImportArn": arn})["ImportTableDescription"]


def test_a_cluster_has_the_buckets_of_a_directory(tmp_path):
    (tmp_path / "bucket").mkdir()
    (tmp_path / "bucket/items").write_bytes(json_lines([item(1)]))
    with cluster_in_thread(nodes=1, s3=tmp_path) as cluster:
        assert imported(cluster)["ImportedItemCount"] == 1
    with pytest.raises(ValueError, match="no such directory"), cluster_in_thread(s3=tmp_path / "missing"):
        pass


def test_without_buckets_the_failure_says_how_to_get_them():
    with cluster_in_thread(nodes=1) as cluster:
        assert "mock_aws, or set the dynamodb_s3 setting" in imported(cluster)["FailureMessage"]


@pytest.mark.slow
async def test_a_request_that_moto_passes_on_reaches_no_network(monkeypatch):
    from moto import mock_aws

    def refuse(*arguments, **_):
        pytest.fail(f"the network was used: {arguments}")

    monkeypatch.setattr(socket, "getaddrinfo", refuse)
    monkeypatch.setattr(socket.socket, "connect", refuse)
    with (
        mock_aws(config={"core": {"passthrough": {"services": ["s3"]}}}),
        pytest.raises(StoreFailed, match="S3 is not configured"),
    ):
        await MotoStore().put(Bucket("bucket"), "key", b"")


@pytest.mark.slow
def test_the_setting_names_a_directory_of_the_project(tmp_path):
    test = f"""
def test_import(dynamodb_cluster):
    dynamodb_cluster.request("ImportTable", {import_request()!r})
    [listed] = dynamodb_cluster.request("ListImports", {{}})["ImportSummaryList"]
    assert listed["ImportStatus"] == "COMPLETED"
"""
    write(tmp_path, {"pytest.ini": "[pytest]\ndynamodb_s3 = buckets", "test_it.py": test})
    assert "there is no such directory" in pytest_run(tmp_path).partition("dynamodb_s3")[2]
    (tmp_path / "buckets/bucket").mkdir(parents=True)
    assert "1 passed" in pytest_run(tmp_path)
