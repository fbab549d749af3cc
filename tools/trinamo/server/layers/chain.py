"""Layers: optional steps around every request of a client, such as permissions or the adviser.

A layer sees requests and answers as JSON, so it works the same in front of our nodes and of another engine. Without a
layer a request costs nothing more. With one, all requests take the general path, unless the layer has a `Screen`.
"""

from collections.abc import Awaitable, Callable, Iterable
from enum import IntEnum, auto
from functools import partial

from trinamo.gateway.http.protocol import ApiRequest, Done, Handle
from trinamo.model.requests.errors import ApiError

Layer = Callable[[Handle, ApiRequest], Awaitable[bytes | ApiError]]
"""Answers a request, mostly with the `Handle` of the next layer. That may return or raise an `ApiError`, raise `ReplyDropped`,
and change the parameters in place."""
Screen = Callable[[Iterable[tuple[ApiRequest, Done]]], Iterable[tuple[ApiRequest, Done]]]
"""Stands in for a layer on the fast path. It yields the requests that may take that path, and ends the others with None."""


class Place(IntEnum):
    """The places of layers, in the order in which a request passes them."""

    SANDBOXES = auto()
    PERMISSIONS = auto()
    ADVISER = auto()
    CHAOS = auto()


class Layers:
    """The layers of a process, at most one in each place. They can change while requests are served."""

    def __init__(self) -> None:
        self.engine: Handle
        """Answers a request without any layer."""
        self.active = False
        self.screen: Screen | None = None
        """That of the only layer, if it has one."""
        self._screens: dict[Place, Screen | None] = {}
        self._layers: dict[Place, Layer] = {}
        self._first: Handle

    def __repr__(self) -> str:
        return f"<Layers {' '.join(place.name for place in sorted(self._layers)) or 'none'}>"

    def get(self, place: Place) -> Layer | None:
        return self._layers.get(place)

    def set(self, place: Place, layer: Layer | None, screen: Screen | None = None) -> None:
        """Put a layer in a place, or empty it. Requests that have begun keep their layers."""
        if layer is None:
            self._layers.pop(place, None)
        else:
            self._layers[place], self._screens[place] = layer, screen
        self._connect()

    def set_engine(self, engine: Handle) -> None:
        self.engine = engine
        self._connect()

    def without(self, place: Place) -> Handle:
        """Return a handle with the present layers of all other places."""
        return self._chain(self._layers.keys() - {place})

    def _chain(self, places: Iterable[Place]) -> Handle:
        first = self.engine
        for each in sorted(places, reverse=True):
            first = partial(self._layers[each], first)
        return first

    def _connect(self) -> None:
        self._first, self.active = self._chain(self._layers), bool(self._layers)
        self.screen = self._screens[min(self._layers)] if len(self._layers) == 1 else None

    def handle(self, request: ApiRequest) -> Awaitable[bytes | ApiError]:
        """Answer a request through all layers. This is a `Handle`."""
        return self._first(request)
