"""Grades a *remainder* that a call seems to drop: the cursor of a page, or the unprocessed part of a batch.

Chaos sees results, tables, messages and some objects. Code may also keep a remainder in a file, a cache or a private field. So a
remainder is dropped for certain only if the code has never taken it from the response. The adapter reports that in `Result.taken`.

Before it confirms such a finding, pytest makes one more run, in which the response notes what the code reads. That run
misses a read only if a native library takes the cursor without failing or converting it to text, or if the code hides that
failure.
"""

import attrs

from trinamo.bugs.chaos.experiments import ExaminedCall, Trial, Verdict
from trinamo.bugs.chaos.records.plans import Plan
from trinamo.bugs.chaos.records.results import Origin
from trinamo.bugs.chaos.records.runs import Request, Run, path_of


def graded_by_use(
    call: ExaminedCall, verdict: Verdict, plan: Plan, request: Request, noun: str
) -> Trial[Verdict]:
    """Lower a verdict to advice, unless the code has left the remainder in the response to `request`.

    `plan` is the run in which that response has a remainder, and `noun` names the remainder in the verdict's text.

    return table.scan()["Items"]                         # never taken
    cache.set("position", page.get("LastEvaluatedKey"))  # taken
    """
    if not call.knows_results:  # the verdict of a rerun already says what chaos could not see
        return attrs.evolve(verdict, confirmed=False)
    run = yield from call.run(plan)
    # `taken` names the requests whose remainder the code has read. It is None if the adapter has not watched this run. A
    # watched run costs another repeat, which is worth it only for a confirmed verdict.
    taken = run.result.taken
    if taken is None:
        if not verdict.confirmed:
            return verdict
        taken = yield from _taken_when_watched(call, plan, run)
    if taken is None:
        return verdict.doubted(f"Chaos could not see whether the code read {noun}")
    origin = Origin.of(request.operation, request.sender)
    if library := run.result.libraries.get(origin):
        return verdict.doubted(
            f"The library {library} read {noun}, and chaos cannot see whether your code uses what it passes on"
        )
    if origin in taken:
        return verdict.doubted(
            f"The code or a spy read or kept {noun}, so it may be stored where chaos cannot see"
        )
    return verdict


def _taken_when_watched(call: ExaminedCall, plan: Plan, run: Run) -> Trial[frozenset[Origin] | None]:
    """Repeat a run with responses that record which remainders the code reads, and return those.

    Return None if the run then goes differently, because the code has noticed these responses.
    """
    watched = yield from call.run(plan._replace(is_watched=True), 0)
    is_alike = watched.result.ends_like(run.result) and path_of(watched.requests) == path_of(run.requests)
    return watched.result.taken if is_alike else None
