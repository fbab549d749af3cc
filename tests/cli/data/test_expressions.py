"""Expressions with values in them become DynamoDB's expressions with placeholders."""

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from trinamo.cli.common.expressions import CONDITION, UPDATE, InvalidExpression, RequestExpressions
from trinamo.expressions import parse_condition, parse_projection, parse_update


def kind(text: str) -> frozenset[str]:
    """Return the keywords of an update or of a condition, whichever `text` is."""
    return UPDATE if text.split(" ")[0].upper() in UPDATE else CONDITION


def meant(text: str) -> str:
    """Return the expression with {name} and <value> in the place of the placeholders."""
    expressions = RequestExpressions()
    expression = expressions.add(text, kind(text))
    for placeholder, name in reversed(expressions.names.items()):
        expression = expression.replace(placeholder, f"{{{name}}}")
    for placeholder, value in reversed(expressions.values.items()):
        [(code, held)] = value.items()
        expression = expression.replace(placeholder, f"<{code} {held}>")
    return expression


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ('pk = "a"', "{pk} = <S a>"),
        ("pk='it''s'", "{pk} = <S it's>"),
        (r'pk = "say \"hi\" \u00fc"', '{pk} = <S say "hi" ü>'),
        ("n <> -1.50", "{n} <> <N -1.50>"),
        ("n >= 1e3", "{n} >= <N 1e3>"),
        ('pk = "a" and begins_with(sk, "2024")', "{pk} = <S a> AND begins_with (<>)"),
        ("n between 1 and 2 or not (m < 3)", "{n} BETWEEN <N 1> AND <N 2> OR NOT ({m} < <N 3>)"),
        ('state IN ("RI", "CO")', "{state} IN (<S RI> , <S CO>)"),
        ("ok = true AND no = null AND off <> false", "{ok} = <BOOL True> AND {no} = <NULL True> AND {off} <> <BOOL False>"),
        ("size(tags) > 2", "size ({tags}) > <N 2>"),
        ("a.b[3].c = 1", "{a}.{b}[3].{c} = <N 1>"),
        ("a[ 0 ] [1].true.IN = 1", "{a}[0][1].{true}.{IN} = <N 1>"),
        ("`odd name`.`in` = 1", "{odd name}.{in} = <N 1>"),
        ("tags = [1, \"a\", {\"x\": null}]", "{tags} = <L [{'N': '1'}, {'S': 'a'}, {'M': {'x': {'NULL': True}}}]>"),
        ('m = {"a": [true]}', "{m} = <M {'a': {'L': [{'BOOL': True}]}}>"),
        ("SET n = n + 1, m = n - 2, k=-3, l = (l-4)", "SET {n} = {n} + <N 1> , {m} = {n} - <N 2> , {k} = <N -3> , {l} = ({l} - <N 4>)"),
        ("set status = if_not_exists(status, 'x') remove a[1], b", "SET {status} = if_not_exists ({status} , <S x>) REMOVE {a}[1] , {b}"),
        ('ADD tags <<"b", "a">>, ids <<1, 2.5>> DELETE old <<"x">>', "ADD {tags} <SS ['b', 'a']> , {ids} <NS ['1', '2.5']> DELETE {old} <SS ['x']>"),
        ('ADD tags <<"a>>b">>', "ADD {tags} <SS ['a>>b']>"),
        ("SET and = in", "SET {and} = {in}"),
        ("n = 1 AND set = remove", "{n} = <N 1> AND {set} = {remove}"),
        ("", ""),
        ("iata, name", "{iata} , {name}"),
    ],
)  # fmt: skip
def test_names_and_values_become_placeholders(text: str, expected: str) -> None:
    expected = expected.replace("begins_with (<>)", "begins_with ({sk} , <S 2024>)")
    assert meant(text) == expected


def test_expressions_of_a_request_share_the_placeholders_of_names() -> None:
    expressions = RequestExpressions()
    assert expressions.add("a = 1 OR a = 1") == "#n0 = :v0 OR #n0 = :v1"
    assert expressions.add("b.a = 2") == "#n1.#n0 = :v2"
    assert expressions.members() == {
        "ExpressionAttributeNames": {"#n0": "a", "#n1": "b"},
        "ExpressionAttributeValues": {":v0": {"N": "1"}, ":v1": {"N": "1"}, ":v2": {"N": "2"}},
    }


def test_a_request_without_placeholders_does_not_define_any() -> None:
    assert RequestExpressions().members() == {}


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ('pk = "a', "invalid syntax, at '\"a'"),
        ("pk = ?", "invalid syntax, at '?'"),
        ("pk == 1 ; drop", "invalid syntax, at ';"),
        ("a[x] = 1", "an index must be a number in brackets, at '[x]"),
        ("a = - b", "a number is missing after -"),
        ("a = [1,", "this is not JSON"),
        ('a = "\\x"', "this is not JSON"),
        ("ADD a <<1, true>>", "a set must hold only strings or only numbers"),
        ('ADD a <<1, "b">>', "a set must hold only strings or only numbers"),
        ("ADD a <<>>", "this is not JSON"),
        ("ADD a <<1", "end the set with >>"),
        ("ADD a <<1 2>>", "of a set with commas"),
        ("a = [NaN]", "this is not JSON: NaN is not a number"),
    ],
)
def test_invalid_expressions_are_an_error(text: str, reason: str) -> None:
    with pytest.raises(InvalidExpression) as refusal:
        RequestExpressions().add(text, kind(text))
    assert reason in str(refusal.value)


@pytest.mark.slow
@given(st.text(max_size=12))
def test_any_string_can_be_quoted(text: str) -> None:
    expressions = RequestExpressions()
    expressions.add("a = '" + text.replace("'", "''") + "'")
    assert expressions.values == {":v0": {"S": text}}


@pytest.mark.parametrize(
    ("text", "parse"),
    [
        ('a.b[3] = "x" AND NOT (c IN (1, -2) OR size(d) > 3) AND attribute_type(e, "S")', parse_condition),
        (
            "SET a = list_append(if_not_exists(a, []), [1]), b.c[0] = d - -1 REMOVE e ADD f <<1>>",
            parse_update,
        ),
        ("a, b.c[2], `odd name`", parse_projection),
    ],
)
def test_the_result_is_a_valid_dynamodb_expression(text: str, parse: Any) -> None:
    parse(RequestExpressions().add(text, kind(text)))
