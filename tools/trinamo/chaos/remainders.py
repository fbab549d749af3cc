"""Grades a *remainder* that a call seems to drop: the cursor of a page, or the unprocessed part of a batch.

Chaos sees results, tables, messages and some objects. Code may also keep a remainder in a file, a cache or a private field. So a
remainder is dropped for certain only if the code has never taken it from the response. The adapter reports that in `Result.taken`.
"""

import attrs

from trinamo.chaos.experiments import ExaminedCall, Verdict
from trinamo.chaos.results import Origin
from trinamo.chaos.runs import Request, Run


def graded_by_use(call: ExaminedCall, verdict: Verdict, run: Run, request: Request, noun: str) -> Verdict:
    """Lower a verdict to advice, unless the code has left the remainder in the response to `request`.

    return table.scan()["Items"]                         # never taken
    cache.set("position", page.get("LastEvaluatedKey"))  # taken
    """
    taken = run.result.taken
    if taken is None:
        if not call.knows_results:  # the verdict of a rerun already says what chaos could not see
            return attrs.evolve(verdict, confirmed=False)
        return verdict.doubted(f"The adapter did not report whether the code read {noun}")
    if Origin.of(request.operation, request.sender) in taken:
        return verdict.doubted(f"The code read {noun}, which it may keep where chaos cannot see")
    return verdict
