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
        "\"owner\" <> 'zoe'",
        '"owner" <> zoe',
        '"copies" <> 3',
        "NOT \"owner\" IN ('zoe')",
        "lent <> True",
        "note <> NULL",
        "note <> None",
        'owner <> {"S": "zoe"}',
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


def guarded_write(command, shelf, guard):
    if command == "put":
        return run_in_process("item", "put", "books", f'{{"id": "a", "shelf": {shelf}}}', "--if", guard)
    if command == "update":
        return run_in_process("item", "update", "books", KEY, f"SET x = 1, shelf = {shelf}", "--if", guard)
    if command == "transact put":
        return transact({"put": "books", "if": guard, "item": {"id": "a", "shelf": shelf}})
    return transact({"update": "books", "key": {"id": "a"}, "if": guard, "changes": f"SET shelf = {shelf}"})


@pytest.mark.parametrize("command", ["put", "update", "transact put", "transact update"])
def test_a_write_may_convert_the_string_that_its_guard_names(command):
    assert guarded_write(command, 1, "shelf <> 4711").status == 1
    assert guarded_write(command, 4711, "shelf <> 4711 AND owner <> zoe").status == 1
    assert stored() == [BOOK]
    converted = guarded_write(command, 4711, "shelf <> 4711")
    assert (converted.status, stored()[0]["shelf"]) == (0, {"N": "4711"})
    assert 'shelf has the string "4711"' in converted.stderr
    assert guarded_write(command, 4711, "shelf <> 4711").status == 1
    assert guarded_write(command, 5, "shelf <> 5").stderr == ""


@pytest.mark.parametrize("guard", ['copies <> "3"', "NOT copies IN ('2', '3')", 'lent <> "true"'])
def test_a_guard_that_passes_only_because_of_its_quotes_warns(guard):
    assert run_in_process("item", "update", "books", KEY, "REMOVE x", "--if", 'shelf <> "3"').stderr == ""
    for result in (
        transact({"check": "books", "key": {"id": "a"}, "if": guard}),
        run_in_process("item", "delete", "books", KEY, "--if", guard),
    ):
        assert (result.status, result.stderr.count("omit the quotes")) == (0, 1)
    assert stored() == []


def test_json_that_repeats_a_name_warns():
    action = b'{"check": "books", "key": {"id": "a"}, "if": "copies > 5", "if": "copies > 1"}'
    for result in (
        run_in_process("item", "transact", "-", stdin=action),
        run_in_process("item", "update", "books", KEY, 'SET m = {"n": 1, "n": 2}'),
        run_in_process("item", "put", "books", '{"id": "b", "n": 1, "n": 2}'),
        run_in_process("item", "delete", "books", '{"id": "a", "id": "b"}'),
    ):
        assert (result.status, result.stderr.count("only the last value")) == (0, 1)


def test_an_item_with_one_attribute_in_dynamodb_json_warns():
    item = {"id": "b", "tags": {"SS": ["new"]}}
    for result in (
        run_in_process("item", "put", "books", json.dumps(item)),
        transact({"put": "books", "item": item}),
    ):
        assert (result.status, result.stderr.count("tags is read as a map")) == (0, 1)
    output_of("item", "put", "books", '{"id": "b", "sizes": {"S": 2}}')


def test_a_piped_item_with_a_map_that_looks_like_dynamodb_json_is_quiet():
    result = run_in_process("item", "put", "books", "-", stdin=b'{"id": "b", "shirt": {"S": "small"}}')
    assert (result.status, result.stderr) == (0, "")


def test_an_attribute_that_is_named_like_a_constant_is_still_compared():
    output_of("item", "update", "books", KEY, "SET True = 3")
    output_of("item", "delete", "books", KEY, "--if", "copies = True")
    assert stored() == []


def test_a_guard_that_has_no_room_for_a_second_reading_is_sent_with_a_warning():
    guard = " AND ".join(f"copies <> {number}" for number in range(10, 150))
    result = run_in_process("item", "delete", "books", KEY, "--if", guard)
    assert (result.status, stored()) == (0, [])
    assert "too long" in result.stderr


def test_a_failed_guard_names_missing_quotes_only_if_the_item_suggests_them():
    def error(guard):
        return error_of("item", "delete", "books", KEY, "--if", guard, status=1)

    assert 'owner has the string "zoe": put strings in quotes' in error("owner <> zoe")
    assert "has no attribute ann" in error("owner = ann")
    assert "quotes" not in error("copies <> out") + error("copies <> 3")
    assert "quotes" in transact({"check": "books", "key": {"id": "a"}, "if": "owner <> zoe"}).stderr
    assert "quotes" in error_of("item", "update", "books", KEY, "SET owner = ann", status=1)
    assert "quotes" not in error_of("item", "update", "books", KEY, "SET n = n + 1", status=1)


@pytest.mark.parametrize("command", [("scan", "books"), ("query", "books", "id = 'a'")])
def test_a_filter_warns_of_a_word_that_no_item_has(command):
    for condition in "owner = zoe", "owner <> zoe", "shelf = 04711", "\"owner\" = 'zoe'":
        result = run_in_process(*command, "--filter", condition)
        assert result.status == 0
        assert "quotes" in result.stderr or "backticks" in result.stderr
    assert output_of(*command, "--filter", "copies <> out") == []
    assert output_of(*command, "--filter", "copies = out", "--select", "id") == [KEY]
    assert output_of(*command, "--filter", "lent <> True") == []
    assert output_of(*command, "--filter", "lent = True", "--select", "id") == [KEY]


@pytest.mark.parametrize(
    "value",
    ["00501", "-00501", "2031-04", "04-2031", "2031-11-09", "867-0309", "if_not_exists(x, 00501)"],
)
def test_digits_that_look_like_a_string_are_rejected(value):
    assert "in quotes" in error_of("item", "update", "books", KEY, f"SET x = {value}", status=2)
    assert transact({"update": "books", "key": {"id": "a"}, "changes": f"SET x = {value}"}).status == 1
    assert stored() == [BOOK]


@pytest.mark.parametrize(
    ("value", "number", "warns"),
    [
        ("09", "9", True),
        ("045", "45", True),  # date +%j
        ("0815", "815", True),  # date +%H%M
        ("081559", "81559", True),
        ("12-5", "7", True),
        ("2000-10", "1990", True),  # $balance-$amount
        ("300-1500", "-1200", True),
        ("2031 - 04", "2027", False),
        ("copies+007", "10", False),
    ],
)
def test_digits_that_a_script_may_mean_as_a_number_are_stored(value, number, warns):
    result = run_in_process("item", "update", "books", KEY, f"SET x = {value}")
    assert (stored()[0]["x"], bool(result.stderr)) == ({"N": number}, warns)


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


def test_dynamodb_json_without_its_flag_is_a_map_with_a_warning():
    result = run_in_process("item", "update", "books", KEY, 'SET n = {"N": "6"}')
    assert "--dynamodb-json" in result.stderr
    assert stored()[0]["n"] == {"M": {"N": {"S": "6"}}}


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
