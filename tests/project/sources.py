"""The product's source files, for the tests that compare them with the manual."""

from functools import cache
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


@cache
def sources() -> dict[Path, str]:
    patterns = "*/trinamo/**/*.py", "*/trinamo/**/*.js", "client/javascript/src/**/*.*ts", "tools/image/*"
    return {path: path.read_text() for pattern in patterns for path in sorted(ROOT.glob(pattern))}
