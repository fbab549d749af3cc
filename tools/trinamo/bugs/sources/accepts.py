"""Reads the comments `chaos: accept …`, `advice: accept …` and `chaos: allow effects`, in any language.

A comment counts for the statement that it is in or above. Formatters move a comment to the last line of its statement,
so it counts for all of those lines.
"""

import functools
import re
import tokenize
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Final

from trinamo.bugs.findings.model import comment_sign
from trinamo.bugs.findings.names import event_names

STATEMENT_LINES_MAX: Final = 60

_ACCEPT: Final = re.compile(r"(?://|#|/\*)\s*(?:chaos|advice): accept(?:s|ed)?\b[ \t:=(\[]*(.*)")
_ALLOW: Final = re.compile(r"(?://|#|/\*)\s*chaos: allow (?:side )?effects\b")
_WORD_OR_SIGN: Final = re.compile(r"""[\w-]+|[^\s,/|+&`'"]""")
_STRING: Final = r""""(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'"""
_SLASH_COMMENT: Final = re.compile(rf"({_STRING}|`[^`]*`)|//[^\n]*|/\*.*?\*/", re.DOTALL)
_HASH_COMMENT: Final = re.compile(rf'""".*?"""|({_STRING})|#[^\n]*', re.DOTALL)


def accepted_by_line(path: str, text: str) -> dict[int, frozenset[str]]:
    """Return the names that a file accepts, by line number. Aliases are resolved."""
    if not _ACCEPT.search(text):
        return {}
    found = _comments(path, text)
    return {number: names for number, comments in found if (names := frozenset(_names(comments)))}


def lines_that_allow_effects(path: str, text: str) -> frozenset[int]:
    """Return the numbers of the lines that a comment `chaos: allow effects` counts for."""
    if not _ALLOW.search(text):
        return frozenset()
    return frozenset(number for number, comments in _comments(path, text) if _ALLOW.search(comments))


def _comments(path: str, text: str) -> Iterator[tuple[int, str]]:
    """Yield the numbers of lines, each with the text of the comments that count for it."""
    return _python_comments(text) if path.endswith(".py") else _other_comments(path, text)


def _names(comments: str) -> Iterator[str]:
    """Yield the names after `accept`. They end at the first unknown word or sign, because the user's explanation may
    follow."""
    for found in re.finditer(f"(?={_ACCEPT.pattern})", comments):  # a line may have two comments
        for word in _WORD_OR_SIGN.findall(found[1]):
            if _known_names().issuperset(names := event_names(word)):
                yield from names
            elif word not in ("and", "or"):
                break


@functools.cache
def _known_names() -> frozenset[str]:
    from trinamo.bugs.advice.findings import AdviceRule
    from trinamo.bugs.chaos.rules import KINDS

    kinds = (*KINDS, *(rule.id for rule in AdviceRule))
    return frozenset(name for kind in kinds for name in event_names(kind))


def _python_comments(text: str) -> Iterator[tuple[int, str]]:
    comments, first = "", 1
    lines = (f"{line}\n" for line in text.split("\n"))
    with suppress(tokenize.TokenError, SyntaxError):  # the file has changed since its import
        for token in tokenize.generate_tokens(lines.__next__):
            if token.type == tokenize.COMMENT:
                comments += f"{token.string}\n"
            elif token.type == tokenize.NEWLINE:
                yield from ((number, comments) for number in range(first, token.end[0] + 1))
                comments, first = "", token.end[0] + 1


def _other_comments(path: str, text: str) -> Iterator[tuple[int, str]]:
    """Give each line the text of its statement, with the lines of comments directly above that."""
    lines, code = text.split("\n"), without_comments(path, text)
    for index in range(len(lines)):
        around = statement(code, index)
        first = around.start
        while first and lines[first - 1].strip() and not code[first - 1].strip():
            first -= 1
        yield index + 1, "\n".join(lines[first : around.stop])


def without_comments(path: str, text: str) -> list[str]:
    """Return the lines of a file without their comments. Each line keeps its number."""
    comment = _HASH_COMMENT if comment_sign(path) == "#" else _SLASH_COMMENT
    return comment.sub(lambda found: found[1] or "\n" * found[0].count("\n"), text).split("\n")


def statement(code: Sequence[str], index: int) -> range:
    """Return the indexes of the lines of a statement, judged by its brackets and by how its lines end."""
    first = index
    while first > max(0, index - STATEMENT_LINES_MAX) and _continues(code, first):
        first -= 1
    last, end = index + 1, min(len(code), first + STATEMENT_LINES_MAX)
    while last < end and (_is_open("".join(code[first:last])) or _continues(code, last)):
        last += 1
    return range(first, last)


def _continues(code: Sequence[str], index: int) -> bool:
    """Whether a line continues the previous one, as in a chain of methods or after `=`."""
    return code[index].lstrip().startswith(".") or code[index - 1].rstrip().endswith(("(", "=", "=>"))


def _is_open(text: str) -> bool:
    return text.count("(") + text.count("[") > text.count(")") + text.count("]")
