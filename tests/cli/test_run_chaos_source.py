"""What `trinamo run --chaos` concludes from the source about a cursor. A wrong "dropped" is a false confirmed finding."""

import re

import pytest

from trinamo.findings.model import Location
from trinamo.server.layers.sources import Sources

CODE = {
    "an arrow function": ("export const query = (input) => db.send(new Query(input));", False),
    "a typed arrow function": ("const query = async <T>(input: In): Promise<T> =>\n  db.send(input);", False),
    "an arrow function with a bare parameter": ("const query = input => db.send(input);", False),
    "an arrow function that picks": ("const query = async (input) => (await db.send(input)).Items;", True),
    "a callback": (
        "function list() {\n  const page = await retry(() => db.send(input));\n  return page.Items;\n}",
        True,
    ),
    "a link in a template": (
        "function list() {\n  const page = await db.send(input);\n  return `https://shop/${page.LastEvaluatedKey}`;\n}",
        False,
    ),
    "a comment": (
        "function list() {\n  const page = await db.send(input);\n  return page.Items; // LastEvaluatedKey\n}",
        True,
    ),
}


@pytest.mark.parametrize("name", CODE)
def test_a_cursor_is_dropped_only_if_the_code_neither_names_nor_returns_it(tmp_path, name):
    code, is_dropped = CODE[name]
    (tmp_path / "db.ts").write_text(code)
    line = Location("db.ts", code[: code.index("db.send")].count("\n") + 1)
    assert Sources(tmp_path).dropped_at([line], re.compile("LastEvaluatedKey")) == (is_dropped and line)
