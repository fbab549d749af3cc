"""Chooses the line of a stack at which the fix belongs. It never changes a verdict.

A stack begins with the line that sends the request. A *depth* is an index into it.
"""

import re
from collections import defaultdict
from collections.abc import Sequence
from itertools import takewhile
from typing import Final, NamedTuple

from trinamo.findings.model import Finding, Location

Stack = tuple[Location, ...]

READS: Final = ("index_lag", "race", "stale_reads", "replica_lag")
"""The ways in which a read is out of date when the code acts on it. An earlier kind has the more complete fix."""
PAGES: Final = ("short_pages", "empty_pages")

_OF_RESPONSES: Final = (*PAGES, "unprocessed_items", "unprocessed_keys")
_RETURNS_RESPONSE: Final = re.compile(
    r"(?!.*[=-]>)return (await )?([\w.#]|\(\))+\((new \w+\([^()]*\)|[^()]*)\);?"
)


class Fork(NamedTuple):
    """The depths of the innermost function that leads to both a read and a write."""

    read: int
    write: int


def family_of(kind: str) -> tuple[str, ...]:
    """Return the kinds that one bug can show itself as."""
    return next((each for each in (READS, PAGES) if kind in each), (kind,))


def read_and_write(finding: Finding) -> tuple[Stack, Stack]:
    """Return the two stacks of a finding of `READS`. One may be unknown, and so empty."""
    if _blames_read(finding):
        return own(finding.lines), _related_stack(finding)
    return own(finding.origin) or _related_stack(finding), own(finding.lines)


def _related_stack(finding: Finding) -> Stack:
    """The adviser relates one whole stack. Chaos lists the lines of several requests, without their shared callers."""
    lines, related = own(finding.lines), own(finding.related)
    if finding.rule:
        return related
    for depth, line in enumerate(lines):
        for index, other in enumerate(related):
            if (line.path, line.function) == (other.path, other.function) and line.line != other.line:
                return (*related[: index + 1], *lines[depth + 1 :])
    return ()


def request_form(finding: Finding) -> str:
    """Return the part of a request that tells the callers of a wrapper apart. It is empty if the request is unknown."""
    updates = finding.updates if finding.kind == "lost_answer" else ()
    return " ".join([*finding.request.split()[:1], *updates])


def passing_helpers(finding: Finding) -> int:
    """Return how many of the innermost lines are known to pass on what the finding's code drops."""
    return finding.helpers if finding.kind in _OF_RESPONSES else 0


def own(stack: Stack) -> Stack:
    """Return the part in the code under test."""
    return tuple(takewhile(lambda each: not each.in_test, stack))


def places(stack: Stack) -> tuple[str, ...]:
    return tuple(map(str, stack))


def fork_of(read: Stack, write: Stack) -> Fork | None:
    forks = (Fork(one, other) for other in range(len(write)) for one in range(len(read)))
    return next((each for each in forks if _is_one_call(read[each.read :], write[each.write :])), None)


def depth_of(finding: Finding) -> int:
    """Return the depth that follows from this finding alone, so it is the same in every run."""
    if (finding.kind in READS or finding.origin) and (fork := fork_of(*read_and_write(finding))):
        return fork.read if _blames_read(finding) else fork.write
    if finding.kind in _OF_RESPONSES:  # a helper that returns the whole response drops nothing
        helpers = takewhile(lambda each: _RETURNS_RESPONSE.fullmatch(each.code), own(finding.lines)[:-1])
        return len(list(helpers))
    return 0


class Blame:
    """Knows from all findings of a run which helpers are shared."""

    def __init__(self, findings: Sequence[Finding]) -> None:
        # Each is keyed by the innermost lines of stacks.
        self._operations: defaultdict[tuple[str, ...], set[str]] = defaultdict(set)
        self._updates: defaultdict[tuple[str, ...], set[str]] = defaultdict(set)
        self._readers: defaultdict[tuple[str, ...], set[str]] = defaultdict(set)
        self._forks: set[tuple[str, ...]] = set()
        for finding in findings:
            self._learn(finding)

    def _learn(self, finding: Finding) -> None:
        for inner in _inner_parts(own(finding.lines)):
            self._operations[inner].update(finding.request.split()[:1])
            if finding.kind == "lost_answer":
                self._updates[inner].update(finding.updates)
        if finding.kind in READS:
            read, write = read_and_write(finding)
            if fork := fork_of(read, write):
                for inner in {*_inner_parts(read[: fork.read])} & {*_inner_parts(write)}:
                    self._operations[inner].update(("a read", "a write"))
                read = read[: fork.read + 1]
                self._forks.add(places(read))
            for inner in _inner_parts(read):
                self._readers[inner[:-1]].add(inner[-1])

    def depth(self, finding: Finding) -> int:
        """Return the depth of the line to fix in `finding.lines`."""
        if finding.kind not in READS:
            return max(depth_of(finding), passing_helpers(finding), self._above_wrappers(finding))
        if not _blames_read(finding):
            return depth_of(finding)
        depth = self.reader(finding)
        is_shared = any(len(self._readers[each]) > 1 for each in _inner_parts(finding.lines[:depth]))
        # ConsistentRead belongs on the request, unless other callers use that too.
        return self._above_wrappers(finding) if finding.kind == "stale_reads" and not is_shared else depth

    def reader(self, finding: Finding) -> int:
        """Return the depth, in the stack of a finding's read, of the function that acts on the read."""
        read, write = read_and_write(finding)
        if fork := fork_of(read, write):
            return fork.read
        parts = _inner_parts(read)
        known = [depth for depth, each in enumerate(parts) if each in self._forks]
        above_shared = [len(each) for each in parts[:-1] if len(self._readers[each]) > 1]
        return (known or above_shared or [0])[0]

    def _above_wrappers(self, finding: Finding) -> int:
        """A line that sends different requests only passes on what its callers have written."""

        def is_wrapper(inner: tuple[str, ...]) -> bool:
            has_many_updates = finding.kind == "lost_answer" and len(self._updates[inner]) > 1
            return has_many_updates or len(self._operations[inner]) > 1

        parts = _inner_parts(own(finding.lines))
        return next((depth for depth, each in enumerate(parts) if not is_wrapper(each)), 0)


def _blames_read(finding: Finding) -> bool:
    if finding.origin:
        return places(own(finding.origin)) == places(own(finding.lines))
    return finding.kind != "race"


def _inner_parts(stack: Stack) -> list[tuple[str, ...]]:
    whole = places(stack)
    return [whole[: depth + 1] for depth in range(len(whole))]


def _is_one_call(one: Stack, other: Stack) -> bool:
    """Whether two stacks begin in the same call of a function, and not in two calls of a wrapper."""
    if (one[0].path, one[0].function) != (other[0].path, other[0].function):
        return False
    is_same_line = one[0].line == other[0].line
    callers, others = set(places(one[1:])), set(places(other[1:]))
    if is_same_line or not one[0].function:
        return callers == others
    # Outside Python, the callers on a stack change with an await.
    return callers <= others or others <= callers or not one[0].path.endswith(".py")
