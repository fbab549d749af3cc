"""An expression that a shell or a habit has changed does what was meant, or writes nothing."""

import json

import pytest

from cli.calls import error_of, output_of, run_in_process

KEY = '{"id": "a"}'
BOOK = {
    "id": {"S": "a"},
    "state": {"S": "lent"},
    "lent": {"BOOL": True},
    "owner": {"S": "zoe"},
    "holder": {"S": "zora"},
    "site": {"S": "north.example"},
    "shelf": {"S": "4711"},
    "note": {"NULL": True},
    "copies": {"N": "3"},
    "out": {"N": "3"},
    "tags": {"L": [{"S": "rare"}]},
}


@pytest.fixture(autouse=True)
def table(cluster):
    output_of("table", "create", "books", "id")
    output_of("item", "put", "books", json.dumps(BOOK), "--dynamodb-json")


def stored():
    return [json.loads(line) for line in output_of("scan", "books", "--dynamodb-json", "--consistent")]


def transact(action, *flags):
    return run_in_process("item", "transact", "-", *flags, stdin=json.dumps(action).encode())


@pytest.mark.parametrize(
    "guard",
    [
        "owner <> zoe",
        "zoe <> owner",
        "state <> lent",
        "`lent` = true AND state <> lent",
        "site <> north.example",
        "shelf <> 4711",
        "NOT owner = zoe",
        "NOT (copies > 5 OR owner IN (ann, 'bob', zoe))",
        "NOT contains(tags, rare)",
        "NOT begins_with(owner, zo)",
        "NOT owner > m",
        "NOT owner BETWEEN x AND zz",
        "NOT shelf BETWEEN 4000 AND 5000",
        '"owner" <> zoe',
        "lent <> True",
        "note <> NULL",
        "note <> None",
        'copies <> "3"',
        "NOT copies IN ('2', '3')",
        'lent <> "true"',
    ],
)
def test_a_guard_with_a_slip_protects_its_item(guard):
    results = [
        run_in_process("item", "delete", "books", KEY, "--if", guard),
        run_in_process("item", "put", "books", KEY, "--if", guard),
        run_in_process("item", "update", "books", KEY, "REMOVE copies", "--if", guard),
        transact({"delete": "books", "key": {"id": "a"}, "if": guard}),
    ]
    assert stored() == [BOOK]
    for result in results:
        assert result.status == 1
        assert "conditional request failed" in result.stderr


@pytest.mark.parametrize(
    "guard",
    [
        "copies = out",
        "owner <> holder",
        "owner <> borrower",
        "state <> `lent`",
        "NOT owner > holder",
        "NOT copies BETWEEN 9 AND 10",
        "NOT copies BETWEEN 4 AND out",
        "attribute_not_exists(limit) OR copies < limit",
        "copies <> size(tags) AND size(tags) <> 2",
        "copies = 03",
        "lent = TRUE AND note = Null",
        "'ann' <> owner AND \"ann\" <> owner",
    ],
)
def test_a_correct_guard_lets_the_write_through_quietly(guard):
    output_of("item", "delete", "books", KEY, "--if", guard)
    assert stored() == []


@pytest.mark.parametrize(
    ("guard", "hint", "exact"),
    [
        ("shelf <> 4711", 'shelf has the string "4711"', 'shelf <> {"N": "4711"}'),
        ('copies <> "3"', "copies is 3: omit the quotes", 'copies <> {"S": "3"}'),
    ],
)
def test_a_guard_that_means_a_type_needs_dynamodb_json(guard, hint, exact):
    assert hint in error_of("item", "update", "books", KEY, "SET shelf = 4711", "--if", guard, status=1)
    assert hint in transact({"check": "books", "key": {"id": "a"}, "if": guard}).stderr
    assert stored() == [BOOK]
    output_of("item", "delete", "books", '{"id": {"S": "a"}}', "--if", exact, "--dynamodb-json")
    assert stored() == []


@pytest.mark.parametrize(
    ("condition", "reason"),
    [
        ("\"owner\" <> 'zoe'", "backticks"),
        ("'copies' <> 3", "backticks"),
        ("NOT \"owner\" IN ('zoe')", "backticks"),
        ('owner <> {"S": "zoe"}', "--dynamodb-json"),
    ],
)
def test_a_condition_that_is_true_for_every_item_is_rejected(condition, reason):
    assert reason in error_of("item", "delete", "books", KEY, "--if", condition, status=2)
    assert reason in error_of("scan", "books", "--filter", condition, status=2)
    assert reason in transact({"delete": "books", "key": {"id": "a"}, "if": condition}).stderr
    assert stored() == [BOOK]


def test_json_that_repeats_a_name_is_rejected():
    action = b'{"delete": "books", "key": {"id": "a"}, "if": "copies > 5", "if": "copies > 1"}'
    for result in (
        run_in_process("item", "transact", "-", stdin=action),
        run_in_process("item", "update", "books", KEY, 'SET m = {"n": 1, "n": 2}'),
        run_in_process("item", "put", "books", "-", stdin=b'{"id": "b", "n": 1, "n": "1"}'),
        run_in_process("item", "delete", "books", '{"id": "b", "id": "a"}'),
        run_in_process("item", "get", "books", '{"id": "b", "id": "a"}'),
    ):
        assert (result.stdout, result.stderr.count("an object repeats")) == ("", 1)
        assert result.status
    assert stored() == [BOOK]


def test_an_item_with_one_attribute_in_dynamodb_json_is_rejected():
    item = {"id": "b", "tags": {"SS": ["new"]}}
    assert "--dynamodb-json" in error_of("item", "put", "books", json.dumps(item), status=2)
    assert "--dynamodb-json" in transact({"put": "books", "item": item}).stderr
    assert stored() == [BOOK]
    output_of("item", "put", "books", '{"id": "a", "sizes": {"S": 2}, "shirt": {"$M": {"S": "small"}}}')
    assert stored()[0]["shirt"] == {"M": {"S": {"S": "small"}}}


def test_a_request_of_aws_keeps_its_token_and_has_no_unknown_members():
    update = {
        "TableName": "books",
        "Key": {"id": {"S": "a"}},
        "UpdateExpression": "ADD copies :one",
        "ExpressionAttributeValues": {":one": {"N": "1"}},
    }
    request = {"TransactItems": [{"Update": update}], "ReturnConsumedCapacity": "NONE"}
    for _ in range(2):
        result = transact(request | {"ClientRequestToken": "restock"})
        assert (result.status, result.stderr) == (0, "")
    assert "ClientToken" in transact(request | {"ClientToken": "restock"}).stderr
    assert stored()[0]["copies"] == {"N": "4"}


def test_a_piped_item_with_a_map_that_looks_like_dynamodb_json_is_quiet():
    result = run_in_process("item", "put", "books", "-", stdin=b'{"id": "b", "shirt": {"S": "small"}}')
    assert (result.status, result.stderr) == (0, "")


def test_an_attribute_that_is_named_like_a_constant_is_still_compared():
    output_of("item", "update", "books", KEY, "SET True = 3")
    output_of("item", "delete", "books", KEY, "--if", "copies = True")
    assert stored() == []


def test_a_guard_that_has_no_room_for_a_second_reading_is_rejected():
    guard = " AND ".join(f"copies <> {number}" for number in range(10, 150))
    assert "too long" in error_of("item", "delete", "books", KEY, "--if", guard, status=2)
    assert stored() == [BOOK]


def test_a_failed_guard_names_missing_quotes_only_if_the_item_suggests_them():
    def error(guard):
        return error_of("item", "delete", "books", KEY, "--if", guard, status=1)

    assert 'owner has the string "zoe": put strings in quotes' in error("owner <> zoe")
    assert "has no attribute ann" in error("owner = ann")
    assert "quotes" not in error("copies <> out") + error("copies <> 3")
    assert "quotes" in transact({"check": "books", "key": {"id": "a"}, "if": "owner <> zoe"}).stderr
    assert "quotes" in error_of("item", "update", "books", KEY, "SET owner = ann", status=1)
    assert "quotes" not in error_of("item", "update", "books", KEY, "SET n = n + 1", status=1)
    assert "in lowercase" in error_of("item", "update", "books", KEY, "SET lent = True", status=1)


@pytest.mark.parametrize("command", [("scan", "books"), ("query", "books", "id = 'a'")])
def test_a_filter_rejects_a_word_that_seems_to_be_a_string(command):
    for condition in "owner = ann", "owner <> zoe", "state = lent", "begins_with(owner, zo)":
        assert "quotes" in error_of(*command, "--filter", condition, "--select", "id", status=1)
    assert "quotes" in error_of(*command, "--filter", "shelf = 07", status=2)
    assert output_of(*command, "--filter", "owner <> `ann`", "--select", "id") == [KEY]
    assert output_of(*command, "--filter", "copies <> out") == []
    assert output_of(*command, "--filter", "copies = out", "--select", "id") == [KEY]
    assert output_of(*command, "--filter", "lent <> True") == []
    assert output_of(*command, "--filter", "lent = True", "--select", "id") == [KEY]


@pytest.mark.slow
def test_a_filter_accepts_an_attribute_that_only_a_late_item_has():
    output_of("table", "create", "loans", "id", "day:N")
    assert output_of("scan", "loans", "--filter", "fee = paid") == []
    loans = [{"id": "a", "day": day, "fee": 2} for day in range(150)]
    loans[-1]["paid"] = 2
    output_of("import", "loans", "-", "--plain", stdin=json.dumps(loans).encode())
    command = "query", "loans", "id = 'a'", "--select", "day", "--consistent", "--filter"
    assert output_of(*command, "fee = paid") == ['{"day": 149}']
    assert "no item that was read has" in error_of(*command, "fee = payed", status=1)


@pytest.mark.slow
def test_a_filter_accepts_an_attribute_that_only_another_partition_key_has():
    output_of("table", "create", "fines", "id")
    for item in '{"id": "b", "fee": 2, "waived": 1}', '{"id": "c", "fee": 2}':
        output_of("item", "put", "fines", item)
    assert output_of("query", "fines", "id = 'c'", "--consistent", "--filter", "fee > waived") == []


@pytest.mark.parametrize(
    "value",
    [
        "09",
        "0815",
        "-00501",
        "2031-04",
        "12-5",
        "1.5-2.5",
        "2031-11-09",
        "867-5309",
        "if_not_exists(x, 00501)",
    ],
)
def test_digits_that_look_like_a_string_are_rejected(value):
    assert "in quotes" in error_of("item", "update", "books", KEY, f"SET x = {value}", status=2)
    assert transact({"update": "books", "key": {"id": "a"}, "changes": f"SET x = {value}"}).status == 1
    assert stored() == [BOOK]


@pytest.mark.parametrize(
    ("value", "number"), [("2031 - 04", "2027"), ("copies+007", "10"), ("copies-1", "2")]
)
def test_digits_in_arithmetic_are_a_number(value, number):
    output_of("item", "update", "books", KEY, f"SET x = {value}")
    assert stored()[0]["x"] == {"N": number}


def test_the_flag_for_dynamodb_json_applies_to_expressions():
    changes = 'SET n = {"N": "6"}, b = {"B": "AAE="}, l = [{"NS": ["1"]}, 2], m = {"x": 1}, plain = 6'
    key, flag = '{"id": {"S": "a"}}', "--dynamodb-json"
    output_of("item", "update", "books", key, changes, "--if", 'owner = {"S": "zoe"}', flag)
    assert (
        transact({"update": "books", "key": json.loads(key), "changes": 'ADD s {"SS": ["x"]}'}, flag).status
        == 0
    )
    [found] = output_of("scan", "books", "--filter", 'b = {"B": "AAE="}', flag)
    assert json.loads(found) == BOOK | {
        "n": {"N": "6"},
        "b": {"B": "AAE="},
        "l": {"L": [{"NS": ["1"]}, {"N": "2"}]},
        "m": {"M": {"x": {"N": "1"}}},
        "plain": {"N": "6"},
        "s": {"SS": ["x"]},
    }


@pytest.mark.parametrize("value", ['{"N": "north"}', '{"SS": []}', '{"B": "?"}'])
def test_a_guard_may_exclude_a_map_that_is_invalid_as_dynamodb_json(value):
    result = run_in_process("item", "delete", "books", KEY, "--if", f"tags <> {value}")
    assert (result.status, stored()) == (0, []), result.stderr


def test_dynamodb_json_becomes_a_map_only_with_a_mark():
    typed = "item", "update", "books", '{"id": {"S": "a"}}', "--dynamodb-json"
    assert "--dynamodb-json" in error_of("item", "update", "books", KEY, 'SET n = {"N": "6"}', status=2)
    assert "not valid DynamoDB JSON" in error_of(*typed, 'SET n = {"N": 6}', status=2)
    assert stored() == [BOOK]
    output_of("item", "update", "books", KEY, 'SET n = {"$M": {"N": "6"}}')
    output_of(*typed, 'SET m = {"$M": {"N": "6"}}')
    assert stored()[0]["n"] == stored()[0]["m"] == {"M": {"N": {"S": "6"}}}


def test_a_query_reads_a_binary_key_as_base64():
    output_of("table", "create", "parts", "id", "digest:B")
    for digest in "AAE=", "/w==":
        item = {"id": {"S": "AAE="}, "digest": {"B": digest}}
        output_of("item", "put", "parts", json.dumps(item), "--dynamodb-json")
    for condition, count in ('= "/w=="', 1), ('BETWEEN "AA==" AND "/w=="', 2):
        assert (
            len(output_of("query", "parts", f'id = "AAE=" AND digest {condition}', "--dynamodb-json"))
            == count
        )
    assert "not base64" in error_of("query", "parts", 'id = "a" AND digest = "?"', status=1)


def test_a_policy_that_forbids_old_items_still_allows_guarded_writes(cluster, monkeypatch):
    no_old_items = {"StringEqualsIfExists": {"dynamodb:ReturnValues": "NONE"}}
    statement = {"Effect": "Allow", "Action": "dynamodb:*", "Resource": "*", "Condition": no_old_items}
    key = cluster.change("credentials", policy={"Version": "2012-10-17", "Statement": [statement]})
    with monkeypatch.context() as patch:
        patch.setenv("AWS_ACCESS_KEY_ID", key["AccessKeyId"])
        patch.setenv("AWS_SECRET_ACCESS_KEY", key["SecretAccessKey"])
        output_of("item", "put", "books", '{"id": "a", "copies": 4}', "--if", "copies = 3")
        result = transact({"delete": "books", "key": {"id": "a"}, "if": "copies = 4"})
    assert (result.stderr, stored()) == ("", [])
