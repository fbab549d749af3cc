"""Delivers each batch of stream records or queue messages twice, and finds a handler that has its effect twice.

For example, a function that adds 1 to a counter for each record leaves another count after the second delivery.
A duplicate is a bug if it changes the result, or if the function repeats one of its writes and leaves different data.

A trigger's function gets each batch twice in a rerun of its test (`_examine`). Most tests call the handler themselves, with
an event that they have written. Such a call is made twice (`_examine_direct_call`).

A repeated change is confirmed for a stream's event, also as an object of Powertools. It is advice for SQS messages, for a
list of records, and under Powertools' idempotency. It is also advice if only the version of an optimistic lock differs, or only attributes that the first
delivery has not changed. A write that follows a rejected marker is advice too, unless it adds to the same item again. A
comment that accepts `lost_answer` covers that write.
"""

from collections.abc import Iterator
from functools import partial
from typing import Final

from trinamo.access.writes import is_relative
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.bugs.chaos.kinds import Explanation
from trinamo.bugs.chaos.outcomes.compare import Path
from trinamo.bugs.chaos.outcomes.versions import graded_by_numbers, possible_versions, stamped_numbers
from trinamo.bugs.chaos.records.batches import Arrival, arrival_of
from trinamo.bugs.chaos.records.facts import untyped
from trinamo.bugs.chaos.records.plans import Plan, Second
from trinamo.bugs.chaos.records.runs import (
    DELIVERY,
    Request,
    Row,
    Run,
    changes_of,
    items_written,
    path_of,
    written,
)
from trinamo.bugs.chaos.records.times import seconds_of
from trinamo.bugs.chaos.records.writes import locked_attributes
from trinamo.bugs.findings import fixes
from trinamo.faults.behaviors import RequestBehavior

_ONLY_LOGS: Final = "This is correct if the item, whose key has the time, only logs each delivery"
_DEDUPLICATED: Final = "Chaos bypassed Powertools' idempotency, so the handler is correct if every repeated record gets the same idempotency key"
_DOUBTS: Final = {
    Arrival.QUEUE_EVENT: "Chaos cannot tell whether a second message with the same content is meant to count",
    Arrival.LIST: "The function gets a list of records, so this is correct if its caller drops duplicates",
}


def checks(call: ExaminedCall) -> Iterator[Check]:
    """Yield a check for each `DELIVERY`, a made-up request that stands for all deliveries to one trigger's function.

    A call that gets a batch of records has one check.
    """
    requests, kind = call.usual.requests, RequestBehavior.DUPLICATE_RECORDS
    # A comment `chaos: accept` at any request of the function turns the check off.
    if not any(kind in each.sender.accepted for each in requests):
        for delivery in (each for each in requests if each.operation == DELIVERY):
            yield Check(kind, delivery, partial(_examine, call, delivery), path_of(requests))
        writes = [each for each in requests if each.wrote]
        if writes and (arrival := arrival_of(call.subject.arguments, call.subject.opened, call.usual)):
            situation = path_of(requests), arrival
            yield Check(kind, writes[0], partial(_graded_by_arrival, call, arrival), situation)


def _graded_by_arrival(call: ExaminedCall, arrival: Arrival) -> Experiment:
    verdict = yield from _examine_direct_call(call)
    if verdict is None or not verdict.confirmed:
        return verdict
    if call.subject.is_deduplicated:
        return verdict.doubted(_DEDUPLICATED)
    return verdict if arrival in (Arrival.EVENT, Arrival.EVENT_OBJECT) else verdict.doubted(_DOUBTS[arrival])


def _examine_direct_call(call: ExaminedCall) -> Experiment:
    """Caller B gets the event first. Results do not count, since a handler may report what it has skipped."""
    plan = Plan(second=Second("before"))
    run = yield from call.run(plan)
    # A write from another site may only record the duplicate. A comment that accepts a repeated write covers this one too.
    first_sites = written(run.of("B"))
    repeated = [
        each
        for each in run.of("A")
        if each.site in first_sites
        and changes_of([each])
        and RequestBehavior.LOST_ANSWER not in each.sender.accepted
    ]
    if not repeated:
        return None
    differing = (yield from call.compare(plan)).tables
    differing = differing - _new_times(call, run)
    harmful = [each for each in repeated if differing & call.noise.changed_paths(each)]
    if not harmful:
        return None
    beyond_logs = _beyond_logs(call, run, harmful, differing)
    harmful = beyond_logs or harmful
    # An addition comes first, because a finding of lost_answer at its line is the same bug.
    write = min(harmful, key=lambda each: not any(map(is_relative, each.accesses)))
    text = "the handler was called twice with the same records, and it left different data"
    # Only the first delivery shows an optimistic lock, since the second has no new data to store.
    versions = {name for each in run.of("B") for name in _versions(call, each)}
    verdict = Verdict(write, text, compared=(call.usual, run))
    verdict = graded_by_numbers(verdict, {path[2] for path in differing}, harmful, versions)
    if not beyond_logs:
        return verdict.doubted(_ONLY_LOGS)
    if _may_remember_elsewhere(call, run):
        return verdict.doubted("This is correct if the handler finds duplicates in a store outside DynamoDB")
    changed_at_first = {path[:3] for each in run.of("B") for path in call.noise.changed_paths(each)}
    if changed_at_first.isdisjoint(path[:3] for path in differing) or _follow_a_rejection(run, harmful):
        return verdict.doubted("This is correct if the second write only records the duplicate")
    return verdict


def _beyond_logs(call: ExaminedCall, run: Run, writes: list[Request], differing: set[Path]) -> list[Request]:
    """Return the repeated writes whose harm is not explained by a log of the deliveries."""
    logs = [each for each in writes if _may_log(run, each)]
    if not logs:
        return writes
    unexplained = differing.difference(*map(call.noise.changed_paths, logs))

    def is_harmful(write: Request) -> bool:
        # Another item may have the same attributes as the log's.
        creates = any(before.item is None for before, _ in write.changes.values())
        adds = any(map(is_relative, write.accesses))
        return creates or adds or bool(unexplained & call.noise.changed_paths(write))

    return [each for each in writes if each not in logs and is_harmful(each)]


def _may_log(run: Run, write: Request) -> bool:
    """Whether a write only creates items whose keys differ from those of its site's earlier writes in nothing but a time."""
    earlier = [each for each in run.requests[: run.requests.index(write)] if each.site == write.site]
    created = changes_of(earlier)
    known = [_without_times(row) for row, _ in created.values()]
    return all(
        row.item is None and id_ not in created and _without_times(row) in known
        for id_, (row, _) in changes_of([write]).items()
    )


def _without_times(row: Row) -> list[str]:
    """Return the parts of a key, such as `run` for `run#1800000000`."""
    parts = (part for _, value in sorted(untyped(row.key).items()) for part in str(value).split("#"))
    return [each for each in parts if seconds_of(each) is None]


def _follow_a_rejection(run: Run, writes: list[Request]) -> bool:
    """Whether the second delivery makes the writes after a marker has rejected it, and adds to no item of the first."""
    first, second = run.of("B"), run.of("A")
    markers = written(first)
    rejected = next((each for each in second if each.error and each.site in markers), None)
    if rejected is None or second.index(writes[0]) < second.index(rejected):
        return False
    additions = (each for each in writes if any(map(is_relative, each.accesses)))
    return items_written(additions).isdisjoint(items_written(first))


def _versions(call: ExaminedCall, write: Request) -> set[str]:
    """Return the versions of an optimistic lock, also for `attribute_not_exists(v) OR v = :v`. An addition may test a limit."""
    found = possible_versions(call, write) | stamped_numbers(write)
    return found & locked_attributes(write) if any(map(is_relative, write.accesses)) else found


def _new_times(call: ExaminedCall, run: Run) -> set[Path]:
    """Return the paths at which only the second delivery stores a time, such as `updated_at` for an item that exists."""
    facts = call.noise.facts(run)
    known = {path for path, value in call.noise.facts(call.usual) if value is not None}
    new = {path for path, _ in facts} - known
    return new - {path for path, value in facts if seconds_of(value) is None}


def _may_remember_elsewhere(call: ExaminedCall, run: Run) -> bool:
    """Whether the first delivery may have left a note that the second could not see, because chaos has undone it.

    That is a change to an object, such as a fake of Redis, or a request to a mock or another service that is no message.
    """
    first = run.results["B"]
    has_contact = call.subject.has_effects or any(each.sender.may_hold_lock for each in run.of("B"))
    return has_contact or first.state_changes > 0 or len(first.messages) > first.sent


def _examine(call: ExaminedCall, delivery: Request) -> Experiment:
    plan, usual = Plan(redelivers=True), call.usual
    run, difference = (yield from call.run(plan)), (yield from call.compare(plan))
    # A write from another site may only record that the function has seen the duplicate.
    sites_writing_more = (written(run.requests) - written(usual.requests)).keys() & written(
        usual.requests
    ).keys()
    writes = [each for each in run.requests if each.site in sites_writing_more and changes_of([each])]
    if not difference.results and not (difference.tables and writes):
        return None
    # These writes have no counterpart in the usual run, so only the duplicate has caused them.
    repeated = [each for each in writes if usual.find(each.address) is None]
    # A version may skip a number without harm, so that is only advice. `path[2]` is the name of an attribute.
    names = set() if difference.results else {path[2] for path in difference.tables}
    harm = "it left different data" if difference.tables else "the test failed"
    text = f"{_function_of(delivery)} was called twice with the same records, and {harm}"
    # Point at a write that only the duplicate has caused, or else at the closest request that there is.
    blamed = [*repeated, *writes, *filter(_is_under_test, usual.requests)][0]
    verdict = graded_by_numbers(Verdict(blamed, text, compared=(usual, run)), names, writes)
    only_logs = (
        repeated and not difference.results and not _beyond_logs(call, run, repeated, difference.tables)
    )
    return verdict.doubted(_ONLY_LOGS) if only_logs else verdict


def _function_of(delivery: Request) -> str:
    """Only pytest knows the line that defines a trigger's function."""
    for definition in delivery.sender.lines:
        return f"{definition.function} ({definition})"
    return f"the function of the trigger {delivery.site.shape}"


def _is_under_test(request: Request) -> bool:
    lines = request.sender.lines
    return not lines[0].in_test if lines else request.operation != DELIVERY


RULE: Final = Rule(
    checks,
    {
        RequestBehavior.DUPLICATE_RECORDS: Explanation(
            "a stream or a queue delivers records twice",
            "Lambda delivers each stream record or SQS message at least once, and can repeat a batch that has succeeded.",
            fixes.MARK_THE_RECORD,
        ),
    },
)
