"""Since which release a finding is confirmed, and how earlier releases have said that.

A baseline's advice hides a confirmed finding only if the baseline is older than that release.

The finding's `confirmed_since` is compared with the baseline's `written_by`. Baselines up to 0.17 have three keys in its
place, which are still written.
"""

from typing import Final

LATEST: Final = "0.18"
"""The last release that confirms a finding for which its predecessor gave advice. New baselines name it."""

OLD_KEYS: Final = {"strict_levels": "0.7", "strict_races": "0.15", "strict_advice": "0.16"}
"""The last release whose baselines lack each key. Releases up to 0.17 read only these keys."""

OLD_FIELDS: Final = {"was_advice": "0.8", "is_new_race": "0.16", "is_newly_confirmed": "0.17"}
"""The flags that a finding had up to 0.17, in place of `confirmed_since`."""


def order_of(release: str) -> tuple[int, ...]:
    """Return a key that sorts releases. The empty text comes first."""
    return tuple(map(int, release.split("."))) if release else ()
