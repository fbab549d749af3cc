"""The errors for files that cannot be parsed. A parser's message does not tell that a file was never meant for it."""

import re
from typing import Final

from trinamo.server.init.source import Source

_CONFLICT: Final = re.compile(r"<{7}(?: |$)")
_PLACEHOLDER: Final = re.compile(r"""\{\{(?!resolve:|\s*")[^{}]{1,60}\}\}|\{%.{1,60}?%\}|<%.{1,60}?%>""")
_NO_BREAK_SPACE: Final = re.compile(
    r'[ \t-]*("?[\w:]+"? *[:=])? *\xa0'
)  # copied from a web page, outside any value
_LINES_READ_AHEAD: Final = 1  # YAML takes a placeholder for a key, and only fails at the next line


def syntax_error(source: Source, line: int, reason: str) -> ValueError:
    """Return the error for a line of `source.text` at which a parser failed for this reason."""
    first = source.line or 1
    lines = list(enumerate(source.text.split("\n"), first))
    for number, text in lines:
        if _CONFLICT.match(text):
            return ValueError(f"{source.name}:{number}: this is an unresolved merge conflict")
    if source.text.lstrip().startswith("```"):
        return ValueError(
            f"{source.name}:{first}: this is a code block of Markdown: remove the lines with ```"
        )
    parsed = [(number, text) for number, text in lines[:line] if text.strip()[:1] not in ("", "#")]
    for number, text in reversed(parsed[-1 - _LINES_READ_AHEAD :]):
        if found := _PLACEHOLDER.search(text):
            return ValueError(
                f"{source.name}:{number}: {found[0]} belongs to a template engine, such as Jinja or Handlebars: "
                "give the rendered file"
            )
        if _NO_BREAK_SPACE.match(text):
            return ValueError(
                f"{source.name}:{number}: this line has a no-break space: replace it with a plain one"
            )
    return ValueError(f"{source.name}:{line + first - 1}: {reason}")
