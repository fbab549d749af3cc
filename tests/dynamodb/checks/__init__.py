"""The checks of operations, in the order in which DynamoDB makes them.

DynamoDB reports the first of several errors in a request. The modules of this package declare the order for each operation;
`test_order_of_checks.py` sends requests with each error alone, and together with each later one.

The operations themselves have their order in code, as a sequence of calls: many checks need what an earlier one has read,
such as the expressions, the table or the index. So a new fact about an order is a moved line here, which fails a test,
and a moved line in the operation.
"""

from collections.abc import Callable, Mapping, Sequence
from collections.abc import Set as AbstractSet
from copy import deepcopy
from typing import Any

import attrs

from dynamodb.support.calls import VE

Request = dict[str, Any]
Changes = Mapping[str, Any]
Text = str | Callable[[Request], str]


@attrs.frozen
class Check:
    """A check, and an error that it reports.

    `error` changes a valid request: it maps paths to invalid values, or to None to remove a member. `needs` are changes
    without which the check would not be made; another error may override them. `text` may be a function of the request, if
    the error of the service shows parts of it; it is None if the text of the service is not known.
    """

    name: str
    error: Changes
    text: Text | None
    needs: Changes = attrs.field(factory=dict)
    code: str = VE
    fact: str | None = None

    def expected_text(self, request: Request) -> str | None:
        """Return the text of the error."""
        return self.text(request) if callable(self.text) else self.text


@attrs.frozen
class Order:
    """The checks of an operation in their order. `request` is valid, for the table of the fixture `table`.

    A request can use members of only one of the sets in `alternatives`. `finish` turns a request into the one to send.
    """

    operation: str
    request: Request
    checks: Sequence[Check]
    facts: tuple[str, ...] = ()
    table: str = "standing"
    alternatives: Sequence[AbstractSet[str]] = ()
    finish: Callable[[Request], Request] = dict

    def requests(self, check: Check) -> dict[str, Request]:
        """Return a request with the error of a check alone, and one for each later check, with both errors.

        Two errors cannot be combined if they change the same place. There, many errors have that of the next check too.
        """
        found = {"alone": invalid_request(self.request, check)}
        for later in self.checks[self.checks.index(check) + 1 :]:
            assert later.name not in found, "each check of an operation has its own name"
            if _can_be_combined(check, later):
                request = invalid_request(self.request, check, later)
                if sum(not members.isdisjoint(request) for members in self.alternatives) < 2:
                    found[later.name] = request
        return {name: self.finish(request) for name, request in found.items()}


def joined(member: str) -> Callable[[Request], Request]:
    """Return a function that joins the parts of a text, which are separate so that several can have an error."""
    return lambda request: {**request, member: "".join(request[member].values())}


def within(path: str, *checks: Check) -> list[Check]:
    """Return checks of a part of the request."""
    return [
        attrs.evolve(
            check,
            name=f"{path} {check.name}",
            error={f"{path}.{place}": value for place, value in check.error.items()},
            needs={f"{path}.{place}": value for place, value in check.needs.items()},
        )
        for check in checks
    ]


def invalid_request(base: Request, *checks: Check) -> Request:
    """Return the request with the errors of all these checks."""
    request = deepcopy(base)
    errors = [check.error for check in checks]
    for check in checks:
        for path, value in check.needs.items():
            if not any(_meets(path, error) for error in errors):
                _put(request, path.split("."), deepcopy(value))
    for error in errors:
        for path, value in error.items():
            _put(request, path.split("."), deepcopy(value))
    return request


def _can_be_combined(one: Check, other: Check) -> bool:
    together = not any(_meets(path, other.error) for path in one.error)
    return together and not _takes_away(one, other) and not _takes_away(other, one)


def _meets(path: str, error: Changes) -> bool:
    """Whether an error changes the value at a path, a part of it, or something that contains it."""
    return any(f"{path}.".startswith(f"{other}.") or f"{other}.".startswith(f"{path}.") for other in error)


def _takes_away(one: Check, other: Check) -> bool:
    """Whether the error of one check removes something that the other needs."""
    missing = {path: None for path, value in one.error.items() if value is None}
    return any(_meets(path, missing) for path in other.needs)


def _put(tree: Any, steps: list[str], value: Any) -> None:
    for step in steps[:-1]:
        tree = tree[int(step)] if isinstance(tree, list) else tree.setdefault(step, {})
    if isinstance(tree, list):
        tree[int(steps[-1])] = value
    elif value is None:
        tree.pop(steps[-1], None)
    else:
        tree[steps[-1]] = value
