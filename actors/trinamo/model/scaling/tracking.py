"""The decisions of auto scaling: how the capacity of a table follows its limits, its schedule and its load.

1. New limits, from a request or a scheduled action, bring the capacity within them at once. Nothing else does: a capacity that
   is set by hand stays until the policy acts.
2. A policy acts at the end of each minute. If each of the last `HIGH_MINUTES` was above its target, the capacity grows so that
   the last would have met it. If each of the last `LOW_MINUTES` was below, it shrinks so that the busiest would have.
3. Every change is an UpdateTable, with its limits. A refusal is an activity that failed; it is recorded once, not every minute.
4. Minutes that the clock has skipped are decided one by one, so advancing it by an hour does what waiting would.
"""

import math
from collections.abc import Callable, Iterator, Sequence
from typing import Final, NamedTuple

import attrs

from trinamo.model.requests.errors import ApiError
from trinamo.model.scaling.descriptions import alarm_name
from trinamo.model.scaling.schedules import last_time
from trinamo.model.scaling.targets import Activity, ScalableTarget, TargetKey, throughput_of, units_of
from trinamo.model.tables.specs import TableSpec
from trinamo.model.tables.update_table import TimeLimits, updated_table

MINUTE_S: Final = 60
HIGH_MINUTES: Final = 2  # DynamoDB's alarms
LOW_MINUTES: Final = 15
ACTIVITIES_MAX: Final = 25  # of one target; AWS keeps those of six weeks
REPLAYED_MINUTES: Final = 120
"""Of a longer step of the clock, so many minutes are decided at its beginning and at its end. There is no load between them."""

Consumed = Callable[[TargetKey, int], float | None]
"""Returns the units that were consumed in a minute, which is counted from 1970. None if it was not observed."""


class Scaled(NamedTuple):
    """A table and its targets."""

    spec: TableSpec
    targets: tuple[ScalableTarget, ...]


def follow(table: Scaled, consumed: Consumed, since: float, now: float) -> Scaled:
    """Return a table and its targets after all decisions that are due later than `since` and up to `now`."""
    spec, targets = table.spec, list(table.targets)
    before = -math.inf
    for moment, ends_minute in _moments(since, now):
        for position, target in enumerate(targets):
            if target.activities and moment < target.activities[-1].at and moment < now:
                continue  # another node has decided it
            new = _follow_schedule(target, before, moment)
            if new.limits_are_new and (moment == now or new is not target):
                spec, new = _follow_limits(spec, new, moment)
            # The time of new limits is not known. So the minutes that passed while they waited get one decision now.
            is_overdue = target.limits_are_new and moment == now and since // MINUTE_S < now // MINUTE_S
            if (ends_minute or is_overdue) and not new.limits_are_new:
                spec, new = _follow_load(spec, new, consumed, moment)
            targets[position] = new
        before = moment
    return Scaled(spec, tuple(targets))


def _moments(since: float, now: float) -> Iterator[tuple[float, bool]]:
    """Yield the ends of minutes, and then the present."""
    ends: Sequence[int] = range(int(since // MINUTE_S) + 1, int(now // MINUTE_S) + 1)
    if len(ends) > 2 * REPLAYED_MINUTES:
        ends = [*ends[:REPLAYED_MINUTES], *ends[-REPLAYED_MINUTES:]]
    yield from ((float(minute * MINUTE_S), True) for minute in ends)
    yield now, False


def _follow_schedule(target: ScalableTarget, after: float, now: float) -> ScalableTarget:
    if target.schedule_suspended:
        return target
    times = {each: last_time(each, max(after, each.done_until), now) for each in target.actions}
    for action in sorted((each for each in times if times[each]), key=lambda each: times[each] or 0):
        limits = {"min": action.minimum, "max": action.maximum}
        what = " and ".join(f"{name} capacity to {units}" for name, units in limits.items() if units)
        minimum, maximum = action.minimum or target.minimum, action.maximum or target.maximum
        failure = "Maximum capacity cannot be less than minimum capacity" if maximum < minimum else None
        if failure is None:
            target = attrs.evolve(target, minimum=minimum, maximum=maximum, limits_are_new=True)
        actions = tuple(
            attrs.evolve(each, done_until=now) if each == action else each for each in target.actions
        )
        activity = Activity(0, now, what, f"scheduled action name {action.name} was triggered", None, failure)
        target = _with_activity(attrs.evolve(target, actions=actions), activity)
    return target


def _follow_limits(spec: TableSpec, target: ScalableTarget, now: float) -> tuple[TableSpec, ScalableTarget]:
    units = units_of(spec, target.key)
    target = attrs.evolve(target, limits_are_new=False)
    if units is None or target.minimum <= units <= target.maximum:
        return spec, target
    name, limit = ("minimum", target.minimum) if units < target.minimum else ("maximum", target.maximum)
    return _set(spec, target, limit, f"{name} capacity was set to {limit}", now)


def _follow_load(
    spec: TableSpec, target: ScalableTarget, consumed: Consumed, now: float
) -> tuple[TableSpec, ScalableTarget]:
    key, policy = target.key, target.policy
    units = units_of(spec, key)
    if policy is None or units is None:
        return spec, target
    # The units with which each minute would have met the target, the last minute first.
    needed: list[float] = []
    for back in range(1, LOW_MINUTES + 1):
        total = consumed(key, int(now // MINUTE_S) - back)
        if total is None:
            break
        needed.append(round(total * 100 / (MINUTE_S * policy.percent), 6))
    if len(needed) >= HIGH_MINUTES and min(needed[:HIGH_MINUTES]) > units:
        alarm, wanted = "AlarmHigh", _within_limits(target, needed[0])
        waits = _cools_down(target.scaled_out_at, policy.scale_out_cooldown_s, now)
        if wanted <= units or waits or target.scale_out_suspended:
            return spec, target
    elif len(needed) == LOW_MINUTES and max(needed) < units:
        alarm, wanted = "AlarmLow", _within_limits(target, max(needed))
        waits = _cools_down(target.scaled_in_at, policy.scale_in_cooldown_s, now)
        if wanted >= units or waits or target.scale_in_suspended or policy.disable_scale_in:
            return spec, target
    else:
        return spec, target
    cause = f"monitor alarm {alarm_name(target, policy, alarm)} in state ALARM triggered policy {policy.name}"
    changed, target = _set(spec, target, wanted, cause, now)
    if changed is spec:
        return spec, target
    if wanted > units:
        return changed, attrs.evolve(target, scaled_out_at=now)
    return changed, attrs.evolve(target, scaled_in_at=now)


def _within_limits(target: ScalableTarget, units: float) -> int:
    return max(target.minimum, min(target.maximum, math.ceil(units)))


def _cools_down(last: float | None, cooldown_s: int | None, now: float) -> bool:
    return last is not None and now < last + (cooldown_s or 0)


def _set(
    spec: TableSpec, target: ScalableTarget, units: int, cause: str, now: float
) -> tuple[TableSpec, ScalableTarget]:
    """Change the capacity as UpdateTable does, and record the activity."""
    old = throughput_of(spec, target.index)
    assert old is not None, "it has units"
    throughput = {"ReadCapacityUnits": old.read, "WriteCapacityUnits": old.write}
    request: dict[str, object] = {
        "ProvisionedThroughput": throughput | {f"{target.capacity}CapacityUnits": units}
    }
    if target.index:
        request = {"GlobalSecondaryIndexUpdates": [{"Update": {"IndexName": target.index, **request}}]}
    activity = Activity(0, now, f"{target.capacity.lower()} capacity units to {units}", cause, units)
    try:
        update = updated_table(spec, request, now, TimeLimits(of_indexes=True))
    except ApiError as error:
        last = target.activities[-1] if target.activities else None
        if last is not None and last.failure is not None and last.cause == cause:
            return spec, target
        return spec, _with_activity(target, attrs.evolve(activity, failure=error.message or error.code))
    return update.target or update.spec, _with_activity(target, activity)


def _with_activity(target: ScalableTarget, activity: Activity) -> ScalableTarget:
    number = target.activities[-1].number + 1 if target.activities else 1
    activities = (*target.activities, attrs.evolve(activity, number=number))
    return attrs.evolve(target, activities=activities[-ACTIVITIES_MAX:])
