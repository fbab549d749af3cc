"""Every fact has a test or a reason, and tests refer only to facts that exist."""

import re
from functools import cache
from pathlib import Path

from dynamodb.facts import facts

_ID = re.compile(r"\"([a-z]+\.\d+)\"")


@cache
def claimed() -> set[str]:
    """Return the ids of facts in the source code of all tests, whichever tests run."""
    here = Path(__file__).parent
    paths = (*here.rglob("test_*.py"), *here.glob("checks/*.py"), *here.parent.glob("permissions/test_*.py"))
    sources = (path.read_text(encoding="utf-8") for path in paths)
    return {name for source in sources for name in _ID.findall(source)}


def test_every_fact_has_a_test_or_a_reason() -> None:
    assert [f.id for f in facts().values() if f.reason is None and f.id not in claimed()] == []


def test_facts_of_tests_are_listed_without_a_reason() -> None:
    assert [name for name in sorted(claimed()) if name not in facts()] == []
    assert [f.id for f in facts().values() if f.reason is not None and f.id in claimed()] == []
