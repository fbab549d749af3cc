"""Fails an undisturbed run in which DynamoDB has rejected every request of the callers.

Web handlers turn errors into a status, and an invariant such as "at most one succeeds" holds if none does.
"""

import re
from collections.abc import Collection, Sequence
from types import CodeType
from typing import Final

import orjson

from trinamo.base.text import printable
from trinamo.testing.simulation.assertions import source_of
from trinamo.testing.simulation.plans import RunPlan
from trinamo.testing.simulation.records import Attempt, RunRecord
from trinamo.testing.simulation.sim import SimulatedCaller
from trinamo.testing.simulation.virtual import SimulationStopped

_CODES: Final = re.compile(r"ResourceNotFound|Validation(Exception|Error)")
_EXPECTS_ERROR: Final = re.compile(r"\b(raises|assertRaises\w*)\(")


def reject_empty_pass(
    record: RunRecord, callers: Sequence[SimulatedCaller], test_code: Collection[CodeType]
) -> None:
    if record.error is not None or record.plan != RunPlan():
        return
    rejected = []
    for attempt in (each for each in record.dynamodb_attempts if each.may_be_disturbed):
        if _rejection(attempt):
            rejected.append(attempt)
        elif attempt.traits or attempt.writes:
            return
    if not rejected or _is_expected(rejected, callers, test_code):
        return
    first = rejected[0]
    tables = "".join(f" on the table {name}" for name in sorted(first.tables)[:1])
    record.error = SimulationStopped(
        "nothing was tested: every DynamoDB request of the callers met a missing table or a validation error. "
        + printable(f"The first was {first.operation}{tables}, with {_rejection(first)}")
    )
    record.remark = "If the test expects this error, read the caller's .error or check the error's code."


def _rejection(attempt: Attempt) -> str | None:
    """Return the code and the message, if the request has met a missing table or a validation error."""
    tree = orjson.loads(attempt.response or b"{}")
    if attempt.status != 200:
        own = {"Code": tree.get("__type", ""), "Message": tree.get("message") or tree.get("Message")}
        errors = [each for each in tree.get("CancellationReasons", [own]) if each.get("Code") != "None"]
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
    senders = {line.code for each in rejected for line in each.lines if line.in_test}
    return _mentions({*test_code, *senders}, _CODES) or _mentions(senders, _EXPECTS_ERROR)


def _mentions(functions: Collection[CodeType], pattern: re.Pattern[str]) -> bool:
    return any(pattern.search(line.partition("#")[0]) for code in functions for line in source_of(code))
