"""Fails an undisturbed run in which every caller has died of a programming error, or DynamoDB has rejected all their requests.

Web handlers turn errors into a status, and an invariant such as "at most one succeeds" holds if none does.

A test may provoke such an error on purpose. It then lists the error in `expects`, or names it in its source, as an assertion
does. `test_code` are the functions that have called `sim.together`.

A table is also missing on purpose if the run has deleted it, or if the code that sends the request names that error. A general
`except ClientError` is not enough, because it also hides a table that the test has forgotten.
"""

import inspect
import re
from collections.abc import Collection, Sequence
from contextlib import suppress
from types import CodeType
from typing import Final

import orjson

from trinamo.base.text import printable
from trinamo.testing.callers.lines import ProjectFiles
from trinamo.testing.simulation.plans import RunPlan
from trinamo.testing.simulation.records import Attempt, RunRecord
from trinamo.testing.simulation.sim import SimulatedCaller
from trinamo.testing.simulation.verdicts.assertions import source_of
from trinamo.testing.simulation.verdicts.endings import is_programming_error, leaves
from trinamo.testing.simulation.verdicts.expected import ExpectedErrors
from trinamo.testing.simulation.virtual import SimulationStopped

_CODES: Final = re.compile(r"ResourceNotFound|Validation(Exception|Error)")
_MISSING_TABLE: Final = re.compile("ResourceNotFound|TableDoesNotExist")  # the latter is PynamoDB's
_EXPECTS_ERROR: Final = re.compile(r"\b(raises|assertRaises\w*)\(")


def reject_empty_pass(
    record: RunRecord,
    callers: Sequence[SimulatedCaller],
    test_code: Collection[CodeType],
    files: ProjectFiles,
    expected: ExpectedErrors,
) -> None:
    # Only the undisturbed run is judged, whose plan is empty. This module reads a caller's `_error`, because `.error`
    # would mark the error as read by the test (`_is_error_seen`).
    if record.error is not None or record.plan != RunPlan():
        return
    if any(each._error is not None and expected.has_error(each._error) for each in callers):
        return
    mistakes = [each._error for each in callers if each._error and is_programming_error(each._error, files)]
    if callers and len(mistakes) == len(callers) and not _names_a_type(test_code, mistakes):
        record.error = mistakes[0]
        record.remark = (
            "Nothing was tested: every caller has died of a programming error. "
            f"If the test expects this error, pass expects=[{type(next(leaves(mistakes[0]))).__name__}] to simulate."
        )
    else:
        _reject_rejections(record, callers, test_code, expected)


def _names_a_type(test_code: Collection[CodeType], errors: Sequence[BaseException]) -> bool:
    """Whether the test's source names the class of one of the errors, or a base class such as `LookupError`."""
    types = {base for error in errors for each in leaves(error) for base in type(each).__mro__}
    names = {each.__name__ for each in types - {*Exception.__mro__}}
    return not names.isdisjoint(_words_in(test_code))


def _words_in(test_code: Collection[CodeType]) -> set[str]:
    """Return the words in the source of functions. Decorators and docstrings count, and comments do not."""
    words = {name for code in test_code for name in code.co_names}
    for code in test_code:
        with suppress(OSError):  # it has no source
            for line in inspect.getsourcelines(code)[0]:
                words.update(re.findall(r"\w+", line.partition("#")[0]))
    return words


def _reject_rejections(
    record: RunRecord,
    callers: Sequence[SimulatedCaller],
    test_code: Collection[CodeType],
    expected: ExpectedErrors,
) -> None:
    """Fail the run if DynamoDB has rejected all of the callers' requests for data, and the test does not expect that."""
    rejected = []
    # `may_be_disturbed` selects the requests of callers, and `traits` those for items or streams.
    for attempt in (each for each in record.dynamodb_attempts if each.may_be_disturbed):
        if _rejection(attempt):
            rejected.append(attempt)
        elif attempt.traits or attempt.writes:  # a successful DescribeTable, for example, tests nothing
            return
    if not rejected or _is_expected(rejected, callers, test_code):
        return
    codes = [str(_rejection(each)).partition(":")[0] for each in rejected]
    if any(map(expected.has_code, codes)) or all(_handles_missing_table(each, record) for each in rejected):
        return
    first = rejected[0]
    tables = "".join(f" on the table {name}" for name in sorted(first.tables)[:1])
    record.error = SimulationStopped(
        "nothing was tested: every DynamoDB request of the callers met a missing table or a validation error. "
        + printable(f"The first was {first.operation}{tables}, with {_rejection(first)}")
    )
    record.remark = f'If the test expects this error, pass expects=["{codes[0]}"] to simulate.'


def _rejection(attempt: Attempt) -> str | None:
    """Return the code and the message, if the request has met a missing table or a validation error."""
    tree = orjson.loads(attempt.response or b"{}")
    # A transaction has a reason for each part, with the code "None" for one that is fine. A batch of statements
    # succeeds as a whole, and has its errors in its responses.
    if attempt.status != 200:
        of_request = {"Code": tree.get("__type", ""), "Message": tree.get("message") or tree.get("Message")}
        errors = [
            each for each in tree.get("CancellationReasons", [of_request]) if each.get("Code") != "None"
        ]
    elif attempt.operation == "BatchExecuteStatement":
        errors = [each.get("Error", {}) for each in tree["Responses"]]
    else:
        return None
    if not errors or not all(_CODES.search(each.get("Code", "")) for each in errors):
        return None
    return f"{errors[0]['Code'].rpartition('#')[2]}: {errors[0].get('Message')}"


def _is_expected(
    rejected: Sequence[Attempt], callers: Sequence[SimulatedCaller], test_code: Collection[CodeType]
) -> bool:
    """Whether the test looks at the error: it reads `.error`, names the code, or sends the request in `pytest.raises`."""
    if any(each._error is not None and each._is_error_seen for each in callers):
        return True
    if any(map(_CODES.search, _words_in(test_code))):
        return True
    senders = {line.code for each in rejected for line in each.lines if line.in_test}
    return _mentions({*test_code, *senders}, _CODES) or _mentions(senders, _EXPECTS_ERROR)


def _handles_missing_table(attempt: Attempt, record: RunRecord) -> bool:
    """Whether the table is missing on purpose: the code that sends the request names the error, or the run has deleted it."""
    if not _MISSING_TABLE.search(_rejection(attempt) or ""):
        return False
    deletes = (each for each in record.attempts if each.operation == "DeleteTable" and each.status == 200)
    deleted = {table for each in deletes for table in each.tables}
    return bool(deleted & attempt.tables) or _mentions({line.code for line in attempt.lines}, _MISSING_TABLE)


def _mentions(functions: Collection[CodeType], pattern: re.Pattern[str]) -> bool:
    return any(pattern.search(line.partition("#")[0]) for code in functions for line in source_of(code))
