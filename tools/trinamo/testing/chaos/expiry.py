"""Finds lookups that trust an item whose TTL has passed."""

from collections.abc import Iterator
from contextlib import suppress

import attrs

from trinamo.access.accesses import table_of
from trinamo.chaos.reports import EXPIRED_ITEM
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.chaos.expiry import aged, is_tested, times_in, trusted_text
from trinamo.testing.chaos.callers import Abandoned
from trinamo.testing.chaos.discoveries import Discovery
from trinamo.testing.chaos.probes import alike
from trinamo.testing.chaos.repeats import Repeater, Scenario
from trinamo.testing.chaos.trial import Place, Sent


@attrs.frozen
class _Aged:
    place: Place

    async def __call__(self, handle: Handle, request: ApiRequest, sent: Sent) -> bytes | ApiError:
        answer = await handle(request)
        return aged(answer) if sent.place == self.place and isinstance(answer, bytes) else answer


def examine(call: Repeater) -> Iterator[Discovery]:
    usual = call.usual
    if usual.ending.failed or (usual.ending.is_empty and not usual.changes):
        return
    for sent in call.places(EXPIRED_ITEM):
        times = times_in(sent)
        name = call.stage.wait(call.stage.journal.expiry_of, table_of(sent.accesses[0])) if times else None
        if name not in times or is_tested(name, usual.sent):
            continue
        call.stage.shown.add(EXPIRED_ITEM)
        old = Scenario(layer=_Aged(sent.place))
        with suppress(Abandoned):
            if alike(call, old, Scenario()):
                text = trusted_text(name)
                found = call.discovery(EXPIRED_ITEM, call.repeat(old), sent, text, confirmed=False)
                yield attrs.evolve(found, expected=(), actual=())
