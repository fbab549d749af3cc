"""The parts of requests, whether these are valid or not."""

import orjson
import pytest

from access.samples import ARN, KEY
from dynamodb.fuzzing.fuzz import Fuzz
from trinamo.access.accesses import Action, ApiCall, accesses
from trinamo.access.batches import add_responses, without_statements
from trinamo.access.schemas import TableSchema
from trinamo.access.statements import attributes_of
from trinamo.model.tables.specs import TableAddress

OTHER = {"id": {"S": "b"}}


def parts_of(operation, **parameters):
    return accesses(ApiCall(operation, parameters, "111111111111", "eu-west-1"))


def test_a_name_is_in_the_callers_account_and_region_and_an_arn_in_its_own():
    by_name, by_arn = parts_of(
        "BatchGetItem", RequestItems={"one": {"Keys": [KEY]}, f"{ARN}two": {"Keys": [KEY]}}
    )
    assert by_name.table == TableAddress("111111111111", "eu-west-1", "one")
    assert (by_arn.table, by_arn.name) == (TableAddress("000000000000", "us-east-1", "two"), f"{ARN}two")


def test_the_parts_of_a_batch_are_numbered_within_their_table():
    writes = [{"PutRequest": {"Item": KEY}}, {"DeleteRequest": {"Key": OTHER}}]
    parts = parts_of("BatchWriteItem", RequestItems={"one": writes, "two": writes[1:]})
    assert [(part.name, part.action, part.attributes, part.position) for part in parts] == [
        ("one", Action.PUT, KEY, 0),
        ("one", Action.DELETE, OTHER, 1),
        ("two", Action.DELETE, OTHER, 0),
    ]


def test_a_condition_check_writes_nothing_but_uses_write_capacity():
    actions = [
        {"Put": {"TableName": "one", "Item": KEY}},
        {"ConditionCheck": {"TableName": "two", "Key": KEY}},
    ]
    texts = ["DELETE FROM one WHERE id = 'a'", "EXISTS(SELECT * FROM two WHERE id = 'a' AND n = 1)"]
    for parts in (
        parts_of("TransactWriteItems", TransactItems=actions),
        parts_of("ExecuteTransaction", TransactStatements=[{"Statement": text} for text in texts]),
    ):
        seen = [(part.name, part.position, part.writes, part.uses_write_capacity) for part in parts]
        assert seen == [("one", 0, True, True), ("two", 1, False, True)]


def test_members_that_an_operation_ignores_are_not_read():
    stray = {"IndexName": "other", "Item": OTHER, "RequestItems": {"two": []}, "Statement": "DELETE FROM two"}
    [part] = parts_of("GetItem", TableName="one", Key=KEY, **stray)
    assert (part.name, part.index, part.attributes, part.writes) == ("one", None, KEY, False)


def test_an_invalid_statement_has_a_problem_and_hides_no_other():
    texts = ["SELEC", 'SELECT * FROM one."by-state"']
    invalid, valid = parts_of("BatchExecuteStatement", Statements=[{"Statement": text} for text in texts])
    assert (invalid.table, invalid.problem.code, invalid.writes) == (None, "ValidationException", True)
    assert (valid.name, valid.index, valid.position, valid.writes) == ("one", "by-state", 1, False)


@pytest.mark.parametrize(
    ("text", "parameters", "attributes"),
    [
        ("UPDATE one SET n = ? WHERE id = ?", [{"N": "1"}, KEY["id"]], KEY),
        ("DELETE FROM one WHERE 'a' = id AND (n = 1.50 AND m > 1)", None, {**KEY, "n": {"N": "1.5"}}),
        ("EXISTS(SELECT * FROM one WHERE id = 'a' AND m.id = 'b')", None, KEY),
        ("SELECT * FROM one WHERE id = 'a' OR n = 1", None, {}),
        ("SELECT * FROM one WHERE NOT id = 'a'", None, {}),
        ("SELECT * FROM one WHERE id = ?", [], {}),
        ("INSERT INTO one VALUE {'id': ?, 'tags': <<'x'>>}", [KEY["id"]], KEY),
        ("INSERT INTO one VALUE {'id': ?}", [7], {}),
    ],
)
def test_a_statement_has_the_attributes_that_it_fixes(text, parameters, attributes):
    [part] = parts_of("ExecuteStatement", Statement=text, Parameters=parameters)
    assert attributes_of(part) == attributes


def test_the_responses_of_statements_that_were_left_out_return_to_their_places():
    left_out = {3: "D", 0: "A"}
    answer = {"Responses": without_statements({"Statements": list("abcde")}, left_out)["Statements"]}
    add_responses(answer, left_out)
    assert answer == {"Responses": list("AbcDe")}


def test_a_schema_begins_with_the_partition_key_and_needs_no_other_member():
    keys = [{"AttributeName": "at", "KeyType": "RANGE"}, {"AttributeName": "id", "KeyType": "HASH"}]
    schema = TableSchema.of(
        {"KeySchema": keys, "GlobalSecondaryIndexes": [{"IndexName": "g", "KeySchema": keys}]}
    )
    assert (schema.key, schema.partition_key("g"), schema.partition_key("other")) == (
        ("id", "at"),
        ("id",),
        None,
    )


@pytest.mark.slow
def test_every_part_of_the_fuzzers_requests_has_a_table_or_a_problem():
    fuzz, seen = Fuzz(44), set()
    for number in range(1_500):
        request = fuzz.request(number)
        try:
            parameters = orjson.loads(request.body)
        except orjson.JSONDecodeError:
            continue
        if isinstance(parameters, dict):
            for part in accesses(
                ApiCall(request.target.partition(".")[2], parameters, "1" * 12, "eu-west-1")
            ):
                assert (part.table is None) != (part.problem is None), str(request)
                assert isinstance(attributes_of(part), dict), str(request)
                seen.add((part.table is None, part.statement is None))
    assert len(seen) >= 3
