"""Groups findings by their line of code, so that a bug is reported once however many tests reach it."""

from collections.abc import Iterable

import attrs

from trinamo.findings.baseline import Baseline, Identity
from trinamo.findings.model import Finding, Location


@attrs.frozen
class Group:
    """The findings of one line. Confirmed ones come first, and the first one is shown in full."""

    findings: tuple[Finding, ...]

    @property
    def first(self) -> Finding:
        return self.findings[0]

    @property
    def other_kinds(self) -> list[Finding]:
        """One finding for each further kind."""
        by_kind: dict[str, Finding] = {}
        for each in self.findings:
            by_kind.setdefault(each.id, each)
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
            for location in (*each.lines, *each.related, *(step.location for step in each.steps)):
                if location is not None:
                    found.setdefault(str(location), location)
        return list(found.values())


class Report:
    """The findings of a run."""

    def __init__(self, baseline: Baseline | None = None) -> None:
        self._baseline = baseline or Baseline()
        self._new: dict[str, list[Finding]] = {}
        self._known: dict[str, list[Finding]] = {}

    def add(self, finding: Finding) -> bool:
        """Return whether this is the first confirmed finding of its line that the baseline does not have."""
        if finding.lines and finding.lines[0].in_test:
            return False
        is_known = finding in self._baseline
        others = (self._known if is_known else self._new).setdefault(finding.place, [])
        is_first = finding.confirmed and not is_known and not any(each.confirmed for each in others)
        others.append(finding)
        return is_first

    def new(self) -> list[Group]:
        """Return the lines with findings that the baseline does not have, confirmed ones first."""
        groups: list[Group] = []
        for group in _groups(self._new.values()):
            cause = next((index for index, each in enumerate(groups) if _explains(each, group)), None)
            if cause is None:
                groups.append(group)
            else:
                groups[cause] = Group(groups[cause].findings + group.findings)
        return groups

    def known(self) -> list[Group]:
        """Return the lines whose findings are all in the baseline."""
        return _groups(each for place, each in self._known.items() if place not in self._new)

    def as_baseline(self) -> Baseline:
        lines = *self._new.values(), *self._known.values()
        return Baseline(Identity.of(finding) for line in lines for finding in line)


def _explains(bug: Group, advice: Group) -> bool:
    """Whether advice is about the same read and write as a confirmed finding, and only blames the other one of them."""
    return (
        bug.first.confirmed
        and not advice.first.confirmed
        and bool(bug.first.lines and advice.first.lines)
        and all(bug.first.lines[0] in each.related for each in advice.findings)
        and advice.first.lines[0] in bug.locations
    )


def _groups(lines: Iterable[list[Finding]]) -> list[Group]:
    groups = [Group(tuple(sorted(line, key=lambda each: not each.confirmed))) for line in lines]
    return sorted(groups, key=_order)


def _order(group: Group) -> tuple[bool, bool, str, int]:
    """Findings without a line keep the adviser's order, in which wrong results come before waste."""
    first = group.first
    path, line = (first.lines[0].path, first.lines[0].line) if first.lines else ("", 0)
    return not first.confirmed, not first.lines, path, line
