"""How often the advice of each rule was a real bug, in public projects that the rules were not tuned on.

The grades are model-labelled. They cover nine Python projects and six JavaScript projects, with version 0.5. Advice that was
latent, harmless or false counts as not real.
"""

from typing import Final, NamedTuple

from trinamo.findings.model import Finding


class Grades(NamedTuple):
    real: int
    total: int


MEASURED: Final = {
    "index_lag": Grades(2, 2),
    "lost_answer": Grades(2, 2),
    "invalid_request": Grades(1, 2),
    "missing_permission": Grades(1, 2),
    "read-then-write": Grades(1, 2),
    "table_mismatch": Grades(2, 6),
    "swallowed_error": Grades(2, 7),
    "empty_pages": Grades(3, 12),
    "expired_item": Grades(0, 1),
    "race": Grades(2, 21),
    "half_done": Grades(0, 4),
    "rejected_request": Grades(0, 4),
    "stale_reads": Grades(0, 9),
    "short_pages": Grades(0, 16),
}
"""By the ID of the adviser's rule, or else by kind."""

_AVERAGE: Final = sum(each.real for each in MEASURED.values()) / sum(each.total for each in MEASURED.values())
_PRIOR_WEIGHT: Final = 2  # so that one grade does not decide, and a rule without grades is average


def yield_of(finding: Finding) -> float:
    """Estimate the share of real bugs in the advice of a finding's rule."""
    real, total = MEASURED.get(finding.id) or MEASURED.get(finding.kind) or Grades(0, 0)
    share = (real + _PRIOR_WEIGHT * _AVERAGE) / (total + _PRIOR_WEIGHT)
    # The grades are those of weaker evidence, since version 0.5 confirmed a finding that lacked only its trigger.
    return max(share, _AVERAGE) if finding.lacks_trigger else share
