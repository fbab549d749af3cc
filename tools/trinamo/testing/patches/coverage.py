"""Gives access to what coverage.py has measured, so that a forked child can pass it to its parent."""

import sys
from typing import Any


def measured_lines() -> dict[str, set[Any]] | None:
    """Return the live set of lines or branches for each file.

    The result is empty if coverage.py is not running, and None if its version has no such sets.
    """
    coverage_class = getattr(sys.modules.get("coverage"), "Coverage", None)
    if coverage_class is None or (running := coverage_class.current()) is None:
        return {}
    # The tracers of coverage.py add to the sets in this dictionary while the code runs.
    files = getattr(getattr(running, "_collector", None), "data", None)
    has_known_layout = isinstance(files, dict) and all(type(each) is set for each in list(files.values()))
    return files if has_known_layout else None
