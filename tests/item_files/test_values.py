"""Attribute values and plain JSON."""

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from trinamo.item_files.values import (
    Item,
    NotPlainJson,
    display_item,
    load_plain,
    read_item,
    to_item,
    to_plain_json,
)

NUMBERS = st.from_regex(r"-?(0|[1-9][0-9]{0,37})(\.[0-9]{0,5}[1-9])?", fullmatch=True)
TEXTS = st.text(st.characters(codec="utf-8"), max_size=8)
PLAIN_VALUES: st.SearchStrategy[dict[str, Any]] = st.recursive(
    st.builds(lambda text: {"S": text}, TEXTS)
    | st.builds(lambda text: {"N": text}, NUMBERS)
    | st.builds(lambda truth: {"BOOL": truth}, st.booleans())
    | st.just({"NULL": True}),
    lambda inner: (
        st.builds(lambda items: {"L": items}, st.lists(inner, max_size=3))
        | st.builds(lambda items: {"M": items}, st.dictionaries(TEXTS, inner, max_size=3))
    ),
    max_leaves=8,
)
PLAIN_ITEMS = st.dictionaries(TEXTS, PLAIN_VALUES, max_size=4)


@given(PLAIN_ITEMS)
def test_plain_json_holds_simple_items_exactly(item: dict[str, Any]) -> None:
    assert to_item(load_plain(to_plain_json(item))) == item
    assert display_item(item) == to_plain_json(item) or '"$M"' in to_plain_json(item)


@pytest.mark.parametrize(
    "digits", ["1", "-0.5", "1.50", "1e3", "12345678901234567890123456789012345678", "1E-130"]
)
def test_digits_of_numbers_are_kept(digits: str) -> None:
    assert read_item(f'{{"n": {digits}}}', dynamodb_json=False) == {"n": {"N": digits}}
    assert display_item({"n": {"N": digits}}) == f'{{"n": {digits}}}'


def test_sets_are_displayed_as_arrays_and_binary_values_as_base64() -> None:
    item: Item = {"s": {"SS": ["ü"]}, "n": {"NS": ["1", "2.5"]}, "b": {"B": "AAE="}, "bs": {"BS": ["AA=="]}}
    assert display_item(item) == '{"s": ["ü"], "n": [1, 2.5], "b": "AAE=", "bs": ["AA=="]}'


def test_plain_json_marks_sets_binary_values_and_maps_that_look_like_a_mark() -> None:
    item: Item = {"$NS": {"L": [{"NS": ["1", "2.5"]}, {"M": {"$M": {"M": {"$B": {"B": "AAE="}}}}}]}}
    text = '{"$NS": [{"$NS": [1, 2.5]}, {"$M": {"$M": {"$M": {"$B": {"$B": "AAE="}}}}}]}'
    assert to_plain_json(item) == text
    assert to_item(load_plain(text)) == item
    assert to_plain_json({"n": {"N": ".5"}}) == '{"n": 0.5}'


@pytest.mark.parametrize("text", ["[1]", "1", "null", '"a"', "{", "", '{"a": NaN}', '{"a": Infinity}'])
def test_other_json_than_an_item_is_an_error(text: str) -> None:
    for dynamodb_json in (False, True):
        with pytest.raises(ValueError):
            read_item(text, dynamodb_json=dynamodb_json)


@pytest.mark.parametrize("value", ['"a"', "{}", '{"S": "a", "N": "1"}', '{"X": "a"}', "[]", "null"])
def test_values_that_are_not_dynamodb_json_are_an_error(value: str) -> None:
    with pytest.raises(NotPlainJson, match="a is not DynamoDB JSON"):
        read_item(f'{{"a": {value}}}', dynamodb_json=True)


@pytest.mark.parametrize("depth", [200, 100_000])
def test_deeply_nested_items_are_an_error(depth: int) -> None:
    with pytest.raises(NotPlainJson, match="nested too deeply"):
        read_item('{"a": ' + "[" * depth + "]" * depth + "}", dynamodb_json=False)
