"""Invalid statements and their errors. `TABLE` is replaced by the name of an empty table.

`LENGTH` in an error is the length of that name in quotes.
"""

import re
from typing import Any

import pytest

from dynamodb.facts import fact
from dynamodb.support.calls import RNF, VE, E, Item, P, code_and_text, refusal
from dynamodb.support.clients import create_table
from dynamodb.support.statements import refused

WF = "Statement wasn't well formed, can't be processed: "
OPERAND = "Incorrect operand type for operator or function; operator or function: {}, operand type: {}"
KEY_NOT_FIXED = "Where clause does not contain a mandatory equality on all key attributes"
OVERFLOW = "Number overflow. Attempting to store a number with magnitude larger than supported range"
NO_INDEX = "This operation is not supported on an index"
MISFIT = "Key attribute's data type should match its data type in table's schema: Key "
MIXED_SET = "Unsupported data type in Bag. DynamoDB only supports either numbers or strings in bags"
NO_OPERANDS = (
    "Incorrect number of operands for operator or function; operator or function: {}, number of operands: 0"
)
WHERE_KEY = "WHERE pk = 'a' AND sk = 1"


def _refusals(*rows: tuple[str, str, str]) -> list[Any]:
    """Return parameters from rows of a statement, the text of its error, and the fact that it verifies, if any."""
    return [pytest.param(text, error, marks=fact(name) if name else ()) for text, error, name in rows]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "error"),
    _refusals(
        ("CREATE TABLE x", f"{WF}Expected data manipulation", "partiql.88"),
        (" ", f"{WF}Expected data manipulation", "partiql.88"),
        ("'SELECT'", f"{WF}Expected data manipulation", "partiql.88"),
        ("SELECT a, b", f"{WF}Expected FROM after SELECT list", "partiql.150"),
        (f"UPDATE TABLE {WHERE_KEY}", f"{WF}Expected data manipulation", "partiql.150"),
        ("UPDATE TABLE FROM TABLE SET a = 1", f"{WF}Expected data manipulation", "partiql.150"),
        ("INSERT INTO TABLE", f"{WF}Unexpected term", "partiql.150"),
        ("INSERT INTO TABLE VALUE {'pk': 'a'", f"{WF}Expected RIGHT_CURLY", "partiql.150"),
        ("INSERT INTO TABLE VALUE {'s': <<1}", f"{WF}Expected RIGHT_DOUBLE_ANGLE_BRACKET", "partiql.150"),
        ("SELECT * FROM TABLE; SELECT", f"{WF}Unexpected token after semicolon. (Only one query is allowed.)", "partiql.150"),
        ("UPSERT INTO TABLE VALUE {}", f"{WF}Unexpected token after expression", "partiql.150"),
        ("SELECT * FROM TABLE LIMIT 5", "Unsupported clause: LIMIT at 1:LENGTH+22:1", "partiql.151"),
        ("drop table TABLE", "Unsupported operation: DropTable", "partiql.151"),
        ("INSERT INTO TABLE VALUE {} RETURNING ALL OLD *", "RETURNING is not supported in INSERT", "partiql.151"),
        ("UPDATE TABLE SET a = a * 2", "Unsupported operator in Update Expression. Operator: *", "partiql.151"),
        ("UPDATE TABLE SET a = 1 + (a / 2)", "Unsupported operator in Update Expression. Operator: /", "partiql.151"),
        ("SELECT * FROM TABLE WHERE a <> MISSING", "MISSING must be compared using IS operator", "partiql.152"),
        ("INSERT INTO TABLE VALUE {'pk': abc}", "Unsupported data type: abc under key root at 1:LENGTH+27:3", "partiql.153"),
        ("UPDATE TABLE SET a[-3] = 1", "List index is not within the allowable range; index: [-3] at 1:LENGTH+16:1", "partiql.153"),
        ("INSERT INTO TABLE VALUE {'pk': 'a', 'sk': 1, 'x': <<1, 'a'>>}", MIXED_SET, "partiql.154"),
        ("INSERT INTO TABLE VALUE {'pk': 'a', 'sk': 1, 'x': <<TRUE>>}", MIXED_SET, "partiql.19"),
        (
            "DELETE FROM TABLE WHERE pk = 'a' AND b IS INT4",
            ("Unsupported data type for IS operator: Integer4Type. Supported data types are"
            " [MISSING, NULL, BOOLEAN, BLOB, STRING, NUMERIC, STRUCT, TUPLE, LIST] at 1:LENGTH+33:1"),
            "partiql.155",
        ),
        ("SELECT * FROM TABLE WHERE attribute_exists()", NO_OPERANDS.format("attribute_exists"), "partiql.156"),
        ("UPDATE TABLE SET a = list_append()", NO_OPERANDS.format("list_append"), "partiql.156"),
        ("SELECT COUNT(*) FROM TABLE", "Unexpected path component at 1:8:5", "partiql.53"),
        ("SELECT\n a, count (*) FROM nowhere", "Unexpected path component at 2:5:5", "partiql.53"),
        ("SELECT * FROM nowhere WHERE a < NULL", OPERAND.format("<", "NULL"), "partiql.37"),
        ("SELECT * FROM TABLE WHERE a > TRUE", OPERAND.format(">", "BOOL"), "partiql.36"),
        ("SELECT * FROM TABLE WHERE a <= [1]", OPERAND.format("<=", "L"), "partiql.36"),
        ("SELECT * FROM TABLE WHERE a >= {}", OPERAND.format(">=", "M"), "partiql.36"),
        ("SELECT * FROM TABLE WHERE a < <<1>>", OPERAND.format("<", "NS"), "partiql.36"),
        ("SELECT * FROM TABLE WHERE begins_with(a, 1)", OPERAND.format("begins_with", "N"), ""),
        ("SELECT * FROM TABLE.idx", "The table does not have the specified index", "partiql.60"),
        ("SELECT * FROM TABLE.idx.x", "A path may contain at most 2 components in the FROM clause", "partiql.62"),
        ('SELECT * FROM ""', "Path component cannot be an empty string", "partiql.63"),
        ('SELECT * FROM TABLE.""', "Path component cannot be an empty string", "partiql.63"),
        (
            "INSERT INTO TABLE.idx VALUE {'pk': 'a', 'sk': 1}",
            "FROM clause may only contain a single table name in data manipulation statements at 1:13:LENGTH",
            "partiql.69",
        ),
        ("UPDATE TABLE SET n = 1 WHERE pk = 'a'", KEY_NOT_FIXED, "partiql.71"),
        ("UPDATE TABLE SET n = 1", KEY_NOT_FIXED, "partiql.71"),
        ("UPDATE TABLE SET n = 1 WHERE pk = 'a' OR sk = 1", KEY_NOT_FIXED, "partiql.71"),
        ("UPDATE TABLE SET n = 1 WHERE pk = 'a' AND sk > 1", KEY_NOT_FIXED, "partiql.71"),
        ("DELETE FROM TABLE WHERE sk = 1", KEY_NOT_FIXED, "partiql.71"),
        ("DELETE FROM TABLE WHERE pk IN ['a'] AND sk = 1", KEY_NOT_FIXED, "partiql.71"),
        ("DELETE FROM TABLE WHERE pk = sk AND sk = 1", KEY_NOT_FIXED, "partiql.71"),
        ("DELETE FROM TABLE", KEY_NOT_FIXED, "partiql.71"),
        (f"UPDATE TABLE.idx SET n = 1 {WHERE_KEY}", NO_INDEX, "partiql.72"),
        (f"DELETE FROM TABLE.idx {WHERE_KEY}", NO_INDEX, "partiql.72"),
        (f"UPDATE TABLE SET sk = 2 {WHERE_KEY}", f"{P}Cannot update attribute sk. This attribute is part of the key", ""),
        ("UPDATE TABLE SET n = 1 WHERE pk = 1 AND sk = 1", MISFIT + "pk", "partiql.158"),
        ("DELETE FROM TABLE WHERE pk = 'a' AND sk = 'x'", MISFIT + "sk", "partiql.158"),
        (
            "SELECT * FROM TABLE WHERE attribute_type(a, 'X')",
            "Invalid attribute type name found; type: X, valid types: {N,BS,L,B,NULL,M,S,SS,NS,BOOL}",
            "partiql.157",
        ),
        *(
            (
                f"DELETE FROM TABLE {WHERE_KEY} RETURNING {image} *",
                f"Invalid returning clause: RETURNING {image} *. Only RETURNING ALL OLD * is allowed in DELETE statements.",
                "partiql.83",
            )
            for image in ("MODIFIED OLD", "MODIFIED NEW", "ALL NEW")
        ),
        ("INSERT INTO TABLE VALUE {'pk': 'a'}", f"{P}Missing the key sk in the item", "partiql.70"),
        ("INSERT INTO TABLE VALUE {'pk': 1, 'sk': 1}", f"{P}Type mismatch for key pk expected: S actual: N", "partiql.70"),
        (
            "INSERT INTO TABLE VALUE {'pk': '', 'sk': 1}",
            ("One or more parameter values are not valid. The AttributeValue for a key attribute"
            " cannot contain an empty string value. Key: pk"),
            "partiql.70",
        ),
        ("INSERT INTO TABLE VALUE {'pk': 'a', 'sk': 1, 'x': <<1, 1.0>>}", "Input collection contains duplicates", "partiql.70"),
        (
            "INSERT INTO TABLE VALUE {'pk': 'a', 'sk': 1, 'x': <<'a', 'a'>>}",
            f"{P}Input collection [a, a] contains duplicates.",
            "partiql.70",
        ),
        (
            "INSERT INTO TABLE VALUE {'pk': 'a', 'sk': 1E126}",
            f"{OVERFLOW} under root",
            "partiql.143",
        ),
        ("INSERT INTO TABLE VALUE {'pk': 'a', 'cart': {'sums': [1, 2E126]}}", f"{OVERFLOW} under root.sums[1]", "partiql.143"),
        ("UPDATE TABLE AS t SET a = 1 WHERE pk = 'a' AND sk = 1", "Aliasing is not supported", "partiql.134"),
        ("FROM TABLE t WHERE pk = 'a' AND sk = 1 REMOVE a", "Aliasing is not supported", "partiql.134"),
        ("DELETE FROM TABLE t WHERE pk = 'a' AND sk = 1", "Aliasing is not supported", "partiql.134"),
        ("INSERT INTO TABLE t VALUE {'pk': 'a', 'sk': 1}", f"{WF}Unexpected token after expression", "partiql.134"),
        ("SELECT * FROM TABLE WHERE a = 2.25e-2147483646", WF, "partiql.144"),
        ("SELECT * FROM TABLE WHERE a = 2.25e2147483647", f"{OVERFLOW} under root", "partiql.144"),
        ("SELECT * FROM nowhere WHERE a = 1E126", f"{OVERFLOW} under root", "partiql.132"),
        ("SELECT * FROM TABLE WHERE a = [1, {'b': 1E126}]", f"{OVERFLOW} under root[1].b", "partiql.132"),
        ("UPDATE TABLE SET a = 1E126 WHERE pk = [1E126]", f"{OVERFLOW} under root[0]", "partiql.133"),
        ("SELECT * FROM TABLE WHERE a = 1E126 foo", f"{WF}Unexpected token after expression", "partiql.133"),
        ("INSERT INTO TABLE VALUE {'pk': 'a', 'sk': 1, '': 1}", "Path component cannot be an empty string", "partiql.132"),
        ("SELECT * FROM TABLE x", "Aliasing is not supported", "partiql.134"),
        ("SELECT * FROM TABLE AS x WHERE pk = 'a'", "Aliasing is not supported", "partiql.134"),
        ("SELECT * FROM TABLE WHERE set_add(a, <<1>>)", "Unrecognized function: set_add at 1:LENGTH+22:7", "partiql.135"),
        ("SELECT * FROM TABLE WHERE EXISTS(a)", "Unrecognized function: exists at 1:LENGTH+22:6", "partiql.135"),
        (
            "INSERT INTO TABLE VALUE {'pk': set_add(a, <<1>>)}",
            "Unsupported data type: set_add under key root at 1:LENGTH+27:7",
            "partiql.135",
        ),
        (
            f"UPDATE TABLE SET s = set_add(t, <<1>>) {WHERE_KEY}",
            "The first argument to SET_ADD must equal the assignment value at 1:LENGTH+17:7",
            "partiql.136",
        ),
        (
            f"UPDATE TABLE SET s = set_delete(s, 1) {WHERE_KEY}",
            "The second argument to SET_DELETE must be a value with type SET at 1:LENGTH+28:1",
            "partiql.136",
        ),
        (
            f"UPDATE TABLE SET s = set_add(s) {WHERE_KEY}",
            "SET_ADD must have exactly two arguments at 1:LENGTH+17:7",
            "partiql.136",
        ),
        (f"UPDATE TABLE SET s = set_add(s, <<>>) {WHERE_KEY}", "Empty bags are not supported", "partiql.19"),
        ("SELECT * FROM TABLE WHERE a IS INT4", "Unsupported operation: IsType", "partiql.130"),
        ("SELECT * FROM TABLE ORDER BY a.b", "Must have WHERE clause in the statement when using ORDER BY clause.", "partiql.48"),
        (
            "SELECT * FROM TABLE WHERE pk = 'a' ORDER BY a.b",
            "Argument to ORDER BY must be of type VariableReference. Type: PATH at 1:LENGTH+40:1",
            "partiql.47",
        ),
        ("SELECT * FROM TABLE WHERE pk = 'a' ORDER BY a", "Attribute a in ORDER BY clause must be part of the primary key", "partiql.47"),
        (
            "SELECT * FROM TABLE WHERE pk IN ['a', 'b'] ORDER BY sk",
            "Must have hash key in ORDER BY clause when more than one hash key condition specified in WHERE clause.",
            "partiql.48",
        ),
        *(
            (text, f"{WF}{detail}", "partiql.89")
            for detail, texts in {
                "Invalid path dot component": ["SELECT a.inner FROM TABLE"],
                "Unexpected token after expression": [
                    "SELECT * FROM TABLE WHERE a = 1 foo",
                    "SELECT * FROM TABLE WHERE a = 1)",
                    "SELECT * FROM TABLE WHERE a = 1 e5",
                    "SELECT * FROM TABLE WHERE a = 1.2.3",
                    "SELECT * FROM TABLE ORDER BY a WHERE a = 1",
                    f"DELETE FROM TABLE {WHERE_KEY} ORDER BY sk",
                    "INSERT INTO TABLE x VALUE {'pk': 'a', 'sk': 1}",
                    f"FROM TABLE SET a = 1 {WHERE_KEY}",
                ],
                "Unexpected term": [
                    "SELECT * FROM TABLE WHERE",
                    "SELECT * FROM TABLE WHERE;",
                    "SELECT * FROM TABLE WHERE NOT",
                    "SELECT * FROM TABLE WHERE (",
                    "SELECT * FROM",
                ],
                "Missing right-hand side expression of infix operator": [
                    "SELECT * FROM TABLE WHERE a = 1 AND",
                    "SELECT * FROM TABLE WHERE a = 1 OR",
                ],
                "Unexpected keyword": ["SELECT * FROM TABLE WHERE ORDER BY a"],
                "Unexpected operator": ["SELECT * FROM TABLE WHERE IS NULL", "SELECT * FROM TABLE WHERE a = LIKE"],
                "Expected type name": ["SELECT * FROM TABLE WHERE a IS FOO"],
                "Expected identifier for simple path": ["DELETE FROM"],
                "": [
                    "SELECT * FROM TABLE # WHERE a = 1",
                    "SELECT * FROM TABLE /* WHERE a = 1",
                    "SELECT * FROM TABLE WHERE a = 5e",
                    "SELECT * FROM TABLE WHERE a = 1e2147483648",
                ],
            }.items()
            for text in texts
        ),
        (
            "INSERT INTO TABLE VALUE {'pk': 'a', 'sk': 1} IF NOT EXISTS",
            f"{WF}Unexpected token after expression",
            "partiql.68",
        ),
        (
            f"INSERT INTO TABLE VALUE {{'pk': 'a', 'sk': 1, 'x': {'[' * 33}{']' * 33}}}",
            f"Nesting Levels have exceeded supported limits under root{'[0]' * 32}",
            "partiql.145",
        ),
        (
            "SELECT * FROM TABLE WHERE pk = 1",
            "Key attribute's data type should match its data type in table's schema: Key pk",
            "partiql.140",
        ),
        (
            "SELECT * FROM TABLE WHERE pk = {'a': 1}",
            "Key value must be of type S, N, or B. Key name: pk, Key type: M",
            "partiql.140",
        ),
        *(
            (
                f"SELECT * FROM TABLE WHERE {where}",
                "Overlapping conditions with range keys are not supported in where clause",
                "partiql.139",
            )
            for where in (
                "pk = 'a' OR pk = 'a'",
                "pk IN ['a', 'a']",
                "pk = 'a' AND sk IN [1, 1.0]",
                "pk = 'a' AND (sk < 3 OR sk > 2)",
                "pk = 'a' AND (sk = 1 OR x = 2)",
            )
        ),
        (
            f"SELECT * FROM TABLE WHERE pk IN {[str(pk) for pk in range(26)]} AND sk IN [1, 2]",
            "Too many decomposed read operations for a given query.",
            "partiql.43",
        ),
        (
            "SELECT pk.x FROM TABLE",
            "Key attributes must be scalars; list random access '[]' and map lookup '.' are not allowed: Key: pk",
            "",
        ),
    ),
)  # fmt: skip
def test_a_statement_is_refused(client: Any, standing: str, text: str, error: str) -> None:
    length = len(standing) + 2
    error = re.sub(r"LENGTH\+(\d+)", lambda match: str(length + int(match[1])), error).replace(
        "LENGTH", str(length)
    )
    assert refused(client, text, standing) == (VE, error)


@pytest.mark.slow
@pytest.mark.parametrize(
    "text",
    [
        pytest.param("SELECT * FROM TABLE LIMIT", marks=fact("partiql.89")),
        pytest.param("SELECT * FROM TABLE WHERE a", marks=fact("partiql.89")),
        pytest.param("SELECT * FROM TABLE WHERE a = 'x", marks=fact("partiql.89")),
        pytest.param("SELECT * FROM TABLE WHERE a = 1 AND", marks=fact("partiql.89")),
        pytest.param("SELECT * FROM TABLE WHERE (a = 1", marks=fact("partiql.89")),
        pytest.param("SELECT * FROM TABLE WHERE " + "(" * 4000, marks=fact("partiql.89")),
        pytest.param("SELECT * FROM TABLE WHERE " + "NOT " * 2000, marks=fact("partiql.89")),
        pytest.param("SELECT * FROM TABLE WHERE a = " + "[" * 4000, marks=fact("partiql.89")),
        pytest.param("UPDATE TABLE SET a = 1" + "+1" * 3000 + WHERE_KEY, marks=fact("partiql.89")),
        pytest.param("SELECT a[" + "9" * 6000 + "] FROM TABLE", marks=fact("partiql.89")),
        pytest.param("SELECT * FROM TABLE WHERE # = 1", marks=fact("partiql.89")),
        pytest.param("SELECT value FROM TABLE", marks=fact("partiql.13")),
        pytest.param("SELECT a.Order FROM TABLE", marks=fact("partiql.13")),
        pytest.param("SELECT * FROM TABLE t JOIN TABLE u", marks=fact("partiql.52")),
        pytest.param("SELECT * FROM TABLE GROUP BY a", marks=fact("partiql.52")),
        pytest.param("SELECT * FROM (SELECT * FROM TABLE)", marks=fact("partiql.52")),
        pytest.param("SELECT * FROM TABLE WHERE a IN (SELECT * FROM TABLE)", marks=fact("partiql.52")),
        pytest.param("INSERT INTO TABLE VALUES {'pk': 'a', 'sk': 1}"),
        pytest.param("INSERT INTO TABLE VALUE [1]"),
        pytest.param("INSERT INTO TABLE VALUE {'pk': 'a', 'pk': 'b', 'sk': 1}"),
        pytest.param(f"UPDATE TABLE SET s = list_append(set_add(s, <<1>>), []) {WHERE_KEY}"),
        pytest.param(f"EXISTS(SELECT * FROM TABLE {WHERE_KEY})", marks=fact("partiql.8")),
    ],
)  # fmt: skip
def test_a_statement_is_not_well_formed(client: Any, standing: str, text: str) -> None:
    code, error = refused(client, text, standing)
    assert code == VE
    assert error.startswith(WF)


@pytest.mark.parametrize(
    ("column", "count", "fits"),
    [
        pytest.param("pk", 50, True, marks=fact("partiql.43")),
        pytest.param("pk", 51, False, marks=fact("partiql.43")),
        pytest.param("n", 100, True, marks=fact("partiql.44")),
        pytest.param("n", 101, False, marks=fact("partiql.44")),
    ],
)
def test_in_has_a_maximum_of_values(client: Any, standing: str, column: str, count: int, fits: bool) -> None:
    values = ", ".join(f"'{number}'" for number in range(count))
    text = f"SELECT * FROM TABLE WHERE {column} IN [{values}]"
    if fits:
        assert client.execute_statement(Statement=text.replace("TABLE", f'"{standing}"'))["Items"] == []
    else:
        assert refused(client, text, standing)[0] == VE


ONE: Item = {"S": "a"}


@fact("partiql.91")
@pytest.mark.parametrize(
    ("text", "parameters"),
    [
        ("SELECT * FROM TABLE WHERE pk = ?", ()),
        ("SELECT * FROM TABLE WHERE pk = ?", (ONE, ONE)),
        ("SELECT * FROM TABLE", (ONE,)),
        ("INSERT INTO TABLE VALUE {'pk': ?, 'sk': ?}", (ONE,)),
    ],
)
def test_the_number_of_parameters_must_match(
    client: Any, standing: str, text: str, parameters: tuple[Item, ...]
) -> None:
    assert refused(client, text, standing, *parameters)[0] == VE


@fact("partiql.137")
@pytest.mark.parametrize(
    ("value", "error"),
    [
        ({}, "Supplied AttributeValue is empty, must contain exactly one of the supported datatypes"),
        ({"N": "x"}, "The parameter cannot be converted to a numeric value: x"),
        ({"SS": []}, f"{P}An string set  may not be empty"),
    ],
)
def test_an_invalid_parameter_is_refused(client: Any, standing: str, value: Item, error: str) -> None:
    assert refused(client, "SELECT * FROM TABLE WHERE a = ?", standing, value) == (VE, error)
    assert refused(client, "SLECT", standing, value) == (VE, error)


@fact("partiql.92")
@pytest.mark.parametrize(
    "text",
    [
        "SELECT * FROM nowhere",
        "SELECT * FROM nowhere.idx",
        "INSERT INTO nowhere VALUE {'a': 1}",
        "UPDATE nowhere SET n = 1",
        "DELETE FROM nowhere WHERE a = 1",
    ],
)
def test_a_missing_table_is_not_found(client: Any, standing: str, text: str) -> None:
    assert refused(client, text, standing) == (RNF, "Requested resource not found")


@fact("partiql.85")
@pytest.mark.parametrize("name", ["TABLE", "nowhere"])
def test_an_item_too_large_is_refused(client: Any, standing: str, name: str) -> None:
    text = f"INSERT INTO {name} VALUE {{'pk': 'a', 'sk': 1, 'w': ?}}"
    error = (VE, "Item size has exceeded the maximum allowed size")
    assert refused(client, text, standing, {"S": "x" * 409_600}) == error


AT_LEAST = "failed to satisfy constraint: Member must have {} greater than or equal to 1"


@pytest.mark.parametrize(
    ("more", "error"),
    [
        pytest.param({"Statement": ""}, f"Value '' at 'statement' {AT_LEAST.format('length')}", marks=fact("partiql.1", "partiql.90")),
        pytest.param(
            {"Statement": "S" * 8193},
            f"Value '{'S' * 8193}' at 'statement' failed to satisfy constraint: Member must have length less than or equal to 8192",
            marks=fact("partiql.1"),
        ),
        pytest.param({"Parameters": []}, f"Value '[]' at 'parameters' {AT_LEAST.format('length')}", marks=fact("partiql.2")),
        pytest.param(
            {"NextToken": "x" * 32_769},
            f"Value '{'x' * 32_769}' at 'nextToken' failed to satisfy constraint: Member must have length less than or equal to 32768",
            marks=fact("partiql.3"),
        ),
        pytest.param({"Limit": 0}, f"Value '0' at 'limit' {AT_LEAST.format('value')}", marks=fact("partiql.4")),
    ],
)  # fmt: skip
def test_violated_constraints_are_reported(
    client: Any, standing: str, more: dict[str, Any], error: str
) -> None:
    asked = {"Statement": f'SELECT * FROM "{standing}"', **more}
    assert code_and_text(refusal(client, "ExecuteStatement", asked)) == (VE, f"{E}{error}")


@fact("partiql.1")
def test_a_statement_of_maximum_length_is_accepted(client: Any, standing: str) -> None:
    text = f"SELECT * FROM \"{standing}\" WHERE pk = 'a'"
    assert client.execute_statement(Statement=text + " " * (8192 - len(text)))["Items"] == []


@fact("partiql.145")
def test_a_literal_may_have_32_levels_and_a_set_is_one(client: Any, table: str) -> None:
    def statements(maps: int) -> list[dict[str, str]]:
        value = "{'n': " * maps + "<<1>>" + "}" * maps
        insert = f"""INSERT INTO "{table}" VALUE {{'pk': 'a', 'sk': 1, 'x': {value}}}"""
        update = f"""UPDATE "{table}" SET y = {value} WHERE pk = 'a' AND sk = 1"""
        return [{"Statement": insert}, {"Statement": update}]

    for deepest, too_deep in zip(statements(31), statements(32), strict=True):
        client.execute_statement(**deepest)
        text = f"Nesting Levels have exceeded supported limits under root{'.n' * 32}"
        assert code_and_text(refusal(client, "ExecuteStatement", too_deep)) == (VE, text)


@fact("partiql.159")
def test_a_vector_index_cannot_be_selected(client: Any, name: str) -> None:
    index = {
        "IndexName": "near",
        "VectorAttribute": {"AttributeName": "v"},
        "Dimensions": 2,
        "DistanceFunction": "COSINE",
        "Projection": {"ProjectionType": "ALL"},
    }
    create_table(client, name, VectorIndexes=[index])
    error = refused(client, "SELECT * FROM TABLE.near", name)
    client.delete_table(TableName=name)
    assert error == (VE, "Scan operation not supported on this index type")


@pytest.mark.slow
@fact("partiql.163")
def test_a_multi_attribute_key_is_reported_before_a_function(client: Any, name: str) -> None:
    keys = [{"AttributeName": key, "KeyType": "HASH"} for key in ("pk", "sk")]
    index = {"IndexName": "pair", "KeySchema": keys, "Projection": {"ProjectionType": "ALL"}}
    create_table(client, name, sort_type="N", GlobalSecondaryIndexes=[index])
    sources = "TABLE.pair", "TABLE.other", "absent.pair", "x.pair", "TABLE.", "TABLE.pair.more", ""
    first, *others = [refused(client, f"SELECT COUNT(*) FROM {each}", name) for each in sources]
    client.delete_table(TableName=name)
    assert first[1].startswith("PartiQL statements cannot be executed on tables with multi-attribute")
    assert set(others) == {(VE, "Unexpected path component at 1:8:5")}
