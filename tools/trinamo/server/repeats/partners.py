"""Plays a call of another test as caller B, by its requests alone.

The call itself must not run here, because the patches, environment and fixtures of its test are gone. But its recorded
requests fit the items of that test, and the items here may differ:

* If a request fails or finds items where the recorded one did not, or the reverse, the real call might go another way.
  The run is then abandoned as `UNFIT`.
* If a counter returns another number, the real call would create another item. So the run is `UNFIT` too if B then
  replaces an item that exists here, and the key may come from that number.
* If B reads an item and puts it back with a change, the put is adapted to the item that B has read here.
* If B reads other values than in its own test, the run is marked with `doubts_b`, which makes a race only advice.
* If B reads an item that the paused A has already written, that item may be a lock for which the real call would wait. The
  run is then abandoned as `UNFIT` too, and the check is left to another partner or test.
"""

import re
from collections.abc import Sequence
from typing import Final

import attrs

from trinamo.access.accesses import Action
from trinamo.access.statements import attributes_of
from trinamo.base import Tree
from trinamo.bugs.chaos.records.runs import UNFIT, Request, Run, items_written
from trinamo.bugs.chaos.records.writes import has_condition
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.values.items import Item
from trinamo.server.layers.behaviors.engine import copied
from trinamo.server.repeats.performer import Performer
from trinamo.server.repeats.replay import has_other_outcome, sees_writes_of_a

_GENERATED: Final = re.compile(
    r"[0-9a-f]{8}-?[0-9a-f]{4}-?[1-8][0-9a-f]{3}-?[0-9a-f]{4}-?[0-9a-f]{12}|\b[0-7][0-9A-Z]{25}\b"
)
"""Finds UUIDs and ULIDs, which differ between tests that set up the same item. A time that differs may decide what B does."""


class ReplayedPartner:
    """The recorded `requests` of a partner, for one run. B has the credentials of `sent`, which is a request of A."""

    def __init__(self, handle: Handle, sent: ApiRequest, requests: Sequence[Request]) -> None:
        self._handle = handle
        self._sent = sent
        self._requests = requests
        self._reads: list[tuple[Request, Item, Item]] = []
        """Each read of an item, with the item in B's own test and the item here."""
        self._old_numbers: set[str] = set()
        """The numbers that B's counters have returned in its own test, but not here."""

    async def play(self, performer: Performer, *, is_after_a: bool) -> None:
        """Send the requests as caller B. Abandon the run if the real call would have gone another way.

        If B runs after A has ended (`is_after_a`), it just stops at that point. That is a serial run, in which A's writes
        may rightly turn B away.
        """
        run = performer.run
        run.simulates_b = True  # this B takes no lock outside DynamoDB, which the rules allow for
        for recorded in (each for each in self._requests if each.accesses):
            await performer.answer(
                self._handle, self._request(recorded), recorded.sender._replace(caller="B")
            )
            request = run.requests[-1]
            # B has failed or found items unlike in its own test, or it has read what the unfinished A has written.
            goes_another_way = has_other_outcome(request, recorded) or self._reuses_a_number(request, run)
            if goes_another_way or (not is_after_a and sees_writes_of_a(request, run)):
                run.abandoned = run.abandoned or ("" if is_after_a else UNFIT)
                return
            if request.items & items_written(run.of("B")):
                self._old_numbers |= _numbers(recorded) - _numbers(request)
            for recorded_item, present_item in zip(recorded.found, request.found, strict=True):
                self._reads.append((request, recorded_item, present_item))
                run.doubts_b |= not is_after_a and _steady(recorded_item) != _steady(present_item)

    def _reuses_a_number(self, request: Request, run: Run) -> bool:
        """Whether B has overwritten an item only because its recorded key has the number from its own test.

        A put may compute its key from the number in any way, unless it only renumbers the item. An update more often has a
        fixed key, so the key must end in that number.
        """
        if not self._old_numbers:
            return False
        known = {id_ for each in run.of("B")[:-1] for id_ in each.items}
        existing = [rows for id_, rows in request.changes.items() if rows[0].item and id_ not in known]
        for part in request.accesses:
            for old, new in (rows for rows in existing if rows[0].key.items() <= attributes_of(part).items()):
                is_blind = not has_condition(attrs.evolve(request, accesses=[part]))
                may_encode = part.action is Action.PUT and not self._renumbers(old.item or {}, new.item or {})
                if is_blind and (may_encode or _final_numbers(old.key) & self._old_numbers):
                    return True
        return False

    def _renumbers(self, old: Item, new: Item) -> bool:
        """Whether B stores its number where the item had another value, as for a revision. The key is then fixed."""
        return any(
            new[name].get("N") in self._old_numbers and old[name] != new[name] for name in old.keys() & new
        )

    def _request(self, recorded: Request) -> ApiRequest:
        """Return a recorded request in a form that can be sent here: with A's credentials, and with its puts
        adapted.
        """
        parameters, table = copied(recorded.parameters), recorded.accesses[0].table
        # DynamoDB would take a transaction with a known token for a retry, and not perform it.
        parameters.pop("ClientRequestToken", None)
        sent = attrs.evolve(
            self._sent,
            operation=recorded.operation,
            parameters=parameters,
            region=table.region if table else self._sent.region,
            background=True,  # no client has sent it, so the server neither counts nor throttles it
        )
        for part in sent.accesses:
            if part.action is Action.PUT and isinstance(part.attributes, dict):
                self._carry_over(part.name, part.attributes)
        return sent

    def _carry_over(self, table: str, item: Tree) -> None:
        """Adapt a put of an item that B has read before.

        The attributes that B left unchanged in its own test get the values that B has read here. B's own changes stay.
        """
        for read, recorded, present in reversed(self._reads):
            unchanged = {each for each in recorded if recorded[each] == item.get(each)}
            # This read was of the same item if the put has left its whole key unchanged.
            if read.accesses[0].name == table and read.schema and unchanged.issuperset(read.schema.key):
                for each in unchanged - present.keys():
                    del item[each]
                # The attributes that only the item here has are carried over too.
                item.update(
                    {
                        each: present[each]
                        for each in present
                        if each in unchanged or each not in {*recorded, *item}
                    }
                )
                return


def _steady(item: Item) -> dict[str, str]:
    """Return an item without its generated IDs."""
    return {name: _GENERATED.sub("", str(value)) for name, value in item.items()}


def _numbers(request: Request) -> set[str]:
    """Return the top-level numbers of the items in a response."""
    items = request.response.get("Attributes", {}), *request.found
    return {value["N"] for item in items for value in item.values() if "N" in value}


def _final_numbers(key: Item) -> set[str]:
    """Return the number with which each value of a key ends, such as 7 for `ticket#007`."""
    texts = (_GENERATED.sub("", str(text)) for value in key.values() for text in value.values())
    return {str(int(found[0])) for text in texts if (found := re.search(r"\d+$", text))}
