"""Finds code that drops the unprocessed parts of a batch, or sends them again wrongly.

The parts are dropped if the call stops sending them, and does the same as when the response does not mention them. Code that
returns them or raises an error does something else.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress

import attrs
import orjson

from trinamo.chaos.behaviours import BATCHES, Behaviour
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.chaos.batches import HOLDS
from trinamo.server.layers.chaos.engine import Downstream, Tree
from trinamo.server.layers.chaos.verdicts import attempts_in, held_text, is_held
from trinamo.server.layers.effects import perform_in_part
from trinamo.testing.chaos.callers import Abandoned
from trinamo.testing.chaos.discoveries import Discovery
from trinamo.testing.chaos.probes import alike, crash_of, differ
from trinamo.testing.chaos.repeats import Repeat, Repeater, Scenario, Stage
from trinamo.testing.chaos.trial import Sent


@attrs.frozen(eq=False)
class _Hold:
    """Holds back all parts but the first of the request with the index `first`, also when they are sent again.

    The response to the attempt `silent_at` does not mention them.
    """

    stage: Stage
    first: int
    silent_at: int | None = None

    def attempts(self, requests: Sequence[Sent]) -> list[Sent]:
        return attempts_in(requests[self.first :])

    async def __call__(self, handle: Handle, request: ApiRequest, sent: Sent) -> bytes | ApiError:
        requests = self.stage.sent
        attempts = self.attempts(requests)
        if sent not in attempts[:HOLDS]:
            return await handle(request)
        held = is_held(sent, requests[self.first])
        send = Downstream(handle, request).perform_part
        try:
            response: Tree = orjson.loads(await perform_in_part(request, held, send))
        except ApiError as error:
            return error
        if len(attempts) == self.silent_at:
            response |= {name: {} for name in response if name.startswith("Unprocessed")}
        return orjson.dumps(response)


def examine(call: Repeater) -> Iterator[Discovery]:
    for plan, sent in call.plans(BATCHES):
        if sent.response:
            call.stage.shown.add(str(plan.behaviour))
            with suppress(Abandoned):
                if found := _examine(call, plan.behaviour, sent):
                    yield found


def _examine(call: Repeater, kind: Behaviour, sent: Sent) -> Discovery | None:
    hold = _Hold(call.stage, call.usual.sent.index(sent))
    held = Scenario(layer=hold)
    repeat = call.repeat(held)
    attempts = len(hold.attempts(repeat.sent))
    silent = Scenario(layer=attrs.evolve(hold, silent_at=attempts))
    if 0 < attempts <= HOLDS and alike(call, held, silent) and differ(call, held, Scenario()):
        text = (
            "neither sent them again nor told its caller"
            if attempts == 1
            else "gave up silently after one retry"
        )
    elif crash := crash_of(call, held):
        text = crash
    elif attempts > HOLDS and call.verdict(lambda one: _loses(call, kind, one), held):
        text = "lost a part when it sent them again"
    else:
        return None
    return call.discovery(kind, repeat, sent, f"{held_text(sent)}, and the call {text}")


def _loses(call: Repeater, kind: Behaviour, repeat: Repeat) -> bool:
    """Values are not compared, since a result may count the attempts."""
    if repeat.ending.failed:
        return False
    if kind is Behaviour.UNPROCESSED_KEYS:
        return repeat.results.total() < call.usual.results.total()
    return len(repeat.changes) < len(call.usual.changes) and call.same_result(repeat, call.usual)
