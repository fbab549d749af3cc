"""The texts of a policy, with variables and the wildcards `*` and `?`.

`fnmatch` does the matching, since it does not backtrack without bound. Its `[` is escaped.
"""

import re
from collections.abc import Callable, Sequence
from fnmatch import fnmatchcase
from typing import Final, NamedTuple

from trinamo.base import frozen

Values = Callable[[str], Sequence[str]]
"""Returns the values of a condition key, given in lower case; none if it is missing. Raises `Undecided`."""

# No two parts can match the same characters, or a text of blanks would take cubic time.
_VARIABLE: Final = re.compile(r"\$\{([^{},]+)(?:,\s*'([^']*)'\s*)?\}")
_SPECIAL: Final = re.compile(r"[*?[]")
_CHARACTERS: Final = ("*", "?", "$")  # `${*}` is a star that is no wildcard


class Variable(NamedTuple):
    """`${key}` or `${key, 'default'}`."""

    key: str
    default: str | None


@frozen
class Text:
    """A value as it is written, and its parts."""

    written: str
    parts: tuple[str | Variable, ...]

    @property
    def keys(self) -> list[str]:
        """The condition keys of its variables."""
        return [each.key for each in self.parts if isinstance(each, Variable) and each.key not in _CHARACTERS]

    def filled(self, values: Values, *, as_pattern: bool = False) -> str | None:
        """Return the text with the values of its variables, None if one has none. Those values are never wildcards."""
        pieces = []
        for part in self.parts:
            if isinstance(part, str):
                pieces.append(pattern_of(part) if as_pattern else part)
                continue
            found = [part.key] if part.key in _CHARACTERS else values(part.key.lower())
            value = found[0] if len(found) == 1 else part.default
            if value is None:
                return None
            pieces.append(_SPECIAL.sub(r"[\g<0>]", value) if as_pattern else value)
        return "".join(pieces)


def read_text(written: str, *, variables: bool) -> Text:
    """Return a text. Without `variables`, `${…}` stands for itself."""
    pieces = _VARIABLE.split(written) if variables else [written]
    parts: list[str | Variable] = [pieces[0]]
    for key, default, after in zip(pieces[1::3], pieces[2::3], pieces[3::3], strict=True):
        parts += [Variable(key.strip(), default), after]
    return Text(written, tuple(parts))


def pattern_of(written: str) -> str:
    """Return the pattern of a text without variables."""
    return written.replace("[", "[[]")


def is_like(text: str, pattern: str) -> bool:
    return fnmatchcase(text, pattern)


def in_namespace_of(arn: str, pattern: str, *, any_region: bool) -> str:
    """Return a pattern of ARNs with the account of `arn`, and perhaps its Region, for a cluster in which these do not count.

    A field that is empty in only one of the two stays as it is, since it matches nowhere on AWS either.
    """
    own, parts = arn.split(":", 5), pattern.split(":", 5)
    if len(own) < 6 or len(parts) < 6:
        return pattern
    for field in (1, 3, 4) if any_region else (4,):  # the partition, the Region and the account
        if parts[field] and own[field]:
            parts[field] = own[field]
    return ":".join(parts)
