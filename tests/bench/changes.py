"""The mark of tests that start many processes to check a benchmark."""

import pytest

from last_release import is_unchanged

_BENCH = "tools/trinamo/selfcheck/bench"

soak_unless_changed = pytest.mark.soak if is_unchanged(_BENCH) else pytest.mark.slow
soak_unless_figures_changed = pytest.mark.soak if is_unchanged(_BENCH, "tools/figures") else pytest.mark.slow
