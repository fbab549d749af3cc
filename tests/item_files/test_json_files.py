"""Items in JSON files."""

import io
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from item_files.test_csv_files import SCALARS
from item_files.test_values import PLAIN_ITEMS, TEXTS
from trinamo.formats.errors import InvalidFile
from trinamo.item_files.changes import ReadOptions
from trinamo.item_files.json_files import read_json, write_json

VALUES = st.sampled_from(sorted(SCALARS)).flatmap(
    lambda code: st.builds(lambda held: {code: held}, SCALARS[code])
)
ITEMS = st.dictionaries(TEXTS, VALUES, max_size=5)


def puts(text: bytes, *, plain: bool = False) -> list[Any]:
    return [
        change.write["PutRequest"]["Item"]
        for change in read_json(io.BytesIO(text), "f", ReadOptions(plain=plain))
    ]


@pytest.mark.slow
@given(st.lists(ITEMS, max_size=4))
def test_dynamodb_json_holds_every_item_exactly(items: list[Any]) -> None:
    file = io.BytesIO()
    write_json(items, file, plain=False)
    assert puts(file.getvalue()) == items


@pytest.mark.slow
@given(st.lists(PLAIN_ITEMS | ITEMS, max_size=4))
def test_plain_json_holds_every_item_exactly(items: list[Any]) -> None:
    file = io.BytesIO()
    write_json(items, file, plain=True)
    assert puts(file.getvalue(), plain=True) == items


ONE = {"id": {"S": "a"}}
TWO = {"id": {"S": "b"}}


@pytest.mark.parametrize(
    "text",
    [
        b'{"Item": {"id": {"S": "a"}}}\n\n{"Item": {"id": {"S": "b"}}}',
        b'{"id": {"S": "a"}}\n{"id": {"S": "b"}}\n',
        b'[{"id": {"S": "a"}}, {"Item": {"id": {"S": "b"}}}]',
        b'{"Items": [{"id": {"S": "a"}}, {"id": {"S": "b"}}], "Count": 2}',
        b'{\n  "Count": 2,\n  "Items": [\n    {"id": {"S": "a"}},\n    {"id": {"S": "b"}}\n  ]\n}\n',
        b'{"NewImage": {"id": {"S": "a"}}, "Keys": {"id": {"S": "a"}}}\n{"Item": {"id": {"S": "b"}}}\n',
    ],
)
def test_every_form_of_dynamodb_json_is_read(text: bytes) -> None:
    assert puts(text) == [ONE, TWO]


def test_incremental_exports_become_puts_and_deletes() -> None:
    text = b"""\
{"Metadata": {"WriteTimestampMicros": {"N": "1"}}, "Keys": {"id": {"S": "a"}}, "OldImage": {"id": {"S": "a"}}}
{"Metadata": {"WriteTimestampMicros": {"N": "2"}}, "Keys": {"id": {"S": "b"}}, "NewImage": {"id": {"S": "b"}}}
"""
    writes = [change.write for change in read_json(io.BytesIO(text), "f", ReadOptions())]
    assert writes == [{"DeleteRequest": {"Key": ONE}}, {"PutRequest": {"Item": TWO}}]


@pytest.mark.parametrize("text", [b'{"id": "a"}\n{"id": "b"}', b'[\n{"id": "a"},\n{"id": "b"}\n]'])
def test_plain_json_is_read(text: bytes) -> None:
    assert puts(text, plain=True) == [ONE, TWO]


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        (b"nonsense", "f contains neither JSON lines nor a JSON value"),
        (b'{"Item": {"id": {"S": "a"}}}\n{"Item"', "f:2: this is not JSON"),
        (b'{"id": {"S": "a"}}\n7\n', "f:2: an item must be a JSON object"),
        (b'{"id": "a"}', "f:1: id is not DynamoDB JSON, such as {\"S\": \"a\"}; plain JSON needs --plain"),
        (b'[{"id": {"S": "a"}}, 1]', "f:1, item 2: an item must be a JSON object"),
        (b'{"Item": 1}', "f:1: an item must be a JSON object"),
    ],
)  # fmt: skip
def test_an_invalid_item_is_an_error_with_its_place(text: bytes, reason: str) -> None:
    with pytest.raises(InvalidFile) as refusal:
        puts(text)
    assert reason in refusal.value.message
