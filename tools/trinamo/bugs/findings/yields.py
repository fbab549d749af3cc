"""How often the advice of each rule was a real bug, in public projects that the rules were not tuned on.

The grades are model-labelled. They cover fifteen projects with version 0.5, twelve with 0.16 or 0.17, and four with 0.18.
Advice that was latent, tolerated, harmless or false counts as not real.

Advice with a `cost` comes last.
"""

from typing import Final, NamedTuple

from trinamo.bugs.findings.model import Finding


class Grades(NamedTuple):
    real: int
    total: int


MEASURED: Final = {
    "index_lag": Grades(3, 3),
    "transaction_conflict": Grades(1, 1),
    "lost_answer": Grades(8, 14),
    "invalid_request": Grades(1, 2),
    "missing_permission": Grades(1, 2),
    "read-then-write": Grades(1, 2),
    "table_mismatch": Grades(2, 6),
    "empty_pages": Grades(3, 12),
    "overwritten_item": Grades(1, 4),
    "swallowed_error": Grades(3, 15),
    "half_done": Grades(2, 7),
    "growing_item": Grades(1, 11),
    "race": Grades(3, 31),
    "expired_item": Grades(0, 4),
    "rejected_request": Grades(0, 6),
    "stale_reads": Grades(0, 10),
    "short_pages": Grades(0, 32),
}
"""By the ID of the adviser's rule, or else by kind."""

_AVERAGE: Final = sum(each.real for each in MEASURED.values()) / sum(each.total for each in MEASURED.values())
_PRIOR_WEIGHT: Final = 2  # so that one grade does not decide, and a rule without grades is average
_RARE: Final = 1 / 8


def yield_of(finding: Finding) -> float:
    """Estimate the share of real bugs in the advice of a finding's rule."""
    # Most grades are those of weaker evidence, since version 0.5 confirmed a finding that lacked only its trigger.
    return max(_share(finding), _AVERAGE) if finding.lacks_trigger else _share(finding)


def is_of_a_rare_kind(finding: Finding) -> bool:
    """Whether the advice of a finding's rule has rarely been a real bug."""
    return _share(finding) < _RARE


def _share(finding: Finding) -> float:
    real, total = MEASURED.get(finding.id) or MEASURED.get(finding.kind) or Grades(0, 0)
    return (real + _PRIOR_WEIGHT * _AVERAGE) / (total + _PRIOR_WEIGHT)
