"""Chaos has one definition of a time."""

import pytest

from trinamo.bugs.chaos.records.times import aged, holds_a_time, seconds_of


@pytest.mark.parametrize(
    ("value", "is_time", "seconds"),
    [
        ({"N": "1700000000"}, True, 1_700_000_000),
        ({"N": "1700000000500"}, True, 1_700_000_000.5),
        ({"N": "4102444800"}, True, 4_102_444_800),
        ({"S": "1700000000"}, True, 1_700_000_000),
        ({"S": "2023-11-14T22:13:20Z"}, True, 1_700_000_000),
        ({"S": "2023-11-14"}, True, None),
        ({"S": "4155550100"}, False, None),
        ({"N": "20231114221320"}, False, None),
        ({"S": "Tue, 14 Nov 2023 22:13:20 GMT"}, False, None),
        ({"N": "900"}, False, None),
    ],
)
def test_the_forms_of_a_time(value, is_time, seconds):
    assert holds_a_time({"at": value}, "at") == is_time
    assert seconds_of(value.get("S") or int(value["N"])) == seconds


def test_aging_keeps_the_form_of_a_time_and_leaves_a_text_of_digits():
    item = {"ms": {"N": "1700000000500"}, "day": {"S": "2023-11-14"}, "id": {"S": "1700000000"}}
    assert aged(item, 2) == item | {"ms": {"N": "1009800000500"}, "day": {"S": "2002-11-14"}}
