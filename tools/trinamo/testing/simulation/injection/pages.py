"""Decides whether a short page may fail a test that has not asked for `short_pages`. The rule is that of chaos.

The fault ends a page early, and gives it a cursor. Code that reads only one page then loses items, but that is fine if its
data always stays small. Such a page is merely *unread*, and the failure becomes advice. A short page does fail the test:

* in a page loop, which promises to read all pages;
* for a `Limit` with a filter, which needs only a few items to go wrong.
"""

import ast
import functools
import linecache
import re
from types import CodeType
from typing import Final

import orjson

from trinamo.access.pages import has_cursor, has_filter, start_of
from trinamo.testing.simulation.plans import FaultKind, InjectedFault
from trinamo.testing.simulation.records import Attempt, RunRecord
from trinamo.testing.simulation.verdicts.assertions import source_of

_CURSOR: Final = re.compile("LastEvaluatedKey|ExclusiveStartKey|NextToken")


def limits_before_filter(attempt: Attempt) -> bool:
    """Whether the project itself sends a `Limit` with a filter, and has no use for the cursor. Libraries handle the cursor."""
    if not (attempt.parameters.get("Limit") and has_filter(attempt.parameters)):
        return False
    source = "".join(text for line in attempt.lines for text in source_of(line.code))
    return re.search(r"\bLimit\b", source) is not None and not _CURSOR.search(source)


def cuts(fault: InjectedFault, page: Attempt) -> bool:
    """Whether `fault` is the one that has made this page short."""
    return (fault.kind, fault.caller, fault.number) == (FaultKind.SHORT_PAGES, page.caller, page.number)


def unread_page(record: RunRecord) -> Attempt | None:
    """Return the first short page of a failed run that is merely unread."""
    faults = () if record.error is None else record.plan.faults
    short = (page for page in record.attempts if any(cuts(each, page) for each in faults))
    return next((page for page in short if _is_unread(page, record)), None)


def excuse(record: RunRecord, page: Attempt) -> None:
    """Turn the failure of a run into a notice."""
    place = "".join(f" at {line}" for line in page.lines[:1])
    record.error, record.error_place, record.remark = None, None, ""
    record.notices.append(
        f"advice: the {page.operation}{place} reads only one page, and the test would fail if there "
        'were more; to make that a failure, add "short_pages" to faults='
    )


def _is_unread(page: Attempt, record: RunRecord) -> bool:
    """Whether a page has a cursor that its caller has neither sent in a later request, nor has a loop for."""
    if not has_cursor(orjson.loads(page.response or b"{}")) or limits_before_filter(page):
        return False
    later = (each for each in record.attempts if each.caller == page.caller and each.number > page.number)
    if any(start_of(each.parameters) and each.tables == page.tables for each in later):
        return False
    # A broken loop may never send the cursor.
    return not any(_has_page_loop(line.code) for line in page.lines)


@functools.lru_cache(maxsize=256)
def _has_page_loop(code: CodeType) -> bool:
    """Whether a function has a `while` loop that names the cursor."""
    numbers = {number for _, _, number in code.co_lines()}
    try:
        tree = ast.parse("".join(linecache.getlines(code.co_filename)))
    except SyntaxError:  # the file has changed since its import
        return False
    loops = (each for each in ast.walk(tree) if isinstance(each, ast.While) and each.lineno in numbers)
    return any(_CURSOR.search(ast.unparse(each)) for each in loops)
