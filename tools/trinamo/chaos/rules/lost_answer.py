"""Loses the response to a write, and finds a retry that applies the change again."""

from collections.abc import Iterator, Sequence
from functools import partial
from typing import Final

import attrs

from trinamo.chaos import hints
from trinamo.chaos.compare import Difference
from trinamo.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.chaos.facts import untyped
from trinamo.chaos.kinds import Explanation
from trinamo.chaos.plans import Genuine, Once, Perform, Plan, Steps, outage
from trinamo.chaos.runs import (
    Address,
    Request,
    Run,
    changes_of,
    items_written,
    path_of,
    rejected_sites,
    written,
)
from trinamo.chaos.writes import has_condition, is_relative, locked_attributes, tested_attributes
from trinamo.faults.behaviours import Behaviour


@attrs.frozen
class _FailsAfterwards(Genuine):
    """The write takes effect, but its error outlasts the SDK's retries."""

    address: Address

    def respond(self, request: Request, run: Run) -> Steps:
        answer = yield Perform()
        return outage() if request.address == self.address else answer


def checks(call: ExaminedCall) -> Iterator[Check]:
    kind = Behaviour.LOST_ANSWER
    for write in (each for each in call.first_requests() if each.wrote):
        has_token = (
            "ClientRequestToken" in write.parameters
        )  # it protects the SDK's retries, but not the code's own
        if not has_token and (any(map(is_relative, write.accesses)) or has_condition(write)):
            situation = path_of(call.usual.requests), bool(changes_of([write]))
            yield Check(kind, write, partial(_retried_by_the_sdk, call, write), situation)
        yield Check(kind, write, partial(_retried_by_the_code, call, write), "own retry")


def _retried_by_the_sdk(call: ExaminedCall, write: Request) -> Experiment:
    return (yield from _applied_twice(call, write.address, Plan(Once(write.address, Behaviour.LOST_ANSWER))))


def _retried_by_the_code(call: ExaminedCall, write: Request) -> Experiment:
    """With the SDK's retries on, this needs a long outage, so it is advice."""
    plan = Plan(_FailsAfterwards(write.address))
    if written((yield from call.run(plan)).requests)[write.site] <= written(call.usual.requests)[write.site]:
        return None
    verdict = yield from _applied_twice(call, write.address, plan)
    text = (
        "the write took effect, but the response was an error; the code's own retry applied the change again"
    )
    return verdict and attrs.evolve(
        verdict, text=text, confirmed=verdict.confirmed and write.sender.retries_off
    )


def _applied_twice(call: ExaminedCall, address: Address, plan: Plan) -> Experiment:
    run, usual = (yield from call.run(plan)), call.usual
    write, extra = run.find(address), written(run.requests) - written(usual.requests)
    if write is None or not extra:
        return None
    difference, later = (yield from call.compare(plan)), run.since(address)[1:]
    # After its retry has failed, an upsert may fall back to another write. Any other write may only record the failure.
    rewrites = bool(write.items & items_written(each for each in later if each.site in extra))
    falls_back = not run.result.failed and (rewrites or not difference.told)
    if write.site not in extra and not falls_back:
        return None
    names = {path[2] for path in difference.tables} - _versions(call, write)
    was_rejected = write.site in rejected_sites(later)
    if names:
        cause = (
            "the SDK's retry failed on the write's own effect, and the code" if was_rejected else "the retry"
        )
        may_skip = all(hints.mentions(each, hints.VERSION) for each in names)
        may_skip |= not was_rejected and _draws_a_number(call, write, later, difference)
        return Verdict(
            write, f"{write.disturbance}; {cause} applied the change again", not may_skip, (usual, run)
        )
    if run.sent > usual.sent and write.site in extra:
        return Verdict(write, f"{write.disturbance}; the call sent a message twice", compared=(usual, run))
    return None


def _versions(call: ExaminedCall, write: Request) -> set[str]:
    """Return the attributes that only lock an item: the write tests them, adds 1 to them, and has other data to store."""
    found: set[str] = set()
    random = call.noise.attributes
    for before, after in write.changes.values():
        old, new = untyped(before.item or {}), untyped(after.item or {})
        numbers = {name for name in tested_attributes(write) if type(new.get(name)) is int}
        raised = {name for name in numbers if old.get(name, 0) == new[name] - 1}
        changed = {name for name in old.keys() | new.keys() if old.get(name) != new.get(name)}
        if changed - raised - random - before.key.keys():
            found |= raised & locked_attributes(write)
    return found


def _draws_a_number(
    call: ExaminedCall, write: Request, later: Sequence[Request], difference: Difference
) -> bool:
    """Whether a write is the counter of a sequence, in which a gap is usually harmless. The call then uses the number."""
    response = (call.usual.find(write.address) or write).response
    if not (response.get("Attributes") or response.get("Items")):
        return False
    retry = [each for each in later if each.site == write.site][:1]
    for before, after in changes_of(retry).values():
        old, new = untyped(before.item or {}), untyped(after.item or {})
        changed = [name for name in new.keys() - call.noise.attributes if old.get(name) != new[name]]
        if not all(type(new[name]) is int and old.get(name) == new[name] - 1 for name in changed):
            return False
    statement = write.accesses[0].statement
    image = getattr(statement.body, "returning", None) if statement else write.parameters.get("ReturnValues")
    is_stored = len(difference.tables) > 1 and bool(items_written(later) - write.items)
    is_returned = bool(difference.told) or not call.knows_results
    return is_stored or (is_returned and image in ("UPDATED_NEW", "MODIFIED NEW"))


RULE: Final = Rule(
    checks,
    {
        Behaviour.LOST_ANSWER: Explanation(
            "a write succeeds, its response is lost, and it is sent again",
            "After a timeout or a 500 error, the write may or may not have been applied. The SDKs retry it automatically.",
            "Make the write idempotent: record a request ID with a condition, or use TransactWriteItems, which has an"
            " idempotency token.",
        ),
    },
)
