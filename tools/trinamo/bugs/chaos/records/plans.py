"""Plans, which say how a run is to differ from the usual run, and the disturbances that several rules share.

A plan is a hashable value, so checks that ask for equal plans share their runs.

A disturbance stands between the client and the database, but does no I/O. For each request, its `respond` is a generator
that yields steps for the server: `Perform`, `Ask` or `Interfere`. It gets the database's response to each step, and
returns the response for the client. So `return (yield Perform())` leaves a request undisturbed.
"""

from collections.abc import Generator
from typing import Final, Literal, NamedTuple, Protocol

import attrs

from trinamo.access.operations import Trait, row_of
from trinamo.base import Tree
from trinamo.bugs.chaos.records.runs import Address, Answer, Request, Run, Site
from trinamo.faults.behaviors import RequestBehavior
from trinamo.model.requests import errors
from trinamo.model.requests.errors import ApiError

Edits = tuple[tuple[tuple[str | int, ...], bytes], ...]
"""Replacements in the arguments of a call. Each has a path in `Subject.arguments`, and the new value as JSON."""


class Perform(NamedTuple):
    """Perform the client's request, optionally with other parameters or under a behavior."""

    parameters: Tree | None = None
    behaviour: RequestBehavior | None = None


class Ask(NamedTuple):
    """Read something without the client's knowledge."""

    operation: str
    parameters: Tree


class Interfere(NamedTuple):
    """Write as caller B."""

    operation: str
    parameters: Tree


Steps = Generator[Perform | Ask | Interfere, Answer, Answer]


class Genuine:
    """Marks a disturbance that shows a call only data from its test. Any other disturbance counts as made-up input."""


class Disturbance(Protocol):
    def respond(self, request: Request, run: Run) -> Steps:
        """Respond to any request of the run. The request is the last one in `run.requests`."""


class Second(NamedTuple):
    """When caller B runs: before A, after A, or while A's request with that address is held.

    `partner` is the id of the `Partner` that is caller B. Without one, B makes the examined call too.
    """

    when: Address | Literal["before", "after"]
    partner: int | None = None
    arguments: Edits = ()


class Plan(NamedTuple):
    """How a run differs from the usual run, whose plan has only the defaults."""

    disturbance: Disturbance | None = None
    second: Second | None = None
    first: int | None = None
    """The partner that is caller A, in place of the examined call."""
    position: int | None = None
    """The run begins without the writes of `Subject.history` from this index on."""
    arguments: Edits = ()
    """How caller A's arguments differ from those in the test."""
    redelivers: bool = False
    """Whether a trigger's function gets each batch twice."""
    late_s: float = 0.0
    """How far the callers' clock is ahead at the start. Such a run shows which values of the outcome are times."""
    is_watched: bool = False
    """Whether the adapter must report if the code reads a cursor or unprocessed items from a response (`Result.taken`).
    It may need responses of another class for that, which the code could notice, so other runs do without."""

    @property
    def edits_arguments(self) -> bool:
        return bool(self.arguments or (self.second and self.second.arguments))

    @property
    def is_made_up(self) -> bool:
        """Whether a caller gets arguments, items or cursors that its test never had."""
        return self.edits_arguments or not isinstance(self.disturbance, Genuine | None)


USUAL: Final = Plan()


@attrs.frozen
class Once(Genuine):
    """Applies a behavior to a single request, so that a retry is undisturbed."""

    address: Address
    behaviour: RequestBehavior

    def respond(self, request: Request, run: Run) -> Steps:
        return (yield Perform(behaviour=self.behaviour if request.address == self.address else None))


@attrs.frozen
class Outage(Genuine):
    """Fails all of A's requests from a site. It ends when a trigger learns of it, since a trigger retries for a day."""

    site: Site

    def respond(self, request: Request, run: Run) -> Steps:
        is_hit = request.site == self.site and request.address.caller == "A" and not run.fails_delivery
        return outage() if is_hit else (yield Perform())


@attrs.frozen
class FailedCondition(Genuine):
    """Rejects all requests from a site, as if their first condition did not hold."""

    site: Site

    def respond(self, request: Request, run: Run) -> Steps:
        if request.site != self.site:
            return (yield Perform())
        failure, parts = errors.conditional_check_failed(), request.accesses
        if Trait.TRANSACTION not in row_of(request.operation).traits:
            return failure
        first = next((part for part in parts if part.members.get("ConditionExpression")), parts[0])
        return errors.transaction_canceled([failure if part is first else None for part in parts])


@attrs.frozen
class NothingFound:
    """Takes the items out of the responses to a site."""

    site: Site

    def respond(self, request: Request, run: Run) -> Steps:
        answer = yield Perform()
        if request.site != self.site or isinstance(answer, ApiError):
            return answer
        # BatchGetItem has a list of items for each table. Other operations have one response for each part.
        responses = answer.get("Responses", ())
        empty_responses = (
            {name: [] for name in responses} if isinstance(responses, dict) else [{} for _ in responses]
        )
        nothing: Tree = {
            "Items": [],
            "Count": 0,
            "ScannedCount": 0,
            "Responses": empty_responses,
            "UnprocessedKeys": {},
        }
        # Members that `nothing` lacks, such as `Item` and a cursor, are dropped.
        return {name: nothing[name] for name in answer if name in nothing}


@attrs.frozen
class Projected:
    """Leaves only some attributes in the items that a site reads."""

    site: Site
    names: frozenset[str]

    def respond(self, request: Request, run: Run) -> Steps:
        answer = yield Perform()
        if request.site != self.site or isinstance(answer, ApiError):
            return answer
        if "Items" in answer:
            return answer | {"Items": list(map(self._project, answer["Items"]))}
        return answer | {"Item": self._project(answer["Item"])} if "Item" in answer else answer

    def _project(self, item: Tree) -> Tree:
        return {name: value for name, value in item.items() if name in self.names}


def outage() -> ApiError:
    """Return the error that is left after all retries. With the status 400, no SDK spends time or its retry quota on it."""
    error = errors.internal_server_error()
    return ApiError(error.code, error.message)
