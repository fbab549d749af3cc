"""Where a report sends its reader. An installation has no manual, so that is a command."""

from pathlib import PurePosixPath
from typing import Final

from trinamo.bugs.findings.model import Finding

_JAVASCRIPT: Final = frozenset({".js", ".mjs", ".cjs", ".jsx", ".ts", ".mts", ".cts", ".tsx"})


def explain_command(finding: Finding, topic: str) -> str:
    """Lines of JavaScript come from the npm package, whose command is not on the PATH."""
    return f"{'npx ' * is_javascript(finding)}trinamo explain {topic}"


def is_javascript(finding: Finding) -> bool:
    return any(PurePosixPath(line.path).suffix in _JAVASCRIPT for line in finding.lines[:1])
