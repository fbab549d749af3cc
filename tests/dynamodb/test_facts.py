"""Every fact has a test or a reason, and tests refer only to facts that exist."""

import re
from collections import Counter
from functools import cache
from pathlib import Path

from dynamodb.facts import HERE, facts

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


def test_the_table_of_aws_tests_is_well_formed_and_the_manual_has_its_counts() -> None:
    lines = (HERE / "aws_tests.tsv").read_text(encoding="utf-8").splitlines()
    header, *rows = (line.split("\t") for line in lines)
    assert header == ["test", "result", "commit", "setting", "note"]
    assert [row[0] for row in rows] == sorted({row[0] for row in rows})
    page = (HERE.parents[2] / "docs/reference/differences.md").read_text(encoding="utf-8")
    for name, result, commit, _, note in rows:
        assert re.fullmatch(r"dynamodb\w*/\w+", name)
        assert not commit or f"`{commit}`" in page, name
        assert note or result in ("agrees", "not checked"), name
        assert set(re.findall(r"\b[a-z]+\.\d+", note)) <= facts().keys(), name
    shown = re.findall(r"\| (agrees|differs|conflict|not applicable|not checked) \| ([\d,]+) \|", page)
    counts = Counter(row[1] for row in rows)
    assert dict(shown) == {result: f"{count:,}" for result, count in counts.items()}
    headline = f"{counts['agrees']:,} of AWS's {len(rows) - counts['not applicable']:,} applicable tests"
    assert headline in (HERE.parents[2] / "README.md").read_text(encoding="utf-8")
