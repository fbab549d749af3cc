"""The timeline of a failed run. Requests read as in the findings of chaos."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Sequence
from typing import Any, Final, NamedTuple

import orjson

from trinamo.access.accesses import Access
from trinamo.base.text import printable
from trinamo.bugs.chaos.outcomes.evidence import summary_of
from trinamo.bugs.chaos.records.facts import shortened, untyped
from trinamo.bugs.chaos.records.runs import Address, Request, Site
from trinamo.bugs.findings.model import Step
from trinamo.bugs.findings.senders import Sender
from trinamo.bugs.findings.text import counted
from trinamo.model.requests.errors import ApiError
from trinamo.testing.callers.lines import Line
from trinamo.testing.callers.locations import location
from trinamo.testing.simulation.records import TEST, Attempt, RunRecord, TimelineEvent
from trinamo.testing.simulation.reports.changes import Changes, items_read
from trinamo.testing.simulation.reports.write_order import in_order_of_effect

ROWS_MAX: Final = 60
PARTS_MAX: Final = 4  # the items of one request that a row shows
_CONTEXT: Final = 4  # in a long timeline, the rows that stay around each fault


class _Row(NamedTuple):
    """A line of the timeline. A repeated poll has one row, with the number of `times` and the `last_time`."""

    time: float
    step: Step
    is_fault: bool
    times: int = 1
    last_time: float = 0.0


def timeline(record: RunRecord) -> Iterator[str]:
    """Yield one line for each event. Times count from the start of the first caller, and the test's set-up is left out."""
    events = list(in_order_of_effect(record.events))
    first = next((at for at, each in enumerate(events) if each.caller != TEST), len(events))
    rows = _folded(events[first:], Changes(record.attempts))
    began = events[first].time if rows else 0.0
    place_width = max((len(str(row.step.location or "")) for row in rows), default=0)
    name_width = max((len(row.step.caller) for row in rows), default=0)
    for row in _abridged(rows):
        if isinstance(row, int):
            yield f"{'':9}  ({counted(row, 'more event')})"
            continue
        repeats = f" ({row.times:,} times, until {row.last_time - began:.3f})" * (row.times > 1)
        place = str(row.step.location or "")
        yield printable(
            f"{row.time - began:9.3f}  {row.step.caller:{name_width}}  {place:{place_width}}  {row.step.text}{repeats}"
        )


def _folded(events: Sequence[TimelineEvent], changes: Changes) -> list[_Row]:
    """Fold the repeated requests of a polling loop into their first row, as long as nothing else happens."""
    rows: list[_Row] = []
    polls: dict[str, int] = {}  # by caller: its last row
    wrappers = _wrappers(events)
    for event in events:
        step = _step(event, wrappers, changes)
        is_poll = event.attempt is not None and not (event.is_fault or event.attempt.wrote)
        if is_poll and (at := polls.get(event.caller)) is not None and rows[at].step == step:
            rows[at] = rows[at]._replace(times=rows[at].times + 1, last_time=event.time)
            continue
        if is_poll:
            polls[event.caller] = len(rows)
        else:
            polls.clear()
        rows.append(_Row(event.time, step, event.is_fault))
    return rows


def _wrappers(events: Sequence[TimelineEvent]) -> set[Line]:
    """Return the lines that send different operations for different callers. The timeline shows those callers, which say more.

    A line that sends the same operations for all its callers, such as a library's `acquire`, is no wrapper.
    """
    operations: defaultdict[tuple[Line, ...], set[str]] = defaultdict(set)  # by stack
    for attempt in (each.attempt for each in events):
        # Only operations on items or streams have `traits`. A library may add a DescribeTable to any line.
        if attempt is not None and attempt.traits and attempt.lines:
            operations[attempt.lines].add(attempt.operation)
    sent = {(lines[0], frozenset(names)) for lines, names in operations.items()}
    return {line for line, count in Counter(line for line, _ in sent).items() if count > 1}


def _abridged(rows: Sequence[_Row]) -> Iterator[_Row | int]:
    """Yield the first rows, the last rows and those near a fault. A number stands for so many other rows."""
    count, left_out = len(rows), 0
    faults = [at for at, row in enumerate(rows) if row.is_fault][: ROWS_MAX // _CONTEXT]
    near = {at + offset for at in faults for offset in range(-_CONTEXT, _CONTEXT + 1)}
    for at, row in enumerate(rows):
        if count > ROWS_MAX and at not in near and ROWS_MAX // 4 <= at < count - ROWS_MAX // 3:
            left_out += 1
            continue
        if left_out:
            yield left_out
            left_out = 0
        yield row


def _step(event: TimelineEvent, wrappers: Collection[Line], changes: Changes) -> Step:
    attempt = event.attempt
    if attempt is None:
        return Step(event.caller, shortened(event.text))
    lines = [each for each in attempt.lines if each not in wrappers] or attempt.lines
    outcome = _outcome(attempt, changes) if event.is_answer else ""
    text = "  ".join(filter(None, [event.text, outcome]))
    return Step(event.caller, f"{attempt.operation} {text}", location(lines[0]) if lines else None)


def _outcome(attempt: Attempt, changes: Changes) -> str:
    """Describe what an answered request has read or written, or its error."""
    if not attempt.is_dynamodb:
        return shortened(f"{attempt.resource} {attempt.outcome}".strip()) or "succeeds"
    tree: dict[str, Any] = orjson.loads(attempt.response or b"{}")
    # An operation without `traits`, such as CreateTable, has no items to show.
    if attempt.status == 200 and not attempt.traits:
        return "succeeds"
    code = str(tree.get("__type", attempt.status)).rpartition("#")[2]
    answer = tree if attempt.status == 200 else ApiError(code, "")

    def summary(*parts: Access) -> str:
        """Describe the parts in the words of chaos. Its `Request` needs a site and a sender, which stay empty here."""
        address = Address(Site((), attempt.operation))
        return shortened(summary_of(Request(address, Sender(), attempt.parameters, parts, answer)))

    if attempt.status != 200:
        reasons = zip(attempt.parts, tree.get("CancellationReasons", ()), strict=False)
        causes = [part for part, reason in reasons if reason["Code"] != "None"]
        return summary() + _keys(causes or attempt.parts, changes)
    marked = [(_rejection(part, tree, changes), part) for part in attempt.parts]
    done = [part for mark, part in marked if not mark]
    # The rejected parts come first, so that a row which is cut still shows them.
    texts = [
        f"{mark}: {summary(changes.write(part))}" if part.writes else mark + _keys([part], changes)
        for mark, part in marked
        if mark
    ]
    if attempt.writes:
        return "; ".join(_first(texts + [summary(changes.write(part)) for part in done if part.writes]))
    items = [shortened(str(untyped(changes.item(*each)))) for each in items_read(attempt)]
    read = f"reads {', '.join(_first(items))}" if items else summary() + _keys(done, changes)
    return "; ".join([*_first(texts), read])


def _keys(parts: Sequence[Access], changes: Changes) -> str:
    """Name the items of an outcome that shows none. Other attributes would keep the polls of one item from folding."""
    keys = [shortened(str(key)) for part in parts if (key := changes.key(part))]
    return f" for {', '.join(_first(keys))}" if keys else ""


def _rejection(part: Access, response: dict[str, Any], changes: Changes) -> str:
    """Return the mark of a part that had no effect, although its batch has succeeded."""
    writes = response.get("UnprocessedItems", {}).get(part.name, ())
    left = [each.get("Item") or each["Key"] for write in writes for each in write.values()]
    left += response.get("UnprocessedKeys", {}).get(part.name, {}).get("Keys", ())
    if left:
        key = changes.key(part) or untyped(part.attributes or {})
        return "UNPROCESSED" if any(key.items() <= untyped(each).items() for each in left) else ""
    statements = response.get("Responses") or None  # the list is empty after a transaction of writes
    error = statements[part.position].get("Error") if isinstance(statements, list) else None
    return f"FAILS with {error['Code']}" if error else ""


def _first(texts: list[str]) -> list[str]:
    return texts[:PARTS_MAX] + [f"and {len(texts) - PARTS_MAX:,} more"] * (len(texts) > PARTS_MAX)
