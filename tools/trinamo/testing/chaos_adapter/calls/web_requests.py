"""Finds the state of the HTTP request that a view handles, so that each repeat can read its body and its uploads again.

A view uses up its request: after it has read the body, the stream is at its end. A `Snapshot` could rewind that stream, but it
does not look into the objects of libraries. So this module searches the objects of the web frameworks, and gives the snapshot
their state.
"""

from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from contextvars import Context
from io import BufferedRandom, BytesIO
from typing import Any, Final

from trinamo.testing.patches.web_frameworks import has_body, record_body, uploads_of
from trinamo.testing.side_effects.objects import Snapshot

OBJECTS_MAX: Final = 2_000

_ASGI_REQUESTS: Final = ("starlette.requests",)
_REQUESTS: Final = (
    *_ASGI_REQUESTS,
    "werkzeug.wrappers.request",
    "django.http.request",
    "rest_framework.request",
)
_STATE_MODULES: Final = (
    *_REQUESTS,
    "flask.ctx",
    "werkzeug.datastructures",
    "werkzeug.wsgi",
    "django.contrib.messages.storage",
    "django.contrib.sessions.backends",
    "django.core.files.base",
    "django.core.handlers.wsgi",
    "django.test.client",
    "django.utils.functional",
    "django.views",
    "starlette.background",
    "starlette.datastructures",
    "starlette.responses",
    "tempfile",
)
"""The modules whose instances hold the state of a request."""


class WebRequest:
    """The objects of Flask, Django or Starlette that a call gets as arguments or through context variables."""

    def __init__(self, arguments: Iterable[Any], context: Context) -> None:
        self.state: list[Any] = []
        """The attribute dicts, containers and streams for a `Snapshot`."""
        self._requests: list[Any] = []
        """The request objects whose body can be read again."""
        waiting = deque([*(each for each in context.values() if _is_from(each, _STATE_MODULES)), *arguments])
        seen: set[int] = set()
        while waiting and len(seen) < OBJECTS_MAX:
            if id(value := waiting.popleft()) not in seen:
                seen.add(id(value))
                waiting.extend(self._visit(value))

    def _visit(self, value: Any) -> list[Any]:
        """Keep the state of an object, and return the objects in it."""
        kind = type(value)
        if kind in (list, tuple):
            return list(value)
        if kind in (BytesIO, BufferedRandom):
            self.state.append(value)
        found = list(dict.values(value)) if issubclass(kind, dict) else []
        if not _is_from(value, _STATE_MODULES):
            return found
        attributes = getattr(value, "__dict__", {})
        # An ASGI body is no stream, but a series of messages. `record_body` keeps them, so that each repeat can receive them.
        if _is_from(value, _ASGI_REQUESTS) and has_body(value):
            record_body(value)
            self._requests.append(value)
        elif _is_from(value, _REQUESTS):
            if not _can_rewind_body(value):  # the request must keep what the first repeat parses
                return list(attributes.values())
            self._requests.append(value)
        self.state.append(attributes)
        return [*found, *attributes.values()]

    @contextmanager
    def repeating(self) -> Iterator[None]:
        """Run a repeat in this block. It cannot close the request's temporary files, because nothing could open them again.

        What it parses is discarded, so that it does not count as data that the call has kept. Those uploads are closed here,
        because the framework closes only the uploads of the test's own call.
        """
        files = [each for each in self.state if type(each) is BufferedRandom]
        attributes = Snapshot(map(vars, [*self._requests, *files]))
        unparsed = [each for each in self._requests if not uploads_of(each)]
        # An attribute of the instance hides the method `close`. `attributes.restore` removes it again.
        for file in files:
            vars(file)["close"] = file.flush
        try:
            yield
        finally:
            for request in unparsed:
                for upload in uploads_of(request):
                    upload.close()
            attributes.restore()


def _is_from(value: Any, modules: tuple[str, ...]) -> bool:
    """Whether the class of a value, or one of its bases, is defined in one of these modules."""
    return any(str(base.__module__).startswith(modules) for base in type(value).__mro__)


def _can_rewind_body(request: Any) -> bool:
    """Whether the body of a WSGI request is in memory or in a file, as with a test client. A server's socket cannot be
    rewound."""
    body = getattr(request, "environ", {}).get("wsgi.input")
    return type(body) in (BytesIO, BufferedRandom) or _is_from(body, ("django.test.client",))
