"""Items in CSV files."""

import base64
import io
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from item_files.test_values import NUMBERS, PLAIN_ITEMS, PLAIN_VALUES, TEXTS
from trinamo.formats.errors import FileError, InvalidFile
from trinamo.item_files.changes import ReadOptions
from trinamo.item_files.csv_export import write_csv
from trinamo.item_files.csv_files import Dialect, read_csv, read_types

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
BY_ID = ReadOptions(key=("id",))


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
    file = io.BytesIO()
    write_csv(items, file, Dialect(), BY_ID)
    assert rows(file.getvalue()) == items


def test_a_csv_can_hold_empty_strings() -> None:
    items = [{"id": {"S": "a"}, "b": {"S": ""}}, {"id": {"S": ""}, "b": {"S": "x"}}]
    file = io.BytesIO()
    dialect = Dialect(empty_strings=True)
    assert write_csv(items, file, dialect, BY_ID) == {}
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
        ([{"id": {"S": "id"}, "a": {"S": "a"}}], False, "the item id, a looks like a header"),
    ],
)
def test_items_that_a_csv_cannot_hold_exactly_are_an_error(
    items: Any, empty_strings: bool, reason: str
) -> None:
    with pytest.raises(FileError) as refusal:
        write_csv(
            [{"id": {"S": "k"}, **each} for each in items],
            io.BytesIO(),
            Dialect(empty_strings=empty_strings),
            BY_ID,
        )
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


def read(text: str, dialect: Dialect = Dialect(), ttl: str = "") -> list[Any]:
    options = ReadOptions(key=("id",), ttl_attribute=lambda: ttl)
    changes = read_csv(io.BytesIO(text.encode()), "f", dialect, options)
    return [change.write["PutRequest"]["Item"] for change in changes]


def column(*cells: str, **options: Any) -> list[Any]:
    quoted = (cell.replace('"', '""') for cell in cells)
    return [item.get("c") for item in read("id,c\n" + "".join(f'k,"{cell}"\n' for cell in quoted), **options)]


def test_empty_brackets_alone_may_be_text() -> None:
    assert rows(b"id,cart,both\nx,[],[]\ny,[],{}\n", id="S")[1] == {
        "id": {"S": "y"},
        "cart": {"S": "[]"},
        "both": {"S": "{}"},
    }
    assert rows(b'id,cart\nx,[]\ny,"[{""S"":""tea""}]"\n', id="S")[0]["cart"] == {"L": []}


def test_a_column_gets_the_type_that_is_certain() -> None:
    assert column("7", "", "null", "'-2.5") == [{"N": "7"}, None, {"NULL": True}, {"N": "-2.5"}]
    assert column('[{"N":"1"}]', "{}") == [{"L": [{"N": "1"}]}, {"M": {}}]
    assert column(*["1"] * 9000, "'-1")[0] == {"N": "1"}
    assert column("1900000000", ttl="c") == [{"N": "1900000000"}]
    assert column("[]", "soon", dialect=Dialect(types={"c": "S"}), ttl="c") == [{"S": "[]"}, {"S": "soon"}]
    with pytest.raises(InvalidFile, match="f:2: 'soon' in column c is not of type N: TTL needs seconds"):
        column("soon", ttl="c")


@pytest.mark.parametrize(
    "cells",
    [("7", "-1"), ("'7",), ("true",), ("{}", '{"a": 1}'), (*["[]"] * 9000, "none")],
    ids=len,
)
def test_a_column_whose_type_is_in_doubt_stays_text(cells: tuple[str, ...]) -> None:
    assert column(*cells) == [{"S": cell} for cell in cells]


def test_an_apostrophe_before_a_formula_needs_a_typed_header_or_a_flag() -> None:
    assert read("id (S),c (S)\nk,'=A1\n")[0]["c"] == {"S": "=A1"}
    assert column("'=A1", dialect=Dialect(escape_formulas=True)) == [{"S": "=A1"}]
    assert column("'=A1", dialect=Dialect(types={"c": "S"})) == [{"S": "'=A1"}]
    with pytest.raises(InvalidFile, match="--escape-formulas removes it, and --types c=S keeps it"):
        column("'=A1")


@pytest.mark.parametrize(
    "text",
    [
        "id,town\nx,Ulm\nid,town\ny,Aue\n",
        'id,town\nx,Ulm\n\ufeff"id","town"\ny,Aue\n',
        "id (S),town (S)\nx,Ulm\nid (S),town (S)\ny,Aue\n",
        ",id,town\n0,x,Ulm\n,id,town\n0,y,Aue\n",
        ",id,town\n1,x,Ulm\n2,y,Aue\n",
        'id  | town \nx   | "Ulm" \n    |   \n "y"|\tAue\n',
        "Towns\nid,town\nx,Ulm\ny,Aue\n",
    ],
)
def test_repeated_headers_row_numbers_and_alignment_are_no_values(text: str) -> None:
    assert read(text) == [{"id": {"S": "x"}, "town": {"S": "Ulm"}}, {"id": {"S": "y"}, "town": {"S": "Aue"}}]


def test_quotes_keep_the_spaces_of_an_aligned_file() -> None:
    [item] = read('id , a , b\nx , " 1 , ""2"" \n , 3 " , 5" nail \n')
    assert item == {"id": {"S": "x"}, "a": {"S": ' 1 , "2" \n , 3 '}, "b": {"S": '5" nail'}}


def test_the_name_of_the_key_is_a_usual_value() -> None:
    assert len(read("id,language\nid,Indonesian\nin,id\n")) == 2


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("id,a,b\nx,1,2\nid,b,a\n", "f:3: this row looks like another header than that in line 1"),
        ("id,a\nx,1\nID,A\n", "f:3: this row looks like another header"),
        ("id (S),a (N)\nx,1\nid,a\n", "f:3: this row looks like another header"),
        ("id\nen\nid\n", "f:3: this row looks like another header"),
        ("Order,id,\nid,town,zip\n", "f:2: 'zip' is in column 3, which has no name"),
        ("fr,French\nid,Indonesian\n", "f:1: this row is above the header in line 2, but may be an item"),
        ("id,town,\nx,Ulm, Donau\n", "f:2: ' Donau' is in column 3, which has no name"),
        (",id\n0,x\n17,y\n", "f:3: '17' is in column 1, which has no name: .*index=False"),
    ],
)
def test_a_row_that_may_be_a_header_or_would_lose_a_value_is_an_error(text: str, reason: str) -> None:
    with pytest.raises(InvalidFile, match=reason):
        read(text)


@pytest.mark.parametrize("text", ["id;n\nx;2.750\n", "id\tn\tm\nx\t2.750\t\ny\t1\t0,5\n"])
def test_a_point_that_may_separate_thousands_is_an_error(text: str) -> None:
    with pytest.raises(InvalidFile, match=r"f:2: '2\.750' in column n is ambiguous.*write 2750 or 2\.7500"):
        read(text, Dialect(types={"n": "N"}))
    seen: list[Any] = []
    list(read_csv(io.BytesIO(text.encode()), "f", Dialect(), BY_ID, seen))
    assert list(seen[0].notes(lambda name, code: name)) == []


@pytest.mark.parametrize(
    "text", ["id,n\nx,2.750\n", "id|n\nx|2.750\n", "id;n\nx;2.750\ny;0.125\n", "id (S);n (N)\nx;2.750\n"]
)
def test_other_points_are_decimal(text: str) -> None:
    assert read(text, Dialect(types={"n": "N"}))[0]["n"] == {"N": "2.750"}


@pytest.mark.parametrize(
    ("value", "text"),
    [
        ({"S": "Ulm"}, "id,c\r\n1,Ulm\r\n"),
        ({"S": "89073"}, "id (S),c (S)\r\n1,89073\r\n"),
        ({"S": "@home"}, "id (S),c (S)\r\n1,'@home\r\n"),
        ({"N": "-4"}, "id (S),c (N)\r\n1,-4\r\n"),
    ],
)
def test_a_header_has_types_unless_all_values_are_plain_text(value: Any, text: str) -> None:
    file = io.BytesIO()
    write_csv([{"id": {"S": "1"}, "c": value}], file, Dialect(), BY_ID)
    assert file.getvalue().decode() == text


@pytest.mark.parametrize(
    "text",
    [
        "id,sort_by\nann,id\n",
        "sort_by,id\nid,ann\n",
        "id,town,first,second\nann,Ulm,id,town\n",
        "id,first,second\nann,id,first\n",
    ],
)
def test_the_names_of_columns_are_values_if_the_key_is_none_of_them(text: str) -> None:
    names, cells = (line.split(",") for line in text.splitlines())
    items = [{name: {"S": cell} for name, cell in zip(names, cells, strict=True)}]
    assert read(text) == items
    assert read(exported(items)) == items


def exported(items: list[Any], dialect: Dialect = Dialect()) -> str:
    file = io.BytesIO()
    write_csv(items, file, dialect, BY_ID)
    return file.getvalue().decode()


@pytest.mark.parametrize("cells", [("{3,1,2}", "{}"), ("{0}",), ('{"new york","los angeles"}',)], ids=str)
def test_text_in_braces_is_a_set_only_with_a_type(cells: tuple[str, ...]) -> None:
    assert column(*cells) == [{"S": cell} for cell in cells]
    assert list(column(cells[0], dialect=Dialect(types={"c": "SS"}))[0]) == ["SS"]


@pytest.mark.parametrize("text", ["+4930123456", "-2", "-05:00", "'+1", "=A1", "@home"])
def test_each_text_that_begins_like_a_formula_is_escaped_alike(text: str) -> None:
    items = [{"id": {"S": text}, "c": {"S": text}}, {"id": {"S": "k"}, "c": {"S": "word"}}]
    assert f"\r\n'{text},'{text}\r\n" in exported(items)
    assert read(exported(items)) == items
    assert column("word", f"'{text}", dialect=Dialect(escape_formulas=True))[1] == {"S": text}
    with pytest.raises(InvalidFile, match=r"f:3: .* has an apostrophe before a formula"):
        column("word", f"'{text}")


def test_an_earlier_export_loses_no_apostrophe_before_a_signed_number() -> None:
    """Up to 0.19.0, an export escaped neither `+49` nor `'+49`."""
    text = "id (S),c (S)\r\na,'=A1\r\nb,+49\r\nc,'+49\r\n"
    with pytest.raises(InvalidFile, match=r"f:4: .* --types c=S keeps it.*0\.19\.0"):
        read(text)
    assert [item["c"]["S"] for item in read(text, Dialect(types={"c": "S"}))] == ["=A1", "+49", "'+49"]
    with pytest.raises(InvalidFile, match=r"0\.19\.0"):
        read('"id (S)"," c (S)"\r\na,\'+49\r\n')
    padded = [{"id": {"S": "a"}, " c": {"S": "+49"}}]
    assert read(exported(padded)) == padded
    warnings: list[str] = []
    options = ReadOptions(key=("id",), warn=warnings.append)
    list(read_csv(io.BytesIO(b"id,c\r\na,'+49\r\nb,'+43\r\n"), "f", Dialect(escape_formulas=True), options))
    assert ["0.19.0" in each for each in warnings] == [True]
