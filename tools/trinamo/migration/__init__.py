"""Rewrites a data directory of an earlier format, or for the other engine (docs/reference/upgrading.md). Imported only for that.

A migration has its own description of both formats, and uses no record or layout of the live code. So it writes the same
bytes whatever becomes of that code, and later migrations can follow it.

It may import `base`, `world`, and the formats and the engines of `lsm`.
"""

from trinamo.migration.conversion import convert
from trinamo.migration.directory import migrate, recover

__all__ = ["convert", "migrate", "recover"]
