"""Groups findings into bugs. A bug needs one fix, however many tests, requests and rules show it.

Findings are one bug if they share one of these causes:

    cause           example
    SameLine        ten callers reach one counter that a retry raises twice
    SameReader      `book` reads once and writes twice, so it has two races
    SameRead        a race and a stale read begin with one request, with the same whole stack
    SameEdit        ten lines write a TTL attribute that the template does not enable
    SameRequest     the adviser sees one hot key in ten tests, and knows no line
"""

from collections import defaultdict
from collections.abc import Sequence
from itertools import dropwhile
from typing import Final

import attrs

from trinamo.bugs.findings.blame import (
    OF_DEPLOYMENT,
    READS,
    REPEATS,
    Blame,
    Places,
    StackLines,
    depth_of,
    family_of,
    own,
    places,
    read_and_write,
    stack_to_fix,
    variant_of,
)
from trinamo.bugs.findings.model import Finding, Location
from trinamo.bugs.findings.yields import yield_of

ENABLE_TTL: Final = "Enable TTL for "
"""Begins the fix for a missing TTL. The rest of that fix must name the attribute and the table."""

_WORST: Final = (
    *OF_DEPLOYMENT,
    "race",
    "index_lag",
    *REPEATS,
    "unprocessed_items",
    "stale_reads",
)
"""The order of confirmed findings. After the deployment come the kinds that leave wrong data in a table."""


@attrs.frozen
class SameLine:
    family: tuple[str, ...]
    line: str
    variant: tuple[str, ...] = ()


@attrs.frozen
class SameReader:
    line: str


@attrs.frozen
class SameRead:
    stack: Places


@attrs.frozen
class SameEdit:
    fix_and_place: tuple[str, ...]


@attrs.frozen
class SameRequest:
    description: str


Cause = SameLine | SameReader | SameRead | SameEdit | SameRequest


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

    def for_file(self) -> Group:
        """Return the bug as a report file shows it. CI may publish that file."""
        findings = (attrs.evolve(each, repeat=each.repeat_in_files) for each in self.findings)
        return attrs.evolve(self, findings=tuple(findings))

    @property
    def stack(self) -> StackLines:
        """The line to fix, followed by its callers."""
        return stack_to_fix(self.first, self.depth)

    @property
    def through(self) -> StackLines:
        """The lines between the request and the line to fix. A handler is beside the line that it guards."""
        return self.first.lines[: self.depth + bool(self.first.catch)]

    @property
    def line(self) -> Location | None:
        return next(iter(self.stack), None)

    @property
    def place(self) -> str:
        return str(self.line or f"table {self.first.table}")

    @property
    def callers(self) -> list[str]:
        """For each path to the line to fix, the nearest line of the code under test that is in another file."""
        found = (_caller_in_other_file(own(each.catch or each.lines), self.place) for each in self.findings)
        return list(dict.fromkeys(filter(None, found)))

    @property
    def level(self) -> str:
        return "confirmed" if self.first.confirmed else "advice"

    @property
    def other_kinds(self) -> list[Finding]:
        """One finding for each further kind."""
        by_kind: dict[str, Finding] = {}
        for each in self.findings:
            # The adviser spells `never_expires` with a hyphen.
            by_kind.setdefault(each.kind.replace("-", "_"), each)
        return list(by_kind.values())[1:]

    @property
    def tests(self) -> list[str]:
        return list(dict.fromkeys(each.test for each in self.findings if each.test))

    @property
    def times(self) -> int:
        """Counts the first finding's rule. If chaos and the adviser have both seen a request, it counts once."""
        first = self.first
        return sum(each.times for each in self.findings if (each.id, each.kind) == (first.id, first.kind))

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


def _caller_in_other_file(stack: StackLines, place: str) -> str | None:
    outer = list(dropwhile(lambda each: str(each) != place, stack))
    return next((str(each) for each in outer if each.path != outer[0].path), None)


def bugs_of(findings: Sequence[Finding], others: Sequence[Finding] = ()) -> list[Group]:
    """Return the bugs, worst first.

    `others` are further findings of the run, which only show which helpers are shared.
    """
    blame = Blame([*findings, *others])
    groups = (Group(tuple(each), blame.depth(each[0])) for each in _connected(findings, blame))
    bugs: list[Group] = []
    by_place: defaultdict[str, list[int]] = defaultdict(list)
    for group in sorted(groups, key=_harm):
        hosts = [index for index in by_place[group.place] if _is_listed_under(group, bugs[index])]
        if hosts:
            host = bugs[hosts[0]]
            bugs[hosts[0]] = attrs.evolve(host, findings=host.findings + group.findings)
        else:
            by_place[group.place].append(len(bugs))
            bugs.append(group)
    return bugs


def _is_listed_under(group: Group, worse: Group) -> bool:
    """Whether advice becomes an "also" of a worse finding at the same line."""
    if group.first.confirmed or group.line is None:
        return False
    is_of_deployment = group.first.kind in OF_DEPLOYMENT
    if is_of_deployment != (worse.first.kind in OF_DEPLOYMENT):  # the two fixes are in different files
        return False
    # A bug shows one finding of each kind, so a second fix for the template would be lost.
    return not is_of_deployment or all(each.kind != group.first.kind for each in worse.findings)


def _connected(findings: Sequence[Finding], blame: Blame) -> list[list[Finding]]:
    """Return the sets of findings that share a cause, by union-find. Each begins with its strongest finding."""
    ordered = sorted(findings, key=_weakness)
    parents = list(range(len(ordered)))

    def root(index: int) -> int:
        while parents[index] != index:
            index = parents[index]
        return index

    first_with: dict[Cause, int] = {}
    for index, finding in enumerate(ordered):
        for cause in _causes(finding, blame):
            stronger, weaker = sorted((root(first_with.setdefault(cause, index)), root(index)))
            if finding.confirmed or not ordered[weaker].confirmed:  # advice never joins two confirmed bugs
                parents[weaker] = stronger
    sets: dict[int, list[Finding]] = {}
    for index, finding in enumerate(ordered):
        sets.setdefault(root(index), []).append(finding)
    return list(sets.values())


def _causes(finding: Finding, blame: Blame) -> list[Cause]:
    if not finding.lines:
        return [SameRequest(finding.place)]
    if finding.kind == "table_mismatch" and finding.fix.startswith(ENABLE_TTL):
        return [SameEdit(variant_of(finding))]
    [line, *_] = stack_to_fix(finding, blame.depth(finding))
    same_line = SameLine(family_of(finding.kind), str(line), variant_of(finding))
    read = read_and_write(finding)[0] if finding.kind in READS else ()
    if not read:
        return [same_line]
    same_read = SameRead(places(read))
    if not blame.is_read_of_step(read):
        return [same_line, same_read, SameReader(str(read[blame.reader(finding)]))]
    # Several pipelines may begin with one step that reads. Its line must not join their races.
    is_at_read = places(own(finding.lines)) == same_read.stack
    return [same_read] if is_at_read else [same_line, same_read]


def _weakness(finding: Finding) -> tuple[bool, bool, bool, int]:
    return (
        not finding.confirmed,
        not finding.lacks_trigger,
        bool(finding.rule),
        family_of(finding.kind).index(finding.kind) if finding.kind in READS + REPEATS else 0,
    )


def _harm(group: Group) -> tuple[object, ...]:
    """Confirmed bugs come first, then advice by how often its rule is right, and last waste.

    Findings without a line keep the adviser's order.
    """
    first, line = group.first, group.line
    rank = _WORST.index(first.kind) if first.kind in _WORST else len(_WORST)
    where = (first.kind, line.path, line.line, variant_of(first)) if line else ()
    if first.confirmed:
        return False, rank, bool(first.cost), not line, where
    return True, bool(first.cost), -yield_of(first), rank, not line, where
