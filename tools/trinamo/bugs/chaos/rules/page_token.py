"""Gives the cursor in the result of one call to the next call, and finds a cursor that breaks on the way.

An API that lists one page at a time returns a *token* for the next page, which it makes from DynamoDB's cursor. Tests rarely
have a second page. So the rule gives the page a cursor, finds the token in the result, and passes it back as an argument.
"""

from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from itertools import product
from typing import Final

import orjson

from trinamo.access.pages import start_of
from trinamo.base import Tree
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Trial, Verdict
from trinamo.bugs.chaos.pages.paging import LastCursor, cursor_of, first_pages
from trinamo.bugs.chaos.records.arguments import edit, places
from trinamo.bugs.chaos.records.plans import Plan
from trinamo.bugs.chaos.records.runs import Abandoned, Request
from trinamo.faults.behaviors import RequestBehavior

ARGUMENTS_MAX: Final = 4  # the unset arguments that are tried; each costs a run or two


def checks(call: ExaminedCall) -> Iterator[Check]:
    for read in first_pages(call) if call.knows_results else ():
        # `resumed` has the sites that some test has continued at a cursor, so their tokens work. If the usual page
        # has a cursor already, `_returned_token` has no result without a token to compare with.
        if read.found and read.site not in call.suite.resumed and not cursor_of(read):
            yield Check(RequestBehavior.SHORT_PAGES, read, partial(_examine, call, read), "token")


def _examine(call: ExaminedCall, read: Request) -> Experiment:
    """Find a token that DynamoDB rejects, such as one with only a part of the key.

    This is advice, because chaos only guesses which argument takes the token.

        return {"items": page["Items"], "next": page["LastEvaluatedKey"]["id"]}
    """
    token = yield from _returned_token(call, read)
    if token is None:
        return None
    resumed = yield from _requests_with(call, token)
    errors = [each.error for each in resumed if each.error]
    if not errors or len(errors) < len(resumed):
        return None  # one argument that works is enough
    text = f"the call got the cursor that it had returned, and DynamoDB rejected its request: {errors[0].message}"
    return Verdict(resumed[0], text, confirmed=False)


def _returned_token(call: ExaminedCall, read: Request) -> Trial[str | Tree | None]:
    """Return the string or map that appears in the result only when the page has a cursor."""
    run = yield from call.run(Plan(LastCursor(read.address)))
    reads_next_page = len(run.requests) != len(call.usual.requests)
    if run.result.failed or reads_next_page:
        return None
    without_cursor = dict(places(call.usual.result.value))
    # A place is the keys and indexes that lead to a value. The token is at a place that is missing or empty without the cursor.
    new = (value for place, value in places(run.result.value) if not without_cursor.get(place))
    return next((each for each in new if each and isinstance(each, str | dict)), None)


def _requests_with(call: ExaminedCall, token: str | Tree) -> Trial[list[Request]]:
    """Pass the token as each argument that the test has left unset. Return the requests that then start at a cursor."""
    unset = [place for place, value in places(call.subject.arguments) if place and value is None]
    # A result does not show whether a map was a JSON string.
    forms = [token] if isinstance(token, str) else [token, orjson.dumps(token).decode()]
    resumed: list[Request] = []
    for place, form in product(unset[-ARGUMENTS_MAX:], forms):
        with suppress(Abandoned):
            run = yield from call.run(Plan(arguments=edit(call.subject.arguments, place, form)))
            resumed += [each for each in run.requests if start_of(each.parameters)][:1]
    return resumed


RULE: Final = Rule(checks)
