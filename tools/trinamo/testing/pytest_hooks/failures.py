"""What the failure of a test shows about its cause. A hint needs such evidence, since most failures are plain assertions.

pytest's report is no evidence: it also has the test's source, and the log of errors that the code has expected and handled.
"""

import re
import subprocess
from collections.abc import Iterator
from contextlib import suppress
from traceback import walk_tb
from typing import TYPE_CHECKING, Final, NamedTuple

import pytest

if TYPE_CHECKING:
    from trinamo.testing.shared.backends import BlockingCluster

_LISTED_MAX: Final = 10
# An assertion about the status of a process whose object is in no variable.
_WRONG_STATUS: Final = re.compile(
    r"\breturncode=-?[1-9]|\)\.returncode$|function (?:system|call)\b", re.MULTILINE
)


class Failure(NamedTuple):
    errors: str
    """The text of the exceptions that are no assertions. After a failed subprocess, it also has the `output`."""
    output: str
    """The text of all exceptions, and what the test has printed or logged."""
    has_failed_subprocess: bool


def failure_of(report: pytest.TestReport, call: pytest.CallInfo[None]) -> Failure:
    raised = list(_chain(call.excinfo.value, set())) if call.excinfo else []
    processes = [each for error in raised for each in _failed_processes(error)]
    printed = [text for _, text in report.sections]
    streams = (getattr(each, name, "") for each in processes for name in ("stdout", "stderr"))
    printed += [each.decode(errors="replace") if isinstance(each, bytes) else str(each) for each in streams]
    output = "\n".join([*map(_text_of, raised), *printed])
    asserted = "\n".join(_text_of(each) for each in raised if isinstance(each, AssertionError))
    if processes or _WRONG_STATUS.search(asserted):
        return Failure(output, output, True)
    errors = "\n".join(_text_of(each) for each in raised if not isinstance(each, AssertionError))
    return Failure(errors, output, False)


def _chain(error: BaseException | None, seen: set[int]) -> Iterator[BaseException]:
    """Yield an exception, its causes, and the members of a group."""
    if error is None or id(error) in seen:
        return
    seen.add(id(error))
    yield error
    # An assertion in an `except` block is about an error that the test has expected.
    context = None if isinstance(error, AssertionError) else error.__context__
    members = error.exceptions if isinstance(error, BaseExceptionGroup) else ()
    for each in error.__cause__, context, *members:
        yield from _chain(each, seen)


def _text_of(error: BaseException) -> str:
    with suppress(Exception):  # it is the project's `__str__`
        return f"{type(error).__name__}: {error}"
    return type(error).__name__


def _failed_processes(error: BaseException) -> Iterator[object]:
    """Yield the exception if it is that of a process, and the failed processes in the variables of its frames."""
    if isinstance(error, subprocess.SubprocessError):
        yield error
    for frame, _ in walk_tb(error.__traceback__):
        for value in list(frame.f_locals.values()):
            # The classes themselves may be mocked. A negative status is that of a server which the test has stopped.
            is_process = type(value).__module__ in ("subprocess", "asyncio.subprocess")
            status = getattr(value, "returncode", None) if is_process else None
            if isinstance(status, int) and status > 0:
                yield value


def table_names(cluster: "BlockingCluster | None", region: str) -> list[str] | None:
    """Return the first page of the tests' tables in a Region, or None if the cluster does not tell."""
    with suppress(Exception):  # a fault or a policy of the test may reject the request
        if cluster is not None:
            # A server must not count it among the test's requests.
            ask = getattr(cluster, "_request_in_background", cluster.request)
            return list(ask("ListTables", {}, region=region)["TableNames"])
    return None


def tables_note(names: list[str], region: str) -> str:
    others = f" and {len(names) - _LISTED_MAX} more" if len(names) > _LISTED_MAX else ""
    return f"The test's tables in {region} are: {', '.join(names[:_LISTED_MAX])}{others}"
