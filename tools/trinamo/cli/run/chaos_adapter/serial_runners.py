"""Tells whether a command runs several tests at a time.

The threads of one test send their requests as overlapping tests do. So only the runner's settings can tell the two apart.
The `arguments` include the flags that `runner_flags` adds.
"""

import re
from collections.abc import Sequence
from pathlib import Path, PureWindowsPath
from typing import Final

from trinamo.cli.run.chaos_adapter.go_packages import sources_under_test

_JAVA_RUNNERS: Final = frozenset({"mvn", "mvnw", "gradle", "gradlew"})
_JAVA_FILES: Final = "pom.xml", "*.gradle", "*.gradle.kts", "junit-platform.properties", "testng.xml"
_JAVA_COMMENT: Final = re.compile(r"<!--.*?-->|(^|\s)(/\*.*?\*/|(//|#)[^\n]*)", re.DOTALL)
_JAVA_SETTINGS: Final = (
    r"(?:^|\s)(?:-T|--threads)[\s=]*(\d\S*)",  # Maven's modules
    r"parallel\W{1,6}(all|both|classes|instances|methods|suites|tests|none)",  # Surefire and TestNG
    r'<suite [^>]*parallel="(true)"',  # older TestNG
    r"parallel\.enabled\W{1,6}(true|false)",  # JUnit 5
    r"forkCount\W{1,3}(\d[\d.C]*)",
)
"""Each pattern captures the value of a setting that can run tests at the same time."""
_GRADLE_WORKERS: Final = (
    r"(?:^|\s)--((?:no-)?parallel)(?!\S)",
    r"(?:^|\s)--((?:no-)?configuration-cache)(?!\S)",  # it runs tasks in parallel too
    r"maxParallelForks[\s=]+([\w.(]+)",
)
"""The same for the settings that `--max-workers=1` overrides."""
_MAVEN_PROFILE: Final = re.compile(r"<profile>.*?</profile>", re.DOTALL)
_MAVEN_ID: Final = re.compile(r"<id>\s*(.*?)\s*</id>")
_SERIAL_VALUES: Final = frozenset({"0", "1", "false", "none", "no-parallel", "no-configuration-cache"})


def may_be_parallel(arguments: Sequence[str], project: Path) -> bool:
    """Whether a known runner's settings let tests overlap. The threads of another command may all belong to one test."""
    runner = PureWindowsPath(arguments[0]).stem
    if runner == "go":
        return not _is_serial_go(arguments, project)
    return runner in _JAVA_RUNNERS and _is_parallel_java(" ".join(arguments[1:]), project)


def has_parallel_tests(arguments: Sequence[str], project: Path) -> bool:
    """Whether a Go package that uses DynamoDB has tests that ask to run in parallel, and the command lets them."""
    if PureWindowsPath(arguments[0]).stem != "go" or "parallel" in _limits_of(arguments):
        return False
    return any(map(_has_two_parallel_tests, sources_under_test(arguments, project)))


def _has_two_parallel_tests(source: str) -> bool:
    """One parallel test overlaps with no other, unless it is a subtest that a loop may run many times."""
    return source.count(".Parallel(") >= (1 if "t.Run(" in source else 2)


def _limits_of(arguments: Sequence[str]) -> set[str]:
    """Return the flags whose last value is 1. `-cpu` is no limit, because Go fixes the default of `-parallel` before it."""
    values = dict(re.findall(r"-(?:test\.)?(p|parallel)[ =](\d+)", " ".join(arguments)))
    return {flag for flag, value in values.items() if value == "1"}


def _is_serial_go(arguments: Sequence[str], project: Path) -> bool:
    """Go runs packages in parallel, and also the tests that ask for it."""
    limited, sources = _limits_of(arguments), sources_under_test(arguments, project, or_any=True)
    asks = any(".Parallel(" in source for source in sources)
    return ("p" in limited or len(sources) == 1) and ("parallel" in limited or not asks)


def _is_parallel_java(line: str, project: Path) -> bool:
    """The last value of a setting on the command line overrides the same setting in the project's files."""
    files = (file for name in _JAVA_FILES for file in project.rglob(name) if file.is_file())
    text = "\n".join(
        _JAVA_COMMENT.sub("", file.read_text(encoding="utf-8", errors="replace")) for file in files
    )
    text = _MAVEN_ID.sub("", _without_inactive_profiles(text, line))
    has_one_worker = re.findall(r"--max-workers[ =](\d+)", line)[-1:] == ["1"]
    values = {
        value
        for setting in (_JAVA_SETTINGS if has_one_worker else _JAVA_SETTINGS + _GRADLE_WORKERS)
        for value in re.findall(setting, line)[-1:] or re.findall(setting, text)
    }
    return not values <= _SERIAL_VALUES


def _without_inactive_profiles(text: str, line: str) -> str:
    """Remove Maven's profiles that the command does not name, unless they may activate themselves."""
    named = ",".join(re.findall(r"(?:^|\s)(?:-P|--activate-profiles)[\s=]*(\S+)", line)).split(",")

    def if_active(profile: re.Match[str]) -> str:
        is_named = any(name in named or f"+{name}" in named for name in _MAVEN_ID.findall(profile[0]))
        return profile[0] if is_named or "<activation>" in profile[0] else ""

    return _MAVEN_PROFILE.sub(if_active, text)
