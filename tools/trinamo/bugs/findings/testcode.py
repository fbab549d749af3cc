"""Which files are test code, in every language. Their requests are never disturbed, and get no findings.

The definition is one regular expression that Python and JavaScript read alike, so `trinamo run` can hand it to adapters.
"""

import re
from collections.abc import Iterable
from typing import Final

import attrs

VARIABLE: Final = "TRINAMO_TEST_CODE"

_HELPERS: Final = "[Tt]est[-_]?([Uu]tils?|[Hh]elpers?)"
_DEFAULTS: Final = (
    rf"(.*/)?([Tt]ests?|__tests__|__mocks__|__fixtures__|{_HELPERS})/.*",
    r"(.*/)?(test_[^/]*|[^/]*_test|conftest|factories|fixtures|testing|tests|testutils)\.py",
    r".*Tests?\.(java|kt|cs)",
    # In Python, a "spec" is not a test.
    r"(?!.*\.py$)(.*/)?[Ss]pecs?/.*",
    rf"(?!.*\.py$)(.*[/._-])?([Tt]est|[Ss]pec|[Ff]ixtures|[Ff]actories|{_HELPERS}|(jest|vitest)\.setup)\.\w+",
    r".*\.(test|spec)[A-Z._-][^/]*\.[cm]?[jt]sx?",
)
_WILDCARDS: Final = {"**/": "(.*/)?", "**": ".*", "*": "[^/]*", "?": "[^/]"}
_TOKEN: Final = re.compile(r"\*\*/?|\[!?(?:\w|0-9|a-z|A-Z)+\]|.", re.DOTALL)


@attrs.frozen
class TestCode:
    """Contains the paths of test code, relative to the project's root. `expression` matches a whole path."""

    __test__ = False  # for pytest

    expression: str = "|".join(_DEFAULTS)

    def __contains__(self, path: str) -> bool:
        return re.fullmatch(self.expression, path.replace("\\", "/")) is not None

    def changed(self, patterns: Iterable[str]) -> TestCode:
        """Add the files that match patterns as in `.gitignore`. `!` removes files, and the last match wins."""
        expression = self.expression
        for pattern in patterns:
            if pattern.startswith("!"):
                expression = f"(?!{_translated(pattern[1:])}$)({expression})"
            else:
                expression = f"{expression}|{_translated(pattern)}"
        return TestCode(expression)


def _translated(pattern: str) -> str:
    pattern = pattern.replace("\\", "/")
    start = "" if "/" in pattern.rstrip("/") or pattern.startswith("./") else "(.*/)?"
    end = "/.*" if pattern.endswith("/") else "(/.*)?"
    return (
        start + "".join(map(_translated_token, _TOKEN.findall(pattern.removeprefix("./").strip("/")))) + end
    )


def _translated_token(token: str) -> str:
    if token in _WILDCARDS:
        return _WILDCARDS[token]
    return re.escape(token) if len(token) == 1 else token.replace("!", "^")
