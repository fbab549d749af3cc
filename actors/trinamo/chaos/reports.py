"""The words of the findings of chaos, which pytest and `trinamo run` share."""

import json
from collections.abc import Mapping, Sequence
from typing import Any, Final

import orjson

from trinamo.access.accesses import Access, writes_items
from trinamo.chaos import behaviours
from trinamo.chaos.behaviours import Explanation
from trinamo.chaos.facts import shortened, untyped
from trinamo.findings.model import Finding
from trinamo.model.requests.errors import ApiError

RACE: Final = "race"
SWALLOWED_ERROR: Final = "swallowed_error"
EXPIRED_ITEM: Final = "expired_item"

EXPLANATIONS: Final = {
    RACE: Explanation(
        "a second caller runs between a read and a write",
        "DynamoDB does not lock what a caller has read, so another caller can change it before the write.",
        "Give the write a ConditionExpression on what was read, or compute the value in an UpdateExpression."
        " If the decision depends on several items, keep a count or a marker item, and write it in the same transaction.",
    ),
    EXPIRED_ITEM: Explanation(
        "a read returns an item whose TTL has passed",
        "DynamoDB deletes expired items in the background, and may return them for days.",
        "If the item must not be used after its TTL, compare that attribute with the current time.",
    ),
    SWALLOWED_ERROR: Explanation(
        "a request still fails after the SDK's retries",
        "Throttling or an outage can last longer than the SDK's retries. The caller then gets a normal result for a "
        "failed request.",
        "Catch only the error codes that you expect, and raise the others.",
    ),
}
"""The kinds that need a repeated call. All other kinds are values of `Behaviour`."""

REQUEST_LENGTH_MAX: Final = 260

_NOISE: Final = ("ClientRequestToken", "ReturnConsumedCapacity")


def finding_of_kind(kind: str, *, confirmed: bool, comment: str = "#", **fields: Any) -> Finding:
    """`kind` is a `Behaviour` or a key of `EXPLANATIONS`. `comment` begins a comment in the language of the code."""
    explanation = EXPLANATIONS.get(kind) or behaviours.EXPLANATIONS[behaviours.Behaviour(kind)]
    return Finding(
        kind,
        confirmed,
        title=f"The outcome {'is' if confirmed else 'may be'} wrong when {explanation.event}",
        why=explanation.why,
        fix=explanation.fix,
        accept=f"{comment} chaos: accept {kind}",
        **fields,
    )


def shown_request(operation: str, parameters: Mapping[str, Any]) -> str:
    text = json.dumps(
        {name: value for name, value in parameters.items() if name not in _NOISE}, ensure_ascii=False
    )
    return f"{operation} {text if len(text) <= REQUEST_LENGTH_MAX else text[:REQUEST_LENGTH_MAX] + '...'}"


def summary_of(accesses: Sequence[Access], answer: bytes | ApiError | None) -> str:
    """Say in a few words what a request has read or written."""
    if isinstance(answer, ApiError):
        return f"fails with {answer.code}"
    if writes_items(accesses):
        parts = (
            f"{part.action.lower()}s {untyped(part.attributes or {})} {_update_of(part.members)}".strip()
            for part in accesses
            if part.writes
        )
        return shortened("; ".join(parts))
    response = orjson.loads(answer or b"{}")
    items = [response["Item"]] if "Item" in response else response.get("Items", ())
    if not items and response.keys() & {"Responses", "Count"}:
        return f"counts {response['Count']} items" if "Count" in response else "reads several items"
    return shortened(f"reads {', '.join(str(untyped(item)) for item in items) or 'no item'}")


def _update_of(members: object) -> str:
    """Return an update expression with its names and values filled in."""
    assert isinstance(members, dict)
    text = str(members.get("UpdateExpression") or members.get("Statement") or "")
    values = {
        name: repr(each) for name, each in untyped(members.get("ExpressionAttributeValues") or {}).items()
    }
    for name, value in sorted(
        (values | (members.get("ExpressionAttributeNames") or {})).items(), reverse=True
    ):
        text = text.replace(name, value)
    return text
