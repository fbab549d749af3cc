"""The plugin takes only those requests for Application Auto Scaling that no test can have relied on."""

import pytest

from testing.fresh_project import pytest_run, write

pytestmark = pytest.mark.slow

TESTS = """
import boto3
import pytest
from moto import mock_aws


class Sent(Exception):
    pass


def sent_to(client, namespace="dynamodb"):
    def stop(request, **_):  # so nothing is ever sent
        raise Sent(request.url)

    client.meta.events.register("before-send", stop)
    with pytest.raises(Sent) as sent:
        client.describe_scalable_targets(ServiceNamespace=namespace)
    return str(sent.value).rstrip("/")


def scaling(**more):
    keys = {"aws_access_key_id": "test", "aws_secret_access_key": "test"}
    return boto3.client("application-autoscaling", region_name="us-east-1", **keys, **more)


def test_the_cluster_gets_what_is_about_its_tables(dynamodb_url):
    assert sent_to(scaling()) == dynamodb_url
    assert sent_to(scaling(), "ecs").endswith(".amazonaws.com")
    assert sent_to(scaling(endpoint_url="http://localhost:4566")) == "http://localhost:4566"
    assert scaling().describe_scalable_targets(ServiceNamespace="dynamodb")["ScalableTargets"] == []


def test_moto_keeps_the_service(dynamodb_url):
    with mock_aws():
        assert sent_to(scaling()).endswith(".amazonaws.com")


def test_other_tests_are_not_routed():
    assert sent_to(scaling()).endswith(".amazonaws.com")
"""


def test_only_requests_about_dynamodb_that_would_reach_aws_are_routed(tmp_path):
    write(tmp_path, {"test_a.py": TESTS})
    assert "3 passed" in (printed := pytest_run(tmp_path)), printed
