"""Filter patterns follow EventBridge: lists of objects, leaves, dots in names, and all its operators."""

from typing import Any

import orjson
import pytest

from trinamo.triggers import BadPattern, Pattern

IMAGE = {
    "file": {"S": "Scans/2031/Invoice*7.PDF"},
    "from": {"S": "10.2.3.4"},
    "none": {"L": []},
    "user.name": {"S": "ada"},
    "mixed": {"L": [{"N": "1"}, {"S": "two"}]},
    "lines": {
        "L": [
            {"M": {"sku": {"S": "pen"}, "colour": {"S": "red"}}},
            {"M": {"sku": {"S": "ink"}, "colour": {"S": "blue"}, "gift": {"BOOL": True}}},
        ]
    },
}


def matches(image: dict[str, Any]) -> bool:
    pattern = Pattern(orjson.dumps({"dynamodb": {"NewImage": image}}).decode())
    return pattern.matches({"dynamodb": {"NewImage": IMAGE}})


def line(**members: Any) -> dict[str, Any]:
    return {"lines": {"L": {"M": members}}}


@pytest.mark.parametrize(
    ("image", "expected"),
    [
        ({"mixed": {"L": {"S": ["two"]}}}, True),
        ({"mixed": {"L": {"S": ["1"]}}}, False),
        (line(sku={"S": ["ink"]}, colour={"S": ["blue"]}), True),
        (line(sku={"S": ["ink"]}, colour={"S": ["red"]}), False),
        (line(gift={"BOOL": [{"exists": True}]}), True),
        (line(gift={"BOOL": [{"exists": False}]}), False),
        (line(price={"N": [{"exists": False}]}), True),
        ({"file": [{"exists": True}]}, False),
        ({"file": [{"exists": False}]}, True),
        ({"file": [{"anything-but": "x"}]}, False),
        ({"mixed": {"L": [{"exists": True}]}}, False),
        ({"none": {"L": [{"exists": False}]}}, True),
        ({"none": {"L": {"S": [{"exists": False}]}}}, True),
        ({"from.S": ["10.2.3.4"]}, True),
        ({"user.name": {"S": ["ada"]}}, True),
        ({"user": {"name": {"S": ["ada"]}}}, True),
        ({"user.name": {"S": [{"exists": False}]}}, False),
    ],
)
def test_a_pattern_sees_the_leaves_of_a_record(image: dict[str, Any], expected: bool) -> None:
    assert matches(image) is expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "operator", "expected"),
    [
        ("file", {"prefix": {"equals-ignore-case": "scans/"}}, True),
        ("file", {"suffix": {"equals-ignore-case": ".pdf"}}, True),
        ("file", {"suffix": {"equals-ignore-case": ".png"}}, False),
        ("file", {"wildcard": "Scans/*/*.PDF"}, True),
        ("file", {"wildcard": "*Invoice\\*7*"}, True),
        ("file", {"wildcard": "Scans\\**"}, False),
        ("file", {"wildcard": "Scans/2031"}, False),
        ("from", {"wildcard": "10.2.3*3.4"}, False),
        ("file", {"anything-but": {"suffix": ".PDF"}}, False),
        ("file", {"anything-but": {"suffix": [".PNG", ".GIF"]}}, True),
        ("file", {"anything-but": {"prefix": ["Mail", "Scans"]}}, False),
        ("file", {"anything-but": {"wildcard": "*/2030/*"}}, True),
        ("user.name", {"anything-but": {"equals-ignore-case": ["ADA"]}}, False),
        ("from", {"cidr": "10.2.0.0/16"}, True),
        ("from", {"cidr": "10.3.0.0/16"}, False),
        ("from", {"cidr": "2001:db8::/32"}, False),
        ("file", {"cidr": "10.2.0.0/16"}, False),
    ],
)
def test_the_operators_of_eventbridge_are_known(name: str, operator: Any, expected: bool) -> None:
    assert matches({name: {"S": [operator]}}) is expected


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ('{"a": [{"wildcard": "a**"}]}', '"wildcard" cannot have two \\* in a row'),
        ('{"a": [{"wildcard": "a\\\\b"}]}', "a backslash must be followed by"),
        ('{"a": [{"cidr": "ten"}]}', '"cidr" takes a range of addresses'),
        ('{"a": [{"numeric": [[], 1]}]}', '"numeric" compares by'),
        ('{"a":' * 600 + "[1]" + "}" * 600, "nested at most 100 levels deep"),
        ('{"' + "a." * 1500 + 'a": [1]}', "nested at most 100 levels deep"),
    ],
    ids=range(6),
)
def test_an_invalid_operand_is_named(text: str, reason: str) -> None:
    with pytest.raises(BadPattern, match=reason):
        Pattern(text)
