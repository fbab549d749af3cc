"""Finds a race that needs two different values. With equal arguments, every order of two calls leaves the same item.

    if score > load(player)["best"]: save(player, best=score)

Caller B is a real second call, in which one argument that the call stores has another value. `race_outcomes.judge` decides.
"""

from collections.abc import Iterator
from decimal import Decimal
from functools import partial
from itertools import islice
from typing import Final

from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Trial
from trinamo.bugs.chaos.kinds import RACE
from trinamo.bugs.chaos.outcomes.compare import Path
from trinamo.bugs.chaos.pages.fillers import varied
from trinamo.bugs.chaos.races.locks import Locking, guard_of
from trinamo.bugs.chaos.races.race_outcomes import Pair, judge
from trinamo.bugs.chaos.races.rivals import ReadAndWrite, read_then_written
from trinamo.bugs.chaos.races.served import is_served, stored_by_b
from trinamo.bugs.chaos.records.arguments import Place, edit, places, scalars
from trinamo.bugs.chaos.records.runs import Request, Row, Run, path_of, written
from trinamo.bugs.chaos.records.times import holds_a_time, seconds_of
from trinamo.bugs.chaos.records.writes import compares_values

ARGUMENTS_MAX: Final = 2  # of one write; each costs up to three runs


def checks(call: ExaminedCall) -> Iterator[Check]:
    arguments = call.subject.arguments
    for found in read_then_written(call.usual):
        read, write, before, after, _ = found
        for place, value in islice(_stored_arguments(arguments, before, after), ARGUMENTS_MAX):
            pair = Pair(arguments=edit(arguments, place, _another(value, before, after)))
            yield Check(RACE, write, partial(_examine, call, pair, found), ("value", place, read.site))


def _stored_arguments(arguments: object, before: Row, after: Row) -> Iterator[tuple[Place, str | int]]:
    """Yield the arguments that the write adds to its item. A part of the key is left out, since B must write the same item."""
    stored, key = scalars(after.item) - scalars(before.item), " ".join(scalars(before.key))
    for place, value in places(arguments):
        if type(value) in (str, int) and str(value) in stored and str(value) not in key:
            yield place, value


def _another(value: str | int, before: Row, after: Row) -> str | int:
    """A number goes further in the direction of A's change, so that B has the better high score or the lower bid."""
    if isinstance(value, str):
        return str(varied({"S": value}, 1)["S"])
    old, new = before.item or {}, after.item or {}
    replaced = (old.get(name, {}).get("N") for name in new if new[name] == {"N": str(value)})
    falls = any(number and Decimal(number) > value for number in replaced)
    return value - 1 if falls else value + 1


def _examine(call: ExaminedCall, pair: Pair, found: ReadAndWrite) -> Experiment:
    write = found.write
    if compares_values(write) and (yield from guard_of(call, found)) is not Locking.NONE:
        return None
    raced = yield from call.run_if_it_ends(pair.plan(found.pause))
    # Another path means that B has rejected its made-up argument, or that A has noticed B.
    if raced is None or any(path_of(raced.of(caller)) != path_of(call.usual.requests) for caller in "AB"):
        return None
    late = [request for request in raced.since(write.address) if request.wrote]
    verdict = yield from judge(call, pair, found.pause, late)
    if verdict is None or verdict.compared is None:
        return None
    after_b = verdict.compared[0]
    only_returns = not (written(after_b.of("A")) or after_b.result.failed or after_b.result.is_empty)
    if only_returns and (yield from _gets_the_value_of_b(call, after_b)):
        return verdict.doubted("This is harmless if either value will do, as in a cache")
    if _only_advances_times(write):
        return verdict.doubted(
            "This is harmless if a slightly earlier time will do, as for a sliding session"
        )
    return verdict


def _gets_the_value_of_b(call: ExaminedCall, after_b: Run) -> Trial[bool]:
    """Whether A returns what B has stored, or something that changes with B's argument, such as a text made from it."""
    if is_served((value for _, value in _returned(call, after_b)), stored_by_b(call, after_b)):
        return True
    after_twin = yield from call.run(Pair().plan("before"))
    if written(after_twin.of("A")):
        return False  # the result of a call that writes differs anyway
    differing = _returned(call, after_b) ^ _returned(call, after_twin)
    return any(path not in call.noise.values and seconds_of(value) is None for path, value in differing)


def _returned(call: ExaminedCall, run: Run) -> set[tuple[Path, object]]:
    return set(call.noise.facts_in(("results",), run.result.tree()))


def _only_advances_times(write: Request) -> bool:
    """Whether each attribute that the write changes is a time that moves forward. Concurrent callers have nearly the same time.

    if load(session)["ends"] < ends: save(session, ends=ends)
    """
    for before, after in write.changes.values():
        old, new = before.item or {}, after.item or {}
        for name in (name for name in new if old.get(name) != new[name] and name not in after.key):
            # Two times of one attribute have the same form, so their texts sort as the times do.
            if not holds_a_time(new, name) or str(old.get(name, "")) > str(new[name]):
                return False
    return True


RULE: Final = Rule(checks)
