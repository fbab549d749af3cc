"""Carries a session's orders to an adapter in another process, and the adapter's results back (docs/design/adapters.md).

The server cannot call the adapter, so the adapter asks over the control routes of chaos:

1. It *offers* a call that has just ended. `offer_of` reads that request.
2. It asks for the next order. `Orders.next` responds when the session has called `Orders.make_call`.
3. It repeats the call, and reports the result. `ending_of` reads that, and `Orders.report` lets `make_call` return.
"""

from collections.abc import Callable, Sequence
from typing import Any, Final, NamedTuple

import trio

from trinamo.base import Tree
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.records.results import Origin, Result
from trinamo.bugs.chaos.records.runs import Abandoned
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_members import member, optional
from trinamo.server.layers.callers import read_sender
from trinamo.server.repeats.effects import ReportedEffect, effect_of
from trinamo.server.repeats.sessions import Order
from trinamo.world.clock import Clock

RESULT_WAIT_S: Final = 30.0  # less than an adapter waits for the next order
TAKEN_MAX: Final = 100  # entries of `Result.taken` that an adapter sends

_RESULT: Final = {"error": str, "is_crash": bool, "has_cause": bool, "messages": list, "kept": int}
"""The optional members of a reported result that become fields of `Result`, with their types."""


class Offer(NamedTuple):
    """A call that has just ended. `call` is the adapter's id for it."""

    call: str
    entry: str
    arguments: Any = None
    obstacle: Reason | str = ""
    """Why the adapter cannot repeat the call, or ""."""
    ending: Result | None = None
    has_effects: bool = False
    """Whether it has had side effects that the user has allowed."""
    effect: ReportedEffect | None = None
    """The side effect that is its obstacle."""


class Orders:
    """The orders of one examination.

    `call` is the adapter's id of the examined call. `partners` has those of the others, by `Partner.id`.

    `on_stop` gets the id of a call whose repeat was stopped before a side effect, and that effect.
    """

    def __init__(
        self, clock: Clock, call: str, partners: Sequence[str], on_stop: Callable[[str, ReportedEffect], None]
    ) -> None:
        self._on_stop = on_stop
        self._clock = clock
        self._call = call
        self._partners = partners
        self._is_silent = False
        self._send, self._receive = trio.open_memory_channel[Tree](2)  # one for each caller
        self._waiting: dict[tuple[int, str], trio.MemorySendChannel[Result | ReportedEffect | str]] = {}
        """The channel for the result of each order in progress, by its run and its caller."""

    async def make_call(self, order: Order) -> Result:
        """Send an order, and wait for its result. Raises `Abandoned`.

        An adapter that misses one result, as when its process has died, gets no further order.
        """
        if self._is_silent:
            raise Abandoned(Reason.SILENT)
        key = order.run, order.caller
        self._waiting[key], results = trio.open_memory_channel[Result | ReportedEffect | str](1)
        # The adapter knows a call by its own id, so that replaces the index of the partner.
        tree = order._asdict()
        partner = tree.pop("partner")
        # These adapters do not move their clocks, so the time must really pass.
        if late_s := tree.pop("late_s"):
            await self._clock.sleep_until(self._clock.monotonic() + late_s)
        del tree["is_watched"]  # they watch every run, or none
        call = self._call if partner is None else self._partners[partner]
        # The adapter reports a result, a side effect before which it has stopped the call, or another reason to
        # give up. `SILENT` stays if it reports nothing in time.
        result: Result | ReportedEffect | str = Reason.SILENT
        with self._clock.cancel_scope(self._clock.monotonic() + RESULT_WAIT_S) as limit:
            await self._send.send(tree | {"call": call})
            result = await results.receive()
        self._waiting.pop(key, None)
        self._is_silent |= limit.cancelled_caught
        if isinstance(result, ReportedEffect):
            self._on_stop(call, result)
            raise Abandoned(Reason.EFFECTS)
        if isinstance(result, str):
            raise Abandoned(result)
        return result

    def is_running(self, run: int, caller: str) -> bool:
        return (run, caller) in self._waiting

    async def next(self) -> Tree | None:
        """Wait for the next order. Return None after `close`."""
        return await anext(self._receive, None)

    def report(self, run: int, caller: str, result: Result | ReportedEffect | str) -> bool:
        """Take a result, or the effect or other reason why there is none. Return whether it was expected."""
        if waiting := self._waiting.pop((run, caller), None):
            waiting.send_nowait(result)
        return waiting is not None

    def close(self) -> None:
        self._send.close()


def offer_of(body: Tree) -> Offer:
    obstacle = optional(body, "abandoned", str)
    return Offer(
        member(body, "call", str),
        member(body, "entry", str),
        body.get("arguments"),
        obstacle,
        ending=None if body.get("ending") is None else _result_of(member(body, "ending", dict)),
        has_effects=optional(body, "has_effects", bool),
        effect=effect_of(body | {"in_call": True}) if obstacle == Reason.EFFECTS else None,
    )


def ending_of(body: Tree) -> Result | ReportedEffect | str:
    """Return the result of a repeat. If the adapter has abandoned it, return the side effect or the other reason."""
    if body.get("abandoned") == Reason.EFFECTS:
        return effect_of(body | {"in_call": True, "stopped": True})
    return str(member(body, "abandoned", str)) if body.get("abandoned") else _result_of(body)


def _result_of(body: Tree) -> Result:
    members = {name: member(body, name, kind) for name, kind in _RESULT.items() if name in body}
    if not all(isinstance(each, dict) for each in members.get("messages", ())):
        raise BadControlRequest("each of the messages must be an object")
    members["state_changes"] = members.pop("kept", 0)
    taken = _taken_of(body)
    libraries = _libraries_of(body["taken"]) if taken else {}
    return Result(body.get("value"), taken=taken, libraries=libraries, **members)


def _taken_of(body: Tree) -> frozenset[Origin] | None:
    """Return the requests from whose responses the code has read a cursor or unprocessed items, or None if that is
    unknown.
    """
    if body.get("taken") is None:
        return None
    entries = member(body, "taken", list)
    if len(entries) >= TAKEN_MAX:  # the adapter may have cut the list, so a missing request proves nothing
        return None
    return frozenset(map(_origin_of, entries))


def _libraries_of(entries: list[Tree]) -> dict[Origin, str]:
    """Return the library that has read each remainder, where the entries for its requests agree on one."""
    libraries: dict[Origin, str] = {}
    for entry in entries:
        origin, name = _origin_of(entry), member(entry, "library", str) if "library" in entry else ""
        libraries[origin] = name if libraries.get(origin, name) == name else ""
    return {origin: name for origin, name in libraries.items() if name}


def _origin_of(entry: Any) -> Origin:
    match entry:
        case {"operation": str(operation), "caller": str(header)}:
            return Origin.of(operation, read_sender(header.encode(), None))
    raise BadControlRequest("each entry of taken needs an operation and a caller")
