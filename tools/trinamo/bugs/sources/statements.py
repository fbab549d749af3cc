"""Finds the whole statement of a request that a formatter has spread over several lines.

The request's own line is then often the same for all requests, as in `await db.send(` or `.go();`.
"""

import re
from collections.abc import Sequence
from itertools import accumulate
from typing import Final

from trinamo.bugs.sources.accepts import STATEMENT_LINES_MAX, statement

_SHOWN_MAX: Final = 200
_STRING: Final = re.compile(r""""(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`[^`]*`""")
_DEPTHS: Final = {"(": 1, "[": 1, ")": -1, "]": -1}


def whole_statement(code: Sequence[str], index: int) -> range:
    """Return the indexes of a statement's lines, also from a line such as `}).go();`. `code` has no comments."""
    offset = max(0, index - STATEMENT_LINES_MAX)
    near = [_STRING.sub('""', each) for each in code[offset : index + STATEMENT_LINES_MAX]]
    own = index - offset
    first = statement(near, own).start
    while first and _closes_earlier_bracket("".join(near[first : own + 1])):
        first = statement(near, first - 1).start
    return range(offset + first, offset + max(own + 1, statement(near, first).stop))


def _closes_earlier_bracket(text: str) -> bool:
    return any(depth < 0 for depth in accumulate(_DEPTHS.get(each, 0) for each in text))


def on_one_line(lines: Sequence[str]) -> str:
    text = "\n".join(filter(None, map(str.strip, lines)))
    text = re.sub(r"(?<=[(\[])\n|,?\n(?=[)\]])|\n(?=\??\.\w)|,(?=\n\})", "", text).replace("\n", " ")
    return text if len(text) <= _SHOWN_MAX else f"{text[: _SHOWN_MAX - 1]}…"
