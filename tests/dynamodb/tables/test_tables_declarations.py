"""CreateTable: violated constraints, other invalid settings, and limits."""

from typing import Any

import pytest

from dynamodb.checks.tables import INITIAL
from dynamodb.facts import fact
from dynamodb.support.calls import VE, E, P, call, code_and_text, refusal

CONSTRAINT = "failed to satisfy constraint: Member must"
NULL = f"{CONSTRAINT} not be null"
SHORT, LONG = (f"{CONSTRAINT} have length {what} than or equal to" for what in ("greater", "less"))
TYPES = f"{CONSTRAINT} satisfy enum value set: [B, N, S]"
KINDS = f"{CONSTRAINT} satisfy enum value set: [HASH, RANGE]"
PATTERN = f"{CONSTRAINT} satisfy regular expression pattern: [a-zA-Z0-9_.-]+"
LSIS, GSIS = "LocalSecondaryIndexes", "GlobalSecondaryIndexes"
LSI, GSI = "localSecondaryIndexes", "globalSecondaryIndexes"
ALL = {"ProjectionType": "ALL"}
UNITS = {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5}


def keys(*names: str, hashes: int = 1) -> list[dict[str, str]]:
    """Return a key schema with this number of HASH elements."""
    return [
        {"AttributeName": name, "KeyType": "HASH" if at < hashes else "RANGE"}
        for at, name in enumerate(names)
    ]


def definitions(*names: str) -> list[dict[str, str]]:
    return [{"AttributeName": name, "AttributeType": "S"} for name in names]


PLAIN = {
    "TableName": "refused",
    "KeySchema": keys("pk"),
    "AttributeDefinitions": definitions("pk"),
    "BillingMode": "PAY_PER_REQUEST",
}


def request(**changes: Any) -> dict[str, Any]:
    return {name: value for name, value in {**PLAIN, **changes}.items() if value is not None}


def index(name: str = "idx", *key: str, hashes: int = 1, **members: Any) -> dict[str, Any]:
    return {
        "IndexName": name,
        "KeySchema": keys(*key, hashes=hashes),
        "Projection": ALL,
        **members,
    }


def included(*names: str) -> dict[str, Any]:
    return {"Projection": {"ProjectionType": "INCLUDE", "NonKeyAttributes": list(names)}}


@pytest.mark.parametrize(
    ("changes", "violations"),
    [
        pytest.param(
            {
                "BillingMode": "FREE",
                "ProvisionedThroughput": {"ReadCapacityUnits": 0},
                "KeySchema": [{"KeyType": "KEY"}],
                "AttributeDefinitions": [{"AttributeName": "", "AttributeType": "BOOL"}],
                LSIS: [{"IndexName": "a!"}],
            },
            [
                f"Value 'FREE' at 'billingMode' {CONSTRAINT} satisfy enum value set: [PROVISIONED, PAY_PER_REQUEST]",
                f"Value null at 'provisionedThroughput.writeCapacityUnits' {NULL}",
                (
                    f"Value '0' at 'provisionedThroughput.readCapacityUnits' {CONSTRAINT}"
                    " have value greater than or equal to 1"
                ),
                f"Value null at 'keySchema.1.member.attributeName' {NULL}",
                f"Value 'KEY' at 'keySchema.1.member.keyType' {KINDS}",
                f"Value 'BOOL' at 'attributeDefinitions.1.member.attributeType' {TYPES}",
                f"Value '' at 'attributeDefinitions.1.member.attributeName' {SHORT} 1",
                f"Value 'a!' at '{LSI}.1.member.indexName' {SHORT} 3",
                f"Value 'a!' at '{LSI}.1.member.indexName' {PATTERN}",
                f"Value null at '{LSI}.1.member.keySchema' {NULL}",
            ],
            marks=fact("tables.41", "tables.42", "tables.44"),
            id="ten of eleven",
        ),
        pytest.param(
            {
                "ProvisionedThroughput": {},
                "KeySchema": None,
                "AttributeDefinitions": None,
                LSIS: [{}],
                GSIS: [{"IndexName": "g", "Projection": {"NonKeyAttributes": []}}],
            },
            [
                f"Value null at 'provisionedThroughput.writeCapacityUnits' {NULL}",
                f"Value null at 'provisionedThroughput.readCapacityUnits' {NULL}",
                f"Value null at 'keySchema' {NULL}",
                f"Value null at 'attributeDefinitions' {NULL}",
                f"Value null at '{LSI}.1.member.indexName' {NULL}",
                f"Value null at '{LSI}.1.member.keySchema' {NULL}",
                f"Value null at '{LSI}.1.member.projection' {NULL}",
                f"Value null at '{GSI}.1.member.keySchema' {NULL}",
                f"Value '[]' at '{GSI}.1.member.projection.nonKeyAttributes' {SHORT} 1",
                f"Value 'g' at '{GSI}.1.member.indexName' {SHORT} 3",
            ],
            marks=fact("tables.41", "tables.44", "tables.81", "tables.84"),
            id="nothing where something must be",
        ),
        pytest.param(
            {"KeySchema": []}, [f"Value '[]' at 'keySchema' {SHORT} 1"], marks=fact("tables.43"), id="no key"
        ),
        pytest.param(
            {"KeySchema": keys("a", "b", "c")},
            [
                (
                    "Value '[KeySchemaElement(attributeName=a, keyType=HASH),"
                    " KeySchemaElement(attributeName=b, keyType=RANGE),"
                    f" KeySchemaElement(attributeName=c, keyType=RANGE)]' at 'keySchema' {LONG} 2"
                )
            ],
            marks=fact("tables.43", "tables.131"),
            id="three key attributes",
        ),
        pytest.param(
            {GSIS: [index("i" * 256, "pk")]},
            [f"Value '{'i' * 256}' at '{GSI}.1.member.indexName' {LONG} 255"],
            marks=fact("tables.44"),
            id="long index name",
        ),
        pytest.param(
            {"KeySchema": keys("k" * 256), "AttributeDefinitions": definitions("k" * 256)},
            [
                f"Value '{'k' * 256}' at 'keySchema.1.member.attributeName' {LONG} 255",
                f"Value '{'k' * 256}' at 'attributeDefinitions.1.member.attributeName' {LONG} 255",
            ],
            marks=fact("tables.147"),
            id="long key name",
        ),
        pytest.param(
            {GSIS: [index("idx", "pk", **included("n" * 256))]},
            [f"Value '{'n' * 256}' at '{GSI}.1.member.projection.nonKeyAttributes.1.member' {LONG} 255"],
            marks=fact("tables.147"),
            id="long projected name",
        ),
        pytest.param(
            {GSIS: [index("idx", "pk", **included(*map(str, range(21))))]},
            [
                (
                    f"Value '[{', '.join(map(str, range(21)))}]' at"
                    f" '{GSI}.1.member.projection.nonKeyAttributes' {LONG} 20"
                )
            ],
            marks=fact("tables.82"),
            id="many projected names",
        ),
        pytest.param(
            {
                "VectorIndexes": [
                    {
                        "VectorAttribute": {"AttributeName": "v"},
                        "Projection": ALL,
                        "Dimensions": 0,
                        "DistanceFunction": "TAXICAB",
                    }
                ]
            },
            [
                f"Value null at 'vectorIndexes.1.member.indexName' {NULL}",
                (
                    f"Value '0' at 'vectorIndexes.1.member.dimensions' {CONSTRAINT}"
                    " have value greater than or equal to 1"
                ),
                (
                    f"Value 'TAXICAB' at 'vectorIndexes.1.member.distanceFunction' {CONSTRAINT}"
                    " satisfy enum value set: [COSINE, DOT_PRODUCT, EUCLIDEAN]"
                ),
            ],
            marks=fact("tables.149"),
            id="vector indexes",
        ),
    ],
)
def test_violations_are_reported_together(
    client: Any, changes: dict[str, Any], violations: list[str]
) -> None:
    prefix = E if len(violations) == 1 else f"{len(violations)} validation errors detected: "
    assert code_and_text(refusal(client, "CreateTable", request(**changes))) == (
        VE,
        prefix + "; ".join(violations),
    )
    assert "refused" not in client.list_tables()["TableNames"]


TWO = {"KeySchema": keys("pk", "sk"), "AttributeDefinitions": definitions("pk", "sk", "x")}
WARM = f"{P}Requested {{}} for WarmThroughput for {{}} is lower than {INITIAL}"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("changes", "text"),
    [
        pytest.param(
            {
                "BillingMode": None,
                "ProvisionedThroughput": UNITS,
                "OnDemandThroughput": {"MaxWriteRequestUnits": 1},
            },
            (
                f"{P}MaxWriteRequestUnits for OnDemandThroughput cannot be specified when table BillingMode is"
                " PROVISIONED."
            ),
            marks=fact("tables.71"),
        ),
        pytest.param(
            {"OnDemandThroughput": {"MaxReadRequestUnits": -1}},
            f"{P}Requested MaxReadRequestUnits for OnDemandThroughput for table is outside of valid range",
            marks=fact("tables.72"),
        ),
        pytest.param(
            {"WarmThroughput": {"WriteUnitsPerSecond": 3_999}},
            WARM.format("WriteUnitsPerSecond", "table"),
            marks=fact("tables.74"),
        ),
        pytest.param(
            {**TWO, GSIS: [index("idx", "x", WarmThroughput={"ReadUnitsPerSecond": 11_999})]},
            WARM.format("ReadUnitsPerSecond", "index idx"),
            marks=fact("tables.74"),
        ),
        pytest.param(
            {
                "AttributeDefinitions": definitions("pk", "y"),
                "StreamSpecification": {"StreamEnabled": False, "StreamViewType": "KEYS_ONLY"},
            },
            (
                f"{P}Number of attributes in KeySchema does not exactly match number of attributes defined in"
                " AttributeDefinitions"
            ),
            marks=fact("tables.67"),
        ),
        pytest.param(
            {
                "BillingMode": None,
                "ProvisionedThroughput": UNITS,
                "WarmThroughput": {"WriteUnitsPerSecond": 0},
            },
            f"{P}Requested WriteUnitsPerSecond for WarmThroughput for table is lower than WriteCapacityUnits of"
            " ProvisionedThroughput",
            marks=fact("tables.202"),
        ),
        pytest.param(
            {**TWO, GSIS: [index("idx", "x", OnDemandThroughput={"MaxReadRequestUnits": -1})]},
            f"{P}Requested MaxReadRequestUnits for OnDemandThroughput for index : idx is outside of valid range",
            marks=fact("tables.203"),
        ),
        pytest.param(
            {
                **TWO,
                "BillingMode": None,
                "ProvisionedThroughput": UNITS,
                GSIS: [
                    index(
                        "idx", "x", ProvisionedThroughput=UNITS, OnDemandThroughput={"MaxReadRequestUnits": 1}
                    )
                ],
            },
            f"{P}MaxReadRequestUnits for OnDemandThroughput for index: idx cannot be specified when table BillingMode"
            " is PROVISIONED.",
            marks=fact("tables.203"),
        ),
        pytest.param(
            {**TWO, GSIS: [index("idx", "x", **included("a", "b", "a"))]},
            f"{P}Duplicate element in NonKeyAttributes: a",
            marks=fact("tables.83"),
        ),
        *(
            pytest.param(
                {
                    "AttributeDefinitions": definitions("pk", *"abcdef"),
                    GSIS: [index("idx", *"abcdef", hashes=hashes)],
                },
                f"{P}The KeySchema exceeds the maximum allowed number of {kind} key attributes",
                marks=fact("tables.204"),
            )
            for hashes, kind in ((5, "HASH"), (1, "RANGE"))
        ),
        pytest.param(
            {**TWO, GSIS: [index("idx", "x", "x", "sk", hashes=2)]},
            "The KeySchema contains multiple key attributes with the same name",
            marks=fact("tables.205"),
        ),
    ],
)
def test_contradictory_settings_are_refused(client: Any, changes: dict[str, Any], text: str) -> None:
    assert code_and_text(refusal(client, "CreateTable", request(**changes))) == (VE, text)


@pytest.mark.slow
@pytest.mark.parametrize(
    "changes",
    [
        pytest.param(
            {"StreamSpecification": {"StreamEnabled": True}}, marks=fact("tables.70"), id="no stream view"
        ),
        pytest.param({"Tags": [{"Key": "k", "Value": "d%g"}]}, marks=fact("tables.164"), id="percent sign"),
        pytest.param(
            {"Tags": [{"Key": "hi!", "Value": ""}]}, marks=fact("tables.164"), id="exclamation mark"
        ),
        pytest.param(
            {"Tags": [{"Key": "aws:x", "Value": ""}]},
            marks=fact("tables.75", "tables.138"),
            id="reserved tag",
        ),
        pytest.param(
            {"Tags": [{"Key": "k", "Value": "1"}, {"Key": "k", "Value": "2"}]},
            marks=fact("tables.75", "tables.143"),
            id="tag twice",
        ),
        pytest.param(
            {"Tags": [{"Key": str(number), "Value": ""} for number in range(51)]},
            marks=fact("tables.144"),
            id="51 tags",
        ),
        pytest.param(
            {
                **TWO,
                LSIS: [index(f"lsi{i}", "pk", "x", **included(*map(str, range(20)))) for i in range(5)],
                GSIS: [index("gsi", "x", **included("0"))],
            },
            marks=fact("tables.82"),
            id="101 projected names",
        ),
        pytest.param(
            {
                "AttributeDefinitions": definitions("pk", *"abc"),
                GSIS: [index("idx", KeySchema=[*keys("a", "b"), *keys("c")])],
            },
            marks=fact("tables.131"),
            id="HASH behind RANGE",
        ),
        pytest.param(
            {
                "AttributeDefinitions": definitions("pk", *"abcde"),
                GSIS: [index("idx", *"abcde", hashes=5)],
            },
            marks=fact("tables.131"),
            id="five HASH elements",
        ),
        pytest.param(
            {
                "AttributeDefinitions": definitions("pk", *"abcdefghi"),
                GSIS: [index("idx", *"abcdefghi", hashes=4)],
            },
            marks=fact("tables.131"),
            id="nine elements",
        ),
    ],
)
def test_invalid_settings_with_unknown_texts_are_refused(client: Any, changes: dict[str, Any]) -> None:
    assert code_and_text(refusal(client, "CreateTable", request(**changes)))[0] == VE


VECTOR = {
    "IndexName": "vec",
    "VectorAttribute": {"AttributeName": "v"},
    "SearchSchema": [{"AttributeName": "pk", "SearchSchemaElementType": "HASH"}],
    "Projection": ALL,
    "Dimensions": 4096,
    "DistanceFunction": "COSINE",
}


def vector(name: str = "vec", attribute: str = "v", **members: Any) -> dict[str, Any]:
    return {**VECTOR, "IndexName": name, "VectorAttribute": {"AttributeName": attribute}, **members}


def searched(*elements: tuple[str, str]) -> dict[str, Any]:
    return {
        "SearchSchema": [{"AttributeName": name, "SearchSchemaElementType": kind} for name, kind in elements]
    }


CONFLICT = f"{P}Conflicting attribute definition for"


@pytest.mark.slow
@fact("tables.165")
@pytest.mark.parametrize(
    ("changes", "text"),
    [
        (
            {"BillingMode": None, "ProvisionedThroughput": UNITS, "VectorIndexes": [vector()]},
            f"{P}Vector indexes are only supported for PAY_PER_REQUEST tables",
        ),
        (
            {"VectorIndexes": [vector(Dimensions=4097)]},
            f"{P}Number of dimensions must be between 1 and 4096 inclusive.",
        ),
        ({"VectorIndexes": []}, f"{P}List of VectorIndexes is empty"),
        (
            {"VectorIndexes": [vector(f"vec{number}") for number in range(6)]},
            f"{P}VectorIndex count exceeds the per-table limit of 5",
        ),
        ({"VectorIndexes": [vector(), vector()]}, f"{P}Duplicate index name: vec"),
        ({GSIS: [index("vec", "pk")], "VectorIndexes": [vector()]}, f"{P}Duplicate index name: vec"),
        (
            {"VectorIndexes": [vector(), vector("other", Dimensions=3)]},
            f"{CONFLICT} 'v'. All VectorIndexes on the same vector attribute must use the same dimensions.",
        ),
        (
            {"VectorIndexes": [vector(attribute="pk")]},
            (
                f"{CONFLICT} 'pk'."
                " An attribute cannot be defined in AttributeDefinitions when used as a VectorAttribute."
            ),
        ),
        (
            {"VectorIndexes": [vector(**searched(("x", "HASH")))]},
            f"{P}One element in SearchSchema is not defined in attribute definitions",
        ),
        (
            {"VectorIndexes": [vector(**searched(("pk", "HASH"), ("pk", "INLINE_FILTER")))]},
            f"{P}SearchSchema contains a duplicate AttributeName",
        ),
        (
            {**TWO, "VectorIndexes": [vector(**searched(("pk", "HASH"), ("x", "HASH")))]},
            (
                f"{P}Value '2' at 'SearchSchema' failed to satisfy constraint:"
                " Member must have HASH count less than or equal to 1"
            ),
        ),
    ],
)
def test_invalid_vector_indexes_are_refused(client: Any, changes: dict[str, Any], text: str) -> None:
    assert code_and_text(refusal(client, "CreateTable", request(**changes))) == (VE, text)


SOURCE = "arn:aws:dynamodb:eu-west-1:000000000000:table/source"


@pytest.mark.parametrize(
    ("name", "changes"),
    [
        pytest.param(
            "GlobalTableSourceArn",
            {"GlobalTableSourceArn": SOURCE, "KeySchema": None, "AttributeDefinitions": None},
            marks=fact("tables.84", "tables.152"),
            id="inherited keys",
        ),
    ],
)
def test_settings_that_are_not_in_this_version_are_refused(
    client: Any, name: str, changes: dict[str, Any]
) -> None:
    reported = f"{name} of CreateTable is not supported in this version of Trinamo"
    assert code_and_text(refusal(client, "CreateTable", request(**changes))) == (
        "UnknownOperationException",
        reported,
    )
    assert "refused" not in client.list_tables()["TableNames"]


@pytest.mark.parametrize(
    "changes",
    [
        pytest.param(
            {"AttributeDefinitions": definitions("pk", "pk")}, marks=fact("tables.54"), id="defined"
        ),
        pytest.param(
            {
                "AttributeDefinitions": definitions("pk", "x"),
                GSIS: [index("idx", "x", **included("a", "pk", "pk"))],
            },
            marks=fact("tables.83"),
            id="projected",
        ),
    ],
)
def test_a_name_that_is_given_twice_is_in_the_error(client: Any, changes: dict[str, Any]) -> None:
    code, text = code_and_text(refusal(client, "CreateTable", request(**changes)))
    assert (code, "uplicate" in text, text.endswith(": pk")) == (VE, True, True)


@pytest.mark.slow
@fact("tables.59")
def test_a_local_index_with_the_key_of_the_table_has_its_items(client: Any, name: str) -> None:
    declared = {**TWO, "AttributeDefinitions": definitions("pk", "sk"), LSIS: [index("idx", "pk", "sk")]}
    call(client, "CreateTable", request(TableName=name, **declared))
    items = [{"pk": {"S": "a"}, "sk": {"S": sk}} for sk in "12"]
    for each in items:
        client.put_item(TableName=name, Item=each)
    assert client.scan(TableName=name, IndexName="idx")["Items"] == items
    query = {
        "KeyConditionExpression": "pk = :a AND sk > :b",
        "ExpressionAttributeValues": {":a": {"S": "a"}, ":b": {"S": "1"}},
    }
    assert client.query(TableName=name, IndexName="idx", **query)["Items"] == items[1:]
    client.delete_table(TableName=name)


@pytest.mark.slow
@fact("tables.44", "tables.82", "tables.147")
def test_a_table_at_the_limits_is_created(client: Any, name: str) -> None:
    key = "k" * 255
    declared = request(
        TableName=name,
        KeySchema=keys(key, "sk"),
        AttributeDefinitions=definitions(key, "sk", "x"),
        LocalSecondaryIndexes=[
            index(f"{i}".ljust(255, "-"), key, "x", **included("n" * 255, *map(str, range(19))))
            for i in range(5)
        ],
        Tags=[{"Key": f"{i}".ljust(128, "-"), "Value": "v" * 76} for i in range(50)],
    )
    created = call(client, "CreateTable", declared)["TableDescription"]
    assert len(created["LocalSecondaryIndexes"]) == 5
    client.delete_table(TableName=name)


@fact("tables.82")
def test_the_error_of_too_many_projected_attributes_counts_them(client: Any) -> None:
    indexes = [index(f"gsi{i}", "x", **included(*map(str, range(17)))) for i in range(6)]
    text = "Number of projected attributes in all indexes exceeds limit of 100, number of projected attributes:102"
    assert code_and_text(refusal(client, "CreateTable", request(**TWO, **{GSIS: indexes}))) == (VE, P + text)
