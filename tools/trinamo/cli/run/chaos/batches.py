"""Finds code that drops the unprocessed parts of a batch, or sends them again wrongly.

Code that does not send the parts again may still pass them on. To find out, the batch is also processed in full while its
response calls parts unprocessed. A test that fails then has heard of them. A batch of one stands for the larger batches of
production, so its only part is held back too.
"""

import re
from collections.abc import Hashable
from typing import Final

import attrs
import orjson

from trinamo.access.accesses import Access
from trinamo.access.batches import add_unprocessed, split_batch
from trinamo.cli.run.chaos.cases import Case, Family, Inquiry, amount
from trinamo.cli.run.chaos.recorder import Turn
from trinamo.cli.run.chaos.traces import Address, Sent, Trace, changes_of
from trinamo.findings.model import Location
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.chaos.batches import HOLDS
from trinamo.server.layers.chaos.behaviours import BATCHES, Behaviour, fitting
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
        if turn.sent not in _attempts(trace)[:HOLDS]:
            return await turn.handle(request)
        held = {(part.name, part.position) for part in turn.sent.accesses if _is_held(part, trace)}
        trace.note = trace.note or f"{len(held)} of {len(request.accesses)} items came back as unprocessed"
        if not self.in_name_only:
            return await perform_in_part(request, lambda *part: part in held, turn.engine.perform_part)
        response = await turn.engine.perform_part(request.parameters)
        add_unprocessed(
            request.operation, response, split_batch(request.parameters, lambda *part: part in held)[1]
        )
        return orjson.dumps(response)


def _is_held(part: Access, trace: Trace) -> bool:
    assert trace.hit is not None
    parts = trace.hit.accesses
    return any((each.table, each.attributes) == (part.table, part.attributes) for each in parts[1:] or parts)


def _attempts(trace: Trace) -> list[Sent]:
    """Return the batches of the disturbed call that have a held part."""
    hit = trace.hit
    assert hit is not None
    same = (
        each for each in trace.after(hit) if each.address.call == hit.address.call and not each.is_test_code
    )
    batches = (each for each in (hit, *same) if each.request.operation == hit.request.operation)
    return [each for each in batches if any(_is_held(part, trace) for part in each.accesses)]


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
    if any(
        part.attributes in _written_singly(held) for part in attempts[-1].accesses if _is_held(part, held)
    ):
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


def _written_singly(trace: Trace) -> list[object]:
    """Return the items and keys of later requests for one item, to which some code falls back."""
    hit = trace.hit
    assert hit is not None
    later = (each for each in trace.after(hit) if hit.address.call and each.address.call == hit.address.call)
    singles = (
        each
        for each in later
        if each.is_read == hit.is_read and each.request.operation != hit.request.operation
    )
    return [each.accesses[0].attributes for each in singles]


FAMILY: Final = Family(frozenset(BATCHES), _situation, _inquire)
