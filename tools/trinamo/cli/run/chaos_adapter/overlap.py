"""Tells whether tests have overlapped, from the order of their requests in two undisturbed executions.

Tests without a sandbox or a name share one trace, whose calls are guessed from that order. A serial suite may differ
between executions too: a cache drops requests, and a runner may shuffle whole tests. So overlap needs evidence:

1. A *sequence* is the requests for one item, or for one partition key. Its sites identify it, since keys may be random.
2. Only sequences that both executions have equally often are compared. That leaves out the effects of a cache.
3. Two sequences *cross* if the second begins within the first, and ends after it. Shuffling whole tests keeps each
   test's crossings. Tests that run at the same time cross differently in each execution.

If the tests are known to ask for parallel runs, weaker evidence is enough (`is_suspected`).
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Hashable, Iterable, Sequence
from itertools import combinations
from typing import Final

import attrs
import orjson

from trinamo.bugs.chaos.coverage import Coverage
from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.records.runs import Request, Site
from trinamo.bugs.chaos.site_names import name_of

REMEDY: Final = (
    "give each test the keys of a new sandbox (POST /_trinamo/sandboxes),"
    " or run one test at a time, as with `go test -p 1 -parallel 1`"
)
REASON: Final = "tests overlap, so their requests come in another order in each execution"

_Sequences = dict[tuple[Site, ...], list[tuple[int, ...]]]
"""The positions of each sequence's requests in the trace, by their sites."""


@attrs.define
class Overlap:
    """What the executions have shown of the tests that chaos cannot tell apart."""

    _crossed: set[Site] = attrs.Factory(set)
    """The sites of the sequences that have crossed differently."""
    _reordered: set[Site] = attrs.Factory(set)
    """The sites of a trace whose requests have come in another order. Shuffled tests explain that too."""
    _is_compared: bool = False
    """Whether any test lacks both a sandbox and a name."""
    has_moved_items: bool = False
    """Whether some execution has begun to use the same items in another order. A serial loop over a Go map does that too."""
    _has_moved_sites: bool = False
    """Whether that has also changed the order of the sites that use those items first."""

    def compare_items(self, usual: Sequence[Request], later: Sequence[Request]) -> None:
        """`later` may be a disturbed execution."""
        first, second = _first_uses(usual), _first_uses(later)
        before, after = (
            [item for item in uses if item in first and item in second] for uses in (first, second)
        )
        self._is_compared = True
        self.has_moved_items |= before != after
        self._has_moved_sites |= [first[item] for item in before] != [first[item] for item in after]

    def is_suspected(self, coverage: Coverage) -> bool:
        """Whether the executions have differed in any way that overlap would explain."""
        reasons = set(coverage.unfinished.values())
        has_differed = not reasons.isdisjoint({Reason.DIFFERENT, Reason.UNREACHED, Reason.FLAKY})
        return self._is_compared and bool(
            self._has_moved_sites or self._reordered or self._crossed or has_differed
        )

    def compare(self, usual: Sequence[Request], again: Sequence[Request]) -> None:
        usual_sites, later_sites = ([each.site for each in requests] for requests in (usual, again))
        if usual_sites != later_sites and Counter(usual_sites) == Counter(later_sites):
            self._reordered.update(usual_sites)
        first, second = _sequences_of(usual), _sequences_of(again)
        common = [sites for sites in first if len(first[sites]) == len(second.get(sites, ()))]
        before, after = _crossings(first, common), _crossings(second, common)
        for index in {index for pair, _ in (before - after) + (after - before) for index in pair}:
            self._crossed.update(common[index])

    def unexamined_sites(self, coverage: Coverage) -> list[Site]:
        """Return the sites that overlapping tests have kept chaos from examining."""
        return _unrepeatable(self._crossed, coverage)

    def may_have_hidden_sites(self, coverage: Coverage) -> bool:
        """Whether overlap is a likely cause of an unexamined site or an unfinished check, even if it is not proven."""
        has_unfinished = not {Reason.DIFFERENT, Reason.UNREACHED}.isdisjoint(coverage.unfinished.values())
        return bool(
            _unrepeatable(self._reordered | self._crossed, coverage) or (self._crossed and has_unfinished)
        )


def _first_uses(requests: Sequence[Request]) -> dict[Hashable, Site]:
    """Return the site that uses each item first, in the order of those uses."""
    uses: dict[Hashable, Site] = {}
    for request in requests:
        for item in request.items:
            uses.setdefault(item, request.site)
    return uses


def _unrepeatable(sites: Iterable[Site], coverage: Coverage) -> list[Site]:
    left = (each for each in sites if not coverage.has_examined(each))
    return [
        each for each in left if coverage.skipped.get(name_of(each)) in (Reason.DIFFERENT, Reason.UNREACHED)
    ]


def _sequences_of(requests: Sequence[Request]) -> _Sequences:
    positions: defaultdict[Hashable, list[int]] = defaultdict(list)
    for position, request in enumerate(requests):
        # The partition key is the first attribute of an item's ID.
        partitions = {(each.table, str(next(iter(orjson.loads(each.id).values())))) for each in request.items}
        for keys in request.items, partitions:
            if len(keys) == 1:  # a Scan would tie the items of all tests together
                positions[next(iter(keys))].append(position)
    sequences: _Sequences = {}
    for sequence in set(map(tuple, positions.values())):
        if len(sequence) > 1:
            sequences.setdefault(tuple(requests[each].site for each in sequence), []).append(sequence)
    return sequences


def _crossings(
    sequences: _Sequences, common: Collection[tuple[Site, ...]]
) -> Counter[tuple[tuple[int, int], tuple[bool, ...]]]:
    """Count the crossings by the indexes of both sequences in `common`, and by how their requests alternate."""
    ordered = sorted((each, index) for index, sites in enumerate(common) for each in sequences[sites])
    return Counter(
        ((first_index, second_index), tuple(each in first for each in sorted(first + second)))
        for (first, first_index), (second, second_index) in combinations(ordered, 2)
        if first[0] < second[0] < first[-1] < second[-1]
    )
