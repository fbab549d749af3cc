"""Gives each caller its own current request in frameworks that expect one request in a process or a test client.

For example, Powertools keeps the event in `app.current_event`. That is safe on Lambda, where a process has one request at a
time. But simulated callers share `app`, and would overwrite each other's event. So when a request enters such a framework,
those attributes become private to each caller (`virtual/private.py`).

The patches stay, because a run may be the first to import a framework. They change nothing outside a run.
"""

import functools
import inspect
import weakref
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from typing import Any, Final, NamedTuple

from trinamo.testing.patches import flask
from trinamo.testing.patches.import_hooks import when_imported
from trinamo.testing.patches.lookup import is_real
from trinamo.testing.simulation.virtual.private import PrivateValues
from trinamo.testing.simulation.virtual.threads import VirtualThread, current_thread

_ENTERED_BY: Final = "_trinamo_thread"
_stacks: Final = weakref.WeakKeyDictionary[VirtualThread, dict[int, ExitStack]]()
"""The contexts that Flask's clients preserve in a thread that has not entered them, by the `id` of the client."""


def separate_flask_globals(private: PrivateValues) -> None:
    """If a fixture has pushed an application context, Flask uses its `g` for all requests."""
    if (context := flask.application_context()) is not None:
        private.add_items(vars(context.g))


def _enter_flask_client(thread: VirtualThread, client: Any) -> Any:
    """Note which thread has entered `with client:`.

    Within that block, `preserve_context` is true: the client keeps the context of each request until its next one.
    """
    if not client.preserve_context:
        vars(client)[_ENTERED_BY] = weakref.ref(thread)
    return client


def _use_flask_client(thread: VirtualThread, client: Any) -> Any:
    """Only the thread that has pushed a context can pop it. So other threads use a copy of the client."""
    if not flask.preserves_contexts(client) or vars(client).get(_ENTERED_BY) == weakref.ref(thread):
        return client
    twin = flask.with_stack(client, _stacks.setdefault(thread, {}).setdefault(id(client), ExitStack()))
    vars(twin)[_ENTERED_BY] = weakref.ref(thread)
    return twin


def _use_chalice(thread: VirtualThread, app: Any) -> Any:
    thread.run.private.add_attributes(app, ("current_request", "lambda_context"))
    return app


def _use_resolver(thread: VirtualThread, app: Any) -> Any:
    """Powertools keeps the event in the resolver, in a base class, or in both."""
    for owner in app, *type(app).__mro__:
        thread.run.private.add_attributes(owner, ("current_event", "current_batch_event", "lambda_context"))
    if type(context := vars(app).get("context")) is dict:
        thread.run.private.add_items(context)
    return app


class _Entrance(NamedTuple):
    """The methods through which a request enters a framework."""

    module: str
    class_name: str
    methods: Sequence[str]
    prepare: Callable[[VirtualThread, Any], Any]
    """Runs before each method, and returns the object on which to call it."""


_POWERTOOLS: Final = "aws_lambda_powertools.event_handler"
_RESOLVE: Final = ("resolve", "resolve_async", "append_context")
_ENTRANCES: Final = (
    _Entrance("flask.testing", "FlaskClient", ["__enter__"], _enter_flask_client),
    _Entrance("flask.testing", "FlaskClient", ["open"], _use_flask_client),
    _Entrance("chalice.app", "Chalice", ["__call__"], _use_chalice),
    _Entrance(_POWERTOOLS, "ApiGatewayResolver", _RESOLVE, _use_resolver),
    _Entrance(_POWERTOOLS, "AppSyncResolver", _RESOLVE, _use_resolver),
    _Entrance(_POWERTOOLS, "AppSyncEventsResolver", _RESOLVE, _use_resolver),
    _Entrance(_POWERTOOLS, "BedrockAgentFunctionResolver", _RESOLVE, _use_resolver),
)


def install() -> None:
    for name in dict.fromkeys(each.module for each in _ENTRANCES):
        when_imported(name, functools.partial(_patch, name))


def _patch(name: str, module: Any) -> None:
    if not is_real(module):
        return
    for entrance in (each for each in _ENTRANCES if each.module == name):
        owner = getattr(module, entrance.class_name, None)
        for method in entrance.methods:
            if isinstance(owner, type) and hasattr(owner, method):
                setattr(owner, method, _prepared(entrance, getattr(owner, method)))


def _prepared(entrance: _Entrance, original: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap a method of a framework, so that in a run it first calls `entrance.prepare`."""

    def receiver(own: Any) -> Any:
        if (thread := current_thread()) is None:
            return own
        thread.run.private.switch_to(thread.owner.name)  # a shared thread changes its caller within a turn
        return entrance.prepare(thread, own)

    def call(own: Any, /, *arguments: Any, **named: Any) -> Any:
        __tracebackhide__ = True
        return original(receiver(own), *arguments, **named)

    async def call_async(own: Any, /, *arguments: Any, **named: Any) -> Any:
        __tracebackhide__ = True
        return await call(own, *arguments, **named)

    return functools.wraps(original)(call_async if inspect.iscoroutinefunction(original) else call)
