"""Decides whether a project's ASGI middleware or the view behind it is the entry of a call.

A middleware cannot be repeated: it would use up the body of the test's request, and send the response. So the view is the entry,
unless the middleware has itself sent a request or had a side effect. It may then hold a lock that the view relies on.
"""

from types import CodeType
from typing import Final

ROUTERS: Final = ("starlette.routing", "fastapi.routing")
"""The modules that call views."""


def is_asgi_function(code: CodeType) -> bool:
    """Whether a function has the signature of an ASGI application, which ends with `receive, send`."""
    return code.co_varnames[: code.co_argcount][-2:] == ("receive", "send")


class AsgiMiddleware:
    """Remembers which middleware has acted. `ProjectSources.stack` asks it about each frame that could be the entry."""

    def __init__(self) -> None:
        self._acting: set[CodeType] = set()
        """The middleware that has sent a request or had a side effect itself."""

    def only_passes_on(self, code: CodeType, *, is_above_view: bool) -> bool:
        """Whether a function on the stack of a request or side effect is a middleware that has never acted itself.

        `is_above_view` says that the request comes from a view which the function has called. If not, the function is acting
        now, and that is remembered.
        """
        if not is_asgi_function(code):
            return False
        if not is_above_view:
            self._acting.add(code)
        return code not in self._acting
