"""What the form of a write says about the harm of a retry or of a second caller."""

import re
from collections.abc import Iterable, Sequence
from typing import Final

import orjson

from trinamo.access.accesses import Access, Action
from trinamo.model.requests import errors
from trinamo.model.requests.errors import ApiError

VERSION: Final = re.compile(r"version|revision|etag|(^|_)(rev|ver)$", re.IGNORECASE)
"""Matches the name of an attribute that may skip a number without harm."""
_RELATIVE: Final = re.compile(r"[-+]|\bADD\b|\blist_append\b|\bREMOVE\b.*\[", re.IGNORECASE | re.DOTALL)
"""Matches an update that may change an item again when it is repeated."""
_QUOTED: Final = re.compile(r"'[^']*'|\"[^\"]*\"")
_CONDITIONS: Final = ("ConditionExpression", "Expected", "Statement")


def is_relative(part: Access) -> bool:
    """Whether a part is an update that may change its item again when it is repeated."""
    members = part.members
    text = members.get("UpdateExpression") or _QUOTED.sub("", str(members.get("Statement", "")))
    if part.action is not Action.UPDATE:
        return False
    legacy = orjson.dumps(members.get("AttributeUpdates"))
    return bool(_RELATIVE.search(str(text))) or b'"Action":"ADD"' in legacy


def has_condition(parts: Sequence[Access]) -> bool:
    return any(part.members.get(name) for part in parts for name in _CONDITIONS)


def compares_values(parts: Sequence[Access]) -> bool:
    return any(":" in str(part.members.get("ConditionExpression")) for part in parts)


def only_deletes(parts: Iterable[Access]) -> bool:
    return all(part.action is Action.DELETE for part in parts if part.writes)


def draws_a_number(write: Access, later: Iterable[Access]) -> bool:
    """Whether a write is the atomic counter of a sequence, in which a gap is usually harmless."""
    values = (write.members.get("ExpressionAttributeValues") or {}).values()
    returned = write.members.get("ReturnValues")
    if returned in (None, "NONE") or not all(each in ({"N": "0"}, {"N": "1"}) for each in values):
        return False
    return returned == "UPDATED_NEW" or any(part.action is Action.PUT for part in later)


def outage() -> ApiError:
    """Return the error that is left after all retries. With the status 400, no SDK spends time or its retry quota on it."""
    error = errors.internal_server_error()
    return ApiError(error.code, error.message)
