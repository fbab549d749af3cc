"""Makes the runs that the check against the deployment needs: a handler's error paths, and reads with the deployed projection.

* A handler deletes its item if a later request fails. Only a failure shows that its role lacks DeleteItem.
* The tests' index projects ALL, and the deployed one KEYS_ONLY. `item["title"]` then crashes, which is confirmed.
  `return items` only returns less, which is advice.

The *audit* (deployment/audit.py) is that check. It compares each request of any run with the project's templates.
"""

from collections.abc import Iterator
from functools import partial
from typing import Final

from trinamo.bugs.chaos.deployment.audit import EXPLANATIONS, PERMISSION, TABLE
from trinamo.bugs.chaos.deployment.model import DeployedTable
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.bugs.chaos.records.plans import FailedCondition, NothingFound, Outage, Plan, Projected
from trinamo.bugs.chaos.records.runs import Request, path_of
from trinamo.bugs.findings.senders import Sender


def checks(call: ExaminedCall) -> Iterator[Check]:
    audit = call.suite.audit
    # `audit.kinds` is empty if the project has no templates, or the user has not selected these kinds.
    for request in call.first_requests() if audit.kinds else ():
        # The runners are the deployed functions that may send the request. Without one, no function's role is at stake.
        if call.knows_results and audit.runners(request.site.lines).functions:
            yield Check(PERMISSION, request, partial(_take_error_paths, call, request))
        yield from _checks_of_projection(call, request)


def _checks_of_projection(call: ExaminedCall, read: Request) -> Iterator[Check]:
    index, parameters = read.accesses[0].index, read.accesses[0].members
    # The audit judges a request that names its attributes, without a run.
    names_attributes = parameters.get("ProjectionExpression") or parameters.get("Select") == "ALL_ATTRIBUTES"
    if not index or names_attributes or (found := call.suite.audit.pair_of(read)) is None:
        return
    # `pair` has the test's table and the deployed one. `is_certain` says that their match rests on no guess.
    pair, is_certain = found
    # These are the attributes of the deployed index, or None if it has all that the test's index has.
    names = pair.narrower_projection(index)
    if names and any(item.keys() - names for item in read.found):
        experiment = partial(_project, call, read, names, pair.table, is_certain)
        yield Check(TABLE, read, experiment, path_of(call.usual.requests))


def _take_error_paths(call: ExaminedCall, request: Request) -> Experiment:
    """Make a request fail, find nothing or fail its condition, so that the handler sends the requests of its error paths.

    The audit (`deployment/audit.py`) checks the requests of every run, so this needs no verdict.
    """
    plans = [Plan(Outage(request.site))]
    if request.is_read and request.found:
        plans.append(Plan(NothingFound(request.site)))
    if any(part.members.get("ConditionExpression") for part in request.accesses):
        plans.append(Plan(FailedCondition(request.site)))
    for plan in plans:
        yield from call.run_if_it_ends(plan)
    return None


def _project(
    call: ExaminedCall, read: Request, names: frozenset[str], table: DeployedTable, is_certain: bool
) -> Experiment:
    """Repeat the call with only the attributes `names`, which the deployed index has."""
    plan = Plan(Projected(read.site, names))
    if not (yield from call.compare(plan)):
        return None
    run = yield from call.run(plan)
    missing = ", ".join(sorted({name for item in read.found for name in item} - names))
    text = f"the deployed table {table.label} does not project {missing} into the index {read.accesses[0].index} ({table.place()})"
    # A call that only returns the items may have callers that need no more.
    return Verdict(
        read, text, is_certain and call.crashes(run), (call.usual, run), related=[Sender((table.place(),))]
    )


RULE: Final = Rule(checks, EXPLANATIONS)
