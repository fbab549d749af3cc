"""Legacy parameters and PartiQL become the expressions that mean the same."""

from copy import deepcopy

import pytest

from trinamo.access.accesses import ApiCall, accesses
from trinamo.access.expression_form import quoted, with_expressions
from trinamo.access.schemas import TableSchema
from trinamo.access.writes import assigned_values, effects_of, holds, named_attributes, upper_bounds

SCHEMA = TableSchema(("id",), {}, {"id": "S"}, True, frozenset(), 0.0)
KEY = {"id": {"S": "a"}}
ONE, NINE, OPEN = {"N": "1"}, {"N": "9"}, {"S": "open"}
UPDATES = {
    "expressions": (
        "UpdateItem",
        {
            "Key": KEY,
            "UpdateExpression": "SET stage = :open ADD guests :one",
            "ConditionExpression": "guests < :nine",
            "ExpressionAttributeValues": {":open": OPEN, ":one": ONE, ":nine": NINE},
        },
    ),
    "legacy": (
        "UpdateItem",
        {
            "Key": KEY,
            "AttributeUpdates": {"stage": {"Value": OPEN}, "guests": {"Action": "ADD", "Value": ONE}},
            "Expected": {"guests": {"ComparisonOperator": "LT", "Value": NINE}},
        },
    ),
    "legacy with nulls": (
        "UpdateItem",
        {
            "Key": KEY,
            "AttributeUpdates": {
                "stage": {"Action": None, "Value": OPEN},
                "guests": {"Action": "ADD", "Value": {"L": None} | ONE},
            },
            "Expected": {"guests": {"ComparisonOperator": "LT", "Value": NINE, "Exists": None}},
        },
    ),
    "partiql": (
        "ExecuteStatement",
        {
            "Statement": "UPDATE rooms SET stage = 'open' SET guests = guests + 1 WHERE guests < ? AND id = 'a'",
            "Parameters": [{"N": "9.0"}],
        },
    ),
}


def sent(operation, parameters):
    [part] = accesses(ApiCall(operation, {"TableName": "rooms", **parameters}, "1", "eu-west-1"))
    return part


def translated(operation, **parameters):
    return with_expressions(sent(operation, parameters), SCHEMA)


@pytest.mark.parametrize("form", UPDATES)
def test_an_update_reads_the_same_in_every_form_and_the_request_stays(form):
    original = sent(*deepcopy(UPDATES[form]))
    part = with_expressions(original, SCHEMA)
    assert part.attributes == KEY
    assert [each[:2] for each in effects_of(part)] == [("stage", "sets"), ("guests", "adds to")]
    assert (assigned_values(part), list(upper_bounds(part))) == ({"stage": OPEN}, [("guests", NINE)])
    passes = [holds(part.members, "ConditionExpression", KEY | {"guests": each}) for each in (ONE, NINE)]
    assert passes == [True, False]
    assert part.as_sent.members == sent(*UPDATES[form]).members


def test_a_quote_is_in_the_users_form():
    quotes = [quoted(with_expressions(sent(*each), SCHEMA), "UpdateExpression") for each in UPDATES.values()]
    assert quotes == [
        "SET stage = :open ADD guests :one",
        "stage, guests (AttributeUpdates)",
        "stage, guests (AttributeUpdates)",
        UPDATES["partiql"][1]["Statement"],
    ]


def test_a_statement_has_the_condition_that_the_database_adds():
    insert = translated("ExecuteStatement", Statement="INSERT INTO rooms VALUE {'id': 'a', 'tags': ['x']}")
    assert insert.attributes == KEY | {"tags": {"L": [{"S": "x"}]}}
    assert [holds(insert.members, "ConditionExpression", each) for each in (None, KEY)] == [True, False]
    delete = translated("ExecuteStatement", Statement="DELETE FROM rooms WHERE id = 'a' RETURNING ALL OLD *")
    assert ("ConditionExpression" in delete.members, delete.members["ReturnValues"]) == (False, "ALL_OLD")
    exists = {"Statement": "EXISTS(SELECT * FROM rooms WHERE id = 'a' AND guests = 1)"}
    check = translated("ExecuteTransaction", TransactStatements=[exists])
    assert (check.attributes, named_attributes(check, "ConditionExpression")) == (KEY, {"guests"})


def test_a_read_gets_a_key_condition_a_filter_and_a_projection():
    def equal(value):
        return {"ComparisonOperator": "EQ", "AttributeValueList": [value]}

    query = translated(
        "Query",
        KeyConditions={"id": equal(KEY["id"])},
        QueryFilter={"stage": equal(OPEN), "guests": equal(ONE)},
        ConditionalOperator="OR",
        AttributesToGet=["name"],
    )
    text = """SELECT "name" FROM rooms WHERE (stage = 'open' OR guests = 1) AND id = 'a'"""
    for part in query, translated("ExecuteStatement", Statement=text):
        members = "KeyConditionExpression", "FilterExpression", "ProjectionExpression"
        assert [named_attributes(part, each) for each in members] == [{"id"}, {"stage", "guests"}, {"name"}]
        assert holds(part.members, "FilterExpression", {"guests": ONE})


@pytest.mark.parametrize(
    ("operation", "parameters"),
    [
        ("PutItem", {"Expected": ["n"]}),
        ("PutItem", {"Expected": {"n": {"Value": {"N": "x"}}}}),
        ("PutItem", {"Expected": {"n": {"Value": ONE}}, "ConditionExpression": "a = :b"}),
        ("UpdateItem", {"AttributeUpdates": {"n": {"Action": "ADD", "Value": 5}}}),
        ("ExecuteStatement", {"Statement": "UPDATE rooms SET n = 1 WHERE m = 2"}),
        ("ExecuteStatement", {"Statement": "DELETE FROM rooms WHERE id = ?", "Parameters": [{}]}),
    ],
)
def test_an_invalid_part_stays_as_it_is(operation, parameters):
    part = sent(operation, parameters)
    assert with_expressions(part, SCHEMA) is part
