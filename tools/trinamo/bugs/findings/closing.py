"""What a report says once, after its findings: the price of the transactions that it advises, and where to find help."""

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from trinamo.bugs.findings import fixes
from trinamo.bugs.findings.bugs import Group
from trinamo.bugs.findings.model import Finding
from trinamo.bugs.findings.pointers import is_javascript

WRITERS_MAX: Final = 10

_PRICE: Final = "A transaction must retry conflicts, and plain writes to its items must retry TransactionConflictException."
_RETRIES: Final = "No AWS SDK retries a conflict."
_OWN_CLIENT: Final = (
    "trinamo.client retries conflicts itself, and raises OutcomeUnknown for an unknown outcome. Its version= and"
    " db.transaction() do most of a fix for you."
)


def advises_a_transaction(fix: str) -> bool:
    return fixes.IN_A_TRANSACTION in fix


def closing_notes(bugs: Sequence[Group]) -> Iterator[str]:
    """Yield the paragraphs that end a report. Most reports without a transaction have none."""
    shown = [bug.first for bug in bugs]
    advising = [each for each in shown if advises_a_transaction(each.fix)]
    if advising:
        yield _PRICE + _other_writers(advising)
    retrying = [*advising, *(each for each in shown if fixes.RETRY in each.fix)]
    for helper in sorted({_helper(each) for each in retrying if not each.is_own_client}):
        yield _RETRIES + (
            helper and f" For a helper that does, {helper}."
        )  # it fits one line, so the command can be copied
    if any(each.is_own_client for each in shown):
        yield _OWN_CLIENT


def _other_writers(findings: Iterable[Finding]) -> str:
    lines = sorted({(line.path, line.line) for each in findings for line in each.plain_writers})
    names = [f"{path}:{line}" for path, line in lines[:WRITERS_MAX]]
    more = f" and {len(lines) - WRITERS_MAX:,} more" if len(lines) > WRITERS_MAX else ""
    return f" Check {', '.join(names)}{more}." if names else ""


def _helper(finding: Finding) -> str:
    if is_javascript(finding):
        return 'import `transact` from "trinamo/transact"'
    is_python = any(line.path.endswith(".py") for line in finding.lines[:1])
    return "run `trinamo explain transact.py > transact.py`" if is_python else ""
