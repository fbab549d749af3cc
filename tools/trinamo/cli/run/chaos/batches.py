"""Finds code that drops the unprocessed parts of a batch, or sends them again wrongly.

Code that does not send the parts again may still pass them on. To find out, the batch is also processed in full while its
response calls parts unprocessed. A test that fails then has heard of them.
"""

import re
from collections.abc import Hashable
from typing import Final

import attrs
import orjson

from trinamo.access.batches import add_unprocessed, split_batch
from trinamo.chaos.behaviours import BATCHES, Behaviour, fitting
from trinamo.cli.run.chaos.cases import Case, Family, Inquiry, amount
from trinamo.cli.run.chaos.recorder import Turn
from trinamo.cli.run.chaos.traces import Address, Sent, Trace, changes_of
from trinamo.findings.model import Location
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.chaos.batches import HOLDS
from trinamo.server.layers.chaos.verdicts import attempts_in, held_parts, held_text, is_held
from trinamo.server.layers.effects import perform_in_part

_UNPROCESSED: Final = re.compile(r"unprocessed", re.IGNORECASE)
_RETURNS: Final = re.compile(r"\breturn\b[^;\n]*(unprocessed|fail|left|remain|pending)", re.IGNORECASE)


@attrs.frozen
class _Hold:
    """Calls all parts but the first unprocessed, also when they are sent again. With `in_name_only`, it processes them anyway."""

    target: Address
    in_name_only: bool = False

    async def answer(self, turn: Turn) -> bytes | ApiError:
        trace, request = turn.trace, turn.request
        attempts = _attempts(trace)
        if turn.sent not in attempts[:HOLDS]:
            return await turn.handle(request)
        held, trace.note = is_held(turn.sent, attempts[0]), held_text(attempts[0])
        if not self.in_name_only:
            return await perform_in_part(request, held, turn.engine.perform_part)
        response = await turn.engine.perform_part(request.parameters)
        add_unprocessed(request.operation, response, split_batch(request.parameters, held)[1])
        return orjson.dumps(response)


def _later(trace: Trace) -> list[Sent]:
    """Return the disturbed batch, and the later requests of its call."""
    hit = trace.hit
    assert hit is not None
    later = (each for each in trace.after(hit) if not each.is_test_code)
    return [hit, *(each for each in later if each.address.call == hit.address.call)]


def _attempts(trace: Trace) -> list[Sent]:
    return attempts_in(_later(trace))


def _kind(case: Case) -> Behaviour | None:
    return next((each for each in fitting(case.sent.request) if each in BATCHES and each in case.kinds), None)


def _situation(case: Case) -> Hashable:
    return (amount(len(case.sent.accesses)),) if _kind(case) and case.sent.response else None


def _inquire(case: Case) -> Inquiry:
    kind, sources = _kind(case), case.suite.sources
    assert kind is not None
    held = yield _Hold(case.sent.address)
    attempts, usual = _attempts(held), case.call_in(case.usual)
    compared = (usual, case.call_in(held)) if case.knows_calls else ((), ())
    if len(attempts) > HOLDS:
        if kind is Behaviour.UNPROCESSED_KEYS:
            is_lost = held.failed
        else:
            is_lost = case.knows_calls and len(changes_of(case.call_in(held))) < len(changes_of(usual))
        text = f"{held.note}; the code sent them again, but {case.harm(held)}"
        return case.found(kind, text, compared=compared) if is_lost else None
    if case.knows_calls and _falls_back(held):
        return None
    line = not sources.mentions(case.lines, _UNPROCESSED) and sources.dropped_at(case.lines, _UNPROCESSED)
    if held.failed and (yield _Hold(case.sent.address, in_name_only=True)).failed:
        return None
    text = "did not send them again" if len(attempts) == 1 else "gave up after one retry"
    text = f"{held.note}, and the code {text}" + (f"; {harm}" if (harm := case.harm(held)) else "")
    if line is True and not case.harm(held):  # the code may have returned them
        return case.found(kind, text, confirmed=False)
    if line is False:  # it names them, perhaps only in a log message
        is_passed_on = sources.mentions(case.lines, _RETURNS)
        return None if is_passed_on else case.found(kind, text, confirmed=False, compared=compared)
    return case.found(kind, text, related=[line] if isinstance(line, Location) else (), compared=compared)


def _falls_back(trace: Trace) -> bool:
    """Whether the code sends a held part again in a request for one item."""
    batch, *later = _later(trace)
    singles = (each for each in later if each.is_read == batch.is_read and each.operation != batch.operation)
    return any(held_parts(each, batch) for each in singles)


FAMILY: Final = Family(frozenset(BATCHES), _situation, _inquire)
