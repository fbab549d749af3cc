"""Facts about DynamoDB, and the tests that verify them.

The Markdown files beside this module list the facts of one subject each, as lines `- subject.number The fact.` Facts
without a test end with `(not tested: reason)`. A test refers to its facts with `@fact("subject.number", …)`, a
parameter of a test with `marks=fact("subject.number")`. `test_facts.py` checks that every fact has a test or a reason,
and that every id in a test exists. A test run ends with the number of facts that it verified.

`aws_tests.tsv` has a row for each of AWS's own tests; see docs/reference/differences.md. Its `commit` is the version of the
test that was read, if that was recorded.
"""

import re
from functools import cache
from pathlib import Path

import attrs
import pytest

HERE = Path(__file__).parent
_LINE = re.compile(r"- ([a-z]+\.\d+) (.+)")
_REASON = re.compile(r"\(not tested: (.+)\)$")


@attrs.frozen
class Fact:
    """A fact. `reason` says why it has no test; it is None if it has one."""

    id: str
    text: str
    reason: str | None


@cache
def facts() -> dict[str, Fact]:
    """Return all facts by id. Raises `ValueError` for an invalid line or a duplicate id."""
    found: dict[str, Fact] = {}
    for path in sorted(HERE.glob("*.md")):
        for line in path.read_text(encoding="utf-8").splitlines():
            if not line.startswith("-"):
                continue
            match = _LINE.fullmatch(line)
            if match is None or match[1] in found or match[1].partition(".")[0] != path.stem:
                raise ValueError(f"{path.name}: {line}")
            reason = _REASON.search(match[2])
            found[match[1]] = Fact(match[1], match[2], None if reason is None else reason[1])
    return found


def fact(*ids: str) -> pytest.MarkDecorator:
    """Mark a test that verifies these facts."""
    return pytest.mark.fact(*ids)


def held_by(item: pytest.Item) -> set[str]:
    """Return the ids of the facts that a test verifies."""
    return {name for marker in item.iter_markers("fact") for name in marker.args}
