"""The variables in `.env` files, in the syntax of Node's dotenv.

Trinamo must not depend on python-dotenv, because installing it changes a project. Flask then loads `.env`, and the
module of django-dotenv, which has the same name, can no longer be imported.
"""

import re
from typing import Final, NamedTuple

_ENTRY: Final = re.compile(
    r"""
    [ \t]*+
    (?:
        (?:export[ \t]++)? (?P<name>[\w.-]++) [ \t]*+
        (?:
            (?:=|:[ \t]) [ \t]*+
            (?: (?P<quote>["'`]) (?P<quoted>(?:\\(?P=quote)|(?!(?P=quote))[\s\S])*) (?P=quote) | (?P<bare>[^#\n]*+) )
        )?
    )?
    [ \t]*+ (?:\#.*)? \n
    | (?P<invalid>.+) \n
    """,
    re.VERBOSE,
)


class EnvFile(NamedTuple):
    """The variables of a file without expansion, and the numbers of the lines that could not be parsed."""

    variables: dict[str, str]
    invalid_lines: list[int]


def parse_env_file(text: str) -> EnvFile:
    """Parse `NAME=value` and `NAME: value`. A value in quotes or backticks may have several lines."""
    found, line = EnvFile({}, []), 1
    for entry in _ENTRY.finditer(re.sub(r"\r\n?", "\n", text) + "\n"):
        if entry["invalid"]:
            found.invalid_lines.append(line)
        elif entry["quote"] == '"':
            found.variables[entry["name"]] = entry["quoted"].replace(r"\n", "\n").replace(r"\r", "\r")
        elif entry["quote"]:
            found.variables[entry["name"]] = entry["quoted"]
        elif entry["bare"] is not None:
            found.variables[entry["name"]] = entry["bare"].rstrip()
        line += entry[0].count("\n")
    return found
