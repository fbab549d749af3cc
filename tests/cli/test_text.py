"""The one reader of text, and the encoding of the output."""

import io
import os
import subprocess

import pytest

from cli.calls import output_of
from dynamodb.support.server import command
from trinamo.base.text import NotText, decode_text, printable
from trinamo.formats.errors import InvalidFile
from trinamo.item_files.changes import ReadOptions
from trinamo.item_files.csv_files import Dialect
from trinamo.item_files.sources import read_file

TEXT = "city,price\r\nMálaga,5 €\r\n"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
@pytest.mark.parametrize("text", [TEXT, "", "größe\na\0b\n"])
def test_text_is_utf8_with_an_optional_mark(encoding, text):
    assert decode_text(text.encode(encoding)) == text


@pytest.mark.parametrize(
    ("data", "cause"),
    [
        (TEXT.encode("utf-8-sig") + "Zürich".encode("cp1252"), "0xfc in line 3"),
        ("city\rКиев".encode("cp1251"), "0xca in line 2"),
        (TEXT.encode("utf-16"), "0xff in line 1"),
    ],
)
def test_another_encoding_is_refused_with_its_line(data, cause):
    with pytest.raises(NotText, match=f"the byte {cause} is not UTF-8: save the file as UTF-8"):
        decode_text(data)


@pytest.mark.parametrize("name", ["a.csv", "a.jsonl"])
def test_a_late_wrong_byte_in_a_file_of_items_is_named_with_its_line(name):
    line = "city\r\n" if name == "a.csv" else '{"city": {"S": "Łódź"}}\r\n'
    data = (line + line.replace("city\r", "Łódź\r") * 9000).encode() + line.replace("y", "ý").encode("cp1250")
    with pytest.raises(
        InvalidFile, match=f"{name}: the byte .* in line 9002 is not UTF-8: save .*--encoding"
    ):
        list(read_file(io.BytesIO(data), name, None, Dialect(), ReadOptions("cities")))


def test_control_characters_are_escaped():
    assert printable("é\x1b[2J\x9b\n\u202e") == "é\\x1b[2J\\x9b\\n\\u202e"


@pytest.mark.slow
def test_pipes_get_utf8_where_python_has_a_code_page(cluster):
    def piped(*arguments):
        variables = os.environ | {"PYTHONIOENCODING": "cp1252"}
        ended = subprocess.run(command(*arguments), env=variables, capture_output=True, timeout=60)
        return (ended.stdout + ended.stderr).decode()

    output_of("table", "create", "cities", "name")
    output_of("item", "put", "cities", '{"name": "Málaga, 東京"}')
    assert piped("scan", "cities") == '{"name": "Málaga, 東京"}\n'
    assert "No such command 'é東'" in piped("é東")
