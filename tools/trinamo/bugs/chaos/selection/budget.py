"""The order in which a run with a time budget tries the behaviors.

The behaviors that have found the most bugs in public projects come first.
"""

from collections.abc import Collection
from typing import Final

from trinamo.bugs.chaos.kinds import RACE
from trinamo.faults.behaviors import BATCHES, PAGES, RequestBehavior

_MOST_PRODUCTIVE: Final = (
    frozenset({RACE}),
    PAGES | BATCHES | {RequestBehavior.STALE_READS, RequestBehavior.INDEX_LAG, RequestBehavior.LOST_ANSWER},
)


def stages_of(kinds: Collection[str], *, has_budget: bool) -> list[frozenset[str]]:
    """Divide the behaviors into stages. A run tries one stage on all calls before it begins the next.

    Each stage runs the tests again, so a run without a budget has only one stage.

    The kinds that `_MOST_PRODUCTIVE` does not list form the last stage.
    """
    left, stages = frozenset(map(str, kinds)), []
    for stage in _MOST_PRODUCTIVE if has_budget else ():
        stages.append(left & stage)
        left -= stage
    return [each for each in (*stages, left) if each]
