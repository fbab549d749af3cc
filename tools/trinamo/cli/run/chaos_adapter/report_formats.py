"""Recognizes the reports of test runners and coverage tools, by their names and by their first bytes.

A file that is taken for a report may be overwritten. So a name that an application might use, such as `coverage`, is never enough.
"""

import re
import shlex
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Final

HEAD_SIZE: Final = 4_096
"""The bytes that are read from the start of a file, to match them against `_HEADS`."""

# Only tools use these names, so the name alone marks a folder of reports.
REPORT_FOLDERS: Final = frozenset(
    {
        ".nyc_output",
        "allure-results",
        "failsafe-reports",
        "htmlcov",
        "lcov-report",
        "mochawesome-report",
        "playwright-report",
        "surefire-reports",
    }
)
POSSIBLE_FOLDERS: Final = frozenset(
    {".coverage", "coverage", "jacoco", "junit", "lcov", "test-reports", "test-results"}
)
"""These are report folders only if the ordinary execution has written a report into them."""

_SOURCES: Final = re.compile(
    r".*\.([cm]?[jt]sx?|vue|svelte|pyi?|go|java|kts?|scala|groovy|gradle|cs|fs|rb|php|rs|swift|c|cc|cpp|h|hpp|sh|sql"
    r"|tf|md|rst|ya?ml|toml|ini|cfg|env)",
    re.IGNORECASE,
)
_DATABASES: Final = re.compile(r".*\.(db|sqlite3?)(-wal|-shm|-journal)?", re.IGNORECASE)
_NAMES: Final = re.compile(
    r"\.coverage|lcov\.info|.+\.lcov|cover(age)?\.out|coverage-(final|summary)\.json"
    r"|(clover|cobertura(-coverage)?|junit|TEST-.+)\.xml|jacoco.*\.exec"
)
_XML_PROLOG: Final = rb"(\xef\xbb\xbf)?(\s|<\?[^>]*>|<![^>]*>)*"
_HEADS: Final = re.compile(
    b"|".join(
        (
            # JUnit, xUnit, NUnit and TRX; Cobertura and Clover; JaCoCo
            _XML_PROLOG + rb"<(testsuites?|assemblies|test-run|TestRun)[\s>/]",
            _XML_PROLOG + rb"<coverage\s[^>]*\b(line-rate|clover)=",
            rb"<\?xml[^>]*>\s*<!DOCTYPE report PUBLIC \"-//JACOCO|\x01\xc0\xc0|GROUP,PACKAGE,CLASS,INSTRUCTION_",
            # lcov, TAP, and Go's cover profile and test events
            rb"(TN:[^\n]*\n)?SF:[^\n]+\n(FN|DA|LF)|TAP version \d|mode: (set|count|atomic)\r?\n",
            rb"\{\"Time\":\"[^\"]+\",\"Action\":",
            # coverage.py's data and JSON; Istanbul's JSON and text; the results of Jest and Vitest
            rb"SQLite format 3\x00.*coverage_schema|\{\s*\"meta\": \{[^}]*\"branch_coverage\"",
            rb"\{.*\"statementMap\":|\{\s*\"total\":\s*\{\s*\"lines\":|[-|]+\nFile +\| % Stmts",
            rb"\{\s*\"num(Failed|Total)TestSuites\":",
            # the pages of Istanbul, coverage.py, pytest-html, JaCoCo and Gradle
            rb"\s*<[!?].*(<title>(Code coverage report for|Test results - )|coverage_html\w*\.js|jacoco-resources/)",
            rb"\s*<!DOCTYPE html>.*<title id=\"head-title\">",
        )
    ),
    re.DOTALL,
)
_OPTIONS: Final = re.compile(
    r"--?(junit-?xml|junitfile|jsonfile|json-report-file|report-log|html|cov-report|alluredir|(test\.)?coverprofile"
    r"|outputFile(\.\w+)?|coverageDirectory|coverage\.reportsDirectory|reports?-dir|test-reporter-destination)"
)
_COV_REPORT_KIND: Final = re.compile(r"^(annotate|html|json|lcov|markdown(-append)?|xml):")
_OPTION_VARIABLES: Final = ("PYTEST_ADDOPTS", "GOFLAGS")
_PATH_VARIABLES: Final = ("JEST_JUNIT_OUTPUT_FILE", "JEST_JUNIT_OUTPUT_DIR", "MOCHA_FILE")


def is_source(path: Path) -> bool:
    """Whether a file may be code or configuration. HTML reports have some such files, which never change."""
    return bool(_SOURCES.fullmatch(path.name))


def is_database(path: Path) -> bool:
    return bool(_DATABASES.fullmatch(path.name))


def is_report(path: Path) -> bool:
    """Whether a file is a report wherever it is."""
    if is_source(path):
        return False
    if _NAMES.fullmatch(path.name):
        return True
    try:
        with path.open("rb") as file:
            return bool(_HEADS.match(file.read(HEAD_SIZE)))
    except OSError:  # it could not be saved either
        return False


def named_reports(arguments: Iterable[str], environment: dict[str, str]) -> Iterator[str]:
    """Yield the files and folders that a command's options name as reports, also within a script for a shell."""
    texts = [*arguments, *(environment.get(name, "") for name in _OPTION_VARIABLES)]
    # Search the arguments as they are, and then the words inside each one, as in `sh -c "pytest --junitxml=out.xml"`.
    for words in (texts, *map(_words_of, texts)):
        for word, following in zip(words, [*words[1:], ""], strict=False):
            option, has_value, value = word.partition("=")
            if _OPTIONS.fullmatch(option):
                yield _COV_REPORT_KIND.sub("", value if has_value else following)
    yield from (environment[name] for name in _PATH_VARIABLES if name in environment)


def _words_of(text: str) -> list[str]:
    try:
        return [word.rstrip(";") for word in shlex.split(text)]
    except ValueError:  # it is no script
        return []
