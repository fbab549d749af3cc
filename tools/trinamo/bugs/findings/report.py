"""The findings of a run, without those of test code, and with those of a baseline set aside."""

from collections.abc import Callable

import attrs

from trinamo.bugs.findings.baseline import Baseline, KnownFinding
from trinamo.bugs.findings.bugs import Group, bugs_of
from trinamo.bugs.findings.model import Finding
from trinamo.bugs.findings.paths import Roots


class Report:
    """`with_catch` adds the handler that hides an error to a finding. It returns None if a comment there accepts it.

    `without_secrets` hides secrets in a text. All formats get their findings from here, so none can show one.
    """

    def __init__(
        self,
        baseline: Baseline | None = None,
        roots: Roots = Roots(),
        with_catch: Callable[[Finding], Finding | None] = lambda finding: finding,
        without_secrets: Callable[[str], str] = lambda text: text,
    ) -> None:
        self.without_secrets = without_secrets
        self.roots = roots
        self._with_catch = with_catch
        self._baseline = baseline or Baseline()
        self._new: list[Finding] = []
        self._known: list[Finding] = []

    def add(self, found: Finding) -> bool:
        """Return whether this is the first confirmed finding of a bug that the baseline does not have."""
        if (finding := self._reported(found)) is None:
            return False
        if finding in self._baseline:
            self._known.append(finding)
            return False
        self._new.append(finding)
        if not finding.confirmed:
            return False
        bugs = bugs_of([each for each in self._new if each.confirmed], self._known)
        return any(bug.findings == (finding,) for bug in bugs)

    def _reported(self, finding: Finding) -> Finding | None:
        if finding.lines and finding.lines[0].in_test:
            return None
        evidence, fix = map(self.roots.in_text, (finding.evidence, finding.fix))
        return self._with_catch(
            attrs.evolve(finding.with_paths(self.roots.in_project), evidence=evidence, fix=fix)
        )

    def _shown(self, bug: Group) -> Group:
        """The baseline is matched before this, so that it does not depend on the secrets of a machine."""
        return attrs.evolve(
            bug, findings=tuple(each.with_texts(self.without_secrets) for each in bug.findings)
        )

    def bugs_with(self, findings: list[Finding]) -> list[Group]:
        """Return the new bugs that these added findings belong to."""
        wanted = list(map(self._reported, findings))
        bugs = bugs_of(self._new, self._known)
        return [self._shown(bug) for bug in bugs if any(each in bug.findings for each in wanted)]

    def new(self) -> list[Group]:
        """Return the bugs with findings that the baseline does not have, worst first."""
        return list(map(self._shown, bugs_of(self._new, self._known)))

    def known(self) -> list[Group]:
        """Return the bugs that the baseline hides."""
        shown = {(bug.place, bug.first.id) for bug in bugs_of(self._new, self._known)}
        bugs = bugs_of(self._known, self._new)
        return [self._shown(bug) for bug in bugs if (bug.place, bug.first.id) not in shown]

    def as_baseline(self) -> Baseline:
        findings = *self._new, *self._known
        return Baseline(
            (KnownFinding.of(each.with_paths(self.roots.in_repository)), each.confirmed) for each in findings
        )
