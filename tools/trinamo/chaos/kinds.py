"""The kinds of findings that are no behavior of one request, and the form of every kind's explanation."""

from typing import Final, NamedTuple

RACE: Final = "race"
GROWING_ITEM: Final = "growing_item"
REJECTED_REQUEST: Final = "rejected_request"
"""These kinds of findings have several rules each, and are no `Behaviour` of one request."""
MAY_HOLD_LOCK: Final = "Chaos only simulated B's requests, so a lock outside DynamoDB may prevent this"
HOLDS_LOCK_ITEM: Final = (
    "The test seems to hold a lock in DynamoDB here. This is correct if every caller takes that lock"
)


class Explanation(NamedTuple):
    """`event` ends the sentence "The outcome is wrong when …"."""

    event: str
    why: str
    fix: str
    for_partiql: tuple[str, str] | None = None
    """Replaces `why` and `fix` in a finding about an ExecuteStatement."""

    def why_and_fix(self, operation: str) -> tuple[str, str]:
        if operation == "ExecuteStatement" and self.for_partiql:
            return self.for_partiql
        return self.why, self.fix
