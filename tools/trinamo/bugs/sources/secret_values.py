"""Hides the secrets of the environment in the text of reports, which may quote any request, item or result."""

import json
import os
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import takewhile
from pathlib import Path
from typing import Final

from trinamo.base.env_files import parse_env_file
from trinamo.bugs.sources.redaction import HIDDEN, is_secret_name

LENGTH_MIN: Final = 8  # a shorter value, such as "test", would hide ordinary words
_PASSWORD_IN_URL: Final = re.compile(r"://[^\s/:]*:([^\s/]+)@")
_ELLIPSIS: Final = re.compile(r"(\.\.\.|…)")


class SecretValues:
    """Knows the variables of the project's `.env`, and those that this process has at its start or at any later use."""

    def __init__(self, project: Path) -> None:
        self._variables: set[tuple[str, str]] = set()
        self._secrets: list[str] = []
        with suppress(OSError):
            text = (project / ".env").read_text(encoding="utf-8-sig", errors="replace")
            self._learn(parse_env_file(text).variables.items())
        self._learn(os.environ.items())

    def hide(self, text: str) -> str:
        if len(text) < LENGTH_MIN:
            return text
        self._learn(os.environ.items())
        for secret in self._secrets:
            text = _without_parts(text.replace(secret, HIDDEN), secret)
        return text

    def _learn(self, variables: Iterable[tuple[str, str]]) -> None:
        if new := set(variables) - self._variables:
            self._variables |= new
            found = (form for each in new for secret in _secrets_in(*each) for form in _forms(secret))
            self._secrets = sorted({*self._secrets, *found}, key=len, reverse=True)  # one may contain another


def _secrets_in(name: str, value: str) -> Iterator[str]:
    # PWD and GOOGLE_APPLICATION_CREDENTIALS have the names of secrets, but hold paths.
    is_secret = is_secret_name(name) and not (os.path.isabs(value) and os.path.exists(value))
    found = [value.strip()] if is_secret else []
    return (each for each in (*found, *_PASSWORD_IN_URL.findall(value)) if len(each) >= LENGTH_MIN)


def _forms(secret: str) -> set[str]:
    """Reports quote values as Python or JSON."""
    return {
        secret,
        repr(secret)[1:-1],
        json.dumps(secret)[1:-1],
        json.dumps(secret, ensure_ascii=False)[1:-1],
    }


def _without_parts(text: str, secret: str) -> str:
    """Hide what is left of a secret where a long value was cut."""
    parts = _ELLIPSIS.split(text)
    for at in range(1, len(parts), 2):
        before, after = parts[at - 1], parts[at + 1]
        if length := _common_length(before[::-1], secret[::-1]):
            parts[at - 1] = before[:-length] + HIDDEN
        if length := _common_length(after, secret):
            parts[at + 1] = HIDDEN + after[length:]
    return "".join(parts)


def _common_length(text: str, secret: str) -> int:
    """Return the length of the longest start of a text that is a part of the secret, or 0 if it is too short to tell."""
    return max(takewhile(lambda each: text[:each] in secret, range(LENGTH_MIN, len(text) + 1)), default=0)
