"""Finds lookups that trust an item whose TTL has passed. That is only advice, since a TTL may serve just to free storage."""

import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Final

import attrs
import orjson

from trinamo.access.accesses import table_of
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.chaos.engine import Tree
from trinamo.server.layers.chaos.reports import EXPIRED_ITEM
from trinamo.testing.chaos.callers import Abandoned
from trinamo.testing.chaos.discoveries import Discovery
from trinamo.testing.chaos.probes import alike
from trinamo.testing.chaos.repeats import Repeater, Scenario
from trinamo.testing.chaos.trial import Place, Sent

_EPOCH: Final = re.compile(r"\d{10}(?=(\d{3})*(\.\d+)?$)")
_YEAR: Final = re.compile(r"\d{4}(?=-\d\d-\d\d[T ]\d)")
_EXPRESSIONS: Final = ("FilterExpression", "KeyConditionExpression", "ConditionExpression")


@attrs.frozen
class _Aged:
    """Moves all times in the items of a place far into the past, since the code may check another attribute than the TTL."""

    place: Place

    async def __call__(self, handle: Handle, request: ApiRequest, sent: Sent) -> bytes | ApiError:
        answer = await handle(request)
        if sent.place != self.place or isinstance(answer, ApiError):
            return answer
        response = orjson.loads(answer)
        for value in (value for item in _items(response) for value in item.values()):
            for code, pattern, past in ("N", _EPOCH, "1100000000"), ("S", _YEAR, "2004"):
                if found := pattern.match(value.get(code, "")):
                    value[code] = past + value[code][found.end() :]
        return orjson.dumps(response)


def examine(call: Repeater) -> Iterator[Discovery]:
    usual = call.usual
    if usual.ending.failed or (usual.ending.is_empty and not usual.changes):
        return
    for sent in call.places(EXPIRED_ITEM):
        items = _items(sent.response) if _is_lookup(sent) else []
        times = {name for item in items for name, value in item.items() if _EPOCH.match(value.get("N", ""))}
        name = call.stage.wait(call.stage.journal.expiry_of, table_of(sent.accesses[0])) if times else None
        if name not in times or any(_tests(each, name) for each in usual.sent):
            continue
        call.stage.shown.add(EXPIRED_ITEM)
        aged = Scenario(layer=_Aged(sent.place))
        with suppress(Abandoned):
            if alike(call, aged, Scenario()):
                text = f"the item's {name} was in the past, and the call did the same as for a live item"
                found = call.discovery(EXPIRED_ITEM, call.repeat(aged), sent, text, confirmed=False)
                yield attrs.evolve(found, expected=(), actual=())


def _is_lookup(sent: Sent) -> bool:
    """A list of events or logs usually has its TTL only for retention."""
    operation, parameters = sent.call.operation, sent.call.parameters
    is_single = bool(parameters.get("IndexName") or parameters.get("Limit") == 1)
    return operation == "GetItem" or (operation == "Query" and is_single and sent.response.get("Count") == 1)


def _items(response: Tree) -> list[Tree]:
    return [response["Item"]] if "Item" in response else list(response.get("Items", ()))


def _tests(sent: Sent, attribute: str) -> bool:
    """Whether a filter or condition names an attribute."""
    for members in (part.members for part in sent.accesses):
        names = members.get("ExpressionAttributeNames") or {}
        words = re.findall(r"#?\w+", " ".join(members.get(each) or "" for each in _EXPRESSIONS))
        if attribute in (names.get(word, word) for word in words):
            return True
    return False
