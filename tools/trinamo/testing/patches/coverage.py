"""Gives access to what coverage.py has measured, so that a forked child can pass it to its parent."""

import sys
from typing import Any


def measured_lines() -> dict[str, set[Any]] | None:
    """Return the live set of lines or branches for each file, or None if this version of coverage.py has no such sets."""
    kind = getattr(sys.modules.get("coverage"), "Coverage", None)
    if kind is None or (running := kind.current()) is None:
        return {}
    files = getattr(getattr(running, "_collector", None), "data", None)
    is_known = isinstance(files, dict) and all(type(each) is set for each in list(files.values()))
    return files if is_known else None
