"""Items in CSV files."""

import base64
import io
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cli.test_values import NUMBERS, PLAIN_ITEMS, PLAIN_VALUES, TEXTS
from trinamo.formats.errors import FileError, InvalidFile
from trinamo.item_files.changes import ReadOptions
from trinamo.item_files.csv_files import Dialect, read_csv, read_types, write_csv

BYTES = st.binary(max_size=5).map(lambda raw: base64.b64encode(raw).decode())
SCALARS: dict[str, st.SearchStrategy[Any]] = {
    "S": TEXTS,
    "N": NUMBERS,
    "B": BYTES,
    "BOOL": st.booleans(),
    "NULL": st.just(True),
    "SS": st.lists(TEXTS, min_size=1, max_size=3),
    "NS": st.lists(NUMBERS, min_size=1, max_size=3),
    "BS": st.lists(BYTES, min_size=1, max_size=3),
    "L": st.lists(PLAIN_VALUES, max_size=3),
    "M": PLAIN_ITEMS,
}


def rows(text: bytes, dialect: Dialect = Dialect(), **keys: str) -> list[Any]:
    return [
        change.write["PutRequest"]["Item"]
        for change in read_csv(io.BytesIO(text), "f", dialect, ReadOptions(key_types=keys))
    ]


@pytest.mark.slow
@given(
    st.lists(st.sampled_from(sorted(SCALARS)), min_size=1, max_size=4).flatmap(
        lambda codes: st.lists(
            st.fixed_dictionaries(
                {},
                optional={
                    f"c{n}": st.builds(lambda held, code=code: {code: held}, SCALARS[code])
                    for n, code in enumerate(codes)
                },
            ).filter(lambda item: all(held not in ({"S": ""}, {"B": ""}) for held in item.values())),
            max_size=4,
        )
    )
)
def test_a_csv_with_its_types_holds_items_exactly(items: list[Any]) -> None:
    items = [{"id": {"S": "x"}, **item} for item in items]
    columns = sorted({"id"}.union(*items))
    file = io.BytesIO()
    types = write_csv(items, columns, file, Dialect())
    assert rows(file.getvalue(), Dialect(types=types)) == items


def test_a_csv_can_hold_empty_strings() -> None:
    items = [{"id": {"S": "a"}, "b": {"S": ""}}, {"id": {"S": ""}, "b": {"S": "x"}}]
    file = io.BytesIO()
    dialect = Dialect(empty_strings=True)
    assert write_csv(items, ["id", "b"], file, dialect) == {}
    assert file.getvalue() == b"id,b\r\na,\r\n,x\r\n"
    assert rows(file.getvalue(), dialect) == items
    assert rows(file.getvalue()) == [{"id": {"S": "a"}}, {"b": {"S": "x"}}]


@pytest.mark.parametrize(
    ("items", "empty_strings", "reason"),
    [
        ([{"a": {"S": "x"}}, {"a": {"N": "1"}}], False, "a is S in one item and N in another"),
        ([{"a": {"S": ""}}], False, "a is an empty string in an item, which looks like a missing attribute"),
        ([{"a": {"B": ""}}], True, "a is an empty string in an item, which looks like a missing attribute"),
        ([{"a": {"S": ""}}, {}], True, "not every item has a"),
        ([{}, {"a": {"S": ""}}], True, "not every item has a"),
    ],
)
def test_items_that_a_csv_cannot_hold_exactly_are_an_error(
    items: Any, empty_strings: bool, reason: str
) -> None:
    with pytest.raises(FileError) as refusal:
        write_csv(items, ["a"], io.BytesIO(), Dialect(empty_strings=empty_strings))
    assert reason in refusal.value.message


def test_columns_without_a_type_are_strings() -> None:
    text = '\ufeffid;n;t;ü\r\n1;2;3;"a;""b\nc"\r\n\r\n4;;5;\r\n'.encode()
    assert rows(text, Dialect(";", {"n": "N"}), id="N", other="B") == [
        {"id": {"N": "1"}, "n": {"N": "2"}, "t": {"S": "3"}, "ü": {"S": 'a;"b\nc'}},
        {"id": {"N": "4"}, "t": {"S": "5"}},
    ]


@pytest.mark.parametrize(
    ("text", "types", "reason"),
    [
        (b"", "", "f has no header"),
        (b"a,a\n", "", "f:1: columns 1 and 2 are both named 'a'"),
        (b"a,b\n1,2,3\n", "", "f:2: 3 cells, but 2 columns"),
        (b'a\n"1\n2\n', "", "f:2: a quote is not closed"),
        (b"a\n1\n", "b=N", "f has no column 'b'"),
        (b"a,b\n1,2\n3\n", "", "f:3: 1 cells, but 2 columns"),
        (b'a\n"1\n2"\n"x"y\n', "", "f:4: ',' expected after '\"'"),
        (b"a\n\x81\n", "", "f: the byte 0x81 in line 2 is not UTF-8"),
        (b"a\nyes\n", "a=BOOL", "f:2: 'yes' in column a is not of type BOOL"),
        (b"a\n1\n", "a=NULL", "f:2: '1' in column a is not of type NULL"),
        (b"a\n$\n", "a=B", "f:2: '$' in column a is not of type B"),
        (b"a\n{}\n", "a=SS", "f:2: '{}' in column a is not of type SS"),
        (b"a\n[]\n", "a=M", "f:2: '[]' in column a is not of type M"),
        (b"a\nx\n", "a=L", "f:2: 'x' in column a is not of type L"),
    ],
)
def test_an_invalid_csv_is_an_error_with_its_place(text: bytes, types: str, reason: str) -> None:
    with pytest.raises(InvalidFile) as refusal:
        rows(text, Dialect(types=read_types(types) if types else {}))
    assert reason in refusal.value.message


@pytest.mark.parametrize("text", ["", "a", "a=", "a=X", "a=N,", "a=s"])
def test_invalid_types_are_an_error(text: str) -> None:
    with pytest.raises(ValueError, match="is not NAME=TYPE"):
        read_types(text)
