"""The variables in `.env` files. python-dotenv parses them, and is loaded on first use."""

import io
import re
import sys
from collections.abc import Callable, Iterator
from functools import cache
from typing import IO, TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from dotenv.parser import Binding

_COLON: Final = re.compile(r"^([ \t]*(?:export[ \t]+)?[\w.-]+):[ \t]", re.MULTILINE)


class EnvFile(NamedTuple):
    """The variables of a file without expansion, and the numbers of the lines that could not be parsed."""

    variables: dict[str, str]
    invalid_lines: list[int]


def parse_env_file(text: str, *, for_node: bool = False) -> EnvFile:
    """Node's dotenv also accepts `NAME: value` and backticks, and needs no space before a comment."""
    found = EnvFile({}, [])
    for each in _parser()(io.StringIO(_COLON.sub(r"\1=", text) if for_node else text)):
        written, line = each.original
        if each.error:
            found.invalid_lines.append(line + written.removesuffix(written.lstrip()).count("\n"))
        elif each.key is not None and each.value is not None:
            found.variables[each.key] = _value_in_node(written, each.value) if for_node else each.value
    return found


def _value_in_node(assignment: str, value: str) -> str:
    written = assignment.partition("=")[2].lstrip()
    if written.startswith("`"):
        return written.split("`")[1]
    return value if written.startswith(("'", '"')) else value.partition("#")[0].rstrip()


@cache
def _parser() -> Callable[[IO[str]], Iterator["Binding"]]:
    """Import the parser without a trace in `sys.modules`, which tells the pytest plugin whether a project loads `.env`."""
    was_imported = "dotenv" in sys.modules
    from dotenv.parser import parse_stream

    if not was_imported:
        for name in [each for each in list(sys.modules) if each.partition(".")[0] == "dotenv"]:
            sys.modules.pop(name, None)
    return parse_stream
