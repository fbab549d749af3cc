"""Names the kinds of findings that several modules know, and defines how a finding explains its kind.

Most kinds are a `RequestBehavior`: something that DynamoDB does to one request, such as `short_pages`. The kinds here are not.
"""

from typing import Final, NamedTuple

RACE: Final = "race"
OVERWRITTEN_ITEM: Final = "overwritten_item"
GROWING_ITEM: Final = "growing_item"
REJECTED_REQUEST: Final = "rejected_request"

MAY_HOLD_LOCK: Final = "Chaos only simulated B's requests, so a lock outside DynamoDB may prevent this"
"""Added to a race that is lowered to advice, because a real caller B might have waited for A."""
HOLDS_LOCK_ITEM: Final = (
    "The test seems to hold a lock in DynamoDB here, but chaos cannot tell a lock from data that is written alike. "
    "This is correct if every caller takes that lock"
)


class Explanation(NamedTuple):
    """The texts of all findings of one kind.

    `event` ends the sentence "The outcome is wrong when …". `why` says why that happens on AWS, and `fix` says what to
    change, unless `remedies/` has a fix that fits the finding better.
    """

    event: str
    why: str
    fix: str
    for_partiql: tuple[str, str] | None = None
    """Replaces `why` and `fix` in a finding about an ExecuteStatement."""

    def why_and_fix(self, operation: str) -> tuple[str, str]:
        if operation == "ExecuteStatement" and self.for_partiql:
            return self.for_partiql
        return self.why, self.fix
