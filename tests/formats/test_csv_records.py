"""ImportTable's CSV: each row becomes an item or an error, however the file was saved."""

import io

from hypothesis import given, settings
from hypothesis import strategies as st

from trinamo.formats.records import BadRecord, InputFormat, Records

CELLS = st.text('a,"\r\né\x85', min_size=1, max_size=4)


def records_of(content):
    return [each for each in Records(io.BytesIO(content), InputFormat("CSV")) if each is not None]


@settings(max_examples=50)
@given(
    st.lists(st.lists(CELLS, min_size=2, max_size=2), min_size=1, max_size=4),
    st.sampled_from(["\n", "\r\n", "\r"]),
    st.sampled_from(["utf-8", "utf-8-sig"]),
    st.sampled_from(["title", "two\rlines", "two\nlines"]),
    st.booleans(),
)
def test_all_rows_are_read_with_any_line_end_and_a_byte_order_mark(rows, end, encoding, name, ends_last):
    lines = [",".join('"' + cell.replace('"', '""') + '"' for cell in row) for row in [[name, "isbn"], *rows]]
    content = (end.join(lines) + end * ends_last).encode(encoding)
    assert records_of(content) == [{"Item": {name: {"S": a}, "isbn": {"S": b}}} for a, b in rows]


def test_a_cell_is_not_lost_to_another_column_of_the_same_name():
    assert records_of(b"isbn,tag,tag\n1,old,new\n2,,new\n") == [
        BadRecord("The header has two columns named 'tag'"),
        {"Item": {"isbn": {"S": "2"}, "tag": {"S": "new"}}},
    ]
