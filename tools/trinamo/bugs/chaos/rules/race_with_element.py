"""Finds a call that writes back a whole set, list or map. The checks are in `races/`, since other races use them too."""

from typing import Final

from trinamo.bugs.chaos.experiments import Rule
from trinamo.bugs.chaos.races.lost_elements import element_checks

RULE: Final = Rule(element_checks)
