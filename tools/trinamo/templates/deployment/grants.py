"""Turns the statements of a survey into grants. An Allow is widened to all that it may allow, and a doubtful Deny is left out.

The values of condition keys, accounts and Regions differ between tests and AWS, so they decide nothing.
"""

import re
from collections.abc import Iterator, Mapping
from typing import Any, Final

from trinamo.bugs.chaos.deployment.model import Grant, Locator
from trinamo.model.settings.policy_documents import listed
from trinamo.permissions.unknown_names import STAND_IN, has_unknown, is_unknown, may_match, stand_in

_VARIABLE: Final = re.compile(r"[$#]\{[^{}]*\}")


def grants_of(statement: Mapping[str, Any], place: Locator) -> Iterator[Grant]:
    actions = [str(each).lower() for each in listed(statement.get("Action", statement.get("NotAction", [])))]
    arns = [
        _VARIABLE.sub(lambda at: stand_in(at[0]), str(each))
        for each in listed(statement.get("Resource", "*"))
    ]
    denies, not_action = statement.get("Effect") == "Deny", "NotAction" in statement
    is_doubtful = (
        statement.keys() & {"Condition", "NotResource"}
        or has_unknown(actions)
        or any(map(STAND_IN.match, arns))
    )
    if actions and not (denies and is_doubtful):
        patterns = actions if not_action else [STAND_IN.sub("*", each) for each in actions]
        yield Grant(
            tuple(patterns), tuple(each for arn in arns for each in _resource(arn)), place, denies, not_action
        )


def _resource(arn: str) -> Iterator[str]:
    """Yield the last part of an ARN, unless it is of another service."""
    parts = arn.split(":", 5)
    if parts[0] == "arn" and len(parts) > 2 and not may_match(parts[2], "dynamodb"):
        return
    if ":table/" in arn:
        yield arn[arn.index(":table/") + 1 :]
    elif len(parts) == 6 and not has_unknown(parts[5]):
        yield parts[5]
    else:
        start, _, rest = arn.partition("/")
        yield f"table/{arn}" if is_unknown(start) and rest.startswith(("index/", "stream/")) else "*"
