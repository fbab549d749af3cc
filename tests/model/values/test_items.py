"""The canonical form and the order of attribute values."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from model.attribute_values import numbers, texts, values
from trinamo.model.values.binaries import encode_binary
from trinamo.model.values.items import AttributeValue, Item, decode_item, encode_item, order
from trinamo.model.values.sizes import item_size, size_after, value_size
from trinamo.model.values.validation import read_attributes


@given(values)
def test_a_value_and_its_copy_with_reordered_sets_have_one_canonical_form(value: AttributeValue) -> None:
    def turned(value: AttributeValue) -> AttributeValue:
        [(code, content)] = value.items()
        if code in ("SS", "NS", "BS"):
            return {code: content[::-1]}
        if code == "L":
            return {"L": [turned(element) for element in content]}
        if code == "M":
            return {"M": {name: turned(inner) for name, inner in reversed(content.items())}}
        return value

    assert read_attributes({"a": turned(value)}).tree == {"a": value}


def test_members_of_sets_are_in_ascending_order() -> None:
    sets = {"s": {"SS": ["b", "é", "a"]}, "n": {"NS": ["1e1", "9", "-1"]}, "b": {"BS": ["/w==", "AA=="]}}
    assert read_attributes(sets).tree == {
        "s": {"SS": ["a", "b", "é"]},
        "n": {"NS": ["-1", "9", "10"]},
        "b": {"BS": ["AA==", "/w=="]},
    }


@given(texts, texts)
def test_strings_are_ordered_by_utf8_bytes(left: str, right: str) -> None:
    a, b = left.encode(), right.encode()
    assert order({"S": left}, {"S": right}) == (a > b) - (a < b)


@given(st.sampled_from([0, 1, 3_071, 3_072, 3_073, 6_144]), st.binary(max_size=4), st.binary(max_size=4))
def test_binaries_are_ordered_by_unsigned_bytes(common: int, left: bytes, right: bytes) -> None:
    a, b = b"a" * common + left, b"a" * common + right
    assert order({"B": encode_binary(a)}, {"B": encode_binary(b)}) == (a > b) - (a < b)


@given(values, values | st.builds(lambda v: {"N": v}, numbers))
def test_only_strings_numbers_and_binaries_have_an_order(left: AttributeValue, right: AttributeValue) -> None:
    ordered = left.keys() == right.keys() and not left.keys().isdisjoint("SNB")
    assert (order(left, right) is not None) == ordered


@pytest.mark.slow
@pytest.mark.parametrize("other", [{"S": "a"}, {"N": "1"}, {"NULL": True}, {"B": "e30="}])
def test_an_item_with_many_empty_values_is_the_same_after_decoding(other: AttributeValue) -> None:
    """Empty strings and binaries are decoded together. Strings that contain the same characters are not confused with them."""
    text = '{"S":""}, null, true, [{"B":""}]'
    inner: Item = {"": other, "e": {"S": ""}, text: {"L": [{"S": text}, {"B": ""}, {"L": []}]}}
    item: Item = {
        "pk": {"S": ""},
        "x": {"L": [{"S": ""}, {"B": ""}, {"S": ""}, {"S": ""}, other] * 10_000},
        "y": {"M": {**inner, "z": {"M": inner}}},
        "set": {"SS": ["", text]},
    }
    assert decode_item(encode_item(item)) == item


def test_lists_are_measured_like_their_elements() -> None:
    elements: list[AttributeValue] = [
        {"S": "é"},
        {"N": "12.5"},
        {"N": "-1"},
        {"NULL": True},
        {"BOOL": False},
        {"L": [{"S": ""}]},
        {"M": {}},
        {"M": {"é": {"L": [{"N": "1"}]}}},
        {"B": "YWI="},
        {"SS": ["a", "é"]},
        {"NS": ["1", "10"]},
        {"BS": ["YQ==", "YWI="]},
    ]
    for count in (0, 1, 1_000):
        expected = 3 + count * (len(elements) + sum(map(value_size, elements)))
        assert value_size({"L": elements * count}) == expected


@pytest.mark.parametrize(
    "changed",
    [
        {"x": {"N": "12"}},
        {"l": {"L": [{"S": "é"}] * 30_000}},
        {"l": {"L": []}},
        {"l": {"S": "x"}, "new": {"M": {"a": {"N": "1"}}}},
    ],
)
def test_the_size_after_an_update_of_a_large_item_is_that_of_the_new_item(changed: Item) -> None:
    old: Item = {"pk": {"S": "a"}, "x": {"N": "1"}, "l": {"L": [{"S": "ab"}] * 30_000}}
    new = {**old, **changed}
    assert size_after(item_size(old), old, new) == item_size(new)
