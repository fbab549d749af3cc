"""Groups findings into bugs. A bug needs one fix, however many tests, requests and rules show it."""

from collections.abc import Hashable, Iterator, Sequence
from typing import Final

import attrs

from trinamo.findings.blame import READS, Blame, depth_of, family_of, places, read_and_write
from trinamo.findings.model import Finding, Location

_OF_DEPLOYMENT: Final = ("table_mismatch", "missing_permission")
"""The kinds whose fix is in a template. They can make every call fail."""
_WORST: Final = (
    *_OF_DEPLOYMENT,
    "race",
    "index_lag",
    "lost_answer",
    "unprocessed_items",
    "duplicate_records",
    "stale_reads",
)
"""After those come the kinds that leave wrong data in a table."""


@attrs.frozen
class Group:
    """The findings of one bug. The first is the one to show, and the fix belongs at `depth` in its lines."""

    findings: tuple[Finding, ...]
    depth: int = attrs.field()

    @depth.default
    def _depth_of_first(self) -> int:
        return depth_of(self.first)

    @property
    def first(self) -> Finding:
        return self.findings[0]

    @property
    def line(self) -> Location | None:
        return self.first.lines[self.depth] if self.first.lines else None

    @property
    def place(self) -> str:
        return str(self.line or f"table {self.first.table}")

    @property
    def level(self) -> str:
        return "confirmed" if self.first.confirmed else "advice"

    @property
    def other_kinds(self) -> list[Finding]:
        """One finding for each further kind."""
        by_kind: dict[str, Finding] = {}
        for each in self.findings:
            by_kind.setdefault(each.kind, each)
        return list(by_kind.values())[1:]

    @property
    def tests(self) -> list[str]:
        return list(dict.fromkeys(each.test for each in self.findings if each.test))

    @property
    def times(self) -> int:
        return sum(each.times for each in self.findings if each.id == self.first.id)

    @property
    def locations(self) -> list[Location]:
        """Every line that is involved, beginning with the line to fix."""
        found: dict[str, Location] = {}
        for each in self.findings:
            of_steps = (step.location for step in each.steps)
            for location in (self.line, *each.lines, *each.origin, *each.related, *of_steps):
                if location is not None:
                    found.setdefault(str(location), location)
        return list(found.values())


def bugs_of(findings: Sequence[Finding], others: Sequence[Finding] = ()) -> list[Group]:
    """Return the bugs, worst first. Advice is listed under a worse finding at the same line, unless only one is about a template.

    `others` are further findings of the run, which only show which helpers are shared.
    """
    blame = Blame([*findings, *others])
    bugs: list[Group] = []
    by_place: dict[tuple[str, bool], int] = {}
    groups = (Group(tuple(each), blame.depth(each[0])) for each in _connected(findings, blame))
    for group in sorted(groups, key=_harm):
        index = by_place.setdefault((group.place, group.first.kind in _OF_DEPLOYMENT), len(bugs))
        if index == len(bugs) or group.first.confirmed or group.line is None:
            bugs.append(group)
        else:
            bugs[index] = attrs.evolve(bugs[index], findings=bugs[index].findings + group.findings)
    return bugs


def _connected(findings: Sequence[Finding], blame: Blame) -> list[list[Finding]]:
    """Return the sets of findings that share a cause, by union-find. Each begins with its strongest finding."""
    ordered = sorted(findings, key=_weakness)
    parents = list(range(len(ordered)))

    def root(index: int) -> int:
        while parents[index] != index:
            index = parents[index]
        return index

    first_with: dict[Hashable, int] = {}
    for index, finding in enumerate(ordered):
        for cause in _causes(finding, blame):
            stronger, weaker = sorted((root(first_with.setdefault(cause, index)), root(index)))
            if finding.confirmed or not ordered[weaker].confirmed:  # advice never joins two confirmed bugs
                parents[weaker] = stronger
    sets: dict[int, list[Finding]] = {}
    for index, finding in enumerate(ordered):
        sets.setdefault(root(index), []).append(finding)
    return list(sets.values())


def _causes(finding: Finding, blame: Blame) -> Iterator[Hashable]:
    if not finding.lines:
        yield finding.place
        return
    yield family_of(finding.kind), str(finding.lines[blame.depth(finding)])
    if finding.kind in READS and (read := read_and_write(finding)[0]):
        yield READS, str(read[blame.reader(finding)])
        yield places(read)


def _weakness(finding: Finding) -> tuple[bool, bool, int]:
    return (
        not finding.confirmed,
        bool(finding.rule),
        READS.index(finding.kind) if finding.kind in READS else 0,
    )


def _harm(group: Group) -> tuple[object, ...]:
    """Findings without a line keep the adviser's order, in which wrong results come before waste."""
    first, line = group.first, group.line
    rank = _WORST.index(first.kind) if first.kind in _WORST else len(_WORST)
    where = (first.kind, line.path, line.line) if line else ()
    return not first.confirmed, rank, bool(first.cost), not line, where
