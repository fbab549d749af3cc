"""The layers by which `pages.py` changes the pages of one read during the repeat of a call.

They keep no state, since a scenario runs several times. What has happened so far is in the requests of the repeat.
"""

from collections.abc import Sequence
from typing import Final

import attrs
import orjson

from trinamo.access.pages import CURSORS, has_cursor, start_of
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.chaos.engine import Downstream, Tree
from trinamo.server.layers.chaos.pages import made_up_cursor, page_with, with_cursor
from trinamo.server.layers.chaos.verdicts import cursor_of
from trinamo.testing.chaos.repeats import Stage
from trinamo.testing.chaos.trial import Place, Sent

SAME_PAGE_MAX: Final = 3  # a loop that forgets ExclusiveStartKey would otherwise never end


def pages_at(place: Place, requests: Sequence[Sent]) -> list[Sent]:
    """Return the requests of a place, and those from any line that continue at their cursors."""
    found: list[Sent] = []
    cursors: list[object] = []
    for sent in requests:
        start = start_of(sent.call.parameters)
        if sent.place == place or (start is not None and start in cursors):
            found.append(sent)
            cursors.append(cursor_of(sent))
    return found


@attrs.frozen(eq=False)
class LastCursor:
    """Gives each last page of a place the engine's own cursor. Unless it `tells`, it takes away every cursor instead."""

    stage: Stage
    place: Place
    tells: bool = True

    async def __call__(self, handle: Handle, request: ApiRequest, sent: Sent) -> bytes | ApiError:
        engine, pages = Downstream(handle, request), pages_at(self.place, self.stage.sent)
        answer = await engine.perform(request.parameters)
        if isinstance(answer, ApiError) or sent not in pages:
            return answer
        page = orjson.loads(answer)
        if not self.tells:
            return orjson.dumps({name: value for name, value in page.items() if name not in CURSORS})
        same = sum(each.call.parameters == sent.call.parameters for each in pages)
        if has_cursor(page) or same > SAME_PAGE_MAX:
            return answer
        longer = await with_cursor(engine, page) or {}
        return orjson.dumps(page | {name: longer[name] for name in CURSORS if name in longer})


@attrs.frozen(eq=False)
class Script:
    """Responds with made-up `pages` to one read: the request with the index `first`, and those that continue it.

    `model` is a real response with a cursor. The cursors are the same in all scripts, so that only the items differ.
    """

    stage: Stage
    first: int
    model: Tree
    pages: Sequence[Sequence[Tree]]

    def cut(self, count: int) -> "Script":
        """Return the same first pages, without a cursor after them."""
        return attrs.evolve(self, pages=self.pages[:count])

    def served(self, requests: Sequence[Sent]) -> int | None:
        """Count the pages that a repeat has read. None if it went on at a cursor of its own."""
        numbers = [self._number(each, requests) for each in requests[self.first :]]
        first = requests[self.first : self.first + 1]
        for sent, number in zip(requests[self.first :], numbers, strict=True):
            if number is None and start_of(sent.call.parameters) and sent.place == first[0].place:
                return None
        return len(set(numbers) - {None}) or None

    async def __call__(self, handle: Handle, request: ApiRequest, sent: Sent) -> bytes | ApiError:
        number = self._number(sent, self.stage.sent)
        if number is None:
            return await handle(request)
        page = page_with(self.model, self.pages[number])
        return orjson.dumps(
            page | (made_up_cursor(self.model, number) if number + 1 < len(self.pages) else {})
        )

    def _number(self, sent: Sent, requests: Sequence[Sent]) -> int | None:
        if requests.index(sent) == self.first:
            return 0
        start = start_of(sent.call.parameters)
        pages = range(1, len(self.pages) if start else 0)
        return next((each for each in pages if start in made_up_cursor(self.model, each - 1).values()), None)
