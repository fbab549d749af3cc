"""The toolchains of other languages. A test that needs one is skipped without it, except in CI.

    pytestmark = [pytest.mark.slow, needs("java")]

`python3 tests/toolchains.py` prints the names of the missing ones, for `.ci/run`.
"""

import functools
import os
import re
import shutil
import subprocess

REQUIRED = "TRINAMO_REQUIRE_TOOLCHAINS"

# The programs of each toolchain, the command that prints its version, and the lowest version that the examples work with.
TOOLCHAINS = {
    "node": (("node", "npm"), ("node", "--version"), (26, 0)),
    "java": (("javac", "mvn"), ("javac", "-version"), (25, 0)),
    "go": (("go",), ("go", "version"), (1, 27)),
    "shellcheck": (("shellcheck",), ("shellcheck", "--version"), (0, 9)),
}
# Compiling the SDKs well would take longer than all that they do here. With the same flags, all tests share
# one build of Go's standard library.
FAST_BUILDS = {
    "GOFLAGS": "-buildvcs=false -vet=off '-gcflags=all=-N -l -dwarf=false'",
    "JAVA_TOOL_OPTIONS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC",
}


@functools.cache
def problem(name):
    """Return why a toolchain cannot be used, or None."""
    programs, command, lowest = TOOLCHAINS[name]
    for program in programs:
        if shutil.which(program) is None:
            return f"{program} is not installed"
    printed = subprocess.run(command, capture_output=True, text=True, check=False)
    version = re.search(r"(\d+)(?:\.(\d+))?", printed.stdout + printed.stderr)
    if printed.returncode or version is None or (int(version[1]), int(version[2] or 0)) < lowest:
        return f"{command[0]} {lowest[0]}.{lowest[1]} or newer is not installed"
    return None


def needs(name):
    """Return a mark for tests that need a toolchain. It is checked when such a test starts, before its fixtures."""
    import pytest

    return pytest.mark.toolchain(name)


def require(name):
    """Skip the running test if a toolchain is missing. In CI, fail it."""
    import pytest

    if (reason := problem(name)) is not None:
        if os.environ.get(REQUIRED):
            pytest.fail(f"{reason}, and {REQUIRED} forbids skipping", pytrace=False)
        pytest.skip(reason)


if __name__ == "__main__":
    print(*filter(problem, TOOLCHAINS))
