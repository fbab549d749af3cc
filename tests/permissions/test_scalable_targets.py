"""The actions of Application Auto Scaling are authorized on the scalable target that they change."""

import pytest

from dynamodb.facts import fact
from permissions.requests import ACCOUNT, DENIED, DOCS, allow, code, deny, policy, signed

SCALING = "application-autoscaling:"
TARGETS = f"arn:aws:application-autoscaling:us-east-1:{ACCOUNT}:scalable-target/*"
READS, WRITES = (
    {
        "ServiceNamespace": "dynamodb",
        "ResourceId": "table/scaled",
        "ScalableDimension": f"dynamodb:table:{kind}CapacityUnits",
    }
    for kind in ("Read", "Write")
)
LIMITS = {"MinCapacity": 1, "MaxCapacity": 8}


@pytest.fixture
def arn(cluster):
    """That of the target for reads, which has a tag."""
    table = {"TableName": "scaled", "KeySchema": DOCS["KeySchema"]}
    table["AttributeDefinitions"] = DOCS["AttributeDefinitions"][:2]
    table["ProvisionedThroughput"] = {"ReadCapacityUnits": 2, "WriteCapacityUnits": 2}
    cluster.request("CreateTable", table)
    request = READS | LIMITS | {"Tags": {"team": "red"}}
    return cluster.request(SCALING + "RegisterScalableTarget", request)["ScalableTargetARN"]


def scaling(statement, resource, **more):
    return statement(resource=resource, **more) | {"Action": SCALING + "*"}


def codes(cluster, statements, *requests):
    client = signed(cluster, cluster.credentials(policy(*statements))["AccessKeyId"])
    return [code(client, SCALING + operation, parameters) for operation, parameters in requests]


@fact("access.78")
def test_a_policy_for_one_target_or_for_all_holds(cluster, arn):
    requests = [
        ("RegisterScalableTarget", READS | LIMITS),
        ("ListTagsForResource", {"ResourceARN": arn}),
        ("RegisterScalableTarget", WRITES | LIMITS),
        ("DescribeScalableTargets", {"ServiceNamespace": "dynamodb"}),
    ]
    assert codes(cluster, [scaling(allow, arn)], *requests) == ["", "", DENIED, DENIED]
    assert codes(cluster, [scaling(allow, "*"), scaling(deny, arn)], *requests) == [DENIED, DENIED, "", ""]
    assert codes(cluster, [scaling(allow, TARGETS)], *requests) == ["", "", "", DENIED]
    malformed = ("DeregisterScalableTarget", READS | {"ResourceId": 7}), ("TagResource", {})
    assert codes(cluster, [scaling(allow, TARGETS)], *malformed) == [
        "SerializationException",
        "ValidationException",
    ]


@fact("access.78")
def test_conditions_see_the_tags_and_the_dimension_of_a_target(cluster, arn):
    def under(key, value, *requests):
        return codes(cluster, [scaling(allow, "*", Condition={"StringEquals": {key: value}})], *requests)

    both = [("RegisterScalableTarget", each | LIMITS) for each in (READS, WRITES)]
    assert under("aws:ResourceTag/team", "red", *both) == ["", DENIED]
    assert under(SCALING + "scalable-dimension", WRITES["ScalableDimension"], *both) == [DENIED, ""]
    tagging = [("TagResource", {"ResourceARN": arn, "Tags": {"team": each}}) for each in ("blue", "green")]
    assert under("aws:RequestTag/team", "blue", *tagging) == ["", DENIED]


def test_the_least_policy_names_all_targets_since_their_ids_change(cluster, arn):
    client = signed(cluster, "test")
    client.request(SCALING + "ListTagsForResource", {"ResourceARN": arn})
    [statement] = cluster.least_policy()["Statement"]
    assert TARGETS in str(statement["Resource"])
