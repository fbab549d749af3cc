"""An item that one command prints and another reads keeps its types."""

import json

import pytest

from cli.calls import error_of, output_of

KEY = '{"digest": {"$B": "/wA="}}'
PART = {
    "digest": {"B": "/wA="},
    "colors": {"SS": ["red"]},
    "bins": {"L": [{"M": {"sizes": {"NS": ["0.1234567890123456789012345"]}, "seals": {"BS": ["AA=="]}}}]},
    "like_a_mark": {"M": {"$SS": {"L": [{"S": "red"}]}}},
    "like_a_type": {"M": {"S": {"S": "small"}}},
}


@pytest.fixture(autouse=True)
def tables(cluster):
    for name in "parts", "copies":
        output_of("table", "create", name, "digest:B")
    output_of("item", "put", "parts", json.dumps(PART), "--dynamodb-json")


def copies():
    return [json.loads(line) for line in output_of("scan", "copies", "--dynamodb-json", "--consistent")]


@pytest.mark.parametrize(
    ("read", "write"),
    [
        (["item", "get", "parts", KEY, "--consistent"], ["item", "put", "copies", "-"]),
        (["item", "update", "parts", KEY, "REMOVE nothing"], ["item", "put", "copies", "-"]),
        (["scan", "parts", "--consistent"], ["import", "copies", "-", "--plain"]),
        (["query", "parts", 'digest = {"$B": "/wA="}', "--consistent"], ["import", "copies", "-", "--plain"]),
        (["export", "parts", "-", "--plain"], ["import", "copies", "-", "--plain"]),
    ],
)
def test_a_pipe_keeps_every_type(read, write):
    [line] = output_of(*read)
    output_of(*write, stdin=line.encode())
    assert copies() == [PART]


@pytest.mark.parametrize(
    "value", ['{"$SS": "red"}', '{"$SS": [1]}', '{"$NS": ["1"]}', '{"$B": 1}', '{"$M": []}']
)
def test_a_mark_with_other_content_is_rejected(value):
    item = f'{{"digest": {{"$B": "AA=="}}, "x": {value}}}'
    assert "must hold" in error_of("item", "put", "copies", item, status=2)
    assert copies() == []
