"""Comparisons of large values, and of many."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from expressions.trees import patient
from model.attribute_values import values
from trinamo.expressions import compile_condition, compile_update
from trinamo.expressions.comparisons import DirectComparisons, RememberedComparisons
from trinamo.model.requests.errors import ApiError
from trinamo.model.values.binaries import encode_binary
from trinamo.model.values.items import AttributeValue, Item

MANY: AttributeValue = {"L": [{"N": str(number)} for number in range(20_000)]}


@pytest.mark.slow
@patient
@given(st.lists(values, min_size=1), values)
def test_remembered_comparisons_agree_with_direct_ones(
    some: list[AttributeValue], other: AttributeValue
) -> None:
    direct, remembered = DirectComparisons(), RememberedComparisons()
    whole: AttributeValue = {"L": [*some, *[{"NULL": True}] * 100]}
    for value in (*some, other, whole):
        for _ in range(2):
            assert remembered.equal(value, other) == direct.equal(value, other)
            assert remembered.contains(value, other) == direct.contains(value, other)
            assert remembered.contains(whole, value) == direct.contains(whole, value)


@pytest.mark.parametrize(
    ("whole", "part", "found"),
    [
        ("a" * 20_000, "a" * 19_000, True),
        ("a" * 20_000, "a" * 10_000 + "b" + "a" * 9_000, False),
        ("a" * 20_000, "a" * 19_000 + " ", False),
        ("a" * 19_000 + "b", "a" * 18_000 + "b", True),
        (b"a" * 20_000, b"a" * 19_000 + b" ", False),
    ],
)
def test_long_texts_contain_long_parts(whole: str | bytes, part: str | bytes, found: bool) -> None:
    def value(content: str | bytes) -> AttributeValue:
        return {"S": content} if isinstance(content, str) else {"B": encode_binary(content)}

    assert DirectComparisons().contains(value(whole), value(part)) == found


class CountedValue(dict[str, str]):
    """An attribute value that counts how often any such value is compared or inspected."""

    visits = 0

    def __eq__(self, other: object) -> bool:
        CountedValue.visits += 1
        return super().__eq__(other)

    def __contains__(self, code: object) -> bool:
        CountedValue.visits += 1
        return super().__contains__(code)


@pytest.mark.slow
@pytest.mark.parametrize("form", ["contains(a, {})", "a = {}", "a IN ({})"])
def test_many_comparisons_of_a_large_value_visit_it_no_more_often_than_a_few(form: str) -> None:
    differs: AttributeValue = {"L": [*[dict(element) for element in MANY["L"][:-1]], {"S": ""}]}
    part: AttributeValue = {"S": "x"} if "contains" in form else differs
    counted = {"L": [CountedValue(element) for element in MANY["L"]]}

    def visits(count: int) -> int:
        text = " OR ".join(form.format(f":v{at % 5}") for at in range(count))
        holds = compile_condition(text, None, {f":v{at}": part for at in range(5)})
        CountedValue.visits = 0
        assert not holds({"a": counted})
        return CountedValue.visits

    assert len(MANY["L"]) <= visits(150) <= visits(10)


@pytest.mark.parametrize(
    "text",
    [
        "SET " + ", ".join(f"a{at} = l" for at in range(300)),
        "SET " + ", ".join(f"a{at} = list_append(l, l)" for at in range(100)),
        "ADD " + ", ".join(f"a{at} :s" for at in range(300)),
    ],
)
def test_updates_end_as_soon_as_the_item_is_too_large(text: str) -> None:
    """The lists and sets that they would make have 100 times as many elements as fit into an item."""
    item: Item = {"k": {"S": ""}, "l": MANY}
    update = compile_update(text, None, {":s": {"SS": [str(number) for number in range(20_000)]}})
    with pytest.raises(ApiError, match="Item size to update has exceeded"):
        update.apply(item, {"k": {"S": ""}})
