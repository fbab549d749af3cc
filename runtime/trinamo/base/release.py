"""The version of this release, and the line for another program of Trinamo that has a different one."""

from typing import Final

RELEASE: Final = "0.20.0"
"""As in `pyproject.toml`. Reading the package's metadata would take 20 ms, and that of a checkout can be outdated."""
UNNAMED: Final = "0.18.0 or earlier"
"""These releases do not say their version."""


def mismatch(other: str, release: str | None, own: str) -> str | None:
    """Return the line for a program `other` whose release differs from that of `own`, this program. Otherwise return None."""
    if release == RELEASE:
        return None
    return f"{other} has Trinamo {release or UNNAMED}, but {own} has {RELEASE}: install the same version for both"
