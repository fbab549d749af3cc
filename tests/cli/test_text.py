"""The one reader of text, and the encoding of the output."""

import gzip
import os
import subprocess

import pytest

from cli.calls import output_of
from dynamodb.support.server import command
from trinamo.base.text import NotText, TextDecoder, decode_text, printable

TEXT = "city,price\r\nMálaga,5 €\r\n"


def in_pieces(data, size):
    decoder = TextDecoder()
    pieces = [decoder.decode(data[at : at + size]) for at in range(0, len(data), size)]
    return "".join(pieces) + decoder.decode(b"", final=True)


@pytest.mark.parametrize(
    "encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32", "cp1252"]
)
@pytest.mark.parametrize("text", [TEXT, "a,b\n" * 3000 + TEXT * 400, "name\ncafé", "\n{}"], ids=len)
def test_text_is_the_same_in_every_encoding_and_in_pieces(encoding, text):
    data = text.encode(encoding)
    assert decode_text(data) == in_pieces(data, 333) == text


def test_utf16_without_a_mark_is_known_in_other_scripts():
    text = "名前,都市\n上田,東京\n"
    assert decode_text(text.encode("utf-16-le")) == decode_text(text.encode("utf-16-be")) == text


@pytest.mark.parametrize("text", ["", "id\r\n\0\r\n", "größe\na\0b\n"])
def test_utf8_may_be_empty_or_have_nul_in_a_value(text):
    assert decode_text(text.encode()) == text


def test_damaged_utf8_is_refused_and_not_garbled():
    with pytest.raises(NotText, match="the byte 0xfc in line 3 is not utf-8"):
        decode_text(TEXT.encode() + "Zürich".encode("cp1252"))


@pytest.mark.parametrize(
    ("data", "cause"),
    [(b"PK\x03\x04\x14\0", "Excel"), (gzip.compress(b"a"), "gzip"), (bytes(range(256)), "binary data")],
    ids=["zip", "gzip", "bytes"],
)
def test_binary_data_is_named(data, cause):
    with pytest.raises(NotText, match=cause):
        decode_text(data)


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
