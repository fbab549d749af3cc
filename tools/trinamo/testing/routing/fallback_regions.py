"""Finds the Region that an application uses when the environment names none, as in `os.getenv("AWS_REGION", "eu-north-1")`.

Trinamo sets the variables for a Region that are missing. With another value than the application's own, it would move all of
the application's services to another Region. The source is searched as text, since none of it may be imported yet.
"""

import functools
import os
import re
from collections.abc import Iterator
from itertools import islice
from pathlib import Path
from typing import Final

from trinamo.testing.routing.environment import REGIONS

_ENTRIES_MAX: Final = 5_000  # files and folders; the working directory may be a home directory
_SKIPPED: Final = frozenset({"__pycache__", "build", "dist", "node_modules", "site-packages"})
# A fallback. The group has its Region if it is a literal, and is empty if it is any other expression but None.
_LITERAL: Final = rb"""\s*(?:default\s*=\s*)?(?:["']([a-z]+(?:-[a-z]+)+-\d+)["']|(?!None\b)[^\s)])"""
_FALLBACKS: Final = (
    re.compile(
        rb"""\b(?:get|getenv|env|config|str)\(\s*["'](AWS_\w*REGION)["']\s*(?:,|\)\s*or\b)""" + _LITERAL
    ),
    re.compile(rb"(?im)^[ \t]+(aws_\w*region)[ \t]*:[ \t]*str[ \t]*=" + _LITERAL),  # a field of settings
)
# The application reads AWS_REGION without a fallback, so it fails if that is not set.
_REQUIRED: Final = re.compile(rb"""environ\[["']AWS_REGION["']\](?!\s*=[^=])""")


@functools.cache
def fallback_regions(root: Path) -> dict[str, str | None]:
    """Return the fallback of each variable whose fallbacks are all the same literal.

    If those of AWS_REGION differ or are computed, its value is None. The variable then stays unset, so that each fallback applies.
    """
    # The fallbacks of each variable. An empty string stands for one that is computed.
    found: dict[str, set[str]] = {}
    is_required = False
    for text in _sources(root):
        is_required |= _REQUIRED.search(text) is not None
        for name, region in (match for pattern in _FALLBACKS for match in pattern.findall(text)):
            found.setdefault(name.decode().upper(), set()).add(region.decode())
    fallbacks: dict[str, str | None] = {}
    for name in found.keys() & REGIONS:
        if len(found[name]) == 1 and all(found[name]):
            fallbacks[name] = found[name].pop()
        elif name == "AWS_REGION" and not is_required:  # AWS_DEFAULT_REGION must be set for boto3
            fallbacks[name] = None
    return fallbacks


def _sources(root: Path) -> Iterator[bytes]:
    """Yield the Python files that may name a Region variable."""
    for path in islice(_entries(root), _ENTRIES_MAX):
        try:
            text = Path(path).read_bytes() if path.endswith(".py") else b""
        except OSError:
            continue
        if b"_REGION" in text or b"aws_region" in text or b"aws_default_region" in text:
            yield text


def _entries(root: Path) -> Iterator[str]:
    """Yield the project's folders and Python files, without virtual environments. The folders count toward `_ENTRIES_MAX`."""
    for folder, folders, names in os.walk(root):
        is_environment = "pyvenv.cfg" in names and folder != str(root)
        folders[:] = sorted(
            name for name in folders if not (is_environment or name.startswith(".") or name in _SKIPPED)
        )
        yield folder
        yield from (os.path.join(folder, name) for name in names if name.endswith(".py"))
