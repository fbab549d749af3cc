"""The scaling activities of targets, which remain after a target is deregistered.

A deregistered target stays in the catalog as a remnant: a `ScalableTarget` that has only its activities and acts on no table.
Its `index` ends with `#` and its id. No index has such a name, so no lookup by key finds a remnant, and the capacity can be
registered again. Resets and snapshots treat remnants like other targets.
"""

from collections.abc import Iterable
from typing import Final

import attrs

from trinamo.model.scaling.targets import Activity, ScalableTarget

KEPT_S: Final = 6 * 7 * 86_400  # AWS: DescribeScalingActivities covers six weeks
REMNANTS_MAX: Final = 100  # of one account and Region
_MARK: Final = "#"


def is_remnant(target: ScalableTarget) -> bool:
    return _MARK in target.index


def remnant_of(target: ScalableTarget) -> ScalableTarget:
    """Return what remains of a target when it is deregistered."""
    index = f"{target.index}{_MARK}{target.target_id}"
    return attrs.evolve(
        target, index=index, table_id="", limits_are_new=False, policy=None, actions=(), tags=()
    )


def kept_remnants(remnants: Iterable[ScalableTarget], now: float) -> list[ScalableTarget]:
    """Return the remnants of one account and Region that stay. Of those that are equally old, the last ones stay."""
    listed = [each for each in remnants if _recent(each, now)]
    return sorted(listed, key=lambda each: each.activities[-1].at)[-REMNANTS_MAX:]


def as_listed(target: ScalableTarget, now: float) -> ScalableTarget:
    """Return a target or a remnant under its own name, with the activities that are still listed."""
    return attrs.evolve(target, index=target.index.partition(_MARK)[0], activities=_recent(target, now))


def _recent(target: ScalableTarget, now: float) -> tuple[Activity, ...]:
    return tuple(each for each in target.activities if now - each.at < KEPT_S)
