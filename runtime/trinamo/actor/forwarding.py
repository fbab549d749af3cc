"""Requests that a node sends for another node's request. They expire with that request (`trinamo.actor.expiry`)."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any

import attrs

from trinamo.actor.reply import Renewed, Reply
from trinamo.wire import Message


@attrs.define
class _Scope:
    origin: Reply[Any] | None


_scope: ContextVar[_Scope | None] = ContextVar("forwarding", default=None)


@contextmanager
def on_behalf_of(origin: Reply[Any] | None) -> Iterator[None]:
    """Give the expiry of a request to the writes that this task and its children send with `ActorSystem.ask`."""
    scope = _Scope(origin)
    token = _scope.set(scope)
    try:
        yield
    finally:
        scope.origin = None  # a task that was started meanwhile has a copy of the context, and may run on
        _scope.reset(token)


def current_origin() -> Reply[Any] | None:
    """Return the reply to the forwarded request that this task performs, if there is one."""
    scope = _scope.get()
    return None if scope is None else scope.origin


class DependentReply[T: Message](Reply[T]):
    """The reply to a request that has the expiry of its origin."""

    __slots__ = ("_origin",)

    def __init__(self, deadline: float, origin: Reply[Any]) -> None:
        super().__init__(deadline)
        self._origin = origin

    def expires_at(self) -> float:
        return self._origin.expires_at()

    def renew(self, seconds: float, renewal: Reply[Renewed]) -> None:
        self._origin.renew(seconds, renewal)


class RelayedReply(DependentReply[Message]):
    """Passes the answer to a relayed request, and each extension of its deadline, to the first sender."""

    __slots__ = ()

    def is_abandoned(self, now: float) -> bool:
        return self._origin.is_abandoned(now)

    def extend(self, seconds: float) -> bool:
        return self._origin.extend(seconds) and super().extend(seconds)

    def _deliver(self) -> None:
        if self._error is None:
            self._origin.resolve(self._value)
        else:
            self._origin.fail(self._error)
