"""Code cites the rules that it follows, as `docs/design/raft.md` or `docs/design/raft.md, rule 4`. Each of them exists.

Only the number is checked. So give a new rule the next number of its page, or else update the citations yourself.
"""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
DESIGN = ROOT / "docs/design"
CITATION = re.compile(r"docs/design/(?P<page>[\w-]+\.md)(?:, rules? (?P<rule>\d+))?")
RULE = re.compile(r"^(\d+)\. \*\*", re.MULTILINE)


def rules(page: Path) -> list[int]:
    return [int(number) for number in RULE.findall(page.read_text())]


def broken_citations(text: str) -> Iterator[str]:
    for match in CITATION.finditer(text):
        page = DESIGN / match["page"]
        if not page.exists() or (match["rule"] and int(match["rule"]) not in rules(page)):
            yield match[0]


def test_every_cited_rule_exists() -> None:
    sources = [
        path
        for folder in ("actors", "client", "runtime", "tests", "tools")
        for path in (ROOT / folder).rglob("*.py")
    ]
    assert len(sources) > 100
    broken = {
        f"{path.relative_to(ROOT)}: {citation}"
        for path in sources
        if path != Path(__file__).resolve()
        for citation in broken_citations(path.read_text())
    }
    assert broken == set()


@pytest.mark.parametrize("text", ["docs/design/paxos.md", "docs/design/raft.md, rule 99"])
def test_a_citation_of_nothing_is_reported(text: str) -> None:
    assert list(broken_citations(f"# {text}: so it is")) == [text]


@pytest.mark.parametrize("page", sorted(DESIGN.glob("*.md")), ids=lambda page: page.stem)
def test_rules_are_numbered_from_1(page: Path) -> None:
    assert rules(page) == list(range(1, len(rules(page)) + 1))
