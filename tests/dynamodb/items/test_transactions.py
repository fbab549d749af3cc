"""TransactWriteItems and TransactGetItems: errors of the request, cancellation, tokens and capacity."""

from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from botocore.exceptions import ClientError

from dynamodb.facts import fact
from dynamodb.support import clients
from dynamodb.support.calls import (
    EMPTY_KEY,
    MISMATCH,
    NOT_FOUND,
    RNF,
    VE,
    E,
    Item,
    P,
    call,
    code_and_text,
    item,
    refusal,
)
from dynamodb.support.indexed import indexed_table
from dynamodb.support.server import Server, serving
from dynamodb.support.streaming import StreamReader

SEVERAL = "Transaction request cannot include multiple operations on one item"
TOKEN_REUSED = (
    "Specified idempotent token was used with different request parameters within the idempotency window"
)
MISSING_ATTRIBUTE = "The provided expression refers to an attribute that does not exist in the item"


@pytest.fixture
def other(client: Any, name: str) -> Iterator[str]:
    """A second table with the keys pk and sk."""
    clients.create_table(client, f"{name}.other", sort_type="N")
    yield f"{name}.other"
    client.delete_table(TableName=f"{name}.other")


def put(table: str, item: Item, **more: Any) -> Item:
    return {"Put": {"TableName": table, "Item": item, **more}}


def check(table: str, key: Item, condition: str = "attribute_exists(pk)", **more: Any) -> Item:
    return {"ConditionCheck": {"TableName": table, "Key": key, "ConditionExpression": condition, **more}}


def delete(table: str, key: Item, **more: Any) -> Item:
    return {"Delete": {"TableName": table, "Key": key, **more}}


def update(table: str, key: Item, expression: str = "SET x = :x", **more: Any) -> Item:
    values = {":x": {"S": "x"}} if ":x" in expression else None
    given = {} if values is None else {"ExpressionAttributeValues": values}
    return {"Update": {"TableName": table, "Key": key, "UpdateExpression": expression, **given, **more}}


def get(table: str, key: Item, **more: Any) -> Item:
    return {"Get": {"TableName": table, "Key": key, **more}}


def write(client: Any, *actions: Item, **more: Any) -> dict[str, Any]:
    return call(client, "TransactWriteItems", {"TransactItems": list(actions), **more})


def read(client: Any, *gets: Item, **more: Any) -> dict[str, Any]:
    return call(client, "TransactGetItems", {"TransactItems": list(gets), **more})


def refused(client: Any, *actions: Item, **more: Any) -> tuple[str, str]:
    """Return code and text of the error of a transaction, which has no reasons."""
    operation = "TransactGetItems" if actions and "Get" in actions[0] else "TransactWriteItems"
    error = refusal(client, operation, {"TransactItems": list(actions), **more})
    assert "CancellationReasons" not in error.response
    return code_and_text(error)


def reasons(client: Any, *actions: Item, **more: Any) -> list[Any]:
    """Return the reasons of a cancelled transaction: None, or code and text, and the item if there is one."""
    operation = "TransactGetItems" if "Get" in actions[0] else "TransactWriteItems"
    error = refusal(client, operation, {"TransactItems": list(actions), **more})
    found = error.response["CancellationReasons"]
    codes = ", ".join(reason["Code"] for reason in found)
    text = f"Transaction cancelled, please refer cancellation reasons for specific reasons [{codes}]"
    assert code_and_text(error) == ("TransactionCanceledException", text)
    return [
        None
        if reason == {"Code": "None"}
        else (reason["Code"], reason["Message"], *([reason["Item"]] if "Item" in reason else []))
        for reason in found
    ]


def invalid(text: str) -> tuple[str, str]:
    return "ValidationError", text


def nested(levels: int) -> Item:
    value: Item = {"S": "x"}
    for _ in range(levels):
        value = {"L": [value]}
    return value


def sized(size: int, sk: int) -> Item:
    """An item of this size; `sk` has two digits, which makes the key 7 bytes."""
    return item(sk, x={"S": "x" * (size - 8)})


# -- writing --------------------------------------------------------------------------------------------------


@fact("transactions.1", "transactions.2", "transactions.70", "transactions.71")
def test_a_transaction_writes_and_reads_several_tables(client: Any, table: str, other: str) -> None:
    clients.load(client, table, [item(1), item(2), item(3, m={"M": {"a": {"S": "b"}}})])
    done = write(
        client,
        put(table, item(4, b={"B": b"\xff"})),
        update(other, item(1)),
        delete(table, item(1)),
        check(table, item(2)),
    )
    assert done == {}
    answer = read(
        client,
        get(other, item(1)),
        get(table, item(1)),
        get(table, item(3), ProjectionExpression="#m.a", ExpressionAttributeNames={"#m": "m"}),
        get(table, item(2), ProjectionExpression="m"),
        get(table, item(4)),
    )
    assert answer == {
        "Responses": [
            {"Item": item(1, x={"S": "x"})},
            {},
            {"Item": {"m": {"M": {"a": {"S": "b"}}}}},
            {},
            {"Item": item(4, b={"B": b"\xff"})},
        ]
    }


@pytest.mark.slow
@fact("transactions.3", "transactions.4", "transactions.72")
def test_a_transaction_has_1_to_100_elements(client: Any, older: Any, standing: str) -> None:
    least = f"{E}Value '[]' at 'transactItems' failed to satisfy constraint: Member must have length greater than or equal to 1"
    for operation, element in (("TransactWriteItems", check), ("TransactGetItems", get)):
        assert code_and_text(refusal(older, operation, {"TransactItems": []})) == (VE, least)
        elements = [element(standing, item(sk)) for sk in range(101)]
        code, text = code_and_text(refusal(older, operation, {"TransactItems": elements}))
        assert (code, text.startswith(f"{E}Value '[Transact")) == (VE, True)
        assert text.endswith(
            "' at 'transactItems' failed to satisfy constraint: Member must have length less than or equal to 100"
        )
    writes = [put(standing, item(sk, "many")) for sk in range(100)]
    assert write(client, *writes) == {}
    assert len(read(client, *(get(standing, item(sk, "many")) for sk in range(100)))["Responses"]) == 100


@fact("transactions.5", "transactions.7")
def test_the_members_of_the_request_are_checked_together(client: Any, older: Any, standing: str) -> None:
    token = "Value '{}' at 'clientRequestToken' failed to satisfy constraint: Member must have length {} than or equal to {}"
    for text, constraint in (("", ("greater", 1)), ("x" * 37, ("less", 36))):
        error = (VE, E + token.format(text, *constraint))
        assert refused(older, check(standing, item(1)), ClientRequestToken=text) == error
    enum = "Value 'x' at '{}' failed to satisfy constraint: Member must satisfy enum value set: [{}]"
    more = {"ReturnItemCollectionMetrics": "x", "ReturnConsumedCapacity": "x", "ClientRequestToken": ""}
    expected = (
        token.format("", "greater", 1),
        enum.format("returnConsumedCapacity", "INDEXES, TOTAL, NONE"),
        enum.format("returnItemCollectionMetrics", "SIZE, NONE"),
    )
    text = f"3 validation errors detected: {'; '.join(expected)}"
    assert refused(older, check(standing, item(1)), **more) == (VE, text)


@fact("transactions.6")
@pytest.mark.parametrize(
    ("kind", "members"),
    [
        ("Put", ("item", "tableName")),
        ("Delete", ("key", "tableName")),
        ("Update", ("key", "updateExpression", "tableName")),
        ("ConditionCheck", ("key", "tableName", "conditionExpression")),
    ],
)
def test_a_missing_member_is_named_with_its_action(
    client: Any, older: Any, standing: str, kind: str, members: tuple[str, ...]
) -> None:
    path = f"transactItems.2.member.{kind[0].lower()}{kind[1:]}"
    nulls = [
        f"Value null at '{path}.{member}' failed to satisfy constraint: Member must not be null"
        for member in members
    ]
    text = f"{len(nulls)} validation errors detected: {'; '.join(nulls)}"
    assert refused(older, check(standing, item(1)), {kind: {}}) == (VE, text)


NO_ACTION = (
    "Value '' at 'transactItems' failed to satisfy constraint:"
    " TransactWriteRequest should contain Delete or Put or Update or ConditionCheck"
)


@fact("transactions.23")
def test_an_empty_element_is_listed_with_an_invalid_option(client: Any, older: Any) -> None:
    _, option = refused(older, {}, ReturnConsumedCapacity="x")
    both = f"2 validation errors detected: {NO_ACTION}; {option.removeprefix(E)}"
    assert refused(client, {}, ReturnConsumedCapacity="x") == (VE, both)
    _, text = refused(client, {}, ReturnConsumedCapacity="x", ClientRequestToken="x" * 37)
    assert text.startswith(f"{E}Value at 'ClientRequestToken'")
    assert refused(older, {}) == (VE, "TransactItems can only contain one of Check, Put, Update or Delete")


INVALID_SET = f'{P}Input collection ["a", "a"] contains duplicates.'
LARGE = "Item size has exceeded the maximum allowed size"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("action", "text"),
    [
        pytest.param({}, E + NO_ACTION, marks=fact("transactions.8")),
        pytest.param({**put("t", item(1)), **delete("t", item(2))}, "TransactItems can only contain one of Check, Put, Update or Delete", marks=fact("transactions.8")),
        pytest.param(put("t", item(1), ConditionExpression="x"), 'Invalid ConditionExpression: Syntax error; token: "<EOF>", near: "x"', marks=fact("transactions.10")),
        pytest.param(check("t", item(1), ""), "Invalid ConditionExpression: The expression can not be empty;", marks=fact("transactions.10")),
        pytest.param(delete("t", item(1), ExpressionAttributeNames={}), "ExpressionAttributeNames must not be empty", marks=fact("transactions.10")),
        pytest.param(check("t", item(1), ExpressionAttributeNames={"#a": "a"}), "Value provided in ExpressionAttributeNames unused in expressions: keys: {#a}", marks=fact("transactions.10")),
        pytest.param(update("t", item(1), "SET a = :b"), "Invalid UpdateExpression: An expression attribute value used in expression is not defined; attribute value: :b", marks=fact("transactions.10")),
        pytest.param(update("t", item(1), "ADD a :x"), "Invalid UpdateExpression: Incorrect operand type for operator or function; operator: ADD, operand type: STRING, typeSet: ALLOWED_FOR_ADD_OPERAND", marks=fact("transactions.10")),
        pytest.param(check("t", item(1), "a = b" + " " * 4092), "Invalid ConditionExpression: Expression size has exceeded the maximum allowed size;", marks=fact("transactions.11")),
        pytest.param(put("t", sized(409_601, 11)), LARGE, marks=fact("transactions.12")),
        pytest.param(put("t", item(1, "")), EMPTY_KEY, marks=fact("transactions.13")),
        pytest.param(delete("t", item(1, "")), EMPTY_KEY, marks=fact("transactions.13")),
        pytest.param(put("t", item(1, x={"SS": ["a", "a"]})), INVALID_SET, marks=fact("transactions.14")),
        pytest.param(delete("t", item(1, x={"SS": ["a", "a"]})), INVALID_SET, marks=fact("transactions.14")),
        pytest.param(
            {"Update": {"TableName": "t", "Key": item(1), "UpdateExpression": "SET a = :x", "ExpressionAttributeValues": {":x": {"SS": ["a", "a"]}}}},
            INVALID_SET,
            marks=fact("transactions.14"),
        ),
    ],
)  # fmt: skip
@fact("transactions.17", "transactions.18")
def test_an_invalid_action_refuses_the_whole_request(
    client: Any, standing: str, action: Item, text: str
) -> None:
    def named(each: Item) -> Item:
        return {kind: {**members, "TableName": standing} for kind, members in each.items()}

    before, later = put("t", item(99, "unwritten")), check("t", item(2), "(")
    actions = [named(each) for each in (before, action, *([] if text == EMPTY_KEY else [later]))]
    assert refused(client, *actions) == (VE, text)
    assert read(client, get(standing, item(99, "unwritten"))) == {"Responses": [{}]}


@fact("transactions.22")
def test_placeholders_without_an_expression_are_ignored(client: Any, standing: str) -> None:
    key, names = item(1, "placeholders"), {"ExpressionAttributeNames": {"#a": "pk"}}
    for placeholders in (names, {"ExpressionAttributeValues": {":a": {"S": "a"}}}):
        for action, found in ((put, {"Item": key}), (delete, {})):
            assert write(client, action(standing, key, **placeholders)) == {}
            assert read(client, get(standing, key, **names)) == {"Responses": [found]}


@pytest.mark.slow
@fact("transactions.20")
@pytest.mark.parametrize("levels", [32, 60])
def test_a_deep_value_cancels_an_update_and_is_allowed_in_a_check(
    client: Any, table: str, levels: int
) -> None:
    clients.load(client, table, [item(1, x=nested(31), b={"B": b"\xff"})])
    deep = {"ExpressionAttributeValues": {":x": nested(levels), ":b": {"B": b"\xff"}}}
    text = "Nesting Levels have exceeded supported limits: Attributes in the item have nested levels beyond supported limit"
    updating = update(table, item(1), "SET x = :x, b = :b", **deep)
    assert reasons(client, put(table, item(2)), updating) == [None, invalid(text)]
    assert write(client, check(table, item(1), "x <> :x AND b = :b", **deep)) == {}
    [(code, _)] = reasons(client, check(table, item(1), "x = :x AND b = :b", **deep))
    assert code == "ConditionalCheckFailed"
    deep["ExpressionAttributeValues"][":b"] = {"SS": []}
    assert refused(client, check(table, item(1), "x <> :x AND b = :b", **deep))[0] == VE


@fact("transactions.11")
def test_an_expression_may_have_4096_bytes(client: Any, standing: str) -> None:
    assert write(client, put(standing, item(1), ConditionExpression="NOT a = b" + " " * 4087)) == {}


@fact("transactions.9", "transactions.16", "transactions.19", "transactions.73", "transactions.76")
def test_several_operations_on_an_item_and_missing_tables_are_refused(client: Any, standing: str) -> None:
    one = {"pk": {"S": "a"}, "sk": {"N": "1.0"}}
    wrong = {"pk": {"S": "a"}}
    for actions in (
        (put(standing, item(1)), check(standing, one)),
        (update(standing, item(1)), delete(standing, one)),
        (get(standing, item(1)), get(standing, one)),
    ):
        first = actions[0]
        away = {kind: {**members, "TableName": "no.such"} for kind, members in first.items()}
        assert refused(client, *actions) == (VE, SEVERAL)
        assert refused(client, away, *actions) == (VE, SEVERAL)
        mistaken = get(standing, wrong) if "Get" in first else delete(standing, wrong)
        assert refused(client, mistaken, away) == (RNF, NOT_FOUND)


@pytest.mark.slow
@fact("transactions.9", "transactions.73", "batches.9", "batches.35")
def test_an_item_is_the_same_whatever_its_table_is_called(name: str) -> None:
    """With `--shared`, all accounts have the same tables, and an ARN has only one of them."""
    with serving("--nodes", "1", "--shared") as shared:
        client = clients.connect(shared.url, account="1" * 12)
        arn = clients.create_table(client, name, sort_type="N")["TableDescription"]["TableArn"]
        for element in (put, get):
            assert refused(client, element(name, item(1)), element(arn, item(1))) == (VE, SEVERAL)
        keys = {"RequestItems": {each: {"Keys": [item(1)]} for each in (name, arn)}}
        puts = {"RequestItems": {each: [{"PutRequest": {"Item": item(1)}}] for each in (name, arn)}}
        for operation, request in (("BatchGetItem", keys), ("BatchWriteItem", puts)):
            error = refusal(client, operation, request)
            assert code_and_text(error) == (VE, "Provided list of item keys contains duplicates")


@fact("transactions.21", "transactions.79")
def test_the_tables_of_a_transaction_belong_to_one_account(client: Any, url: str, table: str) -> None:
    other = clients.connect(url, account="1" * 12)
    arn = clients.create_table(other, table, sort_type="N")["TableDescription"]["TableArn"]
    assert write(client, put(arn, item(1))) == {}
    for action, key in ((put, item(2)), (get, item(1))):
        code, text = refused(client, action(table, key), action(arn, key))
        assert (code, text) == (
            VE,
            "Invalid request! All tables in the request must be from a single account.",
        )
    assert read(client, get(arn, item(2))) == {"Responses": [{}]}
    other.delete_table(TableName=table)


@pytest.mark.slow
@fact("transactions.15", "transactions.78")
def test_the_items_of_a_transaction_have_4_mb(client: Any, table: str) -> None:
    rest = 4 * 1024**2 - 10 * 409_600
    large = [put(table, sized(409_600, sk)) for sk in range(10, 20)]
    assert write(client, *large, put(table, sized(rest, 20))) == {}
    keys = [get(table, item(sk)) for sk in range(10, 21)]
    assert len(read(client, *keys)["Responses"]) == 11
    client.put_item(TableName=table, Item=item(21))
    assert refused(client, *keys, get(table, item(21))) == (VE, "Payload in response is too large.")
    large.append(put(table, sized(rest + 1, 20)))
    text = "Transaction payload size cannot exceed 4MB. Payload Size: "
    assert refused(client, *large) == (VE, f"{text}4194305")
    assert refused(client, *large, put(table, sized(100, 22))) == (VE, f"{text}4194405")


# -- cancellation ---------------------------------------------------------------------------------------------


@fact(
    "transactions.30", "transactions.31", "transactions.32", "transactions.33", "protocol.48", "protocol.52"
)
def test_every_reason_is_reported_in_its_place(client: Any, filled: str) -> None:
    old = {"ReturnValuesOnConditionCheckFailure": "ALL_OLD"}
    absent = "attribute_not_exists(pk)"
    found = reasons(
        client,
        put(filled, item(20)),
        put(filled, item(0), ConditionExpression=absent, **old),
        check(filled, item(1), absent),
        check(filled, item(2), **old),
        delete(filled, item(21), ConditionExpression="attribute_exists(pk)", **old),
        update(filled, item(3), ConditionExpression=absent, **old),
    )
    failed = ("ConditionalCheckFailed", "The conditional request failed")
    assert found == [
        None,
        (*failed, item(0, even={"BOOL": True})),
        failed,
        None,
        failed,
        (*failed, item(3, even={"BOOL": False})),
    ]
    assert read(client, get(filled, item(20)), get(filled, item(3))) == {
        "Responses": [{}, {"Item": item(3, even={"BOOL": False})}]
    }


@pytest.mark.parametrize(
    ("action", "text"),
    [
        pytest.param(delete("t", {"pk": {"S": "a"}}), MISMATCH, marks=fact("transactions.34")),
        pytest.param(check("t", {"pk": {"S": "a"}, "sk": {"S": "1"}}), MISMATCH, marks=fact("transactions.34")),
        pytest.param(put("t", {"pk": {"S": "a"}}), f"{P}Missing the key sk in the item", marks=fact("transactions.35")),
        pytest.param(put("t", {"pk": {"N": "1"}, "sk": {"N": "1"}}), f"{P}Type mismatch for key pk expected: S actual: N", marks=fact("transactions.35")),
        pytest.param(update("t", item(1), "SET x = y"), MISSING_ATTRIBUTE, marks=fact("transactions.36")),
        pytest.param(update("t", item(1), "SET y.z = :x"), "The document path provided in the update expression is invalid for update", marks=fact("transactions.36")),
        pytest.param(update("t", item(1), "SET sk = :x"), f"{P}Cannot update attribute sk. This attribute is part of the key", marks=fact("transactions.37")),
    ],
)  # fmt: skip
@fact("transactions.44")
def test_an_impossible_action_cancels_the_transaction(
    client: Any, standing: str, action: Item, text: str
) -> None:
    [(kind, members)] = action.items()
    actions = [put(standing, item(5)), {kind: {**members, "TableName": standing}}, check(standing, item(77))]
    failed = ("ConditionalCheckFailed", "The conditional request failed")
    has_valid_key = members.get("Key") == item(1)
    expected = [None, invalid(text), failed if has_valid_key else None]
    assert reasons(client, *actions) == expected
    assert reasons(client, *reversed(actions)) == expected[::-1]


@fact("transactions.35")
def test_items_without_a_key_are_not_the_same_item(client: Any, standing: str) -> None:
    missing = invalid(f"{P}Missing the key sk in the item")
    assert reasons(client, *[put(standing, {"pk": {"S": "a"}})] * 2) == [missing, missing]


@fact("transactions.36", "transactions.38")
def test_an_update_that_the_item_or_an_index_does_not_allow_cancels_the_transaction(
    client: Any, name: str
) -> None:
    with indexed_table(client, name):
        client.put_item(TableName=name, Item=item(1, s={"S": "a"}))
        one = {"ExpressionAttributeValues": {":one": {"N": "1"}}}
        found = reasons(
            client, update(name, item(1), "ADD s :one", **one), update(name, item(2), "SET s = :one", **one)
        )
        assert found == [
            invalid("An operand in the update expression has an incorrect data type"),
            invalid(f"{P}Type mismatch for Index Key s Expected: S Actual: N IndexName: by-s"),
        ]


@fact("transactions.39", "values.84")
def test_an_updated_item_has_400_kb(client: Any, standing: str) -> None:
    client.put_item(TableName=standing, Item=sized(409_598, 11))
    assert write(client, update(standing, item(11), "SET y = :x")) == {}
    found = reasons(client, update(standing, item(11), "SET yy = :x"))
    assert found == [invalid("Item size to update has exceeded the maximum allowed size")]


@fact("transactions.38", "transactions.61", "transactions.81", "transactions.85", "transactions.86")
def test_indexes_follow_and_consume_capacity_once(client: Any, name: str) -> None:
    with indexed_table(client, name):
        more = {"ReturnConsumedCapacity": "INDEXES", "ReturnItemCollectionMetrics": "SIZE"}
        written = write(client, put(name, item(1, s={"S": "a"})), put(name, item(2, "b")), **more)
        once, twice = ({"CapacityUnits": units, "WriteCapacityUnits": units} for units in (1.0, 4.0))
        assert written == {
            "ConsumedCapacity": [
                {
                    "TableName": name,
                    "CapacityUnits": 5.0,
                    "WriteCapacityUnits": 5.0,
                    "Table": twice,
                    "LocalSecondaryIndexes": {"by-s": once},
                }
            ],
            "ItemCollectionMetrics": {
                name: [
                    {"ItemCollectionKey": {"pk": {"S": pk}}, "SizeEstimateRangeGB": [0.0, 1.0]}
                    for pk in ("a", "b")
                ]
            },
        }
        updated = write(
            client,
            update(name, item(1), "SET s = :x"),
            delete(name, item(2, "b")),
            ReturnConsumedCapacity="TOTAL",
        )
        assert updated["ConsumedCapacity"] == [
            {"TableName": name, "CapacityUnits": 6.0, "WriteCapacityUnits": 6.0}
        ]
        found = client.scan(TableName=name, IndexName="by-s")["Items"]
        assert found == [item(1, s={"S": "x"})]
        mistaken = put(name, item(3, s={"N": "1"}))
        text = f"{P}Type mismatch for Index Key s Expected: S Actual: N IndexName: by-s"
        assert reasons(client, mistaken, put(name, item(4))) == [invalid(text), None]


@fact("transactions.61")
def test_a_global_index_follows(client: Any, name: str) -> None:
    attributes = {"pk": "S", "sk": "N", "s": "S"}
    client.create_table(
        TableName=name,
        AttributeDefinitions=[
            {"AttributeName": each, "AttributeType": kind} for each, kind in attributes.items()
        ],
        KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": "sk", "KeyType": "RANGE"}],
        GlobalSecondaryIndexes=[
            {
                "IndexName": "by-s",
                "KeySchema": [{"AttributeName": "s", "KeyType": "HASH"}],
                "Projection": {"ProjectionType": "ALL"},
            }
        ],
        BillingMode="PAY_PER_REQUEST",
    )
    more = {"ReturnConsumedCapacity": "TOTAL"}
    written = write(client, put(name, item(1, s={"S": "x"})), update(name, item(2), "SET s = :x"), **more)
    assert written["ConsumedCapacity"][0]["CapacityUnits"] == 2 * 2 + 2
    found = client.scan(TableName=name, IndexName="by-s")["Items"]
    assert sorted(each["sk"]["N"] for each in found) == ["1", "2"]
    client.delete_table(TableName=name)


# -- idempotency and effects ----------------------------------------------------------------------------------


@fact("transactions.50", "transactions.51", "transactions.52", "transactions.53")
def test_a_token_makes_a_repeated_call_idempotent(client: Any, table: str) -> None:
    client.put_item(TableName=table, Item=sized(9000, 11))
    actions = [delete(table, item(11)), update(table, item(12), "ADD n :one")]
    actions[1]["Update"]["ExpressionAttributeValues"] = {":one": {"N": "1"}}
    token = {"ClientRequestToken": f"token {table}"}
    token["ReturnConsumedCapacity"] = "INDEXES"
    first = write(client, *actions, **token)
    units = {"CapacityUnits": 20.0, "WriteCapacityUnits": 20.0}
    assert first["ConsumedCapacity"] == [{"TableName": table, **units, "Table": units}]
    for option in ({"ReturnConsumedCapacity": "NONE"}, {"ReturnItemCollectionMetrics": "SIZE"}):
        assert refused(client, *actions, **token | option) == (
            "IdempotentParameterMismatchException",
            TOKEN_REUSED,
        )
    again = write(client, *actions, **token)
    units = {"CapacityUnits": 8.0, "ReadCapacityUnits": 8.0}
    assert again["ConsumedCapacity"] == [{"TableName": table, **units, "Table": units}]
    for action in actions:
        [members] = action.values()
        members["ReturnValuesOnConditionCheckFailure"] = "ALL_OLD"
    assert write(client, *actions, **token, ReturnItemCollectionMetrics="NONE") == again
    assert read(client, get(table, item(12))) == {"Responses": [{"Item": item(12, n={"N": "1"})}]}
    code, text = refused(client, actions[0], **token)
    assert code == "IdempotentParameterMismatchException"
    assert text == TOKEN_REUSED


def reversed_order(tree: Any) -> Any:
    """Return an item with its attributes, and those of its maps, in the opposite order."""
    if not isinstance(tree, dict):
        return tree
    return {name: reversed_order(value) for name, value in reversed(tree.items())}


@fact("transactions.56")
def test_a_repeated_call_may_have_its_attributes_in_another_order(client: Any, table: str) -> None:
    """Maps have no order in some languages, and SDKs send them as they are."""
    new = item(1, m={"M": {"a": {"S": "a"}, "b": {"S": "b"}}})
    token = {"ClientRequestToken": f"order {table}"}
    assert write(client, put(table, new), update(table, item(2)), **token) == {}
    client.delete_item(TableName=table, Key=item(1))
    actions = put(table, reversed_order(new)), update(table, reversed_order(item(2)))
    assert write(client, *actions, **token) == {}
    assert read(client, get(table, item(1))) == {"Responses": [{}]}
    code, _ = refused(client, put(table, new), delete(table, item(2)), **token)
    assert code == "IdempotentParameterMismatchException"


@fact("transactions.57")
def test_a_call_can_be_repeated_after_an_index_was_created(client: Any, table: str) -> None:
    token = {"ClientRequestToken": f"index {table}"}
    assert write(client, update(table, item(1)), **token) == {}
    client.delete_item(TableName=table, Key=item(1))
    index = {
        "IndexName": "by-x",
        "KeySchema": [{"AttributeName": "x", "KeyType": "HASH"}],
        "Projection": {"ProjectionType": "ALL"},
    }
    client.update_table(
        TableName=table,
        AttributeDefinitions=[{"AttributeName": "x", "AttributeType": "S"}],
        GlobalSecondaryIndexUpdates=[{"Create": index}],
    )
    assert write(client, update(table, item(1)), **token) == {}
    assert read(client, get(table, item(1))) == {"Responses": [{}]}


@fact("transactions.60", "streams.23")
def test_a_transaction_creates_a_record_for_each_changed_item(client: Any, streams: Any, name: str) -> None:
    stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
    created = clients.create_table(client, name, sort_type="N", StreamSpecification=stream)
    client.put_item(TableName=name, Item=item(3))
    assert write(client, delete(name, item(9)), put(name, item(3))) == {}
    assert write(client, put(name, item(1)), update(name, item(2)), check(name, item(3))) == {}
    reader = StreamReader(streams, created["TableDescription"]["LatestStreamArn"])
    found = [(record["eventName"], record["dynamodb"]["Keys"]) for record in reader.records()]
    assert found[0] == ("INSERT", item(3))
    assert sorted(found[1:], key=str) == [("INSERT", item(1)), ("INSERT", item(2))]
    client.delete_table(TableName=name)


# -- reading --------------------------------------------------------------------------------------------------


@fact("transactions.74", "transactions.75")
def test_an_invalid_key_cancels_a_read_but_invalid_values_refuse_it(client: Any, standing: str) -> None:
    keys: list[Item] = [{}, {"pk": {"S": "a"}}, item(1, ""), {"pk": {"S": "a"}, "sk": {"S": "1"}}]
    found = reasons(client, get(standing, item(1)), *(get(standing, key) for key in keys))
    texts = (MISMATCH, MISMATCH, EMPTY_KEY, MISMATCH)
    assert found == [None, *map(invalid, texts)]
    for action, text in (
        (get(standing, item(1), ProjectionExpression="a,"), 'Invalid ProjectionExpression: Syntax error; token: "<EOF>", near: ","'),
        (get(standing, {"pk": {"SS": ["a", "a"]}}), INVALID_SET),
        (get(standing, {"pk": {"N": "x"}}), "The parameter cannot be converted to a numeric value: x"),
    ):  # fmt: skip
        assert refused(client, get(standing, {}), action) == (VE, text)


@fact("transactions.80", "transactions.82", "transactions.84", "transactions.85", "capacity.4")
def test_transactions_consume_twice_the_capacity(client: Any, table: str, other: str) -> None:
    clients.load(client, table, [sized(2500, 11), sized(4097, 12)])
    more = {"ReturnConsumedCapacity": "TOTAL"}

    def units(kind: str, **tables: float) -> list[Item]:
        names = {"one": table, "two": other}
        return [
            {"TableName": names[each], "CapacityUnits": found, f"{kind}CapacityUnits": found}
            for each, found in tables.items()
        ]

    written = write(
        client,
        put(table, sized(1025, 11)),  # 6, of the old item
        put(table, sized(1025, 13)),  # 4
        delete(table, item(14)),  # 2, of nothing
        check(table, item(12)),  # 10
        check(other, item(1), "attribute_not_exists(pk)"),  # 2, of nothing
        **more,
    )
    assert written["ConsumedCapacity"] == units("Write", one=22.0, two=2.0)
    found = read(client, get(table, item(12)), get(table, item(11)), get(other, item(1)), **more)
    assert found["ConsumedCapacity"] == units("Read", one=6.0, two=2.0)
    assert "ConsumedCapacity" not in read(client, get(table, item(12)))


# -- conflicts ------------------------------------------------------------------------------------------------


PROVISIONED = "ProvisionedThroughputExceededException"
CONFLICT = "Transaction is ongoing for the item"
THROTTLED = (
    "Throughput exceeds the current capacity of your table or index. DynamoDB is automatically scaling your table"
    " or index so please try again shortly. If exceptions persist, check if you have a hot key:"
    " https://docs.aws.amazon.com/amazondynamodb/latest/developerguide/bp-partition-key-design.html."
)
INDEX_THROTTLED = (
    "Throughput exceeds the current capacity for one or more global secondary indexes. DynamoDB is automatically"
    " scaling your index so please try again shortly."
)
EXCEEDED = (
    "The level of configured provisioned throughput for the table was exceeded."
    " Consider increasing your provisioning level with the UpdateTable API."
)
INDEX_EXCEEDED = (
    "The level of configured provisioned throughput for one or more global secondary indexes of the table was exceeded."
    " Consider increasing your provisioning level for the under-provisioned global secondary indexes with the"
    " UpdateTable API"
)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fault", "reason"),
    [
        pytest.param({"verb": "conflict"}, ("TransactionConflict", CONFLICT), marks=fact("transactions.40", "transactions.77")),
        ({"verb": "throttle"}, ("ThrottlingError", THROTTLED)),
        ({"verb": "throttle", "reason": "IndexWriteMaxOnDemandThroughputExceeded"}, ("ThrottlingError", INDEX_THROTTLED)),
        ({"verb": "throttle", "error": PROVISIONED}, ("ProvisionedThroughputExceeded", EXCEEDED)),
        (
            {"verb": "throttle", "error": PROVISIONED, "reason": "IndexWriteProvisionedThroughputExceeded"},
            ("ProvisionedThroughputExceeded", INDEX_EXCEEDED),
        ),
    ],
)  # fmt: skip
@fact("transactions.41")
def test_conflicts_and_throttling_are_reasons(
    client: Any, cluster: Server, table: str, other: str, fault: Item, reason: tuple[str, str]
) -> None:
    writes = [put(table, item(1)), put(table, item(2)), put(other, item(2))]
    reads = [get(other, item(1)), get(table, item(2))]
    id_ = cluster.change("faults", **fault, table=table, key=item(2), count=2)["id"]
    assert reasons(client, *writes) == [None, reason, None]
    assert reasons(client, *reads) == [None, reason]
    assert write(client, *writes) == {}
    cluster.remove(f"faults/{id_}")


@pytest.mark.slow
@fact("items.81", "transactions.40", "transactions.54", "transactions.62", "transactions.77")
def test_a_running_transaction_refuses_others_but_no_plain_reads(
    client: Any, cluster: Server, table: str, other: str
) -> None:
    """Slow messages between the nodes keep the transaction running while others meet it."""
    client.put_item(TableName=table, Item=item(1))
    key = {"TableName": table, "Key": item(1)}
    actions = [update(table, item(1)), update(other, item(1))]
    meetings: dict[str, Callable[[str], Any]] = {
        "TransactionConflictException": lambda _: client.update_item(**key),
        "[TransactionConflict]": lambda _: read(client, get(table, item(1))),
        "TransactionInProgressException": lambda token: write(client, *actions, ClientRequestToken=token),
        "[None, TransactionConflict]": lambda _: write(
            client, check(table, item(2), "NOT a = b"), actions[0]
        ),
    }
    slow = cluster.change("faults", verb="delay", node="n1", ms=60)["id"]
    try:
        with ThreadPoolExecutor(1) as thread:
            for attempt in range(20):
                token = f"{table} {attempt}"
                running = thread.submit(write, client, *actions, ClientRequestToken=token)
                while meetings and not running.done():
                    for error in list(meetings):
                        try:
                            meetings[error](token)
                        except ClientError as met:
                            if error in str(met):
                                del meetings[error]
                                assert "Item" in client.get_item(**key)
                                condition = {
                                    "pk": {"AttributeValueList": [{"S": "a"}], "ComparisonOperator": "EQ"}
                                }
                                assert client.query(TableName=table, KeyConditions=condition)["Count"] == 1
                                assert client.scan(TableName=table)["Count"] == 1
                if not meetings:
                    break
        assert list(meetings) == []
    finally:
        cluster.remove(f"faults/{slow}")


@fact("transactions.38")
def test_an_empty_index_key_is_rejected_before_the_transaction(client: Any, name: str) -> None:
    empty = {"S": ""}
    values = {"ExpressionAttributeValues": {":e": empty}}
    with indexed_table(client, name):
        for action in put(name, item(1, s=empty)), update(name, item(1), "SET s = :e", **values):
            with pytest.raises(ClientError, match=r"\(ValidationException\).*secondary index key"):
                client.transact_write_items(TransactItems=[action])
        assert write(client, update(name, item(1), "SET t = :e", **values)) == {}
        nested = update(name, item(1), "SET s.part = :e", **values)  # an invalid path, not an empty key
        with pytest.raises(ClientError, match="TransactionCanceledException"):
            client.transact_write_items(TransactItems=[nested])
        for statement in (
            f"INSERT INTO \"{name}\" VALUE {{'pk': 'a', 'sk': 2, 's': ''}}",
            f"UPDATE \"{name}\" SET s = '' WHERE pk = 'a' AND sk = 1",
        ):
            with pytest.raises(ClientError, match=r"\(ValidationException\).*secondary index key"):
                client.execute_transaction(TransactStatements=[{"Statement": statement}])
