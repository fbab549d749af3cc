"""Compares the outcomes of two runs, without looking at the name of any value.

An outcome is reduced to facts. A fact is a value with its path, such as `(("tables", "orders", "total"), 12)`. Facts are counted,
so the order of lists and items does not matter. Whatever differs between two runs of the same plan is random or a time:

1. Of a path with random values, only the number of values counts, and the words that are the same in every run of a plan.
   All runs begin with the same items, so a random value that was stored before them only seems steady. Its words do not count.
2. Random keys of a map are all treated as one key.
3. A path whose number of values is random does not count.

A clock in whole seconds ticks between some runs and not between others. Two more rules give the same result in both cases:

4. A path at which runs of one plan differ only by a few whole seconds is not random. Just such differences do not count.
5. A write that only refreshes a time has changed nothing (`times.refreshed_times`).
"""

from collections import Counter
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from decimal import Decimal
from itertools import groupby
from typing import Any, Final, NamedTuple

from trinamo.bugs.chaos.outcomes.times import SHIFT_LIMIT_S, refreshed_times, shifts
from trinamo.bugs.chaos.records.facts import untyped
from trinamo.bugs.chaos.records.runs import Address, ItemId, Request, Row, Run

Path = tuple[str, ...]
Facts = Counter[tuple[Path, Any]]

WORD_LENGTH_MIN: Final = 4  # shorter runs of letters recur in random IDs by chance

_ANY_KEY: Final = "*"


class Difference(NamedTuple):
    """The paths in which two outcomes differ. It is false if there are none."""

    tables: set[Path]
    results: set[Path]
    messages: set[Path]
    may_be_time: bool
    """Whether the difference may be only in values that are times, so that a later control run could explain it."""
    shifts: Mapping[Path, Sequence[Decimal]]
    """The paths that differ only in values that look like times, with the seconds by which the first outcome's are later."""
    redrawn: set[Path]
    """The paths that show a stored random value, other than a time, which one run has replaced. That alone is no difference."""

    def __bool__(self) -> bool:
        return bool(self.tables or self.told)

    @property
    def told(self) -> set[Path]:
        """The differences that the caller or another service gets to see."""
        return self.results | self.messages


def only_mixes_times(differences: Sequence[Difference]) -> bool:
    """Whether the tables of a race are those with B before A, except for times that the other order gives.

    save(user, created=load(user).get("created", now), updated=now)

    `differences` are those from each order, with B before A in the first. If an older time replaces a newer one, it differs
    from both. A writes last, so anything else that differs from the first order comes from its outdated read.
    """
    shared = set.intersection(*(each.tables for each in differences))
    return not shared and differences[0].tables <= differences[0].shifts.keys()


class Noise:
    """What the control runs of one call have shown to be random."""

    def __init__(self) -> None:
        self.values: set[Path] = set()
        """The paths whose values are random."""
        self._irregular: set[Path] = set()
        """Those of `values` that have differed by more than a few ticks of a clock in whole seconds."""
        self._counts: set[Path] = set()
        """The paths whose number of values is random."""
        self._steady_keys: dict[Path, set[str]] = {}
        """For each map with random keys, those of its keys that are not random."""

    @property
    def attributes(self) -> set[str]:
        """The top-level attributes of items that have random values."""
        return {path[2] for path in self.values if path[0] == "tables"}

    def changed_attributes(self, before: Row, after: Row) -> set[str]:
        """Return the attributes that a write has changed, apart from random values. Times in whole seconds are not random."""
        old, new = untyped(before.item or {}), untyped(after.item or {})
        random = {path[2] for path in self._irregular if path[0] == "tables"}
        return {name for name in (old | new).keys() - random if old.get(name) != new.get(name)}

    def changed_paths(self, write: Request) -> set[Path]:
        """Return the paths at which one write has changed the tables."""
        return _differing(self.facts(Run([write])), Counter())

    def is_random_key(self, path: Path, name: str) -> bool:
        # A map without an entry has no random keys.
        return name not in self._steady_keys.get(path, [name])

    def learn(self, one: Run, other: Run) -> None:
        """Take two runs of the same plan, and note whatever differs between them as random."""
        # Random keys come first, one map at a time, because they are part of the paths of all facts below them.
        while self._learn_keys(one, other):
            pass
        left, right = self.facts(one), self.facts(other)
        # A test that runs again may also have generated what the call leaves unchanged, such as a key.
        for pair in (left, right), (self._stored(one), self._stored(other)):
            differing = _differing(*pair)
            self.values |= differing
            self._irregular |= differing - _ticked(_shifts(*pair), one, other)
        self._counts |= _differing(_without_values(left), _without_values(right))

    def difference(self, one: Sequence[Run], other: Sequence[Run], only: Address | None = None) -> Difference:
        """Compare the first runs of two plans. The further runs are controls.

        With `only`, the tables are reduced to the items of that request.
        """
        old_times = refreshed_times(one[0], other[0]) | refreshed_times(other[0], one[0])
        items = None if only is None else _changed_items_of(only, (*one, *other))
        left, right = (_replaced(self.facts(runs[0], items), old_times) for runs in (one, other))
        # A path differs in structure if it has another number of values, and otherwise at most in value.
        in_structure = _differing(_without_values(left), _without_values(right)) - self._counts
        in_value = _differing(left, right) - in_structure - self._counts
        shifted = _shifts(left, right)
        in_value -= (self.values - self._irregular) & _ticked(shifted, one[0], other[0])
        random = in_value & self._irregular
        stored = self._replaced_values(one[0], other[0], random)
        # A random text may still have steady words, such as a message that contains an ID.
        if random:
            words = [[_words(self.facts(run, items), random) for run in runs] for runs in (one, other)]
            in_value = (in_value - random) | {
                path
                for path, word in _steadily_differing(*words)
                if not any(word in each for each in stored.get(path, ()))
            }
        redrawn = stored.keys() - shifted.keys()
        tables, results, messages = (
            {path for path in in_structure | in_value if path[0] == part}
            for part in ("tables", "results", "messages")
        )
        # A time changes a value, but never the structure. So it can explain the results or the messages only if
        # they differ in nothing but values.
        told_differs_only_in_values = any(paths and paths <= in_value for paths in (results, messages))
        may_be_time = told_differs_only_in_values or bool(tables & in_value)
        shifted = {path: seconds for path, seconds in shifted.items() if path in in_value}
        return Difference(tables, results, messages, may_be_time, shifted, redrawn)

    def facts(self, run: Run, only: Container[ItemId] | None = None) -> Facts:
        """Return the facts of an outcome. Those that the tables have lost have a negative count."""
        facts: Facts = Counter()
        for id_, (before, after) in run.changes.items():
            if only is None or id_ in only:
                path = "tables", run.labels.get(id_.table.name, id_.table.name)
                facts.update(self.facts_in(path, untyped(after.item or {})))
                facts.subtract(self.facts_in(path, untyped(before.item or {})))
        for result in run.results.values():
            facts.update(self.facts_in(("results",), result.tree()))
            facts.update(self.facts_in(("messages",), list(result.messages)))
        return facts

    def facts_in(self, path: Path, plain: Any) -> Iterator[tuple[Path, Any]]:
        """Yield the facts of a plain value. The elements of a list share its path, and random keys become `_ANY_KEY`."""
        if isinstance(plain, dict):
            steady = self._steady_keys.get(path, plain)
            for name, each in plain.items():
                yield from self.facts_in((*path, name if name in steady else _ANY_KEY), each)
        elif isinstance(plain, list):
            for each in plain:
                yield from self.facts_in(path, each)
        else:
            yield path, plain

    def _replaced_values(self, one: Run, other: Run, paths: set[Path]) -> dict[Path, set[str]]:
        """Return the random values that only one run removes from the tables, by those of `paths` that show them."""
        if not paths:
            return {}
        left, right = self.facts(one), self.facts(other)
        # The unary minus leaves the lost facts.
        lost = {str(value) for path, value in (-left).keys() ^ (-right).keys() if path in self._irregular} - {
            ""
        }
        found: dict[Path, set[str]] = {}
        for path, text in {(path, str(value)) for path, value in (*left, *right)}:
            # A message may contain the value, and a stored document may contain what the call returns.
            if path in paths and text and (shown := {each for each in lost if each in text or text in each}):
                found.setdefault(path, set()).update(shown)
        return found

    def _stored(self, run: Run) -> Facts:
        """Return the facts of the written items as they are after the run, including their unchanged attributes."""
        facts: Facts = Counter()
        # `run.changes` would lack an item that is written again within the same second, so all of it would seem random.
        for id_, item in run.last_written.items():
            path = "tables", run.labels.get(id_.table.name, id_.table.name)
            facts.update(self.facts_in(path, untyped(item)))
        return facts

    def _learn_keys(self, one: Run, other: Run) -> bool:
        """Note the outermost map whose keys differ. Return False if there is none."""
        left, right = _keys(self.facts(one)), _keys(self.facts(other))
        for path in sorted(left.keys() & right.keys(), key=len):
            # The keys directly below "tables" or "results" are names of tables or ways to end, which are never random keys.
            if (left[path] ^ right[path]) - {_ANY_KEY} and len(path) > 1:
                self._steady_keys[path] = left[path] & right[path]
                return True
        return False


def _changed_items_of(address: Address, runs: Iterable[Run]) -> set[ItemId]:
    """Return the items of a request that its run changes. A stale range lacks an item, so all runs count together."""
    requests = ((run.find(address), run.changes) for run in runs)
    return {id_ for request, changes in requests if request for id_ in request.items if id_ in changes}


def _keys(facts: Facts) -> dict[Path, set[str]]:
    """Return the keys of the map at each path."""
    found: dict[Path, set[str]] = {}
    for path in {path for path, _ in facts}:
        for depth, name in enumerate(path):
            found.setdefault(path[:depth], set()).add(name)
    return found


def _differing(left: Facts, right: Facts) -> set[Path]:
    """Return the paths of the facts that have different counts."""
    return {fact[0] for fact in left.keys() | right.keys() if left[fact] != right[fact]}


def _replaced(facts: Facts, values: Mapping[object, object]) -> Facts:
    found: Facts = Counter()
    for (path, value), count in facts.items():
        found[path, values.get(value, value)] += count
    return found


def _shifts(left: Facts, right: Facts) -> dict[Path, list[Decimal]]:
    """Return the paths that differ only in times, with the seconds by which the left ones are later."""
    sides: dict[Path, tuple[list[object], list[object]]] = {}
    for fact in left.keys() | right.keys():
        if surplus := left[fact] - right[fact]:
            sides.setdefault(fact[0], ([], []))[surplus > 0].extend([fact[1]] * abs(surplus))
    return {
        path: found for path, (of_right, of_left) in sides.items() if (found := shifts(of_right, of_left))
    }


def _ticked(shifted: Mapping[Path, Sequence[Decimal]], *runs: Run) -> set[Path]:
    """Return the paths whose times differ by whole seconds, and by no more than may pass between the runs."""
    limit_s = SHIFT_LIMIT_S + max(run.skipped_s for run in runs)
    return {
        path
        for path, seconds in shifted.items()
        if all(each % 1 == 0 and abs(each) < limit_s for each in seconds)
    }


def _without_values(facts: Facts) -> Facts:
    """Blank all values, so that only their number at each path is left. Null, true and false are neither IDs nor times,
    so they stay."""
    found: Facts = Counter()
    for (path, value), count in facts.items():
        found[path, value if isinstance(value, bool | None) else ""] += count
    return found


def _words(facts: Facts, paths: set[Path]) -> Facts:
    """Return the words in the strings at `paths`, as facts."""
    found: Facts = Counter()
    for (path, value), count in facts.items():
        if path in paths and isinstance(value, str):
            for word in ("".join(letters) for is_word, letters in groupby(value, str.isalpha) if is_word):
                if len(word) >= WORD_LENGTH_MIN:
                    found[path, word] += count
    # The unary plus drops the words of lost facts, whose counts are negative.
    return +found


def _steadily_differing(one: Sequence[Facts], other: Sequence[Facts]) -> set[tuple[Path, str]]:
    """Return the words that have one count in all runs of a plan, and another count in all runs of the other."""
    found = set()
    # Only a plan with several runs can show that a word is steady.
    for word in {word for runs in (one, other) if len(runs) > 1 for word in runs[0]}:
        left, right = {each[word] for each in one}, {each[word] for each in other}
        if len(left) == len(right) == 1 and left != right:
            found.add(word)
    return found
