"""The plugins that a measured run of pytest loads: those of a user who has installed only pytest and the measured system.

pytest finds them as usual. Other installed plugins are disabled for every system, because they add time that is not the
system's. Some also import Trio, which would hide a part of Trinamo's cost.
"""

from importlib.metadata import entry_points
from typing import Final

INSTALLED_WITH_TRINAMO: Final = frozenset({"trinamo", "anyio"})


def plugin_flags(*, with_trinamo: bool) -> list[str]:
    """Return the flags of pytest that disable all plugins which the user would not have."""
    installed = entry_points(group="pytest11").names
    disabled = installed - INSTALLED_WITH_TRINAMO if with_trinamo else installed
    return [flag for name in sorted(disabled) for flag in ("-p", f"no:{name}")]
