"""Shows a lookup an item whose TTL has passed. To trust it is only advice, since a TTL may serve just to free storage."""

import re
from collections.abc import Iterable
from typing import Final

import orjson

from trinamo.server.layers.chaos.engine import Tree
from trinamo.server.layers.chaos.verdicts import Recorded

_EPOCH: Final = re.compile(r"\d{10}(?=(\d{3})*(\.\d+)?$)")
_YEAR: Final = re.compile(r"\d{4}(?=-\d\d-\d\d[T ]\d)")
_EXPRESSIONS: Final = ("FilterExpression", "KeyConditionExpression", "ConditionExpression")


def times_in(sent: Recorded) -> set[str]:
    """Return the attributes of a looked-up item that may be its TTL. A list of events usually has a TTL only for retention."""
    operation, parameters = sent.operation, sent.parameters
    is_single = operation == "Query" and (parameters.get("IndexName") or parameters.get("Limit") == 1)
    is_lookup = operation == "GetItem" or (is_single and sent.response.get("Count") == 1)
    items = _items(sent.response) if is_lookup else []
    return {name for item in items for name, value in item.items() if _EPOCH.match(value.get("N", ""))}


def aged(answer: bytes) -> bytes:
    """Move all times in a response far into the past, since the code may check another attribute than the TTL."""
    response = orjson.loads(answer)
    for value in (value for item in _items(response) for value in item.values()):
        for code, pattern, past in ("N", _EPOCH, "1100000000"), ("S", _YEAR, "2004"):
            if found := pattern.match(value.get(code, "")):
                value[code] = past + value[code][found.end() :]
    return orjson.dumps(response)


def is_tested(attribute: str, requests: Iterable[Recorded]) -> bool:
    """Whether a filter or condition names an attribute."""
    for members in (part.members for sent in requests for part in sent.accesses):
        names = members.get("ExpressionAttributeNames") or {}
        words = re.findall(r"#?\w+", " ".join(members.get(each) or "" for each in _EXPRESSIONS))
        if attribute in (names.get(word, word) for word in words):
            return True
    return False


def trusted_text(attribute: str) -> str:
    return f"the item's {attribute} was in the past, and the call did the same as for a live item"


def _items(response: Tree) -> list[Tree]:
    return [response["Item"]] if "Item" in response else list(response.get("Items", ()))
