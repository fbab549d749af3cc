"""An Ion record that expands beyond the limits ends its file, and the records before it are read."""

import io

import pytest

from trinamo.formats.lines import LINE_FORMATS
from trinamo.formats.records import InputFormat, Records

pytestmark = pytest.mark.ion
simpleion = pytest.importorskip("amazon.ion.simpleion")
SymbolToken = pytest.importorskip("amazon.ion.symbols").SymbolToken

FIRST = {"Item": {"id": "a"}}
LONG = SymbolToken("s" * 50_000, None)


def read(content):
    return list(Records(io.BytesIO(content), InputFormat("ION")))


def binary(*values):
    return simpleion.dumps(list(values), binary=True, sequence_as_stream=True)


def nested(depth):
    return [nested(depth - 1)] if depth else []


BEYOND = {
    "text symbols": (lambda: b'$ion_symbol_table::{symbols:["%b"]} {Item:{v:[%b]}}' % (b"s" * 50_000, b"$10," * 400), "may expand"),
    "binary symbols": (lambda: binary({"Item": {"v": [LONG] * 400}}), "may expand"),
    "binary names": (lambda: binary({"Item": {"v": [{LONG.text: 1}] * 400}}), "may expand"),
    "text number": (lambda: b"{Item:{v:-0x%b}}" % (b"f" * 600), "a number of more than 500"),
    "binary number": (lambda: binary({"Item": {"v": 1 << 5000}}), "a number of more than 500"),
    "text depth": (lambda: b"{Item:{v:%b}}" % str(nested(120)).encode(), "nested too deeply"),
    "binary depth": (lambda: binary({"Item": {"v": nested(120)}}), "nested too deeply"),
    "binary cut": (lambda: binary({"Item": {"v": "text"}})[:-2], "cut off"),
    "unknown symbol": (lambda: b"{Item:{$0:1}}", "a symbol has no text"),
}  # fmt: skip


@pytest.mark.parametrize("kind", BEYOND)
def test_a_record_beyond_a_limit_ends_its_file(kind):
    make, reason = BEYOND[kind]
    first, second = read(
        simpleion.dumps(FIRST, binary=True) + make() if "binary" in kind else b'{Item:{id:"a"}}' + make()
    )
    assert first == {"Item": {"id": {"S": "a"}}}
    assert second.is_last
    assert reason in second.reason
    assert "item 2" in second.reason


@pytest.mark.slow
def test_a_record_has_no_more_values_than_fit_an_item():
    [record] = read(b"{Item:{v:[%b]}}" % (b"0," * 420_000))
    assert "more than 410,600 values" in record.reason


def test_names_that_look_like_numbers_of_symbols_are_kept():
    line = LINE_FORMATS["ION"].item(b'{"$7":{"S":"$7"},"$0":{"S":""}}')
    assert list(simpleion.loads(line)["Item"]) == ["$7", "$0"]
    expected = {"Item": {"$7": {"S": "$7"}, "$0": {"S": ""}}}
    assert read(line + b'{Item:{"$7":"$7","$0" :""}}') == [expected, expected]


@pytest.mark.slow
@pytest.mark.parametrize("form", ["text", "binary"])
def test_the_uses_of_symbols_are_counted_for_each_record(form):
    if form == "text":
        content = b'$ion_symbol_table::{symbols:["%b"]}' % LONG.text.encode() + b" {Item:{v:$10}}" * 500
    else:
        content = binary(*[{"Item": {"v": LONG}}] * 500)
    assert len(read(content)) == 500
