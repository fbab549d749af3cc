"""JSON is read value by value, wherever the pieces of a file end."""

import io
import json
import sys
import tracemalloc

import pytest

from trinamo.formats.errors import InvalidFile
from trinamo.item_files.changes import ReadOptions
from trinamo.item_files.csv_files import Dialect
from trinamo.item_files.json_stream import JsonStream
from trinamo.item_files.sources import read_file

TEXT = '[\n {"a": [true, null, "\\ud83d\\ude00 and a longer text"]},\n -12.5e+10, false,\n\n "x"]'


def stream_of(text, size):
    return JsonStream((text[at : at + size] for at in range(0, len(text), size)), "f")


def test_values_and_lines_do_not_depend_on_the_pieces():
    for size in range(1, len(TEXT) + 1):
        stream = stream_of(TEXT, size)
        assert [(stream.where(), stream.value()) for _ in stream.elements()] == [
            ("f:2", {"a": [True, None, "😀 and a longer text"]}),
            ("f:3", "-12.5e+10"),
            ("f:3", False),
            ("f:5", "x"),
        ]


def test_the_column_of_an_error_does_not_depend_on_the_pieces():
    for size in range(1, len(TEXT) + 1):
        stream = stream_of(TEXT.replace("false", "False"), size)
        with pytest.raises(InvalidFile, match="f:3: this is not JSON, at column 13"):
            [stream.value() for _ in stream.elements()]


def test_an_item_may_be_larger_than_a_piece():
    item = {"Responses": {"L": [{"N": "1"}] * 9000}, "id": {"S": "a"}}
    for value in (item, {"Item": item}, {"Items": [item]}):
        file = io.BytesIO(json.dumps(value).encode())
        [change] = read_file(file, "f", None, Dialect(), ReadOptions(key=("id",)))
        assert change.write == {"PutRequest": {"Item": item}}


@pytest.mark.slow
@pytest.mark.parametrize("form", ["[%s]", '{"Items": [%s]}', '{"other": [%s]}', "%s"])
def test_memory_does_not_grow_with_the_file(form):
    def peak(count):
        file = io.BytesIO((form % ",".join([json.dumps({"id": {"S": "x" * 200}})] * count)).encode())
        interval = sys.getswitchinterval()
        sys.setswitchinterval(60)  # a peak includes all threads, so no other thread may run
        tracemalloc.start()
        try:
            assert sum(1 for _ in read_file(file, "f", None, Dialect(), ReadOptions(key=("id",)))) == count
            return tracemalloc.get_traced_memory()[1]
        finally:
            tracemalloc.stop()
            sys.setswitchinterval(interval)

    assert peak(20_000) < 1.5 * peak(2_000)
