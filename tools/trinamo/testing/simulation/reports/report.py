"""The texts for the user: the timeline of a failed run, and the summary of a pass. Requests read as in the findings of chaos."""

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Any, Final, NamedTuple

import orjson

from trinamo.access.accesses import Access
from trinamo.base.text import printable
from trinamo.chaos.outcomes.evidence import summary_of
from trinamo.chaos.records.facts import shortened, untyped
from trinamo.chaos.records.runs import Address, Request, Site
from trinamo.findings.model import Step
from trinamo.findings.senders import Sender
from trinamo.findings.text import counted
from trinamo.model.requests.errors import ApiError
from trinamo.testing.callers.lines import Line
from trinamo.testing.callers.locations import location
from trinamo.testing.simulation.plans import FaultKind, Replay, RunPlan
from trinamo.testing.simulation.records import TEST, Attempt, RunRecord, TimelineEvent
from trinamo.testing.simulation.reports.changes import Changes, items_read
from trinamo.testing.simulation.reports.write_order import in_order_of_effect
from trinamo.testing.simulation.virtual import SimulationStopped

ROWS_MAX: Final = 60
EFFECTS_MAX: Final = 20
PARTS_MAX: Final = 4  # the items of one request that a row shows
NOT_FROZEN: Final = (
    "the clock is not frozen in a run, although it is around the test; "
    "to stop it, repeat freezegun's freeze_time inside the test function"
)
NO_WRITE: Final = (
    "no caller has written anything in any run; unless this is a test of readers, check what they return"
)
_CONTEXT: Final = 4  # in a long timeline, the rows that stay around each fault


class _Row(NamedTuple):
    """A line of the timeline. A repeated poll has one row, with the number of `times` and the `last_time`."""

    time: float
    step: Step
    is_fault: bool
    times: int = 1
    last_time: float = 0.0


def failure_text(record: RunRecord, origin: str, command: str, *, has_fixtures: bool) -> str:
    """Return the note on a failed test's error: the cause, the timeline, any hints, and the replay command.

    `origin` names the run, such as "run 9". `has_fixtures` says that the test has `fixtures=True`.
    """
    faults = len(record.plan.faults)
    cause = f"with {counted(faults, 'fault')}" if faults else "without any fault"
    lines = [
        "",
        f"simulate: {origin} failed {cause}",
        *filter(None, [record.remark, *record.notices, _unconfirmed(record), *effect_lines(record.effects)]),
        "",
    ]
    rows = list(timeline(record))
    lines += [*rows, ""] if rows else []
    lines += _kill_hint(record)
    if not faults and any(b"ResourceNotFoundException" in each.response for each in record.attempts):
        remedy = "run pytest with --trinamo" if has_fixtures else "try fixtures=True, or pytest --trinamo"
        lines += [f"If a fixture creates the missing table, {remedy}.", ""]
    return "\n".join([*lines, f"replay: {command}"])


def _kill_hint(record: RunRecord) -> list[str]:
    """Say how the test function can allow for a kill. Even correct code fails a test that expects the work of all callers."""
    # A record has a `remark` if its error was raised elsewhere, such as in a caller.
    is_from_test_function = not record.remark and not isinstance(record.error, SimulationStopped)
    if not (record.killed and is_from_test_function):
        return []
    names = " and ".join(sorted(record.killed))
    subject = f"Caller {names} was" if len(record.killed) == 1 else f"Callers {names} were"
    return [
        f"{subject} killed, as any process can be. A killed caller may have done all, some or none of its writes.",
        "If that is acceptable, count the callers whose work is stored, and allow a range:",
        "    callers = sim.together(...)",
        "    assert len(callers.confirmed) <= count <= len(callers)",
        "",
    ]


def _unconfirmed(record: RunRecord) -> str:
    """Name the callers that look successful. A test that counts them fails, although its code may be correct."""
    returned = {each.caller for each in record.events if each.text.startswith("returns ")}
    names = ", ".join(sorted(record.gave_up & returned))
    return (
        names and f"The SDK has given up on a request of {names}, which has returned but is not .confirmed."
    )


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
    """Return the lines that send several different operations. The timeline shows the caller of such a line, which says more."""
    attempts = (each.attempt for each in events if each.attempt is not None)
    # Only operations on items or streams have `traits`. A library may add a DescribeTable to any line.
    sent = {(line, each.operation) for each in attempts if each.traits for line in each.lines[:1]}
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
        return summary()
    if writes := [part for part in attempt.parts if part.writes]:
        return "; ".join(_first([summary(changes.write(part)) for part in writes]))
    items = [shortened(str(untyped(changes.item(*each)))) for each in items_read(attempt)]
    return f"reads {', '.join(_first(items))}" if items else summary()


def _first(texts: list[str]) -> list[str]:
    return texts[:PARTS_MAX] + [f"and {len(texts) - PARTS_MAX:,} more"] * (len(texts) > PARTS_MAX)


def first_line(error: BaseException) -> str:
    text = str(error).partition("\n")[0][:200]
    return f"{type(error).__name__}: {text}" if text else type(error).__name__


def circumstances(record: RunRecord) -> str:
    """Return the words that name a run in a notice, such as "with A1:kill"."""
    token = Replay(record.plan, has_all_services=record.attempts != record.dynamodb_attempts)
    return "without faults" if record.plan == RunPlan() else f"with {token}"


def notices(record: RunRecord) -> Iterator[tuple[object, str]]:
    """Yield what makes a passed run mean less than it seems to. Each text comes after a key, which repetitions share."""
    is_undisturbed = record.plan == RunPlan()
    when = circumstances(record)
    if record.blocked_loop:
        yield "blocked loop", record.blocked_loop
    yield from ((text, text) for text in record.notices)
    for name, error in record.tolerated:
        # Faults are meant to cause the errors of SDKs, and timeouts.
        is_mistake = type(error).__module__ == "builtins" and not isinstance(error, OSError)
        if is_undisturbed or is_mistake:
            yield type(error), f"{when}, {name} raised {first_line(error)}"
    if is_undisturbed:
        for line in record.unfinished.splitlines()[:1]:
            yield "unfinished", f"the test has ended while {line.strip()}"


def effect_lines(effects: Iterable[str]) -> list[str]:
    distinct = list(dict.fromkeys(effects))
    lines = [
        printable(f"real side effect, not undone between runs: the code {each}")
        for each in distinct[:EFFECTS_MAX]
    ]
    return lines + ["and more side effects"] * (len(distinct) > EFFECTS_MAX)


def pass_text(
    runs: int, random_runs: int, is_complete: bool, tried: Counter[FaultKind], kinds: Collection[FaultKind]
) -> str:
    if is_complete:
        search = f"the complete sweep and {counted(random_runs, 'random run')}"
    else:
        search = "the sweep is INCOMPLETE, so raise runs="
    counts = ", ".join(f"{each} {tried[each]:,}" for each in FaultKind if tried[each])
    untried = ", ".join(each for each in kinds if not tried[each])
    text = f"passed {counted(runs, 'run')}: {search}; faults tried: {counts or 'none'}"
    return f"{text}; not tried: {untried}" if untried and counts else text
