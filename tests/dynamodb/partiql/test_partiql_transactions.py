"""ExecuteTransaction: errors of statements, reasons of a cancelled transaction, and answers."""

from typing import Any

import pytest

from dynamodb.facts import fact
from dynamodb.support.calls import EMPTY_KEY, MISMATCH, VE, E, Item, call, code_and_text, item, refusal
from dynamodb.support.statements import request, stored

KEY = "WHERE pk = 'a' AND sk = "
MIXED = "ExecuteTransaction API does not support both read and write operations in the same request."
SEVERAL = "Transaction request cannot include multiple operations on one item"
UNFIXED = "Select statements within ExecuteTransaction must specify the primary key in the where clause."
BARE_EXISTS = "EXISTS() must contain a single item read with additional condition"


def transaction(client: Any, table: str, *texts: str, **more: Any) -> dict[str, Any]:
    statements = [request(text, table) for text in texts]
    return call(client, "ExecuteTransaction", {"TransactStatements": statements, **more})


def refused(client: Any, table: str, *texts: str) -> tuple[str, str]:
    statements = [request(text, table) for text in texts]
    return code_and_text(refusal(client, "ExecuteTransaction", {"TransactStatements": statements}))


@fact("partiql.7")
def test_a_transaction_has_1_to_100_statements(client: Any, standing: str) -> None:
    at = "'transactStatements' failed to satisfy constraint: Member must have length"
    assert refused(client, standing) == (VE, f"{E}Value '[]' at {at} greater than or equal to 1")
    texts = [f"SELECT * FROM TABLE {KEY}{sk}" for sk in range(101)]
    assert len(transaction(client, standing, *texts[:100])["Responses"]) == 100
    assert refused(client, standing, *texts)[1].endswith(f"' at {at} less than or equal to 100")


@pytest.mark.parametrize(
    ("texts", "error"),
    [
        pytest.param((f"SELECT * FROM TABLE {KEY}1", f"DELETE FROM TABLE {KEY}2"), MIXED, marks=fact("partiql.108")),
        pytest.param((f"SELECT * FROM TABLE {KEY}1", f"EXISTS(SELECT * FROM TABLE {KEY}2 AND x = 1)"), MIXED, marks=fact("partiql.108")),
        pytest.param((f"SELECT * FROM TABLE {KEY}1", f"SELECT x FROM TABLE {KEY}1.0"), SEVERAL, marks=fact("partiql.109")),
        pytest.param(("INSERT INTO TABLE VALUE {'pk': 'a', 'sk': 1}", f"EXISTS(SELECT * FROM TABLE {KEY}1 AND x = 1)"), SEVERAL, marks=fact("partiql.109")),
    ],
)  # fmt: skip
def test_a_combination_of_statements_is_refused(
    client: Any, standing: str, texts: tuple[str, ...], error: str
) -> None:
    assert refused(client, standing, *texts) == (VE, error)


@pytest.mark.slow
@fact("partiql.120")
@pytest.mark.parametrize(
    ("text", "error"),
    [
        pytest.param(f"UPDATE TABLE SET x = 1 {KEY}1 RETURNING ALL OLD *", "RETURNING clause is not supported in ExecuteTransaction.", marks=fact("partiql.110")),
        pytest.param(f"SELECT * FROM TABLE.idx {KEY}1", "Reads on indices are not supported within transactions.", marks=fact("partiql.111")),
        pytest.param("SELECT * FROM TABLE WHERE pk = 'a'", UNFIXED, marks=fact("partiql.121")),
        pytest.param("SELECT * FROM TABLE", UNFIXED, marks=fact("partiql.121")),
        pytest.param(f"SELECT * FROM TABLE {KEY}1 AND x = 1", UNFIXED, marks=fact("partiql.121")),
        pytest.param(f"EXISTS(SELECT * FROM TABLE {KEY}1)", BARE_EXISTS, marks=fact("partiql.122")),
        pytest.param("EXISTS(SELECT * FROM TABLE WHERE pk = 'a' AND x = 1)", BARE_EXISTS, marks=fact("partiql.122")),
        pytest.param("EXISTS(SELECT * FROM TABLE)", BARE_EXISTS, marks=fact("partiql.122")),
        ("DELETE FROM TABLE WHERE pk = 'a'", "Where clause does not contain a mandatory equality on all key attributes"),
        ("SLECT * FROM TABLE", "Statement wasn't well formed, can't be processed: Expected data manipulation"),
        ("INSERT INTO TABLE VALUE {'pk': '', 'sk': 1}", EMPTY_KEY),
    ],
)  # fmt: skip
def test_an_invalid_statement_is_named_in_the_error(
    client: Any, standing: str, text: str, error: str
) -> None:
    valid = f"SELECT * FROM TABLE {KEY}9" if text.startswith("SELECT") else f"DELETE FROM TABLE {KEY}9"
    expected = (VE, f"Validation failed in TransactStatements[1]: {error}")
    assert refused(client, standing, valid, text) == expected


@fact("partiql.123")
def test_an_invalid_parameter_has_the_bare_text(client: Any, standing: str) -> None:
    statement = request(f"UPDATE TABLE SET x = ? {KEY}1", standing, {"N": "x"})
    error = refusal(client, "ExecuteTransaction", {"TransactStatements": [statement]})
    assert code_and_text(error) == (VE, "The parameter cannot be converted to a numeric value: x")


@fact("partiql.112", "partiql.114", "partiql.124", "partiql.125")
def test_writes_take_effect_together_and_once(client: Any, filled: str) -> None:
    texts = (
        "INSERT INTO TABLE VALUE {'pk': 'a', 'sk': 20}",
        f"UPDATE TABLE SET n = 1 {KEY}1",
        f"DELETE FROM TABLE {KEY}2",
        f"EXISTS(SELECT * FROM TABLE {KEY}3 AND even = FALSE)",
        f"EXISTS(SELECT * FROM TABLE {KEY}21 AND pk IS MISSING)",
    )
    more = {"ClientRequestToken": f"once {filled}", "ReturnConsumedCapacity": "TOTAL"}
    for kind in ("Write", "Read"):  # the second call repeats the first
        units = {"CapacityUnits": 10.0, f"{kind}CapacityUnits": 10.0}
        consumed = [{"TableName": filled, **units}]
        assert transaction(client, filled, *texts, **more) == {"Responses": [], "ConsumedCapacity": consumed}
    changed = [stored(client, filled, sk) for sk in (20, 1, 2)]
    assert changed == [item(20), item(1, even={"BOOL": False}, n={"N": "1"}), None]


@fact("partiql.112", "partiql.113", "partiql.126", "partiql.127")
def test_every_statement_gets_a_reason(client: Any, filled: str) -> None:
    texts = (
        "INSERT INTO TABLE VALUE {'pk': 'a', 'sk': 1}",
        "INSERT INTO TABLE VALUE {'pk': 'a', 'sk': 20}",
        f"UPDATE TABLE SET n = 1 {KEY}21",
        f"DELETE FROM TABLE {KEY}2 AND even = FALSE",
        f"EXISTS(SELECT * FROM TABLE {KEY}4 AND even = FALSE)",
        f"UPDATE TABLE SET n = m {KEY}5",
        f"DELETE FROM nowhere {KEY}1",
        "DELETE FROM TABLE WHERE pk = 'a' AND sk = 'x'",
    )
    old = {"ReturnValuesOnConditionCheckFailure": "ALL_OLD"}
    statements = [request(text, filled, **old) for text in texts]
    error = refusal(client, "ExecuteTransaction", {"TransactStatements": statements})
    failed: Item = {"Code": "ConditionalCheckFailed", "Message": "The conditional request failed"}
    missing = "The provided expression refers to an attribute that does not exist in the item"
    assert code_and_text(error)[0] == "TransactionCanceledException"
    assert error.response["CancellationReasons"] == [
        {"Code": "DuplicateItem", "Message": "Duplicate primary key exists in table"},
        {"Code": "None"},
        failed,
        {**failed, "Item": item(2, even={"BOOL": True})},
        {**failed, "Item": item(4, even={"BOOL": True})},
        {"Code": "ValidationError", "Message": missing},
        {"Code": "ResourceNotFound", "Message": "Requested resource not found"},
        {"Code": "ValidationError", "Message": MISMATCH},
    ]
    assert stored(client, filled, 20) is None


@fact("partiql.115", "partiql.125", "partiql.127")
def test_each_read_returns_an_item(client: Any, filled: str) -> None:
    texts = (f"SELECT * FROM TABLE {KEY}1", f"SELECT * FROM TABLE {KEY}99", f"SELECT even FROM TABLE {KEY}2")
    answer = transaction(client, filled, *texts, ReturnConsumedCapacity="INDEXES")
    even = {"BOOL": True}
    assert answer["Responses"] == [{"Item": item(1, even={"BOOL": False})}, {}, {"Item": {"even": even}}]
    units = {"CapacityUnits": 6.0, "ReadCapacityUnits": 6.0}
    assert answer["ConsumedCapacity"] == [{"TableName": filled, **units, "Table": units}]
    impossible = (f"SELECT * FROM nowhere {KEY}1", f"SELECT * FROM TABLE {KEY}'x'")
    statements = [request(text, filled) for text in (texts[0], *impossible)]
    error = refusal(client, "ExecuteTransaction", {"TransactStatements": statements})
    assert [each["Code"] for each in error.response["CancellationReasons"]] == [
        "None",
        "ResourceNotFound",
        "ValidationError",
    ]


@fact("partiql.162")
def test_an_item_without_the_selected_attributes_is_empty(client: Any, filled: str) -> None:
    answer = transaction(client, filled, f"SELECT x FROM TABLE {KEY}1", f"SELECT x FROM TABLE {KEY}99")
    assert answer["Responses"] == [{"Item": {}}, {}]
