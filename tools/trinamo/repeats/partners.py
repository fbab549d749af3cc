"""Plays a call of another test as caller B, by its requests alone.

The call itself must not run here, because the patches, environment and fixtures of its test are gone.
"""

import re
from collections.abc import Sequence
from typing import Final

import attrs

from trinamo.access.accesses import Action
from trinamo.chaos.records.runs import UNFIT, Request
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.values.items import Item
from trinamo.repeats.replay import has_other_outcome, sees_writes_of_a
from trinamo.repeats.stage import Stage
from trinamo.server.layers.chaos.engine import Tree, copied

_GENERATED: Final = re.compile(
    r"[0-9a-f]{8}-?[0-9a-f]{4}-?[1-8][0-9a-f]{3}-?[0-9a-f]{4}-?[0-9a-f]{12}|\b[0-7][0-9A-Z]{25}\b"
)
"""Finds UUIDs and ULIDs, which differ between tests that set up the same item. A time that differs may decide what B does."""


class ReplayedPartner:
    """B has the credentials of `sent`, which is a request of A. It is used for one run."""

    def __init__(self, handle: Handle, sent: ApiRequest, requests: Sequence[Request]) -> None:
        self._handle = handle
        self._sent = sent
        self._requests = requests
        self._reads: list[tuple[Request, Item, Item]] = []
        """Each read of an item, with the item in B's own test and the item here."""

    async def play(self, stage: Stage, *, is_after_a: bool) -> None:
        """Abandon the run if the real call would have gone another way. After A's end, B just stops there."""
        run = stage.run
        run.simulates_b = True
        for recorded in (each for each in self._requests if each.accesses):
            await stage.answer(self._handle, self._request(recorded), recorded.sender._replace(caller="B"))
            request = run.requests[-1]
            if has_other_outcome(request, recorded) or (not is_after_a and sees_writes_of_a(request, run)):
                run.abandoned = run.abandoned or ("" if is_after_a else UNFIT)
                return
            for old, new in zip(recorded.found, request.found, strict=True):
                self._reads.append((request, old, new))
                run.doubts_b |= not is_after_a and _steady(old) != _steady(new)

    def _request(self, recorded: Request) -> ApiRequest:
        parameters, table = copied(recorded.parameters), recorded.accesses[0].table
        parameters.pop("ClientRequestToken", None)
        sent = attrs.evolve(
            self._sent,
            operation=recorded.operation,
            parameters=parameters,
            region=table.region if table else self._sent.region,
            background=True,
        )
        for part in sent.accesses:
            if part.action is Action.PUT and isinstance(part.attributes, dict):
                self._carry_over(part.name, part.attributes)
        return sent

    def _carry_over(self, table: str, item: Tree) -> None:
        """Change a put of an item that B has read, so that it keeps what B has read here and not in its own test."""
        for read, old, new in reversed(self._reads):
            kept = {each for each in old if old[each] == item.get(each)}
            if read.accesses[0].name == table and read.schema and kept.issuperset(read.schema.key):
                for each in kept - new.keys():
                    del item[each]
                item.update({each: new[each] for each in new if each in kept or each not in {*old, *item}})
                return


def _steady(item: Item) -> dict[str, str]:
    return {name: _GENERATED.sub("", str(value)) for name, value in item.items()}
