"""The CreateTable requests that `--trinamo` corrects: the cluster rejects each, and accepts its correction."""

import copy

import pytest

from trinamo.model.requests.errors import ApiError
from trinamo.testing.moto.corrections import corrected

UNITS = {"ReadCapacityUnits": 3, "WriteCapacityUnits": 4}
ALL = {"ProjectionType": "ALL"}


def keys(*names):
    return [
        {"AttributeName": name, "KeyType": kind} for name, kind in zip(names, ("HASH", "RANGE"), strict=False)
    ]


def defined(**types):
    return [{"AttributeName": name, "AttributeType": kind} for name, kind in types.items()]


def index(**more):
    return [{"IndexName": "by-owner", "KeySchema": keys("owner"), "Projection": ALL, **more}]


def table(**more):
    whole = {
        "TableName": "pets",
        "KeySchema": keys("id", "born"),
        "AttributeDefinitions": defined(id="S", born="N", owner="S"),
        "BillingMode": "PAY_PER_REQUEST",
        "GlobalSecondaryIndexes": index(),
    }
    return {name: value for name, value in (whole | more).items() if value is not None}


def provisioned(**more):
    given = {"ProvisionedThroughput": UNITS, "GlobalSecondaryIndexes": index(ProvisionedThroughput=UNITS)}
    return table(**{"BillingMode": "PROVISIONED", **given, **more})


def projecting(**projection):
    return table(GlobalSecondaryIndexes=index(Projection=projection))


SIX = [index(IndexName=f"local{n}", KeySchema=keys("id", "owner"))[0] for n in range(6)]
LIMIT = {"MaxReadRequestUnits": 9}
CASES = {
    "Add ProvisionedThroughput": (provisioned(GlobalSecondaryIndexes=index()), provisioned()),
    "Remove ProvisionedThroughput": (
        table(GlobalSecondaryIndexes=index(ProvisionedThroughput=UNITS)),
        table(),
    ),
    "ReadCapacityUnits of the table": (
        provisioned(ProvisionedThroughput={"ReadCapacityUnits": None, "WriteCapacityUnits": "7"}),
        provisioned(ProvisionedThroughput={"ReadCapacityUnits": 100, "WriteCapacityUnits": 7}),
    ),
    "ReadCapacityUnits of by-owner": (
        provisioned(GlobalSecondaryIndexes=index(ProvisionedThroughput={"ReadCapacityUnits": 0})),
        provisioned(),
    ),
    "not ON_DEMAND": (provisioned(BillingMode="ON_DEMAND"), provisioned()),
    "Add NonKeyAttributes": (projecting(ProjectionType="INCLUDE"), projecting(ProjectionType="KEYS_ONLY")),
    "Remove NonKeyAttributes": (projecting(ProjectionType="ALL", NonKeyAttributes=["a"]), table()),
    "Set the ProjectionType": (projecting(), table()),
    "Remove tame": (table(AttributeDefinitions=defined(id="S", born="N", owner="S", tame="BOOL")), table()),
    "List id only once": (
        table(AttributeDefinitions=table()["AttributeDefinitions"] + defined(id="S")),
        table(),
    ),
    "as N, not Number": (table(AttributeDefinitions=defined(id="S", born="Number", owner="S")), table()),
    "without the index by-owner": (
        table(AttributeDefinitions=defined(id="S", born="N", owner="BOOL")),
        table(AttributeDefinitions=defined(id="S", born="N"), GlobalSecondaryIndexes=None),
    ),
    "S was used": (table(AttributeDefinitions=defined(id="HASH", born="N", owner="S")), table()),
    "by-owner only once": (table(GlobalSecondaryIndexes=index(KeySchema=keys("born")) + index()), table()),
    "List owner only once": (table(GlobalSecondaryIndexes=index(KeySchema=keys("owner", "owner"))), table()),
    "two HASH keys": (table(KeySchema=keys("id") + keys("born")), table()),
    "Add a HASH key": (
        table(GlobalSecondaryIndexes=None, LocalSecondaryIndexes=index(KeySchema=keys("id", "owner")[1:])),
        table(GlobalSecondaryIndexes=None, LocalSecondaryIndexes=index(KeySchema=keys("id", "owner"))),
    ),
    "at most 5 LSIs": (
        table(GlobalSecondaryIndexes=None, LocalSecondaryIndexes=SIX),
        table(GlobalSecondaryIndexes=SIX[5:], LocalSecondaryIndexes=SIX[:5]),
    ),
    "each attribute only once": (
        projecting(ProjectionType="INCLUDE", NonKeyAttributes=["a", "a"]),
        projecting(ProjectionType="INCLUDE", NonKeyAttributes=["a"]),
    ),
    "too many": (
        projecting(ProjectionType="INCLUDE", NonKeyAttributes=[f"a{n}" for n in range(21)]),
        table(),
    ),
    "Remove OnDemandThroughput": (
        provisioned(GlobalSecondaryIndexes=index(ProvisionedThroughput=UNITS, OnDemandThroughput=LIMIT)),
        provisioned(),
    ),
    "Correct OnDemandThroughput": (provisioned(OnDemandThroughput=LIMIT), provisioned()),
    "Correct TableClass": (
        table(TableClass="COLD", OnDemandThroughput=LIMIT),
        table(OnDemandThroughput=LIMIT),
    ),
    "Correct SSESpecification": (table(SSESpecification={"Enabled": True, "SSEType": "AES256"}), table()),
    "Correct the StreamViewType": (
        table(StreamSpecification={"StreamEnabled": True, "StreamViewType": "BOTH"}),
        table(StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}),
    ),
    "HASH key first": (table(KeySchema=keys("id", "born")[::-1]), table()),
    "Move by-owner": (provisioned(GlobalSecondaryIndexes=None, LocalSecondaryIndexes=index()), provisioned()),
    "Remove StreamViewType": (
        table(StreamSpecification={"StreamEnabled": False, "StreamViewType": "NEW_IMAGE"}),
        table(StreamSpecification={"StreamEnabled": False}),
    ),
    "Add a StreamViewType": (
        table(StreamSpecification={"StreamEnabled": True}),
        table(StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}),
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("fix", CASES)
def test_a_rejected_table_is_accepted_after_its_correction(dynamodb_cluster, fix):
    given, expected = CASES[fix]
    untouched = copy.deepcopy(given)
    with pytest.raises(ApiError):
        dynamodb_cluster.request("CreateTable", given)
    request, fixes = corrected(given)
    assert (request, given) == (expected, untouched)
    assert fix in fixes[0]
    dynamodb_cluster.request("CreateTable", request)
    assert corrected(request) == (request, [])


@pytest.mark.parametrize(
    "given",
    [
        table(GlobalSecondaryIndexes=None, LocalSecondaryIndexes=index(KeySchema=keys("id", "owner"))),
        table(AttributeDefinitions=defined(id="BOOL", born="N", owner="S")),
        table(AttributeDefinitions=defined(id="S", born="N")),
        table(KeySchema=None),
    ],
)
def test_a_valid_or_unclear_table_is_left_as_it_is(given):
    assert corrected(given) == (given, [])
