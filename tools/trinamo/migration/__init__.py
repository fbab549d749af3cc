"""Rewrites a data directory of an earlier format (docs/reference/upgrading.md). Imported only when there is one.

A migration has its own description of both formats, and uses no record or layout of the live code. So it writes the same
bytes whatever becomes of that code, and later migrations can follow it.

It may import `base`, `world`, and the formats and the engine of `lsm`.
"""

from trinamo.migration.directory import migrate

__all__ = ["migrate"]
