"""Finds lookups that trust an item whose TTL has passed.

A test with few assertions also passes if the code rejects the item. So the source must not show a check of the time either.
"""

import re
from collections.abc import Hashable
from typing import Final

import attrs

from trinamo.chaos.reports import EXPIRED_ITEM
from trinamo.cli.run.chaos.cases import Case, Family, Inquiry
from trinamo.cli.run.chaos.recorder import Turn
from trinamo.cli.run.chaos.traces import Address
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.chaos.expiry import aged, is_tested, trusted_text


@attrs.frozen
class _Aged:
    target: Address

    async def answer(self, turn: Turn) -> bytes | ApiError:
        answer = await turn.handle(turn.request)
        return aged(answer) if turn.is_hit and isinstance(answer, bytes) else answer


def _situation(case: Case) -> Hashable:
    name = case.sent.expiry
    if name is None or is_tested(name, case.call_in(case.usual)):
        return None
    checks = re.compile(rf"\b{re.escape(name)}\b|expir|\bnow\(|\btime\(|currentTime", re.IGNORECASE)
    return () if case.suite.sources.mentions(case.lines, checks) is False else None


def _inquire(case: Case) -> Inquiry:
    assert case.sent.expiry is not None
    old = yield _Aged(case.sent.address)
    sites, usual = ([each.site for each in case.call_in(trace)] for trace in (old, case.usual))
    if case.harm(old) or sites != usual:
        return None
    return case.found(EXPIRED_ITEM, trusted_text(case.sent.expiry), confirmed=False)


FAMILY: Final = Family(frozenset({EXPIRED_ITEM}), _situation, _inquire)
